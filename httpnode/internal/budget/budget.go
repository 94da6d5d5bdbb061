// Package budget bounds the memory that concurrent requests hold together.
package budget

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Budget limits the total memory of its users to Limit bytes. Small requests are exempt, so that large requests
// cannot lock them out.
type Budget struct {
	Limit int64
	// HasPriority, if not nil, selects the requests that must not wait for slow ones. One of them at a time may exceed
	// the limit. It is called only if the budget is short.
	HasPriority func(request any) bool

	overdrawn atomic.Bool // such a request is in progress

	mu      sync.Mutex
	used    int64
	waiters []*waiter // in order of arrival
}

type waiter struct {
	size    int64
	granted chan struct{}
}

// maxExemptBytes is the size up to which a request does not count against a budget.
const maxExemptBytes = 4 << 10

// ConnectionMemory is the approximate memory of one connection, in bytes.
const ConnectionMemory = 32 << 10

// BytesToReserve returns how many bytes a decoded request, a response or an event of the given size must reserve. It
// returns 0 for small sizes, because the connection limit already bounds their total.
func BytesToReserve(size int) int64 {
	if size <= ConnectionMemory {
		return 0
	}
	return int64(size)
}

// TryAcquire reserves memory without waiting. *held is the number of bytes that the caller has already reserved, and
// TryAcquire raises it to at least size. It returns false, and changes nothing, if the budget does not have enough
// bytes left.
func (b *Budget) TryAcquire(held *int64, size int64) bool {
	if size <= maxExemptBytes || size <= *held {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if size-*held > b.Limit-b.used {
		return false
	}
	b.used += size - *held
	*held = size
	return true
}

// ReleaseReserved returns all of a caller's reserved memory to the budget. *held is the number of reserved bytes, and
// is set to zero.
func (b *Budget) ReleaseReserved(held *int64) { b.shrinkReservation(held, 0) }

func (b *Budget) shrinkReservation(held *int64, size int64) {
	if size >= *held {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= *held - size
	*held = size
	b.grantWaitersLocked()
}

// grantWaitersLocked gives free memory to the waiters in order of arrival, so that a large request does not starve.
// Small requests may overtake a blocked one, so that they do not wait for the memory that a large one needs. The caller
// holds b.mu.
func (b *Budget) grantWaitersLocked() {
	blocked := false
	b.waiters = slices.DeleteFunc(b.waiters, func(w *waiter) bool {
		if w.size > b.Limit-b.used || blocked && w.size > b.Limit/32 {
			blocked = true
			return false
		}
		b.used += w.size
		close(w.granted)
		return true
	})
}

// waitAndAcquire takes size bytes from the budget as soon as they are free. It returns false if the timeout passes or
// ctx ends first.
func (b *Budget) waitAndAcquire(ctx context.Context, size int64, timeout time.Duration) bool {
	b.mu.Lock()
	if len(b.waiters) == 0 && size <= b.Limit-b.used {
		b.used += size
		b.mu.Unlock()
		return true
	}
	w := &waiter{size: size, granted: make(chan struct{})}
	b.waiters = append(b.waiters, w)
	b.grantWaitersLocked()
	b.mu.Unlock()

	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-w.granted:
		return true
	case <-ctx.Done():
	case <-timer.C:
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.waiters, w)
	if i < 0 { // granted at the last moment
		return true
	}
	b.waiters = slices.Delete(b.waiters, i, i+1)
	b.grantWaitersLocked()
	return false
}

// Used returns the number of bytes that all callers hold.
func (b *Budget) Used() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// HasWaiters reports whether any reservation is waiting for memory.
func (b *Budget) HasWaiters() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiters) > 0
}

// Reservation is the part of a budget that one request holds. It is not safe for concurrent use.
//
// A reservation counts as at most three quarters of the limit. So a request that needs more than the whole budget still
// succeeds, but never at the same time as another such request, and it leaves room for smaller ones.
type Reservation struct {
	Request any // for Budget.HasPriority; may be nil

	budget    *Budget
	held      int64
	overdraws bool
}

// NewReservation returns an empty reservation.
func (b *Budget) NewReservation() Reservation { return Reservation{budget: b} }

func (r *Reservation) capReservationSize(size int64) int64 { return min(size, r.budget.Limit/4*3) }

// TryGrow raises the reservation to at least size without waiting, and reports whether it could.
func (r *Reservation) TryGrow(size int64) bool {
	return r.overdraws || r.budget.TryAcquire(&r.held, r.capReservationSize(size)) || r.tryOverdraw()
}

// tryOverdraw reports whether r has become the one reservation that may exceed the limit.
func (r *Reservation) tryOverdraw() bool {
	b := r.budget
	r.overdraws = r.Request != nil && b.HasPriority != nil && b.HasPriority(r.Request) && b.overdrawn.CompareAndSwap(false, true)
	return r.overdraws
}

// GrowOrWait is like TryGrow, but if the reservation is empty, it waits up to timeout for the memory. A reservation
// that already holds memory never waits, so two reservations cannot wait for each other.
func (r *Reservation) GrowOrWait(ctx context.Context, size int64, timeout time.Duration) bool {
	size = r.capReservationSize(size)
	if r.held > 0 || r.overdraws || size <= maxExemptBytes {
		return r.TryGrow(size)
	}
	isShort := r.budget.HasWaiters() || size > r.budget.Limit-r.budget.Used()
	if isShort && r.tryOverdraw() {
		return true
	}
	if r.budget.waitAndAcquire(ctx, size, timeout) {
		r.held = size
	}
	return r.held > 0
}

// Shrink lowers the reservation to at most size.
func (r *Reservation) Shrink(size int64) { r.budget.shrinkReservation(&r.held, size) }

// Release returns all of the reserved memory to the budget.
func (r *Reservation) Release() {
	r.Shrink(0)
	if r.overdraws {
		r.overdraws = false
		r.budget.overdrawn.Store(false)
	}
}
