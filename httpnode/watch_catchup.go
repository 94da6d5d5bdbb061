package httpnode

import (
	"context"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// resetToFullSnapshot makes the next event a snapshot of all watched keys. The snapshot will be at least as recent as
// the events that the client has already received.
func (w *watcher) resetToFullSnapshot() {
	if w.token != "" {
		w.tokens += "," + w.token
	}
	w.known, w.token, w.all = page.WatchPosition{}, "", true
	w.needsValues = false
	clear(w.repeats)
}

// catchUp queries the shards for the writes that the client has missed, and sends them to the client, until the watcher
// can continue from the buffer of the shared watchBroadcaster. It returns false if the client has disconnected or the
// writes cannot be fetched.
func (w *watcher) catchUp(ctx context.Context) bool {
	defer w.releaseCatchUpSlot()
	w.held, w.heldSize = nil, 0
	w.releaseMemory()
	pause := collectionPause{engine: w.handler.engine}
	defer pause.end()
	for wasted := time.Duration(0); wasted < broadcasterShardTimeout; {
		if ctx.Err() != nil || w.handler.notServingReason() != "" || !w.awaitMemory(ctx) || !w.acquireCatchUpSlot(ctx) {
			return false
		}
		next, published, running := w.handler.broadcaster.streamPosition()
		began, f := time.Now(), w.prepareFetch(&published, running)
		w.beginTracking(&f.query, &published)
		p, outcome := f.fetchWrites(ctx, w.tokens, func(p *page.Page) bool {
			fits := w.reservePageMemory(p, minCatchUpMemory)
			if w.lacking > 0 {
				return false
			}
			if fits && p.Size() <= maxPageBytes && (f.skipped || time.Since(began) < maxJoinLag || time.Since(w.wrote) < maxJoinLag) {
				return true
			}
			w.releaseCatchUpSlot() // a slow client must not block other watchers
			entries := w.takeEntries(p, published.known.Vector, running)
			return w.sendOrAbortIfStalled(nil, func() bool { return w.sendEvent(entries, "", "", true) }) && w.acquireCatchUpSlot(ctx)
		})
		if outcome == fetchDone {
			w.reservePageMemory(p, 0)
		}
		w.releaseCatchUpSlot()
		if w.err != nil || w.aborted {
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
				sleepUnlessDone(ctx, watchRetryDelay)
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
		sent := w.sendOrAbortIfStalled(nil, func() bool { return w.sendEventOrKeepAlive(entries, w.eventID(), w.token) })
		w.releaseMemory()
		switch {
		case !sent:
			return false
		case !running:
			// The watcher knows the open transactions of only its own keys.
			from := page.WatchPosition{Context: w.known.Context, Expired: w.known.Expired}
			w.handler.broadcaster.start(watchUpdate{known: from, token: w.token, asOf: w.asOf}) // no effect if another watcher has started it
		case time.Since(began) <= maxJoinLag:
			// While a shard is down, the broadcaster may never catch up, so only wait for it if there is no other way.
			w.joinBroadcaster(next, &published, p.VersionKindsSeen() != 0 || w.untracked && !f.skipped)
			return true
		}
	}
	return false
}

// beginTracking prepares to record the entries that the fetch with the query q returns. published is the latest update
// of the watchBroadcaster.
func (w *watcher) beginTracking(q *page.Query, published *watchUpdate) {
	w.newest = make(map[string]wire.Entry)
	w.repeats.keepOnly(w.known.Open)
	isSnapshot := w.known.Epoch == 0 // which omits deletions
	w.untracked = isSnapshot || !q.Values || !w.broadcasterHasCaughtUp(published)
}

// joinBroadcaster makes the watcher continue with the update that has the sequence number next. published is the update
// before it. If waitIfAhead is true, the client gets no events until the watchBroadcaster has caught up with it.
func (w *watcher) joinBroadcaster(next int, published *watchUpdate, waitIfAhead bool) {
	w.next, w.ahead, w.needsValues = next, time.Time{}, false
	w.joinedSettled = w.known.IsSettled(w.prefix)
	if waitIfAhead && !w.broadcasterHasCaughtUp(published) {
		w.ahead, w.newest = time.Now(), nil
	}
}

// prepareFetch returns the fetcher for the writes that the client has missed. If the watchBroadcaster is running, the
// fetch includes at least the writes that it has published.
func (w *watcher) prepareFetch(published *watchUpdate, running bool) watchFetcher {
	f := watchFetcher{engine: w.handler.engine, query: page.Query{Prefix: w.prefix, Values: w.values || w.needsValues, Since: &w.known}}
	if !running {
		return f
	}
	f.query.Least, w.asOf = &published.known.Context, published.asOf
	// The fetch can skip a shard only if the watcher has all its published writes. If it has no others either, the
	// broadcaster's open keys are its own.
	if !w.known.OpenKnown && w.broadcasterHasCaughtUp(published) {
		f.query.Since = new(w.known)
		f.query.Since.Open, f.query.Since.OpenKnown = published.known.Open, published.known.OpenKnown
	}
	return f
}

// takeEntries removes the key-value entries that were fetched into the page p, and returns those that must be sent.
// published is the version vector of the writes that the shared watchBroadcaster has fetched. If the watchBroadcaster
// is running, entries that it has not fetched yet are recorded in w.newest and w.repeats.
func (w *watcher) takeEntries(p *page.Page, published causal.Vector, running bool) []wire.Entry {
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
func (w *watcher) acquireCatchUpSlot(ctx context.Context) bool {
	late := time.NewTimer(catchUpWait)
	defer late.Stop()
	select {
	case w.handler.catchingUp <- struct{}{}:
		w.admitted = true
	case <-late.C:
	case <-ctx.Done():
	}
	return w.admitted
}

func (w *watcher) releaseCatchUpSlot() {
	if w.admitted {
		<-w.handler.catchingUp
		w.admitted = false
	}
}
