package core

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The phases of a transaction that go through shard logs (§24). A transaction within one shard takes one command.
// Otherwise each shard locks its keys with intents, the log of the home key records the decision, and each shard
// resolves its intents. The shard of the home key may skip its locks, and evaluate its changes with the decision.
// Intents and open decisions are kept in the table of their slot.

// runTransactionStep runs a step on several keys, or on a decision.
func (cmd *command) runTransactionStep() {
	step := cmd.call.step
	isElsewhere := func(key string) bool { return !cmd.batch.Slots().Has(shard.SlotOf(key)) }
	if slices.ContainsFunc(step.Keys, isElsewhere) || slices.ContainsFunc(step.Changes, func(c wire.Change) bool { return isElsewhere(c.Key) }) {
		cmd.reject(callResult{status: wire.StatusBusy, reason: "A reshard has moved some of the keys" + nothingWritten})
		return
	}
	kind := step.Kind
	if (kind == hidden.Decide || kind == hidden.Finish) && store.SystemKeyKind(cmd.call.key) != store.KindDecision {
		kind = 0
	}
	switch kind {
	case hidden.Transact:
		cmd.transact()
	case hidden.Lock:
		cmd.lock()
	case hidden.Commit:
		cmd.commit()
	case hidden.Decide:
		cmd.decideInLog()
	case hidden.Resolve:
		cmd.resolve()
	case hidden.Finish:
		cmd.finishInLog()
	default:
		cmd.reject(callResult{status: wire.StatusInvalid, reason: malformedStep})
	}
}

// table returns the transaction table of a slot. The caller must not modify it; see changeTable.
func (cmd *command) table(slot shard.Slot) *store.TransactionTable {
	t := cmd.tables[slot]
	if t == nil {
		t = new(store.TransactionTableOf(cmd.lookup(store.TransactionTableKey(slot))))
	}
	return t
}

// changeTable returns the transaction table of the slot of key, and makes the command write it.
func (cmd *command) changeTable(key string) *store.TransactionTable {
	slot := shard.SlotOf(key)
	return cmd.writeTable(slot, cmd.table(slot))
}

// writeTable makes the command write t, which table has returned for the slot, and returns it.
func (cmd *command) writeTable(slot shard.Slot, t *store.TransactionTable) *store.TransactionTable {
	if cmd.tables == nil {
		cmd.tables = make(map[shard.Slot]*store.TransactionTable)
	}
	if cmd.tables[slot] == nil {
		cmd.tables[slot] = t
		cmd.changedSlots = append(cmd.changedSlots, slot)
	}
	return t
}

// locksOn returns the intents that the log had on key before this command.
func (cmd *command) locksOn(key string) []store.Version {
	table := cmd.lookup(store.TransactionTableKey(shard.SlotOf(key)))
	if table == nil || !bytes.Contains(table.Value, []byte(key)) { // much cheaper than decoding the intents on other keys
		return nil
	}
	return slices.DeleteFunc(store.TransactionTableOf(table).Open, func(v store.Version) bool {
		of, isIntent := hidden.KeyOf(v.Key)
		return !isIntent || of != key
	})
}

// findDecision returns the decision with the given key, and the version that holds it. Both are zero if there is none.
func (cmd *command) findDecision(key string) (hidden.Decision, *store.Version) {
	return findDecision(key, cmd.lookup)
}

// evaluateAll evaluates the changes of a transaction in one shard. next holds the version that each change writes. ok
// is false if the call has to wait or was rejected.
func (cmd *command) evaluateAll() (next []store.Version, outcome wire.Outcome, ok bool) {
	step := cmd.call.step
	if slices.ContainsFunc(step.Changes, func(c wire.Change) bool { return cmd.isLocked(&c) }) {
		return nil, outcome, false
	}
	if cmd.lacksTime(step.Changes...) {
		return nil, outcome, false
	}
	awaitsDependencies := func(c wire.Change) bool { return cmd.awaitsDependencies(c.Key) }
	cmd.advanceForLeases(step.Changes...)
	for i := range step.Changes {
		current := cmd.read(step.Changes[i].Key)
		v, effect := cmd.evaluate(&step.Changes[i], current)
		if effect.Failed() {
			if slices.ContainsFunc(step.Changes[:i+1], awaitsDependencies) { // these results may rest on outdated values
				return nil, outcome, false
			}
			cmd.probe(ProbeConditionUnmet)
			return nil, wire.Outcome{Failed: i, Effects: []wire.Effect{effect}}, true
		}
		if cmd.rejectIfMemoryShort(&step.Changes[i], current, &effect) {
			return nil, outcome, false
		}
		next, outcome.Effects = append(next, withTransactionID(v, step.Attempt.Nonce)), append(outcome.Effects, effect)
	}
	if size := versionBytes(next); size > cmd.config.Limits.CommandBytes {
		cmd.reject(callResult{status: wire.StatusInvalid, reason: fmt.Sprintf(
			"The transaction would write %d bytes to one shard; the limit is %d%s", size, cmd.config.Limits.CommandBytes, nothingWritten)})
		return nil, outcome, false
	}
	if slices.ContainsFunc(step.Changes, awaitsDependencies) {
		return nil, outcome, false
	}
	return next, outcome, true
}

