package store

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// DetachedKeys holds the keys of slots that a store no longer holds, so that the caller can visit a few at a time. The
// zero value is empty.
type DetachedKeys struct {
	rest  []detachedSlot
	slots shard.Set // those in rest
	count int
	bytes int64
}

// detachedSlot holds the remaining keys of one slot. Its last arrival is never a hole.
type detachedSlot struct {
	slot  shard.Slot
	order []arrival
	bytes int64 // memory of the slot when it was detached
}

// DetachSlots removes slots from the store, and adds their keys to into. Its cost does not depend on the number of
// keys.
func (s *Store) DetachSlots(slots *shard.Set, into *DetachedKeys) {
	s.applied = s.applied.RemoveSlots(slots)
	for slot, st := range s.tables.all {
		if !slots.Has(slot) {
			continue
		}
		if st.entries.count > 0 {
			bytes := st.usage.FixedBytes + st.usage.ResidentBytes
			into.rest = append(into.rest, detachedSlot{slot, trimHoles(st.order), bytes})
			into.bytes += bytes
			into.slots.Add(slot)
			into.count += st.entries.count
		}
		s.setTable(slot, nil)
	}
	if s.index.slots.Intersects(slots) || s.index.unsorted.Intersects(slots) {
		s.resetIndex() // sorting the other keys again costs about as much as removing these, and is done in steps
	}
}

// DropSlots removes slots from the store. If dropped is not nil, DropSlots calls it for each key removed; otherwise its
// cost does not depend on the number of keys.
func (s *Store) DropSlots(slots *shard.Set, dropped func(key string)) {
	var keys DetachedKeys
	if s.DetachSlots(slots, &keys); dropped != nil {
		keys.Remove(slots, keys.Len(), dropped)
	}
}

// Len returns the number of keys, including tombstones and system keys.
func (d *DetachedKeys) Len() int { return d.count }

// Bytes returns the memory of the slots that have keys left, counted as in Usage.
func (d *DetachedKeys) Bytes() int { return int(d.bytes) }

// Slots returns the slots that have keys left.
func (d *DetachedKeys) Slots() shard.Set { return d.slots }

// Remove removes up to limit keys of the given slots, and calls removed for each.
func (d *DetachedKeys) Remove(slots *shard.Set, limit int, removed func(key string)) {
	var u slabAllocator
	for i := range d.rest {
		for r := &d.rest[i]; limit > 0 && len(r.order) > 0 && slots.Has(r.slot); limit-- {
			last := len(r.order) - 1
			removed(u.copyKey(r.order[last].entry))
			r.order = trimHoles(r.order[:last])
			d.count--
		}
	}
	d.rest = slices.DeleteFunc(d.rest, func(r detachedSlot) bool { return len(r.order) == 0 })
	d.slots = shard.Set{}
	d.bytes = 0
	for i := range d.rest {
		d.slots.Add(d.rest[i].slot)
		d.bytes += d.rest[i].bytes
	}
}

// trimHoles returns order without the holes at its end.
func trimHoles(order []arrival) []arrival {
	for len(order) > 0 && order[len(order)-1].entry == nil {
		order = order[:len(order)-1]
	}
	return order
}
