package watch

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
	"github.com/sequitur-kv/sequitur/httpnode/internal/fetch"
)

// streamPublishedUpdates streams to the client the new writes under its key prefix, as the hub publishes them. It
// returns true if the client has fallen behind and must catch up, and false if the stream must end.
func (w *Watcher) streamPublishedUpdates(ctx context.Context) bool {
	heartbeat := time.NewTimer(rand.N(w.query.Heartbeat)) // jitter, since thousands of watchers may start together
	defer heartbeat.Stop()
	for quiet := false; ; {
		pending, late := w.hub.updatesSince(w.topic, w.next)
		if late {
			return true
		}
		for _, m := range pending.updates {
			if w.awaitsTransaction(m) || w.mustFetchAgain(m) || !w.reserveMemoryForUpdate(m) {
				return true
			}
			sent := w.sendPublishedEntries(w.applyUpdate(m), m.revoked)
			if w.hub.unpinUpdate(m); !sent {
				return false
			}
		}
		if w.next = pending.next; len(pending.updates) > 0 {
			continue
		}
		if (quiet || !w.ahead.IsZero()) && w.awaitsTransaction(&pending.now) {
			fetch.Sleep(ctx, retryDelay) // the catch-up may succeed at once, and lead here again
			return true
		}
		var poll <-chan time.Time // poll, since updates of other topics do not wake the watcher
		if !w.ahead.IsZero() {
			if w.mustFetchAgain(&pending.now) {
				return true
			}
			if !w.sendPublishedEntries(w.bufferWhileClientIsAhead(&pending.now), nil) {
				return false
			}
			if !w.ahead.IsZero() && time.Since(w.ahead) > hubStallTimeout {
				return true
			}
			poll = time.After(retryDelay / 8)
		}
		if quiet {
			w.applyUpdate(&pending.now)
			if !w.sendEvent(nil) || w.shouldReconnectElsewhere() {
				return false
			}
			quiet = false
			heartbeat.Reset(w.query.Heartbeat)
		}
		select {
		case <-ctx.Done():
			return false
		case <-pending.more:
		case <-poll:
		case <-heartbeat.C:
			quiet = true
		}
	}
}

// awaitsTransaction reports whether u may lack a transaction's write to a watched key, because a shard is
// unreachable. The watcher then has to fetch its changes itself.
func (w *Watcher) awaitsTransaction(u *update) bool {
	return u.undecided.HasPrefix(w.query.Prefix) || u.undecided.Unknown && !w.joinedSettled
}

// mustFetchAgain reports whether the hub catches up with the client in u, but with entries that may be among the
// client's untracked writes. Only the shards can identify the new ones. The next fetch is tracked, because it starts at
// a position that the hub has reached, and includes values.
func (w *Watcher) mustFetchAgain(u *update) bool {
	w.needsValues = w.untracked && !w.ahead.IsZero() && len(w.held)+len(u.entries) > 0 && w.hubHasCaughtUp(u)
	return w.needsValues
}

// positionAfter returns the position of the watcher once its client has seen exactly the writes up to u.
func (w *Watcher) positionAfter(u *update) page.WatchPosition {
	position := u.known
	position.OpenKnown = position.OpenKnown || w.joinedSettled
	return position
}

// sendPublishedEntries sends the client one event with entries that the hub has published, unless it has them all. It
// returns false if the stream must end.
func (w *Watcher) sendPublishedEntries(entries []wire.Entry, revoked <-chan struct{}) bool {
	entries = w.repeats.apply(entries, w.hasIntent)
	if w.ahead.IsZero() && w.newest == nil { // the hub has caught up
		w.repeats.keepOnly(w.known.Open)
	}
	sent := len(entries) == 0 || w.sendOrAbortIfStalled(revoked, func() bool { return w.sendEvent(entries) })
	if w.ahead.IsZero() {
		w.heldSize = 0
		w.releaseMemory()
	}
	return sent
}

// hubHasCaughtUp reports whether the hub has caught up with the client: every write that the client has been sent is in
// u or in an earlier one.
func (w *Watcher) hubHasCaughtUp(u *update) bool {
	c := w.hub.node.Configuration()
	known := causal.Context{Epoch: w.known.Epoch, Vector: w.known.Vector}
	return c != nil && hidden.Includes(c, &u.known.Context, &known)
}

// bufferWhileClientIsAhead handles an update while the client has seen more writes than the hub has fetched. It buffers
// the update's entries and returns nil, until an update includes all writes that the client has seen. It then returns
// the latest buffered entry of each key.
func (w *Watcher) bufferWhileClientIsAhead(u *update) (entries []wire.Entry) {
	w.held = append(w.held, u.entries...)
	if !w.hubHasCaughtUp(u) {
		return nil
	}
	seen := make(map[string]bool)
	for _, e := range slices.Backward(w.held) {
		if key := string(e.Key); !seen[key] && strings.HasPrefix(key, w.query.Prefix) {
			seen[key], entries = true, append(entries, e)
		}
	}
	slices.Reverse(entries)
	w.known, w.token, w.asOf, w.ahead, w.held = w.positionAfter(u), u.token, u.asOf, time.Time{}, nil
	return entries
}

// shouldReconnectElsewhere reports whether the node is partitioned, so that the client should reconnect to another
// node.
func (w *Watcher) shouldReconnectElsewhere() bool {
	return time.Since(w.asOf) >= partitionGrace && time.Since(w.opened) >= partitionGrace && w.hub.isPartitioned()
}

// applyUpdate records that the client has seen u, and returns those of its entries that must be sent to the
// client.
func (w *Watcher) applyUpdate(u *update) (entries []wire.Entry) {
	if !w.ahead.IsZero() {
		return w.bufferWhileClientIsAhead(u)
	}
	w.asOf = u.asOf
	for _, e := range u.entries {
		if newest, ok := w.newest[string(e.Key)]; ok && compareEntriesByTime(e, newest) < 0 || !strings.HasPrefix(string(e.Key), w.query.Prefix) {
			continue
		}
		entries = append(entries, e)
	}
	position := w.positionAfter(u)
	if w.newest == nil || position.Vector.CoversAll(w.known.Vector) {
		w.known, w.token, w.newest = position, u.token, nil
		return entries
	}
	w.known.OpenKnown = w.known.OpenKnown && position.IsSettled(w.query.Prefix)
	w.known.Merge(u.known.Context)
	w.known.Expired = min(w.known.Expired, u.known.Expired)
	if c := w.hub.node.Configuration(); c != nil {
		text, _ := c.Tokens.Append(nil, nil, w.known.Context)
		w.token = string(text)
	}
	return entries
}
