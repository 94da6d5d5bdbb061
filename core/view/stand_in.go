package view

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// A stand-in is an incarnation that runs at the address of a member whose volume is missing (SPEC §12). It follows that
// member in Configuration.Members. The member keeps its assignments and votes, like any other that is down.

// StandIn is the log entry with which a node joins as the stand-in of the member at its address.
type StandIn struct {
	Address string
	Life    IncarnationID
	After   IncarnationID // the result of LatestAt; the entry is ignored if that has changed
}

// IsStandIn reports whether the member with the given index stands in for the one before it.
func (c *Configuration) IsStandIn(member int) bool {
	return member > 0 && member < len(c.Members) && c.Members[member].Address == c.Members[member-1].Address
}

// HasStandIn reports whether the member with the given index has a stand-in, which then has the next index.
func (c *Configuration) HasStandIn(member int) bool { return c.IsStandIn(member + 1) }

// LatestAt returns the stand-in at an address, or else the incarnation of the member there, or zero.
func (c *Configuration) LatestAt(address string) IncarnationID {
	switch i := c.MemberAt(address); {
	case i < 0:
		return 0
	case c.HasStandIn(i):
		return c.Members[i+1].Life
	default:
		return c.Members[i].Life
	}
}

func (e StandIn) apply(c *pendingConfig) Outcome {
	isNew := e.Life != 0 && !c.HasEnded(e.Life) && c.MemberOf(e.Life) < 0
	if !isNew || e.After == 0 || e.After != c.LatestAt(e.Address) || !c.Enables(release.StandIns) {
		return Outcome{}
	}
	i := c.MemberAt(e.Address)
	c.expelStandInOf(i)
	standIn := Member{Address: e.Address, Location: c.Members[i].Location, Life: e.Life, Joined: c.index}
	c.Members = slices.Insert(c.Members, i+1, standIn)
	c.startEpoch()
	return Outcome{Result: Done}
}

func (c *pendingConfig) expelStandInOf(member int) {
	if c.HasStandIn(member) {
		c.expelMember(member + 1)
	}
}

// promoteStandInOf replaces a member's incarnation with its stand-in, which keeps the writes that it holds.
func (c *pendingConfig) promoteStandInOf(member int) {
	standIn := c.Members[member+1]
	c.Members = slices.Delete(c.Members, member+1, member+2)
	m := &c.Members[member]
	c.replaceIncarnation(m, standIn.Life)
	m.LastRequest = standIn.LastRequest
	m.LastOutcome = standIn.LastOutcome
}

// interimAssignment returns the assignment under which a stand-in serves, or nil.
func (c *Configuration) interimAssignment(incarnation IncarnationID) *Assignment {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Life == incarnation && a.Stage == Interim {
			return a
		}
	}
	return nil
}

// interimShard returns the shard that a member should serve as a stand-in, or zero. Stand-ins serve only while no owner
// can: an owner without a stand-in may have the shard's data.
func (c *Configuration) interimShard(member int) shard.ID {
	if !c.IsStandIn(member) {
		return 0
	}
	own := c.currentAssignment(c.Members[member-1].Life)
	if own == nil || own.Stage != Serving {
		return 0
	}
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Stage == Serving && a.Shard == own.Shard && !c.HasStandIn(c.MemberOf(a.Life)) {
			return 0
		}
	}
	return own.Shard
}

// updateInterimAssignments creates and closes the assignments of stand-ins, and reports whether it changed any.
func (c *pendingConfig) updateInterimAssignments() (changed bool) {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Stage == Interim && c.interimShard(c.MemberOf(a.Life)) != a.Shard {
			c.closeAssignment(a)
			changed = true
		}
	}
	for i := range c.Members {
		life := c.Members[i].Life
		if id := c.interimShard(i); id != 0 && c.interimAssignment(life) == nil {
			replica := c.assignShard(life, id, c.Layout)
			c.searchAssignment(replica).Stage = Interim
			changed = true
		}
	}
	return changed
}

// areMembersOrdered reports whether the members are sorted by address, and only stand-ins repeat one.
func (c *Configuration) areMembersOrdered() bool {
	for i := 1; i < len(c.Members); i++ {
		previous, m := &c.Members[i-1], &c.Members[i]
		mayStandIn := previous.Life != 0 && m.Life != 0 && !c.IsStandIn(i-1) && c.Enables(release.StandIns)
		if previous.Address > m.Address || c.IsStandIn(i) && !mayStandIn {
			return false
		}
	}
	return true
}