// awaitsDependencies makes the command wait if the slot of key lacks a dependency of the request or of the versions
// that it has read, and reports whether it did. That can happen after a reshard or a partial state transfer.
func (cmd *command) awaitsDependencies(key string) bool {
	slot := shard.SlotOf(key)
	missing, waits := cmd.configuration.Missing(slot, cmd.store.Applied().At(slot).Clone().Raise(cmd.firstDot()), cmd.context.Vector)
	if waits {
		cmd.verdict, cmd.missing, cmd.missingSlot = verdictMissing, missing, slot
	}
	return waits
}

// transact runs a whole transaction whose keys are in this shard.
func (cmd *command) transact() {
	step := cmd.call.step
	hasID, earlier := step.ID != hidden.ID{}, cmd.decisionKeyToReplay(step.Attempt.Decision)
	if hasID && (cmd.replayDecision(earlier) || cmd.rejectIfLate() || cmd.rejectIfUsedByOtherWrite(earlier) || cmd.rejectIfOutdated()) {
		return
	}
	next, outcome, ok := cmd.evaluateAll()
	if !ok || hasID && cmd.rejectIfOverBudget(changesKeys(&outcome) && !cmd.addsData) {
		return
	}
	d := coordinator.NewDecision(step.Attempt, step, outcome)
	d.Final = true
	cmd.writeAll(next, &outcome)
	if d.Context = cmd.context; hasID || len(cmd.writes) > 0 {
		d.Context = cmd.contextAt(cmd.time, cmd.firstDot())
	}
	if hasID {
		cmd.keepOutcome(coordinator.WithoutLargeValue(d), step.Account)
		cmd.noteSender()
	}
	cmd.submitDecision(&d)
}

// writeAll adds the writes that evaluateAll has returned.
func (cmd *command) writeAll(next []store.Version, outcome *wire.Outcome) {
	for i := range next {
		if writesKey(&cmd.call.step.Changes[i], &outcome.Effects[i]) {
			cmd.writes = append(cmd.writes, commandWrite{Version: next[i]})
		}
	}
}

// lock stores an intent on each key of a transaction in this shard. The response includes the applied vector, so that
// the coordinator can check that this shard has the dependencies of the whole transaction.
func (cmd *command) lock() {
	step := cmd.call.step
	next, outcome, ok := cmd.evaluateAll()
	if !ok || cmd.rejectIfNoRoom(next) {
		return
	}
	r := callResult{status: wire.StatusUnmet, context: causal.Pack(cmd.context), joined: true, value: wire.AppendOutcome(nil, &outcome)}
	if next != nil {
		var slots shard.Set
		r.status, r.dot, r.context = wire.StatusCreated, cmd.firstDot(), causal.Pack(cmd.contextAt(cmd.time, cmd.firstDot()))
		for i := range next {
			key, intent := next[i].Key, hidden.Intent{Attempt: step.Attempt}
			if intent.Writes = writesKey(&step.Changes[i], &outcome.Effects[i]); intent.Writes {
				intent.Next = next[i]
			}
			t := cmd.changeTable(key)
			t.Open = append(t.Open, store.Version{Key: hidden.IntentKey(key, step.Attempt.Nonce), Dot: r.dot, Context: r.context, Value: intent.Encode()})
			slots.Add(shard.SlotOf(key))
		}
		if !step.Waits { // later attempts bypass the window, so they could keep it full
			cmd.window.add(&step.Attempt, len(next), cmd.mono)
		}
		r.have = causal.AppendVector(nil, cmd.store.Applied().MinVector(&slots))
	}
	cmd.appendWrites()
	cmd.submit(r)
}

// rejectIfNoRoom rejects a command that logs next together with a transaction table if the shard's open intents leave no
// room for that, and reports whether it did. An entry rewrites whole tables, and must fit into a message, so
// Limits.CommandBytes bounds large versions and all intents together.
func (cmd *command) rejectIfNoRoom(next []store.Version) bool {
	size := versionBytes(next)
	if size <= cmd.config.ChunkBytes {
		return false
	}
	for _, v := range cmd.store.OpenTransactions(cmd.batch.Slots()) {
		size += len(v.Value)
	}
	if size+cmd.batch.UnappliedBytes() <= cmd.config.Limits.CommandBytes {
		return false
	}
	cmd.reject(callResult{status: wire.StatusBusy, reason: "Other large transactions are in progress" + nothingWritten})
	return true
}

