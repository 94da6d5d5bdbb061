package view

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Under release 0.7.0, the proxies of a shard serve it from their empty disks once all its owners have one. Until the
// upgrade, the log therefore gives them Interim assignments, so that all nodes compute the same configuration. Later
// releases never serve under such an assignment, and only hand over the writes that it has.

// interimShard returns the shard for which a member gets an Interim assignment, or zero.
func (c *Configuration) interimShard(member int) shard.ID {
	if !c.IsProxy(member) {
		return 0
	}
	own := c.currentAssignment(c.Members[member-1].Life)
	if own == nil || own.Stage != Serving {
		return 0
	}
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Stage == Serving && a.Shard == own.Shard && !c.HasProxy(c.MemberOf(a.Life)) {
			return 0
		}
	}
	return own.Shard
}

// updateInterimAssignments creates and closes the assignments of proxies, and reports whether it changed any.
func (c *pendingConfig) updateInterimAssignments() (changed bool) {
	if c.Enables(release.NoInterimReplicas) { // the entry Upgrade has waited until there were none
		return false
	}
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Stage == Interim && c.interimShard(c.MemberOf(a.Life)) != a.Shard {
			c.closeAssignment(a)
			changed = true
		}
	}
	for i := range c.Members {
		life := c.Members[i].Life
		isInterim := func(a Assignment) bool { return a.Life == life && a.Stage == Interim }
		if id := c.interimShard(i); id != 0 && !slices.ContainsFunc(c.Assignments, isInterim) {
			replica := c.assignShard(life, id, c.Layout)
			c.searchAssignment(replica).Stage = Interim
			changed = true
		}
	}
	return changed
}
