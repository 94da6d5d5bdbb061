package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A record must stay for as long as its write can be retried, so a node keeps within its budget by rejecting writes
// that need another one (§23). The shell sets the budget, and reports its use in Input.Records.

// RecordPressure is the extent to which a node's idempotency records have used their budget.
type RecordPressure uint8

// The levels of RecordPressure, in increasing order. Retries and replicated records are accepted at all of them.
const (
	RecordsFree  RecordPressure = iota
	RecordsShort                // the rest is for streams, and for transactions without an idempotency key
	RecordsFull                 // a write may only replace the record of its stream
)

// rejectionForBudget returns the response to c, whose step is about to be recorded, if the budget does not allow that.
// mustGoOn is set if the step changes a key without adding data, as a deletion or the renewal of a lease does.
func (ev *changeEvaluator) rejectionForBudget(c *call, mustGoOn bool, lookup func(key string) *store.Version) (r callResult, rejected bool) {
	step := c.step
	if ev.records == RecordsFree || mustGoOn {
		return r, false
	}
	hasID := step.ID != hidden.ID{} || step.Proposal.Digest != hidden.Digest{}
	record, _ := findStreamRecord(step.Call, c.slot, lookup)
	isBarrier := step.Call.Exists() && step.Change.Action == wire.Check // of a snapshot, which must work at a full node
	if record.Number != 0 || isBarrier || ev.records == RecordsShort && (step.Call.Exists() || !hasID) {
		return r, false
	}
	return callResult{status: wire.StatusFull, reason: coordinator.OverBudget + ev.config.Address +
		"; nothing was written. Retry once some have expired, or give the nodes of the shard more memory"}, true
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
