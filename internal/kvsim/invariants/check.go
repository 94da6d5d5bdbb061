package invariants

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/kvsim/protocol"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// ruleSet holds the rules that apply to a scenario, grouped by the hook that calls them, and the scenario's detectors
// of coverage probes.
type ruleSet struct {
	updates   [numHooks][]func(r *run, o *observation)
	checks    [numHooks][]ruleCheck
	detectors []probeDetector
	observed  observation
	rules     []*rule // by check number; the first is nil
	running   int     // number of the running check, or zero; a pointer would cost a write barrier
}

// ruleCheck is the check function of a rule, wrapped in the rule's preconditions.
type ruleCheck struct {
	call   func(r *run, o *observation) error
	number int // index into ruleSet.rules
}

func newRuleCheck(rule *rule, number int) ruleCheck {
	if !rule.needsHonestDisk {
		return ruleCheck{rule.check, number}
	}
	return ruleCheck{func(r *run, o *observation) error {
		if r.impact.diskLied {
			return nil
		}
		return rule.check(r, o)
	}, number}
}

// newRuleSet selects the rules that apply to a scenario.
func newRuleSet(s *Scenario, all []*rule) (p ruleSet) {
	p.detectors = slices.DeleteFunc(slices.Clone(probeDetectors), func(d probeDetector) bool { return !slices.Contains(s.RequiredProbes, d.probe) })
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b *rule) int { return cmp.Compare(a.severity, b.severity) })
	p.rules = append([]*rule{nil}, all...)
	for number, rule := range all {
		if rule.only != nil && !rule.only(s) {
			continue
		}
		for i := range numHooks {
			if rule.at&(1<<i) != 0 {
				p.checks[i] = append(p.checks[i], newRuleCheck(rule, number+1))
			}
		}
		for _, when := range slices.Sorted(maps.Keys(rule.updates)) {
			for i := range numHooks {
				if when&(1<<i) != 0 {
					p.updates[i] = append(p.updates[i], rule.updates[when])
				}
			}
		}
	}
	return p
}

// ruleViolations holds the rule violations of a run.
type ruleViolations struct {
	failure  *lab.Failure // the first violation
	nonFatal bool         // the run continues despite failure
	minor    *lab.Failure // the first violation of a minor rule
}

// checkRules runs the rules of each hook in hooks, in order. It returns false if the run must stop.
func (r *run) checkRules(hooks hook, seen observation) bool {
	r.ruleSet.observed = seen
	return r.runHooks(hooks, &r.ruleSet.observed)
}

// runHooks is like checkRules, but uses an existing observation instead of a copy.
func (r *run) runHooks(when hook, o *observation) bool {
	for ; when != 0; when &= when - 1 {
		i := bits.TrailingZeros64(uint64(when))
		o.hook = 1 << i
		for _, update := range r.ruleSet.updates[i] {
			update(r, o)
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
	return !r.isStopped()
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
	case rule.severity != severityMinor:
		r.findings.failure, r.findings.nonFatal = f, rule.severity == severityNonFatal
	case r.findings.minor == nil:
		if r.findings.minor = f; o.server != nil {
			f.Where = r.names[o.server.index]
		}
	}
}

// failureAsError converts a failure to an error, mapping nil to nil.
func failureAsError(f *lab.Failure) error {
	if f == nil {
		return nil
	}
	return f
}

// failureAtClient is like failureAsError, but attributes a failure that names an operation to its client.
func (r *run) failureAtClient(f *lab.Failure) error {
	if f != nil && f.Operation > 0 {
		f.Where = r.names[r.clientNode(r.plan[f.Operation-1].Client)]
	}
	return failureAsError(f)
}

// errorFromExplanation returns the output of explain as an error.
func errorFromExplanation(explain func(w io.Writer) error) error {
	var b strings.Builder
	if err := explain(&b); err != nil {
		return err
	}
	return errors.New(strings.TrimSpace(b.String()))
}

// isStopped reports whether a failure has stopped the run.
func (r *run) isStopped() bool { return r.findings.failure != nil && !r.findings.nonFatal }

// afterEvent runs after every event and stops the simulation at the first fatal failure.
func (r *run) afterEvent(w *netsim.World[Packet]) error {
	runState[protocol.Observer](r).Sync(w)
	if w.Events() > r.scenario.MaxEvents {
		r.findings.nonFatal = false
		r.checkRules(atOverrun, observation{})
	}
	if !r.impact.healed && w.Now() >= r.scenario.ChaosEnd {
		r.impact.healed = true
		r.checkRules(atHeal, observation{})
	}
	if r.isStopped() {
		return r.findings.failure
	}
	if r.isClusterLost() || r.impact.forked {
		w.Stop()
	}
	return nil
}

// finalFailure returns the failure of a finished run: the violation that stopped it, or else one found in its history.
// It returns nil if the run passed.
func (r *run) finalFailure(violation error) *lab.Failure {
	first := r.failureWithLocation(violation)
	r.closeHistory()
	r.findings.failure = nil
	r.checkRules(atHistory, observation{})
	// An anomaly that a client saw is easier to understand than the internal invariant that failed before it.
	if seen := r.findings.failure; first != nil && (seen == nil || first.Kind == lab.KindPanic || seen.Kind != lab.KindCausal) {
		r.findings.failure = first
	}
	r.settled = true
	r.checkRules(atEnd, observation{})
	return cmp.Or(r.findings.failure, r.findings.minor)
}

// failureWithLocation returns the failure of a run, with the event and the node at which the simulation stopped.
func (r *run) failureWithLocation(violation error) *lab.Failure {
	f := r.findings.failure
	var stopped *netsim.Violation
	if !errors.As(violation, &stopped) {
		return f
	}
	if stopped.Panic {
		f = lab.NewPanicFailure(stopped.Err, stopped.Stack)
		if _, place, in := strings.Cut(f.Explanation, "/invariants/rules_"); in && !strings.Contains(f.Explanation, "/core.") {
			place, _, _ = strings.Cut(place, " ")
			f.Explanation = "the rule at rules_" + place + " panicked; rule.go lists the fields that are set at each hook\n" + f.Explanation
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
