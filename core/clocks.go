package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The time of a write, and the end of a key that expires, cannot be taken back. So no node goes by its own clock alone: if that is
// far from those of most members it goes by theirs, and it does not follow a jump before they confirm it.

const (
	// farOff is by how much clocks may differ before one of them is wrong.
	farOff = 10 * time.Second
	// noticeEvery is how many heartbeat intervals lie between two notices to the others, when all is well.
	noticeEvery = 16
)

// clocks is what a node knows of the wall clocks of the members. They are told by what is to be added to its monotonic
// clock, in milliseconds: that one does not jump.
type clocks struct {
	own    int64 // the wall clock of this node
	store  int64 // what it goes by: where half of the clocks say one thing and half another, the earlier one
	begun  bool
	sure   bool          // nobody who could has anything against this time
	doubts time.Duration // since when it is not sure, or the own clock jumped last
	by     time.Duration // until when writes wait for it to be sure
	told   bool          // the operator knows that the own clock is wrong
	next   time.Duration // when the others get the next notice
	spare  []int64
}

func apart(a, b int64) bool { return max(a-b, b-a) >= farOff.Milliseconds() }

// tellTime sets the time that this Step goes by. The own clock is followed as long as it runs evenly; others have to confirm a
// jump, if there are any who can.
func (m *Machine) tellTime(wall int64) {
	c, before := &m.clocks, m.clocks.own
	c.own = wall - m.mono.Milliseconds()
	if !c.begun || c.isWrong() && !m.clocksAreKnown() {
		c.store, c.begun = c.own, true
	}
	m.follow()
	if c.isWrong() && apart(c.own, before) {
		c.doubts, c.next, m.nextBeat = m.mono, m.mono, m.mono // it has just jumped: others know how that is to be taken
	}
}

// follow has the time be that of the own clock, where it is near it, from now on.
func (m *Machine) follow() {
	c := &m.clocks
	if !apart(c.own, c.store) {
		c.store = c.own
	}
	m.wall = c.store + m.mono.Milliseconds()
}

// isWrong tells whether the own clock is not gone by.
func (c *clocks) isWrong() bool { return c.store != c.own }

// clocksAreKnown tells whether another member has told its time.
func (m *Machine) clocksAreKnown() bool {
	return m.configuration != nil && slices.ContainsFunc(m.peers, func(p peer) bool { return p.noticed })
}

// doubtClock has this node ask the others for the time, and not be sure of its own until they have answered.
func (m *Machine) doubtClock() {
	m.clocks.sure, m.clocks.doubts, m.clocks.next = len(m.configuration.Members) == 1, m.mono, m.mono
	m.clocks.by = m.mono + m.config.HeartbeatInterval
}

// compareClocks finds the time of most members that are up.
func (m *Machine) compareClocks() {
	c := &m.clocks
	known, absent := append(c.spare[:0], c.own), 0
	for _, i := range m.others {
		switch p := &m.peers[i]; {
		case !m.detector.Up(i):
		case p.noticed:
			known = append(known, p.clock)
		default:
			absent++
		}
	}
	c.spare = known
	if others := known[1:]; !c.sure && len(others) > 0 { // too early a time can be mended, too late a one cannot
		slices.Sort(others)
		c.store = min(c.store, others[(len(others)-1)/2])
		m.follow()
	}
	slices.Sort(known)
	earlier, later := known[(len(known)-1)/2], known[len(known)/2]
	if open := absent >= len(known) || absent > 0 && apart(earlier, later); open && m.mono-c.doubts < m.config.SuspectAfter {
		return // later it is decided without them: they may run an earlier release, which tells no time
	}
	c.sure, c.store = true, earlier
	m.follow()
}

// tellNotices tells the others what they are to know of this node now and then, and asks them for the time if that here is in doubt.
func (m *Machine) tellNotices() {
	c := &m.clocks
	if !c.sure {
		m.compareClocks()
	}
	m.watchOwnClock()
	if m.mono < c.next && !m.stopping {
		return
	}
	doubtful := !c.sure || c.isWrong()
	c.next = m.mono + noticeEvery*m.config.HeartbeatInterval
	if doubtful {
		c.next = m.mono
	}
	for _, i := range m.others {
		m.tellNotice(i, m.peers[i].stampAt(m.mono), doubtful || m.stopping || !m.peers[i].noticed)
	}
}

// watchOwnClock tells the operator, once, that the clock of this node is wrong.
func (m *Machine) watchOwnClock() {
	c, told := &m.clocks, m.clocks.told
	if c.told = c.isWrong(); !c.told || told {
		return
	}
	off, which := time.Duration(c.own-c.store)*time.Millisecond, "ahead of"
	if off < 0 {
		off, which = -off, "behind"
	}
	m.probe(ProbeClockOff)
	m.alarm("The clock of %s is %v %s those of other nodes. Set it right; until then the store goes by what most nodes say",
		m.founder.Address, span(off), which)
}

// tellNotice tells a member, for whom it is some time now, what it is to know of this node. Its own clock is told as it is: the others
// count it like theirs.
func (m *Machine) tellNotice(member int, now wire.Stamp, asks bool) {
	m.send(member, 0, &wire.Notice{
		Wall: uint64(max(0, m.clocks.own+m.mono.Milliseconds())), Stamp: m.stamp(), Sent: now, Asked: asks, Stopping: m.stopping,
		Parted: m.peers[member].stopping && !m.needs(member),
	})
}

// receiveNotice takes what a member says of itself. What time it is there is known only if the notice was not long under way.
func (m *Machine) receiveNotice(from int, n *wire.Notice) {
	p := &m.peers[from]
	if p.isOfStoppedProcess(n) {
		return
	}
	wasStopping := p.stopping
	overtaken := !p.takeNotice(n)
	if p.stopping && !wasStopping {
		p.stopsAt = m.mono
		m.raft.Succeed(consensus.ID(m.lifeOf(from)))
	}
	p.knows = p.knows || m.isOfThisBoot(n.Sent)
	if n.Asked {
		m.tellNotice(from, n.Stamp, !p.noticed && p.asksBack(m.mono, m.config.HeartbeatInterval))
	}
	if overtaken || n.Sent == 0 || m.isOld(n.Sent) {
		return
	}
	p.takeTime(n, m.mono)
	m.compareClocks()
}
