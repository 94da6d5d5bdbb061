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

// watchHub is the source of events that all watch streams of a node share. It fetches each write in the cluster once,
// and buffers the most recent ones. A watcher that needs writes older than the buffer fetches them from the shards
// itself.
type watchHub struct {
	engine      *engine
	maxWatchers int             // needed because the connection limit does not bound HTTP/2 streams
	streamsCtx  context.Context // canceled when the node stops, which ends all streams
	endStreams  context.CancelFunc

	mu       sync.Mutex
	running  bool
	watchers int                    // number of subscribed watchers
	woken    int                    // watchers woken by the last update
	entries  int                    // number of entries in the last update
	topics   map[string]*watchTopic // by prefix
	now      watchUpdate            // a copy of the latest update, without its entries
	changed  time.Time              // time of the last update with entries
	updates  []*watchUpdate
	first    int // sequence number of updates[0], counted since the node started
	began    int // sequence number of the first update since the hub last started
	size     int // bytes in updates
}

// watchUpdate is a batch of new writes that the watchHub publishes to watchers. Every write on which they causally
// depend is in this batch or an earlier one.
type watchUpdate struct {
	entries []wire.Entry  // sorted with compareEntriesByTime
	known   page.Known    // identifies all writes up to and including this update
	token   string        // known, encoded as a causal token
	asOf    time.Time     // all writes before this time are included
	topics  []*watchTopic // the watched prefixes that match at least one entry
	size    int

	// These fields track the memory of a large update while watchers are sending it; see watchHub.pinUpdate.
	// watchHub.mu guards them.
	senders int                // watchers that are sending the update
	dropped bool               // the update has left the hub's buffer
	memory  budget.Reservation // held after the update is dropped, until the last sender is done
	revoked chan struct{}      // closed if the update was dropped and there was no memory for it
}

// watcherBacklog holds the buffered batches of writes (watchUpdate) that one watcher has not sent to its client yet.
type watcherBacklog struct {
	updates []*watchUpdate // only the updates that affect the watcher's key prefix
	now     watchUpdate    // the latest update, without entries; valid only if updates is empty
	next    int            // sequence number from which the watcher continues
	more    <-chan struct{}
}

const (
	hubBufferBytes = 8 << 20                // bytes of buffered updates
	hubBatchDelay  = 5 * time.Millisecond   // pause between updates under load, to batch writes
	hubBusyEntries = 10                     // entries per update at which the full hubBatchDelay applies
	hubWakeDelay   = 20 * time.Microsecond  // extra delay per watcher woken by the last update
	hubMinDelay    = time.Millisecond / 4   // shorter delays are skipped, since a timer takes a millisecond
	hubIdleTimeout = 30 * time.Second       // the hub stops after this long without watchers
	hubRetryDelay  = 250 * time.Millisecond // before retrying a shard that rejected a request
	// hubPollInterval is the longest time between two fetches of new writes. Long polls alone are not enough, because
	// the node that serves one may hang.
	hubPollInterval = 500 * time.Millisecond
	// hubStallTimeout is how long the watchHub keeps running without a successful fetch. It must give up eventually,
	// because a write that it has seen may exist only on a node that has failed.
	hubStallTimeout = 5 * time.Second
	hubShardTimeout = 2 * time.Second // the hub skips a shard that does not respond in this time
)

func newWatchHub(e *engine, maxWatchers int) *watchHub {
	h := &watchHub{engine: e, maxWatchers: maxWatchers, topics: make(map[string]*watchTopic)}
	h.streamsCtx, h.endStreams = context.WithCancel(context.Background())
	return h
}

// start starts the goroutine that fetches and publishes the writes made after the update from. It does nothing if that
// goroutine is already running.
func (h *watchHub) start(from watchUpdate) {
	if h.tryMarkRunning(from) {
		go h.run()
	}
}

// tryMarkRunning marks the watchHub as running, clears its buffer, and makes from its latest update. It returns false,
// and changes nothing, if the watchHub is already running.
func (h *watchHub) tryMarkRunning(from watchUpdate) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.running {
		return false
	}
	h.running, h.now = true, from
	h.first += len(h.updates) + 1 // skip a number, so that watchers of the previous run see a gap
	for _, m := range h.updates {
		m.markDropped()
	}
	h.updates, h.size, h.began = nil, 0, h.first
	for _, t := range h.topics {
		t.updates = nil
	}
	return true
}

// currentState returns the watchHub's position in the stream of writes: the sequence number that the next update will
// get, and the latest update without its entries. ok is false if the watchHub is not running.
func (h *watchHub) currentState() (next int, now watchUpdate, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.first + len(h.updates), h.now, h.running
}

