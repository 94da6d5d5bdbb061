package core

import (
	"cmp"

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

// forwardsToSiblingWithSpace forwards a local client's plain write of a value if this owner's disk is low and another's
// is not, and reports whether it did.
func (m *Machine) forwardsToSiblingWithSpace(c *call) bool {
	if !m.lowDisk || c.condition.Asked || c.isForwardedByMember() {
		return false
	}
	if c.op != wire.OpPut && (c.step == nil || c.step.Kind != hidden.Apply || c.step.Change.Action == wire.Delete) {
		return false
	}
	target, _ := m.pickOwner(c, 0)
	if target < 0 || m.hasLowDisk(target) {
		return false
	}
	m.probe(ProbeFullAvoided)
	m.forwardToMember(c, target, false)
	return true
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

func describeLowDisk(address string) string { return "The disk of " + address + " is full" }
