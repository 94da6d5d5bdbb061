// Package races finds data races: two goroutines touch the same memory, one of them writes, and nothing orders the two.
//
// The runtime of a program that is compiled with -race tells what it tells natively: accesses and synchronization. It
// is in package compile. A Detector keeps a vector clock for each goroutine and for each place that synchronizes, and
// for each piece of memory who has touched it. So what is ordered is never reported.
package races

import "encoding/binary"

// What is told. The runtime has the same numbers.
const (
	Run      = iota // another goroutine works from here on: its context, and its number
	Enter           // a function was called: how deep in the stack, and from where
	Leave           // it returns
	Read            // of memory, and where in the program
	Write           //
	Load            // an atomic read, which acquires
	Store           // an atomic write, which releases
	Swap            // an atomic write that depends on what was there: it does both
	Forget          // memory belongs to somebody else now
	Ignore          // memory is not to be looked at, until it is forgotten
	Acquire         // the goroutine knows all that was released here
	Release         // who acquires here knows what the goroutine knows, and nothing older
	Merge           // the same, beside all that was released before
	Exchange        // Release, and the goroutine knows what was released before
	Start           // a goroutine begins: its context, and where in the program
	End             // the goroutine is over
	All             // the goroutine knows all that anybody does
)

// An event has 16 bytes: an address of 32 bits, a length of 27 and what it is in 5, then a place in the program.
const (
	EventSize            = 16
	lengthBits, kindBits = 27, 5
)

// Append appends an event as a process writes it.
func Append(events []byte, what int, at, length uint32, place uint64) []byte {
	first := uint64(at) | uint64(length)<<32 | uint64(what)<<(64-kindBits)
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(events, first), place)
}

// Detector judges one process. The zero value is for one that begins.
type Detector struct {
	memory   memory
	stacks   stacks
	threads  map[uint32]*thread // that are not over, by their contexts
	slots    []slot             // of clocks
	ended    []uint16           // slots whose goroutine is over, the first one first
	current  *thread            // who works; nil for nobody who counts
	disabled bool               // there were too many goroutines at a time

	reported map[[2]uint64]bool // pairs of places in the program
	found    []Report
}

// Take judges events.
func (d *Detector) Take(events []byte) {
	for ; len(events) >= EventSize && !d.disabled; events = events[EventSize:] {
		first, place := binary.LittleEndian.Uint64(events), binary.LittleEndian.Uint64(events[8:])
		at, length := uint32(first), uint32(first>>32)&(1<<lengthBits-1)
		switch what := int(first >> (64 - kindBits)); what {
		case Run:
			if d.current = d.threads[at]; d.current != nil {
				d.current.number = max(d.current.number, place)
			}
		case Forget:
			d.memory.forget(at, length)
		case Ignore:
			d.memory.ignore(at, length)
		case Start:
			d.start(at, place)
		default:
			if d.current != nil {
				d.current.handle(d, what, at, length, place)
			}
		}
	}
}

// handle is for what a goroutine does.
func (t *thread) handle(d *Detector, what int, at, length uint32, place uint64) {
	switch what {
	case Enter:
		t.leave(at)
		t.frames = append(t.frames, frame{depth: at, place: place})
	case Leave:
		t.leave(at)
	case Read:
		d.recordAccess(t, at, length, 0, place)
	case Write:
		d.recordAccess(t, at, length, writes, place)
	case Load:
		d.recordAccess(t, at, length, atomic, place)
		t.acquire(d.memory.sync(at, false))
	case Store:
		d.recordAccess(t, at, length, writes|atomic, place)
		t.release(d.memory.sync(at, true))
	case Swap:
		d.recordAccess(t, at, length, writes|atomic, place)
		s := d.memory.sync(at, true)
		t.acquire(s)
		t.release(s)
	case Acquire:
		t.acquire(d.memory.sync(at, false))
	case Release:
		t.release(d.memory.sync(at, true))
	case Merge:
		t.merge(d.memory.sync(at, true))
	case Exchange:
		t.exchange(d.memory.sync(at, true))
	case End:
		d.end(t)
	case All:
		d.acquireAll(t)
	}
}

// recordAccess is for an access to memory.
func (d *Detector) recordAccess(t *thread, at, length uint32, kind uint8, place uint64) {
	a := access{slot: t.slot, epoch: t.known[t.slot], kind: kind}
	t.touched = a.epoch
	for length > 0 {
		first := at % wordSize
		part := min(wordSize-first, length)
		a.bytes = uint8(1<<part-1) << first
		if word := d.memory.word(at); word != nil && (word.epoch != a.epoch || word.slot != a.slot || !word.subsumes(&a)) {
			if a.stack == 0 {
				a.stack = d.stacks.add(t.stack(&d.stacks), place)
			}
			if other := d.memory.add(word, &a, t.known); other != nil {
				d.report(at, &a, other)
			}
		}
		at, length = at+part, length-part
	}
}
