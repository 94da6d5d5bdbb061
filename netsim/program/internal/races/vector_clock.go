package races

// vectorClock records what has happened before a goroutine or a synchronization operation. Each live goroutine owns one
// index, its slot. The element for a slot is the latest logical time (epoch) of its goroutine that is known to have
// happened before.
type vectorClock []uint32

func (c vectorClock) epochOf(slot uint16) uint32 {
	if int(slot) < len(c) {
		return c[slot]
	}
	return 0
}

func (c *vectorClock) join(other vectorClock) {
	if len(*c) < len(other) {
		*c = append(*c, make(vectorClock, len(other)-len(*c))...)
	}
	all := (*c)[:len(other)]
	for i, time := range other {
		all[i] = max(all[i], time)
	}
}

// syncState is the vector clock of a synchronization object, such as a mutex or a channel. If a single release
// operation set the clock, slot and epoch identify that operation, and a goroutine that is already ordered after it can
// skip merging the clock into its own.
type syncState struct {
	clock vectorClock
	slot  uint16
	epoch uint32 // zero if several releases contributed
}

// goroutineState is the race detector's state for a goroutine, or for another execution context of the Go runtime.
type goroutineState struct {
	context         uint32
	slot            uint16
	startEpoch      uint32      // its epoch when it started
	lastAccessEpoch uint32      // epoch of its last memory access
	clock           vectorClock // clock[slot] is its own epoch, which grows with each release
	goroutineID     uint64
	creationStack   uint32 // stack of its creation
	ended           bool
	frames          []callFrame
}

// vectorClockSlot lists the goroutines that have owned one index of the vector clocks, oldest first. The index belongs
// to one goroutine at a time.
type vectorClockSlot struct{ owners []*goroutineState }

// maxEndedSlots limits the number of vector clock indexes (slots) that belong to exited goroutines and have not been
// reused. At the limit, a new goroutine reuses such a slot even if its start is not ordered after the exit of the
// previous owner. The two goroutines are then treated as ordered, so races between them are missed.
const maxEndedSlots = 256

// maxGoroutines is the maximum number of simultaneous goroutines.
const maxGoroutines = 1 << 16

func (t *goroutineState) isOrderedAfter(slot uint16, epoch uint32) bool {
	return t.clock.epochOf(slot) >= epoch
}

func (t *goroutineState) acquire(s *syncState) {
	if s != nil && (s.epoch == 0 || !t.isOrderedAfter(s.slot, s.epoch)) {
		t.clock.join(s.clock)
	}
}

func (t *goroutineState) release(s *syncState) {
	s.clock = append(s.clock[:0], t.clock...)
	t.finishReleaseOperation(s)
}

// finishReleaseOperation completes a release operation, after the goroutine t has copied its vector clock to the
// synchronization object s. It records that this release alone set the clock of s, and advances the logical time of t.
func (t *goroutineState) finishReleaseOperation(s *syncState) {
	s.slot, s.epoch = t.slot, t.clock[t.slot]
	t.clock[t.slot]++
}

func (t *goroutineState) releaseAndMergeClock(s *syncState) {
	if len(s.clock) == 0 || s.epoch != 0 && t.isOrderedAfter(s.slot, s.epoch) {
		t.release(s)
		return
	}
	s.clock.join(t.clock)
	s.epoch = 0
	t.clock[t.slot]++
}

func (t *goroutineState) releaseAndAcquire(s *syncState) {
	before := *s
	s.clock = append(vectorClock(nil), t.clock...)
	t.finishReleaseOperation(s)
	t.acquire(&before)
}

// startGoroutine registers a new goroutine, which inherits the clock of the current one.
func (d *Detector) startGoroutine(context uint32, pc uint64) {
	t := &goroutineState{context: context}
	if d.current != nil {
		t.clock = append(t.clock, d.current.clock...)
		t.creationStack = d.stacks.intern(d.current.currentStackID(&d.stacks), pc)
		d.current.clock[d.current.slot]++
	}
	if !d.assignClockSlot(t) {
		return
	}
	if d.threads == nil {
		d.threads = map[uint32]*goroutineState{}
	}
	d.threads[context] = t
}

// assignClockSlot gives t an index in the vector clocks. It reuses the slot of a goroutine whose exit happened before
// the start of t, or else adds a slot. If none is left, it disables the detector and returns false.
func (d *Detector) assignClockSlot(t *goroutineState) bool {
	found := -1
	for i, s := range d.ended {
		if last := d.slots[s].lastOwner(); last.lastAccessEpoch < last.clock[s] && t.isOrderedAfter(s, last.clock[s]-1) {
			found = i
			break
		}
	}
	if found < 0 && len(d.ended) >= maxEndedSlots {
		found = 0
	}
	switch {
	case found >= 0:
		t.slot = d.ended[found]
		d.ended = append(d.ended[:found], d.ended[found+1:]...)
		last := d.slots[t.slot].lastOwner()
		t.clock.join(last.clock)
		last.clock = nil
	case len(d.slots) == maxGoroutines:
		*d = Detector{disabled: true}
		return false
	default:
		t.slot = uint16(len(d.slots))
		d.slots = append(d.slots, vectorClockSlot{})
	}
	t.clock.join(make(vectorClock, t.slot+1))
	t.clock[t.slot]++
	t.startEpoch = t.clock[t.slot]
	d.slots[t.slot].owners = append(d.slots[t.slot].owners, t)
	return true
}

func (s *vectorClockSlot) lastOwner() *goroutineState { return s.owners[len(s.owners)-1] }

// ownerAt returns the goroutine that owned this vector clock index at the given logical time.
func (s *vectorClockSlot) ownerAt(time uint32) *goroutineState {
	for i := len(s.owners) - 1; i > 0; i-- {
		if s.owners[i].startEpoch <= time {
			return s.owners[i]
		}
	}
	return s.owners[0]
}

func (d *Detector) endGoroutine(t *goroutineState) {
	t.ended, t.frames = true, nil
	d.ended = append(d.ended, t.slot)
	delete(d.threads, t.context)
	d.current = nil
}

// acquireAllClocks orders t after everything that any goroutine has done so far, as is needed for finalizers.
func (d *Detector) acquireAllClocks(t *goroutineState) {
	for i := range d.slots {
		if other := d.slots[i].lastOwner(); other != t {
			t.clock.join(other.clock)
			if !other.ended {
				other.clock[other.slot]++
			}
		}
	}
}
