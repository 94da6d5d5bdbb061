package httpnode

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// hub follows the writes of the whole cluster on behalf of all watchers at this node, and buffers the most recent
// updates. A watcher that starts later or falls behind the buffer fetches what it missed from the owners itself.
type hub struct {
	engine      *engine
	maxWatchers int             // needed because the connection limit does not bound HTTP/2 streams
	open        context.Context // canceled when the node stops, which ends all streams
	close       context.CancelFunc

	mu       sync.Mutex
	running  bool
	watchers int               // current number
	woken    int               // watchers woken by the last update
	entries  int               // size of the last update
	topics   map[string]*topic // by prefix
	now      update            // the latest state, without entries
	changed  time.Time         // time of the last update with entries
	updates  []*update
	first    int // number of updates[0], counted since the node started
	began    int // number of the first update of the current run
	size     int // bytes in updates
}

// update is a transition from one causally complete state to the next.
type update struct {
	entries []wire.Entry // sorted with byTime
	known   page.Known   // the state after the update
	token   string       // encodes known
	asOf    time.Time    // all writes before this time are included
	topics  []*topic     // affected by the update
	size    int

	// For large updates only; see pin. The hub's mutex guards these fields.
	senders int                // watchers that are sending the update
	dropped bool               // the update has left the hub's buffer
	memory  budget.Reservation // held from then until the last sender is done
	revoked chan struct{}      // closed if the update was dropped and there was no memory for it
}

// backlog holds the updates that a watcher has yet to process.
type backlog struct {
	updates []*update // those that affect its topic
	now     update    // the latest state, without entries; valid only if updates is empty
	next    int       // number of the next update
	more    <-chan struct{}
}

const (
	hubMemory       = 8 << 20                // bytes of buffered updates
	hubBatchDelay   = 5 * time.Millisecond   // between updates under load; writes in between are batched
	hubBusy         = 10                     // entries per update at which the full hubBatchDelay applies
	hubWakeDelay    = 20 * time.Microsecond  // extra delay per watcher woken by the last update
	hubMinDelay     = time.Millisecond / 4   // shorter delays are skipped, since a timer takes a millisecond
	hubIdle         = 30 * time.Second       // the hub stops after this long without watchers
	hubRetryDelay   = 250 * time.Millisecond // before retrying a shard that rejected a request
	hubPollInterval = 500 * time.Millisecond // longest time between updates; the owner holding a long poll may hang
	hubStallTimeout = 5 * time.Second        // stop after this long without progress; known writes may exist only on a dead node
	hubShardTimeout = 2 * time.Second        // after this, the hub continues without the shard
)

func newHub(e *engine, most int) *hub {
	h := &hub{engine: e, maxWatchers: most, topics: make(map[string]*topic)}
	h.open, h.close = context.WithCancel(context.Background())
	return h
}

// start starts the hub from the given state, unless it is already running.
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
	h.first += len(h.updates) + 1 // skip a number, so that watchers of the previous run see a gap
	for _, m := range h.updates {
		m.drop()
	}
	h.updates, h.size, h.began = nil, 0, h.first
	for _, t := range h.topics {
		t.updates = nil
	}
	return true
}

// current returns the number of the next update and the state before it. ok is false if the hub is not running.
func (h *hub) current() (next int, now update, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.first + len(h.updates), h.now, h.running
}

// after returns the updates for a topic, starting at number. late is true if some of them are no longer available.
// It returns either several small updates or a single large one, because the caller keeps them in memory for as long as
// its client takes to read them.
func (h *hub) after(t *topic, number int) (p backlog, late bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.running || number < max(h.began, t.oldest) {
		return p, true
	}
	p = backlog{now: h.now, next: h.first + len(h.updates), more: t.more}
	from, _ := slices.BinarySearch(t.updates, number)
	size := 0
	for _, number := range t.updates[from:] {
		m := h.updates[number-h.first]
		if size += m.size; charge(size) > 0 && len(p.updates) > 0 {
			p.next = number
			break
		}
		p.updates = append(p.updates, m)
	}
	return p, false
}

// subscribe registers a watcher for a prefix. All later updates for the prefix are available through after. ok is
// false if there are too many watchers. The caller must call unsubscribe in either case.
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

// batchDelay returns the pause before the next update. It keeps watchers, however many there are, from monopolizing
// the CPU. There is no pause after a single write with few watchers.
func (h *hub) batchDelay() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	rest := hubBatchDelay*time.Duration(min(max(h.entries-1, 0), hubBusy))/hubBusy + time.Duration(h.woken)*hubWakeDelay
	if rest < hubMinDelay {
		return 0
	}
	return rest
}

// isPartitioned reports whether the node has lost contact with a majority, and nothing has been written on its side
// of the partition since. After such a write, no other node could resume a stream that has seen it.
func (h *hub) isPartitioned() bool {
	ofMost, _ := h.engine.silence()
	h.mu.Lock()
	defer h.mu.Unlock()
	return ofMost >= partitionGrace && time.Since(h.changed) > ofMost-2*hubPollInterval
}

// publish adds an update and wakes the watchers that it affects.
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
		h.updates[0].drop()
		h.updates[0] = nil
		h.updates, h.first = h.updates[1:], h.first+1
	}
}

// end marks the hub as stopped and wakes all watchers.
func (h *hub) end() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running = false
	for _, t := range h.topics {
		t.wake()
	}
}

// run is the hub's main loop. It fetches and publishes one update per iteration.
func (h *hub) run() {
	defer h.end() // all watchers then catch up; one restarts the hub or gets an error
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

// advance fetches the writes since the last update and publishes them.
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
		m.size += len(m.entries[i].Key) + len(m.entries[i].Value) + entryOverhead
	}
	_, _, token := p.End()
	m.token = string(token)
	h.publish(m)
	return followDone
}
