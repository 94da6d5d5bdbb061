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
	"github.com/sequitur-kv/sequitur/httpnode/internal/fetch"
)

// pageBuilder builds one page of a key listing. It fetches sorted batches of keys from one replica of each shard, and
// merges them.
type pageBuilder struct {
	engine   *engine
	query    pageQuery
	tokens   string // the client's causal-metadata
	deadline time.Time

	firstRead budget.Reservation // for the first attempt of a quorum read

	mu     sync.Mutex         // guards memory, size, busy and noQuorum; shards are queried concurrently
	memory budget.Reservation // reserved for the fetched parts
	size   int                // total size of the fetched parts in bytes
	busy   bool               // the memory budget had no room for a part

	configuration *view.Configuration // the cluster configuration under which the page is built
	page          *page.Page
	fetched       []shardFetch // indexed like page.Sources

	entries  []wire.Entry
	noQuorum bool   // this node sees no quorum of a shard that it has read
	torn     bool   // the page may lack causal dependencies of its values
	lastKey  string // this page and earlier ones cover all keys up to this one
	more     bool   // there may be keys after lastKey
	token    []byte
}

// shardFetch holds the results of the requests that a key listing has sent to one shard.
type shardFetch struct {
	tokens     []string // causal tokens of the shard's responses
	failed     *machineCall
	requestIDs []core.RequestID
}

// slotMovedRetryDelay is how long a key listing waits before it retries, after it has found that keys have moved to
// another shard. The delay lets the nodes agree on the new assignment.
const slotMovedRetryDelay = 25 * time.Millisecond

// build builds one page of the listing, and starts over if keys move between shards meanwhile. On failure, either
// problem is an error message for the client, or the status in c.response is the error. The caller must release c.
func (b *pageBuilder) build(ctx context.Context) (problem string, c *machineCall) {
	for {
		b.resetPage()
		c = b.fetchUntilComplete(ctx)
		switch status := c.response.Status; {
		case b.busy:
			return errorTextForClient(errBodyBusy), c
		case status == wire.StatusShardDown:
			return fmt.Sprintf("Shard %v is down: %s", c.response.Shard, b.describeUnresponsiveReplicas(c.response.Shard)), c
		case status == wire.StatusNoAnswer:
			return fmt.Sprintf("Shard %v is not responding; try again later: %s", c.response.Shard, b.describeUnresponsiveReplicas(c.response.Shard)), c
		case status != wire.StatusMoved && status != wire.StatusNoShard:
			return "", c
		case time.Now().After(b.deadline):
			return "The nodes do not yet agree on the assignment of keys to shards; try again later", c
		}
		fetch.Sleep(ctx, slotMovedRetryDelay) // the next attempt reports a cancellation
		c.release()
	}
}

// resetPage starts an empty page under the current cluster configuration.
func (b *pageBuilder) resetPage() {
	b.configuration = b.engine.currentConfiguration()
	b.page = page.New(b.configuration, b.query.Query, b.tokens)
	b.fetched, b.size = make([]shardFetch, len(b.page.Sources)), 0
}

// reserveResponseMemory reserves memory for the keys and values in a shard's response c, and reports whether there was
// enough. If not, it sets the response's status to overloaded and records c in f as failed.
func (b *pageBuilder) reserveResponseMemory(c *machineCall, f *shardFetch) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.noQuorum = b.noQuorum || c.response.NoQuorum
	if b.size += len(c.response.Value); b.busy || !b.memory.TryGrow(budget.BytesToReserve(b.size)) {
		b.busy, c.response.Status, f.failed = true, wire.StatusOverloaded, c
	}
	return !b.busy
}

// shouldReturnPartialPage reports whether the deadline has passed and the page may be returned with the keys fetched so
// far.
func (b *pageBuilder) shouldReturnPartialPage(now time.Time) bool {
	return !now.Before(b.deadline) && b.page.MayEndEarly()
}

// fetchUntilComplete fetches keys from the shards until the page is complete. If a request to a shard fails, it returns
// that request. Otherwise it returns an empty machineCall with a successful status.
func (b *pageBuilder) fetchUntilComplete(ctx context.Context) *machineCall {
	for waits := true; waits; waits = b.page.MergeResponses(b.shouldReturnPartialPage(time.Now())) {
		if failed := b.fetchRound(ctx); failed != nil {
			return failed
		}
	}
	b.lastKey, b.more, b.token = b.page.RangeEndAndToken()
	b.entries, b.torn = b.page.Entries(), b.page.MayLackDependencies()
	c := b.engine.pool.newCall()
	c.accepted, c.response.Status = true, wire.StatusAnswered
	return c
}

