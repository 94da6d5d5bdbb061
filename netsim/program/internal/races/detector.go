// Package races detects data races: two goroutines access the same memory, at least one of them writes, and the
// accesses are not ordered by synchronization.
//
// The runtime of a program built with -race reports the same events as it does natively: memory accesses and
// synchronization. That part is in package wasmbuild. A Detector keeps a vector clock for each goroutine and each
// synchronization address, and an access history for each word of memory. Ordered accesses are therefore never
// reported.
package races

import "encoding/binary"

// These are the kinds of events that a program built with -race reports. Its patched runtime uses the same numbers.
const (
	Run      = iota // switch to a goroutine: its context and ID
	Enter           // function entry: stack depth and caller's PC
	Leave           // function exit
	Read            // a memory read, and its PC
	Write           // a memory write, and its PC
	Load            // an atomic read, which acquires
	Store           // an atomic write, which releases
	Swap            // an atomic read-modify-write, which does both
	Forget          // the memory is reallocated
	Ignore          // do not track the memory until the next Forget
	Acquire         // join the address's clock into the goroutine's
	Release         // replace the address's clock with the goroutine's
	Merge           // join the goroutine's clock into the address's
	Exchange        // Release, and acquire the previous clock
	Start           // a goroutine is created: its context, and the PC
	End             // the goroutine exits
	All             // join all clocks into the goroutine's
)

// An event has 16 bytes: a 32-bit address, a 27-bit length, a 5-bit kind, and a 64-bit program counter (PC).
const (
	EventSize            = 16
	lengthBits, kindBits = 27, 5
)

// AppendEvent encodes one event as the runtime of a program built with -race does, and appends it to events.
func AppendEvent(events []byte, kind int, at, length uint32, pc uint64) []byte {
	first := uint64(at) | uint64(length)<<32 | uint64(kind)<<(64-kindBits)
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(events, first), pc)
}

// Detector detects the races of one process. The zero value is ready for a new process.
type Detector struct {
	memory   shadowMemory
	stacks   stackTable
	threads  map[uint32]*goroutineState // live goroutines, by context
	slots    []vectorClockSlot          // indexed like the vector clocks
	ended    []uint16                   // slots of ended goroutines, oldest first
	current  *goroutineState            // the running goroutine; nil if it is not tracked
	disabled bool                       // there were too many simultaneous goroutines

	reported map[[2]uint64]bool // the pairs of PCs and the memory words for which a race was reported
	found    []Report
}

// ProcessEvents processes a batch of encoded memory access and synchronization events. NextRace returns the races that
// it finds.
func (d *Detector) ProcessEvents(events []byte) {
	for ; len(events) >= EventSize && !d.disabled; events = events[EventSize:] {
		first, pc := binary.LittleEndian.Uint64(events), binary.LittleEndian.Uint64(events[8:])
		at, length := uint32(first), uint32(first>>32)&(1<<lengthBits-1)
		switch kind := int(first >> (64 - kindBits)); kind {
		case Run:
			if d.current = d.threads[at]; d.current != nil {
				d.current.goroutineID = max(d.current.goroutineID, pc)
			}
		case Forget:
			d.memory.forgetMemoryRange(at, length)
		case Ignore:
			d.memory.ignoreMemoryRange(at, length)
		case Start:
			d.startGoroutine(at, pc)
		default:
			if d.current != nil {
				d.current.handleEvent(d, kind, at, length, pc)
			}
		}
	}
}

// handleEvent processes an event of the goroutine t.
func (t *goroutineState) handleEvent(d *Detector, kind int, at, length uint32, pc uint64) {
	switch kind {
	case Enter:
		t.popFrames(at)
		t.frames = append(t.frames, callFrame{depth: at, pc: pc})
	case Leave:
		t.popFrames(at)
	case Read:
		d.recordAccess(t, at, length, 0, pc)
	case Write:
		d.recordAccess(t, at, length, writeFlag, pc)
	case Load:
		d.recordAccess(t, at, length, atomicFlag, pc)
		t.acquire(d.memory.syncStateAt(at, false))
	case Store:
		d.recordAccess(t, at, length, writeFlag|atomicFlag, pc)
		t.release(d.memory.syncStateAt(at, true))
	case Swap:
		d.recordAccess(t, at, length, writeFlag|atomicFlag, pc)
		s := d.memory.syncStateAt(at, true)
		t.acquire(s)
		t.release(s)
	case Acquire:
		t.acquire(d.memory.syncStateAt(at, false))
	case Release:
		t.release(d.memory.syncStateAt(at, true))
	case Merge:
		t.releaseAndMergeClock(d.memory.syncStateAt(at, true))
	case Exchange:
		t.releaseAndAcquire(d.memory.syncStateAt(at, true))
	case End:
		d.endGoroutine(t)
	case All:
		d.acquireAllClocks(t)
	}
}

// recordAccess records a memory access and reports any race with an earlier one.
func (d *Detector) recordAccess(t *goroutineState, at, length uint32, kind uint8, pc uint64) {
	a := wordAccess{slot: t.slot, epoch: t.clock[t.slot], kind: kind}
	t.lastAccessEpoch = a.epoch
	for length > 0 {
		first := at % wordSize
		part := min(wordSize-first, length)
		a.bytes = uint8(1<<part-1) << first
		if word := d.memory.accessListAt(at); word != nil && (word.epoch != a.epoch || word.slot != a.slot || !word.subsumes(&a)) {
			if a.stack == 0 {
				a.stack = d.stacks.intern(t.currentStackID(&d.stacks), pc)
			}
			if other := d.memory.addAccess(word, &a, t.clock); other != nil {
				d.recordRace(at, &a, other)
			}
		}
		at, length = at+part, length-part
	}
}
