package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// replayReceipt responds to a command whose idempotency key has been used, and reports whether it has.
func (cmd *command) replayReceipt() bool {
	c := cmd.call
	if mayHaveOwnRecord(c.step) {
		key := hidden.ReceiptKey(c.slot, recordID(c.step, cmd.lookup))
		if d, _ := cmd.findDecision(hidden.KeyOfKind(store.KindDecision, key)); d.Verdict != hidden.Undecided {
			cmd.submit(callResult{status: wire.StatusReused, reason: reused})
			return true
		}
	}
	r, found := cmd.resultFromReceipt(c, cmd.lookup(c.key), cmd.lookup)
	if found {
		cmd.needsEntry = r.dot.Replica != cmd.firstDot().Replica // a write with w=1 may be on this node alone
		cmd.submit(r)
	}
	return found
}

// rejectIfOutdated rejects a command with an idempotency key if it was sent so long ago that the record of an earlier
// execution may have expired, and reports whether it did. It also rejects a command whose coordinator did not know of
// an upgrade yet, because it would miss a record that names the client or a stream. A coordinator that is still waiting
// sends the command again, with the time from the response.
func (cmd *command) rejectIfOutdated() bool {
	step := cmd.call.step
	isRecent := step.Attempt.Time == 0 || cmd.time.Millis()-step.Attempt.Time.Millis() <= cmd.recordWindow(step.Brief).Milliseconds()/2
	if isRecent && step.Digest != (hidden.Digest{}) && !cmd.spansUpgrade(step) {
		return false
	}
	cmd.reject(resultForOutdated(cmd.time))
	return true
}

// rejectIfOverBudget rejects the command if rejectionForBudget does, and reports whether it did.
func (cmd *command) rejectIfOverBudget(mustGoOn bool) bool {
	r, rejected := cmd.rejectionForBudget(cmd.call, mustGoOn, cmd.lookup)
	if rejected {
		cmd.reject(r)
	}
	return rejected
}

// changesKeys reports whether a transaction with the outcome o writes any key.
func changesKeys(o *wire.Outcome) bool {
	return slices.ContainsFunc(o.Effects, func(e wire.Effect) bool { return isWriteStatus(e.Status) })
}

// mustDecide reports whether the transaction of the proposal d goes on despite the budget. While memory is short, its
// locks have shown that it adds no data.
func (cmd *command) mustDecide(d *hidden.Decision) bool {
	outcome, _ := wire.ReadOutcome(d.Outcome)
	writesValue := func(e wire.Effect) bool { return e.Status == wire.StatusCreated || e.Status == wire.StatusReplaced }
	return changesKeys(&outcome) && (cmd.memory != MemoryFree || !slices.ContainsFunc(outcome.Effects, writesValue))
}

// decisionKeyToReplay returns the key under which to look for an earlier verdict on the command's transaction, whose
// own decision has the key own.
func (cmd *command) decisionKeyToReplay(own string) string {
	step := cmd.call.step
	if step.Call.Exists() { // its first attempt may have come before the upgrade
		key := hidden.KeyOfKind(store.KindDecision, hidden.ReceiptKey(cmd.call.slot, step.ID))
		if d, _ := cmd.findDecision(key); d.Verdict != hidden.Undecided {
			return key
		}
	}
	sender := &step.Sender
	if id, found := earlierID(sender, cmd.lookup); found {
		return hidden.DecisionKey(sender.Home, id)
	}
	return own
}

// noteSender makes the command, which writes a record, list the name of its sender in the slot.
func (cmd *command) noteSender() {
	s := &cmd.call.step.Sender
	if s.Credential == 0 {
		return
	}
	current := cmd.lookup(s.NamesKey())
	// The next leader may not have a version that a plain write has made.
	next, needed := renewedNames(s, current, cmd.now, max(cmd.time, cmd.start), cmd.config.RepeatWindow)
	if needed || current.Dot.Replica != cmd.firstDot().Replica {
		cmd.writes = append(cmd.writes, commandWrite{Version: next})
	}
}

// transactionConflict is streamConflict for the transaction of the command.
func (cmd *command) transactionConflict() string {
	call := cmd.call.step.Call
	record, _ := findStreamRecord(call, cmd.call.slot, cmd.lookup)
	return streamConflict(record, call, true)
}

// confirmInheritedDecision makes the verdict or abort under key final, if release 0.4.0 has left it unconfirmed. The
// first entry of the log has collected these from all voters, so none can be superseded any more.
func (cmd *command) confirmInheritedDecision(key string) {
	v := cmd.lookup(key)
	if v == nil {
		return
	}
	d := hidden.DecisionOf(v.Value)
	if d.Final {
		return
	}
	v.Context.MergeInto(&cmd.context) // for a decision that has expired, this includes the removal of its intents
	if d.Final = true; !v.Deleted {
		cmd.writes = append(cmd.writes, commandWrite{Version: decisionVersion(key, &d, false, cmd.config.RepeatWindow)})
	}
}
