package oracle

import (
	"slices"
	"time"
)

// The store has defects that violate its guarantees. So that they do not hide other bugs, each is described here by
// the weaker behavior that it causes. A history that is correct only under that behavior is still a violation, but it
// carries the name of the defect, and sweeps count it separately. To fix a defect, delete its entry and its uses.

// defect is a set of known defects.
type defect uint8

// The defects, in the order of Defects. If several can explain a history, Check names a later one.
const (
	missesMajorityWrite defect = 1 << iota
	showsUncommitted
	rewritesOldValue
	wipesSet
	losesCounterReset
	ignoresOpenTransaction
	dependsOnChangeOrder

	allDefects defect = 1<<iota - 1
)

// Defects returns the known defects of the store.
func Defects() []Rule {
	return []Rule{
		{"majority-write-missed", "a command does not see a plain write that a majority has acknowledged"},
		{"uncommitted-command-visible", "a read sees a command before a quorum has accepted it, and the command is then undone"},
		{"old-value-rewritten", "a rejected request, a failed condition or a retry writes the old value again, which undoes concurrent plain writes and postpones expiry"},
		{"set-wiped", "a PUT or DELETE of a set removes later insertions"},
		{"counter-reset-lost", "a concurrent addition overrides the reset of a counter although a quorum is up"},
		{"put-ignores-transaction", "a plain PUT or transaction reports a key as absent although a transaction in its causal past has written it"},
		{"change-order-matters", "a transaction is applied twice if it is retried with its changes in another order"},
	}
}

func (a *analysis) tolerates(d defect) bool { return a.tolerated&d != 0 }

// wasDisturbed reports whether a command may have been applied by a leader that had no quorum. That does not happen to
// transactions on several keys.
func (a *analysis) wasDisturbed(e *event) bool {
	return e.command && len(a.Calls[e.result].Changes) == 1 && slices.ContainsFunc(e.calls, func(i int) bool { return !a.Calls[i].QuorumUp })
}

// addUncommittedAttempts adds an event for each command without effect of which an earlier attempt may have been
// visible.
func (a *analysis) addUncommittedAttempts() {
	for _, e := range a.events {
		c := &a.Calls[e.result]
		hadNoEffect := e.status == Failed || e.status.Definite() && e.command && c.Changes[0].Action == Delete && !c.Results[0].Existed
		if a.tolerates(showsUncommitted) && hadNoEffect && a.wasDisturbed(e) {
			attempt := *e
			attempt.index, attempt.status = len(a.events), Unknown
			a.events = append(a.events, &attempt)
		}
	}
}

// mayBeUndone reports whether a write may have been applied without a quorum, and then undone.
func (a *analysis) mayBeUndone(w *write) bool {
	return a.tolerates(showsUncommitted) && a.wasDisturbed(w.event)
}

// mayArriveLate reports whether a command's reset of a set may take effect like a plain write, although no quorum has
// accepted it.
func (a *analysis) mayArriveLate(w *write) bool {
	return w.isReset() && a.mayBeUndone(w) && slices.ContainsFunc(a.writes[w.Key], func(other *write) bool { return other.Action == Insert })
}

// mayBeUncommitted reports whether the reader may have seen a write that was undone later.
func (r *valueCheck) mayBeUncommitted(w *write) bool {
	// Once a write is acknowledged, only a node that is cut off can still show an attempt that was undone.
	acknowledged := w.status.Definite() && r.Calls[w.result].Returned < r.reader.invoked && r.call.QuorumUp
	return r.mayBeUndone(w) && (!r.reader.command && !acknowledged || r.mayReplayUncommitted(r.reader) || r.mayArriveLate(w))
}

// mayReplayUncommitted reports whether the response to a command may repeat the result of an attempt that had no quorum.
func (a *analysis) mayReplayUncommitted(e *event) bool {
	return a.tolerates(showsUncommitted) && a.Calls[e.result].Replayed && a.wasDisturbed(e)
}

// anyValue stands for the base of a value that is not known.
const anyValue = "?"

