package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
)

// An expiry cannot be undone, so a node does not trust its own wall clock. It derives bounds on the time from a majority
// of the clocks, and advances them by its monotonic clock while it hears no majority (§17).

const (
	// maxClockSkew is the error at which a node reports its clock as wrong, and stops using it for timestamps.
	maxClockSkew = 10 * time.Second
	// clockSlack is the difference, in milliseconds, up to which two times count as equal.
	clockSlack = 250
	// maxUncertainty is the width of the bounds at which a command can no longer start a time to live.
	maxUncertainty = time.Minute
	// driftPeriod is the time in which a monotonic clock may gain or lose a millisecond.
	driftPeriod = time.Second
	// heartbeatsPerNotice is the number of heartbeat intervals between the messages in which a node reports its clock,
	// in normal operation.
	heartbeatsPerNotice = 16
)

// clockTracker tracks the wall clocks of the members. Each wall clock is stored as an offset in milliseconds from the
// local monotonic clock, which never jumps.
type clockTracker struct {
	*replicaState
	local     int64         // offset of this node's wall clock
	announced int64         // local, when it last moved by more than clockSlack
	bounds    timeBounds    // on the time of the majority
	movedAt   time.Duration // when a majority last confirmed them
	inUse     int64         // offset for timestamps: local, unless that is wrong

	adoptedFrom view.IncarnationID // the member that the upper bound comes from, or zero
	adopted     timeBounds         // the range of that member's upper bound, given the delay of its notices

	pendingSince time.Duration // since when commands have waited in vain for a confirmation of the upper bound, or zero

	settled   bool          // the wait for the members' clocks has ended; this proves nothing about the time
	waitingAt time.Duration // when that wait began, or a pause during it ended
	waitUntil time.Duration // plain writes take part in that wait until then
	next      time.Duration // when the next notices are due
	readings  clockReadings // reused

	reported     bool               // the wrong local clock has been logged
	leadBy       view.IncarnationID // author of the write that pushed the hybrid clock far ahead
	leadReported bool
}

// clocksDisagree reports whether two clock readings, in milliseconds, differ by maxClockSkew or more.
func clocksDisagree(a, b int64) bool { return max(a-b, b-a) >= maxClockSkew.Milliseconds() }

// isWithinSlack reports whether two clock readings, in milliseconds, count as equal.
func isWithinSlack(a, b int64) bool { return max(a-b, b-a) <= clockSlack }

// updateWallTime sets the wall time for this Step from a reading of the local clock.
func (c *clockTracker) updateWallTime(wall int64) {
	c.local = wall - c.mono.Milliseconds()
	switch {
	case c.configuration == nil || len(c.others) == 0:
		c.announced = c.local
		c.bounds = exactly(c.local)
		c.movedAt = c.mono
	case !isWithinSlack(c.local, c.announced):
		if clocksDisagree(c.local, c.announced) {
			c.hastenReports()
		}
		if c.isSoleOwner() { // it may have been suspended, and no response to a barrier would show that
			c.raiseUpperBound(wall)
		}
		c.announced = c.local
		for _, i := range c.others {
			c.peers[i].beginJumpNotices()
		}
		c.next = c.mono
		c.compareClocks()
	}
	c.chooseWallTime()
}

// beginComparison must be called when the node has its first configuration. All that it knows about the time is that its
// last expiry has passed.
func (c *clockTracker) beginComparison() {
	c.local = c.wall - c.mono.Milliseconds()
	c.inUse = c.local
	c.announced = c.local
	c.bounds = timeBounds{earliest: min(c.wall, c.reached) - c.mono.Milliseconds(), latest: unbounded}
	c.movedAt = c.mono
	c.waitingAt = c.mono
	c.waitUntil = c.mono + c.config.HeartbeatInterval
	c.next = c.mono
	c.compareClocks()
}

// noteResumed restarts the wait for the members' clocks after a pause, during which this node could not hear them.
func (c *clockTracker) noteResumed() {
	if !c.settled {
		c.waitingAt = c.mono
	}
}

