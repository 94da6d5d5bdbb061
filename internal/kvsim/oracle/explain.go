package oracle

import (
	"fmt"
	"slices"
)

// valueCheck is one interpretation of a value in a response: a base with updates on top.
type valueCheck struct {
	*analysis
	reader *event
	call   *Call
	key    string

	base    *write // nil for the initial state; its value may have expired
	updates []*write
	past    bitset // the reader's causal past, including the base and the updates
}

// violation returns a violation whose explanation describes the value that was read.
func (r *valueCheck) violation(rule Rule, format string, args ...any) *Violation {
	return r.analysis.violation(rule, r.reader.result, "found a value of %s that %s", r.key, fmt.Sprintf(format, args...))
}

// whyRequired returns a phrase that says why the value must reflect a write, or "" if it need not.
func (r *valueCheck) whyRequired(w *write) string {
	switch {
	case w.event == r.reader || w.deletesAbsentKey || w.lostAt < r.call.Returned || r.mayIgnore(w):
		return ""
	case r.call.Torn && !r.call.Final && len(r.Calls[w.result].Changes) > 1:
		return ""
	case r.past.has(w.index):
		return "is in the causal past of the request"
	case r.reader.hadToSee(w.event):
		return "was on a majority before the command began"
	case r.call.Final && w.knownAt < r.reader.invoked:
		return "took effect before the cluster settled"
	}
	return ""
}

// explain returns nil if the value is consistent with every write that it must reflect.
func (r *valueCheck) explain() *Violation {
	for _, w := range r.writes[r.key] {
		why := r.whyRequired(w)
		switch {
		case why == "":
		case w.isReset():
			if older := r.replacedBy(w); older != "" && !r.isOverridden(w) {
				return r.violation(ruleStale, "is based on %s, although %s came later and %s", older, w, why)
			}
		case w.isUpdate():
			if !slices.Contains(r.updates, w) && !r.isDiscarded(w) {
				return r.violation(ruleUpdate, "does not include %s, which no later write removed and which %s", w, why)
			}
		default:
			at := slices.IndexFunc(r.updates, func(u *write) bool { return u.label == w.label && w.hadToSee(u.event) })
			if at >= 0 && !r.mayBeRewritten(r.baseLabel(), w) {
				return r.violation(ruleStale, "includes %s, although %s has deleted it and %s", r.updates[at], w, why)
			}
		}
	}
	return nil
}

// explainPresence returns nil if the key can have a value, although every deletion that the reader must see is applied.
func (r *valueCheck) explainPresence() *Violation {
	writes := r.writes[r.key]
	for _, w := range writes {
		deletes := func(d *write) bool {
			return d.Action == Delete && r.whyRequired(d) != "" && r.isOlder(w, d) && !r.mayBeRewritten(anyValue, d)
		}
		if w.createsValue() && w.event != r.reader && w.invoked < r.call.Returned && !slices.ContainsFunc(writes, deletes) {
			return nil
		}
	}
	return r.violation(ruleStale, "was never written, or had been deleted")
}

// baseLabel returns the label of the base.
func (r *valueCheck) baseLabel() string {
	if r.base == nil || r.base.TTL != 0 { // it may have expired
		return anyValue
	}
	return r.base.label
}

// replacedBy describes a part of the value that is certainly older than a reset, or returns "" if there is none.
func (r *valueCheck) replacedBy(reset *write) string {
	for _, w := range append([]*write{r.base}, r.updates...) {
		switch {
		case w == reset || !r.isOlder(w, reset) || r.mayBeRewritten(r.baseLabel(), reset):
		case w == nil:
			return "the initial state"
		default:
			return w.String()
		}
	}
	return ""
}

// isOverridden reports whether a plain reset of a counter can have lost to an addition that a command made without
// seeing it.
func (r *valueCheck) isOverridden(reset *write) bool {
	return reset != r.base && !reset.command && !reset.actsAsCommand && slices.ContainsFunc(r.updates, func(add *write) bool {
		return add.Action == Add && add.command && !add.hadToSee(reset.event) && !r.isOlder(add, reset)
	})
}

// isDiscarded reports whether another write explains why the value does not include an update.
func (r *valueCheck) isDiscarded(update *write) bool {
	if r.base != nil && !r.isOlder(r.base, update) || r.mayBeWiped(update) {
		return true
	}
	plainAddition := update.Action == Add && !update.command
	if plainAddition && r.base != nil && !update.hadToSee(r.base.event) {
		return true
	}
	return slices.ContainsFunc(r.writes[r.key], func(w *write) bool {
		switch {
		case w.invoked >= r.call.Returned:
			return false
		case w.Action == Remove:
			return w.label == update.label
		default: // the addition was made on a reset that did not last
			return plainAddition && w.isReset() && w != r.base && !r.isOlder(w, r.base) &&
				(w.lostAt < r.call.Returned || r.isOverridden(w) || r.mayBeRewritten(r.baseLabel(), w) || r.mayBeUndone(w))
		}
	})
}
