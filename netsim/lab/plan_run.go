package lab

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/sequitur-kv/sequitur/netsim"
)

// planRunner runs cases of a plan.
type planRunner[M any] struct {
	system *planSystem[M]
}

// Run implements Runner.
func (r *planRunner[M]) Run(seed uint64) Result {
	c := r.system.Draw(seed)
	return r.Replay(&c, Options{})
}

// Replay implements Runner.
func (r *planRunner[M]) Replay(c *Case, o Options) Result {
	p := &planRun[M]{planSystem: r.system, runCase: c}
	return p.replay(o)
}

// replayHistory implements historyReplayer.
func (r *planRunner[M]) replayHistory(c *Case) Result {
	p := &planRun[M]{planSystem: r.system, runCase: c}
	p.endsWithClients = p.Always == nil && p.Monitor == nil
	return p.replay(Options{})
}

// planRun is one run of a plan.
type planRun[M any] struct {
	*planSystem[M]
	runCase    *Case
	clients    []*planClient[M]
	attempts   []attempt    // only with Liveness.Recovery
	reordered  bool         // an exploration chooses the order of events, so the case alone does not repeat the run
	probes     []TraceEntry // probe hits, for the failure trace
	activities activityLog  // texts from Outbox.ReportActivity, for the failure trace
	starts     []TraceEntry // with Plan.Clocks, for the failure trace
	losses     lossLog      // for the failure trace
	monitor    runningMonitor[M]
	beat       heartbeat
	states     *stateLog[M] // only in the run that records the changes of state for a failure trace

	// A variant of a run can end early: when onResponse returns true for an index in Case.Operations, or, with
	// endsWithClients, when all clients are done. Only its history is checked then.
	onResponse      func(operation int) (stop bool)
	endsWithClients bool
	mayStop         bool
}

// replay runs the case, and reports a machine that blocks. Programs have limits of their own, and the callbacks in o may
// wait for a reader, so those runs are not watched.
func (p *planRun[M]) replay(o Options) Result {
	if p.runsPrograms || o.Trace != nil || o.Observe != nil || o.Look != nil {
		return p.run(o, nil)
	}
	result, returned := runWatched(&p.beat, p.tick, func() Result { return p.run(o, nil) })
	if !returned {
		result.Seed = p.runCase.Seed
		result.Scenario = p.planSystem.Name()
	}
	return result
}

func (p *planRun[M]) run(o Options, walk func(w *netsim.World[M]) bool) Result {
	p.reordered = walk != nil
	if o.Tell {
		o.Observe = p.observeForTrace(o.Observe)
	}
	result := RunSimulation(Setup[M]{
		Config: func() netsim.Config[M] {
			config := p.worldConfig(p.runCase, p.newClient)
			config.Invariant = p.checkInvariant
			if p.Monitor != nil {
				random := config.Seed.Stream("monitor")
				p.monitor.Monitor = p.Monitor(&random)
				p.monitor.attach(&config)
			}
			return config
		},
		Walk:  walk,
		Judge: p.checkFinishedRun,
		Tell: func(w *netsim.World[M], r *Result) {
			for _, c := range p.clients {
				for i := range c.calls {
					call := &c.calls[i]
					r.countOutcome(outcomeLabel(call.Answer))
					if call.Answer == nil {
						continue
					}
					r.Answered++
					if call.Invoked < p.runCase.ChaosEnd {
						r.Recovery = max(r.Recovery, call.Returned-p.runCase.ChaosEnd)
					}
				}
			}
			r.Conditions = reportedNodeProblems(w, p.Clients.Ask)
			if o.Tell {
				if f := r.Failure; f != nil && f.Name == answeredRule {
					f.Explanation += describeBlockedGoroutines(w, p.Clients.Ask)
				}
				r.Story = p.failureTrace(w, r)
			}
		},
	}, o)
	result.Seed = p.runCase.Seed
	result.Scenario = p.planSystem.Name()
	result.Operations = len(p.runCase.Operations)
	return result
}

