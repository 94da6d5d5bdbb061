package httpnode

import (
	"context"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// An event stays in memory until the client has read it. The entries of a catch-up are the watcher's own copies, and
// are charged to the event budget. The hub's updates are shared, and are charged only if they outlive its buffer.

const (
	// entryOverhead is the approximate memory of an entry apart from its key and value, in bytes.
	entryOverhead = 100
	// batchMemory is the least reservation for a catch-up of several parts: a full page, and the part that overflows it.
	batchMemory = 2 * maxPageBytes
	// stallTimeout is how long a client may stop reading a large event while other watchers wait for memory.
	stallTimeout = 2 * time.Second
)

// reserve raises the watcher's reservation to size without waiting, and reports whether it could.
func (t *watcher) reserve(size int64) bool {
	ok := t.memory.Try(size)
	if ok {
		t.reserved = max(t.reserved, size)
	}
	return ok
}

func (t *watcher) releaseMemory() {
	t.memory.Release()
	t.reserved = 0
}

// reservePage reserves memory for the entries of p, no less than least if they are large, and reports whether there
// was enough. If not, a watcher that already holds batchMemory should send them immediately, so that a long catch-up
// never starts over. For any other watcher reservePage sets t.lacking: it must discard p and call awaitMemory.
func (t *watcher) reservePage(p *page.Page, least int64) bool {
	size := charge(p.Size() + entryOverhead*len(p.Entries()))
	if size == 0 {
		return true
	}
	size = max(size, least)
	fits := t.reserve(size)
	if !fits && t.reserved < batchMemory {
		t.lacking = size
	}
	return fits
}

// awaitMemory waits for the memory that the last attempt to catch up lacked, if any. It returns false on a timeout or if
// the client is gone.
func (t *watcher) awaitMemory(ctx context.Context) bool {
	if t.lacking == 0 {
		return true
	}
	t.releaseMemory()
	if !t.memory.Wait(ctx, t.lacking, catchUpWait) {
		return false
	}
	t.reserved, t.lacking = t.lacking, 0
	return true
}

// retain accounts for an update that the watcher is about to process. If it returns true, the caller must unpin m.
// Otherwise the watcher must catch up instead.
func (t *watcher) retain(m *update) bool {
	if !t.ahead.IsZero() { // the entries will be added to t.held
		if t.heldSize += m.size; !t.reserve(charge(t.heldSize)) {
			return false
		}
	}
	return t.pages.hub.pin(m, &t.pages.events)
}

// sendGuarded calls send, and reports whether it succeeded. If the event is large, the stream is aborted when revoked
// is closed, or when the client stops reading while other watchers wait for memory. revoked is nil unless the event is
// from a large update of the hub.
func (t *watcher) sendGuarded(revoked <-chan struct{}, send func() bool) bool {
	if t.reserved == 0 && revoked == nil {
		return send()
	}
	var guard sync.WaitGroup
	done := make(chan struct{})
	guard.Go(func() {
		if t.mustYield(revoked, done) {
			t.abort()
		}
	})
	sent := send()
	close(done)
	guard.Wait()
	return sent && !t.aborted
}

// mustYield returns true as soon as the watcher must give up its memory, or false when done is closed.
func (t *watcher) mustYield(revoked, done <-chan struct{}) bool {
	timer := time.NewTimer(stallTimeout)
	defer timer.Stop()
	for {
		select {
		case <-done:
			return false
		case <-revoked:
			return true
		case <-timer.C:
			if t.idle() >= stallTimeout && t.pages.events.HasWaiters() {
				return true
			}
			timer.Reset(stallTimeout / 8)
		}
	}
}

// pin registers a watcher as a sender of m, so that m is charged to b if the hub drops it before unpin is called. It
// returns false if the hub has dropped m already. Small updates are not tracked.
func (h *hub) pin(m *update, b *budget.Budget) bool {
	if charge(m.size) == 0 {
		return true
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if m.dropped {
		return false
	}
	if m.revoked == nil {
		m.memory, m.revoked = b.Reserve(), make(chan struct{})
	}
	m.senders++
	return true
}

// unpin undoes a successful pin.
func (h *hub) unpin(m *update) {
	if charge(m.size) == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if m.senders--; m.senders == 0 {
		m.memory.Release()
	}
}

// drop records that m has left the hub's buffer. The caller holds the hub's mutex.
func (m *update) drop() {
	if m.dropped = true; m.senders > 0 && !m.memory.Try(int64(m.size)) {
		close(m.revoked)
	}
}
