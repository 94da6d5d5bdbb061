package httpnode

import (
	"hash/maphash"
	"slices"
)

// offsetSet is a hash set of substrings of one text, each stored as its offset in the text. It finds duplicates in a
// request body with at most 11 bytes for each substring, whereas a map of strings would take several times the size of
// the body. Offset 0 cannot be stored.
type offsetSet struct {
	slots []uint32 // open addressing; the length is a power of two
	count int
}

var hashSeed = maphash.MakeSeed()

func hashText(text []byte) uint32 { return uint32(maphash.Bytes(hashSeed, text)) }

// add inserts the substring with the given offset and hash, and reports whether it was not in the set yet. Both
// callbacks take the offset of a stored substring: equalsStored compares it with the new one, and hashStored returns
// its hash.
func (s *offsetSet) add(offset, hash uint32, equalsStored func(uint32) bool, hashStored func(uint32) uint32) bool {
	if s.count >= len(s.slots)/4*3 {
		old := s.slots
		s.slots = make([]uint32, max(32, 2*len(old)))
		for _, stored := range old {
			if stored != 0 {
				*s.findSlot(hashStored(stored), func(uint32) bool { return false }) = stored
			}
		}
	}
	slot := s.findSlot(hash, equalsStored)
	if *slot != 0 {
		return false
	}
	*slot = offset
	s.count++
	return true
}

// findSlot returns the slot of the stored substring for which equalsStored is true, or else a free slot.
func (s *offsetSet) findSlot(hash uint32, equalsStored func(uint32) bool) *uint32 {
	for i := hash; ; i++ {
		if slot := &s.slots[i&uint32(len(s.slots)-1)]; *slot == 0 || equalsStored(*slot) {
			return slot
		}
	}
}

// takeSortedOffsets empties the set and returns its offsets in ascending order.
func (s *offsetSet) takeSortedOffsets() []uint32 {
	offsets := slices.DeleteFunc(s.slots, func(offset uint32) bool { return offset == 0 })
	slices.Sort(offsets)
	*s = offsetSet{}
	return offsets
}
