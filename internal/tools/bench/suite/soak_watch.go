package suite

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

const (
	feedPrefix = "feed-"
	feedKeys   = 16 // keys of each feed
)

// soakFeed is a session that writes the numbers 1, 2, 3 and so on to its keys in turn. A watch may combine the changes
// of a key, but each of its steps is causally consistent. A copy that has the number n must therefore have the numbers
// just before n in the other keys, so the next event reveals a lost one.
type soakFeed struct {
	published int // the last acknowledged number
}

func feedKey(region, n int) string { return fmt.Sprintf("%s%d-%d", feedPrefix, region, n%feedKeys) }

func (f *soakFeed) publish(c soakCaller) {
	n := f.published + 1
	key := feedKey(c.region, n)
	if c.call("Put", key, func(ctx context.Context) error { return c.store.Put(ctx, key, n) }).err == nil {
		f.published = n
	}
}

// soakWatch keeps a copy of all feeds.
type soakWatch struct {
	mu     sync.Mutex
	values map[string]int
	newest [soakRegions]int // by feed
}

// follow watches the feeds until the caller's context is done.
func (w *soakWatch) follow(c soakCaller) {
	call := soakCall{region: c.region, method: "Watch", key: feedPrefix, from: time.Now()}
	for step, err := range c.store.Watch(c.ctx, feedPrefix) {
		if c.ctx.Err() != nil {
			return
		}
		call.to, call.err = time.Now(), err
		c.record.addCall(call)
		if err == nil {
			if err := w.apply(step); err != nil {
				c.record.reportViolation("%v: %v", call, err)
			}
		}
		call.from = call.to
	}
}

// apply applies a step to the copy, and returns an error if the copy has gone back or lacks a change.
func (w *soakWatch) apply(step client.Step) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if step.All || w.values == nil {
		w.values = map[string]int{}
	}
	for _, change := range step.Changes {
		n := 0
		if !change.Deleted {
			if err := change.Decode(&n); err != nil {
				return err
			}
		}
		w.values[change.Key] = n
	}
	for feed := range w.newest {
		for n := range feedKeys {
			w.newest[feed] = max(w.newest[feed], w.values[feedKey(feed, n)])
		}
		for n := w.newest[feed]; n > max(0, w.newest[feed]-feedKeys); n-- {
			if key := feedKey(feed, n); w.values[key] != n {
				return fmt.Errorf("it has seen the number %d of a feed, but has %d instead of %d in %s", w.newest[feed], w.values[key], n, key)
			}
		}
	}
	return nil
}

// checkCaughtUp returns an error unless the copy has the last number of every feed. The feeds must have stopped.
func (w *soakWatch) checkCaughtUp(feeds *[soakRegions]soakFeed) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for region, feed := range feeds {
		if w.newest[region] < feed.published {
			return fmt.Errorf("it has seen %d of the %d writes in %s", w.newest[region], feed.published, regionName(region))
		}
	}
	return nil
}
