package core

import (
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A node that has just started cannot tell whether a key has expired while it was down, or its own clock is fast. A
// plain request whose result depends on that waits for the members' clocks (§17).

// postponesForClocks reports whether c cannot run before the wait for the members' clocks has ended. If so, it has
// postponed c, or responded to it.
func (rt *callRouter) postponesForClocks(c *call) bool {
	if rt.clocks.settled || !rt.mayFindExpiredKey(c) {
		return false
	}
	if c.isProxiedRead() {
		rt.responder.respond(c, callResult{status: wire.StatusUncovered})
		return true
	}
	rt.awaitingClocks = true
	rt.postponeCall(c, rt.config.RetryInterval)
	return true
}

// mayFindExpiredKey reports whether the plain call c may depend on a value that has expired by the local clock.
func (rt *callRouter) mayFindExpiredKey(c *call) bool {
	if c.op == wire.OpList {
		return true // such a value may be in an intent, or arrive while a watch is waiting
	}
	if c.needsQuorum() || c.overwritesBlindly() || c.isImport() || shard.IsSystemKey(c.key) {
		return false
	}
	v, _ := rt.store.Lookup(c.key)
	if c.hold != nil {
		v = apply.WithCommitted(c.hold.committed, c.key, v)
	}
	return v != nil && v.ExpiredBy(hlc.At(rt.clocks.localMillis()))
}

// resumeCallsAwaitingClocks continues the calls that postponesForClocks has delayed, once the wait has ended.
func (rt *callRouter) resumeCallsAwaitingClocks() {
	if rt.clocks.settled && rt.configuration != nil {
		rt.awaitingClocks = false
		rt.rerouteWaitingCalls()
	}
}
