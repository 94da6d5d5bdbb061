package httpnode

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fetch"
)

const (
	snapshotRequestTimeout = 10 * time.Second

	// A snapshot fails if the rounds after the scan of all keys take longer than both of these.
	minCatchUpTime = time.Minute
	catchUpFactor  = 10 // times the duration of the scan

	// Sizes as multiples of core.Config.ChunkBytes.
	catchUpRoundScale = 256 // the parts of all shards together
	scanPartScale     = 8   // small enough that other requests do not wait long for an owner

	snapshotWindow = 8 << 20 // bytes in flight from all shards together
)

var (
	errSnapshotOutdated = errors.New("a replica has failed or dropped tombstones during the snapshot")
	errSnapshotOutpaced = errors.New("keys change faster than the snapshot can be transferred")
)

// clusterSnapshot reads one causally complete state of all shards, with whole transactions (SPEC §27). Like a new
// watcher, it reads all keys, and then the changes that these depend on. It keeps only a window of parts in memory.
type clusterSnapshot struct {
	engine        *engine
	configuration *view.Configuration
	prefix        string
	withRecords   bool           // also read the idempotency records
	start         causal.Context // the snapshot includes at least these writes
}

// runBarriers commits an entry in the log of each shard, and adds it to s.start. A replica that has the entry also has
// every write that a quorum acknowledged before. An error means that some shard has committed nothing.
func (s *clusterSnapshot) runBarriers(ctx context.Context) error {
	if !s.configuration.HasShardLogs() {
		return errors.New("the upgrade from release 0.4.0 is incomplete")
	}
	shards := s.configuration.Shards
	responses := make([]core.Response, len(shards))
	var running sync.WaitGroup
	for i := range shards {
		running.Go(func() {
			responses[i] = s.engine.submitWithTimeout(ctx, barrierRequest(&shards[i].Slots), snapshotRequestTimeout, false)
		})
	}
	running.Wait()
	var failed error
	for i, r := range responses {
		if r.Status != wire.StatusUnmet {
			failed = fmt.Errorf("shard %v has no quorum that can commit: its replicas are down, unreachable or out of disk space", shards[i].ID)
		} else if _, _, err := s.configuration.Tokens.Merge(&s.start, string(r.Token), nil, nil); err != nil {
			failed = err
		}
	}
	return failed
}

// barrierRequest returns a command in one of slots that logs nothing but its idempotency record: the check of a
// condition on a key that does not exist. On a stream, a check is exempt from the budget of records.
func barrierRequest(slots *shard.Set) core.Request {
	name := rand.Text()
	key := name
	for i := 0; !slots.Has(shard.SlotOf(key)); i++ {
		key = name + strconv.Itoa(i)
	}
	write := wire.Write{ID: wire.StreamIDPrefix + name + ".1", Changes: []wire.Change{{Key: key, Action: wire.Check, If: wire.Condition{Asked: true}}}}
	return core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &write)}
}

// read passes batches of entries to emit. If it returns nil, the last entries of all keys form the snapshot.
func (s *clusterSnapshot) read(ctx context.Context, emit func([]wire.Entry) error) error {
	p := page.New(s.configuration, page.Query{Prefix: s.prefix, Values: true, Since: new(page.WatchPosition), Least: &s.start, Window: snapshotWindow}, "")
	parts := fetch.Parts{Submit: s.submit, Page: p, Timeout: snapshotRequestTimeout, Adjust: s.adjustQuery}
	defer parts.Close()
	began := time.Now()
	scanned := began
	for more := true; more; {
		scanning, err := readRound(ctx, &parts)
		switch {
		case err != nil:
			return err
		case scanning:
			scanned = time.Now()
		case time.Since(scanned) > max(minCatchUpTime, catchUpFactor*scanned.Sub(began)):
			return errSnapshotOutpaced
		}
		more = p.MergeResponses(false)
		if err := emit(p.DrainChanges()); err != nil {
			return err
		}
	}
	if p.MayLackDependencies() {
		return errSnapshotOutdated
	}
	return s.engine.checkNoRestore()
}

// overloadRetryDelay is the pause before a snapshot repeats a query for which a node had no room.
const overloadRetryDelay = 20 * time.Millisecond

// submit returns the response to a query. It waits for room, so that a burst of other requests does not end the snapshot.
func (s *clusterSnapshot) submit(ctx context.Context, request core.Request, timeout time.Duration) core.Response {
	deadline := time.Now().Add(timeout)
	for {
		response := s.engine.submitWithTimeout(ctx, request, timeout, true)
		if response.Status != wire.StatusOverloaded || ctx.Err() != nil || time.Now().After(deadline) {
			return response
		}
		fetch.Sleep(ctx, overloadRetryDelay)
	}
}

// checkNoRestore returns an error while any member imports a backup. Imports have no dependencies, so a snapshot could
// hold any subset of them.
func (e *engine) checkNoRestore() (err error) {
	e.inspectMachine(func(m stateMachine) {
		if address := m.RestoringMember(); address != "" {
			err = fmt.Errorf("%s is restoring a backup, so a snapshot would be incomplete; wait until that node is ready", address)
		} else if c := m.Configuration(); c != nil && c.AwaitsRestore() {
			err = errors.New(m.NotReadyReason())
		}
	})
	return err
}

// isScanOfAllKeys reports whether query belongs to the first phase of a snapshot.
func isScanOfAllKeys(query *wire.Listing) bool { return query.Since.Epoch == 0 && !query.Decisions }

// adjustQuery turns a watcher's query into a snapshot's.
func (s *clusterSnapshot) adjustQuery(query *wire.Listing) {
	query.Records, query.Limit = s.withRecords && !query.Decisions, scanPartScale
	if !isScanOfAllKeys(query) { // the snapshot is complete only after a round that outruns the writers
		query.Limit = max(scanPartScale, catchUpRoundScale/len(s.configuration.Shards))
	}
}

// readRound adds the next parts to their page, and reports whether they belong to the scan of all keys.
func readRound(ctx context.Context, parts *fetch.Parts) (scanning bool, err error) {
	for part := range parts.Round(ctx) {
		switch r := &part.Response; {
		case ctx.Err() != nil:
			return false, errors.New("the node is stopping, or the client has lost its permission")
		case r.Status == wire.StatusUncovered:
			return false, errSnapshotOutdated
		case r.Status == wire.StatusMoved, r.Status == wire.StatusNoShard:
			return false, errors.New("the members or shards have changed during the snapshot")
		case r.Status != wire.StatusAnswered:
			return false, fmt.Errorf("shard %v is unavailable: %s", part.Source.Shard, cmp.Or(r.Reason, "its replicas are down or lack writes"))
		}
		if err := part.AddTo(parts.Page); err != nil {
			return false, fmt.Errorf("invalid response from shard %v: %w", part.Source.Shard, err)
		}
		scanning = scanning || isScanOfAllKeys(&part.Listing)
	}
	return scanning, nil
}
