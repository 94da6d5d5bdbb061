package core

import (
	"fmt"
	"math"
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// expiryAfter returns the expiry time for a time to live that the command starts. Normally that counts from the
// timestamp. Otherwise the result is the end of a millisecond (see store.Metadata.Expires), and does not move with the
// commit of a transaction.
func (cmd *command) expiryAfter(ttl uint32) hlc.Time {
	if isWithinSlack(cmd.time.Millis(), cmd.start.Millis()) {
		return afterSeconds(cmd.time, ttl)
	}
	return hlc.EndOf(afterSeconds(cmd.start, ttl).Millis())
}

func afterSeconds(t hlc.Time, seconds uint32) hlc.Time { return t + hlc.At(int64(seconds)*1000) }

// extendRecord lengthens the time to live of v if it is an idempotency record and the timestamp may be too early. The
// record must also last for a window by the time of the coordinator, which decides how long to retry.
func (cmd *command) extendRecord(v *store.Version) {
	start := cmd.start
	if step := cmd.call.step; step != nil {
		start = max(start, step.Attempt.Time)
	}
	early := start.Millis() - cmd.time.Millis()
	if early > clockSlack && v.TTL != 0 && shard.IsSystemKey(v.Key) {
		v.TTL = uint32(min(int64(v.TTL)+(early+999)/1000, math.MaxUint32))
	}
}

// commitExpiry makes the result of the command wait until every later leader will find a key expired too. at is the
// key's expiry time.
func (cmd *command) commitExpiry(at hlc.Time) {
	if cmd.expiresByTimestamps() {
		cmd.needsEntry = cmd.needsEntry || at > cmd.batch.CommittedTime()
		return
	}
	cmd.call.after = cmd.expiry.reveal(at, &cmd.context)
	cmd.call.context.Reached = cmd.context.Reached
	cmd.needsEntry = cmd.needsEntry || at.Millis() > cmd.batch.CommittedReached()
}

// lacksTime reports whether the command cannot be dated, and then rejects it or lets it wait. Without an upper bound on
// the time, a key or a record could expire early. While the bounds are far apart, a key could outlive its time to live
// by as much.
func (cmd *command) lacksTime(changes ...wire.Change) bool {
	clocks, step := cmd.expiry.clocks, cmd.call.step
	hasTTL := slices.ContainsFunc(changes, func(c wire.Change) bool { return c.TTL != 0 })
	spansShards := cmd.call.takesLocks() || cmd.call.commitsAtHome()
	needsWindow := step != nil && step.ID != hidden.ID{} && !cmd.recordLastsUntilEnd()
	var reason string
	switch {
	case clocks.isTimeUnknown() && (hasTTL || spansShards || needsWindow):
		reason = "This write needs the time, but its shard has reached too few clocks since it started: start the missing nodes"
	case hasTTL && clocks.dispute() != 0:
		reason = fmt.Sprintf("A time to live needs a majority of the clocks to agree, but they differ by %s: synchronize them",
			formatDuration(clocks.dispute()))
	case hasTTL && clocks.isBoundAhead():
		status := cmd.confirmUpperBound()
		if status != boundUnconfirmed {
			return status == boundPending
		}
		reason = "A time to live needs a majority of the clocks to agree, but its shard reaches too few of them: start the missing nodes"
	default:
		return false
	}
	cmd.reject(cmd.call.rejection(wire.StatusNoMajority, reason))
	return true
}

// confirmUpperBound checks the upper bound against readings from after the command's arrival, and requests them if needed.
func (cmd *command) confirmUpperBound() boundStatus {
	c := cmd.call
	if c.clocksWantedAt == 0 {
		c.clocksWantedAt = cmd.mono
	}
	status := cmd.expiry.clocks.checkUpperBound(c.clocksWantedAt)
	if status == boundPending {
		cmd.expiry.clocks.notePendingConfirmation()
		cmd.expiry.notices.requestClocks(c.clocksWantedAt)
	}
	return status
}

// wouldDelayExpiries reports whether the command's timestamp is far ahead of both the present and an attempt of a
// transaction. The intents of that attempt may have times to live that would count from this timestamp.
func (cmd *command) wouldDelayExpiries(a *hidden.Attempt) bool {
	return cmd.time.Millis()-max(cmd.start, a.Time).Millis() >= maxClockSkew.Milliseconds()
}
