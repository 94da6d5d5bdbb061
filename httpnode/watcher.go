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
	maxJoinLag            = time.Second // a catch-up that takes longer is repeated
	maxConcurrentCatchUps = 16          // further watchers wait, for at most catchUpWait
	catchUpWait           = 10 * time.Second
	partitionGrace        = 3 * time.Second // how long a stream continues on a partitioned node
)

// watcher sends one client the watch events for a key prefix. After each event with an id, the client's state is
// causally complete.
type watcher struct {
	*stream
	pages  *listHandler
	tokens string // the client's causal-metadata from other requests

	known    page.Known // the client's state
	token    string     // encodes known
	admitted bool       // holds the catchingUp semaphore

	memory   budget.Reservation // for the entries of a catch-up, or for held
	reserved int64              // size requested for memory, which may hold less
	lacking  int64              // size that could not be reserved; zero if there was enough

	topic  *topic
	next   int                   // number of the hub's next update
	newest map[string]wire.Entry // timestamps of entries that the client had before the hub did; nil once the hub has them all

	// Timestamps do not order counters, sets and transactions. If the cluster has any, a client that is ahead of the
	// hub gets no events until the hub has caught up.
	ahead    time.Time    // since when the client is ahead; zero if it is not
	held     []wire.Entry // the hub's entries in the meantime
	heldSize int          // of the updates that they belong to
}

// watch serves an event stream. The stream ends when the client disconnects or loses its permission, or when the node
// can no longer follow the cluster's writes.
func (p *listHandler) watch(w http.ResponseWriter, r *http.Request) {
	q, problem := parseStreamQuery(r)
	if problem != "" {
		fail(w, r, http.StatusBadRequest, problem)
		return
	}
	tokens, ok := p.metadata(w, r, new(cookieSession))
	if !ok {
		return
	}
	ctx, end := p.guard.WhileAuthorized(r, auth.Read, q.prefix)
	defer end()
	defer context.AfterFunc(p.hub.open, end)()
	t := &watcher{stream: newStream(ctx, w, q), pages: p, memory: p.events.Reserve()}
	defer t.releaseMemory()
	t.topic, ok = p.hub.subscribe(q.prefix)
	defer p.hub.unsubscribe(t.topic)
	switch obstacle := p.notServingReason(); {
	case obstacle != "":
		t.reject(r, obstacle)
	case !ok:
		t.reject(r, "Too many watch streams are open on this node; try again later")
	case r.Method == http.MethodHead:
		t.begin()
	default:
		t.resume(tokens)
		for t.catchUp(ctx) && t.live(ctx) {
		}
		reason := "Not all shards can list their keys at the moment; try again later"
		if t.lacking > 0 {
			reason = clientMessage(errBodyBusy)
		}
		t.reject(r, cmp.Or(p.notServingReason(), reason))
	}
}

// notServingReason returns the reason why the node cannot serve watches, or "" if it can.
func (p *listHandler) notServingReason() string {
	if p.hub.open.Err() != nil {
		return "This node is shutting down; watch at another node"
	}
	return p.engine.notServingReason()
}

// resume initializes the watcher from the client's tokens and Last-Event-ID. It ignores those of another cluster,
// because a browser would keep resending them and cannot react to an error.
func (t *watcher) resume(tokens string) {
	list := strings.Fields(strings.ReplaceAll(tokens+","+t.seen, ",", " "))
	t.tokens = strings.Join(t.pages.engine.knownTokens(list), ",")
	if c := t.pages.engine.currentConfiguration(); c != nil && t.lastEventID != "" {
		if known, err := page.Resume(c, t.lastEventID); err == nil {
			t.known, t.token, t.all = *known, t.lastEventID, false
		}
	}
}

// restart makes the next event a full state that is no older than what the client has already received.
func (t *watcher) restart() {
	if t.token != "" {
		t.tokens += "," + t.token
	}
	t.known, t.token, t.all = page.Known{}, "", true
}

