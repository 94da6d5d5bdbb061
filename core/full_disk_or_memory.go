package core

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A node whose disk is full or hangs is read-only (§3). It serves reads, sends heartbeats and forwards writes. To write
// as little as possible, it reserves the numbers of forwarded requests a million at a time. Once the disk recovers, it
// fetches the writes that it missed. It takes no part in the configuration log, so the others elect another leader.

// updateReadOnlyState makes this node read-only while its disk is full or hangs. A change triggers a heartbeat at once.
func (m *Machine) updateReadOnlyState(full bool) {
	m.diskHangs = m.disk.detectHang(m.position, m.durable, m.mono, m.config.SuspectAfter)
	if full = full || m.diskHangs; full == m.readOnly {
		return
	}
	m.readOnly, m.confirmer.recheck = full, true
	m.nextHeartbeat = m.mono
	if m.diskHangs {
		m.probe(ProbeDiskHangs)
	}
	if full {
		m.probe(ProbeFull)
		m.transfers.abortAll() // their data could not be persisted
	}
}

// needsWritableDisk reports whether a message is useless to a read-only node, because it could only change durable
// state. Such a message is dropped, as the network may drop any message.
func (m *Machine) needsWritableDisk(body wire.Body) bool {
	switch body.(type) {
	case *wire.Heartbeat, *wire.HealthChange, *wire.Ping, *wire.Pull, *wire.Forward, *wire.Reply, *wire.Notice, *wire.Release, *wire.Absences:
		return false
	case *wire.Checksums: // the response changes nothing
		return false
	case *wire.Hello:
		return m.incarnationUnsaved // the response would name an incarnation that is not persisted
	default:
		return true
	}
}

// carriesValues reports whether a message contains client values, which would take more memory to store. Deletions do
// not count, since they replace values.
func (m *Machine) carriesValues(body wire.Body) bool {
	var versions []store.Version
	switch body := body.(type) {
	case *wire.Batch:
		versions = body.Writes
	case *wire.State:
		versions = body.Versions
	case *wire.Mismatches:
		versions = body.Versions
	case *wire.LogAppend:
		// A deletion comes with system keys, such as its idempotency record. Dropping it would block the shard's log, as
		// would dropping the renewal of a lease or a removal from a set.
		return body.Entry != nil && slices.ContainsFunc(body.Entry.Versions, func(v store.Version) bool {
			old, _ := m.store.Lookup(v.Key)
			return !v.Deleted && !shard.IsSystemKey(v.Key) && (old == nil || len(v.Value) > len(old.Value))
		})
	}
	return slices.ContainsFunc(versions, func(v store.Version) bool { return !v.Deleted })
}

// handleDroppedMessage handles a message that this node drops for lack of disk space or memory. The message still shows
// that its sender is up. A request for a durability report still gets a response, which needs no disk write.
func (m *Machine) handleDroppedMessage(message *wire.Message) {
	if m.configuration == nil || message.Cluster != m.configuration.Cluster || message.To != m.identity.Life {
		return
	}
	if from := m.configuration.MemberOf(message.From); from >= 0 && from != m.self {
		m.markHeardFrom(from, message)
		if report, ok := message.Body.(*wire.DurabilityReport); ok && report.Asked {
			m.collector.respondToReport(from, report)
		}
	}
}

// setPeerDiskFull records whether a member's disk is full.
func (m *Machine) setPeerDiskFull(from int, full bool) {
	p := &m.peers[from]
	if full == p.diskFull {
		return
	}
	p.diskFull, m.confirmer.recheck = full, true
	if full {
		m.log("%s; sending writes to other replicas until it recovers", m.describeOutOfSpace(from))
	} else {
		m.log("%s has free disk space again", m.addressOf(from))
	}
}

// routeWriteWhileReadOnly routes a write at a read-only node to another owner. If that owner replies that the key has
// moved, the write is rejected: finding the new owner takes a newer configuration, which this node cannot persist.
func (m *Machine) routeWriteWhileReadOnly(c *call) {
	switch {
	case c.isForwardedByMember():
		m.respond(c, callResult{status: wire.StatusFull})
	case c.epoch > m.configuration.Epoch:
		m.rejectWriteDiskFull(c, m.self)
	default:
		m.forwardToOwner(c)
	}
}

