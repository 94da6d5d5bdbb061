package watch

import (
	"context"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// A watch event stays in memory until the client has read it. The entries that a watcher fetches to catch up are
// private copies, so they count against the memory budget for events. The updates that the hub buffers are shared by
// all watchers, and count only if they are still being sent after they were evicted from that buffer.

const (
	// entryOverhead is the approximate memory of an entry apart from its key and value, in bytes.
	entryOverhead = 100
	// minCatchUpMemory is the minimum memory, in bytes, that a watcher reserves when fetching its missed writes takes
	// several requests to the shards. It is enough for a full page of entries, plus the parts in flight.
	minCatchUpMemory = maxEventBytes + window
	// stallTimeout is how long a client may stop reading a large event while other watchers wait for memory.
	stallTimeout = 2 * time.Second
)

// tryReserveMemory raises the watcher's reservation to size without waiting, and reports whether it could.
func (w *Watcher) tryReserveMemory(size int64) bool {
	ok := w.memory.TryGrow(size)
	if ok {
		w.reserved = max(w.reserved, size)
	}
	return ok
}

func (w *Watcher) releaseMemory() {
	w.memory.Release()
	w.reserved = 0
}

// reservePageMemory reserves memory for the fetched entries in p, and reports whether there was enough. A small page
// needs no reservation; for any other it reserves at least minSize bytes.
//
// If there was not enough memory, the caller checks w.lacking. If it is zero, the watcher already holds
// minCatchUpMemory bytes and should send the entries immediately, so that a long catch-up never starts over. Otherwise
// the caller must discard p and call awaitMemory.
func (w *Watcher) reservePageMemory(p *page.Page, minSize int64) bool {
	size := budget.BytesToReserve(p.Size() + entryOverhead*len(p.Entries()))
	if size == 0 {
		return true
	}
	size = max(size, minSize)
	fits := w.tryReserveMemory(size)
	if !fits && w.reserved < minCatchUpMemory {
		w.lacking = size
	}
	return fits
}

// awaitMemory blocks until it has reserved the w.lacking bytes that an earlier attempt could not reserve. It returns
// false on a timeout or if the client has disconnected.
func (w *Watcher) awaitMemory(ctx context.Context) bool {
	if w.lacking == 0 {
		return true
	}
	w.releaseMemory()
	if !w.memory.GrowOrWait(ctx, w.lacking, catchUpWait) {
		return false
	}
	w.reserved, w.lacking = w.lacking, 0
	return true
}

// reserveMemoryForUpdate charges the memory budget for a batch of writes that the watcher is about to send. If it
// returns true, the caller must call unpinUpdate afterwards. If it returns false, the watcher cannot use the batch, and
// must fetch the writes from the shards instead.
func (w *Watcher) reserveMemoryForUpdate(u *update) bool {
	if !w.ahead.IsZero() { // the entries will be added to w.held
		if w.heldSize += u.size; !w.tryReserveMemory(budget.BytesToReserve(w.heldSize)) {
			return false
		}
	}
	return w.hub.pinUpdate(u)
}

// sendOrAbortIfStalled calls send to send a watch event, and reports whether it succeeded. To free the memory of a
// large event, it aborts the stream in two cases: if the client stops reading while other watchers wait for memory, or
// if the revoked channel is closed because the memory budget has no room for the event. That channel is
// update.revoked for a large update, and nil for other events.
func (w *Watcher) sendOrAbortIfStalled(revoked <-chan struct{}, send func() bool) bool {
	if w.reserved == 0 && revoked == nil {
		return send()
	}
	var guard sync.WaitGroup
	done, aborted := make(chan struct{}), false
	guard.Go(func() {
		if w.waitForStallOrRevocation(revoked, done) {
			aborted = true
			w.client.Abort()
		}
	})
	sent := send()
	close(done)
	guard.Wait()
	w.failed = w.failed || aborted
	return sent && !aborted
}

// waitForStallOrRevocation blocks while an event is being sent. It returns true as soon as the stream must be aborted
// to free its memory, or false when done is closed.
func (w *Watcher) waitForStallOrRevocation(revoked, done <-chan struct{}) bool {
	timer := time.NewTimer(stallTimeout)
	defer timer.Stop()
	for {
		select {
		case <-done:
			return false
		case <-revoked:
			return true
		case <-timer.C:
			if w.client.TimeSinceLastWrite() >= stallTimeout && w.hub.memory.HasWaiters() {
				return true
			}
			timer.Reset(stallTimeout / 8)
		}
	}
}

// pinUpdate records that a watcher is sending u, which keeps it in memory. If u is evicted from the hub's buffer before
// unpinUpdate is called, its memory is charged to the budget. pinUpdate returns false if u has already been evicted.
// Small updates are not tracked.
func (h *Hub) pinUpdate(u *update) bool {
	if budget.BytesToReserve(u.size) == 0 {
		return true
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if u.dropped {
		return false
	}
	if u.revoked == nil {
		u.memory, u.revoked = h.memory.NewReservation(), make(chan struct{})
	}
	u.senders++
	return true
}

// unpinUpdate records that a watcher has finished sending an update that it had pinned.
func (h *Hub) unpinUpdate(u *update) {
	if budget.BytesToReserve(u.size) == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if u.senders--; u.senders == 0 {
		u.memory.Release()
	}
}

// markEvicted records that the update was evicted from the hub's buffer. If watchers are still sending it, it reserves
// memory for the update, or aborts them if there is none. The caller holds Hub.mu.
func (u *update) markEvicted() {
	if u.dropped = true; u.senders > 0 && !u.memory.TryGrow(int64(u.size)) {
		close(u.revoked)
	}
}
