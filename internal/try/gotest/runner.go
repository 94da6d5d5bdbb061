//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// GoroutineDelay describes one goroutine delay. The goroutine that reaches the Point-th interruption point of the run,
// counted from 1, is delayed for the duration For.
type GoroutineDelay struct {
	Point uint32      `json:"point"`
	For   netsim.Time `json:"for_ns"`
}

// Run holds the inputs that determine one simulated execution of a test.
type Run struct {
	Seed  uint64           `json:"seed"`
	Clock time.Time        `json:"clock,omitzero"` // start time; if zero, the seed selects a time in the morning of Day
	Holds []GoroutineDelay `json:"holds,omitempty"`
	Day   time.Time        `json:"day,omitzero"`    // zero means Suite.Day
	Zone  string           `json:"zone,omitempty"`  // overrides the environment variable TZ
	Tests []string         `json:"tests,omitempty"` // if not nil, only these tests run, in this order
	// Subtests, if not nil, are the only subtests that run, and Skip lists those that do not. Both hold full names.
	Subtests []string    `json:"subtests,omitempty"`
	Skip     []string    `json:"skip,omitempty"`
	Pace     netsim.Time `json:"pace_ns,omitempty"` // see program.TestRun.Pace
	// Libraries adds interruption points where dependencies and net/http synchronize, and so renumbers the others.
	Libraries bool `json:"libraries,omitempty"`
}

// withSeed returns an undisturbed run of the same tests with another seed.
func (run *Run) withSeed(seed uint64) Run {
	return Run{Seed: seed, Tests: run.Tests, Subtests: run.Subtests, Skip: run.Skip, Pace: run.Pace}
}

// withDelay returns a copy of the run with one more delay.
func (run *Run) withDelay(point uint32, delay netsim.Time) Run {
	other := *run
	other.Holds = append(slices.Clone(run.Holds), GoroutineDelay{point, delay})
	return other
}

// withOnlyDelay returns a copy of a run that has one delay, with another duration.
func (run *Run) withOnlyDelay(delay netsim.Time) Run {
	other := *run
	other.Holds = []GoroutineDelay{{run.Holds[0].Point, delay}}
	return other
}

// maxDelay returns the longest delay in the run.
func (run *Run) maxDelay() (longest netsim.Time) {
	for _, h := range run.Holds {
		longest = max(longest, h.For)
	}
	return longest
}

const (
	// maxVisits is the maximum number of interruption points that one run records.
	maxVisits = 200_000
	// maxEvents limits the events of a run. It lets a ticker of one millisecond reach defaultLimit.
	maxEvents = 1_500_000
	// runTimeout limits the real time of a run.
	runTimeout = 30 * time.Second
	// loopbackLatency is the latency between the tests and a server.
	loopbackLatency = 50 * netsim.Microsecond
)

// handoffs are the values of program.TestRun.Handoffs, by seed. A low one mixes the goroutines well, and a high one lets
// some of them get far ahead of the others.
var handoffs = []uint32{63, 1, 15, 1}

// The reasons for abandoning a run.
var (
	errTimeout    = fmt.Errorf("a simulated run computed for more than %v", runTimeout)
	errManyEvents = fmt.Errorf("a simulated run did not end within %d timer and network events", maxEvents)
	errCanceled   = errors.New("out of time")
	errPostponed  = errors.New("the run has exceeded its time slice")
	errBusy       = errors.New("the run computes for long without blocking")
	errSlowDelay  = errors.New("a fast ticker makes the delay too expensive to simulate")
)

// testRunner runs a selection of a suite's tests repeatedly.
type testRunner struct {
	suite   *Suite
	program *program.Program
	system  lab.Runner
	draw    func(seed uint64) lab.Case

	pattern    string          // as for go test -run
	test       string          // the only test selected, or ""
	leaksFail  bool            // see SearchOptions.Leaks
	finishers  map[string]bool // the go statements whose goroutines did not get stuck in the first run
	cancel     <-chan struct{} // abandons the run
	slice      time.Duration   // if not zero, abandons a run after this much real time
	workLimit  uint64          // if not zero, abandons a run that exceeds it during a delay
	busyLimit  uint64          // if not zero, abandons a run that does more work without blocking
	spinLimit  uint64          // see program.TestRun.SpinLimit
	processors bool            // runtime.GOMAXPROCS returns the value of this computer instead of 1

	// The state of the current or latest run.
	output    testOutput
	path      program.ExecutionPath
	node      *testNode
	deadline  time.Time // by the clock of nowMinusCompileTime
	abandoned error

	footprint Footprint      // of all runs
	generated generatedNames // nil until a subtest has failed
}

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
func (s *Suite) newRunner(pattern string) (*testRunner, error) {
	r := &testRunner{suite: s, program: s.program.With(), pattern: pattern}
	r.program.Path, r.program.Enough = &r.path, r.shouldAbandon
	r.program.Prints = func(at netsim.Time, line string) {
		r.output.point = r.path.Points
		r.output.parseLine(at, line)
	}
	r.program.Forward = map[int]string{}
	plan := lab.Plan[program.Message]{
		Name: "test", Faults: netsim.Swarm{Kinds: []netsim.FaultKind{}}, Heals: s.Limit, Ends: s.Limit + netsim.Second,
		Nodes: lab.Nodes("t", 1, func(b netsim.Boot[program.Message]) *testNode {
			r.node = &testNode{Node: r.program.Boot(b)}
			return r.node
		}),
		Network: netsim.Network{Latency: netsim.Range{Min: loopbackLatency, Max: loopbackLatency}},
		Always:  r.checkLimits,
		Eventually: func(*netsim.World[program.Message]) error {
			if !r.node.HasExited() {
				r.node.stacks = r.node.GoroutineStacks()
				return errors.New("did not finish")
			}
			return nil
		},
	}
	for _, server := range s.Servers {
		plan.Nodes = append(plan.Nodes, lab.Nodes(server.Name, 1, server.Boot)...)
		r.program.Forward[server.Port] = fmt.Sprintf("%s1:%d", server.Name, server.Port)
	}
	system, err := lab.New(plan)
	if err != nil {
		return nil, err
	}
	r.system, r.draw = system.Runner(), system.Draw
	return r, nil
}

