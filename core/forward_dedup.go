package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
)

// dedupWindow remembers which forwards of writes of one life have been taken. A forward that was overtaken by as many as
// the window is long is refused without a word, as its sender will have given up.
type dedupWindow struct {
	life    view.LifeID
	highest uint64
	window  uint64   // how many counters below the highest one are told apart
	taken   []uint64 // a ring of bits, by counter modulo the window; it grows as it is used
}

// dedup has that for each life that forwards writes to this node.
type dedup struct {
	*journal
	seen []*dedupWindow
}

func newDedupWindow(life view.LifeID, window int) *dedupWindow {
	return &dedupWindow{life: life, window: uint64(window)}
}

// of is the memory for a life, made when first asked for.
func (d *dedup) of(life view.LifeID) *dedupWindow {
	for _, e := range d.seen {
		if e.life == life {
			return e
		}
	}
	e := newDedupWindow(life, d.config.Limits.Executed)
	d.seen = append(d.seen, e)
	return e
}

// bit is where a counter has its place in the ring.
func (e *dedupWindow) bit(counter uint64) (word *uint64, bit uint64) {
	place := counter % e.window
	if lacks := int(place/64) + 1 - len(e.taken); lacks > 0 {
		e.taken = append(e.taken, make([]uint64, lacks)...)
	}
	return &e.taken[place/64], 1 << (place % 64)
}

func (e *dedupWindow) tooOld(counter uint64) bool { return counter+e.window <= e.highest }

// has tells whether a counter was taken; the counter is not too old.
func (e *dedupWindow) has(counter uint64) bool {
	word, bit := e.bit(counter)
	return counter <= e.highest && *word&bit != 0
}

// mark notes that a counter was taken; one that is too old changes nothing.
func (e *dedupWindow) mark(counter uint64) {
	if e.tooOld(counter) {
		return
	}
	// What the window leaves behind makes room.
	for next := e.highest + 1; next <= min(counter, e.highest+e.window); next++ {
		word, bit := e.bit(next)
		*word &^= bit
	}
	e.highest = max(e.highest, counter)
	word, bit := e.bit(counter)
	*word |= bit
}

// persist puts on record that a forward was taken. It replaces the record of the counter that
// shares its place in the window and is too old by it. One that has become too old itself while it waited would replace
// a later one: what tells that it may not run any more is the highest.
func (d *dedup) persist(life view.LifeID, counter uint64) Position {
	if d.config.Volatile {
		return d.markDirty()
	}
	if taken := d.of(life); taken.tooOld(counter) {
		counter = taken.highest
	}
	id := codec.AppendUint(codec.AppendFixed64(nil, uint64(life)), counter%uint64(d.config.Limits.Executed))
	return d.record(recordExecuted, id, codec.AppendUint(nil, counter))
}

// counterAllocator are those of the forwards that this life makes, and of what it asks other owners for. None is ever used twice, crashes included.
type counterAllocator struct {
	*journal
	last           uint64
	reserved       uint64   // up to here they may be used without a record,
	reservedAt     Position // of the log position that reserved them
	prevReserved   uint64   // up to here an earlier one did,
	prevReservedAt Position // so that nobody waits for the later one
	unreserved     uint64   // of the last read that was forwarded without room for a reservation
}

// next returns a number that this life never used, and the position that makes it certain. It reserves more while half of
// them are left: when the disk hangs it is too late.
func (n *counterAllocator) next() (counter uint64, after Position) {
	n.last++
	if left := n.reserved - min(n.last, n.reserved); n.last > n.reserved || !n.readOnly && left < uint64(n.config.Limits.Counters)/2 {
		n.reserve()
	}
	if n.last <= n.prevReserved {
		return n.last, n.prevReservedAt
	}
	return n.last, n.reservedAt
}

// above is next, beyond a number that others know this life to have used. A disk that lied may have lost its reservation.
func (n *counterAllocator) above(used uint64) uint64 {
	n.last = max(n.last, used)
	number, _ := n.next()
	return number
}

// reserve puts on record that the next numbers may be used.
func (n *counterAllocator) reserve() {
	more := uint64(n.config.Limits.Counters)
	if n.readOnly {
		more = uint64(n.config.Limits.ReadOnlyCounters)
	}
	n.prevReserved, n.prevReservedAt = n.reserved, n.reservedAt
	n.reserved = max(n.last, n.reserved) + more
	n.reservedAt = n.record(recordCounters, nil, codec.AppendUint(nil, n.reserved))
}

// nextFor is next for a forward. At a read-only node a read gets a number of this boot that no reservation
// covers: the owner keeps no account of reads, and that an answer to an earlier boot has just that number is as
// likely as that two lives are the same.
func (n *counterAllocator) nextFor(op Op) (counter uint64, after Position) {
	if !n.readOnly || op.Writes() {
		return n.next()
	}
	n.unreserved++
	return 1<<63 | (n.boot + n.unreserved), 0
}

// check tells whether a number was used that a restart would use again.
func (n *counterAllocator) check() error {
	if n.last > n.reserved || n.prevReserved > n.reserved || n.prevReservedAt > n.reservedAt {
		return fmt.Errorf("numbers up to %d are used, and up to %d reserved; before, up to %d", n.last, n.reserved, n.prevReserved)
	}
	return nil
}
