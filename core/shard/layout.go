package shard

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
)

// Layout maps each slot to its shard. In the zero value every slot is in shard 0, which means none.
type Layout struct{ owner [Slots]compactShardID }

// compactShardID is a shard ID stored in 16 bits. Every configuration holds one for each slot, so its size matters.
type compactShardID uint16

// InitialLayout spreads the slots over shards 1 to count in contiguous ranges whose sizes differ by at
// most one. count is between 1 and MaxShards.
func InitialLayout(count int) *Layout {
	l := new(Layout)
	for slot := range l.owner {
		l.owner[slot] = compactShardID(slot*count/Slots) + 1
	}
	return l
}

// Owner returns the shard of a slot.
func (l *Layout) Owner(slot Slot) ID { return ID(l.owner[slot]) }

// SlotsOf returns the slots of a shard.
func (l *Layout) SlotsOf(id ID) Set {
	var s Set
	for start, end := 0, 0; start < Slots; start = end {
		if end = l.runEnd(start); ID(l.owner[start]) == id {
			s.addRun(start, end)
		}
	}
	return s
}

// Shards returns the slots of each shard. Element 0 of the result belongs to shard 1.
func (l *Layout) Shards() []Set {
	var sets []Set
	for start, end := 0, 0; start < Slots; start = end {
		owner := l.owner[start]
		end = l.runEnd(start)
		for len(sets) < int(owner) {
			sets = append(sets, Set{})
		}
		if owner > 0 {
			sets[owner-1].addRun(start, end)
		}
	}
	return sets
}

// runEnd returns the first slot after start that belongs to a different shard, or Slots.
func (l *Layout) runEnd(start int) int {
	const long, short = 128, 8 // block sizes; comparing whole arrays is faster than comparing slot by slot
	end := start + 1
	for end+long <= Slots && *(*[long]compactShardID)(l.owner[end:]) == *(*[long]compactShardID)(l.owner[end-1:]) {
		end += long
	}
	for end+short <= Slots && *(*[short]compactShardID)(l.owner[end:]) == *(*[short]compactShardID)(l.owner[end-1:]) {
		end += short
	}
	for end < Slots && l.owner[end] == l.owner[start] {
		end++
	}
	return end
}

// Count returns the number of shards, which is the highest id that owns a slot.
func (l *Layout) Count() int {
	highest := compactShardID(0)
	for slot := 0; slot < Slots; slot = l.runEnd(slot) {
		highest = max(highest, l.owner[slot])
	}
	return int(highest)
}

// Resized returns a layout of count shards, between 1 and MaxShards, whose sizes differ by at most one. It moves as
// few slots as possible. With the current count, it rebalances an uneven layout and otherwise returns an equal one.
func (l *Layout) Resized(count int) *Layout {
	sizes := make([]int, max(count, l.Count())+1) // number of slots, by shard id
	for _, owner := range l.owner {
		sizes[owner]++
	}
	wanted := append(DivideEvenly(Slots, count, sizes), make([]int, len(sizes)-count-1)...) // shards beyond count get no slots
	resized := *l
	receiver := compactShardID(1)
	// Move slots from the highest down, and fill one growing shard at a time, so that each shard's slots stay
	// contiguous.
	for slot := Slots - 1; slot >= 0; slot-- {
		owner := l.owner[slot]
		if sizes[owner] <= wanted[owner] {
			continue
		}
		for sizes[receiver] >= wanted[receiver] {
			receiver++
		}
		sizes[owner]--
		sizes[receiver]++
		resized.owner[slot] = receiver
	}
	return &resized
}

// DivideEvenly divides total items as evenly as possible among shards 1 to count, and returns the number for each
// shard. The remainder goes to the shards that have the most in current, so that as little as possible has to move.
// Both current and the result are indexed by shard id.
func DivideEvenly(total, count int, current []int) []int {
	even := make([]int, count+1)
	for id := 1; id <= count; id++ {
		even[id] = total / count
	}
	for range total % count {
		most := 0
		for id := 1; id <= count; id++ {
			if even[id] == total/count && (most == 0 || current[id] > current[most]) {
				most = id
			}
		}
		even[most]++
	}
	return even
}

// CountMovedSlots returns the number of slots that the two layouts assign to different shards.
func CountMovedSlots(from, to *Layout) int {
	n := 0
	for slot, owner := range from.owner {
		if to.owner[slot] != owner {
			n++
		}
	}
	return n
}

// AppendLayout appends the layout as runs of slots, each with its length and shard. In l, every slot must have a
// shard and every shard a slot.
func AppendLayout(buf []byte, l *Layout) []byte {
	for start, end := 0, 0; start < Slots; start = end {
		end = l.runEnd(start)
		buf = codec.AppendUint(buf, uint64(end-start))
		buf = codec.AppendUint(buf, uint64(l.owner[start]))
	}
	return buf
}

// ReadLayout decodes the output of AppendLayout.
func ReadLayout(r *codec.Reader) *Layout {
	l := new(Layout)
	var has [MaxShards + 1]bool
	highest := compactShardID(0)
	for slot, last := 0, compactShardID(0); slot < Slots && r.Err() == nil; {
		run := int(r.UintMax(uint64(Slots - slot)))
		owner := compactShardID(r.UintMax(MaxShards))
		if run == 0 || owner == last || owner == 0 {
			r.Fail()
		}
		fillOwners(l.owner[slot:slot+run], owner)
		slot, last, highest, has[owner] = slot+run, owner, max(highest, owner), true
	}
	if slices.Contains(has[1:highest+1], false) { // a shard without slots
		r.Fail()
	}
	return l
}

// fillOwners sets every element of owners to the shard id. For speed, it repeatedly copies the part that is already
// filled.
func fillOwners(owners []compactShardID, id compactShardID) {
	for done := copy(owners, []compactShardID{id}); done < len(owners); {
		done += copy(owners[done:], owners[:done])
	}
}
