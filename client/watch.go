package client

import (
	"context"
	"encoding/json"
	"errors"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Change is a key that has another value, or none any more.
type Change struct {
	Entry
	Deleted bool
}

// UnmarshalJSON reads a change of a stream.
func (c *Change) UnmarshalJSON(text []byte) error {
	var fields struct{ Deleted bool }
	if err := json.Unmarshal(text, &fields); err != nil {
		return err
	}
	c.Deleted = fields.Deleted
	return c.Entry.UnmarshalJSON(text)
}

// Step leads from what was known to what holds at a later moment. Whoever applies whole steps has no value without what that follows.
type Step struct {
	All     bool // begin anew: the changes are all keys that there are
	Changes []Change
}

// entries are the keys that the changes leave, in order.
func (s Step) entries() []Entry {
	left := make(map[string]Entry, len(s.Changes))
	for _, c := range s.Changes {
		if left[c.Key] = c.Entry; c.Deleted {
			delete(left, c.Key)
		}
	}
	return slices.SortedFunc(maps.Values(left), func(a, b Entry) int { return strings.Compare(a.Key, b.Key) })
}

// Watch tells of the keys that begin with a prefix: first of all that there are, then of each change as it happens. Where a connection ends
// or a node falls silent it goes on at another node, and nothing is missed. It ends with the context, or with an error that says that it is
// of no use. It begins with what the session of the context has seen, and the session sees what it tells.
//
// No node goes on that lacks a write, of whatever key, which the last one had: then the watch waits for that write.
// A Watcher also tells how old all that is.
func (s *Store) Watch(ctx context.Context, prefix string) iter.Seq2[Step, error] {
	return s.Watcher(prefix).Steps(ctx)
}

// Watcher is a Watch with an age.
type Watcher struct {
	store  *Store
	prefix string
	asOf   atomic.Pointer[time.Time] // nil: nothing was told
}

// Watcher returns a watcher of the keys that begin with a prefix. It asks nobody before Steps does.
func (s *Store) Watcher(prefix string) *Watcher { return &Watcher{store: s, prefix: prefix} }

// Steps is Store.Watch.
func (w *Watcher) Steps(ctx context.Context) iter.Seq2[Step, error] {
	return func(yield func(Step, error) bool) { (&watch{Watcher: w}).steps(ctx)(yield) }
}

// Age is how far the steps that were taken may be behind the store: about 2 s at most while all is well,
// also if nothing changes. It grows while no node answers, the node is cut off, a shard is down, or the
// loop over the steps falls behind. Before the first step it is the longest duration. Any goroutine may ask.
func (w *Watcher) Age() time.Duration {
	if asOf := w.asOf.Load(); asOf != nil {
		return time.Since(*asOf)
	}
	return math.MaxInt64
}

// watch is where one loop over the steps stands.
type watch struct {
	*Watcher
	yield       func(Step, error) bool
	deadline    time.Time // after which no node is asked any more; zero: never
	lastEventID string    // id of the event that was applied
	seen        string    // the token that the session has of this watch
	backoff     time.Duration
	lastFailure string // with the last node, as the end of a sentence
	done        bool
}

// steps goes from node to node.
func (w *watch) steps(ctx context.Context) iter.Seq2[Step, error] {
	return func(yield func(Step, error) bool) {
		for w.yield = yield; ; {
			w.store.discoverIfDue()
			if reason := w.store.nodes.configError(); reason != "" {
				w.fail(&Error{Code: Invalid, Reason: reason})
			}
			for _, n := range w.store.nodes.order(-1) {
				if w.done || ctx.Err() != nil || !w.deadline.IsZero() && time.Now().After(w.deadline) {
					return
				}
				if w.watchNode(ctx, n) {
					break // other nodes may be known by now
				}
			}
			if w.done {
				return
			}
			w.backoff = min(max(minBackoff, 2*w.backoff), maxBackoff)
			select {
			case <-ctx.Done():
			case <-time.After(w.backoff):
			}
		}
	}
}

// watchNode takes what one node tells, and learns from how that ends. It tells whether the node told anything.
func (w *watch) watchNode(ctx context.Context, n *node) (progressed bool) {
	before := w.asOf.Load()
	err := w.listen(ctx, n, true)
	if err != nil && err.Code == Invalid { // a node of an earlier release knows no pulse
		err = w.listen(ctx, n, false)
	}
	switch progressed = w.asOf.Load() != before; {
	case err == nil, progressed && ctx.Err() != nil, errors.Is(ctx.Err(), context.Canceled):
	case err.Code == Invalid, err.Code == Denied:
		w.fail(err)
	case err.Code == dropMetadata: // the store is another one
		w.lastEventID = ""
	default:
		w.lastFailure = ": " + n.base + ": " + err.Reason
		w.store.nodes.recordFailure(n, err.Cause != nil)
	}
	return progressed
}

func (w *watch) fail(err *Error) {
	w.done = true
	w.yield(Step{}, err)
}

// apply hands a step on, unless it is only a sign of life.
func (w *watch) apply(ctx context.Context, step Step, token string, asOf time.Time) {
	if step.All || len(step.Changes) > 0 {
		w.store.sessionOf(ctx).replace([]string{w.seen}, token) // which covers the last one
		w.seen, w.done = token, !w.yield(step, nil)
	}
	w.lastEventID, w.backoff = token, 0
	w.asOf.Store(&asOf)
	w.store.discoverIfDue()
}
