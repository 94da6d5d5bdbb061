package httpnode

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// follower fetches the writes since a known state from the owners of all shards, until the result is causally
// complete.
type follower struct {
	engine *engine
	query  page.Query

	began   time.Time
	skipped bool // a shard did not respond
}

// followResult is the result of follower.follow. Greater values are worse.
type followResult uint8

const (
	followDone      followResult = iota
	followSkipped                // one shard is not responding; continue with the others
	followFailed                 // a retry may succeed
	followCompacted              // tombstones since the known state have been dropped
)

// byTime orders entries by timestamp. Each write then comes after its dependencies, unless a dependency was
// overwritten by a later write to its key.
func byTime(a, b wire.Entry) int {
	return cmp.Or(cmp.Compare(a.Clock, b.Clock), cmp.Compare(a.Dot.Replica, b.Dot.Replica), bytes.Compare(a.Key, b.Key))
}

// currentConfiguration returns the configuration in force, or nil before bootstrap or if the engine is not running.
func (e *engine) currentConfiguration() (c *view.Configuration) {
	e.inspect(func(m machine) { c = m.Configuration() })
	return c
}

// follow fetches the writes for a client that has seen tokens. If between is not nil, it is called after each round
// of parts and returns false to abort. follow fails if one shard's writes depend on those of a shard that stays
// unresponsive.
func (f *follower) follow(ctx context.Context, tokens string, between func(*page.Page) bool) (*page.Page, followResult) {
	c := f.engine.currentConfiguration()
	if c == nil {
		return nil, followFailed
	}
	p := page.New(c, f.query, tokens)
	f.began = time.Now()
	for answered := f.began; ; {
		switch outcome := f.fetch(ctx, p); outcome {
		case followDone:
			answered = time.Now()
		case followSkipped:
			if _, ofShard := f.engine.silence(); ofShard < 3*hubPollInterval {
				return nil, followFailed // no shard is down, so its owners merely lack writes that are already known
			}
			f.skipped = true
		default:
			return nil, outcome
		}
		if !p.Proceed(false) {
			return p, followDone
		}
		if time.Since(answered) > hubShardTimeout+hubRetryDelay || between != nil && !between(p) {
			return nil, followFailed
		}
	}
}

// asOf returns the time up to which all writes are known after follow; before is the previous such time. An owner
// that responds may be partitioned away together with this node, so the silence of other members counts too.
func (f *follower) asOf(before time.Time) time.Time {
	if !f.skipped {
		before = f.began
	}
	ofMost, ofShard := f.engine.silence()
	now := time.Now()
	return now.Add(-max(now.Sub(before), ofMost, ofShard))
}

// silence returns how long ago the node last heard from a majority of the members (counting itself), and the longest
// time for which it has heard from no owner of some shard.
func (e *engine) silence() (ofMost, ofShard time.Duration) {
	e.inspect(func(m machine) {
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
		slices.Sort(all)
		ofMost = all[len(all)/2]
		for i := range c.Shards {
			if owners := c.Shards[i].Serving; len(owners) > 0 {
				nearest := slices.MinFunc(owners, func(a, b int) int { return cmp.Compare(m.Silent(a), m.Silent(b)) })
				ofShard = max(ofShard, m.Silent(nearest))
			}
		}
	})
	return ofMost, ofShard
}

// fetch gets one part from each shard that the page still needs.
func (f *follower) fetch(ctx context.Context, p *page.Page) followResult {
	var fetching sync.WaitGroup
	outcomes, tokens := make([]followResult, len(p.Sources)), make([]string, len(p.Sources))
	for i := range p.Sources {
		switch run := func() { outcomes[i], tokens[i] = f.fetchPart(ctx, p, &p.Sources[i]) }; {
		case !p.Sources[i].Lacks():
		case i == len(p.Sources)-1: // a goroutine would cost two wake-ups
			run()
		default:
			fetching.Go(run)
		}
	}
	fetching.Wait()
	worst := followDone
	for i := range outcomes {
		p.See(tokens[i])
		worst = max(worst, outcomes[i])
	}
	return worst
}

// fetchPart fetches one part from a shard and returns the response's token.
func (f *follower) fetchPart(ctx context.Context, p *page.Page, s *page.Source) (followResult, string) {
	question := p.Question(s)
	began := time.Now()
	callCtx, cancel := context.WithTimeout(ctx, hubShardTimeout)
	defer cancel()
	c := f.engine.pool.take()
	defer c.release()
	f.engine.exchange(callCtx, c, core.Request{Op: wire.OpList, Shard: s.Shard, Tokens: p.Tokens(), Value: wire.AppendListing(nil, &question)})
	switch status := c.response.Status; {
	case ctx.Err() != nil, status == wire.StatusMoved, status == wire.StatusNoShard, status == wire.StatusBadToken:
		return followFailed, ""
	case status == wire.StatusUncovered:
		return followCompacted, ""
	case status != wire.StatusAnswered:
		if len(f.query.Since.Vector) == 0 {
			return followFailed, "" // the initial state must include every shard
		}
		p.Skip(s)
		throttle(ctx, time.Since(began)) // the shard is retried if other writes depend on it
		return followSkipped, ""
	case s.Take(c.response.Value, c.response.Have, c.response.Clock) != nil:
		return followFailed, ""
	}
	if len(question.After) > 0 {
		throttle(ctx, time.Since(began)) // leave time for other requests
	}
	return followDone, string(c.response.Token)
}
