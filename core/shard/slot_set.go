package shard

import (
	"math/bits"

	"github.com/sequitur-kv/sequitur/core/codec"
)

// Set is a set of slots. The zero value is empty; sets compare with ==.
type Set struct{ words [Slots / 64]uint64 }

// Add adds slot to the set.
func (s *Set) Add(slot Slot) { s.words[slot/64] |= 1 << (slot % 64) }

// Has reports whether slot is in the set.
func (s *Set) Has(slot Slot) bool { return s.words[slot/64]&(1<<(slot%64)) != 0 }

// Contains reports whether every slot of other is in the set.
func (s *Set) Contains(other *Set) bool {
	for i, word := range &other.words {
		if word&^s.words[i] != 0 {
			return false
		}
	}
	return true
}

// Len returns the number of slots in the set.
func (s *Set) Len() int {
	n := 0
	for _, word := range &s.words {
		n += bits.OnesCount64(word)
	}
	return n
}

// All returns the set of all slots.
func All() Set {
	var s Set
	s.addRun(0, Slots)
	return s
}

// IsEmpty reports whether the set is empty.
func (s *Set) IsEmpty() bool { return *s == Set{} }

// Intersects reports whether the sets have a slot in common.
func (s *Set) Intersects(other *Set) bool {
	for i, word := range &other.words {
		if word&s.words[i] != 0 {
			return true
		}
	}
	return false
}

// Union returns the slots that are in either set.
func (s *Set) Union(other *Set) Set {
	union := *s
	for i, word := range &other.words {
		union.words[i] |= word
	}
	return union
}

// Intersect returns the slots that are in both sets.
func (s *Set) Intersect(other *Set) Set {
	common := *s
	for i, word := range &other.words {
		common.words[i] &= word
	}
	return common
}

// Minus returns the slots of s that are not in other.
func (s *Set) Minus(other *Set) Set {
	rest := *s
	for i, word := range &other.words {
		rest.words[i] &^= word
	}
	return rest
}

// UpTo returns the slots of s up to and including last.
func (s *Set) UpTo(last Slot) Set {
	var low Set
	low.addRun(0, int(last)+1)
	return s.Intersect(&low)
}

// Lowest returns the n lowest slots of s, or all of s if it has fewer.
func (s *Set) Lowest(n int) (lowest Set) {
	for i, word := range s.words {
		for ; word != 0 && n > 0; n-- {
			lowest.words[i] |= word & -word
			word &= word - 1
		}
	}
	return lowest
}

// First returns the lowest slot of the set. ok is false if the set is empty.
func (s *Set) First() (slot Slot, ok bool) {
	first := s.runEnd(0, false)
	return Slot(first % Slots), first < Slots
}

// runEnd returns the end of the run of slots that begins at start and lies in the set (if present is true) or outside
// it (if false). The result is the first slot after that run, or Slots.
func (s *Set) runEnd(start int, present bool) int {
	var flip uint64
	if present {
		flip = ^flip
	}
	from := ^uint64(0) << (uint(start) % 64)
	for i := uint(start) / 64; i < uint(len(s.words)); i++ {
		if word := (s.words[i] ^ flip) & from; word != 0 {
			return int(i)*64 + bits.TrailingZeros64(word)
		}
		from = ^uint64(0)
	}
	return Slots
}

// addRun adds the slots in [start, end).
func (s *Set) addRun(start, end int) {
	if start >= end {
		return
	}
	i, last, word := uint(start)/64, uint(end-1)/64, ^uint64(0)<<(uint(start)%64)
	for ; i < last; i++ {
		s.words[i] |= word
		word = ^uint64(0)
	}
	s.words[last] |= word & (^uint64(0) >> (63 - uint(end-1)%64))
}

// AppendSet appends the set as the lengths of its alternating runs, absent slots first. The contiguous sets of a new
// cluster take only a few bytes.
func AppendSet(buf []byte, s *Set) []byte {
	for slot, present := 0, false; slot < Slots; present = !present {
		end := s.runEnd(slot, present)
		buf = codec.AppendUint(buf, uint64(end-slot))
		slot = end
	}
	return buf
}

// ReadSet decodes the output of AppendSet.
func ReadSet(r *codec.Reader) Set {
	var s Set
	for slot, present := 0, false; slot < Slots && r.Err() == nil; present = !present {
		run := int(r.UintMax(uint64(Slots - slot)))
		if run == 0 && (present || slot > 0) { // only the first run may be empty
			r.Fail()
		}
		if present {
			s.addRun(slot, slot+run)
		}
		slot += run
	}
	return s
}
