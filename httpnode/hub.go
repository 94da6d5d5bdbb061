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
	engine      *engine
	maxWatchers int             // who may watch: with HTTP/2, the limit of connections is none for them
	open        context.Context // ends when the node does, and all streams with it
	close       context.CancelFunc

	mu       sync.Mutex
	running  bool
	watchers int               // by so many
	woken    int               // by the last moment
	entries  int               // of the last moment
	topics   map[string]*topic // by prefix
	now      update            // without entries
	changed  time.Time         // when the last moment with entries came
	updates  []*update
	first    int // number of the first of them, from the start of the node on
	began    int // number of the first one since the hub runs
	size     int // of their keys and values
}

// update is a step from one state that is closed under causes to the next one.
type update struct {
	entries []wire.Entry // by time
	known   page.Known   // after it
	token   string       // of that
	asOf    time.Time    // all that was written before is known then
	topics  []*topic     // that it concerns
	size    int
}

// backlog is what a watcher has to look at.
type backlog struct {
	updates []*update // that concern its topic
	now     update    // without entries: nothing else has happened to the topic until then
	next    int       // number of the next moment
	more    <-chan struct{}
}

const (
	hubMemory       = 8 << 20                // of the moments that are kept
	hubBatchDelay   = 5 * time.Millisecond   // between two moments of a busy store: what changes meanwhile is one
	hubBusy         = 10                     // entries of a moment from which on the store is busy
	hubWakeDelay    = 20 * time.Microsecond  // of rest for each whom the last moment woke
	hubMinDelay     = time.Millisecond / 4   // a shorter rest is left out: timers take a millisecond
	hubIdle         = 30 * time.Second       // after which it ends when nobody watches
	hubRetryDelay   = 250 * time.Millisecond // before a shard is asked again that has refused
	hubPollInterval = 500 * time.Millisecond // between two moments at most: the owner at which a question waits may hang
	hubStallTimeout = 5 * time.Second        // without a moment, after which it ends: it may know of writes that only a dead node has
	hubShardTimeout = 2 * time.Second        // for a shard, before the others go on without it
)

func newHub(e *engine, most int) *hub {
	h := &hub{engine: e, maxWatchers: most, topics: make(map[string]*topic)}
	h.open, h.close = context.WithCancel(context.Background())
	return h
}

// start has the hub go on from a state, if it does not run.
func (h *hub) start(from update) {
	if h.begin(from) {
		go h.run()
	}
}

func (h *hub) begin(from update) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.running {
		return false
	}
	h.running, h.now = true, from
	h.first += len(h.updates) + 1 // who counts on an earlier one has missed something
	h.updates, h.size, h.began = nil, 0, h.first
	for _, t := range h.topics {
		t.updates = nil
	}
	return true
}

// current is the number that the next moment will have, and what is known before it; ok is false while the hub does not run.
func (h *hub) current() (next int, now update, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.first + len(h.updates), h.now, h.running
}

// after returns what has happened to a topic from a moment on; late: some of that is gone.
func (h *hub) after(t *topic, number int) (p backlog, late bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.running || number < max(h.began, t.oldest) {
		return p, true
	}
	p = backlog{now: h.now, next: h.first + len(h.updates), more: t.more}
	from, _ := slices.BinarySearch(t.updates, number)
	for _, number := range t.updates[from:] {
		p.updates = append(p.updates, h.updates[number-h.first])
	}
	return p, false
}

// subscribe and leave count those who watch. All that happens after enter is told to whoever asks for it. ok is false if
// they are too many.
func (h *hub) subscribe(prefix string) (t *topic, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t = h.topics[prefix]; t == nil {
		t = &topic{prefix: prefix, oldest: h.first + len(h.updates), more: make(chan struct{})}
		h.topics[prefix] = t
	}
	t.watchers++
	h.watchers++
	return t, h.watchers <= h.maxWatchers
}

func (h *hub) unsubscribe(t *topic) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.watchers--
	if t.watchers--; t.watchers == 0 {
		delete(h.topics, t.prefix)
	}
}

// batchDelay is the time between two moments. With it, those who watch leave the processors to others, however many they are.
// A lone change for a few of them is followed by none.
func (h *hub) batchDelay() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	rest := hubBatchDelay*time.Duration(min(max(h.entries-1, 0), hubBusy))/hubBusy + time.Duration(h.woken)*hubWakeDelay
	if rest < hubMinDelay {
		return 0
	}
	return rest
}

// isPartitioned tells whether the node hears too few members, and nothing was written on its side since. No
// other node could go on with a stream that has seen such a write.
func (h *hub) isPartitioned() bool {
	ofMost, _ := h.engine.silence()
	h.mu.Lock()
	defer h.mu.Unlock()
	return ofMost >= partitionGrace && time.Since(h.changed) > ofMost-2*hubPollInterval
}

// publish adds a moment, and wakes those whom it concerns.
func (h *hub) publish(m *update) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.now, h.woken, h.entries = update{known: m.known, token: m.token, asOf: m.asOf}, 0, len(m.entries)
	if len(m.entries) == 0 {
		return
	}
	number := h.first + len(h.updates)
	h.changed = time.Now()
	h.updates, h.size = append(h.updates, m), h.size+m.size
	m.topics = h.topicsOf(m)
	for _, t := range m.topics {
		t.updates = append(t.updates, number)
		t.wake()
		h.woken += t.watchers
	}
	for h.size > hubMemory && len(h.updates) > 1 {
		for _, t := range h.updates[0].topics {
			t.updates, t.oldest = t.updates[1:], h.first+1
		}
		h.size -= h.updates[0].size
		h.updates[0] = nil
		h.updates, h.first = h.updates[1:], h.first+1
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
	told := make(chan shardSignal)
	ticker := time.NewTicker(hubPollInterval)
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
			sentinels = h.startLongPolls(ctx, c, told)
		}
		var served []shardSignal
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			h.mu.Lock()
			if h.watchers > 0 {
				idle = time.Now()
			}
			h.mu.Unlock()
			if time.Since(idle) > hubIdle || h.engine.notServingReason() != "" {
				return
			}
		case n := <-told:
			served = append(served, n)
		}
		served = drainSignals(served, told)
		switch outcome := h.advance(ctx); {
		case outcome == followDone:
			advanced = time.Now()
		case outcome == followCompacted, time.Since(advanced) > hubStallTimeout:
			return
		default:
			pause(ctx, hubRetryDelay)
		}
		if rest := h.batchDelay(); rest > 0 {
			pause(ctx, rest)
		}
		for _, n := range served {
			close(n)
		}
	}
}

// advance gets what has changed since the last moment.
func (h *hub) advance(ctx context.Context) followResult {
	ctx, cancel := context.WithTimeout(ctx, 5*hubShardTimeout)
	defer cancel()
	_, now, _ := h.current()
	f := follower{engine: h.engine, query: page.Query{Since: &now.known, Values: true}}
	p, outcome := f.follow(ctx, "", nil)
	if outcome != followDone {
		return outcome
	}
	m := &update{entries: p.Drain(), known: p.Known(), asOf: f.asOf(now.asOf)}
	slices.SortFunc(m.entries, byTime)
	for i := range m.entries {
		m.size += len(m.entries[i].Key) + len(m.entries[i].Value) + 100
	}
	_, _, token := p.End()
	m.token = string(token)
	h.publish(m)
	return followDone
}
