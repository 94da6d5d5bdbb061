package core

import "time"

// The upper bound on the time may come from a clock that has since been corrected. A time to live that starts there would
// be too long, although all clocks are right. So if the bound is ahead of the leader's own clock, a command needs a new
// reading of some clock that is as far ahead (§17).

// boundStatus determines whether a command may start a time to live at the upper bound.
type boundStatus uint8

const (
	boundConfirmed   boundStatus = iota
	boundPending                 // more readings will decide
	boundUnconfirmed             // only the members that are down could confirm or correct it
)

// isBoundAhead reports whether commands start times to live later than the local clock would.
func (c *clockTracker) isBoundAhead() bool {
	return c.bounds.isBounded() && c.bounds.latest > c.local+clockSlack
}

// checkUpperBound compares the upper bound with the clocks that have been read since the given time.
func (c *clockTracker) checkUpperBound(since time.Duration) boundStatus {
	if !c.isBoundAhead() {
		return boundConfirmed
	}
	awaitsReading := false
	for _, i := range c.otherHosts {
		if !c.hasReadingSince(i, since) {
			awaitsReading = awaitsReading || c.detector.Up(i)
		} else if c.detector.Up(i) && c.readingOf(i).latest+clockSlack >= c.bounds.latest {
			return boundConfirmed
		}
	}
	_, hasMajority := c.readClocks().majority(len(c.otherHosts) + 1)
	switch {
	case awaitsReading, hasMajority: // the next comparison moves the bound into the range of that majority
		return boundPending
	case c.bounds.width() <= clockSlack: // a majority has agreed on this time, and outvotes the remaining clocks
		return boundConfirmed
	case len(c.otherHosts) == 1: // one wrong clock is no minority
		return boundConfirmed
	}
	return boundUnconfirmed
}

// notePendingConfirmation records that a command waits for readings.
func (c *clockTracker) notePendingConfirmation() {
	if c.pendingSince == 0 {
		c.pendingSince = c.mono
	}
}

// endPendingConfirmation clears pendingSince once the readings arrive fast enough for a command.
func (c *clockTracker) endPendingConfirmation() {
	if c.pendingSince != 0 && c.checkUpperBound(max(c.pendingSince, c.mono-c.config.commandTimeout())) == boundConfirmed {
		c.pendingSince = 0
	}
}

// lacksConfirmation reports whether commands with a time to live fail, because the members that could confirm the upper
// bound are down or too slow.
func (c *clockTracker) lacksConfirmation() bool {
	isOverdue := c.pendingSince != 0 && c.mono-c.pendingSince >= c.config.commandTimeout()
	return isOverdue && c.isBoundAhead() || c.checkUpperBound(0) == boundUnconfirmed
}

func (c *clockTracker) hasReadingSince(member int, since time.Duration) bool {
	return !c.isClockUnknown(member) && c.peers[member].clockReadAt.Milliseconds() >= since.Milliseconds()
}

// requestClocks requests the clocks that have not been read since the given time. Only a repeated request goes to distant
// members, since a neighbor usually suffices.
func (nx *noticeExchange) requestClocks(since time.Duration) {
	overdue := nx.mono - nx.config.HeartbeatInterval/4
	for _, i := range nx.others {
		p := &nx.peers[i]
		isMissing := nx.detector.Up(i) && !nx.clocks.hasReadingSince(i, since)
		isInFlight := p.clockRequestedAt >= since && p.clockRequestedAt > overdue
		if isMissing && !isInFlight && (since <= overdue || !nx.isDistant(i)) {
			p.markClockRequested(nx.mono)
			nx.sendNotice(i, p.estimatePeerClockAt(nx.mono), true)
		}
	}
}
