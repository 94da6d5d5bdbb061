package core

import (
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A slot keeps only the record of the latest call of each idempotency stream (§23). It replays that call, and
// rejects copies of earlier ones. Until the cluster's minimum release is 0.6.0, a call on a stream is recorded under
// its ID like any other, so a replica looks there first.

const superseded = "A later call has used the stream of this idempotency key, so this request is a late copy" + nothingWritten

// hasStreams reports whether the cluster keeps the records of streams.
func (pl *placement) hasStreams() bool {
	return pl.configuration != nil && pl.configuration.MinRelease >= release.V060
}

// spansUpgrade reports whether only one of this node and the coordinator of a step knows that the cluster has streams.
// The step must then not be executed if it has a generated idempotency key, since it could miss its record.
func (pl *placement) spansUpgrade(step *hidden.Step) bool {
	return (step.Brief || step.Proposal.Brief) && step.KnowsStreams != pl.hasStreams()
}

// resultForOutdated rejects a request that its coordinator should send again, with a time after t.
func resultForOutdated(t hlc.Time) callResult {
	return callResult{status: wire.StatusBusy, clock: t, reason: "The write was delayed for too long" + nothingWritten}
}

// streamRecordVersion returns the version that stores a stream's record at the time t. It has the same time to live for
// all kinds of writes, because it also stands for the records that it replaces.
func (e *nodeEnv) streamRecordVersion(call hidden.StreamCall, slot shard.Slot, t hlc.Time, record hidden.StreamRecord) store.Version {
	ttl := secondsOf(e.recordWindow(true))
	if call.End != 0 {
		ttl = min(ttl, ttlUntil(t, call.End))
	}
	return store.Version{Key: call.RecordKey(slot), Value: record.Encode(), TTL: ttl}
}

// findStreamRecord returns the record of the stream of call in a slot, and the version that holds it. Both are zero if
// there is none.
func findStreamRecord(call hidden.StreamCall, slot shard.Slot, lookup func(key string) *store.Version) (hidden.StreamRecord, *store.Version) {
	if !call.Exists() {
		return hidden.StreamRecord{}, nil
	}
	v := lookup(call.RecordKey(slot))
	return hidden.StreamRecordOf(v), v
}

// findStreamDecision returns a version with the decision that has the given key, if that is the record of a stream.
// Otherwise it returns nil.
func findStreamDecision(key string, lookup func(key string) *store.Version) *store.Version {
	call := hidden.StreamCallOfDecision(key)
	record, v := findStreamRecord(call, shard.SlotOf(key), lookup)
	if !record.IsTransaction || record.Number != call.Number {
		return nil
	}
	decision := *v
	decision.Value = record.Result
	return &decision
}

// streamConflict returns why the record of a stream rules out a call, or "" if the call is new or has that record.
func streamConflict(record hidden.StreamRecord, call hidden.StreamCall, isTransaction bool) string {
	switch {
	case record.Number > call.Number:
		return superseded
	case call.Exists() && record.Number == call.Number && record.IsTransaction != isTransaction:
		return reused
	}
	return ""
}
