package kvsim

import (
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Runner runs seeds of one scenario, one after the other, in memory that it keeps. It belongs to one
// goroutine.
type Runner struct {
	scenario Scenario
	phases   lab.Phases // of the scenario
	run      *run
}

// NewRunner makes a runner for a scenario.
func NewRunner(s Scenario) *Runner {
	r := &Runner{scenario: s, phases: s.Phases}
	r.scenario.Workload.Names = s.Workload.keys()
	r.run = newRun(&r.scenario)
	return r
}

// Options change a run. The zero value changes nothing.
type Options struct {
	lab.Options
	Plan     []Operation     // instead of the operations that the seed draws; nil: draw them
	Schedule netsim.Schedule // instead of the faults that the seed draws; nil: draw them
	Phases   lab.Phases      // instead of those of the scenario; zero: those
	Branches []netsim.Branch // from where on chance is another one

	// walk runs first; true: it has shown all that there is to see. Nil: nothing does.
	walk func(w *netsim.World[Packet]) bool
}

// Run implements lab.Runner.
func (r *Runner) Run(seed uint64) lab.Result { return r.RunWith(seed, Options{}) }

// Replay implements lab.Runner.
func (r *Runner) Replay(c *lab.Case, o lab.Options) lab.Result {
	options := Options{Options: o, Plan: operations(c), Schedule: c.Faults, Phases: c.Phases, Branches: c.Branches}
	if options.Schedule == nil {
		options.Schedule = netsim.Schedule{}
	}
	return r.RunWith(c.Seed, options)
}

// RunWith runs one seed with changes. The failure of the result belongs to the caller, as all of it.
func (r *Runner) RunWith(seed uint64, options Options) lab.Result {
	s, run := &r.scenario, r.run
	if s.Phases = r.phases; options.Phases != (lab.Phases{}) {
		s.Phases = options.Phases
	}
	result := lab.Play(lab.Setup[Packet]{
		Config: func() netsim.Config[Packet] {
			schedule := options.Schedule
			if schedule == nil {
				schedule = s.Schedule(netsim.Seed(seed))
			}
			run.reset(netsim.Seed(seed), options.Plan, schedule)
			run.trace.wanted, run.impact.explored = options.Tell, options.walk != nil
			return netsim.Config[Packet]{
				Seed: netsim.Seed(seed), Branches: options.Branches, Names: run.nodeNames(), Boot: run.boot,
				Network: s.Network, Disk: run.disk, Schedule: schedule,
				StartWithin: s.StartWithin, StartAt: s.startAt(netsim.Seed(seed)), Stored: run.disks(), ChaosEnd: s.ChaosEnd, End: s.End,
				Encode: encodePacket, Frozen: true, Describe: describePacket, Invariant: run.afterEvent,
			}
		},
		Begin: func(w *netsim.World[Packet]) { run.world = w },
		Walk: func(w *netsim.World[Packet]) bool {
			return options.walk != nil && options.walk(w) && w.Violation() == nil && run.findings.failure == nil
		},
		Judge: func(_ *netsim.World[Packet], violation error) *lab.Failure {
			return printableFailure(run.conclude(violation))
		},
		Tell: func(_ *netsim.World[Packet], result *lab.Result) {
			result.Ruin, result.Details, result.Recovery = run.unrecoverable(), run.stats(result.Faults), run.recovery()
			run.tally(result)
			if options.Tell {
				result.Story = run.failureTrace(result)
			}
		},
	}, options.Options)
	result.Seed, result.Scenario, result.Operations = seed, s.Name, int(run.repairs)
	if counts := StatsOf(&result); counts.Operations > 0 {
		result.Answered = int(counts.Operations - counts.Unanswered)
	}
	return result
}
