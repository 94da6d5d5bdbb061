package kvsim

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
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
			run.tells = options.Tell
			return netsim.Config[Packet]{
				Seed: netsim.Seed(seed), Branches: options.Branches, Names: run.inhabitants(), Boot: run.boot,
				Network: s.Network, Disk: run.diskModel(), Schedule: schedule,
				StartWithin: s.StartWithin, StartAt: s.startAt(netsim.Seed(seed)), Stored: run.disks(), ChaosEnd: s.ChaosEnd, End: s.End,
				Encode: encodePacket, Describe: describePacket, Invariant: run.invariant,
			}
		},
		Begin: func(w *netsim.World[Packet]) { run.world = w },
		Walk: func(w *netsim.World[Packet]) bool {
			return options.walk != nil && options.walk(w) && w.Violation() == nil && run.failure == nil
		},
		Judge: func(_ *netsim.World[Packet], violation error) *lab.Failure { return run.conclude(violation) },
		Tell: func(_ *netsim.World[Packet], result *lab.Result) {
			result.Ruin, result.Details, result.Recovery = run.ruin(), run.stats(result.Faults), run.recovery()
			if options.Tell {
				result.Story = run.story(result)
			}
		},
	}, options.Options)
	result.Seed, result.Scenario, result.Operations = seed, s.Name, int(run.repairs)
	if counts := StatsOf(&result); counts.Operations > 0 {
		result.Answered = int(counts.Operations - counts.Unanswered)
	}
	return result
}

// invariant stops the world at the first failure.
func (r *run) invariant(w *netsim.World[Packet]) error {
	if w.Events() > r.scenario.MaxEvents {
		r.goesOn = false
		r.fail("world.is_quiet", fmt.Sprintf("%d events by %s: messages breed messages", w.Events(), seconds(w.Now())))
	}
	r.judgeLeavers()
	if r.stopped() {
		return r.failure
	}
	if r.gone() {
		w.Stop()
	}
	return nil
}

// stopped tells whether a failure stops the run.
func (r *run) stopped() bool { return r.failure != nil && !r.goesOn }

// fail notes the first failure of a run.
func (r *run) fail(name, explanation string) {
	if r.failure == nil {
		r.failure = &lab.Failure{Kind: r.phase(), Name: name, Explanation: explanation}
		if r.world != nil {
			r.failure.At = r.world.Now()
		}
	}
}

// phase is the kind of a failure that is found now.
func (r *run) phase() lab.Kind {
	if r.settled {
		return lab.KindPromise
	}
	return lab.KindInvariant
}

// complain notes the first thing that a client could complain of, though nothing is wrong with the data. The run goes on: it
// may come to something worse.
func (r *run) complain(name, server, explanation string) {
	if r.complaint == nil {
		r.complaint = &lab.Failure{Kind: r.phase(), Name: name, Explanation: explanation, At: r.world.Now(), Where: server}
	}
}

// conclude is the verdict on a run that is over.
func (r *run) conclude(violation error) *lab.Failure {
	if f := r.verdict(violation); f != nil {
		return f
	}
	return r.complaint
}

// verdict is what stopped a run, else what its history shows.
func (r *run) verdict(violation error) *lab.Failure {
	var stopped *netsim.Violation
	if errors.As(violation, &stopped) {
		f := r.failure
		if f == nil || stopped.Panic {
			f = lab.Panicked(stopped.Err, stopped.Stack)
			if !stopped.Panic {
				f = &lab.Failure{Kind: lab.KindInvariant, Name: "world", Explanation: strings.TrimPrefix(stopped.Err.Error(), "netsim: ")}
			}
		}
		if f.At == stopped.At || f.At == 0 { // else the run went on for a while
			f.At, f.Event = stopped.At, stopped.Event
			if stopped.Node != netsim.NoNode {
				f.Where = r.names[stopped.Node]
			}
		}
		r.failure = f
	}
	if causal := r.checkHistory(); causal != nil {
		// What the sessions saw says more to a person than the inner rule that broke on the way.
		if r.failure == nil || r.failure.Kind != lab.KindPanic && causal.Kind == lab.KindCausal {
			return causal
		}
	}
	if r.failure != nil {
		return r.failure
	}
	ruined := r.ruin() != "" // who waited in vain for what is lost may not be done
	for i := range r.clients {
		if c := &r.clients[i]; !ruined && (c.waiting || c.next < len(c.operations)) {
			r.settled = true
			r.fail("audit.is_finished", "client "+clientName(i)+" is not done when the run ends")
		}
	}
	if r.failure == nil && r.scenario.Linearizable {
		f := lab.CheckRegisters(r.accesses(), r.clientNames(), r.scenario.End)
		if f != nil && f.Operation > 0 {
			f.Where = r.names[r.clientNode(r.plan[f.Operation-1].Client)]
		}
		return f
	}
	if r.failure == nil && r.scenario.Workload.Conditional > 0 {
		if f := r.checkConditional(); f != nil {
			return f
		}
	}
	if r.failure == nil && r.scenario.Administration.Clients > 0 {
		return r.checkAdministration()
	}
	return r.failure
}

// checkHistory is the verdict of the checker on what the sessions saw; nil if it holds.
func (r *run) checkHistory() *lab.Failure {
	for i := range r.clients { // a run that was stopped: what is under way may have happened
		c := &r.clients[i]
		if number := c.current(); number >= 0 && !r.isAudit(number) && r.plan[number].Op.Writes() {
			r.record(c.session, number, nil, checker.Indeterminate)
		}
	}
	r.complete()
	operations, of := r.judged()
	f := lab.CheckCausal(checker.History{Operations: operations, Sessions: r.sessions}, func(operation int) int { return int(of[operation]) + 1 })
	if f != nil && f.Operation > 0 {
		f.Where = r.names[r.clientNode(r.plan[f.Operation-1].Client)]
	}
	return f
}

// explained turns an explanation into an error.
func explained(explain func(w io.Writer) error) error {
	var b strings.Builder
	if err := explain(&b); err != nil {
		return err
	}
	return errors.New(strings.TrimSpace(b.String()))
}
