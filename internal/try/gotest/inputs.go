//go:build !js && !wasip1

package gotest

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// variation holds the sources of differences between runs that the tests were seen to use.
type variation struct {
	own program.Variation // by the tests, and by the initialization of their module
	// dependencies are the sources that other modules use only while they are initialized. That rarely reaches a test.
	dependencies program.Variation
}

const (
	// random are the sources that can fail one run in thousands.
	random = program.VariesAtRandom | program.VariesWithSchedule
	// seeded are the sources that the seed of a run decides. It also selects the start time.
	seeded = random | program.VariesWithClock | program.VariesWithMapOrder
)

func (v *variation) add(other variation) {
	v.own, v.dependencies = v.own|other.own, v.dependencies|other.dependencies
}

// uses reports whether the tests or the initialization of a dependency use one of the sources.
func (v variation) uses(sources program.Variation) bool { return (v.own|v.dependencies)&sources != 0 }

// needsSeeds reports whether a seed may fail the tests.
func (v variation) needsSeeds() bool { return v.own&seeded != 0 || v.needsManySeeds() }

// needsManySeeds reports whether a rare seed may fail the tests. A dependency can create a random generator for them. A
// map has few orders, and the unusual start times are tried directly.
func (v variation) needsManySeeds() bool {
	return v.own&random != 0 || v.own&program.VariesWithGenerator != 0 && v.uses(seeded)
}

// observedVariation returns the variation of the latest run. The initialization of the standard library has none that
// a test could notice. An abandoned run does not count, because that depends on the speed of the computer.
func (r *testRunner) observedVariation() (v variation) {
	if r.abandoned != nil {
		return v
	}
	own, inits := r.path.Test.Variation()
	if v.own = own; r.parallelTests() > 1 {
		v.own |= program.VariesWithSchedule
	}
	for pkg, sources := range inits {
		pkg = strings.TrimSuffix(pkg, "_test")
		if host, _, _ := strings.Cut(pkg, "/"); strings.HasPrefix(pkg+"/", r.suite.Package.Module+"/") || pkg == r.suite.Package.ImportPath {
			v.own |= sources
		} else if strings.Contains(host, ".") {
			v.dependencies |= sources
		}
	}
	return v
}

func (r *testRunner) parallelTests() (n int) {
	for i := range r.output.tests {
		if r.output.tests[i].Parallel {
			n++
		}
	}
	return n
}

// Inputs lists the variables and files that the simulated runs of a suite have looked up.
type Inputs struct {
	Variables []string // of the environment; may include program.AllVariables
	Files     []string // paths on this computer, which need not exist
	Listings  []string // the directories whose entries were read
	Clock     bool     // the results may depend on Suite.Day
}

// inputRecord collects the inputs of concurrent runs.
type inputRecord struct {
	mutex                      sync.Mutex
	variables, files, listings map[string]bool
	clock                      bool
}

func newInputRecord() *inputRecord {
	return &inputRecord{variables: map[string]bool{}, files: map[string]bool{}, listings: map[string]bool{}}
}

func (r *inputRecord) add(run program.Inputs, v variation) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	maps.Copy(r.variables, run.Variables)
	maps.Copy(r.files, run.Files)
	maps.Copy(r.listings, run.Listings)
	r.clock = r.clock || v.uses(program.VariesWithClock)
}

// Inputs returns the inputs of all runs so far.
func (s *Suite) Inputs() Inputs {
	r := s.inputs
	r.mutex.Lock()
	defer r.mutex.Unlock()
	realPaths := func(simulated map[string]bool) (paths []string) {
		for _, name := range slices.Sorted(maps.Keys(simulated)) {
			paths = append(paths, filepath.Join(s.Package.Root, filepath.FromSlash(name)))
		}
		return paths
	}
	return Inputs{slices.Sorted(maps.Keys(r.variables)), realPaths(r.files), realPaths(r.listings), r.clock}
}
