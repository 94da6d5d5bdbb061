package httpnode

import (
	"hash/maphash"
	"slices"
)

// offsetSet is a hash set of pieces of one text, each stored as its offset. It finds duplicates in a request body with
// at most 11 bytes for each piece; a map of strings takes several times the size of the body. Offset 0 cannot be stored.
type offsetSet struct {
	slots []uint32 // open addressing; the length is a power of two
	count int
}

var hashSeed = maphash.MakeSeed()

func hashText(text []byte) uint32 { return uint32(maphash.Bytes(hashSeed, text)) }

// add inserts the piece at an offset and reports whether it is new. same reports whether a stored piece equals it, and
// rehash returns the hash of a stored piece.
func (s *offsetSet) add(offset, hash uint32, same func(uint32) bool, rehash func(uint32) uint32) bool {
	if s.count >= len(s.slots)/4*3 {
		old := s.slots
		s.slots = make([]uint32, max(32, 2*len(old)))
		for _, stored := range old {
			if stored != 0 {
				*s.find(rehash(stored), func(uint32) bool { return false }) = stored
			}
		}
	}
	slot := s.find(hash, same)
	if *slot != 0 {
		return false
	}
	*slot = offset
	s.count++
	return true
}

// find returns the slot of an equal piece, or else a free one.
func (s *offsetSet) find(hash uint32, same func(uint32) bool) *uint32 {
	for i := hash; ; i++ {
		if slot := &s.slots[i&uint32(len(s.slots)-1)]; *slot == 0 || same(*slot) {
			return slot
		}
	}
}

// drain empties the set and returns its offsets in ascending order.
func (s *offsetSet) drain() []uint32 {
	offsets := slices.DeleteFunc(s.slots, func(offset uint32) bool { return offset == 0 })
	slices.Sort(offsets)
	*s = offsetSet{}
	return offsets
}
