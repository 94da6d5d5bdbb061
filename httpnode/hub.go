package httpnode

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// hub follows the changes of the whole store for all who watch it at this node. It keeps the last of them: who is slower than that, or
// comes later, asks the owners itself for what it has missed.
type hub struct {
	engine *engine
	most   int             // who may watch: with HTTP/2, the limit of connections is none for them
	open   context.Context // ends when the node does, and all streams with it
	close  context.CancelFunc

	mu      sync.Mutex
	running bool
	watched int               // by so many
	woken   int               // by the last moment
	entries int               // of the last moment
	topics  map[string]*topic // by prefix
	now     moment            // without entries
	changed time.Time         // when the last moment with entries came
	moments []*moment
	first   int // number of the first of them, from the start of the node on
	began   int // number of the first one since the hub runs
	size    int // of their keys and values
}

// moment is a step from one state that is closed under causes to the next one.
type moment struct {
	entries []wire.Entry // by time
	known   page.Known   // after it
	token   string       // of that
	asOf    time.Time    // all that was written before is known then
	topics  []*topic     // that it concerns
	size    int
}

// progress is what a watcher has to look at.
type progress struct {
	moments []*moment // that concern its topic
	now     moment    // without entries: nothing else has happened to the topic until then
	next    int       // number of the next moment
	more    <-chan struct{}
}

const (
	hubMemory   = 8 << 20                // of the moments that are kept
	hubRest     = 5 * time.Millisecond   // between two moments of a busy store: what changes meanwhile is one
	hubBusy     = 10                     // entries of a moment from which on the store is busy
	hubWake     = 20 * time.Microsecond  // of rest for each whom the last moment woke
	hubBrief    = time.Millisecond / 4   // a shorter rest is left out: timers take a millisecond
	hubIdle     = 30 * time.Second       // after which it ends when nobody watches
	hubLook     = 250 * time.Millisecond // before a shard is asked again that has refused
	hubPulse    = 500 * time.Millisecond // between two moments at most: the owner at which a question waits may hang
	hubStuck    = 5 * time.Second        // without a moment, after which it ends: it may know of writes that only a dead node has
	hubPatience = 2 * time.Second        // for a shard, before the others go on without it
)

func newHub(e *engine, most int) *hub {
	h := &hub{engine: e, most: most, topics: make(map[string]*topic)}
	h.open, h.close = context.WithCancel(context.Background())
	return h
}

// start has the hub go on from a state, if it does not run.
func (h *hub) start(from moment) {
	if h.begin(from) {
		go h.run()
	}
}

func (h *hub) begin(from moment) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.running {
		return false
	}
	h.running, h.now = true, from
	h.first += len(h.moments) + 1 // who counts on an earlier one has missed something
	h.moments, h.size, h.began = nil, 0, h.first
	for _, t := range h.topics {
		t.moments = nil
	}
	return true
}

// here is the number that the next moment will have, and what is known before it; ok is false while the hub does not run.
func (h *hub) here() (next int, now moment, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.first + len(h.moments), h.now, h.running
}

// after returns what has happened to a topic from a moment on; late: some of that is gone.
func (h *hub) after(t *topic, number int) (p progress, late bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.running || number < max(h.began, t.lost) {
		return p, true
	}
	p = progress{now: h.now, next: h.first + len(h.moments), more: t.more}
	from, _ := slices.BinarySearch(t.moments, number)
	for _, number := range t.moments[from:] {
		p.moments = append(p.moments, h.moments[number-h.first])
	}
	return p, false
}

// enter and leave count those who watch. All that happens after enter is told to whoever asks for it. ok is false if
// they are too many.
func (h *hub) enter(prefix string) (t *topic, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t = h.topics[prefix]; t == nil {
		t = &topic{prefix: prefix, lost: h.first + len(h.moments), more: make(chan struct{})}
		h.topics[prefix] = t
	}
	t.watched++
	h.watched++
	return t, h.watched <= h.most
}

