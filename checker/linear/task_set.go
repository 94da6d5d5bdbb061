package linear

import mathbits "math/bits"

// taskSet is a bit set of the tasks in a search window.
type taskSet []uint64

func bitsetWords(n int) int { return (n + 63) / 64 }

func (b taskSet) has(i int) bool { return b[i>>6]&(1<<(i&63)) != 0 }

func (b taskSet) set(i int) { b[i>>6] |= 1 << (i & 63) }

func (b taskSet) isSubsetOf(other taskSet) bool {
	for i, word := range b {
		if word&^other[i] != 0 {
			return false
		}
	}
	return true
}

func (b taskSet) count() (n int) {
	for _, word := range b {
		n += mathbits.OnesCount64(word)
	}
	return n
}
