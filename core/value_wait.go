package core

import (
	"github.com/sequitur-kv/sequitur/core/internal/loader"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A call names the values that it reads before it has any effect. If one is cold, the call waits for the loader, and is
// then routed again from the start. A command waits in its queue instead; see command_loads.go.

// needValues names the versions whose values the current work reads. The work must then pass a gate, such as awaitsValues.
func (rs *replicaState) needValues(versions []store.Version) {
	for i := range versions {
		rs.values.Need(&versions[i])
	}
}

// markUsed records that a client has read the value of key by its name. Such values stay resident, unlike those of scans.
func (rs *replicaState) markUsed(key string) {
	if rs.values.IsActive() {
		rs.store.MarkUsed(key)
	}
}

// awaitsValues reports whether one of the values that were named for c is cold. If so, c now waits or has been rejected,
// and the caller must discard its result.
func (rp *responder) awaitsValues(c *call, class loader.Class) bool {
	if !rp.values.Lacks() {
		return false
	}
	timeout := rp.config.ForwardTimeout
	if c.op.Writes() { // its forwarder should get the rejection, and not report an unknown outcome
		timeout = rp.config.commandTimeout()
	}
	wasLoading := c.state == callLoading
	if rp.stopping || !rp.hasRoomToWait(c, callLoading) {
		rp.values.Discard() // before the rejection, which may start other work
	}
	waiter := rp.suspendCall(c, callLoading, timeout, timeout)
	if waiter == nil {
		return true
	}
	if !wasLoading { // an earlier wait may have taken all its time
		waiter.deadline = min(waiter.maxDeadline, max(waiter.deadline, rp.mono+timeout))
	}
	rp.waiting.reschedule(waiter, waiter.deadline)
	waiter.load = rp.values.Await(waiter.load, class, func() {
		if !rp.rejectIfUnreadable(waiter) {
			rp.reroute(waiter)
		}
	})
	return true
}

// rejectIfUnreadable rejects c if no replica could supply a value that it has waited for, and reports whether it did.
func (rp *responder) rejectIfUnreadable(c *call) bool {
	key, failed := c.load.Unreadable()
	if failed {
		rp.respond(c, rp.unreadableResult(key))
	}
	return failed
}

// rejectForSlowLoad rejects a call whose values have not arrived by its deadline.
func (rp *responder) rejectForSlowLoad(c *call) {
	reason := "The disk of " + rp.config.Address + " did not deliver a value in time; try again later"
	if c.op.Writes() {
		reason += nothingWritten
	}
	rp.respond(c, callResult{status: wire.StatusOverloaded, reason: reason})
}
