package oracle

import (
	"slices"
	"strconv"
	"strings"
)

// checkResponses checks that each response is consistent with its own request.
func (a *historyChecker) checkResponses() *Violation {
	for i := range a.Calls {
		c := &a.Calls[i]
		if c.Listed != nil && !slices.Equal(c.Listed, c.expectedEntries()) {
			return a.violation(ruleResponse, i, "returned the keys %v, which are not among %v or not in that order", c.Listed, c.Keys)
		}
		if c.Changes == nil || !c.Status.Definite() || a.mayReplayLaterValue(c) {
			continue
		}
		if a.eventOf[i].command && c.Status != Failed && c.Commit == NotCommitted {
			return a.violation(ruleCommitted, i, "needs a quorum, but its response reports that none committed it")
		}
		for _, r := range c.Results {
			switch change := c.change(r.Key); {
			case c.Status == Failed && !mayFailOnValue(change, r.Value, r.Revision):
				return a.violation(ruleResponse, i, "failed on %s, although the value %q in the response meets its condition", r.Key, r.Value)
			case c.Status != Failed && !isValidResult(change, &r):
				return a.violation(ruleResponse, i, "succeeded on %s, although the result %+v does not meet its condition", r.Key, r)
			}
		}
	}
	return nil
}

// mayFailOnValue reports whether the store may fail the change c when the key's current value is the JSON text.
func mayFailOnValue(c *Change, text string, revision uint64) bool {
	switch {
	case c.Previous && len(text) > MaxPrevious, c.If == IfRevision && (text == "" || revision != c.Revision):
		return true
	case c.If == IfAbsent || c.Action == Acquire:
		return text != ""
	case c.If == IfPresent && text == "",
		c.If == IfValue && text != c.Expected,
		c.If == IfLease && FencingToken(text) != FencingToken(c.Expected):
		return true
	}
	return c.Max != 0 && parseCounter(text)+parseCounter(c.Value) > c.Max
}

// isValidResult reports whether r is a valid result for the change c, given that c succeeded.
func isValidResult(c *Change, r *Result) bool {
	switch {
	case (r.Previous != "") != (c.Previous && r.Existed), len(r.Previous) > MaxPrevious:
		return false
	case c.Previous && c.If == IfValue && r.Previous != c.Expected:
		return false
	case c.If == IfRevision && r.Revision != 0 && (r.Revision < c.Revision || (r.Revision == c.Revision) != (c.Action == Verify)):
		return false
	case c.Action == Acquire:
		return !r.Existed && decodeValue(r.Value).base == c.Value
	case c.If != Always && r.Existed == (c.If == IfAbsent):
		return false
	case c.Action == Remove && c.If == IfValue:
		return r.Removed == slices.Contains(InsertedElements(c.Expected), c.Value)
	case c.Action != Add:
		return r.Existed || !r.Removed
	case c.If == IfValue && parseCounter(r.Value) != parseCounter(c.Expected)+parseCounter(c.Value),
		c.Max != 0 && parseCounter(r.Value) > c.Max:
		return false
	}
	return r.Existed == (r.Value != c.Value)
}

// checkIdempotency checks that a write with an idempotency key is executed only once, and that all its retries get the
// same response.
func (a *historyChecker) checkIdempotency() *Violation {
	owners := make(map[[2]string]*event) // by idempotency key and smallest key: the command that got a definite response
	for i := range a.Calls {
		c := &a.Calls[i]
		e := a.eventOf[i]
		sharesID := func(other Call) bool {
			// A command that timed out after its condition had failed is rejected, but the failure may still be recorded.
			mayBeRecorded := !other.Unlogged &&
				(other.Status != Rejected || slices.ContainsFunc(other.Changes, func(c Change) bool { return c.isConditional() }))
			return other.ID == c.ID && other.Invoked < c.Returned && mayBeRecorded &&
				canonicalChanges(other.Changes) != canonicalChanges(c.Changes)
		}
		releasesID := func(other Call) bool {
			sameStream := c.Stream != "" && other.Stream == c.Stream
			return sameStream && other.numberOnStream() > c.numberOnStream() && other.Invoked < c.Returned
		}
		if c.Status == Reused && !slices.ContainsFunc(a.Calls, sharesID) && !slices.ContainsFunc(a.Calls, releasesID) {
			return a.violation(ruleOnce, i, "was rejected for reusing its idempotency key, which no other write has or has released")
		}
		if c.ID == "" || !e.command || !c.Status.Definite() {
			continue
		}
		id := [2]string{c.ID, slices.MinFunc(c.Changes, func(x, y Change) int { return strings.Compare(x.Key, y.Key) }).Key}
		switch first := &a.Calls[e.result]; {
		case owners[id] != nil && owners[id] != e:
			return a.violation(ruleOnce, i, "was executed with the idempotency key of %s, which has other changes", owners[id].name)
		case !a.sameResponse(first, c):
			return a.violation(ruleOnce, i, "repeats %s with its idempotency key, but got %s %+v instead of %s %+v", first.Name, c.Status, c.Results, first.Status, first.Results)
		case c != first && !c.Replayed && c.Invoked > first.Returned:
			return a.violation(ruleOnce, i, "repeats %s with its idempotency key, but was executed again", first.Name)
		}
		owners[id] = e
	}
	return nil
}

// numberOnStream returns the number at the end of the idempotency key of a call on a stream.
func (c *Call) numberOnStream() uint64 {
	number, _ := strconv.ParseUint(strings.TrimPrefix(c.ID, c.Stream+"."), 10, 64) // zero for any other key
	return number
}

// sameResponse reports whether two calls have the same outcome and the same results, in any order.
func (a *historyChecker) sameResponse(first, retry *Call) bool {
	if a.mayReplayLaterValue(retry) {
		return first.Status == Failed && first.Results[0].Key == retry.Results[0].Key
	}
	sorted := func(c *Call) []Result {
		return slices.SortedFunc(slices.Values(c.Results), func(x, y Result) int { return strings.Compare(x.Key, y.Key) })
	}
	return (first.Status == Failed) == (retry.Status == Failed) && slices.EqualFunc(sorted(first), sorted(retry), func(x, y Result) bool {
		if x.Revision == 0 || y.Revision == 0 {
			x.Revision = y.Revision
		}
		return x == y
	})
}
