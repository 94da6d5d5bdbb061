package core

import (
	"encoding/binary"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A quorum read is a command that logs nothing: the leader evaluates it after a barrier. It waits for the transactions
// that have locked its keys in order to write them, because these may have committed (§22).

// runRead evaluates a quorum read.
func (cmd *command) runRead() {
	switch c := cmd.call; {
	case c.step == nil:
		cmd.readKey()
	case c.step.Query.Epoch != cmd.configuration.Epoch:
		cmd.reject(callResult{status: wire.StatusBusy, reason: reasonOwnersChanging})
	case c.step.Query.Renews:
		cmd.holds.renew(c.step.Query.Hold)
		cmd.submit(callResult{status: wire.StatusAnswered})
	case len(c.step.Keys) == 0:
		cmd.readPosition()
	default:
		cmd.readKeys()
	}
}

// readKey runs a GET.
func (cmd *command) readKey() {
	if locked, _ := cmd.pendingWrites(cmd.call.key); locked {
		cmd.verdict = verdictLocked
		return
	}
	v, status := cmd.read(cmd.call.key), wire.StatusFound
	if v == nil || v.Deleted {
		status = wire.StatusNotFound
	}
	cmd.submit(cmd.collector.resultForLookup(status, v, 0))
}

// readKeys reads several keys of this shard at one position of its log.
func (cmd *command) readKeys() {
	keys, q := cmd.call.step.Keys, &cmd.call.step.Query
	reading := hidden.Reading{Next: cmd.firstDot().Seq}
	if q.Hold != 0 && q.Bytes > 0 && !cmd.call.wasLocked {
		cmd.holds.begin(q.Hold, keys, nil)
	}
	for _, key := range keys {
		locked, unsettled := cmd.pendingWrites(key)
		if reading.Unsettled = reading.Unsettled || unsettled; locked {
			if q.Hold == 0 { // it could wait forever, since other keys may be locked in the meantime
				cmd.reject(cmd.call.rejection(wire.StatusBusy, keyLocked))
			} else {
				cmd.verdict = verdictLocked
			}
			return
		}
	}
	var entries []wire.Entry
	var expires hlc.Time
	size := 0
	for _, key := range keys {
		v := cmd.read(key)
		if reading.Versions = appendVersionID(reading.Versions, v); v == nil {
			reading.Collected = cmd.collector.watermark.Vector.Get(cmd.firstDot().Replica)
		} else if !v.Deleted {
			if at := v.Expires(); at != 0 && (expires == 0 || at < expires) {
				expires = at
			}
			size += len(key) + len(v.Value)
			if size <= q.Bytes {
				entries = append(entries, wire.Entry{Key: []byte(key), Value: v.Value, Expires: v.Expires()})
			}
		}
	}
	if slices.ContainsFunc(keys, cmd.awaitsDependencies) {
		return
	}
	fits := size <= q.Bytes
	if !fits {
		entries = nil
	} else if !cmd.responder.hasRoomForReply(cmd.call, size) {
		cmd.unlocked = cmd.holds.end(q.Hold)
		cmd.reject(noRoomForReply())
		return
	}
	if q.Bytes == 0 {
		if first := cmd.holds.reading(q.Hold); first != nil && cmd.isStillValid(first) {
			reading = first.Reading
		}
		cmd.unlocked = cmd.holds.end(q.Hold)
	} else if q.Hold != 0 { // the wait for locks may have used up its time
		first := &heldReading{Reading: reading, log: cmd.firstDot().Replica, applied: cmd.store.Applied().Clone(), expires: expires}
		cmd.holds.begin(q.Hold, keys, first)
	}
	cmd.submit(callResult{
		status: wire.StatusAnswered, value: encodeReadResult(entries, fits), have: reading.Encode(),
		context: causal.Pack(cmd.context), joined: true,
	})
}

// encodeReadResult returns the result of a read of several keys in one allocation. fits is false if the values are too
// large.
func encodeReadResult(entries []wire.Entry, fits bool) []byte {
	size := 2 * binary.MaxVarintLen64 * (len(entries) + 1) // for lengths and expiry times
	for i := range entries {
		size += len(entries[i].Key) + len(entries[i].Value)
	}
	part := make([]byte, 0, size)
	for _, e := range entries {
		part = wire.AppendEntry(part, string(e.Key), e.Value, e.Expires)
	}
	return wire.AppendPartEnd(part, "", fits)
}

// appendVersionID appends bytes that differ between any two versions of a key. v may be nil.
func appendVersionID(buf []byte, v *store.Version) []byte {
	if v == nil {
		return append(buf, 0)
	}
	buf = codec.AppendBool(codec.AppendUint(codec.AppendUint(buf, uint64(v.Dot.Replica)), v.Dot.Seq), v.Deleted)
	if v.IsCounterOrSet() { // a merge can keep the dot
		buf = causal.AppendPacked(buf, v.Context)
	}
	return buf
}

// readPosition responds with a context that covers all writes which this shard had committed when the call arrived. A
// page with that context includes them.
func (cmd *command) readPosition() {
	c := cmd.call
	if c.arrival.Replica != cmd.firstDot().Replica {
		c.arrival = cmd.firstDot()
		c.lockedKey = ""
	}
	for key := range cmd.store.KeysWithIntents(store.Range{Prefix: c.step.Query.Prefix}, c.lockedKey) {
		for v := range cmd.store.IntentsOn(key) {
			isLater := v.Dot.Replica == c.arrival.Replica && v.Dot.Seq >= c.arrival.Seq
			if !isLater && cmd.batch.Slots().Has(shard.SlotOf(key)) && locksForWrite(v) {
				cmd.verdict = verdictLocked
				cmd.blocker = v
				c.lockedKey = key
				return
			}
		}
	}
	c.after = cmd.latestPosition()
	applied := causal.Context{Epoch: cmd.configuration.Epoch, Clock: cmd.clock.Highest(), Reached: cmd.reached}
	for _, group := range cmd.store.Applied() { // after a reshard, each former owner's writes are in only some of the slots
		if group.Slots.Intersects(cmd.batch.Slots()) {
			applied.Vector = applied.Vector.RaiseAll(group.Vector)
		}
	}
	applied.Vector = cmd.lister.narrowToPrefix(applied.Vector, cmd.batch.Slots(), c.step.Query.Prefix)
	cmd.submit(callResult{status: wire.StatusAnswered, value: wire.AppendPartEnd(nil, "", true), context: causal.Pack(applied), joined: true})
}

// pendingWrites reports whether a transaction has locked key against readers, and whether one without a quorum has an
// intent on it.
func (cmd *command) pendingWrites(key string) (locked, unsettled bool) {
	if cmd.store.VersionKindsSeen()&store.TraceIntents == 0 && !cmd.batch.HasUnapplied() {
		return false, false
	}
	locked = slices.ContainsFunc(cmd.locksOn(key), func(v store.Version) bool { return cmd.blocksReaders(&v) && cmd.waitsFor(v) })
	for v := range cmd.store.IntentsOn(key) {
		if hidden.IntentOf(v).Arbiter != hidden.ByLog {
			locked, unsettled = locked || locksForWrite(v), true
		}
	}
	return locked, unsettled
}

// locksForWrite reports whether the intent v locks its key, and will write it if its transaction commits.
func locksForWrite(v *store.Version) bool {
	intent := hidden.IntentOf(v)
	return intent.Writes && intent.NeedsQuorum()
}
