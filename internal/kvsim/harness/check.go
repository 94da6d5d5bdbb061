package harness

import (
	"cmp"
	"errors"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// ruleSet holds the rules that apply to a scenario, grouped by the hook that calls them, and the scenario's detectors
// of coverage probes.
type ruleSet struct {
	updates   [NumHooks][]func(r *Run, o *Observation)
	checks    [NumHooks][]ruleCheck
	used      Hook // the hooks that have updates or checks
	detectors []probeDetector
	observed  Observation
	rules     []*Rule // by check number; the first is nil
	running   int     // number of the running check, or zero; a pointer would cost a write barrier
}

// ruleCheck holds the fields of a rule that each check needs.
type ruleCheck struct {
	call            func(r *Run, o *Observation) error
	number          int // index into ruleSet.rules
	needsHonestDisk bool
}

// SetRules makes r check those of the given rules that apply to its cluster.
func (r *Run) SetRules(all []*Rule) {
	s, p := r.Cluster, &r.ruleSet
	*p = ruleSet{}
	p.detectors = slices.DeleteFunc(slices.Clone(probeDetectors), func(d probeDetector) bool { return !slices.Contains(s.RequiredProbes, d.probe) })
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b *Rule) int { return cmp.Compare(a.Severity, b.Severity) })
	p.rules = append([]*Rule{nil}, all...)
	for number, rule := range all {
		if rule.Only != nil && !rule.Only(s) {
			continue
		}
		p.used |= rule.At
		for i := range NumHooks {
			if rule.At&(1<<i) != 0 {
				p.checks[i] = append(p.checks[i], ruleCheck{rule.Check, number + 1, rule.NeedsHonestDisk})
			}
		}
		for _, when := range slices.Sorted(maps.Keys(rule.Updates)) {
			p.used |= when
			for i := range NumHooks {
				if when&(1<<i) != 0 {
					p.updates[i] = append(p.updates[i], rule.Updates[when])
				}
			}
		}
	}
}

// ruleViolations holds the rule violations of a run.
type ruleViolations struct {
	failure  *lab.Failure // the first violation
	nonFatal bool         // the run continues despite failure
	minor    *lab.Failure // the first violation of a minor rule
	deferred *lab.Failure // see Case.DefersViolations
}

// undeferredHooks are those at which Case.DefersViolations has no effect.
const undeferredHooks = AtOverrun | AtHistory | AtEnd

// CheckRules runs the rules of each hook in hooks, in order. It returns false if the run must stop.
func (r *Run) CheckRules(hooks Hook, seen Observation) bool {
	r.ruleSet.observed = seen
	return r.runHooks(hooks, &r.ruleSet.observed)
}

// runHooks is like CheckRules, but uses an existing observation instead of a copy.
func (r *Run) runHooks(when Hook, o *Observation) bool {
	for when &= r.ruleSet.used; when != 0; when &= when - 1 {
		i := bits.TrailingZeros64(uint64(when))
		o.Hook = 1 << i
		for _, update := range r.ruleSet.updates[i] {
			update(r, o)
		}
		if r.skipsChecks(o.Hook) {
			continue
		}
		for _, c := range r.ruleSet.checks[i] {
			if c.needsHonestDisk && r.Impact.DiskLied {
				continue
			}
			r.ruleSet.running = c.number
			if err := c.call(r, o); err != nil {
				if r.recordViolation(r.ruleSet.rules[c.number], o, err); r.skipsChecks(o.Hook) {
					break
				}
			}
		}
		r.ruleSet.running = 0
	}
	return !r.IsStopped()
}

// skipsChecks reports whether an earlier violation makes the checks of a hook pointless.
func (r *Run) skipsChecks(h Hook) bool {
	return r.findings.failure != nil || r.findings.deferred != nil && h&undeferredHooks == 0
}

