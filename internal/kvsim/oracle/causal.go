package oracle

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
)

// checkCausalOrder checks causal convergence, treating each key as a register whose value is its last PUT, DELETE or
// lease acquisition. This finds sessions that disagree about the order of concurrent writes, which cannot be detected
// from a single response.
func (a *historyChecker) checkCausalOrder() *Violation {
	history := checker.History{Exact: true}
	var calls []int // by operation of the history
	lastSession := 0
	for i := range a.Calls {
		lastSession = max(lastSession, a.Calls[i].Session)
	}
	for _, e := range a.events {
		c := &a.Calls[e.result]
		o := checker.Operation{Session: c.Session, Outcome: checker.Acknowledged, Transaction: e.index + 1, Invoked: int64(c.Invoked), Returned: int64(c.Returned)}
		if !e.status.Definite() {
			o.Outcome = checker.Indeterminate
		}
		if len(e.calls) > 0 && a.Calls[e.calls[0]].Name != c.Name { // a later operation resolved it, so it is in no one place of a session
			o.Outcome, o.Session = checker.Indeterminate, a.Calls[e.calls[0]].Session
		}
		if a.mayHaveRunInLaterSession(e) {
			lastSession++
			o.Outcome, o.Session = checker.Indeterminate, lastSession
		}
		for _, v := range e.observed {
			if base := a.findRegisterWrite(&v); base != nil && c.Changes == nil && !c.Torn {
				o.Kind, o.Key, o.Version = checker.Read, v.key, base.name
				history.Operations, calls = append(history.Operations, o), append(calls, e.result)
			}
		}
		for _, w := range e.writes {
			if a.isRegisterWrite(w) {
				o.Kind, o.Key, o.Version = checker.Write, w.Key, w.name
				history.Operations, calls = append(history.Operations, o), append(calls, e.result)
			}
		}
	}
	verdict, err := checker.CheckCausal(history)
	if err == nil && verdict.OK() {
		return nil
	}
	var text strings.Builder
	if err == nil {
		err = verdict.Explain(&text, history)
	}
	if err != nil {
		return &Violation{Rule: ruleCausal.Name, Call: -1, Undecided: true, Explanation: err.Error()}
	}
	v := &Violation{Rule: ruleCausal.Name, Call: -1, Undecided: verdict.Status == checker.Undecided, Explanation: strings.TrimSpace(text.String())}
	if verdict.Read >= 0 {
		v.Call = calls[verdict.Read]
	}
	return v
}

// mayHaveRunInLaterSession reports whether the attempt of e that took effect may be a retry from another session, which
// does not have the dependencies of the first attempt.
func (a *historyChecker) mayHaveRunInLaterSession(e *event) bool {
	return slices.ContainsFunc(e.calls, func(i int) bool {
		c := &a.Calls[i]
		mayHaveRun := i <= e.result && !c.Replayed && c.Status != Rejected && c.Status != Reused
		return mayHaveRun && c.Session != a.Calls[e.calls[0]].Session
	})
}

// isRegisterWrite reports whether checkCausalOrder can treat w as a write to a register: w must replace the whole
// value, must not have been lost with a disk, and must be the only write of that value.
func (a *historyChecker) isRegisterWrite(w *write) bool {
	return w.replacesWholeValue() && w.label != "" && w.lostAt == never &&
		!slices.ContainsFunc(a.writes[w.Key], func(other *write) bool { return other != w && other.replacesWholeValue() && other.label == w.label })
}

// findRegisterWrite returns the reset (PUT, DELETE or lease acquisition) that the observed value v is based on. It
// returns nil if that is ambiguous, or if an update may have overridden a later reset.
func (a *historyChecker) findRegisterWrite(v *observedValue) (base *write) {
	for _, w := range a.writes[v.key] {
		if w.Action == Add && w.command && slices.Contains(v.updates, w.label) || a.isExpiringUpdate(w) {
			return nil
		}
		if w.label == v.base && a.isRegisterWrite(w) {
			base = w
		}
	}
	return base
}
