package store

import (
	"math"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// hotShare is the inverse of the share of the budget that values may use even if the keys leave no room for them.
const hotShare = 8

// ejector is the state of the clock algorithm (second chance) that selects the values to eject. The hand passes the
// slots in order, and within a slot the elements of slotTable.clock.
type ejector struct {
	usage   Usage
	slot    shard.Slot // position of the hand
	index   int
	scanned []string // the keys with the flag entryScanned, and some that have lost it; oldest first
	// blockedUntil is a log position before which no resident value is durable. It saves futile turns while the disk lags.
	blockedUntil uint64
}

// attachToEjector makes the values of a new table count against the budget.
func (s *Store) attachToEjector(st *slotTable) {
	st.setMinColdBytes(s.limits.MinColdBytes)
	st.ejector = &s.ejector
	s.ejector.usage.add(st.usage, 1)
	s.ejector.blockedUntil = 0
}

// excess returns the size of the values that must be ejected to meet the budget.
func (u *Usage) excess(budget int64) int64 {
	return u.ResidentBytes - max(budget-u.FixedBytes, budget/hotShare)
}

// RoomForValues returns the size of the ejectable values that may stay resident under a budget.
func (s *Store) RoomForValues(budget int) int {
	u := &s.ejector.usage
	return int(u.ResidentBytes - u.excess(int64(budget)))
}

// BudgetForValues is the inverse of RoomForValues.
func (s *Store) BudgetForValues(room int) int {
	values := min(int64(room), math.MaxInt64/hotShare)
	return int(min(values+s.ejector.usage.FixedBytes, values*hotShare, math.MaxInt))
}

// Eject makes values cold until the entries take at most budget bytes, or the values that may be ejected take at most an
// eighth of it. It keeps the values that are not durable at the log position durable, and those of pinned keys. isPinned
// must not retain or modify the key.
//
// Values that only scans have read go first, and no other value is ejected to make room for them.
//
// Eject reports whether it has stopped at Limits.Ejected, and should be called again soon. Otherwise it has nothing to do
// until the store, the pins or the arguments change.
func (s *Store) Eject(budget int, durable uint64, isPinned func(key []byte) bool) (more bool) {
	if s.ejector.usage.excess(int64(budget)) <= 0 {
		return false
	}
	pass := ejectionPass{store: s, budget: int64(budget), durable: durable, work: s.limits.Ejected}
	pass.ejectScanned(isPinned)
	pass.turnClock(isPinned)
	return pass.work <= 0
}

// ejectionPass is the state of one call to Eject.
type ejectionPass struct {
	store   *Store
	budget  int64
	durable uint64
	// work is the remainder of Limits.Ejected. Passing a value that is pinned or not durable is free, so that repeated
	// calls come to an end. The caller bounds the number of such values.
	work int
	kept uint64 // the lowest position of the values that the hand has passed and left resident
}

func (p *ejectionPass) ejectScanned(isPinned func(key []byte) bool) {
	c := &p.store.ejector
	for left := len(c.scanned); left > 0 && p.work > 0 && c.usage.excess(p.budget) > 0; left-- {
		key := c.scanned[0]
		c.scanned[0] = ""
		c.scanned = c.scanned[1:]
		e, st := p.store.find(key)
		switch {
		case e == nil || !e.has(entryScanned):
			p.work--
		case st.durableAt(e) > p.durable || isPinned(e.key()):
			c.scanned = append(c.scanned, key)
		default:
			p.eject(st, e)
		}
	}
}

// shouldTurn reports whether the hand should move on.
func (p *ejectionPass) shouldTurn() bool {
	u := &p.store.ejector.usage
	return p.work > 0 && u.excess(p.budget) > u.scannedBytes
}

// turnClock finishes the current slot, and then makes up to two turns: the first may only clear the flags entryUsed.
func (p *ejectionPass) turnClock(isPinned func(key []byte) bool) {
	c := &p.store.ejector
	if p.durable < c.blockedUntil || !p.shouldTurn() {
		return
	}
	p.kept = math.MaxUint64
	for range 2*shard.Slots + 1 {
		st := p.store.tables.at(c.slot)
		if st != nil && st.usage.ResidentBytes > 0 {
			p.sweep(st, isPinned)
			if !p.shouldTurn() {
				return
			}
		}
		c.slot = (c.slot + 1) % shard.Slots
		c.index = 0
	}
	c.blockedUntil = p.kept
}

// sweep moves the hand through the table of its slot.
func (p *ejectionPass) sweep(st *slotTable, isPinned func(key []byte) bool) {
	c := &p.store.ejector
	if !st.hasClock {
		st.hasClock = true
		for e := range st.all {
			st.addToClock(e)
		}
		p.work -= st.entries.count
	}
	for c.index < len(st.clock) && p.shouldTurn() {
		e := st.clock[c.index]
		switch {
		case !e.has(entryEjectable):
			p.work--
		case st.durableAt(e) > p.durable || isPinned(e.key()):
		case e.has(entryUsed):
			e.setFlag(entryUsed, false)
			p.work--
		default:
			p.eject(st, e)
		}
		if e.has(entryEjectable) {
			p.kept = min(p.kept, st.durableAt(e))
			c.index++
		} else {
			st.removeFromClock(c.index)
		}
	}
}

func (p *ejectionPass) eject(st *slotTable, e *entry) {
	v := e.version()
	p.work -= 1 + len(v.Value)/bytesPerScannedKey
	v.Key = string(e.key())
	v.Cold = ColdValueOf(v.Value)
	v.Value = nil
	st.rewrite(e, &v, e.position())
}

// addToClock makes the hand find e, if its value may be ejected.
func (s *slotTable) addToClock(e *entry) {
	if s.ejector == nil || !e.has(entryEjectable) {
		return
	}
	s.ejector.blockedUntil = min(s.ejector.blockedUntil, s.durableAt(e))
	if s.hasClock && !e.has(entryInClock) {
		e.setFlag(entryInClock, true)
		s.clock = append(s.clock, e)
	}
}

func (s *slotTable) removeFromClock(index int) {
	last := len(s.clock) - 1
	s.clock[index].setFlag(entryInClock, false)
	s.clock[index] = s.clock[last]
	s.clock[last] = nil
	s.clock = s.clock[:last]
}

// shrinkClock releases the entries that have been removed from the table.
func (s *slotTable) shrinkClock() {
	s.clock = slices.Clone(slices.DeleteFunc(s.clock, func(e *entry) bool { return e.index < 0 }))
}
