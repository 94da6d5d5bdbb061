package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/codec"
)

// requestNumberAllocator allocates the numbers of this incarnation's forwarded and administrative requests. It never
// returns a number twice, even across crashes, because it reserves blocks of numbers on disk.
type requestNumberAllocator struct {
	*journal
	last           uint64
	reserved       uint64   // numbers up to this one need no further record
	reservedAt     Position // position of that reservation
	prevReserved   uint64   // end of the previous reservation
	prevReservedAt Position // its position; these numbers need not wait for the newer reservation
	unreserved     uint64   // count of reads forwarded without a reservation
	seen           uint64   // highest number that a peer has seen from this incarnation
}

// allocate returns an unused request number, and the log position that must be durable before the number is sent to a
// peer. It reserves the next block when half of the current one is left, in case the disk hangs later.
func (n *requestNumberAllocator) allocate() (counter uint64, after Position) {
	n.last = max(n.last, n.seen) + 1
	if left := n.reserved - min(n.last, n.reserved); n.last > n.reserved || !n.readOnly && left < uint64(n.config.Limits.Counters)/2 {
		n.reserveBlock()
	}
	if n.last <= n.prevReserved {
		return n.last, n.prevReservedAt
	}
	return n.last, n.reservedAt
}

// skipPast makes all later numbers greater than used, which a peer has seen from this incarnation. A disk that lost
// durable data may have lost the reservation of that number.
func (n *requestNumberAllocator) skipPast(used uint64) { n.seen = max(n.seen, used) }

// restore continues after the numbers that an earlier boot has reserved.
func (n *requestNumberAllocator) restore(reserved uint64) {
	n.reserved = reserved
	n.last = reserved
}

// reserveBlock reserves the next block of request numbers on disk, so that they are not used again after a restart.
func (n *requestNumberAllocator) reserveBlock() {
	more := uint64(n.config.Limits.Counters)
	if n.readOnly {
		more = uint64(n.config.Limits.ReadOnlyCounters)
	}
	n.prevReserved, n.prevReservedAt = n.reserved, n.reservedAt
	n.reserved = max(n.last, n.reserved) + more
	n.reservedAt = n.addRecord(recordCounters, nil, codec.AppendUint(nil, n.reserved))
}

// allocateForForward is like allocate, for a forwarded request with the operation op. On a read-only node, a read gets
// an unreserved number derived from the random id of this process. That is safe because replicas do not deduplicate
// reads, and a collision with a number used before a restart is as unlikely as two equal incarnation ids.
func (n *requestNumberAllocator) allocateForForward(op Op) (counter uint64, after Position) {
	if !n.readOnly || op.Writes() {
		return n.allocate()
	}
	return n.allocateUnreserved(), 0
}

// unreservedFlag is set in the numbers from allocateUnreserved.
const unreservedFlag = 1 << 63

// allocateUnreserved returns a number for a read that must not wait for the disk; see allocateForForward.
func (n *requestNumberAllocator) allocateUnreserved() uint64 {
	n.unreserved++
	return unreservedFlag | (n.boot + n.unreserved)
}

// checkNoReuseAfterRestart returns an error if a restart could reuse a request number.
func (n *requestNumberAllocator) checkNoReuseAfterRestart() error {
	if n.last > n.reserved || n.prevReserved > n.reserved || n.prevReservedAt > n.reservedAt {
		return fmt.Errorf("inconsistent counters for forwarded requests: last used %d, reserved %d, previously reserved %d", n.last, n.reserved, n.prevReserved)
	}
	return nil
}
