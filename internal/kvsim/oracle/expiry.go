package oracle

import "slices"

// An update of a counter or set that expires replaces the whole value: it writes what it has found, with its own
// change. It therefore conflicts with unseen plain writes as a reset does, and the value may expire after it.

// mayExpire reports whether the value that w leaves may have an expiry time.
func (a *historyChecker) mayExpire(w *write) bool {
	if w.TTL != 0 || !w.reportsExpiry() || w.status.Definite() {
		return w.TTL != 0 || w.expires != 0
	}
	return slices.ContainsFunc(a.writes[w.Key], func(other *write) bool { return other.TTL != 0 })
}

// isExpiringUpdate reports whether w is an update that may have replaced the whole value.
func (a *historyChecker) isExpiringUpdate(w *write) bool { return w.isUpdate() && a.mayExpire(w) }

// startedExpiry returns the range of the expiry time that w sets if it starts its time to live.
func (a *historyChecker) startedExpiry(w *write) (earliest, latest Time) {
	early := a.maxClockError(w.invoked)
	if w.command {
		early = a.agreedTimeError(w.invoked)
	}
	return w.invoked + w.TTL - early, w.knownAt + w.TTL + a.maxLateness(w, w.knownAt)
}

// maxLateness returns how far wrong clocks at time t can delay the expiry that w sets. Outvoted clocks do not delay that
// of a command once they have been corrected, and a quorum has had time to notice.
func (a *historyChecker) maxLateness(w *write, t Time) Time {
	isCorrected := !slices.ContainsFunc(a.ClockErrors, func(e ClockError) bool { return e.Outvoted && e.To >= w.invoked })
	if w.command && isCorrected && a.Calls[w.calls[0]].QuorumUp {
		return a.agreedTimeError(t)
	}
	return a.maxClockError(t)
}

// earliestExpiry returns the earliest time at which the value of a write may expire.
func (a *historyChecker) earliestExpiry(w *write) Time {
	if w.expires != 0 {
		return max(w.invoked, w.expires-a.agreedTimeError(w.expires))
	}
	earliest := never
	for _, start := range a.writes[w.Key] {
		if start.TTL != 0 && (start == w || w.keepsExpiry() && a.mayExpire(w)) {
			at, _ := a.startedExpiry(start)
			earliest = min(earliest, at-a.agreedTimeError(start.invoked+start.TTL))
		}
	}
	return max(w.invoked, earliest)
}

// latestExpiry returns the time by which the value of a write must have expired, unless the write has kept an expiry
// time that its response does not show.
func (a *historyChecker) latestExpiry(w *write) Time {
	switch {
	case w.expires != 0:
		return w.expires + a.maxLateness(w, w.expires)
	case w.TTL == 0:
		return never
	}
	_, at := a.startedExpiry(w)
	return at + a.maxLateness(w, w.knownAt+w.TTL)
}

// mayBeGone reports whether the value that w leaves may have expired by the given time. A change of a set also expires
// with an earlier write that it did not see, unless it inserts after that expiry.
func (a *historyChecker) mayBeGone(w *write, by Time) bool {
	return slices.ContainsFunc(a.writes[w.Key], func(base *write) bool {
		joins := (w.Action == Insert || w.Action == Remove) && !(w.command && base.command) && !w.mustObserve(base.event) && !a.isOlder(w, base)
		joins = joins && (w.Action == Remove || w.invoked-a.maxClockError(w.invoked) <= a.latestExpiry(base))
		return (base == w || joins) && a.mayExpire(base) && a.earliestExpiry(base) <= by
	})
}

// checkExpiryTimes checks the expiry time in the response to each update. It must result from the time to live of that
// update or, if the update keeps an existing one, of an earlier write.
func (a *historyChecker) checkExpiryTimes() *Violation {
	for _, e := range a.events {
		for _, w := range e.writes {
			if !w.reportsExpiry() || !e.status.Definite() || w.TTL == 0 && w.expires == 0 {
				continue
			}
			if w.expires == 0 || !slices.ContainsFunc(a.writes[w.Key], func(start *write) bool {
				earliest, latest := a.startedExpiry(start)
				return start.TTL != 0 && (start == w || w.keepsExpiry() && start.invoked < w.knownAt) && earliest <= w.expires && w.expires <= latest
			}) {
				return a.violation(ruleExpiry, e.result, "reports that %s expires at %v, which follows from no time to live", w.Key, w.expires)
			}
		}
	}
	return nil
}

// valueExpiry returns the time by which a value with the given base and r.updates must have expired. base may be nil.
func (r *valueCheck) valueExpiry(base *write) Time {
	if (base == nil || base.TTL == 0 && base.expires == 0) && !slices.ContainsFunc(r.updates, func(u *write) bool { return u.TTL != 0 || u.expires != 0 }) {
		return never
	}
	var latest Time
	for _, w := range r.writes[r.key] {
		leavesNoTrace := w.Action == Remove || w.Action == Touch || w.Action == Insert && r.isRemoved(w)
		mayBeKept := base != nil && base.KeepTTL && !base.status.Definite() && w.invoked < base.knownAt // no response shows the time
		if (w.TTL != 0 || w.expires != 0) && (w == base || mayBeKept || slices.Contains(r.updates, w) || leavesNoTrace && w.invoked < r.call.Returned) {
			latest = max(latest, r.latestExpiry(w))
		}
	}
	return latest
}

// checkLifetime returns a violation if the value with the given base and r.updates should have expired, if the reader
// has extended its fixed window, or if it includes an update from before the start of its window.
func (r *valueCheck) checkLifetime(base *write) *Violation {
	latest := r.valueExpiry(base)
	if latest < r.reader.invoked && r.call.QuorumUp {
		return r.violation(ruleExpiry, "should have expired by %v", latest)
	}
	for _, w := range r.reader.writes {
		if w.Key == r.key && w.keepsExpiry() && w.status.Definite() && latest < never && (w.expires == 0 || w.expires > latest) {
			return r.violation(ruleExpiry, "expires by %v, and did not keep that time", latest)
		}
	}
	for _, u := range r.updates {
		at := slices.IndexFunc(u.observed, func(v observedValue) bool { return v.key == r.key && !v.present })
		if at < 0 || u.expires == 0 {
			continue
		}
		for _, old := range r.updates {
			if old != u && r.isOlder(old, u) && !slices.Contains(u.observed[at].updates, old.label) {
				return r.violation(ruleExpiry, "includes %s again, although %s came later and found it gone", old, u)
			}
		}
	}
	return nil
}

// mayBeOverwrittenByUpdate reports whether the plain write w may have been undone by an update that replaced the whole
// value without seeing w.
func (r *valueCheck) mayBeOverwrittenByUpdate(w *write) bool {
	survivesIfLater := w.Action != Add && w.Action != Remove
	return !w.command && slices.ContainsFunc(r.writes[r.key], func(u *write) bool {
		return u != w && r.isExpiringUpdate(u) && u.invoked < r.call.Returned && !r.isOlder(u, r.base) &&
			!u.mustObserve(w.event) && !w.mustObserve(u.event) && !(survivesIfLater && r.isOlder(u, w))
	})
}