// compareClocks moves the bounds into those that the members' clocks give. A quorum of one shard is not enough, since it
// may be a minority of the members.
func (c *clockTracker) compareClocks() {
	agreed, ok := c.readClocks().majority(len(c.otherHosts) + 1)
	if !c.settled {
		agree := ok && !clocksDisagree(agreed.earliest, agreed.latest)
		c.settled = agree || !slices.ContainsFunc(c.otherHosts, c.isClockUnknown) || c.mono-c.waitingAt >= c.config.SuspectAfter
	}
	if ok {
		c.moveBoundsInto(agreed)
	}
	c.endPendingConfirmation()
	c.chooseWallTime()
}

// moveBoundsInto applies the range of a majority. It first widens the bounds by the possible drift of the monotonic
// clock, which would otherwise add up while the range is wide.
func (c *clockTracker) moveBoundsInto(majority timeBounds) {
	drift := int64(c.mono/driftPeriod - c.movedAt/driftPeriod)
	c.movedAt = c.mono
	c.adoptedFrom = 0
	c.bounds = timeBounds{c.bounds.earliest - drift, c.bounds.latest + drift}.within(majority)
}

func (c *clockTracker) isClockUnknown(member int) bool { return !c.peers[member].wallKnown }

func (c *clockTracker) isSoleOwner() bool {
	return c.servedShard != nil && len(c.servedShard.Serving) == 1
}

// readClocks returns the local clock and the known clocks of the other members. Once there are bounds, it omits the
// members that are down, whose clocks may have changed.
func (c *clockTracker) readClocks() *clockReadings {
	c.readings.reset()
	c.readings.add(exactly(c.local))
	for _, i := range c.otherHosts {
		if !c.isClockUnknown(i) && (!c.bounds.isBounded() || c.detector.Up(i)) {
			c.readings.add(c.readingOf(i))
		}
	}
	return &c.readings
}

// readingOf returns the last reading of a member's clock, or the local clock if rounding and a short delay of the notice
// explain the difference.
func (c *clockTracker) readingOf(member int) timeBounds {
	reading := c.peers[member].clock
	containsLocal := reading.earliest-1 <= c.local && c.local <= reading.latest
	if containsLocal && reading.width() <= c.config.RetryInterval.Milliseconds() {
		return exactly(c.local)
	}
	return reading
}

// chooseWallTime sets the wall time for the timestamps of this Step. If the local clock is in doubt, it prefers an
// earlier time, since a timestamp cannot be taken back.
func (c *clockTracker) chooseWallTime() {
	previous := c.inUse
	c.inUse = c.bounds.earliest
	if !c.bounds.isBounded() {
		slowest := slices.Min(c.readClocks().earliest)
		if slices.ContainsFunc(c.others, c.detector.Up) { // a jump ahead waits for their clocks
			slowest = min(slowest, previous)
		}
		c.inUse = max(c.inUse, slowest)
	}
	if !clocksDisagree(c.local, c.inUse) {
		c.inUse = c.local
	}
	c.setWallOffset(c.inUse)
}

// isLocalClockWrong reports whether this node uses the time of other members instead of its own wall clock.
func (c *clockTracker) isLocalClockWrong() bool { return c.inUse != c.local }

// localMillis returns the time of this node's wall clock, even if it is wrong.
func (c *clockTracker) localMillis() int64 { return c.local + c.mono.Milliseconds() }

// passedMillis returns the lower bound on the present time.
func (c *clockTracker) passedMillis() int64 { return c.bounds.earliest + c.mono.Milliseconds() }

// agreedMillis is like passedMillis, but returns the local time if that is about the same.
func (c *clockTracker) agreedMillis() int64 {
	if isWithinSlack(c.local, c.bounds.earliest) {
		return c.localMillis()
	}
	return c.passedMillis()
}

// adoptLowerBound takes over the result of a member's passedMillis, if the clocks leave room for it. The member may have
// heard a majority that this node has not.
func (c *clockTracker) adoptLowerBound(millis int64) {
	if millis > c.passedMillis()+clockSlack {
		c.bounds.earliest = c.bounds.clamp(millis - c.mono.Milliseconds())
	}
}

// upperMillis returns the upper bound on the present time, or zero if there is none.
func (c *clockTracker) upperMillis() int64 {
	if !c.bounds.isBounded() {
		return 0
	}
	return c.bounds.latest + c.mono.Milliseconds()
}

