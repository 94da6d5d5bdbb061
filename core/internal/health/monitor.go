package health

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const never = time.Duration(math.MaxInt64)

// Config holds the timeouts of a node.
type Config struct {
	HeartbeatInterval time.Duration
	SuspectAfter      time.Duration
}

// Member describes a member of the cluster.
type Member struct {
	Life     view.IncarnationID // zero if it has not joined
	Neighbor bool               // it exchanges regular heartbeats with this node
	Sibling  bool               // it serves the same shard as this node, or is this node
}

// Monitor is one node's knowledge of the health of the members, which it identifies by their index in the
// configuration. Create one with New. Its methods that take a time record inputs, and Update draws the conclusions.
type Monitor struct {
	config Config
	self   int
	peers  []peer // by member; includes this node

	disk          disk
	reads         disk // its positions are the ids of reads
	siblingSlowed bool // a sibling has begun to report a slow disk, and this node has not written since
	memoryShort   bool
	lowDisk       bool
	stalled       bool
	isolated      bool         // no paths of good links lead to a majority of its shard
	cutOff        bool         // see IsCutOff
	worse         bool         // see IsWorseThanAnyPeer
	report        *wire.Health // of this node; nil if nothing is wrong
	least         int          // the lowest impairment of any member

	due   time.Duration // no link changes its quality before this time
	stale bool          // the conclusions must be drawn again
	// reviewAt holds, by member, when its link or its contact changes unless a message arrives. It is zero if that must
	// be computed again, so each method that changes the underlying times resets it.
	reviewAt []time.Duration

	// Buffers that are reused between updates.
	relays   []int
	badLinks []wire.Link
}

// peer is the knowledge of one member.
type peer struct {
	Member
	in       inbound
	stopping bool

	// It is in contact while its messages arrive, by any route.
	inContact bool
	heardAt   time.Duration
	since     time.Duration // start of that contact, or of this node's attention

	owesReport bool // it has sent none since it was last out of contact

	report *wire.Health       // from its last heartbeat in this contact, or nil
	links  []wire.LinkQuality // by member: the worse direction of each link in report; empty if all are good
	out    wire.LinkQuality   // of the link from this node, according to report
	agrees bool               // its last report, even of an earlier contact, lists its link to this node; so it has not just died
	deaf   bool               // out is silent, although it should have heard this node by now

	wayBack      *wire.Route // the reverse of a route that it uses, and that this node cannot find itself
	wayBackUntil time.Duration
	path         path
	through      *wire.Route // the last route that ended with this member as a relay
	impairment   int
	changedAt    time.Duration // when impairment last crossed Margin, or the member restarted
}

// New returns a monitor that presumes that all members are healthy. It keeps the measurements and reports of old, which
// may be nil.
func New(config Config, now time.Duration, members []Member, self int, old *Monitor) *Monitor {
	m := &Monitor{config: config, self: self, peers: make([]peer, len(members)), stale: true, reviewAt: make([]time.Duration, len(members))}
	for i, member := range members {
		p := &m.peers[i]
		*p = peer{in: inbound{heardAt: now, beatAt: now}, inContact: true, heardAt: now, since: now, changedAt: now}
		if was := old.find(member.Life); was >= 0 {
			*p = old.peers[was]
			if member.Neighbor && !p.Neighbor {
				p.in.beatAt = max(p.in.beatAt, now)
			}
		}
		p.Member = member
		p.links = nil
		p.wayBack = nil // its relays may have left
	}
	for i := range m.peers {
		m.index(&m.peers[i])
	}
	if old != nil {
		m.disk = old.disk
		m.memoryShort = old.memoryShort
		m.lowDisk = old.lowDisk
		m.stalled = old.stalled
		m.report = old.report
		m.reads = old.reads
	}
	return m
}

func (m *Monitor) find(life view.IncarnationID) int {
	if m == nil || life == 0 {
		return -1
	}
	for i := range m.peers {
		if m.peers[i].Life == life {
			return i
		}
	}
	return -1
}

// index derives the qualities of a member's links from its report.
func (m *Monitor) index(p *peer) {
	if p.links, p.out = p.links[:0], wire.LinkGood; p.report == nil {
		return
	}
	for _, l := range p.report.Links {
		other := m.find(l.Peer)
		if other == m.self {
			p.out = l.In
		} else if other >= 0 && p.Neighbor {
			if len(p.links) == 0 {
				p.links = append(p.links, make([]wire.LinkQuality, len(m.peers))...)
			}
			p.links[other] = max(l.In, l.Out)
		}
	}
}

// Hear records a message from a member, which came directly if route is nil. A direct heartbeat measures the link, and
// so does the response of a member that is not a neighbor.
func (m *Monitor) Hear(now time.Duration, member int, route *wire.Route, isHeartbeat bool) {
	p := &m.peers[member]
	if p.heardAt, m.reviewAt[member] = now, 0; !p.inContact {
		p.inContact, p.since, m.stale = true, now, true
	}
	if route != nil {
		m.learnWayBack(now, p, route)
	} else {
		if p.in.hear(&m.config, now, isHeartbeat); !p.Neighbor {
			m.Presume(now, member)
		} else if isHeartbeat {
			m.due = now // so that the next Update moves it, which saves a wake-up
		}
		m.stale = m.stale || p.in.quality == wire.LinkSilent || isHeartbeat && p.in.quality != wire.LinkGood
	}
}

