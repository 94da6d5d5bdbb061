package oracle

import "slices"

// A key that only commands write needs no allowance for plain writes, so the sequential model holds its exact state:
// each element, whether it exists, and which write started its time to live. The expiry is an operation of its own,
// which the search places anywhere after its earliest time. If all writes are commands, all keys are exact.

// isExact reports whether all writes of a key are commands, none of which may have been lost.
func (a *historyChecker) isExact(key string) bool {
	return !slices.ContainsFunc(a.writes[key], func(w *write) bool { return !w.command || w.lostAt != never })
}

// expiriesOf returns the expiries of exact keys that o may cause.
func (m *serialModel) expiriesOf(o *serialOp) (expiries []serialOp) {
	for _, w := range o.writes {
		if w.TTL != 0 && m.exact[w.Key] {
			expiries = append(expiries, serialOp{event: &event{invoked: m.earliestExpiry(w), knownAt: never}, ends: w})
		}
	}
	return expiries
}

// matchesExactly reports whether v, which o has observed, is the state k of an exact key. If o finds the key absent
// after its earliest expiry time, matchesExactly applies that expiry, so that the search need not place it.
func (m *serialModel) matchesExactly(k *keyState, o *serialOp, v *serialObservedValue) bool {
	if k.expiry != nil && !v.present && !v.exists && m.earliestExpiry(k.expiry) <= o.invoked {
		m.clear(k)
	}
	lacksTime := func(call int) bool { return slices.Contains(m.Calls[call].KeysWithoutTime, v.key) }
	if k.expiry != nil && m.latestExpiry(k.expiry) < o.invoked && !slices.ContainsFunc(o.calls, lacksTime) {
		return false
	}
	if v.present {
		return k.exists
	}
	return k.exists == v.exists && k.baseLabel() == v.base && slices.Equal(k.updates, v.updates)
}

// applyExactly applies w to the state k of an exact key, and reports whether that explains the result of w.
func (m *serialModel) applyExactly(k *keyState, w *write) bool {
	switch w.Action {
	case Delete:
		m.clear(k)
		return true
	case Put, Acquire:
		if k.base, k.updates = w, newBitset(m.total); !w.KeepTTL {
			k.expiry = nil
		}
	case Touch:
		if !k.exists {
			return true
		}
	case Remove:
		at := slices.IndexFunc(m.writes[w.Key], func(u *write) bool { return u.label == w.label && k.updates.has(u.id) })
		if w.status.Definite() && w.removed != (at >= 0) {
			return false
		}
		if at >= 0 {
			k.updates = k.updates.without(m.writes[w.Key][at].id)
		}
	default:
		k.updates = k.updates.with(w.id)
	}
	if k.exists = true; w.TTL != 0 && (k.expiry == nil || !w.keepsExpiry()) {
		k.expiry = w
	}
	if !w.reportsExpiry() || !w.status.Definite() {
		return true
	}
	if k.expiry == nil {
		return w.expires == 0
	}
	earliest, latest := m.startedExpiry(k.expiry)
	return earliest <= w.expires && w.expires <= latest && (k.expiry.expires == 0 || k.expiry.expires == w.expires)
}

// clear makes an exact key absent.
func (m *serialModel) clear(k *keyState) {
	*k = keyState{updates: newBitset(m.total), token: k.token, revision: k.revision, hasLaterRevision: k.hasLaterRevision}
}
