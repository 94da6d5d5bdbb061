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

// The time of a write, and the end of a key that expires, cannot be taken back. So no node goes by its own clock alone: if that is
// far from those of most members it goes by theirs, and it does not follow a jump before they confirm it.

const (
	// maxClockSkew is by how much clocks may differ before one of them is wrong.
	maxClockSkew = 10 * time.Second
	// noticeEvery is how many heartbeat intervals lie between two notices to the others, when all is well.
	noticeEvery = 16
)

// clocks is what a node knows of the wall clocks of the members. They are told by what is to be added to its monotonic
// clock, in milliseconds: that one does not jump.
type clocks struct {
	*replicaState
	local         int64 // the wall clock of this node
	agreed        int64 // what it goes by: where half of the clocks say one thing and half another, the earlier one
	begun         bool
	confirmed     bool          // nobody who could has anything against this time
	unconfirmedAt time.Duration // since when it is not sure, or the own clock jumped last
	waitUntil     time.Duration // until when writes wait for it to be sure
	reported      bool          // the operator knows that the own clock is wrong
	next          time.Duration // when the others get the next notice
	spare         []int64

	leadBy       view.LifeID // whose write brought the hybrid clock far ahead
	leadReported bool
}

func skewed(a, b int64) bool { return max(a-b, b-a) >= maxClockSkew.Milliseconds() }

// read sets the time that this Step goes by. The own clock is followed as long as it runs evenly; others have to confirm a
// jump, if there are any who can.
func (c *clocks) read(wall int64) {
	before := c.local
	c.local = wall - c.mono.Milliseconds()
	if !c.begun || c.isWrong() && !c.othersAreKnown() {
		c.agreed, c.begun = c.local, true
	}
	c.follow()
	if c.isWrong() && skewed(c.local, before) {
		c.unconfirmedAt, c.next, c.nextHeartbeat = c.mono, c.mono, c.mono // it has just jumped: others know how that is to be taken
	}
}

// follow has the time be that of the own clock, where it is near it, from now on.
func (c *clocks) follow() {
	if !skewed(c.local, c.agreed) {
		c.agreed = c.local
	}
	c.wall = c.agreed + c.mono.Milliseconds()
}

// isWrong tells whether the own clock is not gone by.
func (c *clocks) isWrong() bool { return c.agreed != c.local }

// othersAreKnown tells whether another member has told its time.
func (c *clocks) othersAreKnown() bool {
	return c.configuration != nil && slices.ContainsFunc(c.peers, func(p peer) bool { return p.clockKnown })
}

// requireConfirmation has this node ask the others for the time, and not be sure of its own until they have answered.
func (c *clocks) requireConfirmation() {
	c.confirmed, c.unconfirmedAt, c.next = len(c.configuration.Members) == 1, c.mono, c.mono
	c.waitUntil = c.mono + c.config.HeartbeatInterval
}

// compare finds the time of most members that are up.
func (c *clocks) compare() {
	known, absent := append(c.spare[:0], c.local), 0
	for _, i := range c.others {
		switch p := &c.peers[i]; {
		case !c.detector.Up(i):
		case p.clockKnown:
			known = append(known, p.clock)
		default:
			absent++
		}
	}
	c.spare = known
	if others := known[1:]; !c.confirmed && len(others) > 0 { // too early a time can be mended, too late a one cannot
		slices.Sort(others)
		c.agreed = min(c.agreed, others[(len(others)-1)/2])
		c.follow()
	}
	slices.Sort(known)
	earlier, later := known[(len(known)-1)/2], known[len(known)/2]
	if open := absent >= len(known) || absent > 0 && skewed(earlier, later); open && c.mono-c.unconfirmedAt < c.config.SuspectAfter {
		return // later it is decided without them: they may run an earlier release, which tells no time
	}
	c.confirmed, c.agreed = true, earlier
	c.follow()
}

// noticesDue tells whether the others get a notice now, and whether the time here is in doubt.
func (c *clocks) noticesDue() (due, doubtful bool) {
	if !c.confirmed {
		c.compare()
	}
	c.reportOwn()
	if c.mono < c.next && !c.stopping {
		return false, false
	}
	c.next = c.mono
	if doubtful = !c.confirmed || c.isWrong(); !doubtful {
		c.next += noticeEvery * c.config.HeartbeatInterval
	}
	return true, doubtful
}

// reportOwn tells the operator, once, that the clock of this node is wrong.
func (c *clocks) reportOwn() {
	wasReported := c.reported
	if c.reported = c.isWrong(); !c.reported || wasReported {
		return
	}
	off, which := time.Duration(c.local-c.agreed)*time.Millisecond, "ahead of"
	if off < 0 {
		off, which = -off, "behind"
	}
	c.probe(ProbeClockOff)
	c.alarm("The clock of %s is %v %s those of other nodes. Set it right; until then the store goes by what most nodes say",
		c.identity.Address, formatDuration(off), which)
}

// now is the time that keys expire by. Writes that are dated far ahead say nothing of it, nor does a clock that others have not confirmed.
func (c *clocks) now() hlc.Time {
	if !c.confirmed {
		return min(hlc.At(c.wall), c.clock.Highest())
	}
	return max(hlc.At(c.wall), min(hlc.At(c.wall+maxClockLead.Milliseconds()), c.clock.Highest()))
}

// maxClockLead is by how much a write may be ahead of the clock of a node before the operator is told.
const maxClockLead = time.Minute

func (c *clocks) lead() time.Duration {
	const most = int64(math.MaxInt64 / time.Millisecond) // some 292 years
	return time.Duration(min(max(0, c.clock.Highest().Millis()-c.wall), most)) * time.Millisecond
}

// observe takes notice of the time of a write of a sibling, and of who made it if that is far ahead.
func (c *clocks) observe(v *store.Version) {
	before := c.lead()
	c.clock.Observe(v.Known())
	if a := c.configuration.Assignment(v.Dot.Replica); a != nil && before < maxClockLead && c.lead() >= maxClockLead {
		c.leadBy = a.Life
	}
}

// reportLead tells the operator, once, that writes have come that are far ahead of the clock here.
func (c *clocks) reportLead() {
	lead := c.lead()
	if wasReported := c.leadReported; lead < maxClockLead || wasReported {
		c.leadReported = wasReported && lead >= maxClockLead/2
		return
	}
	c.leadReported = true
	whose := ""
	if i := c.configuration.MemberOf(c.leadBy); i >= 0 {
		whose = " of " + c.addressOf(i)
	}
	c.alarm("The newest write%s is %v ahead of the clock of %s: one of the clocks is wrong, or was. Set it right. All later writes are "+
		"dated after that one; a write that is made where it has not arrived yet loses against it",
		whose, formatDuration(lead), c.identity.Address)
}

// formatDuration is a duration for people: 1m30s, 10950 days.
func formatDuration(d time.Duration) string {
	const day = 24 * time.Hour
	if d >= 2*day {
		return fmt.Sprintf("%d days", d/day)
	}
	return d.Round(time.Second).String()
}
