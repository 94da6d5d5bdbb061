package oracle

import (
	"cmp"
	"slices"
)

// A command that is lost with more than half of its shard's disks loses its idempotency record too. It may therefore
// take effect, vanish, and take effect again when it is retried.

// earliestLoss returns the time from which an attempt of e may be lost, or never. result is the call that determines the
// outcome of e.
func (a *historyChecker) earliestLoss(e *event, result *Call) Time {
	own, earlier, unknown := cmp.Or(result.LostAt, never), never, 0
	for _, i := range e.calls {
		if c := &a.Calls[i]; c.Status == Unknown {
			if unknown++; c.LostAt != 0 && c.LostAt < result.Returned {
				earlier = min(earlier, c.LostAt)
			}
		}
	}
	if result.Replayed && unknown == 1 && len(result.Changes) == 1 { // the only other attempt has survived
		return own
	}
	return min(own, earlier)
}

// writesNothingAfterLoss reports whether a retry of e has failed its condition or found nothing to delete, after an
// attempt that may have succeeded and been lost. The two outcomes need separate events.
func (a *historyChecker) writesNothingAfterLoss(e *event, retry *Call) bool {
	deletesAbsentKey := retry.Status == OK && len(retry.Changes) == 1 && retry.Changes[0].Action == Delete && !retry.Results[0].Existed
	writesNothing := retry.Status == Failed || deletesAbsentKey
	return e.status == Unknown && writesNothing && !retry.Replayed && a.earliestLoss(e, retry) < retry.Returned
}

// forgetLostAttempts discards the observations of the commands that may be lost by now, and are retried.
// A session that has seen the first run need not see the second.
func (a *historyChecker) forgetLostAttempts(now Time, sessions map[int]bitset) {
	for _, e := range a.events {
		if e.lostAt >= now || e.mayRunAgain || a.Calls[e.result].LostAt != 0 {
			continue
		}
		e.mayRunAgain = true
		e.setTimesFromResponse(&a.Calls[e.result])
		for _, past := range sessions {
			past.remove(e.index)
		}
		for _, other := range a.events {
			other.prior.remove(e.index)
			other.past.remove(e.index)
		}
	}
}

// mayBeLostFor reports whether reader may have missed w because disks were destroyed. A successful retry ends that,
// except for its Call.LostKeys.
func (a *historyChecker) mayBeLostFor(w *write, reader *event) bool {
	isRetried := w.mayRunAgain && reader.invoked > w.knownAt
	if isRetried && !slices.Contains(a.Calls[w.result].LostKeys, w.Key) {
		return false
	}
	return w.lostAt < a.Calls[reader.result].Returned
}
