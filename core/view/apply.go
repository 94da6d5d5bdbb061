package view

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// pendingConfig is a configuration under construction: a copy of the previous one, to which a log entry and then its
// consequences are applied.
type pendingConfig struct {
	Configuration // the fields set by derive are out of date

	index      uint64        // log index of the entry
	next       uint64        // the new epoch, if the entry starts one
	changed    bool          // the configuration differs from the previous one
	structural bool          // the change starts a new epoch
	by         IncarnationID // the member that made the request, or zero
	number     uint64
}

// Apply returns the configuration that results from applying the entry e at the given log index, and the entry's
// outcome. It never modifies c, and returns c itself if nothing changes. It is deterministic, so all members that
// apply the same log get the same configurations.
//
// Entries contain only requests and facts. Decisions are consequences that Apply derives as soon as their conditions
// hold: a round completes, a new layout takes effect, replica ids retire, or a member is removed.
func (c *Configuration) Apply(index uint64, e Entry) (*Configuration, Outcome) {
	if index <= c.Index {
		return c, Outcome{}
	}
	draft := &pendingConfig{Configuration: *c, index: index, next: c.Epoch + 1}
	draft.Members = slices.Clone(c.Members)
	draft.Assignments = slices.Clone(c.Assignments)
	draft.Reports = slices.Clone(c.Reports)
	draft.Ended, draft.Retirements = slices.Clip(c.Ended), slices.Clip(c.Retirements) // these only grow
	outcome := e.apply(draft)
	if !draft.changed {
		return c, outcome
	}
	draft.settle()
	draft.Index = index
	if draft.structural {
		draft.Epoch = draft.next
	}
	outcome.Index, outcome.Epoch = index, draft.Epoch
	if i := draft.MemberOf(draft.by); i >= 0 {
		draft.Members[i].LastOutcome = outcome
	}
	if draft.structural || draft.Layout != c.Layout {
		draft.derive()
	} else {
		draft.deriveReplicas()
	}
	return &draft.Configuration, outcome
}

// startEpoch marks the change as one that starts a new epoch.
func (c *pendingConfig) startEpoch() { c.changed, c.structural = true, true }

// apply executes the operation once, however often the request is proposed.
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
	c.by, c.number = e.By, e.Number
	return e.Operation.request(c)
}

func (o Invite) request(c *pendingConfig) Outcome {
	if c.MemberAt(o.Address) >= 0 {
		return Outcome{Result: Exists}
	}
	c.join(Member{Address: o.Address, Joined: c.index})
	return Outcome{Result: Done}
}

func (c *pendingConfig) join(m Member) {
	at, _ := c.searchMember(m.Address)
	c.Members = slices.Insert(c.Members, at, m)
	c.startEpoch()
}

func (o Remove) request(c *pendingConfig) Outcome {
	i := c.MemberAt(o.Address)
	if i < 0 {
		return Outcome{Result: NotFound}
	}
	m := &c.Members[i]
	down, others := slices.Contains(o.Down, m.Life), o.Down
	if down {
		others = nil // the member is down itself, so other down members count as its equals
	}
	switch {
	case c.holdsAlone(m.Life, others):
		return Outcome{Result: LastMember}
	case down || m.Life == 0:
		c.expel(i)
	case m.Leaving: // nothing more to do
	case c.Reshard.Phase == Copying && c.assigned(m.Life):
		return Outcome{Result: Busy}
	default: // removed once its replica ids have retired and it has no vote; see removeLeavers
		m.Leaving = true
		for k := range c.Assignments {
			if a := &c.Assignments[k]; a.Life == m.Life {
				c.close(a)
			}
		}
		c.startEpoch()
	}
	return Outcome{Result: Done}
}

// holdsAlone reports whether ending an incarnation would leave its shard without a member, or without an owner that
// is not in down. Such a removal is rejected even if the member itself is down. Unreachable data is not lost until
// the node returns with an empty disk.
func (c *pendingConfig) holdsAlone(life IncarnationID, down []IncarnationID) bool {
	own := c.current(life)
	if own == nil {
		return false
	}
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if a.Life == life || a.Stage == Closed || a.Target || a.Shard != own.Shard {
			continue
		}
		if own.Stage != Serving || a.Stage == Serving && !slices.Contains(down, a.Life) {
			return false
		}
	}
	return true
}

// assigned reports whether an incarnation has unretired assignments.
func (c *pendingConfig) assigned(life IncarnationID) bool {
	return slices.ContainsFunc(c.Assignments, func(a Assignment) bool { return a.Life == life })
}

func (o AddMember) request(c *pendingConfig) Outcome {
	i := c.MemberAt(o.Address)
	switch {
	case o.Shard == 0 || int(o.Shard) > c.Layout.Count():
		return Outcome{Result: NoShard}
	case i < 0:
		return Outcome{Result: NotFound}
	case c.Members[i].Life == 0:
		return Outcome{Result: NotSeen}
	case c.Members[i].Leaving:
		return Outcome{Result: Leaving}
	}
	life := c.Members[i].Life
	switch a := c.current(life); {
	case a != nil && a.Shard == o.Shard:
		return Outcome{Result: Already, Replica: a.Replica}
	case a != nil:
		return Outcome{Result: Elsewhere}
	case slices.Contains(o.Down, life):
		return Outcome{Result: Down}
	case c.Reshard.Phase == Copying:
		return Outcome{Result: Busy}
	}
	return Outcome{Result: Done, Replica: c.assign(life, o.Shard, c.Layout)}
}

// assign assigns a shard of layout to an incarnation, under a new replica id.
func (c *pendingConfig) assign(life IncarnationID, id shard.ID, layout *shard.Layout) causal.ReplicaID {
	a := Assignment{
		Replica: c.NextReplica, Life: life, Shard: id, Slots: layout.SlotsOf(id),
		Born: c.next, Since: c.next, Target: layout != c.Layout,
	}
	c.NextReplica++
	c.Assignments = append(c.Assignments, a)
	c.startEpoch()
	return a.Replica
}

// close closes an assignment, so that its replica id makes no more writes. One that never served has no writes. For
// any other, the final becomes known when its incarnation reports it, or through a round if the incarnation has
// ended.
func (c *pendingConfig) close(a *Assignment) {
	if a.Stage == Closed {
		return
	}
	a.Fixed = a.Stage != Serving
	a.Stage, a.Target, a.Round = Closed, false, c.next
	c.startEpoch()
}
