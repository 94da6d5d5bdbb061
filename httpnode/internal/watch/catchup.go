package watch

import (
	"context"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fetch"
)

// resetToFullSnapshot makes the next event a snapshot of all watched keys. The snapshot will be at least as recent as
// the events that the client has already received.
func (w *Watcher) resetToFullSnapshot() {
	if w.token != "" {
		w.tokens += "," + w.token
	}
	w.known, w.token, w.all = page.WatchPosition{}, "", true
	w.needsValues = false
	clear(w.repeats)
}

// catchUp queries the shards for the writes that the client has missed, and sends them to the client, until the watcher
// can continue from the buffer of the hub. It returns false if the client has disconnected or the writes cannot
// be fetched.
func (w *Watcher) catchUp(ctx context.Context) bool {
	defer w.releaseCatchUpSlot()
	w.held, w.heldSize = nil, 0
	w.releaseMemory()
	pause := collectionPause{node: w.hub.node}
	defer pause.end()
	for wasted := time.Duration(0); wasted < shardTimeout; {
		if ctx.Err() != nil || !w.hub.isServing() || !w.awaitMemory(ctx) || !w.acquireCatchUpSlot(ctx) {
			return false
		}
		next, published, running := w.hub.streamPosition()
		began, f := time.Now(), w.prepareFetch(&published, running)
		w.beginTracking(&f.query, &published)
		p, outcome := f.fetchWrites(ctx, w.tokens, func(p *page.Page) bool {
			fits := w.reservePageMemory(p, minCatchUpMemory)
			if w.lacking > 0 {
				return false
			}
			if fits && p.Size() <= maxEventBytes && (f.skipped || time.Since(began) < maxJoinLag || w.client.TimeSinceLastWrite() < maxJoinLag) {
				return true
			}
			w.releaseCatchUpSlot() // a slow client must not block other watchers
			entries := w.takeEntries(p, published.known.Vector, running)
			return w.sendOrAbortIfStalled(nil, func() bool { return w.sendPartialEvent(entries) }) && w.acquireCatchUpSlot(ctx)
		})
		if outcome == fetchDone {
			w.reservePageMemory(p, 0)
		}
		w.releaseCatchUpSlot()
		if w.failed {
			return false
		}
		if outcome == fetchCompacted {
			pause.begin()
		}
		if outcome != fetchDone || w.lacking > 0 {
			if outcome == fetchCompacted || len(w.known.Vector) == 0 {
				w.resetToFullSnapshot()
			} else if w.more { // a new fetch may lack the dependencies of the entries already sent
				return false
			}
			if w.lacking == 0 {
				fetch.Sleep(ctx, retryDelay)
				if outcome != fetchCompacted || pause.wasSettledAt(began) {
					wasted += time.Since(began)
				}
			}
			continue
		}
		_, _, token := p.RangeEndAndToken()
		w.known, w.token, w.asOf = p.WatchPosition(), string(token), f.fetchedUpToTime(w.asOf)
		entries := w.takeEntries(p, published.known.Vector, running)
		slices.SortFunc(entries, compareEntriesByTime)
		sent := w.sendOrAbortIfStalled(nil, func() bool { return w.sendEvent(entries) })
		w.releaseMemory()
		switch {
		case !sent:
			return false
		case !running:
			// The watcher knows the open transactions of only its own keys.
			from := page.WatchPosition{Context: w.known.Context, Expired: w.known.Expired}
			w.hub.start(update{known: from, token: w.token, asOf: w.asOf}) // no effect if another watcher has started it
		case time.Since(began) <= maxJoinLag:
			// While a shard is down, the hub may never catch up, so only wait for it if there is no other way.
			w.joinHub(next, &published, p.VersionKindsSeen() != 0 || w.untracked && !f.skipped)
			return true
		}
	}
	return false
}

// beginTracking prepares to record the entries that the fetch with the query q returns. published is the latest update
// of the hub.
func (w *Watcher) beginTracking(q *page.Query, published *update) {
	w.newest = make(map[string]wire.Entry)
	w.repeats.keepOnly(w.known.Open)
	isSnapshot := w.known.Epoch == 0 // which omits deletions
	w.untracked = isSnapshot || !q.Values || !w.hubHasCaughtUp(published)
}

// joinHub makes the watcher continue with the update that has the sequence number next. published is the update before
// it. If waitIfAhead is true, the client gets no events until the hub has caught up with it.
func (w *Watcher) joinHub(next int, published *update, waitIfAhead bool) {
	w.next, w.ahead, w.needsValues = next, time.Time{}, false
	w.joinedSettled = w.known.IsSettled(w.query.Prefix)
	if waitIfAhead && !w.hubHasCaughtUp(published) {
		w.ahead, w.newest = time.Now(), nil
	}
}

// prepareFetch returns the fetcher for the writes that the client has missed. If the hub is running, the fetch includes
// at least the writes that it has published.
func (w *Watcher) prepareFetch(published *update, running bool) fetcher {
	f := fetcher{node: w.hub.node, query: page.Query{Prefix: w.query.Prefix, Values: w.query.Values || w.needsValues, Since: &w.known}}
	if !running {
		return f
	}
	f.query.Least, w.asOf = &published.known.Context, published.asOf
	// The fetch can skip a shard only if the watcher has all its published writes. If it has no others either, the
	// hub's open keys are its own.
	if !w.known.OpenKnown && w.hubHasCaughtUp(published) {
		f.query.Since = new(w.known)
		f.query.Since.Open, f.query.Since.OpenKnown = published.known.Open, published.known.OpenKnown
	}
	return f
}

// takeEntries removes the key-value entries that were fetched into the page p, and returns those that must be sent.
// published is the version vector of the writes that the hub has fetched. If the hub is running, entries that it has
// not fetched yet are recorded in w.newest and w.repeats.
func (w *Watcher) takeEntries(p *page.Page, published causal.Vector, running bool) []wire.Entry {
	entries := p.DrainChanges()
	for _, e := range entries {
		if running && !published.Covers(e.Dot) {
			// Store only the timestamp and the write ID. Storing e.Key would keep the shard's whole response in memory.
			w.newest[string(e.Key)] = wire.Entry{Clock: e.Clock, Dot: e.Dot}
		}
	}
	return w.repeats.apply(entries, func(e wire.Entry) bool {
		return w.hasIntent(e) || running && !w.untracked && !published.Covers(e.Dot)
	})
}

// acquireCatchUpSlot waits until fewer than maxConcurrentCatchUps watchers are catching up. It returns false on a
// timeout or if the client has disconnected.
func (w *Watcher) acquireCatchUpSlot(ctx context.Context) bool {
	late := time.NewTimer(catchUpWait)
	defer late.Stop()
	select {
	case w.hub.catchingUp <- struct{}{}:
		w.admitted = true
	case <-late.C:
	case <-ctx.Done():
	}
	return w.admitted
}

func (w *Watcher) releaseCatchUpSlot() {
	if w.admitted {
		<-w.hub.catchingUp
		w.admitted = false
	}
}
