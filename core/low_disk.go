package core

import (
	"slices"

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

// hasLowDisk reports whether a member, which may be this node, rejects values because its disk is low on space.
func (pl *placement) hasLowDisk(member int) bool {
	if member == pl.self {
		return pl.lowDisk
	}
	report := pl.monitor.Report(member)
	return report != nil && report.LowDisk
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
// has space, it reports a missing quorum, since a plain write would succeed.
func (pl *placement) resultForLowQuorum(member int) callResult {
	r := pl.resultForLowDisk(member)
	if slices.ContainsFunc(pl.servedShard.Serving, func(i int) bool { return pl.isVoterAvailable(i) && !pl.hasLowDisk(i) }) {
		r.status = wire.StatusNoMajority
	}
	return r
}

func describeLowDisk(address string) string { return "The disk of " + address + " is full" }
