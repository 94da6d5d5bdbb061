package httpnode

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sort"
	"time"

	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// watchWindow limits the bytes in flight for one fetch, from all shards together.
const watchWindow = maxPageBytes

// watchFetcher fetches the writes that a watch has not seen yet. It requests them from one replica of each shard, and
// continues until the result also includes every write on which the fetched writes causally depend.
type watchFetcher struct {
	engine *engine
	query  page.Query

	began   time.Time
	skipped bool // a shard did not respond
}

// fetchResult describes how fetching writes for a watch ended. Greater values are more serious failures.
type fetchResult uint8

const (
	fetchDone      fetchResult = iota
	fetchSkipped               // one shard is not responding; continue with the others
	fetchFailed                // a retry may succeed
	fetchCompacted             // deletions were missed, because their tombstones have been removed
)

// compareEntriesByTime orders entries by timestamp. Each write then comes after its dependencies, unless a dependency
// was overwritten by a later write to its key.
func compareEntriesByTime(a, b wire.Entry) int {
	return cmp.Or(cmp.Compare(a.Clock, b.Clock), cmp.Compare(a.Dot.Replica, b.Dot.Replica), bytes.Compare(a.Key, b.Key))
}

// currentConfiguration returns the configuration in force, or nil before bootstrap or if the engine is not running.
func (e *engine) currentConfiguration() (c *view.Configuration) {
	e.inspectMachine(func(m stateMachine) { c = m.Configuration() })
	return c
}

// fetchWrites fetches new writes from all shards, in rounds of a partFetcher. tokens holds the client's
// causal consistency tokens. If afterRound is not nil, it is called between rounds and can return false to abort.
// fetchWrites fails if the writes of one shard depend on those of a shard that stays unresponsive.
func (f *watchFetcher) fetchWrites(ctx context.Context, tokens string, afterRound func(*page.Page) bool) (*page.Page, fetchResult) {
	c := f.engine.currentConfiguration()
	if c == nil {
		return nil, fetchFailed
	}
	f.query.Window = watchWindow
	p := page.New(c, f.query, tokens)
	parts := partFetcher{engine: f.engine, page: p, timeout: broadcasterShardTimeout, pauses: true}
	defer parts.close()
	f.began = time.Now()
	for answered := f.began; ; {
		switch outcome := f.fetchRound(ctx, &parts); outcome {
		case fetchDone:
			answered = time.Now()
		case fetchSkipped:
			if _, shardSilence := f.engine.timeSincePeerContact(); shardSilence < 3*broadcasterPollInterval {
				return nil, fetchFailed // no shard is down; its owners are only behind, so retry
			}
			if f.skipped { // it was retried because other writes depend on it, and a shard that is down fails at once
				sleepUnlessDone(ctx, maxThrottle)
			}
			f.skipped = true
		default:
			return nil, outcome
		}
		if !p.MergeResponses(false) {
			return p, fetchDone
		}
		if time.Since(answered) > broadcasterShardTimeout+broadcasterRetryDelay || afterRound != nil && !afterRound(p) {
			return nil, fetchFailed
		}
	}
}

// fetchedUpToTime returns the time up to which the fetches so far are complete: they have seen every earlier write in
// the cluster. before is the result for the previous fetch. If other members have been silent, the result is no later
// than the last contact with them, because this node and the replicas that responded may be partitioned from the rest
// of the cluster.
func (f *watchFetcher) fetchedUpToTime(before time.Time) time.Time {
	if !f.skipped {
		before = f.began
	}
	majoritySilence, shardSilence := f.engine.timeSincePeerContact()
	now := time.Now()
	return now.Add(-max(now.Sub(before), majoritySilence, shardSilence))
}

// timeSincePeerContact returns how long this node has been out of contact with the cluster. majoritySilence is the time
// since it last heard from a majority of the members, counting itself. shardSilence is the time since it last heard
// from any replica of a shard, for the shard where that is longest.
func (e *engine) timeSincePeerContact() (majoritySilence, shardSilence time.Duration) {
	e.inspectMachine(func(m stateMachine) {
		c := m.Configuration()
		if c == nil || m.NotServingReason() != "" {
			return
		}
		var all []time.Duration
		for i := range c.Members {
			if c.Members[i].Life != 0 { // skip members that are only invited
				all = append(all, m.Silent(i))
			}
		}
		sort.Slice(all, func(i, j int) bool { return all[i] < all[j] })
		majoritySilence = all[len(all)/2]
		for i := range c.Shards {
			if owners := c.Shards[i].Serving; len(owners) > 0 {
				nearest := slices.MinFunc(owners, func(a, b int) int { return cmp.Compare(m.Silent(a), m.Silent(b)) })
				shardSilence = max(shardSilence, m.Silent(nearest))
			}
		}
	})
	return majoritySilence, shardSilence
}

// fetchRound adds the next parts to their page, and returns the worst result.
func (f *watchFetcher) fetchRound(ctx context.Context, parts *partFetcher) (worst fetchResult) {
	for part := range parts.round(ctx) {
		worst = max(worst, f.addPart(ctx, parts.page, part))
	}
	return worst
}

func (f *watchFetcher) addPart(ctx context.Context, p *page.Page, part *fetchedPart) fetchResult {
	switch status := part.response.Status; {
	case ctx.Err() != nil, status == wire.StatusMoved, status == wire.StatusNoShard, status == wire.StatusBadToken:
		return fetchFailed
	case status == wire.StatusUncovered:
		return fetchCompacted
	case status != wire.StatusAnswered:
		if len(f.query.Since.Vector) == 0 {
			return fetchFailed // the initial state must include every shard
		}
		p.SkipShard(part.Source)
		return fetchSkipped
	case part.addTo(p) != nil:
		return fetchFailed
	}
	return fetchDone
}
