package core

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Shards respond at different moments, so two readers of several shards could see two writes in opposite orders. A
// quorum read of several keys therefore takes two rounds. If the second finds every key unchanged, all had their values
// at the moment between the rounds (§22).

// startQuorumRead starts a client's read with Request.Quorum.
func (rt *callRouter) startQuorumRead(c *call) {
	if c.op == wire.OpGet {
		c.mode = apply.QuorumRead
		rt.routeCall(c)
		return
	}
	q, err := wire.ReadListing(c.value)
	if err != nil || !slices.IsSorted(q.Keys) || slices.ContainsFunc(q.Keys, shard.IsSystemKey[string]) {
		rt.responder.respond(c, callResult{status: wire.StatusInvalid, reason: "The read is malformed"})
		return
	}
	id := c.request
	r := &quorumRead{placement: rt.placement, keys: q.Keys, prefix: q.Prefix, after: q.After, end: q.End, bytes: max(q.Limit, 1)}
	r.task = internalTask{
		taskRunner: rt.tasks, seen: c.context.Clone(),
		until: rt.mono + rt.config.ForwardTimeout, limit: rt.mono + rt.config.DependencyWait + 2*rt.config.ForwardTimeout,
	}
	rt.tasks.watchClient(id, r.cancel)
	r.respond = func(result callResult) {
		rt.tasks.unwatchClient(id)
		rt.responder.respond(&call{op: wire.OpList, request: id, waitState: notWaiting()}, result)
	}
	rt.tasks.enqueue(r.attempt)
}

// quorumRead coordinates a quorum read of several keys. Without keys, it collects the position of every shard's log.
type quorumRead struct {
	*placement
	task    internalTask
	respond func(callResult)
	keys    []string // sorted
	prefix  string
	after   string // with prefix and end, the range of a page
	end     string
	bytes   int

	cancelled bool         // the client has disconnected
	contended bool         // an attempt has failed, usually because a key was locked or has changed
	query     hidden.Query // of the current attempt
	shards    []shardRead  // likewise, in the order in which transactions take their locks
	size      int          // of the keys and values that it has received
	renewal   *delayedFunc // the next renewal of its holds, or nil
}

// shardRead is the part of a quorumRead that one leader serves.
type shardRead struct {
	route         string // a key of the shard
	keys          []string
	first, second callResult
}

// attempt begins the first round. After a conflict it holds the keys, one shard after the other, so that it and a
// transaction cannot wait for each other.
func (r *quorumRead) attempt() {
	if r.cancelled || r.task.abandoned || r.configuration == nil {
		r.respond(callResult{status: wire.StatusUnsatisfied})
		return
	}
	r.query = hidden.Query{Epoch: r.configuration.Epoch, Bytes: r.bytes, Prefix: r.prefix, After: r.after, End: r.end}
	r.shards = r.splitByShard()
	r.size = 0
	if r.contended {
		r.query.Hold = r.random.Uint64() | 1
		r.readInTurn(0)
		r.renewHoldsUntil(r.mono + r.config.ForwardTimeout) // as long as a transaction may keep its locks
		return
	}
	r.round(r.query, func(s *shardRead) *callResult { return &s.first }, r.confirm)
}

// cancel ends the holds of a read whose client has disconnected, since they delay writers. The read itself ends with
// its pending requests.
func (r *quorumRead) cancel() {
	r.cancelled = true
	r.task.unschedule(r.renewal)
	if held := slices.IndexFunc(r.shards, func(s shardRead) bool { return !s.first.status.Succeeded() }); held > 0 {
		r.release(r.shards[:held])
	}
}

func (r *quorumRead) splitByShard() (shards []shardRead) {
	for _, indexes := range coordinator.GroupKeys(r.configuration, len(r.keys), func(i int) string { return r.keys[i] }, false) {
		s := shardRead{route: r.keys[indexes[0]]}
		for _, i := range indexes {
			s.keys = append(s.keys, r.keys[i])
		}
		shards = append(shards, s)
	}
	if len(r.keys) == 0 {
		for i := range r.configuration.Shards {
			slot, _ := r.configuration.Shards[i].Slots.First()
			shards = append(shards, shardRead{route: store.TransactionTableKey(slot)})
		}
	}
	return shards
}

func (r *quorumRead) send(s *shardRead, q hidden.Query, then func(callResult)) {
	context := r.task.seen
	context.Epoch = max(context.Epoch, q.Epoch)
	step := &hidden.Step{Kind: hidden.Read, Keys: s.keys, Query: q}
	r.task.sendRequest(internalRequest{key: s.route, step: step, context: context, decided: true}, func(result callResult) {
		if q.Bytes > 0 && result.status.Succeeded() {
			result.value = r.keepIfFits(result.value)
		}
		then(result)
	})
}

// keepIfFits returns the result of one shard, or one that says "too large" once all results together are.
func (r *quorumRead) keepIfFits(encoded []byte) []byte {
	part, err := wire.ReadPart(encoded)
	if err != nil {
		return encoded // finish reports it
	}
	for e, ok := part.Next(); ok; e, ok = part.Next() {
		r.size += len(e.Key) + len(e.Value)
	}
	if r.size > r.bytes {
		return encodeReadResult(nil, false)
	}
	return encoded
}

