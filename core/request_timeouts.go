package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// handleDueCalls retries or times out the calls that are due.
func (rt *callRouter) handleDueCalls() {
	for rt.waiting.timer().isDue(rt.mono) {
		if c := rt.waiting.earliest(); rt.mono >= c.deadline {
			rt.timeOutCall(c)
		} else {
			rt.retryCall(c)
		}
	}
}

// timeOutCall responds to a call whose deadline has passed. A call that is waiting for its dependencies is removed in
// the same step, so it can never run later.
func (rt *callRouter) timeOutCall(c *call) {
	switch {
	case c.state == callAwaitingReplicas:
		rt.confirmer.stopWaiting(c)
	case c.state == callWatching:
		rt.lister.pollWatch(c)
	case c.state == callAwaitingVotes:
		rt.commands.giveUp(c)
	case c.state == callLoading:
		rt.responder.rejectForSlowLoad(c)
	case c.state == callParked:
		rt.probe(ProbeUnsatisfied)
		rt.responder.respond(c, callResult{status: wire.StatusUnsatisfied})
	case c.op.Writes():
		rt.probe(ProbeForwardUnknown)
		rt.responder.respond(c, callResult{status: wire.StatusUnknown})
	default:
		rt.responder.respond(c, callResult{status: wire.StatusNoAnswer})
	}
}

// retryCall retries a waiting call. If the call is waiting for a missing write, retryCall requests that write again
// and, for a read, also tries another replica. A forwarded read is sent to another owner, but a forwarded write never
// is.
func (rt *callRouter) retryCall(c *call) {
	rt.waiting.reschedule(c, rt.mono+rt.config.RetryInterval)
	switch {
	case c.state == callAwaitingReplicas && rt.confirmer.countReplicas(c, &c.result).isHopeless:
		rt.confirmer.stopWaiting(c)
	case c.state == callAwaitingReplicas:
		rt.waiting.reschedule(c, rt.mono+rt.config.HeartbeatInterval/4)
		rt.confirmer.pollReplicas(c)
	case c.contest != nil:
		rt.contests.look(c)
	case c.state == callAwaitingVotes:
		rt.waiting.reschedule(c, rt.mono+rt.config.HeartbeatInterval/4)
		if !c.decided {
			rt.routeCall(c) // another owner may be the leader by now
		}
	case c.state == callParked && rt.commands.rejectIfNoQuorum(c):
	case c.state == callParked && c.missing == causal.Dot{} && c.hold != nil:
		rt.routeCall(c)
	case c.state == callParked && c.missing == causal.Dot{}: // heartbeats already show peers that this node needs a newer configuration
	case c.state == callParked:
		rt.transfers.repairForRequest(c.missing, c.slot)
		rt.forwarding.proxyReadToOtherReplica(c)
	case !c.op.Writes():
		rt.retryReadAtNextOwner(c)
	default:
		rt.forwarding.resendForwardedWrite(c)
	}
}

// hasUnfinishedWrites reports whether this node has writes in progress that would end with an unknown outcome if it
// finished handing over its slots now. These are the writes that a leaving member has forwarded or logged.
func (rt *callRouter) hasUnfinishedWrites() bool {
	return rt.configuration.Members[rt.self].Leaving &&
		slices.ContainsFunc(rt.waiting.timers.Items(), func(c *call) bool { return c.op.Writes() && !c.isImport() })
}
