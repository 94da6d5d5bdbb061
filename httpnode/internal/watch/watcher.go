package watch

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// Limits of watchers.
const (
	maxEventBytes         = 1 << 20     // a long catch-up is sent in parts of about this size
	maxJoinLag            = time.Second // if a catch-up takes longer, repeat it before joining the hub
	maxConcurrentCatchUps = 16          // further watchers wait, for at most catchUpWait
	catchUpWait           = 10 * time.Second
	partitionGrace        = 3 * time.Second // how long a stream continues on a partitioned node
)

// Errors of Watcher.Run.
var (
	ErrNoMemory = errors.New("watch: no memory is free for the missed writes")
	ErrEnded    = errors.New("watch: the client is gone, or the node cannot fetch the writes of all shards")
)

// Query holds the parameters of a watch.
type Query struct {
	Prefix      string
	Keys        []string      // if not empty, watch these keys instead of a prefix; sorted and distinct
	Values      bool          // the client needs the values; if false, entries may still have them
	Heartbeat   time.Duration // the time between events while nothing changes; must be positive
	LastEventID string        // resume after this event; ignored if it is invalid or from another cluster
	Tokens      string        // comma-separated causal tokens of this cluster, whose writes the first event includes
}

// Watcher streams the writes under a key prefix to one client. An event that has an ID marks a causally consistent
// point: by then, the client has received every watched write on which the events so far depend.
type Watcher struct {
	hub    *Hub
	query  Query
	tokens string // the snapshot includes at least the writes of these tokens

	client Client
	opened time.Time
	asOf   time.Time // the client has been sent all writes before this time
	all    bool      // the next event begins a snapshot of all watched keys
	more   bool      // the last event was partial
	failed bool      // an event could not be sent

	known    page.WatchPosition // identifies the writes that the client has been sent
	token    string             // known, encoded as a causal token
	admitted bool               // the watcher holds a slot of the hub's catchingUp semaphore

	memory   budget.Reservation // reserved for the entries of a catch-up, or for those in held
	reserved int64              // bytes requested from memory, whose reservation may be capped lower
	lacking  int64              // bytes that the last attempt failed to reserve; zero if it succeeded

	topic *topic
	next  int // sequence number of the next update to read from the hub
	// joinedSettled is true if no watched key had an intent when the watcher joined the hub. That stands in for what
	// the hub does not know about a shard that has been unreachable since it started.
	joinedSettled bool
	// newest prevents sending an older value of a key after a newer one. It holds, by key, the timestamps of the
	// entries that this watcher fetched and sent before the hub had them. It is nil once the hub has caught up.
	newest map[string]wire.Entry

	repeats repeatFilter // every entry passes through it before it is sent
	// untracked is true if the client may have writes that the hub has yet to publish, and that are missing from
	// repeats and newest. They come from a snapshot, an earlier fetch or stream, or a fetch without values.
	untracked   bool
	needsValues bool // the next catch-up fetches values for repeats, even if the client wants none

	// These fields are used while the client has seen more writes than the hub. If the cluster has counters,
	// sets or transactions, timestamps cannot show which version of a key is newer, and untracked writes cannot be
	// compared at all. The client then gets no events until the hub has caught up.
	ahead    time.Time    // when the client got ahead of the hub; zero if it is not ahead
	held     []wire.Entry // entries from the hub, held back while the client is ahead
	heldSize int          // total bytes of the updates that those entries come from
}

// Subscribe returns a new watcher, which the caller must close. It returns false if the hub has too many watchers.
func (h *Hub) Subscribe(q Query) (*Watcher, bool) {
	t, ok := h.subscribe(q.Prefix)
	if !ok {
		h.unsubscribe(t)
		return nil, false
	}
	now := time.Now()
	return &Watcher{
		hub: h, query: q, tokens: q.Tokens, opened: now, asOf: now, all: true,
		memory: h.memory.NewReservation(), topic: t, repeats: repeatFilter{},
	}, true
}

// Close releases the watcher's memory and its place in the hub. Run must have returned.
func (w *Watcher) Close() {
	w.hub.unsubscribe(w.topic)
	w.releaseMemory()
}

// Run sends events to client, from the calling goroutine, until ctx ends, a send fails, or the node can no longer
// follow the cluster's writes. It returns ErrNoMemory or ErrEnded, and may be called only once.
func (w *Watcher) Run(ctx context.Context, client Client) error {
	w.client = client
	w.resume()
	for w.catchUp(ctx) && w.streamPublishedUpdates(ctx) {
	}
	if w.lacking > 0 {
		return ErrNoMemory
	}
	return ErrEnded
}

// resume starts the watcher after the client's last event. It ignores an ID from another cluster instead of failing,
// because a browser would keep resending it and cannot react to an error.
func (w *Watcher) resume() {
	id := w.query.LastEventID
	if c := w.hub.node.Configuration(); c != nil && id != "" {
		if known, err := page.ParseWatchPosition(c, id); err == nil {
			w.known, w.token, w.all = *known, strings.TrimSuffix(id, ","), false
		}
	}
}

// sendEvent sends entries, which bring the client to the watcher's position. It returns false if the stream must end.
func (w *Watcher) sendEvent(entries []wire.Entry) bool {
	return w.send(Event{
		Entries: entries, ID: w.known.EventID(w.token, w.query.Prefix), Token: w.token, AsOf: w.asOf,
		Heartbeat: len(entries) == 0 && !w.all && !w.more,
	})
}

// sendPartialEvent is like sendEvent, for entries that may depend on those of the next events.
func (w *Watcher) sendPartialEvent(entries []wire.Entry) bool {
	return w.send(Event{Entries: entries, More: true})
}

func (w *Watcher) send(e Event) bool {
	e.All, w.all, w.more = w.all, false, e.More
	w.failed = !w.client.Send(e)
	return !w.failed
}
