package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A quorum read is a command that logs nothing: the leader evaluates it after a barrier (§22).

// evaluateQuery runs this shard's part of a quorum read of several keys, or of a page.
func (q *commandQueue) evaluateQuery(batch shardlog.Batch, c *call) {
	switch query := &c.step.Query; {
	case query.Epoch != q.configuration.Epoch:
		q.responder.respond(c, callResult{status: wire.StatusBusy, reason: reasonOwnersChanging})
	case query.Renews:
		q.holds.renew(query.Hold)
		q.awaitCommit(batch, c, &apply.Result{Reply: apply.Reply{Status: wire.StatusAnswered}})
	case len(c.step.Keys) == 0:
		q.readPosition(batch, c)
	default:
		q.readKeys(batch, c)
	}
}

// readKeys runs one round of a read of several keys. The first round may begin a hold, and the second ends it.
func (q *commandQueue) readKeys(batch shardlog.Batch, c *call) {
	query := &c.step.Query
	if query.Hold != 0 && query.Bytes > 0 && !c.wasLocked {
		q.holds.begin(query.Hold, c.step.Keys, nil)
	}
	e := q.begin(batch, c)
	e.request.FirstRound = q.holds.firstRound(query.Hold)
	r := q.run(c, e)
	if r.Verdict != apply.Done {
		q.actOn(batch, c, r)
		return
	}
	fits := r.Read.Bytes <= query.Bytes
	switch {
	case fits && !q.responder.hasRoomForReply(c, r.Read.Bytes):
		q.endHold(query.Hold)
		q.responder.respond(c, noRoomForReply())
		return
	case query.Bytes == 0:
		q.endHold(query.Hold)
	case query.Hold != 0: // the wait for locks may have used up its time
		q.holds.begin(query.Hold, c.step.Keys, r.Read.Round)
	}
	r.Reply.Value = encodeReadResult(r.Read.Entries, fits)
	q.actOn(batch, c, r)
}

func (q *commandQueue) endHold(id uint64) {
	if q.holds.end(id) {
		q.unblock()
	}
}

// readPosition responds with a context that covers all writes which this shard had committed when the call arrived. A
// page with that context includes them.
func (q *commandQueue) readPosition(batch shardlog.Batch, c *call) {
	if c.arrival.Replica != batch.NextDot().Replica {
		c.arrival = batch.NextDot()
		c.lockedKey = ""
	}
	e := q.begin(batch, c)
	e.request.Arrival = c.arrival
	e.request.ResumeAt = c.lockedKey
	r := q.run(c, e)
	if r.Verdict == apply.Locked {
		c.lockedKey, _ = hidden.KeyOf(r.Blocker.Key)
	} else {
		r.Reply.Value = wire.AppendPartEnd(nil, "", true)
		r.Reply.Context = causal.Pack(q.appliedInRange(c.step.Query.Range(), batch.Slots()))
	}
	q.actOn(batch, c, r)
}

// appliedInRange returns a context that covers the applied writes to keys.
func (q *commandQueue) appliedInRange(keys store.Range, slots *shard.Set) causal.Context {
	applied := causal.Context{Epoch: q.configuration.Epoch, Clock: q.clock.Highest(), Reached: q.reached}
	for _, group := range q.store.Applied() { // after a reshard, each former owner's writes are in only some of the slots
		if group.Slots.Intersects(slots) {
			applied.Vector = applied.Vector.RaiseAll(group.Vector)
		}
	}
	applied.Vector = q.lister.narrowToRange(applied.Vector, slots, keys)
	return applied
}
