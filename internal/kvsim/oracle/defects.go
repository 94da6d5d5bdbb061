package oracle

import (
	"slices"
	"time"
)

// The store has known defects that violate its guarantees. To keep them from hiding other bugs, this file describes the
// incorrect behavior that each defect causes. A history that only such behavior explains is still a violation, but the
// violation is labeled with the defect's name, and "simulate sweep" counts it separately. After fixing a defect, delete
// its entry and its uses.

// defectSet is a bit set of the store's known defects.
type defectSet uint16

// One bit for each known defect, in the order in which Defects returns them. If several defects can explain a history,
// Check prefers one that is later in this list.
const (
	replaysUndoneCommand defectSet = 1 << iota
	dropsIdempotencyRecord
	missesMajorityWrite
	showsUncommitted
	rewritesOldValue
	wipesSet
	losesCounterReset
	ignoresOpenTransaction
	dependsOnChangeOrder

	allDefects defectSet = 1<<iota - 1
)

// Defects returns the known defects of the store.
func Defects() []Rule {
	return []Rule{
		{"undone-command-replayed", "a command is acknowledged from the idempotency record of an attempt that had no quorum, and is then lost"},
		{"idempotency-record-dropped", "a concurrent plain write drops the idempotency record of a command, so a retry after a failover runs again"},
		{"majority-write-missed", "a command does not see a plain write that a majority has acknowledged"},
		{"uncommitted-command-visible", "a read sees a command before a quorum has accepted it, and the command is then undone"},
		{"old-value-rewritten", "a rejected request, a failed condition or a retry writes the old value again, which undoes concurrent plain writes and postpones expiry"},
		{"set-wiped", "a PUT or DELETE of a set removes later insertions"},
		{"counter-reset-lost", "a concurrent addition overrides the reset of a counter although a quorum is up"},
		{"put-ignores-transaction", "a plain PUT or transaction reports a key as absent although a transaction in its causal past has written it"},
		{"change-order-matters", "a transaction is applied twice if it is retried with its changes in another order"},
	}
}

func (a *historyChecker) tolerates(d defectSet) bool { return a.tolerated&d != 0 }

// mayHaveRunWithoutQuorum reports whether e is a command (a write that needs a quorum) that a leader may have applied
// while it had no quorum. That does not happen to transactions on several keys.
func (a *historyChecker) mayHaveRunWithoutQuorum(e *event) bool {
	return e.command && len(a.Calls[e.result].Changes) == 1 && slices.ContainsFunc(e.calls, func(i int) bool { return !a.Calls[i].QuorumUp })
}

// addUncommittedAttempts handles commands (writes that need a quorum) whose response says that they changed nothing. If
// readers may have seen an earlier, uncommitted attempt of such a command, it adds an event for that attempt.
func (a *historyChecker) addUncommittedAttempts() {
	for _, e := range a.events {
		c := &a.Calls[e.result]
		hadNoEffect := e.status == Failed || e.status.Definite() && e.command && c.Changes[0].Action == Delete && !c.Results[0].Existed
		if a.tolerates(showsUncommitted) && hadNoEffect && a.mayHaveRunWithoutQuorum(e) {
			attempt := *e
			attempt.index, attempt.status = len(a.events), Unknown
			a.events = append(a.events, &attempt)
		}
	}
}

// mayBeUndone reports whether a write may have been applied without a quorum, and then undone.
func (a *historyChecker) mayBeUndone(w *write) bool {
	return a.tolerates(showsUncommitted) && a.mayHaveRunWithoutQuorum(w.event)
}

// mayApplyLateWithoutQuorum reports whether w is a PUT or DELETE of a set that needed a quorum and did not get one, but
// may still take effect later, like a write that needs no quorum.
func (a *historyChecker) mayApplyLateWithoutQuorum(w *write) bool {
	return w.replacesWholeValue() && a.mayBeUndone(w) && slices.ContainsFunc(a.writes[w.Key], func(other *write) bool { return other.Action == Insert })
}

// mayBeUncommitted reports whether the reader may have seen a write that was undone later.
func (r *valueCheck) mayBeUncommitted(w *write) bool {
	// Once a write is acknowledged, only a node that is cut off can still show an attempt that was undone.
	acknowledged := w.status.Definite() && r.Calls[w.result].Returned < r.reader.invoked && r.call.QuorumUp
	return r.mayBeUndone(w) && (!r.reader.command && !acknowledged || r.mayReplayUncommittedResult(r.reader) || r.mayApplyLateWithoutQuorum(w))
}

// mayReplayUncommittedResult reports whether the response to the retried write e may repeat the stored result of an
// earlier attempt that no quorum accepted.
func (a *historyChecker) mayReplayUncommittedResult(e *event) bool {
	return a.tolerates(showsUncommitted) && a.Calls[e.result].Replayed && a.mayHaveRunWithoutQuorum(e)
}

// anyValue is a wildcard that is used instead of a write's label if it is unknown which write a value is based on.
const anyValue = "?"

// maxLateExecution is how long the store may still execute a write after its client has stopped waiting for the
// response.
const maxLateExecution = 5 * time.Second

