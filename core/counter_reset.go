package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// promoteCounterReset turns c into a command if it is a plain PUT or DELETE of a counter with decided additions, or of
// a key whose expiry time commands pass on, and reports whether it did. Such a value cannot be cut at a timestamp, so
// only the log can order a reset with its updates. Without a quorum the call stays plain; see demoteCounterReset. The
// router routes a promoted call again.
func (px *plainExecutor) promoteCounterReset(c *call, current *store.Version) bool {
	if current == nil || len(current.Notes) == 0 || c.reset != resetPlain || c.isImport() || px.stopRequested {
		return false
	}
	expires := current.Metadata().Expires
	decided := expires != 0 && !expires.EndsMillisecond() && !current.Deleted
	if !decided && current.IsCounterOrSet() {
		state := current.State()
		decided = state.Kind() == merge.Counter && state.DecidedAt() != 0
	}
	isSame := func(r returnedReset) bool {
		return r.forwarder == c.forwarder && r.origin == c.origin && px.mono < r.until
	}
	if !decided || px.obstacles.obstacle(c) != "" || slices.ContainsFunc(px.responder.returnedResets, isSame) {
		return false
	}
	c.reset = resetPromoted
	c.mode = apply.Command
	return true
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
