package core

import (
	"fmt"
	"math"
	"time"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// maxDurationMillis is the longest time.Duration in milliseconds, about 292 years.
const maxDurationMillis = int64(math.MaxInt64 / time.Millisecond)

// saturatedDuration converts milliseconds to the nearest time.Duration.
func saturatedDuration(millis int64) time.Duration {
	return time.Duration(min(max(millis, -maxDurationMillis), maxDurationMillis)) * time.Millisecond
}

// alarmIfLocalClockWrong raises an alarm, once, when the local clock is wrong.
func (c *clockTracker) alarmIfLocalClockWrong() {
	wasReported := c.reported
	c.reported = c.isLocalClockWrong()
	if !c.reported || wasReported {
		return
	}
	off, which := time.Duration(c.local-c.inUse)*time.Millisecond, "ahead of"
	if off < 0 {
		off, which = -off, "behind"
	}
	c.probe(ProbeClockOff)
	c.alarm("The clock of %s is %v %s the clocks of other nodes. Correct it; until then, the cluster uses the time of the majority",
		c.identity.Address, formatDuration(off), which)
}

// reportedError returns how far the local clock is ahead of the agreed time, once that has raised an alarm.
func (c *clockTracker) reportedError() time.Duration {
	if !c.reported {
		return 0
	}
	return saturatedDuration(c.local - c.inUse)
}

// maxClockLead is how far a write's timestamp may be ahead of the wall clock before the node raises an alarm.
const maxClockLead = time.Minute

// hybridClockLead returns how far the hybrid clock is ahead of the wall clock, or zero if it is not ahead.
func (c *clockTracker) hybridClockLead() time.Duration {
	return saturatedDuration(max(0, c.clock.Highest().Millis()-c.wall))
}

// observeWriteTimestamp advances the hybrid clock past the timestamp of a replicated write. If that puts the clock far
// ahead of the wall clock, it remembers the write's author for the alarm.
func (c *clockTracker) observeWriteTimestamp(v *store.Version) {
	var author view.IncarnationID // unknown for a write of a shard's log
	if a := c.configuration.Assignment(v.Dot.Replica); a != nil {
		author = a.Life
	}
	c.observeTimestamp(v.ObservedTime(), author)
}

// observeTimestamp is like observeWriteTimestamp, for a timestamp that author has assigned.
func (c *clockTracker) observeTimestamp(t hlc.Time, author view.IncarnationID) {
	before := c.hybridClockLead()
	c.clock.Observe(t)
	if before < maxClockLead && c.hybridClockLead() >= maxClockLead {
		c.leadBy = author
	}
}

// alarmIfHybridClockAhead raises an alarm, once, when the hybrid clock is far ahead of the wall clock.
func (c *clockTracker) alarmIfHybridClockAhead() {
	lead := c.hybridClockLead()
	if lead < maxClockLead || c.leadReported {
		c.leadReported = c.leadReported && lead >= maxClockLead/2
		return
	}
	c.leadReported = true
	whose := ""
	if i := c.configuration.MemberOf(c.leadBy); i >= 0 {
		whose = " of " + c.addressOf(i)
	}
	c.alarm("The newest write%s is %v ahead of the clock of %s: one of the clocks is or was wrong. Check the clocks. Later writes get "+
		"even higher timestamps, but a write on a node that has not received that write yet will lose to it",
		whose, formatDuration(lead), c.identity.Address)
}

// formatDuration formats d for messages, such as "1m30s" or "10950 days".
func formatDuration(d time.Duration) string {
	const day = 24 * time.Hour
	if d >= 2*day {
		return fmt.Sprintf("%d days", d/day)
	}
	return d.Round(time.Second).String()
}
