package httpnode

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"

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

	repeats repeatFilter // every entry passes through it before it is sent
	// untracked is true if the client may have writes that the broadcaster has yet to publish, and that are missing from
	// repeats and newest. They come from a snapshot, an earlier fetch or stream, or a fetch without values.
	untracked   bool
	needsValues bool // the next catch-up fetches values for repeats, even if the client wants none

	// These fields are used while the client has seen more writes than the shared watchBroadcaster. If the cluster has
	// counters, sets or transactions, timestamps cannot show which version of a key is newer, and untracked writes cannot
	// be compared at all. The client then gets no events until the watchBroadcaster has caught up.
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
	watch := &watcher{eventStream: newEventStream(ctx, w, q), handler: h, memory: h.events.NewReservation(), repeats: repeatFilter{}}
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

func sleepUnlessDone(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
