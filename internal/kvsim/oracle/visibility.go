package oracle

import (
	"cmp"
	"slices"
)

// checkVisibility replays the history in time order. It tracks the causal past of each session, and checks each value
// in a response against the writes that the request had to see.
func (a *analysis) checkVisibility() *Violation {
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
		if i == e.result {
			if v := a.checkViews(e); v != nil {
				return v
			}
		}
		sessions[c.Session].union(e.past)
		sessions[c.Session].add(e.index)
	}
	return nil
}

// recordInvocation gives a new event the causal past of its session.
func (a *analysis) recordInvocation(call int, sessions map[int]bitset) {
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
	if len(e.writes) == 1 && e.status == OK && c.QuorumUp && !c.Replayed && !a.tolerates(losesCounterReset) && a.resetsDecidedCounter(e.writes[0]) {
		e.actsAsCommand, e.durableAt = true, e.knownAt
	}
}

// resetsDecidedCounter reports whether a write is a plain reset that certainly finds a counter to which a command has
// added.
func (a *analysis) resetsDecidedCounter(w *write) bool {
	others := a.writes[w.Key]
	return w.isReset() && !w.command && slices.ContainsFunc(others, func(add *write) bool {
		return add.Action == Add && add.command && w.prior.has(add.index) && !slices.ContainsFunc(others, func(reset *write) bool {
			return reset.isReset() && reset != w && reset.invoked < w.knownAt && !a.isOlder(reset, add)
		})
	})
}

// checkViews checks the values in the response to an event, and adds the writes that they show to its past.
func (a *analysis) checkViews(e *event) *Violation {
	torn := a.Calls[e.result].Torn
	if !torn && a.Calls[e.result].Changes == nil {
		return a.checkSnapshot(e, e.views, e.past)
	}
	// A transaction may see a plain write on one key and miss it on another. The sequential model checks that it sees
	// all of each command or none.
	for i := range e.views {
		past := slices.Clone(e.prior)
		if v := a.checkSnapshot(e, e.views[i:i+1], past); v != nil {
			return v
		}
		if !torn {
			e.past.union(past)
		}
	}
	return nil
}

// checkSnapshot checks views that must be consistent with each other. Each write that they show brings its own past,
// and the rest of its transaction, so it repeats the check until the past stops growing.
func (a *analysis) checkSnapshot(e *event, views []view, past bitset) *Violation {
	for grown := true; grown; {
		grown = false
		for i := range views {
			if a.isUnchecked(views[i].key, a.Calls[e.result].Returned) {
				continue
			}
			seen, v := a.checkView(e, &views[i], past)
			if v != nil {
				return v
			}
			if !views[i].notInToken {
				grown = past.union(seen) || grown
			}
		}
	}
	return nil
}

// checkView checks one value. Several resets may have produced it, such as two deletions, and one of them must be
// consistent with the past. It returns the events that the value implies, whichever of those resets it was.
func (a *analysis) checkView(e *event, v *view, past bitset) (seen bitset, _ *Violation) {
	r := valueCheck{analysis: a, reader: e, call: &a.Calls[e.result], key: v.key}
	if v.present {
		r.past = past
		return nil, r.explainPresence()
	}
	bases, violation := r.identifyWrites(v)
	if violation != nil {
		return nil, violation
	}
	shown := newBitset(len(a.events))
	for _, u := range r.updates {
		r.addToPast(u, shown)
	}
	var possible []*write
	for _, base := range bases {
		implied := slices.Clone(shown)
		r.addToPast(base, implied)
		r.base, r.past = base, slices.Clone(past)
		r.past.union(implied)
		if wrong := r.explain(); wrong != nil {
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

// identifyWrites finds the updates in a value, and returns the resets that can be its base. nil stands for the initial state.
func (r *valueCheck) identifyWrites(v *view) (bases []*write, _ *Violation) {
	var sent []*write
	for _, w := range r.writes[r.key] {
		if w.invoked < r.call.Returned && w.event != r.reader {
			sent = append(sent, w)
		}
	}
	for _, label := range v.updates {
		at := slices.IndexFunc(sent, func(w *write) bool { return w.isUpdate() && w.label == label })
		switch {
		case at < 0:
			return nil, r.neverWritten(label)
		case slices.Contains(r.updates, sent[at]):
			return nil, r.violation(ruleOnce, "includes %s twice", sent[at])
		}
		r.updates = append(r.updates, sent[at])
	}
	if v.base == "" {
		bases = append(bases, nil)
	}
	var expired *write
	for _, w := range sent {
		switch {
		case !w.isReset():
		case w.label == v.base && r.expiredBy(w) < r.reader.invoked && r.call.QuorumUp && !r.mayBeRewritten(w.label, nil):
			expired = w
		case w.label == v.base, v.base == "" && r.expiresFrom(w) <= r.call.Returned:
			bases = append(bases, w)
		}
	}
	switch {
	case len(bases) > 0:
		return bases, nil
	case expired != nil:
		return nil, r.violation(ruleExpiry, "is that of %s, whose time to live of %v is over", expired, expired.TTL)
	default:
		return nil, r.neverWritten(v.base)
	}
}

// neverWritten returns the violation for a base or an update that no write can have produced.
func (r *valueCheck) neverWritten(label string) *Violation {
	for i := range r.Calls {
		c := &r.Calls[i]
		if c.Invoked < r.call.Returned && r.eventOf[i].writes == nil &&
			slices.ContainsFunc(c.Changes, func(change Change) bool { return change.Key == r.key && labelOf(&change) == label }) {
			return r.violation(ruleRejected, "includes the write of %s, whose outcome was %q", c.Name, r.eventOf[i].status)
		}
	}
	return r.violation(ruleWritten, "includes %s, which no earlier request wrote", label)
}

// addToPast adds a write that the value shows, and its causal past, to a set of events.
func (r *valueCheck) addToPast(w *write, events bitset) {
	switch {
	case w == nil:
	case r.mayBeUncommitted(w):
		events.union(w.prior)
	default:
		events.union(w.past)
		events.add(w.index)
	}
}

// markApplied records that a write has taken effect, because the value shows it.
func (r *valueCheck) markApplied(w *write) {
	if w == nil {
		return
	}
	if w.shown = true; r.mayBeUncommitted(w) {
		return
	}
	if w.knownAt = min(w.knownAt, r.call.Returned); w.command {
		w.durableAt = w.knownAt
	}
}

// checkConvergence checks that the final reads of each key agree.
func (a *analysis) checkConvergence() *Violation {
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
