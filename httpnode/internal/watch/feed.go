package watch

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fetch"
)

const (
	maxBatchDelay = 5 * time.Millisecond   // pause between queries under load, to batch writes
	busyEntries   = 10                     // entries per response at which the full maxBatchDelay applies
	wakeDelay     = 20 * time.Microsecond  // extra delay per watcher woken by the last response
	minBatchDelay = time.Millisecond / 4   // shorter delays are skipped, since a timer takes a millisecond
	retryDelay    = 250 * time.Millisecond // before retrying a failed query
	shardTimeout  = 2 * time.Second        // for a query that does not wait for a change

	// pollInterval is how long a query waits for a change. One that does not wait follows, because the owner may hang.
	pollInterval = 500 * time.Millisecond
	// busyPollInterval is the time between queries that cannot wait. An owner may have too many waiting requests, and one
	// before release 0.7.0 would keep the abandoned ones.
	busyPollInterval = 20 * time.Millisecond

	feedPartScale = 64 // asks for the largest parts, since a feed requests one at a time
)

// feed fetches the changes of the watched keys of one shard. Its queries carry no token, so it never waits for a write.
// Each watcher decides for itself whether the feeds cover its dependencies.
type feed struct {
	hub           *Hub
	configuration *view.Configuration
	shard         *view.Shard
	stop          context.CancelFunc
	state         feedState // the last one published; belongs to the feed's goroutine
	encoded       []byte    // the last query; likewise

	mu      sync.Mutex
	endWait context.CancelFunc // see refresh
}

// feedState describes the owner that last responded to a feed. It moves backwards if another owner takes over.
type feedState struct {
	page.ShardPosition                // zero before the first response
	filterVersion      int            // of the query; zero if the feed has yet to fetch changes
	intents            []intent       // on the watched keys
	times              causal.Context // the owner's hybrid time and reached time, without a vector
	asOf               time.Time      // all writes before this time are included
	isFailing          bool           // the last query has failed
	replaced           chan struct{}  // closed when the hub has a newer state
}

// intent is a provisional write of a transaction.
type intent struct {
	key string
	dot causal.Dot
}

func startFeed(h *Hub, c *view.Configuration, shard *view.Shard) *feed {
	ctx, stop := context.WithCancel(h.ctx)
	f := &feed{hub: h, configuration: c, shard: shard, stop: stop, endWait: func() {}}
	go f.run(ctx)
	return f
}

// refresh makes the feed query its shard again, without waiting for a change.
func (f *feed) refresh() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.endWait()
}

// untilRefresh returns a context that ends with the next call of refresh.
func (f *feed) untilRefresh(ctx context.Context) context.Context {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.endWait()
	ctx, f.endWait = context.WithCancel(ctx)
	return ctx
}

func (f *feed) run(ctx context.Context) {
	for ctx.Err() == nil {
		patient := f.untilRefresh(ctx)
		outcome := f.advance(ctx, patient, false)
		if outcome == fetchDone && f.state.filterVersion > 0 {
			outcome = f.awaitChanges(ctx, patient)
		}
		if outcome == fetchFailed {
			f.hub.checkConfiguration()
			f.state.isFailing = true
			f.hub.publish(f, f.state, nil)
			fetch.Sleep(ctx, retryDelay)
		}
		if outcome == fetchCompacted {
			f.state = feedState{}
			f.hub.publish(f, f.state, nil)
			fetch.Sleep(ctx, retryDelay/8)
		}
	}
}

// awaitChanges publishes changes as they happen, until patient ends or a wait has no response. The feed's next query shows
// whether that is a failure.
func (f *feed) awaitChanges(ctx, patient context.Context) fetchResult {
	began := time.Now()
	for patient.Err() == nil {
		outcome := f.advance(ctx, patient, true)
		if outcome == fetchCompacted {
			return outcome
		}
		if outcome != fetchDone {
			break
		}
	}
	fetch.Sleep(patient, busyPollInterval-time.Since(began))
	return fetchDone
}

