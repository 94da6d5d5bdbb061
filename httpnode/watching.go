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
	"github.com/sequitur-kv/sequitur/internal/door"
)

// Limits of those who watch.
const (
	watchRetryDelay       = 250 * time.Millisecond
	maxJoinLag            = time.Second // what takes longer has to be caught up with once more
	maxConcurrentCatchUps = 16          // catch up at a time, and the others wait for their turn
	catchUpWait           = 10 * time.Second
	partitionGrace        = 3 * time.Second // for which a stream goes on at a node that is cut off
)

// watcher tells one client of the changes of some keys. After each event that has an id, what the client has been told is closed under
// causes.
type watcher struct {
	*stream
	pages  *listHandler
	tokens string // of what the client has seen elsewhere

	known    page.Known // by the client
	token    string     // of that
	admitted bool       // it is this one's turn to catch up

	topic  *topic
	next   int                   // moment of the hub
	newest map[string]wire.Entry // what the client knows and the hub did not when the client joined; nil: the hub knows all that

	// Counters, sets and writes of several keys are not ordered by their times. Where the store has them, a client that is
	// ahead of the hub is told nothing until the hub knows as much.
	ahead time.Time    // since when it is; zero: it is not
	held  []wire.Entry // what the hub has told meanwhile
}

// watch answers with a stream of events. It ends when the client goes or loses its right, and when the node cannot tell of changes any more.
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
	ctx, end := p.door.While(r, door.Read, q.prefix)
	defer end()
	defer context.AfterFunc(p.hub.open, end)()
	t := &watcher{stream: newStream(ctx, w, q), pages: p}
	t.topic, ok = p.hub.subscribe(q.prefix)
	defer p.hub.unsubscribe(t.topic)
	switch obstacle := p.notServingReason(); {
	case obstacle != "":
		t.reject(r, obstacle)
	case !ok:
		t.reject(r, "Too many clients watch at this node; try again later")
	case r.Method == http.MethodHead:
		t.begin()
	default:
		t.resume(tokens)
		for t.catchUp(ctx) && t.live(ctx) {
		}
		t.reject(r, cmp.Or(p.notServingReason(), "The shards cannot tell all of their keys now; try again later"))
	}
}

// notServingReason says why nobody can watch at this node, "" if they can.
func (p *listHandler) notServingReason() string {
	if p.hub.open.Err() != nil {
		return "This node stops; watch at another one"
	}
	return p.engine.notServingReason()
}

// resume takes what the client has seen. Ids and tokens of another store say nothing: a browser sends
// them again and again, and could not obey a refusal.
func (t *watcher) resume(tokens string) {
	list := strings.Fields(strings.ReplaceAll(tokens+","+t.seen, ",", " "))
	t.tokens = strings.Join(t.pages.engine.knownTokens(list), ",")
	if c := t.pages.engine.currentConfiguration(); c != nil && t.lastEventID != "" {
		if known, err := page.Resume(c, t.lastEventID); err == nil {
			t.known, t.token, t.all = *known, t.lastEventID, false
		}
	}
}

// restart has the client told of all keys, none of them older than what it was told before.
func (t *watcher) restart() {
	if t.token != "" {
		t.tokens += "," + t.token
	}
	t.known, t.token, t.all = page.Known{}, "", true
}

// catchUp tells the client what it has missed, and has it join the hub; false: the client is gone, or nothing can be told.
func (t *watcher) catchUp(ctx context.Context) bool {
	defer t.release()
	for wasted := time.Duration(0); wasted < hubShardTimeout; {
		if ctx.Err() != nil || t.pages.notServingReason() != "" || !t.acquire(ctx) {
			return false
		}
		next, hub, running := t.pages.hub.current()
		began, f := time.Now(), follower{engine: t.pages.engine, query: page.Query{Prefix: t.prefix, Values: t.values, Since: &t.known}}
		if running {
			f.query.Least, t.asOf = &hub.known.Context, hub.asOf
		}
		t.newest = make(map[string]wire.Entry)
		p, outcome := f.follow(ctx, t.tokens, func(p *page.Page) bool {
			if p.Size() <= maxPageBytes && (f.skipped || time.Since(began) < maxJoinLag || time.Since(t.wrote) < maxJoinLag) {
				return true
			}
			t.release() // nobody waits for a client that takes its time
			return t.send(t.take(p, hub.known.Vector, running), "", true) && t.acquire(ctx)
		})
		t.release()
		if outcome != followDone {
			if outcome == followCompacted || len(t.known.Vector) == 0 {
				t.restart()
			}
			pause(ctx, watchRetryDelay)
			wasted += time.Since(began)
			continue
		}
		entries := t.take(p, hub.known.Vector, running)
		slices.SortFunc(entries, byTime)
		_, _, token := p.End()
		t.known, t.token, t.asOf = p.Known(), string(token), f.asOf(t.asOf)
		switch {
		case !t.sendOrKeepAlive(entries, t.token):
			return false
		case !running:
			t.pages.hub.start(update{known: t.known, token: t.token, asOf: t.asOf}) // it goes on from here, or from where somebody else was
		case time.Since(began) <= maxJoinLag:
			if t.next, t.ahead, t.held = next, (time.Time{}), nil; p.Traces() != 0 && !t.isCoveredBy(&hub) {
				t.ahead, t.newest = time.Now(), nil
			}
			return true
		}
	}
	return false
}

// take takes what has changed off a page, and remembers what the hub does not know yet, if it runs.
func (t *watcher) take(p *page.Page, hub causal.Vector, running bool) []wire.Entry {
	entries := p.Drain()
	for _, e := range entries {
		if running && !hub.Covers(e.Dot) {
			e.Value = nil
			t.newest[string(e.Key)] = e
		}
	}
	return entries
}

// acquire waits until others have caught up; false: that takes too long, or the client is gone.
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

// live tells the client of each moment of the hub that concerns it; true: it was too slow, and has to catch up.
func (t *watcher) live(ctx context.Context) bool {
	pulse := time.NewTimer(rand.N(t.heartbeat)) // thousands who began together do not go on so
	defer pulse.Stop()
	for quiet := false; ; {
		news, late := t.pages.hub.after(t.topic, t.next)
		if late {
			return true
		}
		for _, m := range news.updates {
			if entries := t.advanceTo(m); len(entries) > 0 && !t.send(entries, t.token, false) {
				return false
			}
		}
		if t.next = news.next; len(news.updates) > 0 {
			continue
		}
		var look <-chan time.Time // a moment without a change of its keys wakes no client
		if !t.ahead.IsZero() {
			if entries := t.awaitHub(&news.now); len(entries) > 0 && !t.send(entries, t.token, false) {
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

// isCoveredBy tells whether a moment has all that the client knows.
func (t *watcher) isCoveredBy(m *update) bool {
	c := t.pages.engine.currentConfiguration()
	known := causal.Context{Epoch: t.known.Epoch, Vector: t.known.Vector}
	return c != nil && hidden.Includes(c, &m.known.Context, &known)
}

// awaitHub is reach for a client that is ahead of the hub.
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

// isCutOff tells whether the client is better off at another node.
func (t *watcher) isCutOff() bool {
	return time.Since(t.asOf) >= partitionGrace && time.Since(t.opened) >= partitionGrace && t.pages.hub.isPartitioned()
}

// advanceTo goes on to a moment, and returns what the client has to be told then.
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
