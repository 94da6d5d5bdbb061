package health

import (
	"math"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// An impairment measures how badly a member would serve requests and lead a log. That of a slow disk is its level. With
// several problems, the highest counts.
const (
	// Margin is the difference in impairment at which one member is clearly worse than another.
	Margin = 2

	indirect    = Margin         // it reaches a quorum of its shard only through relays
	hangingDisk = 5              // syncs or reads take two heartbeat intervals or more
	slowestDisk = 8              // with the default heartbeat interval, syncs take 8 s or more
	lossy       = 6              // its messages get lost
	shortMemory = lossy + Margin // it rejects writes
)

// reachesMajority reports whether this node has good links to a majority of its shard, and whether it has paths of such
// links.
func (m *Monitor) reachesMajority() (isDirect, isConnected bool) {
	var siblings, direct, connected int
	for i := range m.peers {
		p := &m.peers[i]
		if !p.Sibling {
			continue
		}
		if siblings++; p.hasGoodPath() {
			connected++
		}
		if p.direct() == wire.LinkGood {
			direct++
		}
	}
	return 2*direct > siblings || siblings == 0, 2*connected > siblings || siblings == 0
}

func (p *peer) hasGoodPath() bool { return p.inContact && p.path.quality == wire.LinkGood }

// isBeyondLossyLinks reports whether p is a sibling that is well connected to a majority, but not to this node.
func (p *peer) isBeyondLossyLinks() bool {
	return p.Sibling && p.inContact && p.path.quality == wire.LinkLossy && p.agrees && (p.report == nil || !p.report.Isolated)
}

// updateImpairments rates all members. This node blames itself for bad links only if a sibling does better, since the
// others may simply be down.
func (m *Monitor) updateImpairments(now time.Duration) {
	isDirect, isConnected := m.reachesMajority()
	m.isolated = !isConnected
	m.cutOff = false
	m.least = math.MaxInt
	for i := 0; i < len(m.peers) && m.isolated && !m.cutOff; i++ {
		m.cutOff = m.peers[i].isBeyondLossyLinks()
	}
	for i := range m.peers {
		p := &m.peers[i]
		impairment := 0
		switch {
		case i != m.self:
			if p.report != nil && (p.Neighbor || p.report.Outranked) { // other reports are not kept up to date
				impairment = int(p.report.Impairment)
			}
			// One lucky message does not make a sibling healthy: its report may show that it still is impaired.
			// But a node with bad links of its own does not blame a sibling that is well connected.
			if (!p.hasGoodPath() || p.Sibling && p.owesReport) && !((m.cutOff || !isDirect) && p.isBeyondLossyLinks()) {
				impairment = max(impairment, lossy)
			}
		case m.memoryShort:
			impairment = shortMemory
		case m.cutOff:
			impairment = max(m.diskLevel(), lossy)
		case isConnected && !isDirect:
			impairment = max(m.diskLevel(), indirect)
		default:
			impairment = m.diskLevel()
		}
		if impairment >= Margin != (p.impairment >= Margin) {
			p.changedAt = now
		}
		p.impairment = impairment
		m.least = min(m.least, impairment)
	}
	m.worse = m.IsWorseThanAny(m.self)
}

// Cost rates a peer as the target of a request. Unlike its impairment, it counts a relay, and puts a peer that may not
// get the request behind all that will.
func (m *Monitor) Cost(member int) int {
	switch p := &m.peers[member]; {
	case !p.hasGoodPath():
		return shortMemory + Margin + p.impairment
	case p.path.route != nil:
		return max(p.impairment, indirect)
	default:
		return p.impairment
	}
}

// HasGoodPath reports whether messages to a peer and back are likely to arrive.
func (m *Monitor) HasGoodPath(member int) bool { return m.peers[member].hasGoodPath() }

// IsCutOff reports whether only lossy links connect this node to a majority of its shard that is well connected itself.
// This node may then consider some members of that majority down, although they serve.
func (m *Monitor) IsCutOff() bool { return m.cutOff }

// Impairment returns how badly a member, which may be this node, would serve requests and lead a log. since is the time
// at which it last became impaired or recovered.
func (m *Monitor) Impairment(member int) (impairment int, since time.Duration) {
	return m.peers[member].impairment, m.peers[member].changedAt
}

// IsWorseThanAny reports whether a member, which may be this node, is clearly worse than the least impaired one.
func (m *Monitor) IsWorseThanAny(member int) bool {
	return m.peers[member].impairment >= m.least+Margin
}

// IsWorseThanAnyPeer is IsWorseThanAny for this node.
func (m *Monitor) IsWorseThanAnyPeer() bool { return m.worse }

// HasSlowDisk reports whether the syncs of a member, which may be this node, are clearly slower than a fast disk's.
func (m *Monitor) HasSlowDisk(member int) bool {
	report := m.Report(member)
	return report != nil && (m.peers[member].Neighbor || member == m.self || report.Outranked) && report.SyncLatency >= m.config.latencyOf(Margin)
}

// HasHangingDisk reports whether the disk of a member is so slow that a state transfer from it may time out.
func (m *Monitor) HasHangingDisk(member int) bool {
	return m.HasSlowDisk(member) && m.Report(member).SyncLatency >= m.config.latencyOf(hangingDisk)
}

// IsShortOfMemory reports whether a member, which may be this node, rejects writes for lack of memory. The slowest
// disks have the same impairment, and are not taken for that.
func (m *Monitor) IsShortOfMemory(member int) bool {
	report := m.Report(member)
	return report != nil && report.Impairment == shortMemory && report.SyncLatency < m.config.latencyOf(slowestDisk)
}
