package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A plain PUT or DELETE of a counter to which commands have added gets the verdict apply.NeedsQuorum. It then runs as a
// command while there is a quorum, and otherwise stays plain (§25).

// canPromoteReset reports whether the reset c can run as a command now.
func (px *plainExecutor) canPromoteReset(c *call) bool {
	isSame := func(r returnedReset) bool {
		return r.forwarder == c.forwarder && r.origin == c.origin && px.mono < r.until
	}
	wasRejected := c.reset != resetPlain || slices.ContainsFunc(px.responder.returnedResets, isSame)
	return !wasRejected && !px.stopRequested && px.obstacles.obstacle(c) == ""
}

// demoteCounterReset runs a promoted reset as a plain write if the log has rejected it, and reports whether it did. A
// late one returns to its sender first, which may have retried it elsewhere.
func (rp *responder) demoteCounterReset(c *call, status Status) bool {
	if status != wire.StatusNoMajority && status != wire.StatusBusy {
		return false
	}
	c.reset = resetDemoted
	c.mode = apply.Plain
	c.discardResult()
	if !rp.isNew(c) {
		rp.waiting.dropForwards(c)
	}
	if c.sent == 0 || !rp.wasInFlightTooLong(c.sent) {
		rp.reroute(c)
		return true
	}
	rp.returnedResets = slices.DeleteFunc(rp.returnedResets, func(r returnedReset) bool { return r.until <= rp.mono })
	rp.returnedResets = append(rp.returnedResets, returnedReset{c.forwarder, c.origin, rp.mono + rp.config.ForwardTimeout})
	rp.probe(ProbeForwardLate)
	rp.returnToForwarder(c)
	return true
}

// resetMode specifies how a plain PUT or DELETE of a counter is executed.
type resetMode uint8

const (
	resetPlain resetMode = iota
	resetPromoted
	resetDemoted
)

// returnedReset identifies a reset that the log rejected after so long that it was late. If its sender forwards it
// again before until, it runs as a plain write at once.
type returnedReset struct {
	forwarder view.IncarnationID
	origin    uint64
	until     time.Duration
}
