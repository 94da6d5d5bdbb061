package linear

import mathbits "math/bits"

// transactionSet is a bit set of the transactions in a search window.
type transactionSet []uint64

func bitsetWordCount(n int) int { return (n + 63) / 64 }

func (b transactionSet) has(i int) bool { return b[i>>6]&(1<<(i&63)) != 0 }

func (b transactionSet) set(i int) { b[i>>6] |= 1 << (i & 63) }

func (b transactionSet) isSubsetOf(other transactionSet) bool {
	for i, word := range b {
		if word&^other[i] != 0 {
			return false
		}
	}
	return true
}

func (b transactionSet) count() (n int) {
	for _, word := range b {
		n += mathbits.OnesCount64(word)
	}
	return n
}