// replayDecision responds with the verdict that is recorded under a decision's key, and reports whether there is one.
func (cmd *command) replayDecision(key string) bool {
	cmd.confirmInheritedDecision(key)
	d, _ := cmd.findDecision(key)
	if d.Verdict == hidden.Undecided {
		return false
	}
	d.Final = true
	cmd.submitDecision(&d)
	return true
}

// decideInLog makes a proposal the decision, unless the transaction has a verdict or the attempt was aborted. A
// proposal without a verdict aborts its attempt.
func (cmd *command) decideInLog() {
	c := cmd.call
	d, earlier := c.step.Proposal, cmd.decisionKeyToReplay(c.key)
	// The verdict of another attempt releases the intents of this one, which must then stay aborted when that verdict
	// expires.
	if other, _ := cmd.findDecision(earlier); other.Verdict != hidden.Undecided && other.Attempt.Nonce != d.Attempt.Nonce &&
		d.Verdict != hidden.Failed && d.Attempt.Time > cmd.table(c.slot).Floor {
		cmd.changeTable(c.key).Floor = d.Attempt.Time
	}
	if cmd.replayDecision(earlier) || cmd.rejectIfLate() {
		return
	}
	// A later call of the stream may have replaced a commit of this attempt, so the response must not be an abort.
	if cmd.transactionConflict() != "" && cmd.rejectIfUsedByOtherWrite(earlier) {
		return
	}
	d.Final = true
	switch floor := cmd.table(c.slot).Floor; {
	case d.Verdict != hidden.Failed && d.Attempt.Time <= floor:
		d = hidden.Decision{Final: true, Fence: floor, Context: cmd.context}
	case d.Verdict == hidden.Undecided:
		cmd.changeTable(c.key).Floor, d.Fence = d.Attempt.Time, d.Attempt.Time
	case cmd.spansUpgrade(c.step), cmd.isTooLateToCommit(&d): // its coordinator makes another attempt, unless it is in doubt
		d = hidden.Decision{Final: true, Fence: cmd.abort(&d.Attempt), Context: cmd.context}
	case cmd.rejectIfUsedByOtherWrite(earlier):
		return
	case cmd.rejectIfOverBudget(cmd.mustDecide(&d)):
		return
	default:
		cmd.recordVerdict(&d)
	}
	cmd.submitDecision(&d)
}

// isTooLateToCommit reports whether d proposes a commit that must not get the command's timestamp. If its locks are a
// window old, an earlier copy may have committed with another timestamp, and expired since.
func (cmd *command) isTooLateToCommit(d *hidden.Decision) bool {
	age := cmd.time.Millis() - cmd.call.context.Clock.Millis()
	return d.Verdict == hidden.Committed && (age >= cmd.recordWindow(d.Brief).Milliseconds() || cmd.wouldDelayExpiries(&d.Attempt))
}

// recordVerdict makes d the decision of its transaction. A commit also resolves the intents in this shard.
func (cmd *command) recordVerdict(d *hidden.Decision) {
	d.Context = cmd.contextAt(cmd.time, cmd.firstDot())
	d.Keys = slices.DeleteFunc(slices.Clone(d.Keys), func(key string) bool {
		isHere := cmd.batch.Slots().Has(shard.SlotOf(key))
		if isHere {
			cmd.resolveIntent(key, &d.Attempt, cmd.time)
		}
		return isHere
	})
	if len(d.Keys) == 0 {
		cmd.keepOutcome(*d, cmd.call.step.Account)
	} else {
		t := cmd.changeTable(cmd.call.key)
		t.Open = append(t.Open, store.Version{
			Key:     d.Attempt.Decision,
			Dot:     cmd.firstDot(),
			Context: causal.Pack(d.Context),
			Value:   hidden.AppendDecision(nil, d),
			Notes:   accountNotes(cmd.call.step.Account),
		})
	}
	cmd.noteSender()
}

// abort makes sure that an attempt whose decision belongs to the command's slot never commits, and returns the floor.
func (cmd *command) abort(a *hidden.Attempt) hlc.Time {
	t := cmd.changeTable(cmd.call.key)
	t.Floor = max(t.Floor, a.Time)
	return t.Floor
}