// newClient creates a client with its operations.
func (p *planRun[M]) newClient(index int) netsim.Node[M] {
	c := &planClient[M]{sim: p, index: index}
	for i := range p.runCase.Operations {
		if p.runCase.Operations[i].Client == index {
			c.operations = append(c.operations, i)
		}
	}
	c.calls = make([]Call, 0, len(c.operations))
	p.clients = append(p.clients, c)
	return c
}

func (p *planRun[M]) checkInvariant(w *netsim.World[M]) error {
	const mostPending = 200_000
	if w.Events() > p.MaxEvents || w.Pending() > mostPending {
		return fmt.Errorf("message storm: %d events in the first %s of simulated time, and %d more are pending",
			w.Events(), formatSeconds(w.Now()), w.Pending())
	}
	p.beat.now.Store(int64(w.Now()))
	if p.states != nil {
		p.states.afterEvent(w)
	}
	if p.mayStop || p.endsWithClients && p.areClientsDone() {
		w.Stop()
	}
	switch {
	case p.skipsChecks:
		return nil
	case p.monitor.err != nil:
		return p.monitor.err
	case p.Always != nil:
		if err := p.Always(w); err != nil {
			return err
		}
	}
	if p.monitor.Always != nil {
		p.monitor.err = p.monitor.Always(w)
	}
	return p.monitor.err
}

func (p *planRun[M]) areClientsDone() bool {
	for _, c := range p.clients {
		if c.next < len(c.operations) {
			return false
		}
	}
	return true
}

// checkFinishedRun checks a finished run and returns its failure, or nil.
func (p *planRun[M]) checkFinishedRun(w *netsim.World[M], violation error) *Failure {
	p.beat.finished.Store(true)
	var stopped *netsim.Violation
	if errors.As(violation, &stopped) {
		rule := "always"
		if p.monitor.err != nil && !stopped.Panic {
			rule = monitorRule
		}
		f := newRuleFailure(KindInvariant, rule, stopped.Err)
		if stopped.Panic && f.Name == "always" { // a panic with an error that names its rule is deliberate
			f = NewPanicFailure(stopped.Err, stopped.Stack)
		}
		f.At = stopped.At
		f.Event = stopped.Event
		if stopped.Node != netsim.NoNode {
			f.Where = w.Name(stopped.Node)
		}
		return f
	}
	if p.skipsChecks {
		return nil
	}
	var f *Failure
	if p.History != nil {
		f = p.History(p.history(w))
		if f != nil && f.Operation > 0 {
			f.Where = p.cast.Clients[p.runCase.Operations[f.Operation-1].Client]
		}
	}
	if f != nil && f.Kind != KindUndecided || p.endsWithClients {
		return f
	}
	return cmp.Or(p.checkLiveness(w), f)
}

// newRuleFailure converts the error of a check to a Failure. If the error has a Rule method, it overrides the rule's
// name. If it has a Slow method, that sets Failure.Slow.
func newRuleFailure(kind Kind, rule string, err error) *Failure {
	var named interface{ Rule() string }
	if errors.As(err, &named) {
		rule = named.Rule()
	}
	var slow interface{ Slow() bool }
	return &Failure{Kind: kind, Name: rule, Explanation: trimPackagePrefix(err).Error(), Plain: true, Slow: errors.As(err, &slow) && slow.Slow()}
}

// history returns the calls of all clients, grouped by client.
func (p *planRun[M]) history(w *netsim.World[M]) *History {
	h := &History{Clients: p.cast.Clients, Healed: p.runCase.ChaosEnd, End: w.Now()}
	if p.endsWithClients {
		h.End = p.runCase.End
	}
	h.Calls = make([]Call, 0, len(p.runCase.Operations))
	for _, c := range p.clients {
		h.Calls = append(h.Calls, c.calls...)
		if c.waiting {
			h.Calls = append(h.Calls, c.newCall(w.Now(), nil))
		}
	}
	return h
}
