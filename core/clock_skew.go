package core

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// The timestamp of a write and the expiry of a key cannot be undone, so a node does not trust its own wall clock
// alone. If its clock disagrees with the majority of the members, it uses their time. It follows a jump of its clock
// only after they confirm it (§17).

const (
	// maxClockSkew is the difference between two clocks at which one of them counts as wrong.
	maxClockSkew = 10 * time.Second
	// heartbeatsPerNotice is the number of heartbeat intervals between the messages in which a node reports its clock,
	// in normal operation.
	heartbeatsPerNotice = 16
	// maxDurationMillis is the longest time.Duration in milliseconds, about 292 years.
	maxDurationMillis = int64(math.MaxInt64 / time.Millisecond)
)

// clockTracker tracks the wall clocks of the members. Each wall clock is stored as an offset in milliseconds from the
// local monotonic clock, which never jumps.
type clockTracker struct {
	*replicaState
	local         int64 // offset of this node's wall clock
	agreed        int64 // offset in use: the median, or the lower of the two middle values
	begun         bool
	confirmed     bool          // no reachable member contradicts agreed
	compared      bool          // the clock of another member has counted
	unconfirmedAt time.Duration // when confirmed became false, the local clock last jumped, or a pause ended before confirmation
	waitUntil     time.Duration // writes wait for confirmation until then
	reported      bool          // the wrong local clock has been logged
	next          time.Duration // when the next notices are due
	peerStartedAt time.Duration // when a new process of another member was last noticed
	spare         []int64

	leadBy       view.IncarnationID // author of the write that pushed the hybrid clock far ahead
	leadReported bool
}

// clocksDisagree reports whether two clock readings, in milliseconds, differ by maxClockSkew or more.
func clocksDisagree(a, b int64) bool { return max(a-b, b-a) >= maxClockSkew.Milliseconds() }

// updateWallTime sets the wall time for this Step from a reading of the local clock. It follows the local clock as long
// as that does not jump. A jump must be confirmed by other members, unless none of them can do so.
func (c *clockTracker) updateWallTime(wall int64) {
	before := c.local
	c.local = wall - c.mono.Milliseconds()
	if !c.begun || c.isLocalClockWrong() && !c.canPeersCheckClock() {
		c.agreed, c.begun = c.local, true
	}
	c.useLocalClockIfClose()
	if c.isLocalClockWrong() && clocksDisagree(c.local, before) {
		c.unconfirmedAt, c.next, c.nextHeartbeat = c.mono, c.mono, c.mono // the clock has just jumped: check with the others now
	}
}

// useLocalClockIfClose goes back to using the local wall clock if it is close to the time agreed with the other
// members, and updates the wall time of this Step.
func (c *clockTracker) useLocalClockIfClose() {
	if !clocksDisagree(c.local, c.agreed) {
		c.agreed = c.local
	}
	c.wall = c.agreed + c.mono.Milliseconds()
}

// isLocalClockWrong reports whether this node uses the time agreed with other members instead of its own wall clock.
func (c *clockTracker) isLocalClockWrong() bool { return c.agreed != c.local }

// canPeersCheckClock reports whether the clock of any other member is known, or is still to be learned from a member that
// is up. On a slow link, that can take long.
func (c *clockTracker) canPeersCheckClock() bool {
	return c.configuration != nil && slices.ContainsFunc(c.others, func(i int) bool { return c.peers[i].wallKnown || c.detector.Up(i) })
}

// requireClockConfirmation schedules a request for the wall-clock time of the other members, and distrusts the local
// wall clock until they respond.
func (c *clockTracker) requireClockConfirmation() {
	c.confirmed, c.unconfirmedAt, c.next = len(c.configuration.Members) == 1, c.mono, c.mono
	c.waitUntil = c.mono + c.config.HeartbeatInterval
}

// noteResumed restarts the wait for the members' clocks after a pause, during which this node could not hear them.
func (c *clockTracker) noteResumed() {
	if !c.confirmed {
		c.unconfirmedAt = c.mono
	}
}

// isTrusted reports whether the wall time may expire keys and date commands. A node that has given up waiting for other
// clocks uses its own only while no member is up.
func (c *clockTracker) isTrusted() bool {
	return c.confirmed && (c.compared || c.configuration == nil || !slices.ContainsFunc(c.others, c.detector.Up))
}

