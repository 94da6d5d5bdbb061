package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// command is the evaluation of one call at the leader. It reads the store together with the unapplied entries, adds its
// writes to a batch, and ends with a verdict, on which the commandQueue acts.
type command struct {
	*changeEvaluator
	responder *responder
	lister    *keyLister
	contests  *contests
	holds     *readHolds
	window    *lockWindow
	awaited   awaitedKeys
	batch     shardlog.Batch
	call      *call

	time    hlc.Time       // the timestamp of its writes
	now     hlc.Time       // the time at which it judges expiry
	start   hlc.Time       // the time at which it starts a time to live
	context causal.Context // the request's dependencies, and the versions that it has read
	writes  []commandWrite

	tables       map[shard.Slot]*store.TransactionTable // the tables that it changes
	changedSlots []shard.Slot                           // the keys of tables

	verdict       verdict
	result        callResult // for verdictReject and verdictResult
	missing       causal.Dot // for verdictMissing
	missingSlot   shard.Slot
	blocker       *store.Version // for verdictLocked: the intent that it waits for, if any
	addsData      bool           // one of its changes does
	readUnapplied bool           // its result rests on an entry that may not be committed
	needsEntry    bool           // it needs an entry even if it writes nothing
	unlocked      bool           // it has removed an intent, for which other commands may be waiting
}

// verdict is how the evaluation of a command ends.
type verdict uint8

const (
	verdictWait    verdict = iota // it waits for its turn on a contended key, or for the clocks
	verdictLocked                 // it waits for a transaction to release a key
	verdictMissing                // it waits for a write that must be fetched
	verdictReject                 // it has had no effect, and gets its response at once
	verdictResult                 // it gets its response once its entry is committed
)

// commandWrite is a version that a command writes, without dot and context.
type commandWrite struct {
	store.Version
	at hlc.Time // its timestamp, if that is the earlier one of a transaction's commit
}

func (cmd *command) run() {
	switch step := cmd.call.step; {
	case cmd.call.isQuorumRead():
		cmd.runRead()
	case step == nil:
		cmd.writeIfConditionHolds()
	case step.Kind == hidden.Apply:
		cmd.applyChange()
	case step.Kind == hidden.Release:
		cmd.releaseStreams()
	default:
		cmd.runTransactionStep()
	}
}

// lookup returns the version that a key will have once all entries are applied, or nil.
func (cmd *command) lookup(key string) *store.Version {
	v, position := cmd.store.Lookup(key)
	cmd.call.after = max(cmd.call.after, Position(position))
	unapplied := cmd.batch.Unapplied(key)
	cmd.readUnapplied = cmd.readUnapplied || unapplied != nil
	return mergeOptional(v, unapplied)
}

// read returns the current version of a client's key, or nil, and makes the command depend on it.
func (cmd *command) read(key string) *store.Version {
	v := cmd.call.hold.addCommitted(key, cmd.lookup(key))
	if v == nil {
		cmd.collector.absence.MergeInto(&cmd.context)
		return nil
	}
	if v.ExpiredBy(cmd.now) {
		v = v.ExpiryTombstone()
	}
	v.Context.MergeInto(&cmd.context)
	cmd.context.Clock = max(cmd.context.Clock, v.ObservedTime())
	if v.Deleted && v.TTL != 0 {
		cmd.commitExpiry(v.Expires())
	}
	return v
}

// rejectIfMemoryShort rejects the command if memory or disk space is too short for a change, and reports whether it did.
func (cmd *command) rejectIfMemoryShort(change *wire.Change, current *store.Version, effect *wire.Effect) bool {
	cmd.addsData = cmd.addsData || addsData(change, current, effect)
	if member := cmd.lowDiskInQuorum(); member >= 0 && cmd.addsData {
		cmd.reject(cmd.resultForLowQuorum(member))
		return true
	}
	lacks := cmd.lacksMemoryFor(cmd.call, change, current, effect)
	if lacks {
		cmd.reject(cmd.collector.resultForLowMemory())
	}
	return lacks
}

// evaluate returns the version that a change writes if its key has the version current, and the change's effect.
func (cmd *command) evaluate(change *wire.Change, current *store.Version) (store.Version, wire.Effect) {
	return cmd.evaluateChange(change, current, merge.Mark{Author: merge.Decided, Seq: uint64(cmd.time), Time: cmd.time}, cmd.expiryAfter(change.TTL))
}

// leaseBits is the number of low bits that are dropped from a timestamp to form a lease's fencing token, so that the
// token stays below 2⁵³.
const leaseBits = 6

// advanceForLeases advances the command's time if it acquires a lease, so that the fencing token exceeds the tokens of
// all earlier holders.
func (cmd *command) advanceForLeases(changes ...wire.Change) {
	if slices.ContainsFunc(changes, func(c wire.Change) bool { return c.Action == wire.Acquire }) {
		cmd.time = (cmd.time>>leaseBits + 1) << leaseBits
	}
}

// evaluateSingleChange evaluates the only change of a command, and adds its write. ok is false if the call has to wait
// or was rejected.
func (cmd *command) evaluateSingleChange(change *wire.Change) (current *store.Version, effect wire.Effect, ok bool) {
	if cmd.isLocked(change) || cmd.lacksTime(*change) {
		return nil, effect, false
	}
	cmd.advanceForLeases(*change)
	current = cmd.read(change.Key)
	next, effect := cmd.evaluate(change, current)
	if effect.Status == wire.StatusUnmet && effect.Value != nil && cmd.contests.queuesLoser(cmd.call, current.Dot) || cmd.rejectIfMemoryShort(change, current, &effect) {
		return nil, effect, false
	}
	if step := cmd.call.step; step != nil && step.ID != (hidden.ID{}) && cmd.rejectIfOverBudget(isWriteStatus(effect.Status) && !cmd.addsData) {
		return nil, effect, false
	}
	if effect.Failed() {
		cmd.probe(ProbeConditionUnmet)
	} else if isWriteStatus(effect.Status) {
		cmd.contests.noteWrite(change.Key)
		cmd.writes = append(cmd.writes, commandWrite{Version: next})
	}
	return current, effect, true
}

