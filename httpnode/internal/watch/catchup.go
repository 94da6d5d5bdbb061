package watch

import (
	"context"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fetch"
)

const (
	maxEventBytes         = 1 << 20     // a long catch-up is sent in parts of about this size
	maxSilence            = time.Second // or after this time
	maxConcurrentCatchUps = 16          // further watchers wait, for at most catchUpWait
	catchUpWait           = 10 * time.Second
	// maxTurn is how long a catch-up counts toward maxConcurrentCatchUps. One that waits for a missing write, a distant
	// owner or its client must not delay the others.
	maxTurn = 20 * time.Millisecond
)

// startOver makes the next event a snapshot of all watched keys. The session stays, so the snapshot will be at least as
// recent as the events that the client has already received.
func (w *Watcher) startOver() {
	w.position = page.WatchPosition{}
	w.all = true
	clear(w.repeats)
}

// catchUp queries the shards for the changes that the client has missed, and sends them. It returns the progress from
// which the inbox has filled meanwhile, or nil if the client has disconnected or the changes cannot be fetched.
func (w *Watcher) catchUp(ctx context.Context) *progress {
	defer w.releaseMemory()
	pause := collectionPause{node: w.hub.node}
	defer pause.end()
	for wasted := time.Duration(0); wasted < shardTimeout; {
		if ctx.Err() != nil || !w.hub.isServing() || !w.awaitMemory(ctx) {
			return nil
		}
		endTurn := w.awaitTurn(ctx)
		if endTurn == nil {
			return nil
		}
		began := time.Now()
		base := w.hub.restartBacklog(w.subscription)
		outcome := w.fetchAndSend(ctx, w.hub.node.Configuration())
		endTurn()
		switch {
		case w.failed:
			return nil
		case outcome == fetchDone:
			return base
		case outcome == fetchCompacted:
			pause.begin()
			w.startOver()
		case w.position.Epoch == 0:
			w.startOver()
		case w.more: // a new fetch may lack the dependencies of the entries already sent
			return nil
		}
		if w.lacking == 0 {
			fetch.Sleep(ctx, retryDelay)
			if outcome != fetchCompacted || pause.wasSettledAt(began) {
				wasted += time.Since(began)
			}
		}
	}
	return nil
}

// fetchAndSend makes one attempt to catch up, in the configuration c.
func (w *Watcher) fetchAndSend(ctx context.Context, c *view.Configuration) fetchResult {
	if c == nil || c.Cluster != w.cluster {
		return fetchFailed
	}
	if w.mayShowLostWrite(c) {
		w.startOver()
	}
	isFirst := w.configuration == nil
	f := fetcher{node: w.hub.node, query: page.Query{
		Prefix:  w.query.Prefix,
		Keys:    w.query.Keys,
		Values:  w.query.Values || !isFirst && !w.all, // w.repeats compares them
		Since:   &w.position,
		OwnKeys: true,
	}}
	p, outcome := f.fetchWrites(ctx, c, w.query.Tokens+","+w.token(c), func(p *page.Page) bool {
		fits := w.reservePageMemory(p, minCatchUpMemory)
		if w.lacking > 0 {
			return false
		}
		isOverdue := !f.skipped && min(time.Since(f.began), w.client.TimeSinceLastWrite()) >= maxSilence
		if fits && p.Size() <= maxEventBytes && !isOverdue {
			return true
		}
		return w.sendOrAbortIfStalled(w.reserved > 0, func() bool { return w.sendPartialEvent(w.takeEntries(p)) })
	})
	w.unreadable = f.unreadable
	if outcome != fetchDone {
		return outcome
	}
	w.reservePageMemory(p, 0)
	if w.lacking > 0 {
		return fetchFailed
	}
	w.moveToPage(c, p)
	if !f.skipped {
		w.asOf = f.began
		for i := range w.fetched {
			if w.fetched[i].Slots != nil {
				w.asOf = completeAsOf(w.hub.node, &c.Shards[i], w.asOf)
			}
		}
	}
	entries := w.takeEntries(p)
	w.repeats.keepOnly(w.position.Open)
	slices.SortFunc(entries, compareEntriesByTime)
	if len(entries) > 0 || isFirst || w.all || w.more {
		w.sendOrAbortIfStalled(w.reserved > 0, func() bool { return w.sendEvent(entries) })
	}
	return fetchDone
}

// moveToPage sets the watcher's position and session to those after the complete page p.
func (w *Watcher) moveToPage(c *view.Configuration, p *page.Page) {
	w.configuration = c
	w.position = p.WatchPosition()
	w.fetched = p.ShardPositions()
	w.session = p.Session()
	w.query.Tokens = "" // the session includes them
}

// fetchedFor returns the position of the last catch-up in the shard of a watched key.
func (w *Watcher) fetchedFor(key []byte) *page.ShardPosition {
	slot := shard.SlotOf(string(key))
	return &w.fetched[slices.IndexFunc(w.fetched, func(s page.ShardPosition) bool { return s.Slots != nil && s.Slots.Has(slot) })]
}

// takeEntries removes the entries from the page p, and returns those that must be sent.
func (w *Watcher) takeEntries(p *page.Page) []wire.Entry {
	return w.repeats.apply(p.DrainChanges(), w.hasIntent)
}

// awaitTurn waits until fewer than maxConcurrentCatchUps watchers are catching up. It returns the function that ends the
// turn, or nil if the stream must end. A stream that has begun waits without a timeout, and sends its heartbeats.
func (w *Watcher) awaitTurn(ctx context.Context) (end func()) {
	var heartbeat, timeout <-chan time.Time
	if w.configuration != nil && !w.all && !w.more {
		heartbeat = w.heartbeat.C
	} else {
		timeout = time.After(catchUpWait)
	}
	for {
		select {
		case w.hub.catchingUp <- struct{}{}:
			return w.hub.limitTurn()
		case <-heartbeat:
			if !w.sendHeartbeat() {
				return nil
			}
		case <-timeout:
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

// limitTurn ends a turn after maxTurn, or when end is called.
func (h *Hub) limitTurn() (end func()) {
	timer := time.AfterFunc(maxTurn, func() { <-h.catchingUp })
	return func() {
		if timer.Stop() {
			<-h.catchingUp
		}
	}
}