// agreeOnMedianTime sets the agreed time to the median of the wall clocks of the members that are up, or that still
// support it.
func (c *clockTracker) agreeOnMedianTime() {
	known, absent := append(c.spare[:0], c.local), 0
	hasWitness := false
	for _, i := range c.others {
		// Until confirmation, silence cancels no clock that has arrived. After a pause of this node, all members look down.
		counts := c.detector.Up(i) || !c.confirmed
		switch p := &c.peers[i]; {
		case counts && p.wallKnown:
			known = append(known, p.clock)
			c.compared, hasWitness = true, true
		case counts:
			absent++
		case c.stillSupportsAgreedTime(i):
			known = append(known, p.clock)
		}
	}
	c.spare = known
	if c.confirmed && !hasWitness {
		return // the notice came from a member that is down, and the local clock cannot confirm its own jump
	}
	if others := known[1:]; !c.confirmed && len(others) > 0 { // prefer the earlier time: timestamps cannot be taken back
		slices.Sort(others)
		c.agreed = min(c.agreed, others[(len(others)-1)/2])
		c.useLocalClockIfClose()
	}
	slices.Sort(known)
	earlier, later := known[(len(known)-1)/2], known[len(known)/2]
	if open := absent >= len(known) || absent > 0 && clocksDisagree(earlier, later); open && c.mono-c.unconfirmedAt < c.config.SuspectAfter {
		return // wait at most SuspectAfter: the others' notices may never arrive in time
	}
	c.confirmed, c.agreed = true, earlier
	c.useLocalClockIfClose()
}

// stillSupportsAgreedTime reports whether the last clock of a member that is down counts for the agreed time. Its silence
// must not let one wrong clock tie with a right one. A process that has started since cannot know that clock, so then it
// counts nowhere, and the members arrive at the same time.
func (c *clockTracker) stillSupportsAgreedTime(member int) bool {
	p := &c.peers[member]
	return p.wallKnown && !clocksDisagree(p.clock, c.agreed) && c.detector.LastHeard(member) >= c.peerStartedAt
}

// notePeerStarted records that another member runs a new process.
func (c *clockTracker) notePeerStarted() { c.peerStartedAt = c.mono }

// scheduleClockReports reports whether this node should send its clock to the other members now, and if so schedules
// the next time. doubtful is true if the local clock is wrong or unconfirmed.
func (c *clockTracker) scheduleClockReports() (due, doubtful bool) {
	if !c.confirmed {
		c.agreeOnMedianTime()
	}
	c.alarmIfLocalClockWrong()
	if c.mono < c.next && !c.stopping && c.isTrusted() {
		return false, false
	}
	c.next = c.mono
	if doubtful = !c.isTrusted() || c.isLocalClockWrong(); !doubtful {
		c.next += heartbeatsPerNotice * c.config.HeartbeatInterval
	}
	return true, doubtful
}

// hastenReports makes the heartbeats and the reports of the clock due at once.
func (c *clockTracker) hastenReports() { c.next, c.nextHeartbeat = c.mono, c.mono }

// alarmIfLocalClockWrong raises an alarm, once, when the local clock is wrong.
func (c *clockTracker) alarmIfLocalClockWrong() {
	wasReported := c.reported
	if c.reported = c.isLocalClockWrong(); !c.reported || wasReported {
		return
	}
	off, which := time.Duration(c.local-c.agreed)*time.Millisecond, "ahead of"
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
	return time.Duration(min(max(c.local-c.agreed, -maxDurationMillis), maxDurationMillis)) * time.Millisecond
}

// confirmedWallTime returns the wall time of this Step, or zero until other members have confirmed it.
func (c *clockTracker) confirmedWallTime() int64 {
	if !c.isTrusted() {
		return 0
	}
	return c.wall
}

// timeForExpiry returns the time that decides whether a key has expired. It does not follow write timestamps that are
// far ahead of the wall clock, nor a wall clock that other members have not confirmed.
func (c *clockTracker) timeForExpiry() hlc.Time {
	if !c.isTrusted() {
		return min(hlc.At(c.wall), c.clock.Highest())
	}
	return max(hlc.At(c.wall), min(hlc.At(c.wall+maxClockLead.Milliseconds()), c.clock.Highest()))
}

// maxClockLead is how far a write's timestamp may be ahead of the wall clock before the node raises an alarm.
const maxClockLead = time.Minute

// hybridClockLead returns how far the hybrid clock is ahead of the wall clock, or zero if it is not ahead.
func (c *clockTracker) hybridClockLead() time.Duration {
	return time.Duration(min(max(0, c.clock.Highest().Millis()-c.wall), maxDurationMillis)) * time.Millisecond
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
	if c.clock.Observe(t); before < maxClockLead && c.hybridClockLead() >= maxClockLead {
		c.leadBy = author
	}
}

// alarmIfHybridClockAhead raises an alarm, once, when the hybrid clock is far ahead of the wall clock.
func (c *clockTracker) alarmIfHybridClockAhead() {
	lead := c.hybridClockLead()
	if wasReported := c.leadReported; lead < maxClockLead || wasReported {
		c.leadReported = wasReported && lead >= maxClockLead/2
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