// catchUp sends the client the events that it has missed, and attaches it to the hub. It returns false if the client
// is gone or the events cannot be fetched.
func (t *watcher) catchUp(ctx context.Context) bool {
	defer t.release()
	t.held, t.heldSize = nil, 0
	t.releaseMemory()
	for wasted := time.Duration(0); wasted < hubShardTimeout; {
		if ctx.Err() != nil || t.pages.notServingReason() != "" || !t.awaitMemory(ctx) || !t.acquire(ctx) {
			return false
		}
		next, hub, running := t.pages.hub.current()
		began, f := time.Now(), follower{engine: t.pages.engine, query: page.Query{Prefix: t.prefix, Values: t.values, Since: &t.known}}
		if running {
			f.query.Least, t.asOf = &hub.known.Context, hub.asOf
		}
		t.newest = make(map[string]wire.Entry)
		p, outcome := f.follow(ctx, t.tokens, func(p *page.Page) bool {
			fits := t.reservePage(p, batchMemory)
			if t.lacking > 0 {
				return false
			}
			if fits && p.Size() <= maxPageBytes && (f.skipped || time.Since(began) < maxJoinLag || time.Since(t.wrote) < maxJoinLag) {
				return true
			}
			t.release() // a slow client must not block other watchers
			entries := t.take(p, hub.known.Vector, running)
			return t.sendGuarded(nil, func() bool { return t.send(entries, "", true) }) && t.acquire(ctx)
		})
		if outcome == followDone {
			t.reservePage(p, 0)
		}
		t.release()
		if t.err != nil || t.aborted {
			return false
		}
		if outcome != followDone || t.lacking > 0 {
			if outcome == followCompacted || len(t.known.Vector) == 0 {
				t.restart()
			}
			if t.lacking == 0 {
				pause(ctx, watchRetryDelay)
				wasted += time.Since(began)
			}
			continue
		}
		entries := t.take(p, hub.known.Vector, running)
		slices.SortFunc(entries, byTime)
		_, _, token := p.End()
		t.known, t.token, t.asOf = p.Known(), string(token), f.asOf(t.asOf)
		sent := t.sendGuarded(nil, func() bool { return t.sendOrKeepAlive(entries, t.token) })
		t.releaseMemory()
		switch {
		case !sent:
			return false
		case !running:
			t.pages.hub.start(update{known: t.known, token: t.token, asOf: t.asOf}) // no effect if another watcher has started it
		case time.Since(began) <= maxJoinLag:
			if t.next, t.ahead = next, (time.Time{}); p.Traces() != 0 && !t.isCoveredBy(&hub) {
				t.ahead, t.newest = time.Now(), nil
			}
			return true
		}
	}
	return false
}

// take removes and returns the entries of a page. If the hub is running, it remembers those that the hub has not seen
// yet.
func (t *watcher) take(p *page.Page, hub causal.Vector, running bool) []wire.Entry {
	entries := p.Drain()
	for _, e := range entries {
		if running && !hub.Covers(e.Dot) {
			t.newest[string(e.Key)] = wire.Entry{Clock: e.Clock, Dot: e.Dot} // the key would keep its whole part in memory
		}
	}
	return entries
}

// acquire waits for the catchingUp semaphore. It returns false on a timeout or if the client is gone.
func (t *watcher) acquire(ctx context.Context) bool {
	late := time.NewTimer(catchUpWait)
	defer late.Stop()
	select {
	case t.pages.catchingUp <- struct{}{}:
		t.admitted = true
	case <-late.C:
	case <-ctx.Done():
	}
	return t.admitted
}

