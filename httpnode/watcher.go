package httpnode

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// Limits of watchers.
const (
	watchRetryDelay       = 250 * time.Millisecond
	maxJoinLag            = time.Second // if a catch-up takes longer, repeat it before joining the broadcaster
	maxConcurrentCatchUps = 16          // further watchers wait, for at most catchUpWait
	catchUpWait           = 10 * time.Second
	partitionGrace        = 3 * time.Second // how long a stream continues on a partitioned node
)

// watcher streams the writes under a key prefix to one client. An event that has an ID marks a causally consistent
// point: by then, the client has received every watched write on which the events so far depend.
type watcher struct {
	*eventStream
	handler *listHandler
	tokens  string // the client's causal-metadata from other requests

	known    page.WatchPosition // identifies the writes that the client has been sent
	token    string             // known, encoded as a causal token
	admitted bool               // the watcher holds a slot of the handler's catchingUp semaphore

	memory   budget.Reservation // reserved for the entries of a catch-up, or for those in held
	reserved int64              // bytes requested from memory, whose reservation may be capped lower
	lacking  int64              // bytes that the last attempt failed to reserve; zero if it succeeded

	topic *prefixWatchers
	next  int // sequence number of the next update to read from the broadcaster
	// joinedSettled is true if no watched key had an intent when the watcher joined the broadcaster. That stands in for
	// what the broadcaster does not know about a shard that has been unreachable since it started.
	joinedSettled bool
	// newest prevents sending an older value of a key after a newer one. It holds, by key, the timestamps of the
	// entries that this watcher fetched and sent before the shared watchBroadcaster had them. It is nil once the
	// watchBroadcaster has caught up.
	newest map[string]wire.Entry

	// These fields are used while the client has seen more writes than the shared watchBroadcaster. If the cluster has
	// counters, sets or transactions, timestamps cannot show which version of a key is newer. The client then gets no
	// events until the watchBroadcaster has caught up.
	ahead    time.Time    // when the client got ahead of the broadcaster; zero if it is not ahead
	held     []wire.Entry // entries from the broadcaster, held back while the client is ahead
	heldSize int          // total bytes of the updates that those entries come from
}

// serveWatch serves an event stream. The stream ends when the client disconnects or loses its permission, or when the
// node can no longer follow the cluster's writes.
func (h *listHandler) serveWatch(w http.ResponseWriter, r *http.Request) {
	q, problem := parseWatchQuery(r)
	if problem != "" {
		writeError(w, r, http.StatusBadRequest, problem)
		return
	}
	tokens, ok := h.readCausalMetadata(w, r, new(cookieSession), &requestOptions{op: wire.OpGet})
	if !ok {
		return
	}
	ctx, end := h.guard.ContextWhileAuthorized(r, auth.Read, q.prefix)
	defer end()
	defer context.AfterFunc(h.broadcaster.streamsCtx, end)()
	watch := &watcher{eventStream: newEventStream(ctx, w, q), handler: h, memory: h.events.NewReservation()}
	defer watch.releaseMemory()
	watch.topic, ok = h.broadcaster.subscribe(q.prefix)
	defer h.broadcaster.unsubscribe(watch.topic)
	switch notServing := h.notServingReason(); {
	case notServing != "":
		watch.reject(r, notServing)
	case !ok:
		watch.reject(r, "Too many watch streams are open on this node; try again later")
	case r.Method == http.MethodHead:
		watch.writeHeader()
	default:
		watch.resumeFromClientState(tokens)
		for watch.catchUp(ctx) && watch.streamPublishedUpdates(ctx) {
		}
		reason := "Not all shards can list their keys at the moment; try again later"
		if watch.lacking > 0 {
			reason = errorTextForClient(errBodyBusy)
		}
		watch.reject(r, cmp.Or(h.notServingReason(), reason))
	}
}

// notServingReason returns the reason why the node cannot serve watches, or "" if it can.
func (h *listHandler) notServingReason() string {
	if h.broadcaster.streamsCtx.Err() != nil {
		return "This node is shutting down; watch at another node"
	}
	return h.engine.notServingReason()
}