// adoptUpperBound takes over the result of a member's upperMillis, from at most age milliseconds ago, if this node has no
// upper bound. A shard that is cut off from most members thus keeps the time while its nodes restart one by one. A
// later local time is kept, since the member may have been suspended. A faster notice of that member tightens the bound,
// unless it contradicts the earlier ones: the member may have been suspended in between.
func (c *clockTracker) adoptUpperBound(from view.IncarnationID, millis, age int64) {
	hasOtherBound := c.bounds.isBounded() && c.adoptedFrom != from
	if millis == 0 || hasOtherBound {
		return
	}
	offset := millis - c.mono.Milliseconds()
	reading := timeBounds{offset, offset + age}
	isConsistent := reading.latest+clockSlack >= c.adopted.earliest
	switch {
	case !c.bounds.isBounded():
		c.adoptedFrom = from
		c.adopted = reading
		c.movedAt = c.mono
	case isConsistent && age < c.adopted.width():
		c.adopted = reading.within(c.adopted)
	}
	c.bounds.latest = c.bounds.clamp(max(c.local, c.adopted.latest))
	c.chooseWallTime()
}

// raiseUpperBound corrects the bounds if the given time may have passed. The monotonic clock of this node may have stood
// still, as in a suspended virtual machine.
func (c *clockTracker) raiseUpperBound(millis int64) {
	if offset := millis - c.mono.Milliseconds(); offset > c.bounds.latest+clockSlack {
		c.bounds.latest = offset
		c.adoptedFrom = 0
		for _, i := range c.others {
			c.peers[i].forgetWallClock() // these readings are just as far behind
		}
		c.next = c.mono
	}
}

// latestMillis is like upperMillis, but returns the local time if there is no upper bound.
func (c *clockTracker) latestMillis() int64 {
	if c.bounds.isBounded() {
		return c.upperMillis()
	}
	return max(c.wall, c.localMillis())
}

// startMillis is like latestMillis, but returns the local time if that is slightly later. After the members' clocks have
// been corrected, their bounds may lag by clockSlack, and those of this node by as much again.
func (c *clockTracker) startMillis() int64 {
	if lag := c.local - c.bounds.latest; lag > 0 && lag <= 2*clockSlack {
		return c.localMillis()
	}
	return c.latestMillis()
}

// isTimeUnknown reports whether a minority of wrong clocks could make latestMillis too early. Of two members, one is no
// minority.
func (c *clockTracker) isTimeUnknown() bool {
	return !c.bounds.isBounded() && len(c.otherHosts) > 1
}

// dispute returns how far the clocks of a majority are apart if that is at least maxUncertainty, and otherwise zero.
func (c *clockTracker) dispute() time.Duration {
	if !c.settled || !c.bounds.isBounded() || c.bounds.width() < maxUncertainty.Milliseconds() {
		return 0
	}
	return saturatedDuration(c.bounds.width())
}

// confirmedWallTime returns the wall time of this Step, or zero while no majority has bounded it.
func (c *clockTracker) confirmedWallTime() int64 {
	if !c.bounds.isBounded() {
		return 0
	}
	return c.wall
}

// scheduleClockReports reports whether this node should send its clock to the other members now, and if so schedules
// the next time. doubtful is true if it needs their clocks in return.
func (c *clockTracker) scheduleClockReports() (due, doubtful bool) {
	// While the clocks differ, any of them may have been corrected since its last reading.
	isUncertain := !isWithinSlack(c.local, c.bounds.earliest) || !isWithinSlack(c.local, c.bounds.latest)
	if !c.settled || isUncertain {
		c.compareClocks()
	}
	c.alarmIfLocalClockWrong()
	doubtful = !c.settled || c.isLocalClockWrong() || isUncertain && slices.ContainsFunc(c.others, c.detector.Up)
	if c.mono < c.next && !c.stopping && !doubtful {
		return false, false
	}
	c.next = c.mono
	if !doubtful {
		c.next += heartbeatsPerNotice * c.config.HeartbeatInterval
	}
	return true, doubtful
}

// needsDistantClocks reports whether this node's doubt is so large that it requests the clocks of all members at once.
// Otherwise a large cluster learns those of distant members in turn.
func (c *clockTracker) needsDistantClocks() bool {
	return !c.settled || c.isLocalClockWrong() || c.bounds.width() > c.config.RetryInterval.Milliseconds()
}

// hastenReports makes the heartbeats and the reports of the clock due at once.
func (c *clockTracker) hastenReports() {
	c.next = c.mono
	c.hastenHeartbeat()
}
