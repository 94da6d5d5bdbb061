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

// carriesValues reports whether a message contains client values, which would take more memory to store. Deletions do
// not count, since they replace values.
func (rs *replicaState) carriesValues(body wire.Body) bool {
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
			old, _ := rs.store.Lookup(v.Key)
			return !v.Deleted && !shard.IsSystemKey(v.Key) && (old == nil || len(v.Value) > old.ValueSize())
		})
	}
	return slices.ContainsFunc(versions, func(v store.Version) bool { return !v.Deleted })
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
		case pl.detector.Up(i) && pl.monitor.IsShortOfMemory(i):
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
	return d.hangTimer(timeout).isDue(now)
}

func (d *diskHangDetector) hangTimer(timeout time.Duration) timer {
	return timerIf(d.since != 0, d.since+timeout)
}

func (d *diskHangDetector) restartTimeout() { d.since = 0 }
