package core

import (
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

// recordPressureFor returns the pressure on the records of the client of c.
func (e *nodeEnv) recordPressureFor(c *call) RecordPressure {
	if c.step != nil && c.step.Account == e.overShare.Account {
		return max(e.records, e.overShare.Level)
	}
	return e.records
}

// resultForFullBudget rejects the write c, for whose record the budget has no room.
func (e *nodeEnv) resultForFullBudget(c *call) callResult {
	whose := ""
	if e.recordPressureFor(c) > e.records {
		whose = " for this client"
	}
	reason := "Idempotency records have used up their share of the memory of " + e.config.Address + whose +
		"; nothing was written. Retry once some have expired, or give the nodes of the shard more memory"
	return callResult{status: wire.StatusFull, reason: reason}
}
