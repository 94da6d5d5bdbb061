package watch

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fetch"
)

// Hub is the source of events that all watch streams of a node share. It fetches each write in the cluster once, and
// buffers the most recent ones. A watcher that needs writes older than the buffer fetches them from the shards itself.
type Hub struct {
	ctx         context.Context // ends the hub's goroutines
	node        Node
	memory      *budget.Budget // for the events that are being sent
	maxWatchers int
	catchingUp  chan struct{} // semaphore for watchers that are catching up

	mu       sync.Mutex
	running  bool
	watchers int               // number of subscribed watchers
	woken    int               // watchers woken by the last update
	entries  int               // number of entries in the last update
	topics   map[string]*topic // by prefix
	now      update            // a copy of the latest update, without its entries
	changed  time.Time         // time of the last update with entries
	updates  []*update
	first    int // sequence number of updates[0], counted since the node started
	began    int // sequence number of the first update since the hub last started
	size     int // bytes in updates
}

// update is a batch of new writes that the hub publishes to watchers. Every write on which they causally depend is in
// this batch or an earlier one.
type update struct {
	entries []wire.Entry       // sorted with compareEntriesByTime
	known   page.WatchPosition // identifies all writes up to and including this update
	token   string             // known, encoded as a causal token
	asOf    time.Time          // all writes before this time are included
	topics  []*topic           // the watched prefixes that match at least one entry
	size    int

	undecided page.Undecided // the watchers of these keys must not use this update

	// These fields track the memory of a large update while watchers are sending it; see Hub.pinUpdate. Hub.mu guards
	// them.
	senders int                // watchers that are sending the update
	dropped bool               // the update has been evicted from the hub's buffer
	memory  budget.Reservation // held after the update is dropped, until the last sender is done
	revoked chan struct{}      // closed if the update was dropped and there was no memory for it
}

// backlog holds the buffered batches of writes that one watcher has not sent to its client yet.
type backlog struct {
	updates []*update // only the updates that affect the watcher's key prefix
	now     update    // the latest update, without entries; valid only if updates is empty
	next    int       // sequence number from which the watcher continues
	more    <-chan struct{}
}

const (
	bufferBytes   = 8 << 20                // bytes of buffered updates
	maxBatchDelay = 5 * time.Millisecond   // pause between updates under load, to batch writes
	busyEntries   = 10                     // entries per update at which the full maxBatchDelay applies
	wakeDelay     = 20 * time.Microsecond  // extra delay per watcher woken by the last update
	minBatchDelay = time.Millisecond / 4   // shorter delays are skipped, since a timer takes a millisecond
	idleTimeout   = 30 * time.Second       // the hub stops after this long without watchers
	retryDelay    = 250 * time.Millisecond // before retrying a failed fetch or long poll
	// pollInterval is the longest time between two fetches of new writes. Waiting for a shard to report new
	// writes (a long poll) is not enough, because the node that serves the poll may hang.
	pollInterval = 500 * time.Millisecond
	// hubStallTimeout is how long the hub keeps running without a successful fetch. It must give up eventually, because
	// a write that it has seen may exist only on a node that has failed.
	hubStallTimeout = 5 * time.Second
	shardTimeout    = 2 * time.Second // the hub skips a shard that does not respond in this time
)

// NewHub returns a hub that serves at most maxWatchers watchers at a time, until ctx ends. It charges large events to
// memory. It fetches nothing before the first watcher runs.
func NewHub(ctx context.Context, node Node, memory *budget.Budget, maxWatchers int) *Hub {
	return &Hub{
		ctx: ctx, node: node, memory: memory, maxWatchers: maxWatchers,
		catchingUp: make(chan struct{}, maxConcurrentCatchUps), topics: make(map[string]*topic),
	}
}

func (h *Hub) isServing() bool { return h.ctx.Err() == nil && h.node.NotServingReason() == "" }

// start starts the goroutine that fetches and publishes new writes. The parameter from identifies the writes that are
// already known. It does nothing if that goroutine is already running.
func (h *Hub) start(from update) {
	if h.tryMarkRunning(from) {
		go h.run()
	}
}

// tryMarkRunning marks the hub as running, clears its buffer, and sets its latest update to the parameter from. It
// returns false, and changes nothing, if the hub is already running.
func (h *Hub) tryMarkRunning(from update) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.running {
		return false
	}
	h.running, h.now = true, from
	h.first += len(h.updates) + 1 // skip a number, so that watchers of the previous run see a gap
	for _, m := range h.updates {
		m.markEvicted()
	}
	h.updates, h.size, h.began = nil, 0, h.first
	for _, t := range h.topics {
		t.updates = nil
	}
	return true
}

// streamPosition returns the hub's position in the stream of writes: the sequence number that the next update will get,
// and the latest update without its entries. ok is false if the hub is not running.
func (h *Hub) streamPosition() (next int, now update, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.first + len(h.updates), h.now, h.running
}

// updatesSince returns the buffered updates that match the key prefix of t, starting at the given sequence number.
// missed is true if some of them are no longer buffered. It returns either several small updates or a single large one,
// because the caller keeps them in memory for as long as its client takes to read them.
func (h *Hub) updatesSince(t *topic, number int) (p backlog, missed bool) {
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
		if size += m.size; budget.BytesToReserve(size) > 0 && len(p.updates) > 0 {
			p.next = number
			break
		}
		p.updates = append(p.updates, m)
	}
	return p, false
}