// round sends q to all shards at once, stores each result at the address that into returns, and then calls done.
func (r *quorumRead) round(q hidden.Query, into func(*shardRead) *callResult, done func()) {
	left := len(r.shards)
	for i := range r.shards {
		r.send(&r.shards[i], q, func(result callResult) {
			*into(&r.shards[i]) = result
			if left--; left == 0 {
				done()
			}
		})
	}
}

func (r *quorumRead) readInTurn(i int) {
	r.send(&r.shards[i], r.query, func(result callResult) {
		switch r.shards[i].first = result; {
		case r.cancelled:
			r.release(r.shards[i : i+1])
			r.respond(callResult{status: wire.StatusUnsatisfied})
		case i == len(r.shards)-1 || !result.status.Succeeded():
			r.confirm()
		default:
			r.readInTurn(i + 1)
		}
	})
}

// renewHoldsUntil keeps renewing the holds of the shards that have responded, until end or the end of the first round.
func (r *quorumRead) renewHoldsUntil(end time.Duration) {
	r.renewal = r.task.schedule(r.config.RetryInterval/3, func() {
		if r.cancelled || r.task.abandoned || r.mono >= end {
			return
		}
		for i := 0; i < len(r.shards) && r.shards[i].first.status.Succeeded(); i++ {
			r.send(&r.shards[i], hidden.Query{Epoch: r.query.Epoch, Hold: r.query.Hold, Renews: true}, func(callResult) {})
		}
		r.renewHoldsUntil(end)
	})
}

// confirm continues after the first round.
func (r *quorumRead) confirm() {
	r.task.unschedule(r.renewal)
	if at := slices.IndexFunc(r.shards, func(s shardRead) bool { return !s.first.status.Succeeded() }); at >= 0 {
		r.release(r.shards[:at])
		r.retryOrFail(r.shards[at].first)
		return
	}
	if len(r.keys) == 0 || len(r.shards) == 1 && !hidden.ReadingOf(r.shards[0].first.have).Unsettled {
		r.release(r.shards)
		r.finish()
		return
	}
	r.round(r.secondQuery(), func(s *shardRead) *callResult { return &s.second }, r.compareRounds)
}

// secondQuery returns the query of the second round, which also ends a hold.
func (r *quorumRead) secondQuery() hidden.Query {
	q := r.query
	q.Bytes = 0
	return q
}

// release ends the holds, if any, of shards that get no second round.
func (r *quorumRead) release(shards []shardRead) {
	for i := 0; i < len(shards) && r.query.Hold != 0; i++ {
		r.send(&shards[i], r.secondQuery(), func(callResult) {})
	}
}

func (r *quorumRead) compareRounds() {
	for _, s := range r.shards {
		if !s.second.status.Succeeded() {
			r.retryOrFail(s.second)
			return
		}
	}
	hasChanged := func(s shardRead) bool {
		first, second := hidden.ReadingOf(s.first.have), hidden.ReadingOf(s.second.have)
		return !second.Confirms(&first)
	}
	if slices.ContainsFunc(r.shards, hasChanged) {
		r.retryOrFail(callResult{status: wire.StatusBusy, reason: "The keys changed too fast to be read at one moment; try again"})
	} else {
		r.finish()
	}
}

func (r *quorumRead) retryOrFail(failure callResult) {
	switch {
	case failure.status != wire.StatusBusy:
		r.respond(failure)
	case !r.contended && len(r.keys) > 0:
		r.contended = true
		r.attempt()
	case !r.task.scheduleRetry(r.attempt):
		r.respond(failure)
	}
}

// finish responds with the entries of the first round.
func (r *quorumRead) finish() {
	var entries []wire.Entry
	fits := true
	for _, s := range r.shards {
		part, err := wire.ReadPart(s.first.value)
		if err != nil || r.configuration == nil {
			r.respond(callResult{status: wire.StatusNoAnswer})
			return
		}
		fits = fits && part.Last
		for e, ok := part.Next(); ok; e, ok = part.Next() {
			entries = append(entries, e)
		}
	}
	if !fits {
		entries = nil
	}
	var value []byte
	if len(r.shards) == 1 {
		value = r.shards[0].first.value
	} else {
		slices.SortFunc(entries, func(a, b wire.Entry) int { return bytes.Compare(a.Key, b.Key) })
		value = encodeReadResult(entries, fits)
	}
	seen := &r.task.seen
	seen.Vector = r.configuration.RemoveRetiredReplicas(seen.Vector, seen.Epoch)
	r.respond(callResult{status: wire.StatusAnswered, value: value, context: causal.Pack(*seen), merged: true, after: r.task.after})
}

// encodeReadResult returns the result of a read of several keys in one allocation. fits is false if the values are too
// large.
func encodeReadResult(entries []wire.Entry, fits bool) []byte {
	size := 3 * binary.MaxVarintLen64 * (len(entries) + 1) // for lengths, expiry times and revisions
	for i := range entries {
		size += len(entries[i].Key) + len(entries[i].Value)
	}
	part := make([]byte, 0, size)
	for _, e := range entries {
		part = wire.AppendEntryWithRevision(part, string(e.Key), e.Value, e.Expires, e.Clock)
	}
	return wire.AppendPartEnd(part, "", fits)
}
