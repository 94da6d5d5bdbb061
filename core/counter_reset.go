package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// promoteCounterReset turns c into a command if it is a plain PUT or DELETE of a counter with decided additions, or of
// a key whose expiry time commands pass on, and reports whether it did. Such a value cannot be cut at a timestamp, so
// only the log can order a reset with its updates. Without a quorum the call stays plain; see demoteCounterReset.
func (m *Machine) promoteCounterReset(c *call, current *store.Version) bool {
	if current == nil || len(current.Notes) == 0 || c.reset != resetPlain || c.isImport() || m.stopRequested {
		return false
	}
	decided := current.Metadata().Expires != 0 && !current.Deleted
	if !decided && current.IsCounterOrSet() {
		state := current.State()
		decided = state.Kind() == merge.Counter && state.DecidedAt() != 0
	}
	isSame := func(r returnedReset) bool {
		return r.forwarder == c.forwarder && r.origin == c.origin && m.mono < r.until
	}
	if !decided || m.commands.obstacle(c) != "" || slices.ContainsFunc(m.returnedResets, isSame) {
		return false
	}
	c.reset, c.condition = resetPromoted, Condition{Asked: true, Not: true, Tags: []wire.Tag{{}}} // no value has the zero tag
	m.routeCall(c)
	return true
}

// demoteCounterReset runs a promoted reset as a plain write if the log has rejected it, and reports whether it did. A
// late one returns to its sender first, which may have retried it elsewhere.
func (m *Machine) demoteCounterReset(c *call, status Status) bool {
	if c.reset != resetPromoted || status != wire.StatusNoMajority && status != wire.StatusBusy {
		return false
	}
	c.reset, c.condition = resetDemoted, Condition{}
	c.discardResult()
	if c != &m.current {
		m.waiting.dropForwards(c)
	}
	if c.sent == 0 || !m.wasInFlightTooLong(c.sent) {
		m.routeCall(c)
		return true
	}
	m.returnedResets = slices.DeleteFunc(m.returnedResets, func(r returnedReset) bool { return r.until <= m.mono })
	m.returnedResets = append(m.returnedResets, returnedReset{c.forwarder, c.origin, m.mono + m.config.ForwardTimeout})
	m.probe(ProbeForwardLate)
	m.returnToForwarder(c)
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
