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

// ruleSet holds the rules of a scenario, indexed by moment, and its probe detectors.
type ruleSet struct {
	notes     [moments][]func(r *run, o *observation)
	checks    [moments][]check
	detectors [detectorPhases][]probeDetector
	observed  observation
	rules     []*rule // by check number; the first is nil
	running   int     // number of the running check, or zero; a pointer would cost a write barrier
}

// check is the check function of a rule, wrapped in the rule's preconditions.
type check struct {
	call   func(r *run, o *observation) error
	number int // index into ruleSet.rules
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

// newRuleSet selects the rules that apply to a scenario.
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

// findings holds the rule violations of a run.
type findings struct {
	failure  *lab.Failure // the first violation
	nonFatal bool         // the run continues despite failure
	minor    *lab.Failure // the first violation of a minor rule
}

// checkRules runs the rules for each moment in when, in order. It returns false if the run must stop.
func (r *run) checkRules(when moment, seen observation) bool {
	r.ruleSet.observed = seen
	return r.dispatch(when, &r.ruleSet.observed)
}

// dispatch is like checkRules, but uses an existing observation instead of a copy.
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

// recordViolation records that a rule failed. A check that has more details than a message returns a *lab.Failure.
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

// asError converts a failure to an error, mapping nil to nil.
func asError(f *lab.Failure) error {
	if f == nil {
		return nil
	}
	return f
}

// atItsClient is like asError, but attributes a failure that names an operation to its client.
func (r *run) atItsClient(f *lab.Failure) error {
	if f != nil && f.Operation > 0 {
		f.Where = r.names[r.clientNode(r.plan[f.Operation-1].Client)]
	}
	return asError(f)
}

// explained returns the output of explain as an error.
func explained(explain func(w io.Writer) error) error {
	var b strings.Builder
	if err := explain(&b); err != nil {
		return err
	}
	return errors.New(strings.TrimSpace(b.String()))
}

// stopped reports whether a failure has stopped the run.
func (r *run) stopped() bool { return r.findings.failure != nil && !r.findings.nonFatal }

// afterEvent runs after every event and stops the simulation at the first fatal failure.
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
	if r.clusterLost() || r.impact.revived || r.impact.forked {
		w.Stop()
	}
	return nil
}

// conclude returns the failure of a finished run: the violation that stopped it, or else one found in its history. It
// returns nil if the run passed.
func (r *run) conclude(violation error) *lab.Failure {
	first := r.located(violation)
	r.closeHistory()
	r.findings.failure = nil
	r.checkRules(atHistory, observation{})
	// An anomaly that a session saw is easier to understand than the internal invariant that failed before it.
	if seen := r.findings.failure; first != nil && (seen == nil || first.Kind == lab.KindPanic || seen.Kind != lab.KindCausal) {
		r.findings.failure = first
	}
	r.settled = true
	r.checkRules(atEnd, observation{})
	return cmp.Or(r.findings.failure, r.findings.minor)
}

// located returns the failure of a run, with the event and the node at which the simulation stopped.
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
			f.Explanation = "the rule at rules_" + place + " panicked; rule.go lists the fields that are set at each moment\n" + f.Explanation
		}
	} else if f == nil {
		f = &lab.Failure{Kind: lab.KindInvariant, Name: "world", Explanation: strings.TrimPrefix(stopped.Err.Error(), "netsim: ")}
	}
	if f.At == stopped.At || f.At == 0 { // otherwise the run continued after the failure
		f.At, f.Event = stopped.At, stopped.Event
		if stopped.Node != netsim.NoNode {
			f.Where = r.names[stopped.Node]
		}
	}
	return f
}
