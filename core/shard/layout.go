package shard

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
)

// Layout says which shard owns each slot. The zero value owns nothing (every slot in shard 0).
type Layout struct{ owner [Slots]smallID }

// smallID is an ID up to MaxShards. Every configuration has a layout, so its size counts.
type smallID uint16

// Initial spreads the slots over shards 1 to count in contiguous ranges whose sizes differ by at
// most one. count is between 1 and MaxShards.
func Initial(count int) *Layout {
	l := new(Layout)
	for slot := range l.owner {
		l.owner[slot] = smallID(slot*count/Slots) + 1
	}
	return l
}

// Owner is the shard of a slot.
func (l *Layout) Owner(slot Slot) ID { return ID(l.owner[slot]) }

// SlotsOf is the set of slots that a shard owns.
func (l *Layout) SlotsOf(id ID) Set {
	var s Set
	for start, end := 0, 0; start < Slots; start = end {
		if end = l.runEnd(start); ID(l.owner[start]) == id {
			s.addRun(start, end)
		}
	}
	return s
}

// Shards are the sets of slots of all shards, by id from 1.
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

// runEnd is the first slot behind start that another shard owns than that one; Slots if there is none.
func (l *Layout) runEnd(start int) int {
	const long, short = 128, 8 // arrays are compared many elements at a time
	end := start + 1
	for end+long <= Slots && *(*[long]smallID)(l.owner[end:]) == *(*[long]smallID)(l.owner[end-1:]) {
		end += long
	}
	for end+short <= Slots && *(*[short]smallID)(l.owner[end:]) == *(*[short]smallID)(l.owner[end-1:]) {
		end += short
	}
	for end < Slots && l.owner[end] == l.owner[start] {
		end++
	}
	return end
}

// Count is the number of shards: the highest id that owns a slot.
func (l *Layout) Count() int {
	highest := smallID(0)
	for slot := 0; slot < Slots; slot = l.runEnd(slot) {
		highest = max(highest, l.owner[slot])
	}
	return int(highest)
}

// sizes is the number of slots of each shard, by id.
func (l *Layout) sizes() []int {
	sizes := make([]int, 1, 16)
	for _, owner := range l.owner {
		for len(sizes) <= int(owner) {
			sizes = append(sizes, 0)
		}
		sizes[owner]++
	}
	return sizes
}

// Resized spreads the slots over shards 1 to count, between 1 and MaxShards, so that their sizes
// differ by at most one and as few slots as possible change their shard. The same count levels an
// uneven layout and returns an equal one otherwise.
func (l *Layout) Resized(count int) *Layout {
	sizes := l.sizes()
	for len(sizes) <= count {
		sizes = append(sizes, 0)
	}
	wanted := append(Even(Slots, count, sizes), make([]int, len(sizes)-count-1)...) // none for the rest
	resized := *l
	receiver := smallID(1)
	// From the highest slot down, and one receiver after the other, so that the sets stay contiguous.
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

// Even divides total among shards 1 to count, by id: what does not divide evenly goes to those that
// have most now, so that nobody has to give more away than is necessary. now is by id too.
func Even(total, count int, now []int) []int {
	even := make([]int, count+1)
	for id := 1; id <= count; id++ {
		even[id] = total / count
	}
	for range total % count {
		most := 0
		for id := 1; id <= count; id++ {
			if even[id] == total/count && (most == 0 || now[id] > now[most]) {
				most = id
			}
		}
		even[most]++
	}
	return even
}

// Moves is the number of slots that two layouts give to different shards.
func Moves(from, to *Layout) int {
	n := 0
	for slot, owner := range from.owner {
		if to.owner[slot] != owner {
			n++
		}
	}
	return n
}

// AppendLayout appends the layout as runs of slots of one shard: the length of each and the shard.
// The layout gives every slot to a shard, and a slot to every shard.
func AppendLayout(buf []byte, l *Layout) []byte {
	for start, end := 0, 0; start < Slots; start = end {
		end = l.runEnd(start)
		buf = codec.AppendUint(buf, uint64(end-start))
		buf = codec.AppendUint(buf, uint64(l.owner[start]))
	}
	return buf
}

// ReadLayout reads what AppendLayout wrote.
func ReadLayout(r *codec.Reader) *Layout {
	l := new(Layout)
	var has [MaxShards + 1]bool
	highest := smallID(0)
	for slot, last := 0, smallID(0); slot < Slots && r.Err() == nil; {
		run := int(r.UintMax(uint64(Slots - slot)))
		owner := smallID(r.UintMax(MaxShards))
		if run == 0 || owner == last || owner == 0 {
			r.Fail()
		}
		fill(l.owner[slot:slot+run], owner)
		slot, last, highest, has[owner] = slot+run, owner, max(highest, owner), true
	}
	if slices.Contains(has[1:highest+1], false) { // a shard without slots
		r.Fail()
	}
	return l
}

// fill gives slots to a shard. Each copy doubles the part that is done.
func fill(owners []smallID, id smallID) {
	for done := copy(owners, []smallID{id}); done < len(owners); {
		done += copy(owners[done:], owners[:done])
	}
}
