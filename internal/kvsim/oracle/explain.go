package oracle

import (
	"fmt"
	"slices"
)

// valueCheck checks one hypothesis about which writes produced a value in a response: one write that replaced the whole
// value (the base), followed by counter additions or set insertions (the updates).
type valueCheck struct {
	*historyChecker
	reader *event
	call   *Call
	key    string

	base    *write // nil for the initial state; its value may have expired
	updates []*write
	past    bitset // the reader's causal past, including the base and the updates
}

// violation returns a violation whose explanation describes the value that was read.
func (r *valueCheck) violation(rule Rule, format string, args ...any) *Violation {
	return r.historyChecker.violation(rule, r.reader.result, "found a value of %s that %s", r.key, fmt.Sprintf(format, args...))
}

// whyWriteMustBeVisible returns a phrase that says why the value must reflect a write, or "" if it need not.
func (r *valueCheck) whyWriteMustBeVisible(w *write) string {
	switch {
	case w.event == r.reader || w.deletesAbsentKey || r.mayBeLostFor(w, r.reader):
		return ""
	case r.call.Torn && !r.call.Final && len(r.Calls[w.result].Changes) > 1:
		return ""
	case r.past.has(w.index):
		return "is in the causal past of the request"
	case r.reader.mustObserve(w.event):
		return "was on a majority before the request began"
	case r.call.Final && w.knownAt < r.reader.invoked:
		return "took effect before the cluster settled"
	}
	return ""
}

// checkRequiredWrites returns a violation if the value that was read misses a write that it must reflect, and nil
// otherwise.
func (r *valueCheck) checkRequiredWrites() *Violation {
	for _, w := range r.writes[r.key] {
		why := r.whyWriteMustBeVisible(w)
		switch {
		case why == "", r.mayBeOverwrittenByUpdate(w):
		case w.replacesWholeValue():
			if older := r.describeWriteOlderThan(w); older != "" && !r.mayBeOverriddenByAddition(w) {
				return r.violation(ruleStale, "is based on %s, although %s came later and %s", older, w, why)
			}
		case w.isAddOrInsert():
			if !slices.Contains(r.updates, w) && !r.mayHaveDiscardedUpdate(w) {
				return r.violation(ruleUpdate, "does not include %s, which no later write removed and which %s", w, why)
			}
		case w.Action == Remove:
			at := slices.IndexFunc(r.updates, func(u *write) bool { return u.label == w.label && w.mustObserve(u.event) })
			if at >= 0 {
				return r.violation(ruleStale, "includes %s, although %s has deleted it and %s", r.updates[at], w, why)
			}
		}
	}
	return nil
}

// checkKeyMayExist checks a response that says only that the key exists. It returns a violation if the key was never
// written, or if every write of it was followed by a deletion that the reader must see.
func (r *valueCheck) checkKeyMayExist() *Violation {
	writes := r.writes[r.key]
	for _, w := range writes {
		deletes := func(d *write) bool {
			return d.Action == Delete && r.whyWriteMustBeVisible(d) != "" && r.isOlder(w, d) && !r.mayBeOverwrittenByUpdate(d)
		}
		if w.createsValue() && w.event != r.reader && w.invoked < r.call.Returned && !slices.ContainsFunc(writes, deletes) {
			return nil
		}
	}
	return r.violation(ruleStale, "was never written, or had been deleted")
}

// describeWriteOlderThan describes a write that contributed to the value although it is certainly older than reset,
// which should have replaced it. It returns "" if there is no such write.
func (r *valueCheck) describeWriteOlderThan(reset *write) string {
	for _, w := range append([]*write{r.base}, r.updates...) {
		switch {
		case w == reset || !r.isOlder(w, reset):
		case w == nil:
			return "the initial state"
		default:
			return w.String()
		}
	}
	return ""
}

// mayBeOverriddenByAddition reports whether reset, a PUT or DELETE of a counter that needed no quorum, may have been
// overridden by an addition that went through a quorum and did not see it.
func (r *valueCheck) mayBeOverriddenByAddition(reset *write) bool {
	return reset != r.base && !reset.command && slices.ContainsFunc(r.updates, func(add *write) bool {
		return add.Action == Add && add.command && !add.mustObserve(reset.event) && !r.isOlder(add, reset)
	})
}

// mayHaveDiscardedUpdate reports whether another write may have discarded update, a counter addition or set insertion,
// so that the value that was read need not include it.
func (r *valueCheck) mayHaveDiscardedUpdate(update *write) bool {
	if r.base != nil && !r.isOlder(r.base, update) {
		return true
	}
	plainAddition := update.Action == Add && !update.command
	if plainAddition && r.base != nil && !update.mustObserve(r.base.event) {
		return true
	}
	return slices.ContainsFunc(r.writes[r.key], func(w *write) bool {
		switch {
		case w.invoked >= r.call.Returned:
			return false
		case w.Action == Remove:
			return w.label == update.label
		default: // the addition was made on a reset that did not last
			return plainAddition && w.replacesWholeValue() && w != r.base && !r.isOlder(w, r.base) &&
				(w.lostAt < r.call.Returned || r.mayBeOverriddenByAddition(w))
		}
	})
}