// subscribe registers a watcher for a key prefix, so that updatesSince returns all later updates for the prefix. ok is
// false if there are too many watchers. The caller must call unsubscribe in either case.
func (h *Hub) subscribe(prefix string) (t *topic, ok bool) {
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

func (h *Hub) unsubscribe(t *topic) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.watchers--
	if t.watchers--; t.watchers == 0 {
		delete(h.topics, t.prefix)
	}
}

// batchDelay returns how long to wait before fetching the next batch of writes. The delay grows with the size of the
// last batch and the number of watchers that it woke, so that watches cannot monopolize the CPU. It is zero after a
// single write with few watchers.
func (h *Hub) batchDelay() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	rest := maxBatchDelay*time.Duration(min(max(h.entries-1, 0), busyEntries))/busyEntries + time.Duration(h.woken)*wakeDelay
	if rest < minBatchDelay {
		return 0
	}
	return rest
}

// isPartitioned reports whether the node has lost contact with a majority of the members, and has seen no write since
// then. If it has seen a write, the result is false so that watch streams stay on this node: they have delivered a
// write that the other side of the partition lacks, so they could not be resumed there.
func (h *Hub) isPartitioned() bool {
	majoritySilence, _ := h.node.TimeSincePeerContact()
	h.mu.Lock()
	defer h.mu.Unlock()
	return majoritySilence >= partitionGrace && time.Since(h.changed) > majoritySilence-2*pollInterval
}

// publish appends a batch of writes to the buffer, and wakes the watchers whose key prefixes it matches.
func (h *Hub) publish(u *update) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.now = update{known: u.known, token: u.token, asOf: u.asOf, undecided: u.undecided}
	h.woken, h.entries = 0, len(u.entries)
	if len(u.entries) == 0 {
		return
	}
	number := h.first + len(h.updates)
	h.changed = time.Now()
	h.updates, h.size = append(h.updates, u), h.size+u.size
	u.topics = h.watchersOfChangedPrefixes(u)
	for _, t := range u.topics {
		t.updates = append(t.updates, number)
		t.wakeWatchers()
		h.woken += t.watchers
	}
	for h.size > bufferBytes && len(h.updates) > 1 {
		for _, t := range h.updates[0].topics {
			t.updates, t.oldest = t.updates[1:], h.first+1
		}
		h.size -= h.updates[0].size
		h.updates[0].markEvicted()
		h.updates[0] = nil
		h.updates, h.first = h.updates[1:], h.first+1
	}
}

// markStopped records that the hub no longer fetches writes, and wakes all watchers so that they notice.
func (h *Hub) markStopped() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running = false
	for _, t := range h.topics {
		t.wakeWatchers()
	}
}

// run is the main loop of the hub. Each iteration fetches the new writes from all shards and publishes them to the
// watchers.
func (h *Hub) run() {
	defer h.markStopped() // each watcher then fetches for itself, and either restarts the hub or fails
	ctx, cancel := context.WithCancel(h.ctx)
	defer cancel()
	signals := make(chan newWritesSignal)
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	var stopLongPolls context.CancelFunc
	var configuration *view.Configuration
	idle, advanced := time.Now(), time.Now()
	for {
		if c := h.node.Configuration(); c != configuration {
			configuration = c
			if stopLongPolls != nil {
				stopLongPolls()
			}
			stopLongPolls = h.startLongPolls(ctx, c, signals)
		}
		var served []newWritesSignal
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			h.mu.Lock()
			if h.watchers > 0 {
				idle = time.Now()
			}
			h.mu.Unlock()
			if time.Since(idle) > idleTimeout || h.node.NotServingReason() != "" {
				return
			}
		case n := <-signals:
			served = append(served, n)
		}
		served = drainSignals(served, signals)
		switch outcome := h.fetchAndPublish(ctx); {
		case outcome == fetchDone:
			advanced = time.Now()
		case outcome == fetchCompacted, time.Since(advanced) > hubStallTimeout:
			return
		default:
			fetch.Sleep(ctx, retryDelay)
		}
		if rest := h.batchDelay(); rest > 0 {
			fetch.Sleep(ctx, rest)
		} else {
			runtime.Gosched() // the watchers send their events before the long polls start again
		}
		for _, n := range served {
			close(n)
		}
	}
}

// fetchAndPublish fetches the writes since the last update and publishes them.
func (h *Hub) fetchAndPublish(ctx context.Context) fetchResult {
	ctx, cancel := context.WithTimeout(ctx, 5*shardTimeout)
	defer cancel()
	_, now, _ := h.streamPosition()
	f := fetcher{node: h.node, query: page.Query{Since: &now.known, Values: true, Shared: true}}
	p, outcome := f.fetchWrites(ctx, "", nil)
	if outcome != fetchDone {
		return outcome
	}
	m := &update{entries: p.DrainChanges(), known: p.WatchPosition(), asOf: f.fetchedUpToTime(now.asOf), undecided: p.Undecided()}
	slices.SortFunc(m.entries, compareEntriesByTime)
	for i := range m.entries {
		m.size += len(m.entries[i].Key) + len(m.entries[i].Value) + entryOverhead
	}
	_, _, token := p.RangeEndAndToken()
	m.token = string(token)
	h.publish(m)
	return fetchDone
}