func (t *watcher) release() {
	if t.admitted {
		<-t.pages.catchingUp
		t.admitted = false
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// live sends the client each of the hub's updates for its topic. It returns true if the client has fallen behind and
// must catch up, and false if the stream must end.
func (t *watcher) live(ctx context.Context) bool {
	pulse := time.NewTimer(rand.N(t.heartbeat)) // jitter, since thousands of watchers may start together
	defer pulse.Stop()
	for quiet := false; ; {
		news, late := t.pages.hub.after(t.topic, t.next)
		if late {
			return true
		}
		for _, m := range news.updates {
			if !t.retain(m) {
				return true
			}
			sent := t.sendLive(t.advanceTo(m), m.revoked)
			if t.pages.hub.unpin(m); !sent {
				return false
			}
		}
		if t.next = news.next; len(news.updates) > 0 {
			continue
		}
		var look <-chan time.Time // poll, since updates of other topics do not wake the watcher
		if !t.ahead.IsZero() {
			if !t.sendLive(t.awaitHub(&news.now), nil) {
				return false
			}
			if !t.ahead.IsZero() && time.Since(t.ahead) > hubStallTimeout {
				return true
			}
			look = time.After(hubRetryDelay / 8)
		}
		if quiet {
			t.advanceTo(&news.now)
			if !t.sendOrKeepAlive(nil, t.token) || t.isCutOff() {
				return false
			}
			quiet = false
			pulse.Reset(t.heartbeat)
		}
		select {
		case <-ctx.Done():
			return false
		case <-news.more:
		case <-look:
		case <-pulse.C:
			quiet = true
		}
	}
}

// sendLive sends entries from the hub, if there are any. It returns false if the stream must end.
func (t *watcher) sendLive(entries []wire.Entry, revoked <-chan struct{}) bool {
	sent := len(entries) == 0 || t.sendGuarded(revoked, func() bool { return t.send(entries, t.token, false) })
	if t.ahead.IsZero() {
		t.heldSize = 0
		t.releaseMemory()
	}
	return sent
}

// isCoveredBy reports whether the state after m includes the client's state.
func (t *watcher) isCoveredBy(m *update) bool {
	c := t.pages.engine.currentConfiguration()
	known := causal.Context{Epoch: t.known.Epoch, Vector: t.known.Vector}
	return c != nil && hidden.Includes(c, &m.known.Context, &known)
}

// awaitHub is advanceTo for a client that is ahead of the hub. It buffers entries until the hub covers the client's
// state, and then returns the last entry of each key.
func (t *watcher) awaitHub(m *update) (entries []wire.Entry) {
	t.held = append(t.held, m.entries...)
	if !t.isCoveredBy(m) {
		return nil
	}
	told := make(map[string]bool)
	for _, e := range slices.Backward(t.held) {
		if key := string(e.Key); !told[key] && strings.HasPrefix(key, t.prefix) {
			told[key], entries = true, append(entries, e)
		}
	}
	slices.Reverse(entries)
	t.known, t.token, t.asOf, t.ahead, t.held = m.known, m.token, m.asOf, time.Time{}, nil
	return entries
}

// isCutOff reports whether the node is partitioned, so that the client should reconnect to another node.
func (t *watcher) isCutOff() bool {
	return time.Since(t.asOf) >= partitionGrace && time.Since(t.opened) >= partitionGrace && t.pages.hub.isPartitioned()
}

// advanceTo advances the client's state to m and returns the entries to send.
func (t *watcher) advanceTo(m *update) (entries []wire.Entry) {
	if !t.ahead.IsZero() {
		return t.awaitHub(m)
	}
	t.asOf = m.asOf
	for _, e := range m.entries {
		if newest, ok := t.newest[string(e.Key)]; ok && byTime(e, newest) < 0 || !strings.HasPrefix(string(e.Key), t.prefix) {
			continue
		}
		entries = append(entries, e)
	}
	if t.newest == nil || m.known.Vector.CoversAll(t.known.Vector) {
		t.known, t.token, t.newest = m.known, m.token, nil
		return entries
	}
	t.known.Merge(m.known.Context)
	t.known.Expired = min(t.known.Expired, m.known.Expired)
	if c := t.pages.engine.currentConfiguration(); c != nil {
		text, _ := c.Tokens.Append(nil, nil, t.known.Context)
		t.token = string(text)
	}
	return entries
}