// takeChildren removes the child prefixes of a directory listing from b.entries, and returns them.
func (b *pageBuilder) takeChildren() (children [][]byte) {
	keys := b.entries[:0]
	for _, e := range b.entries {
		if b.query.IsChild(&e) {
			children = append(children, e.Key)
		} else {
			keys = append(keys, e)
		}
	}
	b.entries = keys
	return children
}

// fetchRound concurrently requests more keys from every shard whose fetched keys have all been merged into the page. It
// returns a failed call, if there is one.
func (b *pageBuilder) fetchRound(ctx context.Context) (failed *machineCall) {
	var fetching sync.WaitGroup
	for i := range b.fetched {
		if b.page.Sources[i].NeedsQuery() {
			fetching.Go(func() { b.fetchFromShard(ctx, &b.page.Sources[i], &b.fetched[i]) })
		}
	}
	fetching.Wait()
	for i := range b.fetched {
		f := &b.fetched[i]
		if f.failed != nil && failed == nil {
			failed, f.failed = f.failed, nil
		}
		for _, token := range f.tokens {
			b.page.MergeToken(token)
		}
		f.tokens = f.tokens[:0]
	}
	for i := range b.fetched {
		if c := b.fetched[i].failed; c != nil {
			c.release()
		}
	}
	return failed
}

// fetchFromShard sends listing requests to one shard until a response contains a key or the deadline passes.
func (b *pageBuilder) fetchFromShard(ctx context.Context, s *page.ShardSource, f *shardFetch) {
	for {
		begin := time.Now()
		if b.shouldReturnPartialPage(begin) {
			return
		}
		request, ok := b.page.StartQuery(s)
		if !ok {
			return
		}
		if request.Since != nil {
			if b.fetchWritesSinceListing(ctx, f, &request); f.failed != nil {
				return
			}
			continue
		}
		c := b.engine.pool.newCall()
		b.engine.submit(ctx, c, core.Request{Op: wire.OpList, Shard: s.Shard, Tokens: b.page.Tokens(), Value: wire.AppendListing(nil, &request.Listing)})
		f.requestIDs = append(f.requestIDs, c.id)
		if c.response.Status != wire.StatusAnswered {
			f.failed = c
			return
		}
		if !b.reserveResponseMemory(c, f) {
			return
		}
		if err := request.AddResponse(c.response.Value, c.response.Have, c.response.Clock, time.Since(begin)); err != nil {
			c.response.Status = wire.StatusNoAnswer // treat a malformed response like a missing one
			f.failed = c
			return
		}
		f.tokens = append(f.tokens, string(c.response.Token)) // even a response without keys may reflect deletions
		c.release()
		if b.query.Keys == nil {
			fetch.Throttle(ctx, time.Since(begin))
		}
	}
}

// dependencyTimeout is how long a key listing waits for the writes on which the listed values causally depend. Those
// writes are usually present, or arrive within milliseconds.
const dependencyTimeout = 2 * time.Second

// fetchWritesSinceListing updates the keys that one shard has already contributed to the page, by requesting the writes
// that the shard has applied since then. This is needed because values from other shards may causally depend on those
// writes. If the shard does not respond in time, the page is marked as torn, which means that it may lack such writes.
func (b *pageBuilder) fetchWritesSinceListing(ctx context.Context, f *shardFetch, request *page.PartQuery) {
	s, begin := request.Source, time.Now()
	ctx, cancel := context.WithTimeout(ctx, dependencyTimeout)
	defer cancel()
	c := b.engine.pool.newCall()
	b.engine.submit(ctx, c, core.Request{Op: wire.OpList, Shard: s.Shard, Tokens: b.page.Tokens(), Value: wire.AppendListing(nil, &request.Listing)})
	if f.requestIDs = append(f.requestIDs, c.id); !b.reserveResponseMemory(c, f) {
		return
	}
	defer c.release()
	if c.response.Status != wire.StatusAnswered || request.AddResponse(c.response.Value, c.response.Have, c.response.Clock, time.Since(begin)) != nil {
		b.page.MarkChangesUnavailable(s)
		return
	}
	f.tokens = append(f.tokens, string(c.response.Token))
}

// describeUnresponsiveReplicas returns the part of an error message that names the nodes of a shard that does not
// respond.
func (b *pageBuilder) describeUnresponsiveReplicas(id shard.ID) string {
	if b.configuration == nil || b.configuration.Shard(id) == nil {
		return "it has no nodes"
	}
	var addresses []string
	for _, i := range b.configuration.Shard(id).Serving {
		addresses = append(addresses, b.configuration.Members[i].Address)
	}
	return "none of " + strings.Join(addresses, ", ") + " responded"
}
