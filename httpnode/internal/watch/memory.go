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
	entryOverhead = 128
	// deliveryOverhead is the memory that each receiver adds to an update.
	deliveryOverhead = 48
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

// sendOrAbortIfStalled calls send to send a watch event, and reports whether it succeeded. If the event is large, it
// aborts the stream when the client stops reading while other watchers wait for memory.
func (w *Watcher) sendOrAbortIfStalled(isLarge bool, send func() bool) bool {
	if !isLarge {
		return send()
	}
	var guard sync.WaitGroup
	done := make(chan struct{})
	aborted := false
	guard.Go(func() {
		if w.waitForStall(done) {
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

// waitForStall blocks while an event is being sent. It returns true as soon as the stream must be aborted to free its
// memory, or false when done is closed.
func (w *Watcher) waitForStall(done <-chan struct{}) bool {
	timer := time.NewTimer(stallTimeout)
	defer timer.Stop()
	for {
		select {
		case <-done:
			return false
		case <-timer.C:
			if w.client.TimeSinceLastWrite() >= stallTimeout && w.hub.memory.HasWaiters() {
				return true
			}
			timer.Reset(stallTimeout / 8)
		}
	}
}
