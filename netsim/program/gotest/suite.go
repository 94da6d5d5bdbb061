//go:build !js && !wasip1

package gotest

import (
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/compile"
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

	program *program.Program
}

// defaultLimit is the default and maximum of Suite.Limit, just below the timeout of go test.
const defaultLimit = 590 * netsim.Second

// Build compiles the tests of a package. It accepts the flags of go build.
func Build(ctx context.Context, p Package, flags ...string) (*Suite, error) {
	wasm, err := compile.Tests(ctx, p.ImportPath, flags...)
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
	return &Suite{Package: p, Limit: defaultLimit, program: made}, nil
}

// GoroutineDelay describes one goroutine delay. The goroutine that reaches the Point-th interruption point of the run,
// counted from 1, is delayed for the duration For.
type GoroutineDelay struct {
	Point uint32      `json:"point"`
	For   netsim.Time `json:"for_ns"`
}

// Run holds the inputs that determine one simulated execution of a test: the seed, the start time and the goroutine
// delays.
type Run struct {
	Seed  uint64           `json:"seed"`
	Clock time.Time        `json:"clock,omitzero"` // start time; zero means the default
	Holds []GoroutineDelay `json:"holds,omitempty"`
}

// testRunner runs a selection of a suite's tests repeatedly.
type testRunner struct {
	suite          *Suite
	plan           lab.Plan[program.Message]
	system         lab.Runner
	draw           func(seed uint64) lab.Case
	output         testOutput
	path           program.ExecutionPath
	node           *testNode
	deadline       time.Time // of the current run, by the clock of nowMinusCompileTime
	searchDeadline time.Time // of all runs; zero means none
	first          bool      // nothing has run yet
}

// Real-time limits for the first run of a test and for later runs. A run that needs longer is CPU-bound.
const (
	firstRunTimeout = 30 * time.Second
	runTimeout      = 5 * time.Second
)

var errTimeout = errors.New("a simulated run exceeded the real-time limit; the test is probably CPU-bound")

// testNode is the node that runs the tests. It captures the goroutine stacks when the run ends or is stopped for
// inspection.
type testNode struct {
	*program.Node
	stacks string
}

// Inside implements lab.Inspectable.
func (m *testNode) Inside() []string {
	m.stacks = m.GoroutineStacks()
	return nil
}

// newRunner creates a runner for the tests that match pattern, as for go test -run.
func (s *Suite) newRunner(pattern string, environment ...string) (*testRunner, error) {
	r := &testRunner{suite: s, first: true}
	args := []string{"-test.v=test2json", "-test.timeout=0", "-test.paniconexit0", "-test.parallel=8", "-test.run=" + pattern}
	if s.Short {
		args = append(args, "-test.short")
	}
	tests := s.program.With(append(args, s.Args...)...)
	tests.Env = append(slices.Clone(tests.Env), environment...)
	tests.Prints, tests.Path, tests.Enough = r.output.parseLine, &r.path, r.timedOut
	boot := func(b netsim.Boot[program.Message]) *testNode {
		r.node = &testNode{Node: tests.Boot(b)}
		return r.node
	}
	r.plan = lab.Plan[program.Message]{
		Name: "test", Nodes: lab.Nodes("t", 1, boot), Faults: netsim.Swarm{Kinds: []netsim.FaultKind{}},
		Heals: s.Limit, Ends: s.Limit + netsim.Second,
		Always: func(w *netsim.World[program.Message]) error {
			if w.Events()%256 == 0 && r.timedOut() {
				return errTimeout
			}
			return nil
		},
		Eventually: func(*netsim.World[program.Message]) error {
			if !r.node.HasExited() {
				r.node.stacks = r.node.GoroutineStacks()
				return errors.New("the test did not finish")
			}
			return nil
		},
	}
	system, err := lab.New(r.plan)
	if err != nil {
		return nil, err
	}
	r.system, r.draw = system.Runner(), system.Draw
	return r, nil
}

// nowMinusCompileTime returns the current real time, minus the time spent so far on generating machine code.
func (r *testRunner) nowMinusCompileTime() time.Time {
	return time.Now().Add(-r.suite.program.CompileTime())
}

// timedOut reports whether the run has exceeded its real-time limit or was canceled.
func (r *testRunner) timedOut() bool {
	select {
	case <-r.suite.Done:
		return true
	default:
		return r.nowMinusCompileTime().After(r.deadline)
	}
}

// toLabCase converts a Run to the simulator's input, a lab.Case, with one fault for the start time and one for each
// delay.
func (r *testRunner) toLabCase(run *Run) lab.Case {
	c := r.draw(run.Seed)
	c.Faults = netsim.Schedule{run.clockFault(r.suite.Limit)}
	for _, h := range run.Holds {
		c.Faults = append(c.Faults, netsim.Fault{Kind: netsim.Interrupt, For: h.For, Points: h.Point, Nodes: netsim.Nodes(0)})
	}
	return c
}

