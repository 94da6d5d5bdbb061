package oracle

import (
	"cmp"
	"slices"
)

// checkVisibility replays the history in time order. It tracks the causal past of each session, and checks each value
// in a response against the writes that the request had to see.
func (a *historyChecker) checkVisibility() *Violation {
	var responses []int
	for i := range a.Calls {
		if a.Calls[i].Status.Definite() {
			responses = append(responses, i)
		}
	}
	slices.SortStableFunc(responses, func(i, j int) int { return cmp.Compare(a.Calls[i].Returned, a.Calls[j].Returned) })
	sessions, invoked := make(map[int]bitset), 0
	for _, i := range responses {
		c, e := &a.Calls[i], a.eventOf[i]
		for ; invoked < len(a.Calls) && a.Calls[invoked].Invoked < c.Returned; invoked++ {
			a.recordInvocation(invoked, sessions)
		}
		a.forgetLostAttempts(c.Returned, sessions)
		if i == e.result {
			if v := a.checkObservedValues(e); v != nil {
				return v
			}
		}
		sessions[c.Session].union(e.past)
		sessions[c.Session].add(e.index)
	}
	return nil
}

// recordInvocation records what a call causally depends on when it is sent: all events that its session has seen.
func (a *historyChecker) recordInvocation(call int, sessions map[int]bitset) {
	c, e := &a.Calls[call], a.eventOf[call]
	if sessions[c.Session] == nil {
		sessions[c.Session] = newBitset(len(a.events))
	}
	switch {
	case call == e.calls[0]:
		e.prior.union(sessions[c.Session])
		e.past.union(e.prior)
	case call <= e.result || !e.status.Definite(): // this attempt may be the one that takes effect, in another session
		e.prior.intersect(sessions[c.Session])
		e.past.intersect(e.prior)
	}
}

// checkObservedValues checks the values in the response to e. It adds the writes that produced them to e.past, the set
// of events that causally precede e.
func (a *historyChecker) checkObservedValues(e *event) *Violation {
	torn := a.Calls[e.result].Torn
	if !torn && a.Calls[e.result].Changes == nil {
		return a.checkSnapshot(e, e.observed, e.past)
	}
	// A transaction may see a plain write on one key and miss it on another. The sequential model checks that it sees
	// all of each command or none.
	for i := range e.observed {
		past := slices.Clone(e.prior)
		if v := a.checkSnapshot(e, e.observed[i:i+1], past); v != nil {
			return v
		}
		if !torn {
			e.past.union(past)
		}
	}
	return nil
}

// checkSnapshot checks observed values that must be consistent with each other. Observing a write also obliges the
// reader to see that write's causal dependencies and the rest of its transaction. checkSnapshot adds those to past, and
// repeats the check until past stops growing.
func (a *historyChecker) checkSnapshot(e *event, observed []observedValue, past bitset) *Violation {
	for grown := true; grown; {
		grown = false
		for i := range observed {
			seen, v := a.checkObservedValue(e, &observed[i], past)
			if v != nil {
				return v
			}
			if !observed[i].notInToken {
				grown = past.union(seen) || grown
			}
		}
	}
	return nil
}

// checkObservedValue checks one observed value against past, the events that the reader must see. Several writes may
// have produced the value, such as two deletions, and at least one of them must be consistent with past. It returns the
// events that the reader has seen whichever of those writes it was.
func (a *historyChecker) checkObservedValue(e *event, v *observedValue, past bitset) (seen bitset, _ *Violation) {
	r := valueCheck{historyChecker: a, reader: e, call: &a.Calls[e.result], key: v.key}
	if v.present {
		r.past = past
		return nil, r.checkKeyMayExist()
	}
	bases, violation := r.identifyWrites(v)
	if violation != nil {
		return nil, violation
	}
	shown := newBitset(len(a.events))
	for _, u := range r.updates {
		r.addWriteAndDependencies(u, shown)
	}
	var possible []*write
	for _, base := range bases {
		implied := slices.Clone(shown)
		r.addWriteAndDependencies(base, implied)
		r.base, r.past = base, slices.Clone(past)
		r.past.union(implied)
		if wrong := r.checkRequiredWrites(); wrong != nil {
			violation = wrong // the latest reset gives the most useful explanation
			continue
		}
		if possible = append(possible, base); seen == nil {
			seen = implied
		}
		seen.intersect(implied)
	}
	if len(possible) == 0 {
		return nil, violation
	}
	for _, u := range r.updates {
		r.markApplied(u)
	}
	if len(possible) == 1 {
		r.markApplied(possible[0])
	}
	return seen, nil
}

