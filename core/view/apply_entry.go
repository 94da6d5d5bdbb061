package view

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// pendingConfig is a configuration under construction: a copy of the previous one, to which a log entry and then its
// consequences are applied.
type pendingConfig struct {
	Configuration // its derived fields are out of date

	index         uint64        // log index of the entry
	nextEpoch     uint64        // the new epoch, if the entry starts one
	changed       bool          // the configuration differs from the previous one
	startsEpoch   bool          // the change starts a new epoch
	requester     IncarnationID // the member that made the request, or zero
	requestNumber uint64
}

// Apply returns the configuration that results from applying the entry e at the given log index, and the entry's
// outcome. It never modifies c, and returns c itself if nothing changes. It is deterministic, so all members that
// apply the same log get the same configurations.
//
// Entries contain only requests and facts. Decisions are consequences that Apply derives as soon as their conditions
// hold: the surviving writes of a lost replica are determined, a new layout takes effect, replica ids retire, or a
// member is removed.
func (c *Configuration) Apply(index uint64, e Entry) (*Configuration, Outcome) {
	if index <= c.Index {
		return c, Outcome{}
	}
	return c.derive(index, e.apply)
}

// derive returns the configuration that results from an edit at the given log index, and from its consequences.
func (c *Configuration) derive(index uint64, edit func(*pendingConfig) Outcome) (*Configuration, Outcome) {
	draft := &pendingConfig{Configuration: *c, index: index, nextEpoch: c.Epoch + 1}
	draft.Members = slices.Clone(c.Members)
	draft.Assignments = slices.Clone(c.Assignments)
	draft.Logs = slices.Clone(c.Logs)
	draft.Reports = slices.Clone(c.Reports)
	draft.restores = cloneRestores(c.restores)
	draft.Ended, draft.Retirements = slices.Clip(c.Ended), slices.Clip(c.Retirements) // these only grow
	outcome := edit(draft)
	if !draft.changed {
		return c, outcome
	}
	draft.applyConsequences()
	draft.advanceRestores()
	draft.Index = index
	if draft.startsEpoch {
		draft.Epoch = draft.nextEpoch
	}
	outcome.Index = index
	outcome.Epoch = draft.Epoch
	if i := draft.MemberOf(draft.requester); i >= 0 {
		draft.Members[i].LastOutcome = outcome
	}
	if draft.startsEpoch || draft.Layout != c.Layout {
		draft.computeDerivedFields()
	} else {
		draft.buildReplicaTable()
	}
	return &draft.Configuration, outcome
}

// startEpoch marks the pending configuration as changed in a way that increments the epoch, its version number.
func (c *pendingConfig) startEpoch() { c.changed, c.startsEpoch = true, true }

// apply executes the operation of the administrative request e. It does so only once, even if e is in the log several
// times.
func (e Request) apply(c *pendingConfig) Outcome {
	i := c.MemberOf(e.By)
	if i < 0 || e.Number < c.Members[i].LastRequest || e.Number == 0 {
		return Outcome{}
	}
	m := &c.Members[i]
	if e.Number == m.LastRequest {
		return m.LastOutcome
	}
	m.LastRequest, c.changed = e.Number, true
	c.requester, c.requestNumber = e.By, e.Number
	return e.Operation.execute(c)
}

// execute applies an Invite: it adds a member that has not joined yet, unless the address already belongs to a member.
// It cancels the removal of a draining member.
func (o Invite) execute(c *pendingConfig) Outcome {
	switch i := c.MemberAt(o.Address); {
	case i < 0:
		c.insertMember(Member{Address: o.Address, Joined: c.index})
	case c.Members[i].Draining:
		c.Members[i].Draining = false
		c.startEpoch()
	default:
		return Outcome{Result: Exists}
	}
	return Outcome{Result: Done}
}

// insertMember adds m to the members, and starts a new epoch.
func (c *pendingConfig) insertMember(m Member) {
	at, _ := c.searchMember(m.Address)
	c.Members = slices.Insert(c.Members, at, m)
	c.startEpoch()
}

// execute applies a Remove operation. Its proposer may not have known that the cluster has a replica count.
func (o Remove) execute(c *pendingConfig) Outcome {
	i := c.MemberAt(o.Address)
	if i < 0 {
		return Outcome{Result: NotFound}
	}
	if c.ReplicaCount > 0 {
		change := Change{Kind: RemoveMembers, Addresses: []string{o.Address}}
		return Reconfigure{Change: change, Seen: Observations{Unavailable: o.Down, Silent: o.Down}}.execute(c)
	}
	if c.Enables(GuardedRemovals) && o.Refusal(&c.Configuration, nil) != "" {
		return Outcome{Result: Unsafe}
	}
	return c.removeMember(i, o.Down)
}

