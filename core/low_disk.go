package core

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Deleting a key takes disk space before it frees any. So a node whose disk runs low first acts as if its memory were
// short: it stops accepting values, and keeps the rest of its space for deletions and expiry (§3).

// DiskPressure is how low the disk of a node is on space, as long as the node can still write.
type DiskPressure uint8

// The levels of disk pressure, in increasing order.
const (
	DiskFree   DiskPressure = iota
	DiskShort               // has the effects of MemoryShort
	DiskScarce              // has the effects of MemoryFull
)

// updateSpace records the state of the disk and the memory. Members of earlier releases avoid only a read-only node, so
// a low disk counts as full until the cluster is upgraded.
func (m *Machine) updateSpace(input *Input) {
	if m.lowDisk != (input.Disk != DiskFree) {
		m.confirmer.recheck = true // imports do not wait for a low disk
	}
	m.memory, m.lowDisk = max(input.Memory, MemoryPressure(input.Disk)), input.Disk != DiskFree
	full := input.Full
	if m.lowDisk && !full {
		c := cmp.Or(m.configuration, m.restored)
		full = c == nil || c.MinRelease < release.V060
	}
	m.updateReadOnlyState(full)
}

// hasLowDisk reports whether a member, which may be this node, rejects values because its disk is low on space.
func (pl *placement) hasLowDisk(member int) bool {
	if member == pl.self {
		return pl.lowDisk
	}
	if pl.monitor == nil {
		return false
	}
	report := pl.monitor.Report(member)
	return report != nil && report.LowDisk
}

// siblingWithSpace returns the owner that takes over the write c because this owner's disk is low, or -1.
func (pl *placement) siblingWithSpace(c *call) int {
	if !pl.lowDisk {
		return -1
	}
	owner, _ := pl.pickOwner(c, 0)
	if owner < 0 || pl.hasLowDisk(owner) {
		return -1
	}
	return owner
}

// forwardsToSiblingWithSpace forwards a local client's plain write if this owner's disk is low and another's is not, and
// reports whether it did. That includes the later steps of a transaction, because this node may drop the intents and the
// decision that they depend on. Only the decision is left to its arbiter.
func (m *Machine) forwardsToSiblingWithSpace(c *call) bool {
	if !m.lowDisk || !c.op.Writes() || c.condition.Asked || c.isForwardedByMember() || c.step != nil && c.step.Kind == hidden.Decide {
		return false
	}
	target := m.siblingWithSpace(c)
	if target < 0 || m.canDeleteLocally(c) {
		return false
	}
	m.probe(ProbeFullAvoided)
	m.forwardToMember(c, target, false)
	return true
}

// canDeleteLocally reports whether c deletes one key, and needs no value that this node may have dropped. A local
// deletion frees space at once, while a sibling's would wait behind the dropped values.
func (m *Machine) canDeleteLocally(c *call) bool {
	if c.op != wire.OpDelete && (c.step == nil || c.step.Kind != hidden.Apply || c.step.Change.Action != wire.Delete) {
		return false
	}
	current, _ := m.store.Lookup(c.key)
	_, waits := m.configuration.Missing(c.slot, m.store.Applied().At(c.slot), c.context.Vector)
	return m.memory != MemoryFull || current != nil && !current.Deleted && !waits
}

// lowDiskInQuorum returns an owner of this node's shard whose disk is low, if no quorum can do without such an owner.
// Otherwise it returns -1. Commands must then add no data: once that owner dropped one, no deletion could commit.
func (pl *placement) lowDiskInQuorum() int {
	if pl.servedShard == nil {
		return -1
	}
	low, others := -1, 0
	for _, member := range pl.servedShard.Serving {
		switch {
		case member != pl.self && !pl.canPeerAcceptWrites(member):
		case pl.hasLowDisk(member):
			low = member
		default:
			others++
		}
	}
	if 2*others > len(pl.servedShard.Serving) {
		return -1
	}
	return low
}

// resultForLowDisk rejects a write because the disk of a member is low on space.
func (pl *placement) resultForLowDisk(member int) callResult {
	return callResult{status: wire.StatusFull, reason: describeLowDisk(pl.addressOf(member)) +
		"; nothing was written. Reading and deleting go on: delete keys, or enlarge the disk"}
}

// resultForLowQuorum rejects a command because each quorum includes a low disk, such as that of member. If some owner
// has space, it reports a missing quorum, so that a write which needs none continues as a plain write.
func (pl *placement) resultForLowQuorum(member int) callResult {
	r := pl.resultForLowDisk(member)
	if slices.ContainsFunc(pl.servedShard.Serving, func(i int) bool { return pl.isVoterAvailable(i) && !pl.hasLowDisk(i) }) {
		r.status = wire.StatusNoMajority
	}
	return r
}

func describeLowDisk(address string) string { return "The disk of " + address + " is full" }