// identifyWrites stores in r.updates the counter additions and set insertions that v includes. It returns the writes,
// such as PUTs, that v may be based on. A nil element stands for the key's initial state, and a write whose value may
// have expired for the absent key.
func (r *valueCheck) identifyWrites(v *observedValue) (bases []*write, _ *Violation) {
	var sent []*write
	for _, w := range r.writes[r.key] {
		if w.invoked < r.call.Returned && w.event != r.reader {
			sent = append(sent, w)
		}
	}
	for _, label := range v.updates {
		at := slices.IndexFunc(sent, func(w *write) bool { return w.isAddOrInsert() && w.label == label })
		switch {
		case at < 0:
			return nil, r.unwrittenValueViolation(label)
		case slices.Contains(r.updates, sent[at]):
			return nil, r.violation(ruleOnce, "includes %s twice", sent[at])
		}
		r.updates = append(r.updates, sent[at])
	}
	var expired *Violation
	if v.base == "" {
		if expired = r.checkLifetime(nil); expired != nil {
			return nil, expired
		}
		bases = append(bases, nil)
	}
	for _, w := range sent {
		if w.replacesWholeValue() && w.label == v.base {
			if wrong := r.checkLifetime(w); wrong != nil {
				expired = wrong
			} else {
				bases = append(bases, w)
			}
		} else if v.base == "" && r.mayBeGone(w, r.call.Returned) && !slices.Contains(r.updates, w) {
			bases = append(bases, w)
		}
	}
	switch {
	case len(bases) > 0:
		return bases, nil
	case expired != nil:
		return nil, expired
	default:
		return nil, r.unwrittenValueViolation(v.base)
	}
}

// unwrittenValueViolation returns the violation for a value with a component, identified by label, that no write can
// have produced.
func (r *valueCheck) unwrittenValueViolation(label string) *Violation {
	for i := range r.Calls {
		c := &r.Calls[i]
		if c.Invoked < r.call.Returned && r.eventOf[i].writes == nil &&
			slices.ContainsFunc(c.Changes, func(change Change) bool { return change.Key == r.key && identifyingLabel(&change) == label }) {
			return r.violation(ruleRejected, "includes the write of %s, whose outcome was %q", c.Name, r.eventOf[i].status)
		}
	}
	return r.violation(ruleWritten, "includes %s, which no earlier request wrote", label)
}

// addWriteAndDependencies adds w, a write that the reader has observed, and the events that causally precede w to the
// set events.
func (r *valueCheck) addWriteAndDependencies(w *write, events bitset) {
	if w != nil {
		events.union(w.past)
		events.add(w.index)
	}
}

// markApplied records that w has taken effect, because a response contains its value.
func (r *valueCheck) markApplied(w *write) {
	if w == nil || w.mayRunAgain { // the value may be from the run that is lost
		return
	}
	if w.knownAt = min(w.knownAt, r.call.Returned); w.command {
		w.durableAt = w.knownAt
	}
}

// checkConvergence checks that the final reads of each key agree.
func (a *historyChecker) checkConvergence() *Violation {
	type read struct{ name, value string }
	first := make(map[string]read)
	for i := range a.Calls {
		c := &a.Calls[i]
		if !c.Final || c.Status != OK || c.Changes != nil {
			continue
		}
		for _, r := range c.Results {
			if other, ok := first[r.Key]; ok && other.value != r.Value {
				return a.violation(ruleConverged, i, "read %s = %q, but %s read %q", r.Key, r.Value, other.name, other.value)
			}
			first[r.Key] = read{c.Name, r.Value}
		}
	}
	return nil
}
