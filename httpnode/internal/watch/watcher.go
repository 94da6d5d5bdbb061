package watch

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// partitionGrace is how long a stream continues on a partitioned node.
const partitionGrace = 3 * time.Second

// Errors of Watcher.Run.
var (
	ErrNoMemory = errors.New("watch: no memory is free for the missed writes")
	ErrEnded    = errors.New("watch: the client is gone, or the node cannot fetch the writes of all shards")
)

// UnreadableError is an ErrEnded whose cause is a watched value that no replica can read.
type UnreadableError struct {
	Reason string // for the client; names the key
}

func (e *UnreadableError) Error() string { return "watch: " + e.Reason }
func (e *UnreadableError) Unwrap() error { return ErrEnded }

// Query holds the parameters of a watch.
type Query struct {
	Prefix      string
	Keys        []string      // if not empty, watch these keys instead of a prefix; sorted and distinct
	Values      bool          // the client needs the values; if false, entries may still have them
	Heartbeat   time.Duration // the time between events while nothing changes; must be positive
	LastEventID string        // resume after this event; ignored if it is invalid or from another cluster
	Tokens      string        // comma-separated causal tokens of this cluster, whose writes the first event includes
}

// Watcher streams the writes of some keys to one client. An event that has an ID marks a causally consistent point: by
// then, the client has received every watched write on which the events so far depend.
type Watcher struct {
	hub          *Hub
	query        Query
	subscription *subscription

	client    Client
	heartbeat *time.Timer
	recent    recentEvents
	opened    time.Time
	asOf      time.Time // the client has been sent all writes before this time
	changed   time.Time // when the client was last sent a change
	all       bool      // the next event begins a snapshot of all watched keys
	more      bool      // the last event was partial
	failed    bool      // an event could not be sent

	cluster  token.ClusterID
	session  causal.Context     // the versions that the client has been sent, and their causes
	position page.WatchPosition // the client lacks none of these writes
	repeats  repeatFilter       // every entry passes through it before it is sent

	configuration *view.Configuration  // of the last catch-up; nil before the first
	fetched       []page.ShardPosition // after the last catch-up
	unreadable    string               // see fetcher; of the last attempt to catch up

	memory   budget.Reservation // for the entries of a catch-up
	reserved int64              // bytes requested from memory, whose reservation may be capped lower
	lacking  int64              // bytes that the last attempt failed to reserve; zero if it succeeded
}

// Subscribe returns a new watcher, which the caller must close. It returns false if the hub has too many watchers.
func (h *Hub) Subscribe(q Query) (*Watcher, bool) {
	now := time.Now()
	w := &Watcher{hub: h, query: q, opened: now, asOf: now, all: true, memory: h.memory.NewReservation(), repeats: repeatFilter{}}
	w.subscription = &subscription{
		filter: wire.NewFilter(q.Prefix, q.Keys),
		wake:   make(chan struct{}, 1),
		abort:  func() { w.client.Abort() },
	}
	if !h.subscribe(w.subscription) {
		return nil, false
	}
	return w, true
}

// Close releases the watcher's place in the hub. Run must have returned.
func (w *Watcher) Close() {
	w.hub.unsubscribe(w.subscription)
	if len(w.query.Keys) == 0 {
		w.hub.lastEvents.addStream(w.query.Prefix, w.recent, &w.position)
	}
}

// Run sends events to client, one at a time, until ctx ends, a send fails, or the node can no longer
// follow the cluster's writes. It returns ErrNoMemory, ErrEnded or an *UnreadableError, and may be called only once.
func (w *Watcher) Run(ctx context.Context, client Client) error {
	c := w.hub.node.Configuration()
	if c == nil {
		return ErrEnded
	}
	w.client = client
	w.cluster = c.Cluster
	w.resume(c)
	w.heartbeat = time.NewTimer(rand.N(w.query.Heartbeat)) // jitter, since thousands of watchers may start together
	defer w.heartbeat.Stop()
	for base := w.catchUpOnNewStack(ctx); base != nil && w.follow(ctx, base); {
		base = w.catchUpOnNewStack(ctx)
	}
	if w.lacking > 0 {
		return ErrNoMemory
	}
	if w.unreadable != "" {
		return &UnreadableError{Reason: w.unreadable}
	}
	return ErrEnded
}

// catchUpOnNewStack calls catchUp in another goroutine. It needs a large stack, which an idle watcher would keep.
func (w *Watcher) catchUpOnNewStack(ctx context.Context) *progress {
	result := make(chan *progress, 1)
	go func() { result <- w.catchUp(ctx) }()
	return <-result
}

// resume starts the watcher after the client's last event. It ignores an ID from another cluster instead of failing,
// because a browser would keep resending it and cannot react to an error.
func (w *Watcher) resume(c *view.Configuration) {
	position, err := page.ParseWatchPosition(c, w.query.LastEventID)
	if err != nil {
		return
	}
	w.hub.lastEvents.advance(w.query.Prefix, w.query.LastEventID, position)
	w.position = *position
	w.all = position.Epoch == 0
	_, _, _ = c.Tokens.Merge(&w.session, page.SessionOfID(w.query.LastEventID), nil, nil) // parsed before

	// The first catch-up may skip a shard that is down.
	_, shardSilence := w.hub.node.TimeSincePeerContact()
	w.asOf = w.asOf.Add(-shardSilence)
}

// token returns the session as a causal token.
func (w *Watcher) token(c *view.Configuration) string {
	w.session.Vector = c.RemoveRetiredReplicas(w.session.Vector, w.session.Epoch)
	text, _ := c.Tokens.Append(nil, nil, w.session)
	return string(text)
}

// sendEvent sends entries, which bring the client to the watcher's position. It returns false if the stream must end.
func (w *Watcher) sendEvent(entries []wire.Entry) bool {
	if len(entries) > 0 && !w.all {
		w.changed = time.Now()
	}
	session := w.token(w.configuration)
	return w.send(Event{
		Entries:   entries,
		ID:        w.position.ResumeID(w.configuration, session),
		Token:     session,
		AsOf:      w.asOf,
		Heartbeat: len(entries) == 0 && !w.all && !w.more,
	})
}

// sendPartialEvent is like sendEvent, for entries that may depend on those of the next events.
func (w *Watcher) sendPartialEvent(entries []wire.Entry) bool {
	return w.send(Event{Entries: entries, More: true})
}

// sendHeartbeat is like sendEvent, without entries.
func (w *Watcher) sendHeartbeat() bool {
	w.heartbeat.Reset(w.query.Heartbeat)
	return w.sendEvent(nil) && !w.shouldReconnectElsewhere()
}

func (w *Watcher) send(e Event) bool {
	e.All = w.all
	w.all = false
	w.more = e.More
	w.recent = w.recent.add(&e, &w.position)
	w.failed = !w.client.Send(e)
	return !w.failed
}

// shouldReconnectElsewhere reports whether the node has lost contact with a majority of the members. It returns false if
// the client has been sent a write since then, because the other side of the partition could not resume the stream.
func (w *Watcher) shouldReconnectElsewhere() bool {
	if time.Since(w.asOf) < partitionGrace || time.Since(w.opened) < partitionGrace {
		return false
	}
	majoritySilence, _ := w.hub.node.TimeSincePeerContact()
	return majoritySilence >= partitionGrace && time.Since(w.changed) > majoritySilence-2*pollInterval
}