// lateExecution is how long after its client has given up a command may still run.
const lateExecution = 5 * time.Second

// mayBeRewritten reports whether a command may have written a value with the base old again, without having seen the
// plain write newer. If newer is nil, it reports whether that may have happened at all.
func (r *valueCheck) mayBeRewritten(old string, newer *write) bool {
	if !r.tolerates(rewritesOldValue) || newer != nil && newer.command {
		return false
	}
	for i := range r.Calls {
		c, e := &r.Calls[i], r.eventOf[i]
		foundOther := func(v view) bool { return v.key == r.key && !v.present && old != anyValue && v.base != old }
		if c.Invoked >= r.call.Returned || !r.mayRewrite(i, r.key) || c.Status.Definite() && !c.Replayed && slices.ContainsFunc(e.views, foundOther) {
			continue
		}
		if newer == nil {
			return true
		}
		end := c.Returned + r.clockError(c.Returned)
		if c.Status == Unknown {
			end += lateExecution
		}
		saw := e.prior.has(newer.index) || newer.durableAt < c.Invoked && (c.Status.Definite() || r.Calls[newer.result].All)
		if !saw && end >= newer.invoked-r.clockError(newer.invoked) {
			return true
		}
	}
	return false
}

// mayRewrite reports whether a call may have written a key without changing its value.
func (a *analysis) mayRewrite(call int, key string) bool {
	c, e := &a.Calls[call], a.eventOf[call]
	writes := func(w *write) bool { return w.Key == key && !w.deletesAbsentKey }
	return a.tolerates(rewritesOldValue) && c.IsCommand() && !c.Final && a.namesKey(e, key) && (!slices.ContainsFunc(e.writes, writes) || !c.Status.Definite() || c.Replayed)
}

// namesKey reports whether an event names a key in its changes.
func (a *analysis) namesKey(e *event, key string) bool {
	return slices.ContainsFunc(a.Calls[e.result].Changes, func(c Change) bool { return c.Key == key })
}

// mayBeReordered reports whether a defect may give a reset more than one place in the order of its key.
func (a *analysis) mayBeReordered(w *write) bool {
	for call := range a.Calls {
		if a.mayRewrite(call, w.Key) {
			return true
		}
	}
	return a.isUnchecked(w.Key, never) || a.mayBeUndone(w)
}

// mayBeWiped reports whether the base of a set may have removed an insertion that did not see it, or that was made
// before the base was written again.
func (r *valueCheck) mayBeWiped(update *write) bool {
	return update.Action == Insert && (r.tolerates(wipesSet) && r.base != nil && !update.hadToSee(r.base.event) || r.mayBeRewritten(r.baseLabel(), update))
}

// mayIgnore reports whether a plain PUT or transaction may report the state of its key from before a transaction.
func (r *valueCheck) mayIgnore(w *write) bool {
	return r.tolerates(ignoresOpenTransaction) && len(r.Calls[w.result].Changes) > 1 &&
		!r.reader.command && r.call.Changes != nil && (len(r.call.Changes) > 1 || r.call.Changes[0].Action == Put)
}

// mayBeAppliedTwice reports whether a transaction was sent with its changes in different orders.
func (a *analysis) mayBeAppliedTwice(e *event) bool {
	return a.tolerates(dependsOnChangeOrder) && a.reorderedAt(e) != never
}

// reorderedAt returns when a transaction was first resent with its changes in another order, or never.
func (a *analysis) reorderedAt(e *event) Time {
	for _, i := range e.calls {
		c := &a.Calls[i]
		if c.Status != Rejected && c.Status != Reused && !slices.Equal(c.Changes, a.Calls[e.calls[0]].Changes) {
			return c.Invoked
		}
	}
	return never
}

// isUnchecked reports whether a transaction that was applied twice may have written a key by the given time.
func (a *analysis) isUnchecked(key string, at Time) bool {
	return a.tolerates(dependsOnChangeOrder) && slices.ContainsFunc(a.events, func(e *event) bool {
		return len(e.calls) > 1 && a.reorderedAt(e) < at && a.namesKey(e, key)
	})
}
