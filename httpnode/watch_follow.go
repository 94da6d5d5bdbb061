package httpnode

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
)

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
			if w.awaitsTransaction(m) || w.mustFetchAgain(m) || !w.reserveMemoryForUpdate(m) {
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
			if w.mustFetchAgain(&backlog.now) {
				return true
			}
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

// mustFetchAgain reports whether the watchBroadcaster catches up with the client in update, but with entries that may
// be among the client's untracked writes. Only the shards can identify the new ones. The next fetch is tracked,
// because it starts at a position that the broadcaster has reached, and includes values.
func (w *watcher) mustFetchAgain(update *watchUpdate) bool {
	w.needsValues = w.untracked && !w.ahead.IsZero() && len(w.held)+len(update.entries) > 0 && w.broadcasterHasCaughtUp(update)
	return w.needsValues
}

// positionAfter returns the position of the watcher once its client has seen exactly the writes up to update.
func (w *watcher) positionAfter(update *watchUpdate) page.WatchPosition {
	position := update.known
	position.OpenKnown = position.OpenKnown || w.joinedSettled
	return position
}

func (w *watcher) eventID() string { return w.known.EventID(w.token, w.prefix) }

// sendPublishedEntries sends the client one event with entries that the watchBroadcaster has published, unless it
// has them all. It returns false if the stream must end.
func (w *watcher) sendPublishedEntries(entries []wire.Entry, revoked <-chan struct{}) bool {
	entries = w.repeats.apply(entries, w.hasIntent)
	if w.ahead.IsZero() && w.newest == nil { // the broadcaster has caught up
		w.repeats.keepOnly(w.known.Open)
	}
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
