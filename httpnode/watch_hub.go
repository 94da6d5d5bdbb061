package httpnode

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
)

// watchBroadcaster is the source of events that all watch streams of a node share. It fetches each write in the cluster
// once, and buffers the most recent ones. A watcher that needs writes older than the buffer fetches them from the
// shards itself.
type watchBroadcaster struct {
	engine      *engine
	maxWatchers int             // needed because the connection limit does not bound HTTP/2 streams
	streamsCtx  context.Context // canceled when the node stops, which ends all streams
	endStreams  context.CancelFunc

	mu       sync.Mutex
	running  bool
	watchers int                        // number of subscribed watchers
	woken    int                        // watchers woken by the last update
	entries  int                        // number of entries in the last update
	topics   map[string]*prefixWatchers // by prefix
	now      watchUpdate                // a copy of the latest update, without its entries
	changed  time.Time                  // time of the last update with entries
	updates  []*watchUpdate
	first    int // sequence number of updates[0], counted since the node started
	began    int // sequence number of the first update since the broadcaster last started
	size     int // bytes in updates
}

// watchUpdate is a batch of new writes that the watchBroadcaster publishes to watchers. Every write on which they
// causally depend is in this batch or an earlier one.
type watchUpdate struct {
	entries []wire.Entry       // sorted with compareEntriesByTime
	known   page.WatchPosition // identifies all writes up to and including this update
	token   string             // known, encoded as a causal token
	asOf    time.Time          // all writes before this time are included
	topics  []*prefixWatchers  // the watched prefixes that match at least one entry
	size    int

	undecided page.Undecided // the watchers of these keys must not use this update

	// These fields track the memory of a large update while watchers are sending it; see watchBroadcaster.pinUpdate.
	// watchBroadcaster.mu guards them.
	senders int                // watchers that are sending the update
	dropped bool               // the update has been evicted from the broadcaster's buffer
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
	broadcasterBufferBytes = 8 << 20                // bytes of buffered updates
	broadcasterBatchDelay  = 5 * time.Millisecond   // pause between updates under load, to batch writes
	broadcasterBusyEntries = 10                     // entries per update at which the full broadcasterBatchDelay applies
	broadcasterWakeDelay   = 20 * time.Microsecond  // extra delay per watcher woken by the last update
	broadcasterMinDelay    = time.Millisecond / 4   // shorter delays are skipped, since a timer takes a millisecond
	broadcasterIdleTimeout = 30 * time.Second       // the broadcaster stops after this long without watchers
	broadcasterRetryDelay  = 250 * time.Millisecond // before retrying a shard that rejected a request
	// broadcasterPollInterval is the longest time between two fetches of new writes. Waiting for a shard to report new
	// writes (a long poll) is not enough, because the node that serves the poll may hang.
	broadcasterPollInterval = 500 * time.Millisecond
	// broadcasterStallTimeout is how long the watchBroadcaster keeps running without a successful fetch. It must give
	// up eventually, because a write that it has seen may exist only on a node that has failed.
	broadcasterStallTimeout = 5 * time.Second
	broadcasterShardTimeout = 2 * time.Second // the broadcaster skips a shard that does not respond in this time
)

func newWatchBroadcaster(e *engine, maxWatchers int) *watchBroadcaster {
	wb := &watchBroadcaster{engine: e, maxWatchers: maxWatchers, topics: make(map[string]*prefixWatchers)}
	wb.streamsCtx, wb.endStreams = context.WithCancel(context.Background())
	return wb
}

// start starts the goroutine that fetches and publishes new writes. The parameter from identifies the writes that are
// already known. It does nothing if that goroutine is already running.
func (wb *watchBroadcaster) start(from watchUpdate) {
	if wb.tryMarkRunning(from) {
		go wb.run()
	}
}

