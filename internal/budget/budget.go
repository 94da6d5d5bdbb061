// Package budget bounds the memory that requests under way hold together.
package budget

import "sync/atomic"

// Budget is a number of bytes. A small request needs none of it, so that large requests cannot keep
// a small one out.
type Budget struct {
	Limit int64
	used  atomic.Int64
}

// freeOfCharge is the size up to which nothing is taken from a budget.
const freeOfCharge = 4 << 10

// Take raises what its caller holds to at least size; false when there is not enough, and then
// nothing has changed.
func (b *Budget) Take(held *int64, size int64) bool {
	if size <= freeOfCharge || size <= *held {
		return true
	}
	more := size - *held
	if b.used.Add(more) > b.Limit {
		b.used.Add(-more)
		return false
	}
	*held = size
	return true
}

// Give returns everything that its caller holds.
func (b *Budget) Give(held *int64) {
	if *held > 0 {
		b.used.Add(-*held)
		*held = 0
	}
}

// Used is the number of bytes that all callers hold.
func (b *Budget) Used() int64 { return b.used.Load() }