// recordViolation records that a rule failed. A check that has more details than a message returns a *lab.Failure.
func (r *Run) recordViolation(rule *Rule, o *Observation, err error) {
	f := &lab.Failure{Kind: lab.KindInvariant, Name: rule.Name, Explanation: err.Error()}
	if r.settled {
		f.Kind = lab.KindPromise
	}
	if r.World != nil {
		f.At = r.World.Now()
	}
	errors.As(err, &f)
	if o.Server != nil && (rule.Severity == SeverityMinor || r.DefersViolations) {
		f.Where = r.Names[o.Server.Index]
	}
	switch {
	case r.DefersViolations && o.Hook&undeferredHooks == 0:
		r.findings.deferred = f
	case rule.Severity != SeverityMinor:
		r.findings.failure, r.findings.nonFatal = f, rule.Severity == SeverityNonFatal
	case r.findings.minor == nil:
		r.findings.minor = f
	}
}

// HasFailed reports whether a rule that is not minor has been violated.
func (r *Run) HasFailed() bool { return r.findings.failure != nil }

// IsStopped reports whether a failure has stopped the run.
func (r *Run) IsStopped() bool { return r.findings.failure != nil && !r.findings.nonFatal }

// afterEvent runs after every event and stops the simulation at the first fatal failure.
func (r *Run) afterEvent(w *netsim.World[shell.Packet]) error {
	r.ShardLogs.Sync(w)
	if w.Events() > r.Cluster.MaxEvents {
		r.findings.nonFatal = false
		r.CheckRules(AtOverrun, Observation{})
	}
	if !r.Impact.healed && w.Now() >= r.Cluster.ChaosEnd {
		r.Impact.healed = true
		r.CheckRules(AtHeal, Observation{})
	}
	if r.IsStopped() {
		return r.findings.failure
	}
	if r.Impact.Forked {
		r.abandon("a false sync made the configuration log assign a replica id twice")
	} else if r.Impact.MayNeedRecovery && r.isClusterLost() {
		r.abandon("every node that knew of the cluster is dead or has lost its data")
	}
	return nil
}

// FinalFailure returns the failure of a finished run: the violation that stopped it, or else one found in its history.
// It returns nil if the run passed.
func (r *Run) FinalFailure(violation error) *lab.Failure {
	first := r.failureWithLocation(violation)
	r.findings.failure = nil
	r.CheckRules(AtHistory, Observation{})
	// An anomaly that a client saw is easier to understand than the internal invariant that failed before it.
	if seen := r.findings.failure; first != nil && (seen == nil || first.Kind == lab.KindPanic || seen.Kind != lab.KindCausal) {
		r.findings.failure = first
	}
	var undecided *lab.Failure
	if f := r.findings.failure; r.DefersViolations && f != nil && f.Kind == lab.KindUndecided {
		undecided, r.findings.failure = f, nil
	}
	r.settled = true
	r.CheckRules(AtEnd, Observation{})
	return printableFailure(cmp.Or(r.findings.failure, r.findings.minor, r.findings.deferred, undecided))
}

// failureWithLocation returns the failure of a run, with the event and the node at which the simulation stopped.
func (r *Run) failureWithLocation(violation error) *lab.Failure {
	f := r.findings.failure
	var stopped *netsim.Violation
	if !errors.As(violation, &stopped) {
		return f
	}
	if stopped.Panic {
		f = lab.NewPanicFailure(stopped.Err, stopped.Stack)
		if rule := r.ruleSet.rules[r.ruleSet.running]; rule != nil && !strings.Contains(f.Explanation, "/core.") {
			f.Explanation = "the rule " + rule.Name + " panicked; harness/rule.go lists the fields that are set at each hook\n" + f.Explanation
		}
	} else if f == nil {
		f = &lab.Failure{Kind: lab.KindInvariant, Name: "world", Explanation: strings.TrimPrefix(stopped.Err.Error(), "netsim: ")}
	}
	if f.At == stopped.At || f.At == 0 { // otherwise the run continued after the failure
		f.At, f.Event = stopped.At, stopped.Event
		if stopped.Node != netsim.NoNode {
			f.Where = r.Names[stopped.Node]
		}
	}
	return f
}
