package invariants

import (
	"cmp"

	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Runner runs seeds of one scenario sequentially, reusing its memory. It is not safe for concurrent use.
type Runner struct {
	scenario Scenario
	phases   lab.Phases // the scenario's original phases
	run      *run
}

// NewRunner returns a runner for a scenario.
func NewRunner(s Scenario) *Runner {
	r := &Runner{scenario: s, phases: s.Phases}
	r.scenario.Workload.Names = s.Workload.keys()
	r.run = newRun(&r.scenario)
	return r
}

// Options modifies a run. The zero value changes nothing.
type Options struct {
	lab.Options
	Plan     []Operation     // if not nil, replaces the generated operations
	Schedule netsim.Schedule // if not nil, replaces the generated faults
	Phases   lab.Phases      // if not zero, replaces the scenario's phases
	Branches []netsim.Branch // points from which random choices use another seed

	// walk, if not nil, drives the start of the run. It returns true if the rest of the run can be skipped.
	walk func(w *netsim.World[shell.Packet]) bool
}

// Run implements lab.Runner.
func (r *Runner) Run(seed uint64) lab.Result { return r.RunWith(seed, Options{}) }

// Replay implements lab.Runner.
func (r *Runner) Replay(c *lab.Case, o lab.Options) lab.Result {
	options := Options{Options: o, Plan: planOfCase(c), Schedule: c.Faults, Phases: c.Phases, Branches: c.Branches}
	if options.Schedule == nil {
		options.Schedule = netsim.Schedule{}
	}
	return r.RunWith(c.Seed, options)
}

// RunWith runs one seed with options. The caller owns the result, including its failure.
func (r *Runner) RunWith(seed uint64, options Options) lab.Result {
	s := &r.scenario
	run := r.run
	s.Phases = r.phases // the previous run may have replaced them
	s.Phases = cmp.Or(options.Phases, s.ChoosePhases(netsim.Seed(seed)))
	result := lab.RunSimulation(lab.Setup[shell.Packet]{
		Config: func() netsim.Config[shell.Packet] { return run.reset(netsim.Seed(seed), &options) },
		Begin:  func(w *netsim.World[shell.Packet]) { run.World = w },
		Walk: func(w *netsim.World[shell.Packet]) bool {
			return options.walk != nil && options.walk(w) && w.Violation() == nil && !run.HasFailed()
		},
		Judge: func(_ *netsim.World[shell.Packet], violation error) *lab.Failure { return run.FinalFailure(violation) },
		Tell: func(_ *netsim.World[shell.Packet], result *lab.Result) {
			run.ReportTier(result)
			result.Details = run.computeStats(result.Faults)
			result.Recovery = run.recoveryTime()
			run.addSweepCounters(result)
			if s.SendsChanges {
				result.Excused = append(result.Excused, uncheckedHistory)
			}
			if options.Tell {
				result.Story = run.failureTrace(result)
			}
		},
	}, options.Options)
	result.Seed = seed
	result.Scenario = s.Name
	result.Operations = int(run.repairs)
	if counts := shell.StatsOf(&result); counts.Operations > 0 {
		result.Answered = int(counts.Operations - counts.Unanswered)
	}
	return result
}
