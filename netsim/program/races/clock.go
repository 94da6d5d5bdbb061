package races

// clock has for each slot how much is known of what its goroutines did.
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

// sync is a place that synchronizes. If one release made all that is known here, who and when are that one: somebody
// who knows it knows all the rest.
type sync struct {
	known clock
	slot  uint16
	epoch uint32 // zero: several did
}

// thread is a goroutine, or who works in the place of one.
type thread struct {
	context uint32
	slot    uint16
	first   uint32 // its time when it began
	touched uint32 // that of its last access to memory
	known   clock  // known[slot] is its own time, which grows with each release
	number  uint64
	created uint32 // a stack
	ended   bool
	frames  []frame
}

// slot is a place in clocks. It has one goroutine at a time.
type slot struct{ all []*thread }

// maxEndedSlots is how many goroutines may be over before a new one takes the slot of one that it knows nothing of. It is taken
// to know that one then, so races between the two are missed.
const maxEndedSlots = 256

// maxGoroutines is how many goroutines there can be at a time.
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

// tick is for a place where all is known that the goroutine knows, and nothing else.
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

// start lets a goroutine begin. It knows what the one that works now does.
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

// assignSlot gives a goroutine a slot: that of one that is over, as it knows, or a new one.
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

// at is who had the slot at a time.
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

// acquireAll has a goroutine know all that anybody does, as finalizers do.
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