// updatesSince returns the buffered updates that match the key prefix of t, starting at the given sequence number.
// missed is true if some of them are no longer buffered. It returns either several small updates or a single large one,
// because the caller keeps them in memory for as long as its client takes to read them.
func (h *watchHub) updatesSince(t *watchTopic, number int) (p watcherBacklog, missed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.running || number < max(h.began, t.oldest) {
		return p, true
	}
	p = watcherBacklog{now: h.now, next: h.first + len(h.updates), more: t.more}
	from, _ := slices.BinarySearch(t.updates, number)
	size := 0
	for _, number := range t.updates[from:] {
		m := h.updates[number-h.first]
		if size += m.size; bytesToReserve(size) > 0 && len(p.updates) > 0 {
			p.next = number
			break
		}
		p.updates = append(p.updates, m)
	}
	return p, false
}

// subscribe registers a watcher for a key prefix, so that updatesSince returns all later updates for the prefix. ok is
// false if there are too many watchers. The caller must call unsubscribe in either case.
func (h *watchHub) subscribe(prefix string) (t *watchTopic, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t = h.topics[prefix]; t == nil {
		t = &watchTopic{prefix: prefix, oldest: h.first + len(h.updates), more: make(chan struct{})}
		h.topics[prefix] = t
	}
	t.watchers++
	h.watchers++
	return t, h.watchers <= h.maxWatchers
}

func (h *watchHub) unsubscribe(t *watchTopic) {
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
func (h *watchHub) batchDelay() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	rest := hubBatchDelay*time.Duration(min(max(h.entries-1, 0), hubBusyEntries))/hubBusyEntries + time.Duration(h.woken)*hubWakeDelay
	if rest < hubMinDelay {
		return 0
	}
	return rest
}

// isPartitioned reports whether the node has lost contact with a majority of the members, and has seen no write since
// then. If it has seen a write, the result is false so that watch streams stay on this node: they have delivered a
// write that the other side of the partition lacks, so they could not be resumed there.
func (h *watchHub) isPartitioned() bool {
	majoritySilence, _ := h.engine.timeSincePeerContact()
	h.mu.Lock()
	defer h.mu.Unlock()
	return majoritySilence >= partitionGrace && time.Since(h.changed) > majoritySilence-2*hubPollInterval
}

// publish appends a batch of writes to the buffer, and wakes the watchers whose key prefixes it matches.
func (h *watchHub) publish(update *watchUpdate) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.now, h.woken, h.entries = watchUpdate{known: update.known, token: update.token, asOf: update.asOf}, 0, len(update.entries)
	if len(update.entries) == 0 {
		return
	}
	number := h.first + len(h.updates)
	h.changed = time.Now()
	h.updates, h.size = append(h.updates, update), h.size+update.size
	update.topics = h.affectedTopics(update)
	for _, t := range update.topics {
		t.updates = append(t.updates, number)
		t.wakeWatchers()
		h.woken += t.watchers
	}
	for h.size > hubBufferBytes && len(h.updates) > 1 {
		for _, t := range h.updates[0].topics {
			t.updates, t.oldest = t.updates[1:], h.first+1
		}
		h.size -= h.updates[0].size
		h.updates[0].markDropped()
		h.updates[0] = nil
		h.updates, h.first = h.updates[1:], h.first+1
	}
}

// markStopped records that the watchHub no longer fetches writes, and wakes all watchers so that they notice.
func (h *watchHub) markStopped() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running = false
	for _, t := range h.topics {
		t.wakeWatchers()
	}
}

// run is the main loop of the watchHub. Each iteration fetches the new writes from all shards and publishes them to the
// watchers.
func (h *watchHub) run() {
	defer h.markStopped() // each watcher then fetches for itself, and either restarts the hub or fails
	ctx, cancel := context.WithCancel(h.streamsCtx)
	defer cancel()
	signals := make(chan newWritesSignal)
	ticker := time.NewTicker(hubPollInterval)
	defer ticker.Stop()
	var stopLongPolls context.CancelFunc
	var configuration *view.Configuration
	idle, advanced := time.Now(), time.Now()
	for {
		if c := h.engine.currentConfiguration(); c != configuration {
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
			if time.Since(idle) > hubIdleTimeout || h.engine.notServingReason() != "" {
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
			sleepUnlessDone(ctx, hubRetryDelay)
		}
		if rest := h.batchDelay(); rest > 0 {
			sleepUnlessDone(ctx, rest)
		}
		for _, n := range served {
			close(n)
		}
	}
}

// fetchAndPublish fetches the writes since the last update and publishes them.
func (h *watchHub) fetchAndPublish(ctx context.Context) fetchResult {
	ctx, cancel := context.WithTimeout(ctx, 5*hubShardTimeout)
	defer cancel()
	_, now, _ := h.currentState()
	f := watchFetcher{engine: h.engine, query: page.Query{Since: &now.known, Values: true}}
	p, outcome := f.fetchWrites(ctx, "", nil)
	if outcome != fetchDone {
		return outcome
	}
	m := &watchUpdate{entries: p.Drain(), known: p.Known(), asOf: f.allWritesSeenUntil(now.asOf)}
	slices.SortFunc(m.entries, compareEntriesByTime)
	for i := range m.entries {
		m.size += len(m.entries[i].Key) + len(m.entries[i].Value) + entryOverhead
	}
	_, _, token := p.End()
	m.token = string(token)
	h.publish(m)
	return fetchDone
}
