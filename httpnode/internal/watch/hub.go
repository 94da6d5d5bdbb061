package watch

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// Hub is the source of events that all watch streams of a node share. While it has watchers, it runs a feed for each
// shard, and delivers their entries to the watchers that select them.
type Hub struct {
	ctx         context.Context // ends the hub's goroutines
	node        Node
	memory      *budget.Budget // for the events that are being sent
	maxWatchers int
	catchingUp  chan struct{} // semaphore for watchers that are catching up
	recheck     chan struct{} // signals that the configuration may have changed
	lastEvents  lastEvents

	mu            sync.Mutex
	running       bool
	progress      *progress
	subscriptions subscriptions
}

// progress is the state of all feeds at one moment. It is never modified.
type progress struct {
	configuration *view.Configuration // nil if no feeds are running
	feeds         []*feed             // in the order of the configuration's shards
	states        []*feedState
}

// NewHub returns a hub that serves at most maxWatchers watchers at a time, until ctx ends. It charges large events to
// memory. It fetches nothing without watchers.
func NewHub(ctx context.Context, node Node, memory *budget.Budget, maxWatchers int) *Hub {
	return &Hub{
		ctx:           ctx,
		node:          node,
		memory:        memory,
		maxWatchers:   maxWatchers,
		catchingUp:    make(chan struct{}, maxConcurrentCatchUps),
		recheck:       make(chan struct{}, 1),
		progress:      new(progress),
		subscriptions: subscriptions{memory: memory, members: make(map[*subscription]struct{}), topics: make(map[wire.Selector]*topic)},
	}
}

func (h *Hub) isServing() bool { return h.ctx.Err() == nil && h.node.NotServingReason() == "" }

// subscribe registers s, unless there are too many watchers.
func (h *Hub) subscribe(s *subscription) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.subscriptions.members) >= h.maxWatchers {
		return false
	}
	if h.subscriptions.add(s) {
		h.progress.refreshAll()
	}
	if !h.running {
		h.running = true
		go h.run()
	}
	return true
}

func (h *Hub) unsubscribe(s *subscription) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.subscriptions.remove(s)
}

// restartBacklog empties the backlog of s, and returns the progress from which it fills again.
func (h *Hub) restartBacklog(s *subscription) *progress {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.subscriptions.restart(s)
	return h.progress
}

// backlogOf returns the backlog of s, and the progress to which it leads.
func (h *Hub) backlogOf(s *subscription) (backlog, *progress) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return s.backlog, h.progress
}

// take is subscriptions.take.
func (h *Hub) take(s *subscription, count int, p *progress, hold bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.subscriptions.take(s, count, p, hold)
}

func (h *Hub) finishSending(s *subscription) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.subscriptions.finishSending(s)
}

// filter returns the keys that the feeds must fetch.
func (h *Hub) filter() (f wire.Filter, version int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.subscriptions.filter, h.subscriptions.filterVersion
}

// publish replaces the state of f, and delivers the entries that lead to it. It returns the number of their receivers.
func (h *Hub) publish(f *feed, state feedState, entries []wire.Entry) (woken int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	before := h.progress
	i := slices.Index(before.feeds, f)
	if i < 0 {
		return 0 // the feed has been replaced
	}
	old := before.states[i]
	close(old.replaced)
	state.replaced = make(chan struct{})
	h.progress = &progress{configuration: before.configuration, feeds: before.feeds, states: slices.Clone(before.states)}
	h.progress.states[i] = &state
	switch {
	case state.filterVersion < old.filterVersion: // the feed has started over
		h.markGaps(before)
	case state.isFailing != old.isFailing:
		for s := range h.subscriptions.members {
			s.signal()
		}
	}
	return h.subscriptions.deliver(entries, before)
}

// markGaps makes all watchers fetch their changes themselves. The caller holds h.mu.
func (h *Hub) markGaps(before *progress) {
	for s := range h.subscriptions.members {
		h.subscriptions.markGap(s, before)
	}
}

// checkConfiguration makes the hub look for a new configuration now.
func (h *Hub) checkConfiguration() {
	select {
	case h.recheck <- struct{}{}:
	default:
	}
}

// run keeps the feeds up to date with the configuration and the subscriptions, until there are no watchers.
func (h *Hub) run() {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		var c *view.Configuration
		if h.isServing() {
			c = h.node.Configuration()
		}
		if !h.updateFeeds(c) {
			return
		}
		select {
		case <-h.ctx.Done():
		case <-ticker.C:
		case <-h.recheck:
		}
	}
}

// updateFeeds runs the feeds for the configuration c, or none if it is nil. It returns false if the hub has stopped.
func (h *Hub) updateFeeds(c *view.Configuration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running = len(h.subscriptions.members) > 0 && h.ctx.Err() == nil
	if !h.running {
		c = nil
	}
	if h.subscriptions.narrowFilter() {
		h.progress.refreshAll()
	}
	before := h.progress
	if c != nil && isEquivalent(c, before.configuration) {
		return true
	}
	for i, f := range before.feeds {
		f.stop()
		close(before.states[i].replaced)
	}
	h.markGaps(before)
	h.progress = &progress{configuration: c}
	for i := 0; c != nil && i < len(c.Shards); i++ {
		h.progress.feeds = append(h.progress.feeds, startFeed(h, c, &c.Shards[i]))
		h.progress.states = append(h.progress.states, &feedState{replaced: make(chan struct{})})
	}
	return h.running
}

// isEquivalent reports whether two configurations have the same owners and lost writes.
func isEquivalent(a, b *view.Configuration) bool {
	return a != nil && b != nil && a.Cluster == b.Cluster && a.Epoch == b.Epoch && a.Rounds == b.Rounds
}

func (p *progress) refreshAll() {
	for _, f := range p.feeds {
		f.refresh()
	}
}
