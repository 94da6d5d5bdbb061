package client

import (
	"cmp"
	"context"
	"encoding/json"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/client/internal/policy"
)

// Change is a watch event: a key has a new value, or was deleted.
type Change struct {
	Entry
	Deleted bool
}

// UnmarshalJSON decodes a change from a watch stream.
func (c *Change) UnmarshalJSON(text []byte) error {
	var fields struct{ Deleted bool }
	if err := json.Unmarshal(text, &fields); err != nil {
		return err
	}
	c.Deleted = fields.Deleted
	return c.Entry.UnmarshalJSON(text)
}

// Step is a batch of watch events that leads from one causally consistent state to the next. If you apply each Step as
// a whole, your local copy of the keys never contains a value without the writes that it depends on.
type Step struct {
	All     bool // discard the previous state: Changes lists every existing key
	Changes []Change
}

// entriesAfterChanges returns the entries that remain after the changes are applied, sorted by key.
func (s Step) entriesAfterChanges() []Entry {
	left := make(map[string]Entry, len(s.Changes))
	for _, c := range s.Changes {
		if left[c.Key] = c.Entry; c.Deleted {
			delete(left, c.Key)
		}
	}
	return slices.SortedFunc(maps.Values(left), func(a, b Entry) int { return strings.Compare(a.Key, b.Key) })
}

// Watch returns an iterator over the changes to the keys that start with prefix. The first step contains all existing
// keys, and later steps contain the changes as they happen.
//
// If the connection breaks or the node stops responding, the watch resumes at another node without missing a change.
// The iteration ends when ctx ends, or after it yields an error that retrying cannot fix. The watch starts from a
// state that includes everything the session in ctx has seen, and each step is added to that session.
//
// A watch resumes only at a node that has all the writes, to any key, that the previous node had. Until there is such
// a node, it waits. Use a [Watcher] to find out how stale the watch is.
func (s *Store) Watch(ctx context.Context, prefix string) iter.Seq2[Step, error] {
	return s.Watcher(prefix).Steps(ctx)
}

// Watcher is a watch that also reports its staleness. See [Store.Watch].
type Watcher struct {
	store  *Store
	prefix string
	asOf   atomic.Pointer[time.Time] // nil before the first event
}

// Watcher returns a [Watcher] for the keys that start with prefix. It contacts no node until [Watcher.Steps] is
// iterated.
func (s *Store) Watcher(prefix string) *Watcher { return &Watcher{store: s, prefix: prefix} }

// Steps returns an iterator over the batches of changes to the watched keys, as [Store.Watch] does.
func (w *Watcher) Steps(ctx context.Context) iter.Seq2[Step, error] {
	return func(yield func(Step, error) bool) { (&watchIteration{Watcher: w}).steps(ctx)(yield) }
}

// Age returns the staleness of the watch: how far the changes that the caller has consumed may lag behind the cluster.
// In a healthy cluster it is at most about 2 s, even if nothing changes. It grows while no node responds, the node is
// partitioned, a shard is down, or the loop over the steps falls behind. Before the first step, Age returns the maximum
// Duration. It is safe to call from any goroutine.
func (w *Watcher) Age() time.Duration {
	if asOf := w.asOf.Load(); asOf != nil {
		return time.Since(*asOf)
	}
	return math.MaxInt64
}

// watchIteration holds the state of one range loop over [Watcher.Steps], including the position from which the watch
// resumes.
type watchIteration struct {
	*Watcher
	yield       func(Step, error) bool
	deadline    time.Time // no further node is tried after this time; zero if unlimited
	lastEventID string    // the id of the last applied event
	route       route
	lastFailure string // the error of the last node, as a suffix for an error message
	trusted     bool   // the certificate of some node of this round has not failed verification
	done        bool
}

// steps returns an iterator over the batches of watch events. It streams them from one node at a time, and fails over
// to another node when a stream ends.
func (w *watchIteration) steps(ctx context.Context) iter.Seq2[Step, error] {
	return func(yield func(Step, error) bool) {
		w.route = route{store: w.store, slot: -1}
		for w.yield = yield; ; {
			if reason := w.store.nodes.configError(); reason != "" {
				w.yieldError(&Error{Code: Invalid, Reason: reason})
			}
			goal := policy.WithQuorum
			if w.store.consistencyOf(ctx) == Available || w.store.nodes.isMultiRegion(-1) {
				goal = policy.AnyNode
			}
			w.route.startRound(goal)
			w.trusted = false
			for n := w.route.next(); n != nil; n = w.route.next() {
				if w.done || ctx.Err() != nil || !w.deadline.IsZero() && time.Now().After(w.deadline) {
					return
				}
				if w.watchNode(ctx, n) {
					w.route.Route = policy.Route{} // start over, with the shortest pause
					break
				}
			}
			if w.done {
				return
			}
			sleepContext(ctx, w.route.Backoff())
		}
	}
}

// watchNode streams watch events from the node n, and handles the error that ends the stream. It reports whether any
// event arrived.
func (w *watchIteration) watchNode(ctx context.Context, n *node) (progressed bool) {
	before := w.asOf.Load()
	began := time.Now()
	err := w.streamFromNode(ctx, n, true)
	if err != nil && err.Code == Invalid { // older releases reject the heartbeat parameter
		err = w.streamFromNode(ctx, n, false)
	}
	w.trusted = w.trusted || err == nil || !isUntrusted(err.Cause)
	switch progressed = w.asOf.Load() != before; {
	case err == nil, progressed && ctx.Err() != nil:
	case ctx.Err() != nil:
		w.lastFailure = cmp.Or(w.lastFailure, ": "+n.baseURL+": "+err.Reason)
		w.route.recordFailure(n, policy.Unanswered, began)
	case err.Code == Invalid, err.Code == Denied, !w.trusted && w.route.peek() == nil:
		w.yieldError(err)
	case err.Code == codeDropMetadata: // the cluster was replaced, so start over
		w.lastEventID = ""
	default:
		w.lastFailure = ": " + n.baseURL + ": " + err.Reason
		w.route.recordFailure(n, policy.Rejected, began)
		if err.Cause != nil { // a broken stream does not show that the node is down
			w.route.recordFailure(n, policy.Unanswered, began)
		}
	}
	return progressed
}

// yieldError passes err to the caller's loop and ends the iteration.
func (w *watchIteration) yieldError(err *Error) {
	w.done = true
	w.yield(Step{}, err)
}

// deliverStep passes a batch of changes to the caller's loop, unless the batch is only a heartbeat. It also records
// id as the position from which to resume the watch.
func (w *watchIteration) deliverStep(ctx context.Context, step Step, id, token string, asOf time.Time) {
	if step.All || len(step.Changes) > 0 {
		sess := w.store.sessionOf(ctx)
		sess.replaceTokens(nil, token) // keep the earlier tokens: one of them may have a later clock than this one
		w.store.prefix.setFromToken(token)
		w.store.compactSession(ctx, sess, w.prefix, maxHeaderTokenBytes)
		w.done = !w.yield(step, nil)
	}
	w.lastEventID = cmp.Or(id, token)
	w.asOf.Store(&asOf)
	w.store.discoverMembersIfDue()
}