// removeMember deletes the member at index i at once if it is unreachable, and otherwise marks it as leaving, so that it
// hands over its data first.
func (c *pendingConfig) removeMember(i int, unreachable []IncarnationID) Outcome {
	m := &c.Members[i]
	switch {
	case c.isLastHolderOfShard(m.Life, unreachable):
		return Outcome{Result: LastMember}
	case slices.Contains(unreachable, m.Life) || m.Life == 0:
		c.expelMember(i)
	case m.Leaving: // nothing more to do
	case c.Reshard.Phase == Copying && c.hasAssignments(m.Life):
		return Outcome{Result: Busy}
	default:
		c.beginLeaving(m)
	}
	return Outcome{Result: Done}
}

// beginLeaving closes the assignments of m. It is removed once its replica ids have retired and it has no vote; see
// removeLeavingMembers.
func (c *pendingConfig) beginLeaving(m *Member) {
	m.Leaving = true
	m.Draining = false
	for k := range c.Assignments {
		if a := &c.Assignments[k]; a.Life == m.Life {
			c.closeAssignment(a)
		}
	}
	c.startEpoch()
}

// isLastHolderOfShard reports whether removing a node would leave its shard without any member, or only with serving
// replicas that are listed in down. Such a removal is rejected even if the member itself is down, because unreachable
// data is not lost until the node returns with an empty disk.
func (c *Configuration) isLastHolderOfShard(incarnation IncarnationID, down []IncarnationID) bool {
	own := c.currentAssignment(incarnation)
	if own == nil {
		return false
	}
	if slices.Contains(down, incarnation) {
		down = nil // the member is down itself, so another owner that is down is enough to keep the data
	}
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if a.Life == incarnation || a.Stage == Closed || a.Target || a.Shard != own.Shard {
			continue
		}
		if own.Stage != Serving || a.Stage == Serving && !slices.Contains(down, a.Life) {
			return false
		}
	}
	return true
}

// hasAssignments reports whether a node is still assigned to any shard, including one that it is handing over.
func (c *Configuration) hasAssignments(incarnation IncarnationID) bool {
	return slices.ContainsFunc(c.Assignments, func(a Assignment) bool { return a.Life == incarnation })
}

// execute applies an AddMember operation: it assigns the shard to the member, if that member is up and has no shard.
func (o AddMember) execute(c *pendingConfig) Outcome {
	i := c.MemberAt(o.Address)
	switch {
	case o.Shard == 0 || int(o.Shard) > c.Layout.Count():
		return Outcome{Result: NoShard}
	case i < 0:
		return Outcome{Result: NotFound}
	case c.Members[i].Life == 0:
		return Outcome{Result: NotSeen}
	case c.Members[i].Leaving, c.Members[i].Draining:
		return Outcome{Result: Leaving}
	}
	incarnation := c.Members[i].Life
	switch a := c.currentAssignment(incarnation); {
	case a != nil && a.Shard == o.Shard:
		return Outcome{Result: Already, Replica: a.Replica}
	case a != nil:
		return Outcome{Result: Elsewhere}
	case slices.Contains(o.Down, incarnation):
		return Outcome{Result: Down}
	case c.Reshard.Phase == Copying:
		return Outcome{Result: Busy}
	}
	c.fillNearestVacancy(o.Shard, c.Members[i].Location)
	return Outcome{Result: Done, Replica: c.assignShard(incarnation, o.Shard, c.Layout)}
}

// assignShard makes a node a replica of the shard id in layout, and returns the new replica id that it will write
// under.
func (c *pendingConfig) assignShard(incarnation IncarnationID, id shard.ID, layout *shard.Layout) causal.ReplicaID {
	a := Assignment{
		Replica: c.NextReplica, Life: incarnation, Shard: id, Slots: layout.SlotsOf(id),
		Born: c.nextEpoch, Since: c.nextEpoch, Target: layout != c.Layout,
	}
	c.NextReplica++
	c.Assignments = append(c.Assignments, a)
	c.startEpoch()
	return a.Replica
}

// closeAssignment ends the shard assignment a, so that its node makes no more writes under that replica id. An
// assignment that never served requests has no writes. For any other, the sequence number of its last write becomes
// known when its node reports it or, if that node has lost its data, when the other replicas have reported what they
// hold.
func (c *pendingConfig) closeAssignment(a *Assignment) {
	if a.Stage == Closed {
		return
	}
	a.Fixed = a.Stage < Serving
	a.Stage = Closed
	a.Target = false
	a.Round = c.nextEpoch
	c.startEpoch()
}
