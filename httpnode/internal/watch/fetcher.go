package watch

import (
	"bytes"
	"cmp"
	"context"
	"time"

	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fetch"
)

// window limits the bytes in flight for one fetch, from all shards together.
const window = maxEventBytes

// fetcher fetches the writes that a watch has not seen yet. It requests them from one replica of each shard, and
// continues until the result also includes every write on which the fetched writes causally depend.
type fetcher struct {
	node  Node
	query page.Query

	began      time.Time
	skipped    bool   // a shard did not respond
	unreadable string // the reason of a shard that could not read a value
}

// fetchResult describes how fetching writes for a watch ended. Greater values are more serious failures.
type fetchResult uint8

const (
	fetchDone      fetchResult = iota
	fetchSkipped               // one shard is not responding; continue with the others
	fetchFailed                // a retry may succeed
	fetchCompacted             // changes were missed, such as deletions that the owner has forgotten
)

// compareEntriesByTime orders entries by timestamp. Each write then comes after its dependencies, unless a dependency
// was overwritten by a later write to its key.
func compareEntriesByTime(a, b wire.Entry) int {
	return cmp.Or(cmp.Compare(a.Clock, b.Clock), cmp.Compare(a.Dot.Replica, b.Dot.Replica), bytes.Compare(a.Key, b.Key))
}

// fetchWrites fetches new writes from all shards, in rounds. tokens holds the client's
// causal consistency tokens. afterRound is called between rounds and can return false to abort.
// fetchWrites fails if the writes of one shard depend on those of a shard that stays unresponsive.
func (f *fetcher) fetchWrites(
	ctx context.Context, c *view.Configuration, tokens string, afterRound func(*page.Page) bool,
) (*page.Page, fetchResult) {
	f.query.Window = window
	p := page.New(c, f.query, tokens)
	parts := fetch.Parts{Submit: f.node.Submit, Page: p, Timeout: shardTimeout, Throttled: true}
	if scale := len(f.query.Keys) / maxSelectors; scale > 1 { // each query repeats the keys, so it should return more
		parts.Adjust = func(q *wire.Listing) { q.Limit = scale }
	}
	defer parts.Close()
	f.began = time.Now()
	for answered := f.began; ; {
		switch outcome := f.fetchRound(ctx, &parts); outcome {
		case fetchDone:
			answered = time.Now()
		case fetchSkipped:
			if _, shardSilence := f.node.TimeSincePeerContact(); shardSilence < 3*pollInterval {
				return nil, fetchFailed // no shard is down; its owners are only behind, so retry
			}
			if f.skipped { // it was retried because other writes depend on it, and a shard that is down fails at once
				fetch.Sleep(ctx, fetch.MaxThrottle)
			}
			f.skipped = true
		default:
			return nil, outcome
		}
		if !p.MergeResponses(false) {
			return p, fetchDone
		}
		if time.Since(answered) > shardTimeout+retryDelay || !afterRound(p) {
			return nil, fetchFailed
		}
	}
}

// completeAsOf returns the time before which a query of s that began at the given time has seen all writes. That is no
// later than the last contact with a majority, because the node and the owner may be partitioned from the others.
func completeAsOf(node Node, s *view.Shard, began time.Time) time.Time {
	silence := node.TimeSinceQuorumContact(s.ID)
	now := time.Now()
	return now.Add(-max(now.Sub(began), silence))
}

// fetchRound adds the next parts to their page, and returns the worst result.
func (f *fetcher) fetchRound(ctx context.Context, parts *fetch.Parts) (worst fetchResult) {
	for part := range parts.Round(ctx) {
		worst = max(worst, f.addPart(ctx, parts.Page, part))
	}
	return worst
}

func (f *fetcher) addPart(ctx context.Context, p *page.Page, part *fetch.Part) fetchResult {
	switch status := part.Response.Status; {
	case ctx.Err() != nil, status == wire.StatusMoved, status == wire.StatusNoShard, status == wire.StatusBadToken:
		return fetchFailed
	case status == wire.StatusUncovered:
		return fetchCompacted
	case part.Response.Unreadable:
		f.unreadable = part.Response.Reason
		return fetchFailed
	case status != wire.StatusAnswered:
		if f.query.Since.Epoch == 0 {
			return fetchFailed // the initial state must include every shard
		}
		p.SkipShard(part.Source)
		return fetchSkipped
	case part.AddTo(p) != nil:
		return fetchFailed
	}
	return fetchDone
}