// rejectIfUsedByOtherWrite rejects a transaction if a write of one key has used its idempotency key, or if a later call
// has used its stream. It reports whether it did.
func (cmd *command) rejectIfUsedByOtherWrite(decisionKey string) bool {
	reason := cmd.transactionConflict()
	if receipt := cmd.lookup(hidden.KeyOfKind(store.KindReceipt, decisionKey)); receipt != nil && !receipt.Deleted {
		reason = reused
	}
	if reason == "" {
		return false
	}
	cmd.rejectKey(callResult{status: wire.StatusReused, reason: reason})
	return true
}

// rejectKey ends a command whose idempotency key cannot be used, with the result r.
func (cmd *command) rejectKey(r callResult) {
	if step := cmd.call.step; step.Kind == hidden.Decide { // its intents are released, and a later copy may not be rejected
		cmd.abort(&step.Proposal.Attempt)
		cmd.appendWrites()
	}
	cmd.submit(r)
}

// keepOutcome stores the decision of a finished transaction, until its idempotency key expires or its stream moves on.
func (cmd *command) keepOutcome(d hidden.Decision, account store.Account) {
	d.Keys = nil
	var v store.Version
	if call := hidden.StreamCallOfDecision(d.Attempt.Decision); call.Exists() {
		// It is written even if it loses against a later call, whose record may be a plain write that only this node has.
		record := hidden.StreamRecord{Number: call.Number, IsTransaction: true, Result: hidden.AppendDecision(nil, &d)}
		record.Earlier = cmd.earlierCalls(call)
		v = cmd.streamRecordVersion(call, cmd.call.slot, cmd.time, record)
	} else {
		v = decisionVersion(hidden.KeyOfKind(store.KindOutcome, d.Attempt.Decision), &d, true, cmd.recordWindow(d.Brief))
	}
	v.Notes = accountNotes(account)
	cmd.writes = append(cmd.writes, commandWrite{Version: v})
}

// submitDecision logs the command's writes, and responds with d.
func (cmd *command) submitDecision(d *hidden.Decision) {
	r := callResult{status: wire.StatusFound, context: causal.Pack(d.Context), joined: true, value: hidden.AppendDecision(nil, d)}
	if written := cmd.appendWrites(); len(written) > 0 {
		r.status, r.dot, r.context = wire.StatusReplaced, written[0].Dot, written[len(written)-1].Context
	}
	if d.Verdict == hidden.Undecided { // a decision may have expired by this time
		r.clock = cmd.time
	}
	cmd.submit(r)
}

// resolveIntent removes the intent of an attempt on key, if it is still there. If the attempt committed, at is the
// time of the commit, and the key is written with that timestamp.
func (cmd *command) resolveIntent(key string, a *hidden.Attempt, at hlc.Time) {
	intentKey := hidden.IntentKey(key, a.Nonce)
	slot := shard.SlotOf(key)
	table := cmd.table(slot)
	v := table.Find(intentKey)
	if v == nil {
		return
	}
	if intent := hidden.IntentOf(v); at != 0 && intent.Writes {
		intent.Next.Value, intent.Next.Notes = bytes.Clone(intent.Next.Value), bytes.Clone(intent.Next.Notes)
		cmd.writes = append(cmd.writes, commandWrite{Version: intent.Next, at: at})
	}
	cmd.writeTable(slot, table).Remove(intentKey)
	cmd.window.remove(a)
	cmd.unlocked = true
}

// resolve removes the intents of a transaction in this shard. The response depends on their removal, even if that was
// earlier. It has the time of this entry, not that of the commit, because the client's token may come to include it.
func (cmd *command) resolve() {
	step := cmd.call.step
	for _, key := range step.Keys {
		cmd.resolveIntent(key, &step.Attempt, step.At)
	}
	cmd.appendWrites()
	last := cmd.firstDot() // an empty entry still uses one dot
	if cmd.needsEntry = true; len(cmd.writes) > 0 {
		last.Seq--
	}
	cmd.submit(callResult{status: wire.StatusDeleted, dot: last, context: causal.Pack(cmd.contextAt(cmd.time, last))})
}

// finishInLog moves a commit out of the table. The request depends on the removal of all its intents.
func (cmd *command) finishInLog() {
	c := cmd.call
	if v := cmd.table(c.slot).Find(c.key); v != nil {
		cmd.keepOutcome(hidden.DecisionOf(v.Value), v.Metadata().Account)
		t := cmd.changeTable(c.key)
		t.Remove(c.key)
		t.Finished.Merge(cmd.context)
		t.Finished.Epoch = cmd.configuration.Epoch
		t.Finished.Vector = slices.DeleteFunc(t.Finished.Vector, func(dot causal.Dot) bool { return cmd.configuration.Log(dot.Replica) == nil })
	}
	cmd.appendWrites()
	cmd.submit(callResult{status: wire.StatusFound})
}