// arguments returns the command line of a run.
func (r *testRunner) arguments(run *Run) []string {
	args := []string{"-test.v=test2json", "-test.timeout=0", "-test.paniconexit0"}
	pattern, skip := run.Patterns(r.pattern, r.suite.Skip)
	if run.Tests == nil || r.test == "" { // a replayed run of one test can include others
		args = append(args, "-test.run="+pattern)
	}
	if r.suite.Short {
		args = append(args, "-test.short")
	}
	if skip != "" {
		args = append(args, "-test.skip="+skip)
	}
	return append(args, r.suite.Args...)
}

// nowMinusCompileTime returns the current real time, minus the time spent so far on generating machine code.
func (r *testRunner) nowMinusCompileTime() time.Time {
	return time.Now().Add(-r.program.CompileTime())
}

// shouldAbandon reports whether the run has exceeded its real-time limit or was canceled.
func (r *testRunner) shouldAbandon() bool {
	select {
	case <-r.suite.Done:
		r.abandoned = errCanceled
	case <-r.cancel:
		r.abandoned = errCanceled
	default:
		if r.busyLimit > 0 && r.path.Test.BusyWork() > r.busyLimit {
			r.abandoned = errBusy
		} else if r.nowMinusCompileTime().After(r.deadline) {
			if r.abandoned = errTimeout; r.slice > 0 {
				r.abandoned = errPostponed
			}
		}
	}
	return r.abandoned != nil
}

// checkLimits is called after each event. It returns the reason for abandoning the run, if there is one.
func (r *testRunner) checkLimits(w *netsim.World[program.Message]) error {
	if t := r.path.Test; r.workLimit > 0 && t.Work > r.workLimit && w.Now() < t.DelayedUntil {
		r.abandoned = errSlowDelay
	} else if w.Events() > maxEvents {
		r.abandoned = errManyEvents
	} else if w.Events()%16 == 0 {
		r.shouldAbandon()
	}
	return r.abandoned
}

// simulate executes a run. If record is set, r.path then lists the interruption points that it passed.
func (r *testRunner) simulate(run *Run, record bool, options lab.Options) lab.Result {
	control := &program.TestRun{Delays: map[uint32]netsim.Time{}, SpinLimit: r.spinLimit, Pace: run.Pace, Handoffs: handoffs[run.Seed%uint64(len(handoffs))]}
	for _, h := range run.Holds {
		control.Delays[h.Point] = h.For
	}
	r.output, r.path = testOutput{}, program.ExecutionPath{Places: r.path.Places, Test: control}
	if record {
		r.path.Most = maxVisits
	}
	if r.program.Env = r.suite.environment(run); r.processors {
		r.program.Env = append(r.program.Env, fmt.Sprint("NETSIM_PROCESSORS=", runtime.GOMAXPROCS(0)))
	}
	r.deadline, r.abandoned = r.nowMinusCompileTime().Add(cmp.Or(r.slice, runTimeout)), nil
	c := r.draw(run.Seed)
	c.Faults = nil
	skew := netsim.Time(r.suite.startTime(run).UnixNano() - netsim.DefaultEpoch)
	for node := range netsim.NodeID(1 + len(r.suite.Servers)) {
		c.Faults = append(c.Faults, netsim.Fault{Kind: netsim.Skew, For: r.suite.Limit, Amount: skew, Nodes: netsim.Nodes(node)})
	}
	result := r.system.Replay(&c, options)
	r.suite.inputs.add(control.Inputs(), r.observedVariation())
	if run.Libraries { // the position 0 is an operation that no library has called
		r.path.Visits = slices.DeleteFunc(r.path.Visits, func(v program.InterruptionPointVisit) bool { return v.Place == 0 })
	}
	return result
}

// runOnce executes a run and classifies its result.
func (r *testRunner) runOnce(run Run, record bool) Outcome {
	r.program.Args = r.arguments(&run)
	result := r.simulate(&run, record, lab.Options{})
	o := r.classify(&run, &result)
	r.footprint.Add(&o)
	return o
}

// goroutineStacksAt runs the tests up to the given time, and returns the stacks of all goroutines.
func (r *testRunner) goroutineStacksAt(run Run, at netsim.Time) string {
	r.program.Args = r.arguments(&run)
	r.simulate(&run, false, lab.Options{Look: &lab.Breakpoint{At: at}})
	return r.node.stacks
}
