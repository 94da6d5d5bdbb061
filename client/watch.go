package client

import (
	"context"
	"encoding/json"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"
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

// pendingStep collects the events of a step.
type pendingStep struct {
	Step
	revisions []Revision // one for each change
}

func (s *pendingStep) add(e *watchEvent) {
	if e.All {
		*s = pendingStep{All: true}
	}
	s.Changes = slices.Grow(s.Changes, len(e.Entries))
	for _, listed := range e.Entries {
		s.Changes = append(s.Changes, Change{Entry: listed.entry(), Deleted: listed.Deleted})
		s.revisions = append(s.revisions, listed.Revision)
	}
}

// entriesAfterChanges returns the entries that remain after the changes are applied, sorted by key.
func (s Step) entriesAfterChanges() []Entry {
	left := make(map[string]Entry, len(s.Changes))
	for _, c := range s.Changes {
		left[c.Key] = c.Entry
		if c.Deleted {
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
// A watch resumes only at a node that has the writes that it has shown. Until there is such a node, it waits.
// Use [Store.NewWatcher] to learn of such a stall, to watch named keys, or to resume from a saved position.
func (s *Store) Watch(ctx context.Context, prefix string) iter.Seq2[Step, error] {
	return s.Watcher(prefix).Steps(ctx)
}

// WatchConfig configures a [Watcher]. The zero value watches all keys.
type WatchConfig struct {
	Prefix string // watch the keys that start with Prefix

	// Keys, if not nil, lists 1 to 10,000 keys to watch instead of a prefix. The watch then needs only their shards.
	Keys []string

	// Position, if set, resumes an earlier watch of the same prefix or keys: the steps have only the later changes. If
	// the position is too old, damaged or from another watch, the first step has all keys instead.
	Position string

	Revisions bool // fetch the revision of each change, for [Watcher.StepRevisions]

	// OnStall, if set, is called with the reason once the watch has not been up to date with a quorum for 5 s, and with
	// nil when it has recovered. The watch continues meanwhile. The calls come from one other goroutine, and end before
	// the iteration does.
	OnStall func(stall *Error)
}

// Watcher is a watch that also reports its staleness and its position. See [Store.Watch].
type Watcher struct {
	*watchSettings
	yielded   atomic.Pointer[string]     // the event ID for StepPosition; nil before the first step
	revisions atomic.Pointer[[]Revision] // for StepRevisions; nil before the first step
	consumed  atomic.Pointer[string]     // the event ID for Position; nil before the first event
	asOf      atomic.Pointer[time.Time]  // nil before the first event
}

// watchSettings is the constant part of a Watcher.
type watchSettings struct {
	store         *Store
	scope         watchScope
	firstEventID  string // each iteration resumes after it
	withRevisions bool
	onStall       func(*Error)
}

// NewWatcher returns a [Watcher]. It contacts no node until [Watcher.Steps] is iterated, which also reports an invalid
// config.
func (s *Store) NewWatcher(config WatchConfig) *Watcher {
	scope := newWatchScope(config.Prefix, config.Keys)
	return &Watcher{watchSettings: &watchSettings{
		store:         s,
		scope:         scope,
		firstEventID:  scope.eventID(config.Position),
		withRevisions: config.Revisions,
		onStall:       config.OnStall,
	}}
}

// Watcher is like [Store.NewWatcher] with only a prefix.
func (s *Store) Watcher(prefix string) *Watcher { return s.NewWatcher(WatchConfig{Prefix: prefix}) }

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

// StepPosition returns the position after the step that was yielded last, for [WatchConfig]. Call it in the loop's body,
// and save the result together with the state after that step.
func (w *Watcher) StepPosition() string { return w.positionAfter(w.yielded.Load()) }

// StepRevisions returns the revision of each change of the step that was yielded last, in the same order. Call it in the
// loop's body. The revisions are empty without [WatchConfig].Revisions, and that of a deletion may be empty.
func (w *Watcher) StepRevisions() []Revision {
	if revisions := w.revisions.Load(); revisions != nil {
		return *revisions
	}
	return nil
}

// Position returns the position after the last step for which the loop's body has finished without leaving the loop.
// Unlike [Watcher.StepPosition], it advances while nothing changes, so it does not become too old to resume from. It
// is "" if the watch has no position yet. It is safe to call from any goroutine.
func (w *Watcher) Position() string { return w.positionAfter(w.consumed.Load()) }

// positionAfter returns the position after an event, or the configured one if id is nil.
func (w *Watcher) positionAfter(id *string) string {
	if id != nil {
		return w.scope.position(*id)
	}
	return w.scope.position(w.firstEventID)
}
