package core

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A node whose disk is full, or hangs, is read-only. It answers reads, sends heartbeats, and forwards writes, for
// which it reserves numbers once in a million. What it misses meanwhile reaches it afterwards, as after any gap.
// It takes no part in the configuration log: the others elect another leader.

// checkDisk makes this node read-only while its disk is full, or hangs. The others are told at once.
func (m *Machine) checkDisk(full bool) {
	m.hangs = m.disk.hangs(m.position, m.durable, m.mono, m.config.SuspectAfter)
	if full = full || m.hangs; full == m.readOnly {
		return
	}
	m.readOnly = full
	m.nextHeartbeat = m.mono
	if m.hangs {
		m.probe(ProbeDiskHangs)
	}
	if full {
		m.probe(ProbeFull)
		m.transfers.abortAll() // there is nowhere to put what they bring
	}
}

// needsDisk tells whether there is no use for a message at a read-only node: all that it could lead to is a
// change of durable state. It is lost then, like any message may be.
func (m *Machine) needsDisk(body wire.Body) bool {
	switch body.(type) {
	case *wire.Heartbeat, *wire.Pull, *wire.Forward, *wire.Reply, *wire.Notice, *wire.Release, *wire.NotUnderstood:
		return false
	case *wire.Hello:
		return m.newborn // the answer would name a life that is not on record
	default:
		return true
	}
}

// needsMemory tells whether a message brings values. A deletion takes the place of a value.
func needsMemory(body wire.Body) bool {
	var versions []store.Version
	switch body := body.(type) {
	case *wire.Batch:
		versions = body.Writes
	case *wire.State:
		versions = body.Versions
	}
	return slices.ContainsFunc(versions, func(v store.Version) bool { return !v.Deleted })
}

// noteDropped takes a message as a sign of life only. What the sender asks of this node's holdings, it is told: that leaves no record.
func (m *Machine) noteDropped(message *wire.Message) {
	if m.configuration == nil || message.Cluster != m.configuration.Cluster || message.To != m.identity.Life {
		return
	}
	if from := m.configuration.MemberOf(message.From); from >= 0 && from != m.self {
		m.heard(from)
		if report, ok := message.Body.(*wire.Holdings); ok && report.Asked {
			m.collector.sendReport(from, false)
		}
	}
}

// noteFull notes what a member says of its disk.
func (m *Machine) noteFull(from int, full bool) {
	p := &m.peers[from]
	if full == p.full {
		return
	}
	p.full = full
	if full {
		m.log("%s: others take the writes meanwhile", m.describeFull(from))
	} else {
		m.log("%s has room on its disk again", m.addressOf(from))
	}
}

// forwardFull is route for a write at a read-only node: to another owner. If that one says that the key has moved, only a newer configuration
// tells where, and there is nowhere to put it.
func (m *Machine) forwardFull(c *call) {
	switch {
	case c.fromMember():
		m.answer(c, result{status: wire.StatusFull})
	case c.epoch > m.configuration.Epoch:
		m.refuseFull(c, m.self)
	default:
		m.forward(c)
	}
}

// refuseFull answers a write of an own client that nobody can write down. member is one who could otherwise.
func (m *Machine) refuseFull(c *call, member int) {
	m.probe(ProbeFullRefused)
	m.answer(c, result{status: wire.StatusFull, reason: m.describeFull(member) + "; nothing was written. Writes go on by themselves once there is room"})
}

// refuseValue answers a PUT for which there is no memory.
func (m *Machine) refuseValue(c *call) {
	reason := m.describeFull(m.self) + "; nothing was written. Reading and deleting go on: delete keys, or give the nodes of the shard more memory"
	if address, why := m.collector.delay(); address != "" {
		reason += fmt.Sprintf(". Deleted keys take memory, too, as long as %s %s", address, why)
	}
	m.answer(c, result{status: wire.StatusFull, reason: reason})
}

// describeFull says whose disk is full, or memory, which only the own node is known by. A node without a store has no other
// member to speak of.
func (pl *placement) describeFull(member int) string {
	address, what, state := pl.config.Address, "disk", "is full"
	if pl.configuration != nil {
		address = pl.addressOf(member)
	}
	switch {
	case address != pl.config.Address:
		state = "is full, or hangs"
	case !pl.readOnly:
		what = "memory"
	case pl.hangs:
		state = "hangs"
	}
	return fmt.Sprintf("The %s of %s %s", what, address, state)
}

// describeFullMembers names the members that have no room, "" if all have.
func (pl *placement) describeFullMembers() string {
	var full []string
	for i := range pl.configuration.Members {
		if pl.isFull(i) {
			full = append(full, pl.describeFull(i))
		}
	}
	return strings.Join(full, ". ")
}

// diskWatch is how the disk gets on with what it was given.
type diskWatch struct {
	durable Position      // the last time
	since   time.Duration // when it last made something durable, or got something to do; zero: nothing is to be done
}

// hangs tells whether nothing has become durable for a while, although something is to. Answers that wait for the disk wait on; all
// others are better served elsewhere.
func (d *diskWatch) hangs(position, durable Position, now, timeout time.Duration) bool {
	if durable > d.durable || d.since == 0 {
		d.durable, d.since = durable, now
	}
	if durable >= position {
		d.since = 0
	}
	return d.since != 0 && now-d.since >= timeout
}
