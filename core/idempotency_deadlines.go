package core

import (
	"math"
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The record of a stream with an end outlasts the deadlines of all its requests. Deadlines and records expire by the same
// time, which never goes back, so a copy of a call either finds the record or is late (§23).

const lateCall = "Outcome unknown: this request came after its deadline and wrote nothing, but an earlier copy may have taken effect"

// DeadlineTime returns the time from which clients count their deadlines, in Unix milliseconds. That is zero if they
// should use streams without an end. ok is false if this node knows too little, and leaves the answer to the others.
func (m *Machine) DeadlineTime() (millis int64, ok bool) {
	isUnknown := m.clocks.isTimeUnknown()
	switch {
	case m.configuration == nil || !m.clocks.settled:
		return 0, false
	case isUnknown && (m.servedShard == nil || !m.seesQuorumOf(m.servedShard)):
		return 0, false
	case m.expiresByTimestamps():
		return 0, true
	case !isUnknown && m.clocks.hybridClockLead() >= maxClockLead: // records expire late, so ended streams would pile up
		return 0, true
	}
	return m.evaluator.deadlineTime().Millis(), true
}

// deadlineTime returns the latest time that may be the present, so that no uncertainty shortens a deadline.
func (ev *changeEvaluator) deadlineTime() hlc.Time {
	return max(ev.expiry.now(), hlc.At(ev.expiry.clocks.latestMillis()))
}

// rejectionForDeadline returns the response to c if it can no longer be executed, and its stream has no record to replay.
func (ev *changeEvaluator) rejectionForDeadline(c *call, lookup func(key string) *store.Version) (r callResult, rejected bool) {
	step := c.step
	if step.Deadline == 0 {
		return r, false
	}
	record, _ := findStreamRecord(step.Call, c.slot, lookup)
	isReleased := record.IsReleased() && record.Number >= step.Call.Number
	hasPassed := ev.expiry.now().Millis() >= step.Deadline
	switch {
	case record.Number == step.Call.Number && !isReleased:
		return r, false
	case isReleased, hasPassed, ev.expiresByTimestamps(): // before its upgrade, a node has no time that it can rely on
		return callResult{status: wire.StatusLate, clock: ev.deadlineTime(), reason: lateCall}, true
	}
	return r, false
}

// rejectIfLate rejects the command if rejectionForDeadline does, and reports whether it did.
func (cmd *command) rejectIfLate() bool {
	r, rejected := cmd.rejectionForDeadline(cmd.call, cmd.lookup)
	if rejected {
		cmd.rejectKey(r)
	}
	return rejected
}

// recordLastsUntilEnd reports whether the record of the command lasts until the end of its stream, whatever the time is.
func (cmd *command) recordLastsUntilEnd() bool {
	end := cmd.call.step.Call.End
	return end != 0 && ttlUntil(cmd.time, end) <= secondsOf(cmd.recordWindow(true))
}

// ttlUntil returns the shortest time to live with which a version with the timestamp t lasts until deadline.
func ttlUntil(t hlc.Time, deadline int64) uint32 {
	seconds := (deadline - t.Millis() + 999) / 1000
	return uint32(min(max(1, seconds), math.MaxUint32))
}

// earlierCalls returns hidden.StreamRecord.Earlier for the record that the command writes for call.
func (cmd *command) earlierCalls(call hidden.StreamCall) uint64 {
	isOtherCall := func(open store.Version) bool {
		other := hidden.StreamCallOfDecision(open.Key)
		return other.Stream == call.Stream && other.Number != call.Number
	}
	if call.End == 0 {
		return 0
	}
	record, _ := findStreamRecord(call, cmd.call.slot, cmd.lookup)
	if record.Number == 0 || slices.ContainsFunc(cmd.table(cmd.call.slot).Open, isOtherCall) {
		return 0
	}
	return record.Checksum()
}

// releaseStreams replaces the records of streams with ones that expire at the deadline of the step. It skips a record
// that may stand for a call of another process, which could still be retried.
func (cmd *command) releaseStreams() {
	step := cmd.call.step
	ttl := ttlUntil(cmd.time, step.Deadline)
	for _, r := range step.Releases {
		call := hidden.StreamCallOf(r.ID)
		if call.End == 0 || !cmd.batch.Slots().Has(r.Slot) {
			continue
		}
		record, v := findStreamRecord(call, r.Slot, cmd.lookup)
		isOwn := record.Number == call.Number && record.Checksum() == r.Checksum
		if !isOwn || v.Expires() <= afterSeconds(cmd.time, ttl) {
			continue
		}
		released := hidden.StreamRecord{Number: call.Number + 1}
		next := store.Version{Key: call.RecordKey(r.Slot), Value: released.Encode(), TTL: ttl, Notes: accountNotes(v.Metadata().Account)}
		cmd.writes = append(cmd.writes, commandWrite{Version: next})
	}
	cmd.appendWrites()
	cmd.submit(callResult{status: wire.StatusFound})
}