// routeQuorumReadWhileReadOnly routes a quorum read to another owner, since a read-only node takes no part in its log.
func (m *Machine) routeQuorumReadWhileReadOnly(c *call) {
	reason := m.describeOutOfSpace(m.self)
	switch target, _ := m.pickOwner(c, c.tries); {
	case c.isForwardedByMember():
		m.respond(c, callResult{status: wire.StatusRefused, reason: reason})
	case target < 0 || c.epoch > m.configuration.Epoch:
		m.respond(c, callResult{status: wire.StatusNoMajority, reason: reason})
	default:
		m.forwardToMember(c, target, false)
	}
}

// rejectWriteDiskFull rejects a local client's write because no replica of its key has disk space. The error message
// names member as the node whose disk is full.
func (m *Machine) rejectWriteDiskFull(c *call, member int) {
	m.probe(ProbeFullRefused)
	m.respond(c, callResult{status: wire.StatusFull, reason: m.describeOutOfSpace(member) + "; nothing was written. Writes resume once there is free space"})
}

// resultForLowMemory rejects a write because memory is short. If a member delays the removal of tombstones, the message
// begins with it, because deleting keys would then free little memory. A low disk has the same effect.
func (c *tombstoneCollector) resultForLowMemory() callResult {
	if c.lowDisk {
		return c.resultForLowDisk(c.self)
	}
	reason := c.describeOutOfSpace(c.self) + "; nothing was written. Reading and deleting go on: delete keys, or give the nodes of the shard more memory"
	if address, why := c.findDelayingMember(); address != "" {
		reason = fmt.Sprintf("While %s %s, %s cannot remove %s. %s",
			address, why, c.config.Address, formatCount(int(c.store.Tombstones()), "tombstone"), reason)
	}
	return callResult{status: wire.StatusFull, reason: reason}
}

// describeOutOfSpace returns a message saying that a member's disk is full or hangs. If the member is this node, the
// message may name its memory instead. A node that belongs to no cluster always describes itself.
func (pl *placement) describeOutOfSpace(member int) string {
	address, what, state := pl.config.Address, "disk", "is full"
	if pl.configuration != nil {
		address = pl.addressOf(member)
	}
	switch {
	case address != pl.config.Address:
		state = "is full, or hangs"
	case !pl.readOnly && !pl.lowDisk:
		what = "memory"
	case pl.diskHangs:
		state = "hangs"
	}
	return fmt.Sprintf("The %s of %s %s", what, address, state)
}

// describeMembersOutOfSpace describes all members with a full disk or full memory. It returns "" if there are none.
func (pl *placement) describeMembersOutOfSpace() string {
	var full []string
	for i := range pl.configuration.Members {
		switch {
		case pl.isDiskFull(i):
			full = append(full, pl.describeOutOfSpace(i))
		case pl.hasLowDisk(i):
			full = append(full, describeLowDisk(pl.addressOf(i)))
		case pl.monitor != nil && pl.detector.Up(i) && pl.monitor.IsShortOfMemory(i):
			full = append(full, fmt.Sprintf("The memory of %s is full: raise its --max-memory, or delete keys", pl.addressOf(i)))
		}
	}
	return strings.Join(full, ". ")
}

// diskHangDetector detects a disk that has stopped making progress.
type diskHangDetector struct {
	durable Position      // the last durable position seen
	since   time.Duration // time of the last progress, or when the work began; zero if idle
}

// detectHang reports whether records are waiting to be synced and none has become durable within timeout. Responses
// that already wait for the disk keep waiting; new writes are better served by other nodes.
func (d *diskHangDetector) detectHang(position, durable Position, now, timeout time.Duration) bool {
	if durable > d.durable || d.since == 0 {
		d.durable, d.since = durable, now
	}
	if durable >= position {
		d.since = 0
	}
	return d.since != 0 && now-d.since >= timeout
}