// Presume records that no response of a member is outstanding until the next heartbeat interval. Call it in each
// interval in which a member that is not a neighbor gets no ping.
func (m *Monitor) Presume(now time.Duration, member int) {
	p := &m.peers[member]
	p.heardAt, p.in.heardAt, p.in.beatAt = now, now, now+m.config.HeartbeatInterval
	m.reviewAt[member] = 0
}

// SetReport records the report in a member's newest heartbeat, which may be nil.
func (m *Monitor) SetReport(now time.Duration, member int, report *wire.Health) {
	p := &m.peers[member]
	if p.owesReport {
		p.owesReport, m.stale = false, true
	}
	if !isSameReport(p.report, report) {
		wasSlow := m.HasSlowDisk(member)
		p.report, m.stale = report, true
		if m.index(p); p.Sibling && !wasSlow && m.HasSlowDisk(member) {
			m.siblingSlowed = true
		}
	}
	p.agrees = report != nil && slices.ContainsFunc(report.Links, func(l wire.Link) bool { return l.Peer == m.peers[m.self].Life })
	// After a restart, a pause or a partition, the member needs some time to hear this node.
	deaf := p.out == wire.LinkSilent && (p.deaf || now-p.since >= m.config.SuspectAfter)
	p.deaf, m.stale = deaf, m.stale || deaf != p.deaf
}

func isSameReport(a, b *wire.Health) bool {
	if a == nil || b == nil || a == b {
		return a == b
	}
	return a.Impairment == b.Impairment && a.Outranked == b.Outranked && a.Isolated == b.Isolated && a.LowDisk == b.LowDisk &&
		a.Stalled == b.Stalled && a.SyncLatency == b.SyncLatency && slices.Equal(a.Links, b.Links)
}

// SetStopping records whether a member is shutting down, and so must relay no messages.
func (m *Monitor) SetStopping(member int, stopping bool) {
	m.peers[member].stopping, m.stale = stopping, m.stale || stopping != m.peers[member].stopping
}

// Restarted records that a member has started a new process. That explains any gap in its heartbeats.
func (m *Monitor) Restarted(now time.Duration, member int) {
	p := &m.peers[member]
	p.in.gaps, p.in.gapUntil, p.in.lossyUntil, p.in.beatAt = 0, 0, 0, max(p.in.beatAt, now)
	p.changedAt = now
	m.stale = true
	m.reviewAt[member] = 0
}

// Resume restarts all measurements, because this node was paused.
func (m *Monitor) Resume(now time.Duration) {
	m.disk.writtenAt = now
	m.reads.writtenAt = now
	clear(m.reviewAt)
	for i := range m.peers {
		p := &m.peers[i]
		p.since = now
		if p.inContact {
			p.heardAt = now
		}
		if p.in.quality != wire.LinkSilent {
			p.in.heardAt = now
			p.in.beatAt = max(p.in.beatAt, now)
		}
	}
}

// Measure records the state of this node's disk and memory at the start of a step.
func (m *Monitor) Measure(now time.Duration, durable uint64, memoryShort bool) {
	level := m.disk.level
	m.disk.update(&m.config, now, durable)
	m.memoryShort, m.stale = memoryShort, m.stale || level != m.disk.level || memoryShort != m.memoryShort
}

// SetLowDisk records whether this node's disk is low on space. That is only reported: the node must also count it as
// short memory.
func (m *Monitor) SetLowDisk(low bool) { m.lowDisk, m.stale = low, m.stale || low != m.lowDisk }

// SetStalled is like SetLowDisk, for wire.Health.Stalled.
func (m *Monitor) SetStalled(stalled bool) {
	m.stalled, m.stale = stalled, m.stale || stalled != m.stalled
}

// Wrote records the positions of this node's write-ahead log at the end of a step.
func (m *Monitor) Wrote(now time.Duration, position, durable uint64) {
	if m.disk.position == 0 && position > durable {
		m.disk.position, m.disk.writtenAt = position, now
	}
	m.siblingSlowed = m.siblingSlowed && position <= durable
}

// TimeReads records the id of the latest read from this node's disk, and the id up to which all have ended. It must be
// called at the end of each step, or never.
func (m *Monitor) TimeReads(now time.Duration, started, ended uint64) {
	level := m.reads.level
	m.reads.update(&m.config, now, ended)
	if level != m.reads.level {
		m.stale = true
		m.due = now
	}
	if m.reads.position == 0 && started > ended {
		m.reads.position = started
		m.reads.writtenAt = now
	}
}

func (m *Monitor) diskLevel() int { return max(m.disk.level, m.reads.level) }

