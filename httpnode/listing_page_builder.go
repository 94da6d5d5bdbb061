package httpnode

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// lister builds one page of a listing. It fetches parts from an owner of each shard and merges them.
type lister struct {
	engine   *engine
	query    pageQuery
	tokens   string // the client's causal-metadata
	deadline time.Time

	mu     sync.Mutex         // guards the next three: parts are fetched concurrently
	memory budget.Reservation // for the parts
	size   int                // of the parts, in bytes
	busy   bool               // there was no memory for a part

	configuration *view.Configuration // of the page
	page          *page.Page
	fetched       []shardFetch // indexed like page.Sources

	torn    bool   // the page may not be causally complete
	lastKey string // this page and earlier ones cover all keys up to this one
	more    bool   // there may be keys after lastKey
	token   []byte
}

// shardFetch holds the results of the requests to one shard.
type shardFetch struct {
	tokens []string // of its parts
	failed *call
	asked  []core.RequestID
}

// movedPause is how long to wait for the nodes to agree on slot ownership before restarting a page.
const movedPause = 25 * time.Millisecond

// list builds the page. A failure is reported in problem, as a message for the client, or else in the status of the
// call. The caller must release the call.
func (l *lister) list(ctx context.Context) (problem string, c *call) {
	for {
		l.begin()
		c = l.join(ctx)
		switch status := c.response.Status; {
		case l.busy:
			return clientMessage(errBodyBusy), c
		case status == wire.StatusShardDown:
			return fmt.Sprintf("Shard %v is down: %s", c.response.Shard, l.owners(c.response.Shard)), c
		case status == wire.StatusNoAnswer:
			return fmt.Sprintf("Shard %v does not answer; try again later: %s", c.response.Shard, l.owners(c.response.Shard)), c
		case status != wire.StatusMoved && status != wire.StatusNoShard:
			return "", c
		case time.Now().After(l.deadline):
			return "The nodes do not yet agree on the assignment of keys to shards; try again later", c
		}
		select {
		case <-ctx.Done(): // the next attempt reports the cancellation
		case <-time.After(movedPause):
		}
		c.release()
	}
}

// begin prepares an empty page of the configuration in force.
func (l *lister) begin() {
	l.configuration = l.engine.currentConfiguration()
	l.page = page.New(l.configuration, l.query.Query, l.tokens)
	l.fetched, l.size = make([]shardFetch, len(l.page.Sources)), 0
}

// reserve reserves memory for the part that a call has fetched, and reports whether there was enough. If not, it
// fails the call.
func (l *lister) reserve(c *call, f *shardFetch) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size += len(c.response.Value); l.busy || !l.memory.Try(charge(l.size)) {
		l.busy, c.response.Status, f.failed = true, wire.StatusOverloaded, c
	}
	return !l.busy
}

// isLate reports whether the deadline has passed and the page may end with the keys that it has.
func (l *lister) isLate(now time.Time) bool { return !now.Before(l.deadline) && l.page.MayEndEarly() }

// join fetches parts until the page is complete.
func (l *lister) join(ctx context.Context) *call {
	for waits := true; waits; waits = l.page.Proceed(l.isLate(time.Now())) {
		if failed := l.fetch(ctx); failed != nil {
			return failed
		}
	}
	l.lastKey, l.more, l.token = l.page.End()
	l.torn = l.page.Torn()
	c := l.engine.pool.take()
	c.accepted, c.response.Status = true, wire.StatusAnswered
	return c
}

// fetch concurrently gets the next part from every shard whose fetched keys are used up. It returns a failed call, if
// there is one.
func (l *lister) fetch(ctx context.Context) (failed *call) {
	var fetching sync.WaitGroup
	for i := range l.fetched {
		if l.page.Sources[i].Lacks() {
			fetching.Go(func() { l.fetchFrom(ctx, &l.page.Sources[i], &l.fetched[i]) })
		}
	}
	fetching.Wait()
	for i := range l.fetched {
		f := &l.fetched[i]
		if f.failed != nil && failed == nil {
			failed, f.failed = f.failed, nil
		}
		for _, token := range f.tokens {
			l.page.See(token)
		}
		f.tokens = f.tokens[:0]
	}
	for i := range l.fetched {
		if c := l.fetched[i].failed; c != nil {
			c.release()
		}
	}
	return failed
}

// fetchFrom requests parts from a shard until one contains a key or the deadline passes.
func (l *lister) fetchFrom(ctx context.Context, s *page.Source, f *shardFetch) {
	for s.Lacks() {
		begin := time.Now()
		if l.isLate(begin) {
			return
		}
		question := l.page.Question(s)
		if question.Since != nil {
			if l.fetchChanges(ctx, s, f, question); f.failed != nil {
				return
			}
			continue
		}
		c := l.engine.pool.take()
		l.engine.exchange(ctx, c, core.Request{Op: wire.OpList, Shard: s.Shard, Tokens: l.page.Tokens(), Value: wire.AppendListing(nil, &question)})
		f.asked = append(f.asked, c.id)
		if c.response.Status != wire.StatusAnswered {
			f.failed = c
			return
		}
		if !l.reserve(c, f) {
			return
		}
		if err := s.Take(c.response.Value, c.response.Have, c.response.Clock); err != nil {
			c.response.Status = wire.StatusNoAnswer // a malformed response counts as none
			f.failed = c
			return
		}
		f.tokens = append(f.tokens, string(c.response.Token)) // even an empty part may have seen tombstones
		c.release()
		if l.query.Keys == nil {
			throttle(ctx, time.Since(begin))
		}
	}
}

// dependencyTimeout is how long a page waits for the causal dependencies of its values. They are usually present, or
// arrive within milliseconds.
const dependencyTimeout = 2 * time.Second

// fetchChanges requests the writes that a shard has applied since it listed its keys. If the shard does not respond
// in time, the page is torn.
func (l *lister) fetchChanges(ctx context.Context, s *page.Source, f *shardFetch, question wire.Listing) {
	ctx, cancel := context.WithTimeout(ctx, dependencyTimeout)
	defer cancel()
	c := l.engine.pool.take()
	l.engine.exchange(ctx, c, core.Request{Op: wire.OpList, Shard: s.Shard, Tokens: l.page.Tokens(), Value: wire.AppendListing(nil, &question)})
	if f.asked = append(f.asked, c.id); !l.reserve(c, f) {
		return
	}
	defer c.release()
	if c.response.Status != wire.StatusAnswered || s.Take(c.response.Value, c.response.Have, c.response.Clock) != nil {
		l.page.Forgotten(s)
		return
	}
	f.tokens = append(f.tokens, string(c.response.Token))
}

// After each part, a listing pauses for throttleFactor times as long as the part took, up to maxThrottle, to leave
// time for other requests. On busy nodes parts take longer, and so do the pauses.
const (
	throttleFactor = 4
	maxThrottle    = 15 * time.Millisecond
)

func throttle(ctx context.Context, took time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(min(throttleFactor*took, maxThrottle)):
	}
}

// owners lists the owners of an unresponsive shard, for an error message.
func (l *lister) owners(id shard.ID) string {
	if l.configuration == nil || l.configuration.Shard(id) == nil {
		return "it has no nodes"
	}
	var addresses []string
	for _, i := range l.configuration.Shard(id).Serving {
		addresses = append(addresses, l.configuration.Members[i].Address)
	}
	return "none of " + strings.Join(addresses, ", ") + " answers"
}
