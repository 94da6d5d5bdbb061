package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A node that has restarted may lack writes that others made meanwhile, and what it writes could be dated before them: if a
// clock was ahead, by any time. And its disk may have lied: the last of its own writes may be with one other node alone, and its next
// one would have the same name. So it asks all what they hold, and its first writes wait until it has that; not for long, as it may be
// alone. Nor do others count on it before.

// beginCatchUp begins to get what was written while this node did not run. Writes wait for that until a time.
func (m *Machine) beginCatchUp(by time.Duration) {
	m.lagging, m.catchUpBy = len(m.sources) > 0, by
	if m.serving != nil {
		slot, _ := m.serving.Slots.First()
		m.transfers.pull(causal.Dot{}, slot, -1)
	}
	m.pollSiblings()
}

// pollSiblings asks the siblings that have not said what they hold.
func (m *Machine) pollSiblings() {
	for i := range m.sources {
		if p := &m.peers[m.sources[i].member]; m.lagging && !p.hasFreshReport() && p.release != release.V010 {
			m.collector.sendReport(m.sources[i].member, true)
		}
	}
}

// endCatchUp finds out whether this node lacks nothing any more that others have, as far as they are up. An earlier release
// tells it by heartbeats only.
func (m *Machine) endCatchUp() {
	if !m.lagging || m.configuration == nil {
		return
	}
	for i := range m.sources {
		p := &m.peers[m.sources[i].member]
		peerHas := p.have
		switch {
		case !m.detector.Up(m.sources[i].member):
			continue
		case p.hasFreshReport():
			peerHas = p.report.Have
		case p.release != release.V010:
			return
		}
		if _, _, lacks := m.missingOf(peerHas); lacks || peerHas == nil {
			return
		}
	}
	m.lagging = false
}

// acceptsWrites tells whether writes, and listings, need not wait: for what was missed, for others to confirm the time, or for clients that are
// gone.
func (m *Machine) acceptsWrites() bool { return m.mono >= m.acceptsWritesAt() }

// acceptsWritesAt is when they do not wait any more; zero: they need not.
func (m *Machine) acceptsWritesAt() time.Duration {
	by := m.awakeAt
	if m.lagging {
		by = max(by, m.catchUpBy)
	}
	if m.configuration != nil && !m.clocks.confirmed {
		by = max(by, m.clocks.waitUntil)
	}
	return by
}

// postpone lets a call wait until this node accepts writes, and looks at it again after next.
func (m *Machine) postpone(c *call, next time.Duration) {
	if c = m.suspend(c, callParked, m.config.DependencyWait, next); c == nil {
		return
	}
	m.postponed = m.postponed || !m.acceptsWrites()
	m.waiting.park(c, causal.Dot{})
	m.replyWaiting(c)
}

// resume runs the calls that waited, once this node accepts writes.
func (m *Machine) resume() {
	if m.postponed && m.acceptsWrites() && m.configuration != nil {
		m.postponed = false
		m.reroute()
	}
}

// A node is ready when the next one may be stopped: it holds its share of the copies, and it has its votes.

// Unready says why others may not count on this node yet, "" if they may.
func (m *Machine) Unready() string {
	if obstacle := m.Obstacle(); obstacle != "" {
		return obstacle
	}
	switch {
	case m.isLearning():
		return "This node copies its shard from others"
	case m.hangs:
		return m.describeFull(m.self)
	case !m.clocks.confirmed:
		return "This node compares its clock with those of others"
	case m.lagging:
		return "This node gets what was written while it was away"
	case !m.raft.hasVote():
		return "This node has no vote yet in changes of members and shards"
	case !m.inQuorum:
		return "This node takes no part yet in conditional writes"
	}
	return ""
}

// updateInQuorum finds out whether the shard of this node can decide on conditional writes without one of its other owners: this node may
// vote, and the members know that it is back. It does not wait for members that are down, or run an earlier release.
func (m *Machine) updateInQuorum() {
	if m.inQuorum || m.configuration == nil || m.lagging || !m.clocks.confirmed || m.isLearning() {
		return
	}
	for _, i := range m.others {
		if m.available(i) && !m.peers[i].knowsUs && m.mono-m.clocks.unconfirmedAt < m.config.SuspectAfter {
			return
		}
	}
	m.inQuorum = !m.lease.isSyncing()
}

// isLearning tells whether this node copies the shard that it is to serve in the layout of now.
func (m *Machine) isLearning() bool {
	return slices.ContainsFunc(m.own, func(a *view.Assignment) bool { return a.Stage == view.Learning && !a.Target })
}
