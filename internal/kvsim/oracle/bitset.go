package oracle

import "slices"

// bitset is a set of integers below the size given to newBitset. Sets that are combined must have the same size.
type bitset []uint64

func newBitset(size int) bitset { return make(bitset, (size+63)/64) }

func (s bitset) has(i int) bool { return s[i/64]>>(i%64)&1 != 0 }

func (s bitset) add(i int) { s[i/64] |= 1 << (i % 64) }

func (s bitset) remove(i int) { s[i/64] &^= 1 << (i % 64) }

// with returns a copy of s that also contains i.
func (s bitset) with(i int) bitset {
	s = slices.Clone(s)
	s.add(i)
	return s
}

// without returns a copy of s that does not contain i.
func (s bitset) without(i int) bitset {
	s = slices.Clone(s)
	s.remove(i)
	return s
}

// union adds the elements of other, and reports whether s has grown.
func (s bitset) union(other bitset) (grown bool) {
	for i, word := range other {
		grown = grown || word&^s[i] != 0
		s[i] |= word
	}
	return grown
}

// intersect removes the elements that other does not have.
func (s bitset) intersect(other bitset) {
	for i, word := range other {
		s[i] &= word
	}
}

func (s bitset) isSubsetOf(other bitset) bool {
	for i, word := range s {
		if word&^other[i] != 0 {
			return false
		}
	}
	return true
}
