package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
)

// dedupWindow remembers which forwarded writes from one incarnation have been accepted, so that none runs twice. A
// write whose counter is a whole window behind the highest one is silently dropped, since its sender will have given
// up.
type dedupWindow struct {
	life         view.IncarnationID
	highest      uint64
	window       uint64   // number of counters tracked, up to highest
	acceptedBits []uint64 // bit ring indexed by counter modulo window; grows on demand
}

// forwardDeduplicator holds a dedupWindow for each incarnation that forwards writes to this node.
type forwardDeduplicator struct {
	*journal
	windows []*dedupWindow
}

func newDedupWindow(life view.IncarnationID, window int) *dedupWindow {
	return &dedupWindow{life: life, window: uint64(window)}
}

// windowFor returns the window of an incarnation, creating it if necessary.
func (d *forwardDeduplicator) windowFor(sender view.IncarnationID) *dedupWindow {
	for _, e := range d.windows {
		if e.life == sender {
			return e
		}
	}
	e := newDedupWindow(sender, d.config.Limits.Executed)
	d.windows = append(d.windows, e)
	return e
}

// bitForCounter returns the word of acceptedBits that holds the bit for counter, and the mask of that bit.
func (w *dedupWindow) bitForCounter(counter uint64) (word *uint64, bit uint64) {
	place := counter % w.window
	if lacks := int(place/64) + 1 - len(w.acceptedBits); lacks > 0 {
		w.acceptedBits = append(w.acceptedBits, make([]uint64, lacks)...)
	}
	return &w.acceptedBits[place/64], 1 << (place % 64)
}

func (w *dedupWindow) isTooOld(counter uint64) bool { return counter+w.window <= w.highest }

// wasAccepted reports whether counter was accepted. The counter must not be too old.
func (w *dedupWindow) wasAccepted(counter uint64) bool {
	word, bit := w.bitForCounter(counter)
	return counter <= w.highest && *word&bit != 0
}

// markAccepted records that counter was accepted. It ignores a counter that is too old.
func (w *dedupWindow) markAccepted(counter uint64) {
	if w.isTooOld(counter) {
		return
	}
	// Clear the bits of the counters that leave the window.
	for next := w.highest + 1; next <= min(counter, w.highest+w.window); next++ {
		word, bit := w.bitForCounter(next)
		*word &^= bit
	}
	w.highest = max(w.highest, counter)
	word, bit := w.bitForCounter(counter)
	*word |= bit
}

// persistAccepted records on disk that a forwarded write was accepted. It overwrites the record of the older counter
// with the same index in the window. If the write's counter has left the window while the write was waiting, its record
// would replace a newer one. In that case persistAccepted records the highest counter instead, which also prevents the
// write from running again.
func (d *forwardDeduplicator) persistAccepted(sender view.IncarnationID, counter uint64) Position {
	if d.config.Volatile {
		return d.markDirty()
	}
	if taken := d.windowFor(sender); taken.isTooOld(counter) {
		counter = taken.highest
	}
	id := codec.AppendUint(codec.AppendFixed64(nil, uint64(sender)), counter%uint64(d.config.Limits.Executed))
	return d.addRecord(recordExecutedForward, id, codec.AppendUint(nil, counter))
}

// counterAllocator allocates the numbers of this incarnation's forwarded requests, vote requests and administrative
// requests. It never returns a number twice, even across crashes, because it reserves blocks of numbers on disk.
type counterAllocator struct {
	*journal
	last           uint64
	reserved       uint64   // numbers up to this one need no further record
	reservedAt     Position // position of that reservation
	prevReserved   uint64   // end of the previous reservation
	prevReservedAt Position // its position; these numbers need not wait for the newer reservation
	unreserved     uint64   // count of reads forwarded without a reservation, while read-only
}

// allocate returns an unused number, and the position that must be durable before the number is revealed. It reserves
// the next block when half of the current one is left, in case the disk hangs later.
func (n *counterAllocator) allocate() (counter uint64, after Position) {
	n.last++
	if left := n.reserved - min(n.last, n.reserved); n.last > n.reserved || !n.readOnly && left < uint64(n.config.Limits.Counters)/2 {
		n.reserveBlock()
	}
	if n.last <= n.prevReserved {
		return n.last, n.prevReservedAt
	}
	return n.last, n.reservedAt
}

// allocateAbove is like allocate, but returns a number greater than used, which peers have already seen from this
// incarnation. A disk that lost durable data may have lost the reservation of that number.
func (n *counterAllocator) allocateAbove(used uint64) uint64 {
	n.last = max(n.last, used)
	number, _ := n.allocate()
	return number
}

// reserveBlock persists a reservation for the next block of numbers.
func (n *counterAllocator) reserveBlock() {
	more := uint64(n.config.Limits.Counters)
	if n.readOnly {
		more = uint64(n.config.Limits.ReadOnlyCounters)
	}
	n.prevReserved, n.prevReservedAt = n.reserved, n.reservedAt
	n.reserved = max(n.last, n.reserved) + more
	n.reservedAt = n.addRecord(recordCounters, nil, codec.AppendUint(nil, n.reserved))
}

// allocateForForward is like allocate, for a forwarded request with the operation op. On a read-only node, a read gets
// an unreserved number derived from the boot id. That is safe because owners do not deduplicate reads, and a collision
// with a reply to an earlier boot is as unlikely as two equal incarnation ids.
func (n *counterAllocator) allocateForForward(op Op) (counter uint64, after Position) {
	if !n.readOnly || op.Writes() {
		return n.allocate()
	}
	n.unreserved++
	return 1<<63 | (n.boot + n.unreserved), 0
}

// checkReservations returns an error if a restart could reuse a number.
func (n *counterAllocator) checkReservations() error {
	if n.last > n.reserved || n.prevReserved > n.reserved || n.prevReservedAt > n.reservedAt {
		return fmt.Errorf("inconsistent counters for forwarded requests: last used %d, reserved %d, previously reserved %d", n.last, n.reserved, n.prevReserved)
	}
	return nil
}
