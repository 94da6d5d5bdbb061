package core

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A node whose disk is full or hangs is read-only (§3). It serves reads, sends heartbeats and forwards writes, for
// which it reserves counters a million at a time. It catches up afterwards, as after any gap. It takes no part in the
// configuration log, so the others elect another leader.

// checkDisk makes this node read-only while its disk is full or hangs. A change triggers a heartbeat at once.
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
		m.transfers.abortAll() // their data could not be persisted
	}
}

// needsDisk reports whether a message is useless to a read-only node, because it could only change durable state.
// Such a message is dropped, as the network may drop any message.
func (m *Machine) needsDisk(body wire.Body) bool {
	switch body.(type) {
	case *wire.Heartbeat, *wire.Pull, *wire.Forward, *wire.Reply, *wire.Notice, *wire.Release, *wire.NotUnderstood:
		return false
	case *wire.Hello:
		return m.newborn // the response would name an incarnation that is not persisted
	default:
		return true
	}
}

// needsMemory reports whether a message carries values. Deletions do not count, since they replace values.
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

// noteDropped treats a dropped message as evidence that its sender is up. It still responds to a request for a
// durability report, which needs no record.
func (m *Machine) noteDropped(message *wire.Message) {
	if m.configuration == nil || message.Cluster != m.configuration.Cluster || message.To != m.identity.Life {
		return
	}
	if from := m.configuration.MemberOf(message.From); from >= 0 && from != m.self {
		m.heard(from)
		if report, ok := message.Body.(*wire.DurabilityReport); ok && report.Asked {
			m.collector.sendReport(from, false)
		}
	}
}

// noteFull records whether a member's disk is full.
func (m *Machine) noteFull(from int, full bool) {
	p := &m.peers[from]
	if full == p.full {
		return
	}
	p.full = full
	if full {
		m.log("%s; sending writes to other replicas until it recovers", m.describeFull(from))
	} else {
		m.log("%s has free disk space again", m.addressOf(from))
	}
}

// forwardFull routes a write at a read-only node to another owner. If that owner replies that the key has moved, the
// write is rejected: finding the new owner takes a newer configuration, which this node cannot persist.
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

// refuseFull rejects a local client's write that no owner can persist. member is the full node to name in the
// message.
func (m *Machine) refuseFull(c *call, member int) {
	m.probe(ProbeFullRefused)
	m.answer(c, result{status: wire.StatusFull, reason: m.describeFull(member) + "; nothing was written. Writes go on by themselves once there is room"})
}

// refuseValue rejects a PUT because memory is short.
func (m *Machine) refuseValue(c *call) {
	reason := m.describeFull(m.self) + "; nothing was written. Reading and deleting go on: delete keys, or give the nodes of the shard more memory"
	if address, why := m.collector.delay(); address != "" {
		reason += fmt.Sprintf(". Deleted keys take memory, too, as long as %s %s", address, why)
	}
	m.answer(c, result{status: wire.StatusFull, reason: reason})
}

// describeFull returns a message that a member's disk is full or hangs. Only for this node can the cause be memory. A
// node without a cluster always describes itself.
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

// describeFullMembers describes all members with a full disk. It returns "" if there are none.
func (pl *placement) describeFullMembers() string {
	var full []string
	for i := range pl.configuration.Members {
		if pl.isFull(i) {
			full = append(full, pl.describeFull(i))
		}
	}
	return strings.Join(full, ". ")
}

// diskWatch detects a disk that has stopped making progress.
type diskWatch struct {
	durable Position      // the last durable position seen
	since   time.Duration // time of the last progress, or when the work began; zero if idle
}

// hangs reports whether records are pending and none has become durable within timeout. Responses that already wait
// for the disk keep waiting; new writes are better served by other nodes.
func (d *diskWatch) hangs(position, durable Position, now, timeout time.Duration) bool {
	if durable > d.durable || d.since == 0 {
		d.durable, d.since = durable, now
	}
	if durable >= position {
		d.since = 0
	}
	return d.since != 0 && now-d.since >= timeout
}
