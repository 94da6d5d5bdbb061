package lab

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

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
	return p.run(o, nil)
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
	result.Seed, result.Scenario, result.Operations = p.runCase.Seed, p.planSystem.Name(), len(p.runCase.Operations)
	return result
}

// observeForTrace returns an observer that records probes and node activity, and also calls the given observer, if
// any.
func (p *planRun[M]) observeForTrace(also func(names []string) func(netsim.Observation)) func(names []string) func(netsim.Observation) {
	return func(names []string) func(netsim.Observation) {
		other := func(netsim.Observation) {}
		if also != nil {
			other = also(names)
		}
		return func(o netsim.Observation) {
			if o.Kind == netsim.Probed {
				if name := o.Text(); slices.Contains(p.Sometimes, name) {
					p.probes = append(p.probes, TraceEntry{At: o.At, Text: names[o.Node] + " reports " + name})
				}
			}
			p.activities.observe(&o, p.cast.Nodes)
			other(o)
		}
	}
}

// newClient creates a client with its operations.
func (p *planRun[M]) newClient(index int) netsim.Node[M] {
	c := &planClient[M]{sim: p, index: index}
	for i := range p.runCase.Operations {
		if p.runCase.Operations[i].Client == index {
			c.operations = append(c.operations, i)
		}
	}
	p.clients = append(p.clients, c)
	return c
}

func (p *planRun[M]) checkInvariant(w *netsim.World[M]) error {
	const mostPending = 200_000
	if w.Events() > p.MaxEvents || w.Pending() > mostPending {
		return fmt.Errorf("message storm: %d events in the first %s of simulated time, and %d more are pending", w.Events(), formatSeconds(w.Now()), w.Pending())
	}
	if p.Always == nil {
		return nil
	}
	return p.Always(w)
}

// checkFinishedRun checks a finished run and returns its failure, or nil.
func (p *planRun[M]) checkFinishedRun(w *netsim.World[M], violation error) *Failure {
	var stopped *netsim.Violation
	if errors.As(violation, &stopped) {
		f := newRuleFailure(KindInvariant, "always", stopped.Err)
		if stopped.Panic && f.Name == "always" { // a panic with an error that names its rule is deliberate
			f = NewPanicFailure(stopped.Err, stopped.Stack)
		}
		f.At, f.Event = stopped.At, stopped.Event
		if stopped.Node != netsim.NoNode {
			f.Where = w.Name(stopped.Node)
		}
		return f
	}
	var f *Failure
	if p.History != nil {
		if f = p.History(p.history(w)); f != nil && f.Operation > 0 {
			f.Where = p.cast.Clients[p.runCase.Operations[f.Operation-1].Client]
		}
	}
	if f != nil && f.Kind != KindUndecided {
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
	for _, c := range p.clients {
		h.Calls = append(h.Calls, c.calls...)
		if c.waiting {
			h.Calls = append(h.Calls, c.newCall(w.Now(), nil))
		}
	}
	return h
}

// failureTrace describes the faults, probes, node activity and client calls in time order.
func (p *planRun[M]) failureTrace(w *netsim.World[M], r *Result) (entries []TraceEntry) {
	for i := range r.Faults {
		if f := &r.Faults[i]; f.Touched > 0 && f.Effect.Kind != netsim.Interrupt { // the program reports interruptions itself, with their location
			entries = append(entries, TraceEntry{At: f.Effect.At, Text: DescribeFault(f, p.cast.Names)})
		}
	}
	const latest = 20 // older probes and activities explain little
	entries = append(entries, p.probes[max(0, len(p.probes)-latest):]...)
	entries = append(entries, p.activities.traceEntries(p.cast.Names, latest)...)
	culprit, wrong := 0, ""
	if r.Failure != nil {
		culprit, wrong = r.Failure.Operation, "violates "+r.Failure.Rule()
		if r.Failure.Kind == KindPanic {
			wrong = "unexpected panic"
		}
	}
	for _, call := range p.history(w).Calls {
		s := TraceEntry{At: call.Invoked, Text: fmt.Sprintf("%s sends to %s: %s", p.cast.Clients[call.Client], call.Node, p.Describe(call.Request.(M)))}
		s.Call = &TraceCall{Client: call.Client, Operation: call.Operation, Invoked: call.Invoked, Returned: call.Returned}
		if call.Answer != nil {
			s.Text += "; response: " + p.Describe(call.Answer.(M))
			if call.Outcome != Succeeded {
				s.Text += " (" + call.Outcome.String() + ")"
			}
		} else {
			s.Text += "; no response"
		}
		if call.Operation == culprit {
			s.At, s.Mark = call.Returned, wrong
		}
		entries = append(entries, s)
	}
	slices.SortStableFunc(entries, func(a, b TraceEntry) int { return cmp.Compare(a.At, b.At) })
	if r.Failure != nil && culprit == 0 {
		first, _, _ := strings.Cut(r.Failure.Explanation, "\n")
		entries = append(entries, TraceEntry{At: cmp.Or(r.Failure.At, w.Now()), Text: first, Mark: wrong})
	}
	return entries
}
