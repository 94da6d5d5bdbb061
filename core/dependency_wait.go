package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// serveWhenDependenciesMet runs a call on a key of this shard if this node has all the writes that the call depends on,
// and otherwise makes it wait for them. This check, made by each owner at the time of the request, is all that causal
// consistency across shards requires.
func (m *Machine) serveWhenDependenciesMet(c *call) {
	if c.op == wire.OpList {
		m.serveListing(c)
		return
	}
	if missing, waits := m.configuration.Missing(c.slot, m.store.Applied().At(c.slot), c.context.Vector); waits {
		m.parkForDependency(c, missing)
		return
	}
	if !m.isHeld(c) {
		m.executeCall(c)
	}
}

// parkForDependency suspends the request c until the missing write that it depends on has arrived, and starts fetching
// that write. If missing is zero, c waits for a newer configuration instead. Another replica may serve a read in the
// meantime.
func (m *Machine) parkForDependency(c *call, missing causal.Dot) {
	if m.detectLostOwnWrite(missing) { // the token proves the loss, since tokens cannot be forged
		if c == &m.current { // a parked call has been rejected already
			m.respond(c, callResult{status: wire.StatusRefused, reason: m.refusal})
		}
		return
	}
	if c.isProxiedRead() {
		m.respond(c, callResult{status: wire.StatusUncovered})
		return
	}
	if missing != (causal.Dot{}) && m.rejectIfNoQuorum(c) {
		return
	}
	again := c != &m.current
	if again {
		m.probe(ProbeParkedTwice)
	}
	if c = m.suspendCall(c, callParked, m.dependencyWaitOf(c), m.config.RetryInterval); c == nil {
		return
	}
	m.waiting.indexByMissingWrite(c, missing)
	if missing == (causal.Dot{}) {
		m.probe(ProbeTokenNewer)
		m.requestConfiguration()
	} else {
		m.transfers.repairForRequest(missing, c.slot)
	}
	if again {
		return
	}
	m.probe(ProbeParked)
	if c.isForwardedByMember() {
		m.probe(ProbeForwardWaiting)
		m.sendWaitingReply(c)
	}
	if missing != (causal.Dot{}) {
		m.proxyReadToOtherReplica(c)
	}
}

// dependencyWaitOf returns how long c may wait for its dependencies. A transaction may have locked keys in other
// shards, so it gives up soon, and its coordinator then waits without any lock.
func (m *Machine) dependencyWaitOf(c *call) time.Duration {
	if (c.takesLocks() || c.commitsAtHome()) && m.configuration.MinRelease >= release.V060 {
		return min(m.config.HeartbeatInterval/2, m.config.DependencyWait)
	}
	return m.config.DependencyWait
}

// wakeCallsWaitingFor runs the requests that were waiting for writes made by the given replica, if these writes have
// now arrived.
func (m *Machine) wakeCallsWaitingFor(replica causal.ReplicaID) {
	list := m.waiting.waitListFor(replica)
	if len(m.store.Applied()) == 1 { // the common case: one vector for all slots, so heap order suffices
		for len(list.calls.Items()) > 0 && m.store.Applied().At(list.calls.Items()[0].slot).Covers(list.calls.Items()[0].missing) {
			c := list.calls.Items()[0]
			list.calls.Remove(0)
			m.resumeParkedCall(c)
		}
		return
	}
	for _, c := range slices.Clone(list.calls.Items()) {
		if c.waitIndex >= 0 && c.missing.Replica == replica && m.store.Applied().At(c.slot).Covers(c.missing) {
			m.resumeParkedCall(c)
		}
	}
}

// resumeParkedCall serves a request whose wait for a causal dependency has ended. It routes the request again instead
// if the key has moved to another shard, since a new configuration may have ended the wait. It also does so just after
// a pause of the process, when the client may have disconnected.
func (m *Machine) resumeParkedCall(c *call) {
	if !m.admitResumedCall(c) {
		return
	}
	if m.isWriteDelayAfterPauseOver() && m.servesSlot(c.slot) {
		m.serveWhenDependenciesMet(c)
	} else {
		m.routeCall(c)
	}
}
