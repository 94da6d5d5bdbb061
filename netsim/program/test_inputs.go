//go:build !js && !wasip1

package program

import (
	"path"
	"strings"
)

// Variation is a set of sources of differences between the runs of a test binary.
type Variation uint32

// The sources of variation. compile/std/variation.go.txt declares the same values.
const (
	VariesWithClock      Variation = 1 << iota // it reads the clock, or sets a timer
	VariesWithZone                             // it uses the local time zone
	VariesAtRandom                             // random numbers, the order of a select or directory, ports and temporary names
	VariesWithSchedule                         // it starts a goroutine
	VariesWithProcessors                       // it reads their number, which differs only natively
	VariesWithGenerator                        // it uses a generator of math/rand, which is random only if its seed is
	VariesWithMapOrder                         // it ranges over a map

	VariesWithAnything = VariesWithMapOrder<<1 - 1
)

// AllVariables stands in Inputs.Variables for the whole environment. No variable can have this name.
const AllVariables = "="

// Inputs lists the variables and files that a test binary has looked up. Paths belong to the simulated disk, and omit /tmp.
type Inputs struct {
	Variables, Files map[string]bool
	Listings         map[string]bool // the directories whose entries it has read
}

// testInputs records the inputs of a test binary. Its methods do nothing if it is nil.
type testInputs struct {
	Inputs
	variation Variation
	inits     map[string]Variation // by package
	complete  bool                 // the runtime has made its last report
}

// Inputs returns the inputs of the run.
func (t *TestRun) Inputs() Inputs { return t.inputs.Inputs }

// Variation returns the sources that TestMain and the tests have used, and those that the initialization of each package
// has used. After a crash, the first are unknown, and therefore VariesWithAnything.
func (t *TestRun) Variation() (tests Variation, inits map[string]Variation) {
	if !t.inputs.complete {
		return VariesWithAnything, t.inputs.inits
	}
	return t.inputs.variation, t.inputs.inits
}

// variationOfCall lists the host calls whose results depend on the seed, apart from those that the runtime makes too.
// The calls in filesChangedBy do as well, because they set the times of files.
var variationOfCall = map[string]Variation{
	"fd_readdir": VariesAtRandom, "pid": VariesAtRandom, "listen": VariesAtRandom, "dial": VariesAtRandom,
	"datagram": VariesAtRandom, "datagrams": VariesAtRandom,
}

// inputs returns the record of a test binary, or nil for an ordinary program.
func (p *process) inputs() *testInputs {
	if t := p.testRun(); t != nil {
		return &t.inputs
	}
	return nil
}

func (in *testInputs) vary(sources Variation) {
	if in != nil {
		in.variation |= sources
	}
}

// report handles the host call test_variation. The last report names no package.
func (in *testInputs) report(sources Variation, initializing string) {
	switch {
	case in == nil:
	case initializing == "":
		in.variation, in.complete = in.variation|sources, true
	default:
		if in.inits == nil {
			in.inits = map[string]Variation{}
		}
		in.inits[strings.ReplaceAll(initializing, "%2e", ".")] |= sources // the linker escapes dots
	}
}

func (in *testInputs) readVariable(name string) {
	if in != nil {
		addToSet(&in.Variables, name)
	}
}

// readFile records a use of the file that has the given name relative to a directory.
func (in *testInputs) readFile(from *inode, name string) {
	if in != nil {
		addPath(&in.Files, path.Join("/", from.directoryPath(), name))
	}
}

func (in *testInputs) readDirectory(directory *inode) {
	if in != nil {
		addPath(&in.Listings, path.Join("/", directory.directoryPath()))
	}
}

func addPath(set *map[string]bool, name string) {
	if !strings.HasPrefix(name+"/", "/"+tempName+"/") {
		addToSet(set, name)
	}
}

func addToSet(set *map[string]bool, element string) {
	if *set == nil {
		*set = map[string]bool{}
	}
	(*set)[element] = true
}
