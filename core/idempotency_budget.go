package core

import (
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

// AccountPressure is the RecordPressure for a client that has used up its share of the budget.
type AccountPressure struct {
	Account store.Account
	Level   RecordPressure
}

// RecordBytesOf returns the part of Stats.Records that belongs to an account.
func (m *Machine) RecordBytesOf(account store.Account) store.RecordBytes {
	return m.store.RecordBytesOf(account)
}

// accountNotes returns the metadata of a record that belongs to an account.
func accountNotes(account store.Account) []byte { return store.Metadata{Account: account}.Encode() }

// rejectionForBudget returns the response to c, whose step is about to be recorded, if the budget does not allow that.
// mustGoOn is set if the step changes a key without adding data, as a deletion or the renewal of a lease does.
func (ev *changeEvaluator) rejectionForBudget(c *call, mustGoOn bool, lookup func(key string) *store.Version) (r callResult, rejected bool) {
	step := c.step
	level := ev.records
	whose := ""
	if step.Account == ev.overShare.Account && ev.overShare.Level > level {
		level = ev.overShare.Level
		whose = " for this client"
	}
	if level == RecordsFree || mustGoOn {
		return r, false
	}
	hasID := step.ID != hidden.ID{} || step.Proposal.Digest != hidden.Digest{}
	record, _ := findStreamRecord(step.Call, c.slot, lookup)
	isBarrier := step.Call.Exists() && step.Change.Action == wire.Check // of a snapshot, which must work at a full node
	if record.Number != 0 || isBarrier || level == RecordsShort && (step.Call.Exists() || !hasID) {
		return r, false
	}
	return callResult{status: wire.StatusFull, overBudget: true, reason: coordinator.OverBudget + ev.config.Address + whose +
		"; nothing was written. Retry once some have expired, or give the nodes of the shard more memory"}, true
}
