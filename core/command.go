package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// command is the evaluation of one call at the leader. It reads the store together with the unapplied entries, and
// collects the versions to write. Nothing changes until submit adds them to the log.
type command struct {
	*Machine
	log  *shardLog
	call *call

	time    hlc.Time       // the timestamp of its writes, and the time at which it judges expiry
	context causal.Context // the request's dependencies, and the versions that it has read
	writes  []commandWrite

	tables       map[shard.Slot]*store.TransactionTable // the tables that it changes
	changedSlots []shard.Slot                           // the keys of tables

	readUnapplied bool // its result rests on an entry that may not be committed
	needsEntry    bool // it needs an entry even if it writes nothing
}

// commandWrite is a version that a command writes, without dot and context.
type commandWrite struct {
	store.Version
	at hlc.Time // its timestamp, if that is the earlier one of a transaction's commit
}

// evaluateCommand runs the command c at the leader of l. c keeps waiting if a key is locked or contended.
func (m *Machine) evaluateCommand(l *shardLog, c *call) {
	cmd := command{Machine: m, log: l, call: c, time: m.minTimestamp(c), context: c.context.Clone()}
	c.locked = false
	switch {
	case c.step == nil:
		cmd.writeIfConditionHolds()
	case c.step.Change.IsQueueing():
		m.waitForLease(c)
	case c.step.Kind == hidden.Apply:
		cmd.applyChange()
	default:
		cmd.runTransactionStep()
	}
}

// lookup returns the version that a key will have once all entries are applied, or nil.
func (cmd *command) lookup(key string) *store.Version {
	v, position := cmd.store.Lookup(key)
	cmd.call.after = max(cmd.call.after, Position(position))
	if unapplied, ok := cmd.log.overlay[key]; ok {
		cmd.readUnapplied = true
		return mergeOptional(v, unapplied.Version)
	}
	return v
}

// mergeOptional is like store.MergeVersions, but here may be nil.
func mergeOptional(here, v *store.Version) *store.Version {
	if here == nil {
		return v
	}
	return store.MergeVersions(here, v)
}

// read returns the current version of a client's key, or nil, and makes the command depend on it.
func (cmd *command) read(key string) *store.Version {
	v := cmd.call.hold.addCommitted(key, cmd.lookup(key))
	if v == nil {
		cmd.collector.absence.MergeInto(&cmd.context)
		return nil
	}
	if v.ExpiredBy(cmd.time) {
		v = v.ExpiryTombstone()
	}
	v.Context.MergeInto(&cmd.context)
	cmd.context.Clock = max(cmd.context.Clock, v.ObservedTime())
	// Once an entry after the expiry is committed, the clock of every later leader is past it too.
	cmd.needsEntry = cmd.needsEntry || v.Deleted && v.Expires() > cmd.log.lastTime
	return v
}

// isLocked reports whether a transaction holds an intent on key. The call then keeps waiting, unless it is the first
// attempt of another transaction, which is rejected so that it releases its own locks.
func (cmd *command) isLocked(key string) bool {
	if cmd.store.VersionKindsSeen()&store.TraceIntents == 0 && len(cmd.log.overlay) == 0 {
		return false
	}
	c, slot := cmd.call, shard.SlotOf(key)
	locks := func(v *store.Version) bool { of, ok := hidden.KeyOf(v.Key); return ok && of == key }
	c.locked = slices.ContainsFunc(cmd.table(slot).Open, func(v store.Version) bool { return locks(&v) }) ||
		slices.ContainsFunc(cmd.store.OpenTransactionsInSlot(slot), func(v *store.Version) bool { return locks(v) && hidden.IntentOf(v).Arbiter == 0 })
	switch {
	case !c.locked:
	case c.step != nil && c.step.Kind == hidden.Lock && !c.step.Waits:
		cmd.respond(c, callResult{status: wire.StatusBusy, reason: keyLocked})
	case !c.wasLocked:
		cmd.probe(ProbeKeyLocked)
		c.wasLocked = true
	}
	return c.locked
}

// evaluate returns the version that a change writes if its key has the version current, and the change's effect.
func (cmd *command) evaluate(change *wire.Change, current *store.Version) (store.Version, wire.Effect) {
	return cmd.evaluateChange(change, current, merge.Mark{Author: merge.Decided, Seq: uint64(cmd.time), Time: cmd.time})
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
	if cmd.isLocked(change.Key) {
		return nil, effect, false
	}
	cmd.advanceForLeases(*change)
	current = cmd.read(change.Key)
	next, effect := cmd.evaluate(change, current)
	if effect.Status == wire.StatusUnmet && effect.Value != nil && cmd.contests.queuesLoser(cmd.call, current.Dot) || cmd.rejectIfMemoryShort(cmd.call, change, current, &effect) {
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
		current = &written[0]
	}
	cmd.submit(cmd.resultForLookup(effect.Status, current, 0))
}

// applyChange runs a write of one key that may have an idempotency key.
func (cmd *command) applyChange() {
	c := cmd.call
	if c.step.ID != (hidden.ID{}) && (cmd.replayReceipt() || cmd.rejectIfOutdated()) {
		return
	}
	current, effect, ok := cmd.evaluateSingleChange(&c.step.Change)
	if !ok {
		return
	}
	r := cmd.resultForLookup(statusOfEffect(&effect), current, 0)
	if c.step.ID != (hidden.ID{}) {
		cmd.writes = append(cmd.writes, commandWrite{Version: newReceipt(c, cmd.time, effect, cmd.recordWindow(c.step.Brief))})
		cmd.noteSender()
	}
	if written := cmd.appendWrites(); len(written) > 0 {
		r = resultForVersion(r.status, &written[0], 0)
	}
	r.value, r.expires = encodeSingleKeyOutcome(&effect, false), 0
	cmd.submit(r)
}