// runOnce runs the tests once. It records the first interruption points that they pass, up to the number given by
// points.
func (r *testRunner) runOnce(run Run, points int) Outcome {
	r.output, r.path = testOutput{}, program.ExecutionPath{Most: points}
	replay := r.toLabCase(&run)
	if r.deadline = r.nowMinusCompileTime().Add(runTimeout); r.first {
		r.deadline, r.first = r.nowMinusCompileTime().Add(firstRunTimeout), false
	}
	if until := r.searchDeadline.Add(-r.suite.program.CompileTime()); !r.searchDeadline.IsZero() && until.Before(r.deadline) {
		r.deadline = until
	}
	result := r.system.Replay(&replay, lab.Options{})
	return r.classifyResult(&result)
}

// goroutineStacksAt runs the tests up to the given time, and returns the stacks of all goroutines.
func (r *testRunner) goroutineStacksAt(run Run, at netsim.Time) string {
	r.output, r.path = testOutput{}, program.ExecutionPath{}
	replay := r.toLabCase(&run)
	r.deadline = r.nowMinusCompileTime().Add(firstRunTimeout)
	r.system.Replay(&replay, lab.Options{Look: &lab.Breakpoint{At: at}})
	return r.node.stacks
}

// Verdict classifies the result of a run.
type Verdict string

// The verdicts.
const (
	Passes  Verdict = "passes"
	Fails   Verdict = "fails"
	Hangs   Verdict = "hangs"   // the test blocks forever
	Unable  Verdict = "unable"  // the test needs a feature that the simulator lacks
	Untried Verdict = "untried" // the search ran out of time before the first run
)

// Outcome is the result of a run.
type Outcome struct {
	Verdict Verdict      `json:"verdict"`
	Test    string       `json:"test,omitempty"`    // the innermost failed test
	Message string       `json:"message,omitempty"` // its failure message; may have several lines
	Race    bool         `json:"race,omitempty"`    // Message is a data race report
	Over    bool         `json:"over,omitempty"`    // a leftover goroutine failed after the tests had ended
	Took    netsim.Time  `json:"took_ns"`
	Digest  uint64       `json:"-"`
	Waiting []string     `json:"waiting,omitempty"` // for a hang: each goroutine and what it is blocked on
	Tests   []TestResult `json:"-"`
}

// failed reports whether a test failed or hung, as opposed to passing or being unable to run.
func (o *Outcome) failed() bool { return o.Verdict == Fails || o.Verdict == Hangs }

// isSameFailure reports whether two runs fail in the same test at the same position.
func (o *Outcome) isSameFailure(other *Outcome) bool {
	return o.Verdict == other.Verdict && o.Test == other.Test && o.failurePosition() == other.failurePosition()
}

var (
	sourcePosition = regexp.MustCompile(`[\w.-]+\.go:\d+`)
	digits         = regexp.MustCompile(`\d+`)
)

// failurePosition returns the source position at which the test reported its failure. If there is none, it returns the
// first line of the failure message with its digits removed.
func (o *Outcome) failurePosition() string {
	first, _, _ := strings.Cut(o.Message, "\n")
	if o.Race {
		first = o.Message
	}
	if at := sourcePosition.FindString(first); at != "" {
		return at
	}
	return digits.ReplaceAllString(first, "")
}

func (r *testRunner) classifyResult(result *lab.Result) Outcome {
	o := Outcome{Verdict: Passes, Took: r.output.lastOutputAt, Digest: result.Digest, Tests: r.output.tests}
	failed := r.output.firstFailedTest()
	if failed != nil {
		o.Verdict, o.Test, o.Message = Fails, failed.Name, r.output.failureMessage(failed)
	}
	if len(r.output.race) > 0 {
		o.Verdict, o.Race, o.Message = Fails, true, strings.Join(r.output.race, "\n")
		return o
	}
	f := result.Failure
	if f == nil {
		return o
	}
	if unsupportedError.MatchString(o.Message) {
		o.Verdict = Unable
		return o
	}
	_, output, _ := strings.Cut(f.Explanation, "\n")
	switch rule := f.Rule(); {
	case r.timedOut() && (rule == "always" || rule == "spins"):
		o.Verdict, o.Message = Unable, errTimeout.Error()
	case rule == "unsupported":
		o.Verdict, o.Message = Unable, findUnsupportedOperationLine(output)
	case rule == "eventually", strings.Contains(output, "all goroutines are asleep"):
		o.Verdict, o.Test, o.Message = Hangs, r.output.runningTestName(), "the test never finishes; blocked goroutines:"
		stacks := r.node.stacks
		if stacks == "" {
			stacks = strings.Join(r.output.panicLines, "\n")
		}
		for _, g := range parseGoroutines(stacks) {
			if at := g.innermostFrameIn(r.suite.Package.Module); at != nil && len(o.Waiting) < 8 {
				o.Waiting = append(o.Waiting, fmt.Sprintf("%-22s %s: %s", r.suite.formatPosition(*at), trimPackagePath(at.Function), g.state))
			}
		}
	case len(r.output.panicLines) > 0 && strings.HasPrefix(r.output.panicLines[0], "fatal error: out of memory"):
		o.Verdict, o.Message = Unable, "the test needs more than the 1 GiB of memory available to a simulated process"
	case len(r.output.panicLines) > 0:
		o.Verdict, o.Test, o.Message = Fails, max(o.Test, r.output.runningTestName()), r.panicMessage()
		o.Over = o.Test == ""
	case failed == nil:
		o.Verdict, o.Test, o.Message = Fails, r.output.runningTestName(), "the test process ended unexpectedly"
		o.Over = o.Test == "" && len(r.output.tests) > 0
		for line := range strings.Lines(output) {
			if !strings.HasPrefix(line, framingByte) {
				o.Message += "\n" + strings.TrimSpace(line)
			}
		}
	}
	return o
}