// resumeFromClientState initializes the watcher from the client's causal tokens and Last-Event-ID. It ignores tokens
// and ids from another cluster instead of failing, because a browser would keep resending them and cannot react to an
// error.
func (w *watcher) resumeFromClientState(tokens string) {
	list := strings.Fields(strings.ReplaceAll(tokens+","+w.seen, ",", " "))
	w.tokens = strings.Join(w.handler.engine.keepTokensOfThisCluster(list), ",")
	if c := w.handler.engine.currentConfiguration(); c != nil && w.lastEventID != "" {
		if known, err := page.ParseWatchPosition(c, w.lastEventID); err == nil {
			w.known, w.token, w.all = *known, strings.TrimSuffix(w.lastEventID, ","), false
		}
	}
}

// resetToFullSnapshot makes the next event a snapshot of all watched keys. The snapshot will be at least as recent as
// the events that the client has already received.
func (w *watcher) resetToFullSnapshot() {
	if w.token != "" {
		w.tokens += "," + w.token
	}
	w.known, w.token, w.all = page.WatchPosition{}, "", true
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
		w.newest = make(map[string]wire.Entry)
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
		entries := w.takeEntries(p, published.known.Vector, running)
		slices.SortFunc(entries, compareEntriesByTime)
		_, _, token := p.RangeEndAndToken()
		w.known, w.token, w.asOf = p.WatchPosition(), string(token), f.fetchedUpToTime(w.asOf)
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
			w.joinedSettled = w.known.IsSettled(w.prefix)
			if w.next, w.ahead = next, (time.Time{}); p.VersionKindsSeen() != 0 && !w.broadcasterHasCaughtUp(&published) {
				w.ahead, w.newest = time.Now(), nil
			}
			return true
		}
	}
	return false
}

