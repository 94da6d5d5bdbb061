package apply

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A slot keeps only the record of the latest call of each idempotency stream. It replays that call, and refuses copies of
// earlier ones. The record of a stream with an end outlasts the deadlines of all its requests. Deadlines and records
// expire by the same time, which never goes back, so a copy of a call either finds the record or is late (SPEC §23).

// findStreamRecord returns the record of the stream of call in a slot, and the version that holds it. Both are zero if
// there is none.
func findStreamRecord(call hidden.StreamCall, slot shard.Slot, lookup Lookup) (hidden.StreamRecord, *store.Version) {
	if !call.Exists() {
		return hidden.StreamRecord{}, nil
	}
	v := lookup(call.RecordKey(slot))
	return hidden.StreamRecordOf(v), v
}

// streamRecord is findStreamRecord in the slot of the request.
func (e *evaluation) streamRecord(call hidden.StreamCall) (hidden.StreamRecord, *store.Version) {
	return findStreamRecord(call, e.request.Slot, e.lookup)
}

// isLate reports whether the step can be neither executed any more, nor replayed from the latest record of its stream.
func (e *evaluation) isLate(latest *hidden.StreamRecord) bool {
	switch {
	case e.step.Deadline == 0:
		return false
	case latest.IsReleased() && latest.Number >= e.step.Call.Number:
		return true
	case latest.Number == e.step.Call.Number:
		return false
	}
	return e.in.Times.Passed.Millis() >= e.step.Deadline
}

// keepOnStream replaces the record of a stream.
func (e *evaluation) keepOnStream(call hidden.StreamCall, next hidden.StreamRecord, account store.Account) {
	ttl := TTLOf(e.in.Limits.BriefWindow)
	if call.End != 0 {
		ttl = min(ttl, e.ttlUntil(call.End))
		next.Earlier = e.earlierCalls(call)
	}
	e.keepRecord(call.RecordKey(e.request.Slot), next.Encode(), ttl, account)
}

// recordLastsUntilEnd reports whether the step's record lasts until the end of its stream, whatever the time is.
func (e *evaluation) recordLastsUntilEnd() bool {
	end := e.step.Call.End
	return end != 0 && e.ttlUntil(end) <= TTLOf(e.in.Limits.BriefWindow)
}

// earlierCalls returns hidden.StreamRecord.Earlier for the record of call.
func (e *evaluation) earlierCalls(call hidden.StreamCall) uint64 {
	isOtherCall := func(open store.Version) bool {
		other := hidden.StreamCallOfDecision(open.Key)
		return other.Stream == call.Stream && other.Number != call.Number
	}
	latest, _ := e.streamRecord(call)
	if latest.Number == 0 || slices.ContainsFunc(e.table(e.request.Slot).Open, isOtherCall) {
		return 0
	}
	return latest.Checksum()
}

// releaseStreams replaces the records of streams with ones that expire at the deadline of the step. It skips a record
// that may stand for a call of another process, which could still be retried.
func (e *evaluation) releaseStreams() {
	ttl := e.ttlUntil(e.step.Deadline)
	for _, r := range e.step.Releases {
		call := hidden.StreamCallOf(r.ID)
		if call.End == 0 || !e.view.Log.Slots().Has(r.Slot) {
			continue
		}
		latest, v := findStreamRecord(call, r.Slot, e.lookup)
		isOwn := latest.Number == call.Number && latest.Checksum() == r.Checksum
		if isOwn && v.Expires() > afterSeconds(e.time, ttl) {
			released := hidden.StreamRecord{Number: call.Number + 1}
			e.keepRecord(v.Key, released.Encode(), ttl, v.Metadata().Account)
		}
	}
	e.stamp()
	e.respond(Reply{Status: wire.StatusFound})
}