// NeedsWrite reports whether this node should write a record, to learn how slow its idle disk is before a client's
// write depends on it. That is urgent if the disk was slow, or if a sibling's has just become slow: the cause may be a
// common one.
func (m *Monitor) NeedsWrite(now time.Duration) bool {
	d := &m.disk
	return d.position == 0 && (now-d.writtenAt >= 2*m.config.SuspectAfter || m.siblingSlowed || d.excess > 0 && d.excessLevel >= Margin ||
		d.level >= Margin && d.latest >= Margin && now-d.confirmedAt >= m.config.SuspectAfter)
}

// NextWakeTime returns the time at which Measure and Update must be called, or latest if that is earlier.
func (m *Monitor) NextWakeTime(latest time.Duration) time.Duration {
	return min(latest, m.due, m.disk.nextRise(&m.config), m.reads.nextRise(&m.config))
}

// Update draws the conclusions from the inputs so far, and reports whether any may have changed.
func (m *Monitor) Update(now time.Duration) (changed bool) {
	return (now >= m.due || m.stale) && m.update(now)
}

func (m *Monitor) update(now time.Duration) (changed bool) {
	m.due = never
	for i, at := range m.reviewAt {
		if now >= at || at == 0 {
			at = m.review(now, i)
		}
		m.due = min(m.due, at)
	}
	if changed, m.stale = m.stale, false; changed {
		m.findRoutes()
		m.updateImpairments(now)
		m.updateReport()
	}
	return changed
}

// review judges the link and the contact of a member, and returns the time at which either changes next.
func (m *Monitor) review(now time.Duration, member int) (next time.Duration) {
	p := &m.peers[member]
	if member == m.self || p.Life == 0 {
		m.reviewAt[member] = never
		return never
	}
	if p.wayBack != nil && now >= p.wayBackUntil {
		p.wayBack, m.stale = nil, true
	}
	before := p.in.quality
	next = p.in.update(&m.config, now)
	m.stale = m.stale || p.in.quality != before
	switch lostAt := p.heardAt + m.config.SuspectAfter + 1; {
	case !p.inContact:
	case now < lostAt:
		next = min(next, lostAt)
	default:
		p.inContact, p.report, p.owesReport, p.deaf, m.stale = false, nil, true, false, true
		m.index(p)
	}
	if m.reviewAt[member] = next; p.wayBack != nil || !p.in.inGap && p.in.quality == wire.LinkSilent {
		m.reviewAt[member] = 0 // the end of the way back and the start of the gap need no wake-up
	}
	return next
}

// Check returns an error if a cached time or conclusion is out of date. It is meant for tests.
func (m *Monitor) Check(now time.Duration) error {
	for i, at := range m.reviewAt {
		p := m.peers[i]
		if at <= now || at == 0 || i == m.self || p.Life == 0 {
			continue
		}
		next := p.in.update(&m.config, now)
		if p.inContact {
			next = min(next, p.heardAt+m.config.SuspectAfter+1)
		}
		if at != next {
			return fmt.Errorf("the link from member %d is next reviewed at %v, want %v", i, at, next)
		}
	}
	if m.worse != m.IsWorseThanAny(m.self) {
		return errors.New("the cached comparison of this node with its peers is stale")
	}
	return nil
}

func (m *Monitor) updateReport() {
	own := m.peers[m.self].impairment
	r := wire.Health{
		Links:       m.badLinks[:0],
		SyncLatency: m.config.latencyOf(m.diskLevel()),
		Impairment:  uint8(own),
		Isolated:    m.isolated,
		LowDisk:     m.lowDisk,
		Stalled:     m.stalled,
	}
	for i := range m.peers {
		p := &m.peers[i]
		r.Outranked = r.Outranked || p.Sibling && p.impairment+Margin <= own
		if p.direct() != wire.LinkGood {
			r.Links = append(r.Links, wire.Link{Peer: p.Life, In: p.in.quality, Out: p.out})
		}
	}
	m.badLinks = r.Links
	if r.Impairment == 0 && len(r.Links) == 0 {
		m.report = nil
	} else if !isSameReport(&r, m.report) {
		r.Links = append([]wire.Link(nil), r.Links...)
		m.report = new(r)
	}
}

// Report returns the latest report of a member, which may be this node, or nil if it has nothing to report. The result
// is immutable. For this node, it stays the same pointer until its content changes.
func (m *Monitor) Report(member int) *wire.Health {
	if member == m.self {
		return m.report
	}
	return m.peers[member].report
}

// Link returns the quality of the direct link from a member, and of the one to it.
func (m *Monitor) Link(member int) (in, out wire.LinkQuality) {
	return m.peers[member].in.quality, m.peers[member].out
}

// Route returns the members that should relay messages to a member, or nil if they should be sent directly.
func (m *Monitor) Route(member int) *wire.Route { return m.peers[member].path.route }

// HasPath reports whether this node knows a way to a member and back.
func (m *Monitor) HasPath(member int) bool { return m.peers[member].path.quality != wire.LinkSilent }

// IsInContact reports whether messages of a member arrive, by any route.
func (m *Monitor) IsInContact(member int) bool { return m.peers[member].inContact }

// IsDeaf reports whether a member has reported that it does not hear this node, and no relay can reach it either.
func (m *Monitor) IsDeaf(member int) bool {
	return m.peers[member].deaf && m.peers[member].path.quality == wire.LinkSilent
}