func (h *hub) leave(t *topic) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.watched--
	if t.watched--; t.watched == 0 {
		delete(h.topics, t.prefix)
	}
}

// rest is the time between two moments. With it, those who watch leave the processors to others, however many they are.
// A lone change for a few of them is followed by none.
func (h *hub) rest() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	rest := hubRest*time.Duration(min(max(h.entries-1, 0), hubBusy))/hubBusy + time.Duration(h.woken)*hubWake
	if rest < hubBrief {
		return 0
	}
	return rest
}

// isApart tells whether the node hears too few members, and nothing was written on its side since. No
// other node could go on with a stream that has seen such a write.
func (h *hub) isApart() bool {
	ofMost, _ := h.engine.silence()
	h.mu.Lock()
	defer h.mu.Unlock()
	return ofMost >= watchApart && time.Since(h.changed) > ofMost-2*hubPulse
}

// publish adds a moment, and wakes those whom it concerns.
func (h *hub) publish(m *moment) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.now, h.woken, h.entries = moment{known: m.known, token: m.token, asOf: m.asOf}, 0, len(m.entries)
	if len(m.entries) == 0 {
		return
	}
	number := h.first + len(h.moments)
	h.changed = time.Now()
	h.moments, h.size = append(h.moments, m), h.size+m.size
	m.topics = h.topicsOf(m)
	for _, t := range m.topics {
		t.moments = append(t.moments, number)
		t.wake()
		h.woken += t.watched
	}
	for h.size > hubMemory && len(h.moments) > 1 {
		for _, t := range h.moments[0].topics {
			t.moments, t.lost = t.moments[1:], h.first+1
		}
		h.size -= h.moments[0].size
		h.moments[0] = nil
		h.moments, h.first = h.moments[1:], h.first+1
	}
}

// end tells those who watch that no moment will come any more from here.
func (h *hub) end() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running = false
	for _, t := range h.topics {
		t.wake()
	}
}

// run goes from moment to moment.
func (h *hub) run() {
	defer h.end() // everybody asks for what has been missed, and one of them begins anew, or learns why not
	ctx, cancel := context.WithCancel(h.open)
	defer cancel()
	told := make(chan news)
	ticker := time.NewTicker(hubPulse)
	defer ticker.Stop()
	var sentinels context.CancelFunc
	var configuration *view.Configuration
	idle, advanced := time.Now(), time.Now()
	for {
		if c := h.engine.currentConfiguration(); c != configuration {
			configuration = c
			if sentinels != nil {
				sentinels()
			}
			sentinels = h.post(ctx, c, told)
		}
		var served []news
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			h.mu.Lock()
			if h.watched > 0 {
				idle = time.Now()
			}
			h.mu.Unlock()
			if time.Since(idle) > hubIdle || h.engine.obstacle() != "" {
				return
			}
		case n := <-told:
			served = append(served, n)
		}
		served = gather(served, told)
		switch outcome := h.advance(ctx); {
		case outcome == followDone:
			advanced = time.Now()
		case outcome == followForgotten, time.Since(advanced) > hubStuck:
			return
		default:
			pause(ctx, hubLook)
		}
		if rest := h.rest(); rest > 0 {
			pause(ctx, rest)
		}
		for _, n := range served {
			close(n)
		}
	}
}

// advance gets what has changed since the last moment.
func (h *hub) advance(ctx context.Context) followed {
	ctx, cancel := context.WithTimeout(ctx, 5*hubPatience)
	defer cancel()
	_, now, _ := h.here()
	f := follower{engine: h.engine, query: page.Query{Since: &now.known, Values: true}}
	p, outcome := f.follow(ctx, "", nil)
	if outcome != followDone {
		return outcome
	}
	m := &moment{entries: p.Drain(), known: p.Known(), asOf: f.asOf(now.asOf)}
	slices.SortFunc(m.entries, byTime)
	for i := range m.entries {
		m.size += len(m.entries[i].Key) + len(m.entries[i].Value) + 100
	}
	_, _, token := p.End()
	m.token = string(token)
	h.publish(m)
	return followDone
}
