package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// serveWhenDependenciesMet runs a call on a key of this shard if this node has all the writes that the call depends on,
// and otherwise makes it wait for them. This check, made by each owner at the time of the request, is all that causal
// consistency across shards requires.
func (rt *callRouter) serveWhenDependenciesMet(c *call) {
	if c.op == wire.OpList {
		rt.serveListing(c)
		return
	}
	if missing, waits := rt.configuration.Missing(c.slot, rt.store.Applied().At(c.slot), c.context.Vector); waits {
		rt.parkForDependency(c, missing)
		return
	}
	if !rt.postponesForClocks(c) && !rt.isHeld(c) {
		rt.executeCall(c)
	}
}

// parkForDependency suspends the request c until the missing write that it depends on has arrived, and starts fetching
// that write. If missing is zero, c waits for a newer configuration instead. Another replica may serve a read in the
// meantime.
func (rt *callRouter) parkForDependency(c *call, missing causal.Dot) {
	if rt.losses.detectLostDependency(missing) {
		if rt.responder.isNew(c) { // a parked call has been rejected already
			rt.responder.respond(c, callResult{status: wire.StatusRefused, reason: rt.refusal})
		}
		return
	}
	if c.isProxiedRead() {
		rt.responder.respond(c, callResult{status: wire.StatusUncovered})
		return
	}
	if missing != (causal.Dot{}) && rt.commands.rejectIfNoQuorum(c) {
		return
	}
	again := !rt.responder.isNew(c)
	if again {
		rt.probe(ProbeParkedTwice)
	}
	c = rt.responder.suspendCall(c, callParked, rt.dependencyWaitOf(c), rt.config.RetryInterval)
	if c == nil {
		return
	}
	rt.waiting.indexByMissingWrite(c, missing)
	if missing == (causal.Dot{}) {
		rt.probe(ProbeTokenNewer)
		rt.configs.requestConfiguration()
	} else {
		rt.transfers.repairForRequest(missing, c.slot)
	}
	if again {
		return
	}
	rt.probe(ProbeParked)
	if c.isForwardedByMember() {
		rt.probe(ProbeForwardWaiting)
		rt.sendWaitingReply(c)
	}
	if missing != (causal.Dot{}) {
		rt.forwarding.proxyReadToOtherReplica(c)
	}
}

// reportMissingWrites sends author, whose heartbeat has just arrived, the last of its writes that requests are waiting
// for, unless the last heartbeat of a sibling that is up covers it. If the author's disk has lost the write, a token may
// be the only proof, and no repair would end the wait. Durability reports do not count: they may precede the loss.
func (rt *callRouter) reportMissingWrites(author int) {
	for _, list := range rt.waiting.missing {
		calls := list.calls.Items()
		if len(calls) == 0 || !rt.memberOwnsReplicaID(author, list.replica) {
			continue
		}
		last := slices.MaxFunc(calls, func(a, b *call) int { return cmp.Compare(a.missing.Seq, b.missing.Seq) })
		hasWrite := func(s siblingReplica) bool {
			return rt.detector.Up(s.member) && rt.peers[s.member].have.At(last.slot).Covers(last.missing)
		}
		if !slices.ContainsFunc(rt.sources, hasWrite) {
			rt.sendToMember(author, 0, &wire.MissingWrite{Dot: last.missing})
		}
	}
}

// leavesWaitToCoordinator reports whether c is part of a transaction that may have locked keys in other shards. Such a
// call does not wait long for a dependency, and its coordinator then waits without any lock.
func (c *call) leavesWaitToCoordinator() bool { return c.takesLocks() || c.commitsAtHome() }

// dependencyWaitOf returns how long c may wait for its dependencies.
func (rt *callRouter) dependencyWaitOf(c *call) time.Duration {
	if c.leavesWaitToCoordinator() {
		return min(rt.config.HeartbeatInterval/2, rt.config.DependencyWait)
	}
	return rt.config.DependencyWait
}

// wakeCallsWaitingFor runs the requests that were waiting for writes made by the given replica, if these writes have
// now arrived.
func (rt *callRouter) wakeCallsWaitingFor(replica causal.ReplicaID) {
	list := rt.waiting.waitListFor(replica)
	if len(rt.store.Applied()) == 1 { // the common case: one vector for all slots, so heap order suffices
		for len(list.calls.Items()) > 0 && rt.store.Applied().At(list.calls.Items()[0].slot).Covers(list.calls.Items()[0].missing) {
			c := list.calls.Items()[0]
			list.calls.Remove(0)
			rt.resumeParkedCall(c)
		}
		return
	}
	for _, c := range slices.Clone(list.calls.Items()) {
		if c.waitIndex >= 0 && c.missing.Replica == replica && rt.store.Applied().At(c.slot).Covers(c.missing) {
			rt.resumeParkedCall(c)
		}
	}
}

// resumeParkedCall serves a request whose wait for a causal dependency has ended. It routes the request again instead
// if the key has moved to another shard, since a new configuration may have ended the wait. It also does so just after
// a pause of the process, when the client may have disconnected.
func (rt *callRouter) resumeParkedCall(c *call) {
	if !rt.admitResumedCall(c) {
		return
	}
	if rt.catchUp.isWriteDelayAfterPauseOver() && rt.servesSlot(c.slot) {
		rt.serveWhenDependenciesMet(c)
	} else {
		rt.routeCall(c)
	}
}

// postponeCall makes the request c wait until this node accepts writes again, or until its retry is due.
func (rt *callRouter) postponeCall(c *call, retryAfter time.Duration) {
	if c = rt.responder.suspendCall(c, callParked, rt.config.DependencyWait, retryAfter); c == nil {
		return
	}
	rt.postponed = rt.postponed || !rt.catchUp.canAcceptWrites()
	rt.waiting.indexByMissingWrite(c, causal.Dot{})
	rt.sendWaitingReply(c)
}

// resumePostponedCalls continues the requests that postponeCall has delayed, once this node accepts writes again.
func (rt *callRouter) resumePostponedCalls() {
	if rt.postponed && rt.catchUp.canAcceptWrites() && rt.configuration != nil {
		rt.postponed = false
		rt.rerouteWaitingCalls()
	}
}

// postponedTimer is due when the delay of the postponed calls ends.
func (rt *callRouter) postponedTimer() timer {
	if !rt.postponed || rt.catchUp.canAcceptWrites() {
		return never
	}
	return timer(rt.catchUp.writesDelayedUntil())
}

// checkParkedCalls returns an error if a request is still waiting for its dependencies although it could proceed.
func (rt *callRouter) checkParkedCalls() error {
	for _, c := range rt.waiting.timers.Items() {
		switch {
		case c.state != callParked:
		case rt.stopping && !c.isFromLocalRestore():
			return fmt.Errorf("request for key %q is still waiting for its dependencies during shutdown", c.key)
		case rt.waiting.ready.contains(c):
		case c.waitIndex >= 0 && rt.store.Applied().At(c.slot).Covers(c.missing):
			return fmt.Errorf("request for key %q is waiting for write %s, which is already applied", c.key, c.missing)
		case rt.awaitingClocks && !rt.clocks.settled:
		case c.waitIndex < 0 && (!rt.postponed || rt.catchUp.canAcceptWrites()) && c.hold == nil && max(c.epoch, c.context.Epoch) <= rt.configuration.Epoch:
			return fmt.Errorf("request for key %q is waiting although this node has caught up: the request needs configuration epoch %d, and the current epoch is %d",
				c.key, max(c.epoch, c.context.Epoch), rt.configuration.Epoch)
		}
	}
	return nil
}
