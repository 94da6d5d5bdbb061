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

// ruleSet are the rules of a scenario, by moment, and the situations that it looks for.
type ruleSet struct {
	notes     [moments][]func(r *run, o *observation)
	checks    [moments][]check
	detectors [detectorPhases][]probeDetector
	observed  observation
	rules     []*rule // by the numbers of their checks; the first is nil
	running   int     // the number of the check that runs, zero for none; a pointer would cost a write barrier
}

// check is that of a rule, with the excuses that the rule has.
type check struct {
	call   func(r *run, o *observation) error
	number int // of its rule in the panel
}

func checkOf(rule *rule, number int) check {
	if !rule.needsHonestDisk && !rule.atRest {
		return check{rule.check, number}
	}
	return check{func(r *run, o *observation) error {
		if rule.needsHonestDisk && r.impact.diskLied || rule.atRest && r.changeIsStuck() {
			return nil
		}
		return rule.check(r, o)
	}, number}
}

// newRuleSet picks the rules that have something to judge in a scenario.
func newRuleSet(s *Scenario, all []*rule) (p ruleSet) {
	p.detectors, all = detectorsOf(s), slices.Clone(all)
	slices.SortStableFunc(all, func(a, b *rule) int { return cmp.Compare(a.severity, b.severity) })
	for i := 0; hasTxns(s) && i < len(all); i++ {
		all[i] = skippingTxns(all[i])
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
	failure  *lab.Failure // the first one
	nonFatal bool         // it does not stop the run
	minor    *lab.Failure // the first breach of a lesser rule
}

// checkRules tells the rules of some moments, one moment after the other; false: the run is to stop.
func (r *run) checkRules(when moment, seen observation) bool {
	r.ruleSet.observed = seen
	return r.dispatch(when, &r.ruleSet.observed)
}

// dispatch is judge for an observation that has its place already.
func (r *run) dispatch(when moment, o *observation) bool {
	for ; when != 0; when &= when - 1 {
		i := bits.TrailingZeros64(uint64(when))
		o.moment = 1 << i
		for _, note := range r.ruleSet.notes[i] {
			note(r, o)
		}
		if r.findings.failure != nil {
			continue
		}
		for _, c := range r.ruleSet.checks[i] {
			r.ruleSet.running = c.number
			if err := c.call(r, o); err != nil {
				if r.recordViolation(r.ruleSet.rules[c.number], o, err); r.findings.failure != nil {
					break
				}
			}
		}
		r.ruleSet.running = 0
	}
	return !r.stopped()
}

// recordViolation notes that a rule does not hold. A check that knows more than an explanation returns a *lab.Failure.
func (r *run) recordViolation(rule *rule, o *observation, err error) {
	f := &lab.Failure{Kind: lab.KindInvariant, Name: rule.name, Explanation: err.Error()}
	if r.settled {
		f.Kind = lab.KindPromise
	}
	if r.world != nil {
		f.At = r.world.Now()
	}
	errors.As(err, &f)
	switch {
	case rule.severity != minor:
		r.findings.failure, r.findings.nonFatal = f, rule.severity == nonFatal
	case r.findings.minor == nil:
		if r.findings.minor = f; o.server != nil {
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
func (r *run) stopped() bool { return r.findings.failure != nil && !r.findings.nonFatal }

// afterEvent stops the world at the first failure.
func (r *run) afterEvent(w *netsim.World[Packet]) error {
	if w.Events() > r.scenario.MaxEvents {
		r.findings.nonFatal = false
		r.checkRules(atOverrun, observation{})
	}
	if !r.impact.healed && w.Now() >= r.scenario.ChaosEnd {
		r.impact.healed = true
		r.checkRules(atHeal, observation{})
	}
	if r.stopped() {
		return r.findings.failure
	}
	if r.clusterLost() || r.impact.revived {
		w.Stop()
	}
	return nil
}

// conclude is the verdict on a run that is over: what stopped it, else what its history shows.
func (r *run) conclude(violation error) *lab.Failure {
	first := r.located(violation)
	r.closeHistory()
	r.findings.failure = nil
	r.checkRules(atHistory, observation{})
	// What the sessions saw says more to a person than the inner rule that broke on the way.
	if seen := r.findings.failure; first != nil && (seen == nil || first.Kind == lab.KindPanic || seen.Kind != lab.KindCausal) {
		r.findings.failure = first
	}
	r.settled = true
	r.checkRules(atEnd, observation{})
	return cmp.Or(r.findings.failure, r.findings.minor)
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
