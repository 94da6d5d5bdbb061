package oracle

import "slices"

// A replica has all writes that a session has seen. So if one of those has guarded a key, the session's write of that
// key must be a command, which the search for a serial order then includes.

// checkGuards checks that no plain write has succeeded on a guarded key. It needs the causal pasts from checkVisibility.
func (a *historyChecker) checkGuards() *Violation {
	for _, e := range a.events {
		if e.command || !e.status.Definite() {
			continue
		}
		for _, w := range e.writes {
			writes := a.writes[w.Key]
			if at := slices.IndexFunc(writes, func(guard *write) bool { return a.isGuardedBy(w, guard) }); at >= 0 {
				return a.violation(ruleGuarded, e.result, "wrote %s without a quorum, although %s has guarded it and is in the causal past of the request",
					w.Key, writes[at])
			}
		}
	}
	return nil
}

// isGuardedBy reports whether the replica that accepted w must have found its key guarded because of another write.
func (a *historyChecker) isGuardedBy(w, guard *write) bool {
	leftValue := guard.createsValue() || guard.Action == Touch && guard.status.Definite()
	if !guard.command || !guard.readsKey() || !leftValue {
		return false
	}
	if !w.prior.has(guard.index) || guard.invoked < a.GuardsFrom || guard.lostAt != never {
		return false
	}
	returned := a.Calls[w.result].Returned
	mayEndGuard := func(other *write) bool {
		switch {
		case other == w || other.invoked >= returned:
			return false
		case other.command:
			return (other.Action == Delete || a.mayBeGone(other, returned)) && !a.isOlder(other, guard)
		default:
			return other.lostAt != never || !guard.mustObserve(other.event)
		}
	}
	return !slices.ContainsFunc(a.writes[w.Key], mayEndGuard)
}

// readsKey reports whether the effect of the change depends on the key's state.
func (c *Change) readsKey() bool { return c.isConditional() || c.reportsExpiry() }

// MayBeGuarded reports whether a call that was sent before a time may have guarded a key, or locked it.
func (h *History) MayBeGuarded(key string, before Time) bool {
	return slices.ContainsFunc(h.Calls, func(c Call) bool {
		mayCommit := c.IsCommand() && c.Status != Rejected
		guards := func(change Change) bool {
			return change.Key == key && (mayCommit && change.readsKey() || len(c.Changes) > 1)
		}
		return c.Invoked < before && slices.ContainsFunc(c.Changes, guards)
	})
}
