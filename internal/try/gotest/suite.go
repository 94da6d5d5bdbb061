//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/internal/wasmbuild"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Suite is the compiled tests of a package.
type Suite struct {
	Package Package
	// Short corresponds to go test -short.
	Short bool
	// Limit is the maximum duration of a run, in simulated time.
	Limit netsim.Time
	// Done, if not nil, aborts the current run when it is closed.
	Done <-chan struct{}
	// Args are passed to the test binary after its flags.
	Args []string
	// Skip and Parallel correspond to go test -skip and -parallel. Parallel defaults to 8.
	Skip     string
	Parallel int
	// Env is the environment of the tests. Variables that describe the real computer, such as HOME, are ignored. It must
	// not change after the first run.
	Env []string
	// Day is the date on which runs start by default, as midnight UTC. Build sets it to today.
	Day time.Time
	// Servers are the servers that the tests can connect to.
	Servers []Server

	program      *program.Program
	inheritedEnv func() []string
	inputs       *inputRecord
	sources      *sync.Map // file name → *sourceFile
	types        *moduleTypes
}

// Server is a node that receives the tests' connections to a port of any host, such as a program.Gateway.
type Server struct {
	Name string
	Port int
	Boot func(netsim.Boot[program.Message]) netsim.Node[program.Message]
}

const defaultParallel = 8

// defaultLimit is the default and maximum of Suite.Limit, just below the timeout of go test.
const defaultLimit = 590 * netsim.Second

// Build compiles the tests of a package. It accepts the flags of go build.
func Build(ctx context.Context, p Package, flags ...string) (*Suite, error) {
	wasm, err := wasmbuild.Tests(ctx, p.ImportPath, flags...)
	if err != nil {
		return nil, err
	}
	made, err := program.New(wasm)
	if err != nil {
		return nil, err
	}
	if made.Tree, err = program.ReadTree(p.Root, p.Module); err != nil {
		return nil, fmt.Errorf("reading the module directory %s for the simulated disk: %w", p.Root, err)
	}
	made.Shuffles = true
	made.Env = []string{"PWD=/" + p.PathInModule(), "TMPDIR=/tmp"}
	s := &Suite{Package: p, Limit: defaultLimit, Day: time.Now().UTC().Truncate(24 * time.Hour), program: made, sources: &sync.Map{}}
	s.inputs, s.types = newInputRecord(), newModuleTypes(p.Module, p.Root)
	s.inheritedEnv = sync.OnceValue(func() []string { return slices.DeleteFunc(slices.Clone(s.Env), hostVariable.MatchString) })
	return s, nil
}

// hostVariable matches the environment variables that describe the real computer or tune its Go runtime.
var hostVariable = regexp.MustCompile(`^(?:|_|HOME|PATH|USER|LOGNAME|PWD|OLDPWD|SHLVL|TMPDIR|ZONEINFO|(?:XDG|NETSIM|SSL_CERT)_\w*|` +
	`GO(?:GC|MAXPROCS|MEMLIMIT|TRACEBACK|ROOT|TMPDIR|COVERDIR)|(?i:(?:https?|all|no)_proxy))=`)

// environment returns the environment of a run. Go uses the first entry for each name.
func (s *Suite) environment(run *Run) []string {
	env := append(slices.Clone(s.program.Env), fmt.Sprint("NETSIM_PARALLEL=", cmp.Or(s.Parallel, defaultParallel)))
	if run.Zone != "" {
		env = append(env, "TZ="+run.Zone)
	}
	if run.Libraries {
		env = append(env, "NETSIM_LIBRARIES="+s.Package.Module+"/")
	}
	if run.Tests != nil {
		env = append(env, "NETSIM_TESTS="+strings.Join(run.Tests, ","))
	}
	return append(env, s.inheritedEnv()...)
}

// Run runs the tests that match pattern once.
func (s *Suite) Run(pattern string, run Run) (Outcome, error) {
	r, err := s.newRunner(pattern)
	if err != nil {
		return Outcome{}, err
	}
	return r.runOnce(run, false), nil
}

// TestNames returns the names of the package's tests and examples that match pattern, in source order.
func (s *Suite) TestNames(pattern string) ([]string, error) {
	r, err := s.newRunner("")
	if err != nil {
		return nil, err
	}
	var names []string
	r.program.Args = append([]string{"-test.list=."}, s.Args...)
	r.program.Prints = func(_ netsim.Time, line string) {
		if name := strings.TrimSpace(line); testName.MatchString(name) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if result := r.simulate(&Run{Seed: 1}, false, lab.Options{}); result.Failure != nil {
		return nil, errors.New("the test binary " + explanation(result.Failure))
	}
	return SelectTests(names, pattern, "")
}

var testName = regexp.MustCompile(`^(Test|Example|Fuzz)[\p{L}\p{N}_]*$`)

// shortenPath shortens a file path for display. The result is relative to the package or module if possible, and
// otherwise the last two elements.
func (s *Suite) shortenPath(file string) string {
	if below, is := strings.CutPrefix(file, s.Package.ImportPath+"/"); is && !strings.Contains(file, "@") {
		return below
	}
	if below, is := strings.CutPrefix(file, s.Package.Module+"/"); is && !strings.Contains(file, "@") {
		return below
	}
	return path.Join(path.Base(path.Dir(file)), path.Base(file))
}
