package kvsim

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// panel are the rules of a scenario, by moment, and the situations that it looks for.
type panel struct {
	notes     [moments][]func(r *run, o *observation)
	checks    [moments][]check
	sightings [sightingTurns][]sighting
	observed  observation
	rules     []*rule // by the numbers of their checks; the first is nil
	judging   int     // the number of the check that runs, zero for none; a pointer would cost a write barrier
}

// check is that of a rule, with the excuses that the rule has.
type check struct {
	call   func(r *run, o *observation) error
	number int // of its rule in the panel
}

func checkOf(rule *rule, number int) check {
	if !rule.trusting && !rule.atRest {
		return check{rule.check, number}
	}
	return check{func(r *run, o *observation) error {
		if rule.trusting && r.harm.betrayed || rule.atRest && r.unfinished() {
			return nil
		}
		return rule.check(r, o)
	}, number}
}

// newPanel picks the rules that have something to judge in a scenario.
func newPanel(s *Scenario, all []*rule) (p panel) {
	p.sightings, all = sightingsOf(s), slices.Clone(all)
	slices.SortStableFunc(all, func(a, b *rule) int { return cmp.Compare(a.weight, b.weight) })
	for i := 0; hasDeeds(s) && i < len(all); i++ {
		all[i] = sparingDeeds(all[i])
	}
	p.rules = append([]*rule{nil}, all...)
	for number, rule := range all {
		if rule.only != nil && !rule.only(s) {
			continue
		}
		for i := range moments {
			if rule.at&(1<<i) != 0 {
				p.checks[i] = append(p.checks[i], checkOf(rule, number+1))
			}
		}
		for _, when := range slices.Sorted(maps.Keys(rule.notes)) {
			for i := range moments {
				if when&(1<<i) != 0 {
					p.notes[i] = append(p.notes[i], rule.notes[when])
				}
			}
		}
	}
	return p
}

// findings are what the rules have found in a run.
type findings struct {
	failure   *lab.Failure // the first one
	goesOn    bool         // it does not stop the run
	complaint *lab.Failure // the first breach of a lesser rule
}

// judge tells the rules of some moments, one moment after the other; false: the run is to stop.
func (r *run) judge(when moment, seen observation) bool {
	r.panel.observed = seen
	return r.tell(when, &r.panel.observed)
}

// tell is judge for an observation that has its place already.
func (r *run) tell(when moment, o *observation) bool {
	for ; when != 0; when &= when - 1 {
		i := bits.TrailingZeros64(uint64(when))
		o.moment = 1 << i
		for _, note := range r.panel.notes[i] {
			note(r, o)
		}
		if r.findings.failure != nil {
			continue
		}
		for _, c := range r.panel.checks[i] {
			r.panel.judging = c.number
			if err := c.call(r, o); err != nil {
				if r.broken(r.panel.rules[c.number], o, err); r.findings.failure != nil {
					break
				}
			}
		}
		r.panel.judging = 0
	}
	return !r.stopped()
}

// broken notes that a rule does not hold. A check that knows more than an explanation returns a *lab.Failure.
func (r *run) broken(rule *rule, o *observation, err error) {
	f := &lab.Failure{Kind: lab.KindInvariant, Name: rule.name, Explanation: err.Error()}
	if r.settled {
		f.Kind = lab.KindPromise
	}
	if r.world != nil {
		f.At = r.world.Now()
	}
	errors.As(err, &f)
	switch {
	case rule.weight != lesser:
		r.findings.failure, r.findings.goesOn = f, rule.weight == goesOn
	case r.findings.complaint == nil:
		if r.findings.complaint = f; o.server != nil {
			f.Where = r.names[o.server.index]
		}
	}
}

// asError is a failure as the result of a check.
func asError(f *lab.Failure) error {
	if f == nil {
		return nil
	}
	return f
}

// atItsClient is asError for a failure that may name an operation.
func (r *run) atItsClient(f *lab.Failure) error {
	if f != nil && f.Operation > 0 {
		f.Where = r.names[r.clientNode(r.plan[f.Operation-1].Client)]
	}
	return asError(f)
}

// explained turns an explanation into an error.
func explained(explain func(w io.Writer) error) error {
	var b strings.Builder
	if err := explain(&b); err != nil {
		return err
	}
	return errors.New(strings.TrimSpace(b.String()))
}

// stopped tells whether a failure stops the run.
func (r *run) stopped() bool { return r.findings.failure != nil && !r.findings.goesOn }

// afterEvent stops the world at the first failure.
func (r *run) afterEvent(w *netsim.World[Packet]) error {
	if w.Events() > r.scenario.MaxEvents {
		r.findings.goesOn = false
		r.judge(atOverrun, observation{})
	}
	if !r.harm.healed && w.Now() >= r.scenario.ChaosEnd {
		r.harm.healed = true
		r.judge(atHeal, observation{})
	}
	if r.stopped() {
		return r.findings.failure
	}
	if r.gone() || r.harm.revived {
		w.Stop()
	}
	return nil
}

// conclude is the verdict on a run that is over: what stopped it, else what its history shows.
func (r *run) conclude(violation error) *lab.Failure {
	first := r.located(violation)
	r.closeHistory()
	r.findings.failure = nil
	r.judge(atHistory, observation{})
	// What the sessions saw says more to a person than the inner rule that broke on the way.
	if seen := r.findings.failure; first != nil && (seen == nil || first.Kind == lab.KindPanic || seen.Kind != lab.KindCausal) {
		r.findings.failure = first
	}
	r.settled = true
	r.judge(atEnd, observation{})
	return cmp.Or(r.findings.failure, r.findings.complaint)
}

// located is the failure of a run, with the event and the node at which the world has stopped.
func (r *run) located(violation error) *lab.Failure {
	f := r.findings.failure
	var stopped *netsim.Violation
	if !errors.As(violation, &stopped) {
		return f
	}
	if stopped.Panic {
		f = lab.Panicked(stopped.Err, stopped.Stack)
		if _, place, in := strings.Cut(f.Explanation, "/kvsim/rules_"); in && !strings.Contains(f.Explanation, "/core.") {
			place, _, _ = strings.Cut(place, " ")
			f.Explanation = "the rule at rules_" + place + " has panicked; rule.go says which fields each moment has\n" + f.Explanation
		}
	} else if f == nil {
		f = &lab.Failure{Kind: lab.KindInvariant, Name: "world", Explanation: strings.TrimPrefix(stopped.Err.Error(), "netsim: ")}
	}
	if f.At == stopped.At || f.At == 0 { // else the run went on for a while
		f.At, f.Event = stopped.At, stopped.Event
		if stopped.Node != netsim.NoNode {
			f.Where = r.names[stopped.Node]
		}
	}
	return f
}