// tryMarkRunning marks the watchBroadcaster as running, clears its buffer, and sets its latest update to the parameter
// from. It returns false, and changes nothing, if the watchBroadcaster is already running.
func (wb *watchBroadcaster) tryMarkRunning(from watchUpdate) bool {
	wb.mu.Lock()
	defer wb.mu.Unlock()
	if wb.running {
		return false
	}
	wb.running, wb.now = true, from
	wb.first += len(wb.updates) + 1 // skip a number, so that watchers of the previous run see a gap
	for _, m := range wb.updates {
		m.markEvicted()
	}
	wb.updates, wb.size, wb.began = nil, 0, wb.first
	for _, t := range wb.topics {
		t.updates = nil
	}
	return true
}

// streamPosition returns the watchBroadcaster's position in the stream of writes: the sequence number that the next
// update will get, and the latest update without its entries. ok is false if the watchBroadcaster is not running.
func (wb *watchBroadcaster) streamPosition() (next int, now watchUpdate, ok bool) {
	wb.mu.Lock()
	defer wb.mu.Unlock()
	return wb.first + len(wb.updates), wb.now, wb.running
}

// updatesSince returns the buffered updates that match the key prefix of t, starting at the given sequence number.
// missed is true if some of them are no longer buffered. It returns either several small updates or a single large one,
// because the caller keeps them in memory for as long as its client takes to read them.
func (wb *watchBroadcaster) updatesSince(t *prefixWatchers, number int) (p watcherBacklog, missed bool) {
	wb.mu.Lock()
	defer wb.mu.Unlock()
	if !wb.running || number < max(wb.began, t.oldest) {
		return p, true
	}
	p = watcherBacklog{now: wb.now, next: wb.first + len(wb.updates), more: t.more}
	from, _ := slices.BinarySearch(t.updates, number)
	size := 0
	for _, number := range t.updates[from:] {
		m := wb.updates[number-wb.first]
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
func (wb *watchBroadcaster) subscribe(prefix string) (t *prefixWatchers, ok bool) {
	wb.mu.Lock()
	defer wb.mu.Unlock()
	if t = wb.topics[prefix]; t == nil {
		t = &prefixWatchers{prefix: prefix, oldest: wb.first + len(wb.updates), more: make(chan struct{})}
		wb.topics[prefix] = t
	}
	t.watchers++
	wb.watchers++
	return t, wb.watchers <= wb.maxWatchers
}

func (wb *watchBroadcaster) unsubscribe(t *prefixWatchers) {
	wb.mu.Lock()
	defer wb.mu.Unlock()
	wb.watchers--
	if t.watchers--; t.watchers == 0 {
		delete(wb.topics, t.prefix)
	}
}

// batchDelay returns how long to wait before fetching the next batch of writes. The delay grows with the size of the
// last batch and the number of watchers that it woke, so that watches cannot monopolize the CPU. It is zero after a
// single write with few watchers.
func (wb *watchBroadcaster) batchDelay() time.Duration {
	wb.mu.Lock()
	defer wb.mu.Unlock()
	rest := broadcasterBatchDelay*time.Duration(min(max(wb.entries-1, 0), broadcasterBusyEntries))/broadcasterBusyEntries + time.Duration(wb.woken)*broadcasterWakeDelay
	if rest < broadcasterMinDelay {
		return 0
	}
	return rest
}

// isPartitioned reports whether the node has lost contact with a majority of the members, and has seen no write since
// then. If it has seen a write, the result is false so that watch streams stay on this node: they have delivered a
// write that the other side of the partition lacks, so they could not be resumed there.
func (wb *watchBroadcaster) isPartitioned() bool {
	majoritySilence, _ := wb.engine.timeSincePeerContact()
	wb.mu.Lock()
	defer wb.mu.Unlock()
	return majoritySilence >= partitionGrace && time.Since(wb.changed) > majoritySilence-2*broadcasterPollInterval
}

// publish appends a batch of writes to the buffer, and wakes the watchers whose key prefixes it matches.
func (wb *watchBroadcaster) publish(update *watchUpdate) {
	wb.mu.Lock()
	defer wb.mu.Unlock()
	wb.now = watchUpdate{known: update.known, token: update.token, asOf: update.asOf, undecided: update.undecided}
	wb.woken, wb.entries = 0, len(update.entries)
	if len(update.entries) == 0 {
		return
	}
	number := wb.first + len(wb.updates)
	wb.changed = time.Now()
	wb.updates, wb.size = append(wb.updates, update), wb.size+update.size
	update.topics = wb.watchersOfChangedPrefixes(update)
	for _, t := range update.topics {
		t.updates = append(t.updates, number)
		t.wakeWatchers()
		wb.woken += t.watchers
	}
	for wb.size > broadcasterBufferBytes && len(wb.updates) > 1 {
		for _, t := range wb.updates[0].topics {
			t.updates, t.oldest = t.updates[1:], wb.first+1
		}
		wb.size -= wb.updates[0].size
		wb.updates[0].markEvicted()
		wb.updates[0] = nil
		wb.updates, wb.first = wb.updates[1:], wb.first+1
	}
}

// markStopped records that the watchBroadcaster no longer fetches writes, and wakes all watchers so that they notice.
func (wb *watchBroadcaster) markStopped() {
	wb.mu.Lock()
	defer wb.mu.Unlock()
	wb.running = false
	for _, t := range wb.topics {
		t.wakeWatchers()
	}
}

// run is the main loop of the watchBroadcaster. Each iteration fetches the new writes from all shards and publishes
// them to the watchers.
func (wb *watchBroadcaster) run() {
	defer wb.markStopped() // each watcher then fetches for itself, and either restarts the broadcaster or fails
	ctx, cancel := context.WithCancel(wb.streamsCtx)
	defer cancel()
	signals := make(chan newWritesSignal)
	ticker := time.NewTicker(broadcasterPollInterval)
	defer ticker.Stop()
	var stopLongPolls context.CancelFunc
	var configuration *view.Configuration
	idle, advanced := time.Now(), time.Now()
	for {
		if c := wb.engine.currentConfiguration(); c != configuration {
			configuration = c
			if stopLongPolls != nil {
				stopLongPolls()
			}
			stopLongPolls = wb.startLongPolls(ctx, c, signals)
		}
		var served []newWritesSignal
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			wb.mu.Lock()
			if wb.watchers > 0 {
				idle = time.Now()
			}
			wb.mu.Unlock()
			if time.Since(idle) > broadcasterIdleTimeout || wb.engine.notServingReason() != "" {
				return
			}
		case n := <-signals:
			served = append(served, n)
		}
		served = drainSignals(served, signals)
		switch outcome := wb.fetchAndPublish(ctx); {
		case outcome == fetchDone:
			advanced = time.Now()
		case outcome == fetchCompacted, time.Since(advanced) > broadcasterStallTimeout:
			return
		default:
			sleepUnlessDone(ctx, broadcasterRetryDelay)
		}
		if rest := wb.batchDelay(); rest > 0 {
			sleepUnlessDone(ctx, rest)
		} else {
			runtime.Gosched() // the watchers send their events before the long polls start again
		}
		for _, n := range served {
			close(n)
		}
	}
}

// fetchAndPublish fetches the writes since the last update and publishes them.
func (wb *watchBroadcaster) fetchAndPublish(ctx context.Context) fetchResult {
	ctx, cancel := context.WithTimeout(ctx, 5*broadcasterShardTimeout)
	defer cancel()
	_, now, _ := wb.streamPosition()
	f := watchFetcher{engine: wb.engine, query: page.Query{Since: &now.known, Values: true, Shared: true}}
	p, outcome := f.fetchWrites(ctx, "", nil)
	if outcome != fetchDone {
		return outcome
	}
	m := &watchUpdate{entries: p.DrainChanges(), known: p.WatchPosition(), asOf: f.fetchedUpToTime(now.asOf), undecided: p.Undecided()}
	slices.SortFunc(m.entries, compareEntriesByTime)
	for i := range m.entries {
		m.size += len(m.entries[i].Key) + len(m.entries[i].Value) + entryOverhead
	}
	_, _, token := p.RangeEndAndToken()
	m.token = string(token)
	wb.publish(m)
	return fetchDone
}