// panicMessage returns the message of a panic, with its position in the module.
func (r *testRunner) panicMessage() string {
	text := strings.TrimSuffix(r.output.panicLines[0], " [recovered, repanicked]")
	for _, g := range parseGoroutines(strings.Join(r.output.panicLines, "\n")) {
		if at := g.innermostFrameIn(r.suite.Package.Module); at != nil && g.state == "running" {
			return fmt.Sprintf("%s: %s\n%s", r.suite.formatPosition(*at), text, trimPackagePath(at.Function))
		}
	}
	return text
}

// unsupportedError matches the standard library's errors for operations that the simulator does not support.
var unsupportedError = regexp.MustCompile(`not implemented on wasip1|function not implemented|executable file not found|operation not supported|unsupported operation`)

// findUnsupportedOperationLine returns the line of a test's output that names an operation that the simulator does not
// support, or else the first line.
func findUnsupportedOperationLine(output string) string {
	for line := range strings.Lines(output) {
		if unsupportedError.MatchString(line) {
			return strings.TrimSpace(line)
		}
	}
	first, _, _ := strings.Cut(output, "\n")
	return first
}

// Run runs the tests that match pattern once.
func (s *Suite) Run(pattern string, run Run) (Outcome, error) {
	r, err := s.newRunner(pattern)
	if err != nil {
		return Outcome{}, err
	}
	return r.runOnce(run, 0), nil
}

// singleTestPattern returns a -run pattern for exactly one test, keeping the subtest part of pattern.
func singleTestPattern(test, pattern string) string {
	_, below, more := strings.Cut(pattern, "/")
	if more {
		below = "/" + below
	}
	return "^" + regexp.QuoteMeta(test) + "$" + below
}

// TestNames returns the names of the package's tests and examples that match pattern, in source order.
func (s *Suite) TestNames(pattern string) ([]string, error) {
	first, _, _ := strings.Cut(pattern, "/")
	wanted, err := regexp.Compile(first)
	if err != nil {
		return nil, fmt.Errorf("-run: %w", err)
	}
	r, err := s.newRunner("")
	if err != nil {
		return nil, err
	}
	r.deadline = r.nowMinusCompileTime().Add(firstRunTimeout)
	list := s.program.With(append([]string{"-test.list=."}, s.Args...)...)
	var names []string
	list.Prints = func(_ netsim.Time, line string) {
		if named := strings.TrimSpace(line); testName.MatchString(named) && wanted.MatchString(named) && !slices.Contains(names, named) {
			names = append(names, named)
		}
	}
	plan := r.plan
	plan.Nodes, plan.Eventually = lab.Nodes("t", 1, list.Boot), nil
	system, err := lab.New(plan)
	if err != nil {
		return nil, err
	}
	if result := system.Runner().Run(1); result.Failure != nil {
		return nil, errors.New(strings.TrimPrefix(result.Failure.Explanation, "t1 "))
	}
	return names, nil
}

var testName = regexp.MustCompile(`^(Test|Example|Fuzz)[\p{L}\p{N}_]*$`)

// shortenPath shortens a file path for display. The result is relative to the package or module if possible, and
// otherwise the last two elements.
func (s *Suite) shortenPath(file string) string {
	if below, is := strings.CutPrefix(file, s.Package.ImportPath+"/"); is {
		return below
	}
	if below, is := strings.CutPrefix(file, s.Package.Module+"/"); is {
		return below
	}
	return path.Join(path.Base(path.Dir(file)), path.Base(file))
}
