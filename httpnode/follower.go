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

// follower gets what has changed since a state: from the owners of all shards, until it is closed under causes.
type follower struct {
	engine *engine
	query  page.Query

	began   time.Time
	skipped bool // a shard has told nothing
}

// followResult says how that ended.
type followResult uint8

const (
	followDone      followResult = iota
	followSkipped                // one shard tells nothing now; the others go on without it
	followFailed                 // it may go better later
	followCompacted              // nobody knows any more what was deleted since that state
)

// byTime is an order in which each change comes after those that it follows, unless these were overtaken by a later one of their key.
func byTime(a, b wire.Entry) int {
	return cmp.Or(cmp.Compare(a.Clock, b.Clock), cmp.Compare(a.Dot.Replica, b.Dot.Replica), bytes.Compare(a.Key, b.Key))
}

// currentConfiguration is that in force, nil while there is no store.
func (e *engine) currentConfiguration() (c *view.Configuration) {
	e.inspect(func(m machine) { c = m.Configuration() })
	return c
}

// follow asks for the changes on behalf of somebody who has seen some tokens. After each part, between is called if it is not nil;
// it returns false to end this. It fails if the changes of one shard follow those of another one that stays silent.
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
				return nil, followFailed // no shard is down: its owners lack some of what is known already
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

// asOf is the time up to which all changes are known after follow; before is that time as it was. An
// owner that answers may be cut off together with this node, so the silence of others counts, too.
func (f *follower) asOf(before time.Time) time.Time {
	if !f.skipped {
		before = f.began
	}
	ofMost, ofShard := f.engine.silence()
	now := time.Now()
	return now.Add(-max(now.Sub(before), ofMost, ofShard))
}

// silence is for how long the node has not heard of more than half of the members, itself included,
// and of any owner of some shard.
func (e *engine) silence() (ofMost, ofShard time.Duration) {
	e.inspect(func(m machine) {
		c := m.Configuration()
		if c == nil || m.Obstacle() != "" {
			return
		}
		var all []time.Duration
		for i := range c.Members {
			if c.Members[i].Life != 0 { // else it is only invited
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

// fetch gets one part of each shard that is to tell something.
func (f *follower) fetch(ctx context.Context, p *page.Page) followResult {
	var fetching sync.WaitGroup
	outcomes, tokens := make([]followResult, len(p.Sources)), make([]string, len(p.Sources))
	for i := range p.Sources {
		switch ask := func() { outcomes[i], tokens[i] = f.ask(ctx, p, &p.Sources[i]) }; {
		case !p.Sources[i].Lacks():
		case i == len(p.Sources)-1: // a goroutine would cost two wake-ups
			ask()
		default:
			fetching.Go(ask)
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

// ask gets one part.
func (f *follower) ask(ctx context.Context, p *page.Page, s *page.Source) (followResult, string) {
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
			return followFailed, "" // a beginning has everything
		}
		p.Skip(s)
		throttle(ctx, time.Since(began)) // it is asked again if others follow what it has
		return followSkipped, ""
	case s.Take(c.response.Value, c.response.Have, c.response.Clock) != nil:
		return followFailed, ""
	}
	if len(question.After) > 0 {
		throttle(ctx, time.Since(began)) // other requests want to be served meanwhile
	}
	return followDone, string(c.response.Token)
}