// replayReceipt responds to a command whose idempotency key has been used, and reports whether it has.
func (cmd *command) replayReceipt() bool {
	c := cmd.call
	key := hidden.ReceiptKey(c.slot, recordID(c.step, cmd.lookup))
	if d, _ := cmd.findDecision(hidden.KeyOfKind(store.KindDecision, key)); d.Verdict != hidden.Undecided {
		cmd.submit(callResult{status: wire.StatusReused, reason: reused})
		return true
	}
	r, found := cmd.resultFromReceipt(c, cmd.lookup(c.key), cmd.lookup)
	if found {
		cmd.needsEntry = r.dot.Replica != cmd.log.id // a write with w=1 may be on this node alone
		cmd.submit(r)
	}
	return found
}

// rejectIfOutdated rejects a command with an idempotency key if it was sent so long ago that the record of an earlier
// execution may have expired, and reports whether it did. It also rejects a command whose coordinator did not know of
// the upgrade yet, because its ID would miss a record that names the client. A coordinator that is still waiting sends
// the command again, with the time from the response.
func (cmd *command) rejectIfOutdated() bool {
	step := cmd.call.step
	isRecent := step.Attempt.Time == 0 || cmd.time.Millis()-step.Attempt.Time.Millis() <= cmd.recordWindow(step.Brief).Milliseconds()/2
	if isRecent && step.Digest != (hidden.Digest{}) {
		return false
	}
	cmd.respond(cmd.call, callResult{status: wire.StatusBusy, clock: cmd.time, reason: "The write was delayed for too long" + nothingWritten})
	return true
}

// firstDot returns the dot of the command's first write, which also identifies the command itself.
func (cmd *command) firstDot() causal.Dot {
	return causal.Dot{Replica: cmd.log.id, Seq: cmd.log.nextSeq}
}

// contextAt returns the command's context, with the time t and the log's writes up to seq.
func (cmd *command) contextAt(t hlc.Time, seq uint64) causal.Context {
	epoch := cmd.configuration.Epoch
	vector := cmd.context.Vector.Clone().Raise(causal.Dot{Replica: cmd.log.id, Seq: seq})
	return causal.Context{Epoch: epoch, Clock: t, Vector: cmd.configuration.RemoveRetiredReplicas(vector, epoch)}
}

// appendWrites adds the command's writes and changed tables to the entry that is being built, and returns them as
// versions. Each depends on all of them, so that a reader sees all or none.
func (cmd *command) appendWrites() []store.Version {
	l, c := cmd.log, cmd.call
	for _, slot := range cmd.changedSlots {
		cmd.writes = append(cmd.writes, commandWrite{Version: store.Version{Key: store.TransactionTableKey(slot), Value: cmd.tables[slot].Encode()}})
	}
	if len(cmd.writes) == 0 {
		return nil
	}
	seq := cmd.logs.reserveSeqs(l, len(cmd.writes), cmd.time)
	context := cmd.contextAt(cmd.time, l.building.ID)
	first, packed := len(l.building.Versions), causal.Pack(context)
	for _, w := range cmd.writes {
		v := &w.Version
		if v.Dot, v.Context = (causal.Dot{Replica: l.id, Seq: seq}), packed; w.at != 0 {
			context.Clock = w.at
			v.Context = causal.Pack(context)
		}
		l.building.Versions = append(l.building.Versions, *v)
		l.overlay[v.Key] = overlayVersion{Version: mergeOptional(l.overlay[v.Key].Version, v), seq: seq}
		cmd.leases.noteWrite(v.Key)
		if c.step == nil {
			cmd.reportAcceptedWrite(c, v.Dot)
		} else {
			cmd.out.Accepted = append(cmd.out.Accepted, AcceptedWrite{Dot: v.Dot, Life: cmd.identity.Life, Made: v})
		}
		seq++
	}
	return l.building.Versions[first:]
}

// submit responds with r once everything that the command has read or written is committed.
func (cmd *command) submit(r callResult) {
	l, c := cmd.log, cmd.call
	if cmd.needsEntry && len(cmd.writes) == 0 {
		cmd.logs.reserveSeqs(l, 1, cmd.time)
	}
	r.after = c.after
	c.decided, c.result, c.since, c.log = true, r, cmd.mono, l
	if !cmd.readUnapplied && !cmd.needsEntry && len(cmd.writes) == 0 {
		cmd.logs.finish(c, 0)
		return
	}
	c.entry = l.nextSeq - 1
	if c.made() || c.wasLocked { // the wait for a leader or a lock may have taken all its time
		c.deadline = min(c.maxDeadline, c.deadline+cmd.config.ForwardTimeout/6)
	}
	if c.made() { // it can no longer be rejected, so it may use the part of the timeout that was reserved for a rejection
		c.deadline = min(c.maxDeadline, max(c.deadline, cmd.mono+cmd.config.ForwardTimeout*2/5))
	}
	if c.isForwardedByMember() { // now, so that the response needs no sync after the commit
		c.dedupRecordAt = cmd.dedup.persistAccepted(c.forwarder, c.counter)
	}
}