// mayHaveRestoredOldValue reports whether the defect old-value-rewritten may have restored the value labeled old, and
// so undone newer, a write without a quorum that the restoring request had not seen. If newer is nil, it reports
// whether the value may have been restored at all.
func (r *valueCheck) mayHaveRestoredOldValue(old string, newer *write) bool {
	if !r.tolerates(rewritesOldValue) || newer != nil && newer.command {
		return false
	}
	for i := range r.Calls {
		c, e := &r.Calls[i], r.eventOf[i]
		foundOther := func(v observedValue) bool { return v.key == r.key && !v.present && old != anyValue && v.base != old }
		if c.Invoked >= r.call.Returned || !r.mayRewriteExistingValue(i, r.key) || c.Status.Definite() && !c.Replayed && slices.ContainsFunc(e.observed, foundOther) {
			continue
		}
		if newer == nil {
			return true
		}
		end := c.Returned + r.maxClockError(c.Returned)
		if c.Status == Unknown {
			end += maxLateExecution
		}
		saw := e.prior.has(newer.index) || newer.durableAt < c.Invoked && (c.Status.Definite() || r.Calls[newer.result].All)
		if !saw && end >= newer.invoked-r.maxClockError(newer.invoked) {
			return true
		}
	}
	return false
}

// mayRewriteExistingValue reports whether, because of the defect old-value-rewritten, a call may have written the
// existing value of key again.
func (a *historyChecker) mayRewriteExistingValue(call int, key string) bool {
	c, e := &a.Calls[call], a.eventOf[call]
	writes := func(w *write) bool { return w.Key == key && !w.deletesAbsentKey }
	return a.tolerates(rewritesOldValue) && c.IsCommand() && !c.Final && a.requestChangesKey(e, key) && (!slices.ContainsFunc(e.writes, writes) || !c.Status.Definite() || c.Replayed)
}

// requestChangesKey reports whether the request of e includes a change to key.
func (a *historyChecker) requestChangesKey(e *event, key string) bool {
	return slices.ContainsFunc(a.Calls[e.result].Changes, func(c Change) bool { return c.Key == key })
}

// mayBeReordered reports whether a known defect may cause w, a write that replaces the whole value, to appear at more
// than one position in the order of its key's writes.
func (a *historyChecker) mayBeReordered(w *write) bool {
	for call := range a.Calls {
		if a.mayRewriteExistingValue(call, w.Key) {
			return true
		}
	}
	return a.mayHaveDuplicateWrite(w.Key, never) || a.mayBeUndone(w)
}

// mayHaveLostSetInsertion reports whether a known defect may have removed the element that update inserted into a set.
// That happens if the insertion did not see the set's last PUT or DELETE, or if that write was applied again after the
// insertion.
func (r *valueCheck) mayHaveLostSetInsertion(update *write) bool {
	return update.Action == Insert && (r.tolerates(wipesSet) && r.base != nil && !update.mustObserve(r.base.event) || r.mayHaveRestoredOldValue(r.baseWriteLabel(), update))
}

// mayMissTransaction reports whether the response being checked may miss the transaction of w, because of the defect
// put-ignores-transaction. That defect affects the responses to PUTs and transactions that need no quorum.
func (r *valueCheck) mayMissTransaction(w *write) bool {
	return r.tolerates(ignoresOpenTransaction) && len(r.Calls[w.result].Changes) > 1 &&
		!r.reader.command && r.call.Changes != nil && (len(r.call.Changes) > 1 || r.call.Changes[0].Action == Put)
}

// mayBeAppliedTwice reports whether a known defect may have applied the command e twice.
func (a *historyChecker) mayBeAppliedTwice(e *event) bool { return a.firstDuplicateTime(e) != never }

// firstDuplicateTime returns the time of the first retry of the command e that a known defect may have applied again, or
// never. Either its changes are in another order, or a concurrent plain write has dropped the idempotency record.
func (a *historyChecker) firstDuplicateTime(e *event) Time {
	if len(e.calls) < 2 {
		return never
	}
	first := &a.Calls[e.result]
	dropsRecord := func(w *write) bool {
		return !w.command && w.replacesWholeValue() && w.invoked < first.Returned && w.knownAt > e.invoked
	}
	for _, i := range e.calls {
		c := &a.Calls[i]
		reordered := c.Status != Rejected && c.Status != Reused && !slices.Equal(c.Changes, a.Calls[e.calls[0]].Changes)
		ranAgain := i > e.result && c.Status.Definite() && !c.Replayed && a.mayHaveRunWithoutQuorum(e)
		if reordered && a.tolerates(dependsOnChangeOrder) ||
			ranAgain && a.tolerates(dropsIdempotencyRecord) && slices.ContainsFunc(a.writes[c.Changes[0].Key], dropsRecord) {
			return c.Invoked
		}
	}
	return never
}

// mayHaveDuplicateWrite reports whether a command that was applied twice may have written key by the given time. The
// values of such a key are not checked.
func (a *historyChecker) mayHaveDuplicateWrite(key string, at Time) bool {
	return a.tolerates(dependsOnChangeOrder|dropsIdempotencyRecord) && slices.ContainsFunc(a.events, func(e *event) bool {
		return a.firstDuplicateTime(e) < at && a.requestChangesKey(e, key)
	})
}
