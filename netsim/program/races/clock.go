package races

// clock is a vector clock: for each slot, the latest epoch of that slot's goroutines that is known to have happened
// before.
type clock []uint32

func (c clock) at(slot uint16) uint32 {
	if int(slot) < len(c) {
		return c[slot]
	}
	return 0
}

func (c *clock) join(other clock) {
	if len(*c) < len(other) {
		*c = append(*c, make(clock, len(other)-len(*c))...)
	}
	all := (*c)[:len(other)]
	for i, time := range other {
		all[i] = max(all[i], time)
	}
}

// sync is the state of a synchronization address. If its clock comes from a single release, slot and epoch identify
// that release, and a goroutine that has seen it has seen the whole clock.
type sync struct {
	known clock
	slot  uint16
	epoch uint32 // zero if several releases contributed
}

// thread is a goroutine, or another execution context of the runtime.
type thread struct {
	context uint32
	slot    uint16
	first   uint32 // its epoch when it started
	touched uint32 // epoch of its last memory access
	known   clock  // known[slot] is its own epoch, which grows with each release
	number  uint64
	created uint32 // stack of its creation
	ended   bool
	frames  []frame
}

// slot is an index in the vector clocks. It belongs to one goroutine at a time.
type slot struct{ all []*thread }

// maxEndedSlots is how many slots of ended goroutines may accumulate before a new goroutine takes over the slot of
// one that it is not ordered after. The two are then treated as ordered, so races between them are missed.
const maxEndedSlots = 256

// maxGoroutines is the maximum number of simultaneous goroutines.
const maxGoroutines = 1 << 16

func (t *thread) knows(who uint16, when uint32) bool { return t.known.at(who) >= when }

func (t *thread) acquire(s *sync) {
	if s != nil && (s.epoch == 0 || !t.knows(s.slot, s.epoch)) {
		t.known.join(s.known)
	}
}

func (t *thread) release(s *sync) {
	s.known = append(s.known[:0], t.known...)
	t.tick(s)
}

// tick marks s, whose clock equals t's, as coming from a single release, and advances t's epoch.
func (t *thread) tick(s *sync) {
	s.slot, s.epoch = t.slot, t.known[t.slot]
	t.known[t.slot]++
}

func (t *thread) merge(s *sync) {
	if len(s.known) == 0 || s.epoch != 0 && t.knows(s.slot, s.epoch) {
		t.release(s)
		return
	}
	s.known.join(t.known)
	s.epoch = 0
	t.known[t.slot]++
}

func (t *thread) exchange(s *sync) {
	before := *s
	s.known = append(clock(nil), t.known...)
	t.tick(s)
	t.acquire(&before)
}

// start registers a new goroutine, which inherits the clock of the current one.
func (d *Detector) start(context uint32, place uint64) {
	t := &thread{context: context}
	if d.current != nil {
		t.known = append(t.known, d.current.known...)
		t.created = d.stacks.add(d.current.stack(&d.stacks), place)
		d.current.known[d.current.slot]++
	}
	if !d.assignSlot(t) {
		return
	}
	if d.threads == nil {
		d.threads = map[uint32]*thread{}
	}
	d.threads[context] = t
}

// assignSlot gives t the slot of an ended goroutine that it is ordered after, or else a new slot. If there is none
// left, it disables the detector and returns false.
func (d *Detector) assignSlot(t *thread) bool {
	found := -1
	for i, s := range d.ended {
		if last := d.slots[s].last(); last.touched < last.known[s] && t.knows(s, last.known[s]-1) {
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
		last := d.slots[t.slot].last()
		t.known.join(last.known)
		last.known = nil
	case len(d.slots) == maxGoroutines:
		*d = Detector{disabled: true}
		return false
	default:
		t.slot = uint16(len(d.slots))
		d.slots = append(d.slots, slot{})
	}
	t.known.join(make(clock, t.slot+1))
	t.known[t.slot]++
	t.first = t.known[t.slot]
	d.slots[t.slot].all = append(d.slots[t.slot].all, t)
	return true
}

func (s *slot) last() *thread { return s.all[len(s.all)-1] }

// at returns the goroutine that held the slot at the given epoch.
func (s *slot) at(time uint32) *thread {
	for i := len(s.all) - 1; i > 0; i-- {
		if s.all[i].first <= time {
			return s.all[i]
		}
	}
	return s.all[0]
}

func (d *Detector) end(t *thread) {
	t.ended, t.frames = true, nil
	d.ended = append(d.ended, t.slot)
	delete(d.threads, t.context)
	d.current = nil
}

// acquireAll orders t after everything that any goroutine has done so far, as is needed for finalizers.
func (d *Detector) acquireAll(t *thread) {
	for i := range d.slots {
		if other := d.slots[i].last(); other != t {
			t.known.join(other.known)
			if !other.ended {
				other.known[other.slot]++
			}
		}
	}
}