// writeIfConditionHolds runs a conditional PUT or DELETE.
func (cmd *command) writeIfConditionHolds() {
	c := cmd.call
	change := wire.Change{Key: c.key, Action: wire.Put, Value: c.value, TTL: c.ttl, If: c.condition}
	if c.op == wire.OpDelete {
		change.Action = wire.Delete
	}
	current, effect, ok := cmd.evaluateSingleChange(&change)
	if !ok {
		return
	}
	if written := cmd.appendWrites(); len(written) > 0 {
		current = &written[0].Version
	}
	cmd.submit(cmd.collector.resultForLookup(effect.Status, current, 0))
}

// applyChange runs a write of one key that may have an idempotency key.
func (cmd *command) applyChange() {
	c := cmd.call
	if c.step.ID != (hidden.ID{}) && (cmd.rejectIfLate() || cmd.replayReceipt() || cmd.rejectIfOutdated()) {
		return
	}
	current, effect, ok := cmd.evaluateSingleChange(&c.step.Change)
	if !ok {
		return
	}
	r := cmd.collector.resultForLookup(statusOfEffect(&effect), current, 0)
	if c.step.ID != (hidden.ID{}) {
		receipt := cmd.newReceipt(c, cmd.time, effect, cmd.recordWindow(c.step.Brief), cmd.earlierCalls(c.step.Call))
		cmd.writes = append(cmd.writes, commandWrite{Version: receipt})
		cmd.noteSender()
	}
	if written := cmd.appendWrites(); len(written) > 0 {
		r = resultForVersion(r.status, &written[0].Version, 0)
	}
	r.value, r.expires = encodeSingleKeyOutcome(&effect, false), 0
	cmd.submit(r)
}

// firstDot returns the dot of the command's first write, which also identifies the command itself.
func (cmd *command) firstDot() causal.Dot { return cmd.batch.NextDot() }

// contextAt returns the command's context, with the time t and the log's writes up to last.
func (cmd *command) contextAt(t hlc.Time, last causal.Dot) causal.Context {
	epoch := cmd.configuration.Epoch
	vector := cmd.context.Vector.Clone().Raise(last)
	return causal.Context{Epoch: epoch, Clock: t, Vector: cmd.configuration.RemoveRetiredReplicas(vector, epoch), Reached: cmd.context.Reached}
}

// appendWrites adds the command's writes and changed tables to the batch, and returns them. Each depends on all of
// them, so that a reader sees all or none.
func (cmd *command) appendWrites() []commandWrite {
	for _, slot := range cmd.changedSlots {
		cmd.writes = append(cmd.writes, commandWrite{Version: store.Version{Key: store.TransactionTableKey(slot), Value: cmd.tables[slot].Encode()}})
	}
	if len(cmd.writes) == 0 {
		return nil
	}
	last := cmd.firstDot()
	last.Seq += uint64(len(cmd.writes)) - 1
	context := cmd.contextAt(cmd.time, last)
	packed := causal.Pack(context)
	for i := range cmd.writes {
		w := &cmd.writes[i]
		cmd.extendRecord(&w.Version)
		if w.Context = packed; w.at != 0 {
			context.Clock = w.at
			w.Context = causal.Pack(context)
		}
		if cmd.batch.Add(cmd.time, &w.Version); cmd.call.step == nil {
			cmd.reportAcceptedWrite(cmd.call, w.Dot)
		} else {
			cmd.out.Accepted = append(cmd.out.Accepted, AcceptedWrite{Dot: w.Dot, Life: cmd.identity.Life, Made: &w.Version})
		}
	}
	return cmd.writes
}

// submit ends the command with the result r, which is valid once everything that it has read or written is committed.
func (cmd *command) submit(r callResult) {
	if cmd.needsEntry && len(cmd.writes) == 0 {
		cmd.batch.AddEmpty(cmd.time)
	}
	cmd.verdict, cmd.result = verdictResult, r
}

// reject ends the command without an effect.
func (cmd *command) reject(r callResult) { cmd.verdict, cmd.result = verdictReject, r }

// isStillValid reports whether the second round of a read may return first, although plain writes have changed its
// keys. No command has changed them, since this leader has held them in one term. The values of the other shards must
// not depend on those plain writes. No context names a deletion whose tombstone is gone, so the watermark stands in for
// these.
func (cmd *command) isStillValid(first *heldReading) bool {
	next := cmd.firstDot()
	if first.Unsettled || first.log != next.Replica || first.Next/wire.IDsPerTerm != next.Seq/wire.IDsPerTerm ||
		first.expires != 0 && first.expires <= max(cmd.now, cmd.expiry.nowFor(&cmd.context)) {
		return false
	}
	return !slices.ContainsFunc(cmd.call.step.Keys, func(key string) bool {
		slot := shard.SlotOf(key)
		had := first.applied.At(slot).Clone().Raise(next)
		_, missing := cmd.configuration.Missing(slot, had, cmd.call.context.Vector)
		_, collected := cmd.configuration.Missing(slot, had, cmd.collector.watermark.Vector)
		return missing || collected
	})
}