// prepareFetch returns the fetcher for the writes that the client has missed. If the watchBroadcaster is running, the
// fetch includes at least the writes that it has published.
func (w *watcher) prepareFetch(published *watchUpdate, running bool) watchFetcher {
	f := watchFetcher{engine: w.handler.engine, query: page.Query{Prefix: w.prefix, Values: w.values, Since: &w.known}}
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

// takeEntries removes and returns the key-value entries that were fetched into the page p. published is the version
// vector of the writes that the shared watchBroadcaster has fetched. If the watchBroadcaster is running, entries that
// it has not fetched yet are recorded in w.newest.
func (w *watcher) takeEntries(p *page.Page, published causal.Vector, running bool) []wire.Entry {
	entries := p.DrainChanges()
	for _, e := range entries {
		if running && !published.Covers(e.Dot) {
			// Store only the timestamp and the write ID. Storing e.Key would keep the shard's whole response in memory.
			w.newest[string(e.Key)] = wire.Entry{Clock: e.Clock, Dot: e.Dot}
		}
	}
	return entries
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

func sleepUnlessDone(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// streamPublishedUpdates streams to the client the new writes under its key prefix, as the shared watchBroadcaster
// publishes them. It returns true if the client has fallen behind and must catch up, and false if the stream must end.
func (w *watcher) streamPublishedUpdates(ctx context.Context) bool {
	heartbeat := time.NewTimer(rand.N(w.heartbeat)) // jitter, since thousands of watchers may start together
	defer heartbeat.Stop()
	for quiet := false; ; {
		backlog, late := w.handler.broadcaster.updatesSince(w.topic, w.next)
		if late {
			return true
		}
		for _, m := range backlog.updates {
			if w.awaitsTransaction(m) || !w.reserveMemoryForUpdate(m) {
				return true
			}
			sent := w.sendPublishedEntries(w.applyUpdate(m), m.revoked)
			if w.handler.broadcaster.unpinUpdate(m); !sent {
				return false
			}
		}
		if w.next = backlog.next; len(backlog.updates) > 0 {
			continue
		}
		if (quiet || !w.ahead.IsZero()) && w.awaitsTransaction(&backlog.now) {
			sleepUnlessDone(ctx, watchRetryDelay) // the catch-up may succeed at once, and lead here again
			return true
		}
		var poll <-chan time.Time // poll, since updates of other topics do not wake the watcher
		if !w.ahead.IsZero() {
			if !w.sendPublishedEntries(w.bufferWhileClientIsAhead(&backlog.now), nil) {
				return false
			}
			if !w.ahead.IsZero() && time.Since(w.ahead) > broadcasterStallTimeout {
				return true
			}
			poll = time.After(broadcasterRetryDelay / 8)
		}
		if quiet {
			w.applyUpdate(&backlog.now)
			if !w.sendEventOrKeepAlive(nil, w.eventID(), w.token) || w.shouldReconnectElsewhere() {
				return false
			}
			quiet = false
			heartbeat.Reset(w.heartbeat)
		}
		select {
		case <-ctx.Done():
			return false
		case <-backlog.more:
		case <-poll:
		case <-heartbeat.C:
			quiet = true
		}
	}
}

// awaitsTransaction reports whether update may lack a transaction's write to a watched key, because a shard is
// unreachable. The watcher then has to fetch its changes itself.
func (w *watcher) awaitsTransaction(update *watchUpdate) bool {
	return update.undecided.HasPrefix(w.prefix) || update.undecided.Unknown && !w.joinedSettled
}

// positionAfter returns the position of the watcher once its client has seen exactly the writes up to update.
func (w *watcher) positionAfter(update *watchUpdate) page.WatchPosition {
	position := update.known
	position.OpenKnown = position.OpenKnown || w.joinedSettled
	return position
}

func (w *watcher) eventID() string { return w.known.EventID(w.token, w.prefix) }

// sendPublishedEntries sends the client one event with entries that the watchBroadcaster has published, unless there
// are none. It returns false if the stream must end.
func (w *watcher) sendPublishedEntries(entries []wire.Entry, revoked <-chan struct{}) bool {
	sent := len(entries) == 0 || w.sendOrAbortIfStalled(revoked, func() bool { return w.sendEvent(entries, w.eventID(), w.token, false) })
	if w.ahead.IsZero() {
		w.heldSize = 0
		w.releaseMemory()
	}
	return sent
}

// broadcasterHasCaughtUp reports whether the watchBroadcaster has caught up with the client: every write that the
// client has been sent is in update or in an earlier one.
func (w *watcher) broadcasterHasCaughtUp(update *watchUpdate) bool {
	c := w.handler.engine.currentConfiguration()
	known := causal.Context{Epoch: w.known.Epoch, Vector: w.known.Vector}
	return c != nil && hidden.Includes(c, &update.known.Context, &known)
}

// bufferWhileClientIsAhead handles an update while the client has seen more writes than the shared watchBroadcaster has
// fetched. It buffers the update's entries and returns nil, until an update includes all writes that the client has
// seen. It then returns the latest buffered entry of each key.
func (w *watcher) bufferWhileClientIsAhead(update *watchUpdate) (entries []wire.Entry) {
	w.held = append(w.held, update.entries...)
	if !w.broadcasterHasCaughtUp(update) {
		return nil
	}
	seen := make(map[string]bool)
	for _, e := range slices.Backward(w.held) {
		if key := string(e.Key); !seen[key] && strings.HasPrefix(key, w.prefix) {
			seen[key], entries = true, append(entries, e)
		}
	}
	slices.Reverse(entries)
	w.known, w.token, w.asOf, w.ahead, w.held = w.positionAfter(update), update.token, update.asOf, time.Time{}, nil
	return entries
}

// shouldReconnectElsewhere reports whether the node is partitioned, so that the client should reconnect to another
// node.
func (w *watcher) shouldReconnectElsewhere() bool {
	return time.Since(w.asOf) >= partitionGrace && time.Since(w.opened) >= partitionGrace && w.handler.broadcaster.isPartitioned()
}

// applyUpdate records that the client has seen update, and returns those of its entries that must be sent to the
// client.
func (w *watcher) applyUpdate(update *watchUpdate) (entries []wire.Entry) {
	if !w.ahead.IsZero() {
		return w.bufferWhileClientIsAhead(update)
	}
	w.asOf = update.asOf
	for _, e := range update.entries {
		if newest, ok := w.newest[string(e.Key)]; ok && compareEntriesByTime(e, newest) < 0 || !strings.HasPrefix(string(e.Key), w.prefix) {
			continue
		}
		entries = append(entries, e)
	}
	position := w.positionAfter(update)
	if w.newest == nil || position.Vector.CoversAll(w.known.Vector) {
		w.known, w.token, w.newest = position, update.token, nil
		return entries
	}
	w.known.OpenKnown = w.known.OpenKnown && position.IsSettled(w.prefix)
	w.known.Merge(update.known.Context)
	w.known.Expired = min(w.known.Expired, update.known.Expired)
	if c := w.handler.engine.currentConfiguration(); c != nil {
		text, _ := c.Tokens.Append(nil, nil, w.known.Context)
		w.token = string(text)
	}
	return entries
}