// advance fetches and publishes the next changes, and then pauses. The end of patient ends that pause, and the wait for a
// change.
func (f *feed) advance(ctx, patient context.Context, wait bool) fetchResult {
	began := time.Now()
	filter, version := f.hub.filter()
	if len(filter) == 0 {
		return fetchFailed // the hub is stopping
	}
	q := f.query(filter, wait)
	var changes feedChanges
	if outcome := f.fetchParts(ctx, patient, &q, &changes); outcome != fetchDone {
		return outcome
	}
	if q.Since != nil {
		changes.filterVersion = version
	}
	changes.asOf = completeAsOf(f.hub.node, f.shard, began)
	isRepeat := wait && slices.Equal(changes.Vector, f.state.Vector) // the same query could return at once again
	f.state = changes.feedState
	woken := f.hub.publish(f, f.state, changes.entries)
	switch pause := batchDelay(len(changes.entries), woken); {
	case isRepeat:
		fetch.Sleep(patient, max(pause, maxBatchDelay))
	case pause > 0:
		fetch.Sleep(patient, pause)
	default:
		runtime.Gosched() // the watchers send their events before the next query
	}
	return fetchDone
}

// query returns the query for the first part of the next changes.
func (f *feed) query(filter wire.Filter, wait bool) wire.Listing {
	q := wire.Listing{Epoch: f.configuration.Epoch}
	if f.state.Slots == nil {
		q.Keys = []string{""} // a listing of no key, for the owner's position
		q.Limit = 1
		q.Values = true
		return q
	}
	q.Limit = feedPartScale
	q.Since = &wire.ChangesSince{Epoch: q.Epoch, Vector: f.state.Vector, Expired: f.state.Expired, Wait: wait}
	q.Filter = filter
	q.Shared = true
	q.Values = true
	return q
}

// feedChanges collects the parts of one response.
type feedChanges struct {
	feedState
	entries []wire.Entry
	size    int
}

// fetchParts adds all parts of the response to q to changes.
func (f *feed) fetchParts(ctx, patient context.Context, q *wire.Listing, changes *feedChanges) fetchResult {
	for changes.size <= bufferBytes {
		f.encoded = wire.AppendListing(f.encoded[:0], q)
		request := core.Request{Op: wire.OpList, Shard: f.shard.ID, Value: slices.Clone(f.encoded)}
		var r core.Response
		if q.Since != nil && q.Since.Wait {
			r = f.hub.node.Submit(patient, request, pollInterval)
			q.Since.Wait = false
		} else {
			r = f.hub.node.Submit(ctx, request, shardTimeout)
		}
		// The feed starts over behind an unreadable value. Each watcher then catches up, and only those that need it fail.
		if r.Status == wire.StatusUncovered || r.Unreadable {
			break
		}
		part, err := wire.ReadPart(r.Value)
		isSameOwner := q.After == "" || page.SameBoot(q.After, part.Up)
		if r.Status != wire.StatusAnswered || err != nil || !isSameOwner || f.addPart(changes, &part, &r) != nil {
			return fetchFailed
		}
		if part.Last {
			return fetchDone
		}
		q.After = part.Up
	}
	return fetchCompacted
}

func (f *feed) addPart(changes *feedChanges, part *wire.ListingPart, r *core.Response) error {
	if changes.Slots == nil { // the position of the first part holds for all
		have := codec.NewReader(r.Have)
		changes.ShardPosition = page.ShardPosition{Slots: &f.shard.Slots, Vector: causal.ReadVector(&have, nil), Expired: r.Clock}
		if err := have.Close(); err != nil {
			return err
		}
	}
	for e, ok := part.Next(); ok; e, ok = part.Next() {
		changes.entries = append(changes.entries, e)
		changes.size += len(e.Key) + len(e.Value) + entryOverhead
	}
	for _, encoded := range part.Pending {
		pending, err := hidden.ReadPending(encoded)
		if err != nil {
			return err
		}
		key, _ := hidden.KeyOf(pending.Intent.Key)
		changes.intents = append(changes.intents, intent{key: key, dot: pending.Intent.Dot})
	}
	var token causal.Context
	_, _, err := f.configuration.Tokens.Merge(&token, string(r.Token), nil, nil)
	changes.times.Merge(causal.Context{Clock: token.Clock, Reached: token.Reached})
	return err
}

// batchDelay returns the pause after a response. It grows with the number of entries and of the watchers that they woke,
// so that watches cannot monopolize the CPU. It is zero after a single write with few watchers.
func batchDelay(entries, woken int) time.Duration {
	pause := maxBatchDelay*time.Duration(min(max(entries-1, 0), busyEntries))/busyEntries + time.Duration(woken)*wakeDelay
	if pause < minBatchDelay {
		return 0
	}
	return pause
}
