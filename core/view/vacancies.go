package view

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// Releases 0.6.0 and 0.7.0 also replace members in a cluster without a replica count. Nodes no longer propose that, but
// the stored entries must apply as they did. That includes the planning, because the outcome of a Reconfigure that sets
// the first count depends on the members that would have been evicted without it.

// Substitute is the log entry that assigns a spare to the shard of another incarnation.
type Substitute struct {
	Spare IncarnationID
	For   IncarnationID // names a Vacancy, or a member that cannot be evicted until its shard has another owner
	Epoch uint64        // as in Evict
}

// Vacancy is the place in a shard that an evicted member has left. It lasts until the shard gains a member, or a
// reshard switches to its new layout. A cluster with a replica count has none.
type Vacancy struct {
	Life     IncarnationID
	Shard    shard.ID
	Location Location
}

// replaceWithoutCount is PlanNext for a cluster without a replica count. Only the observations in stored entries have the
// overdue members or the ReplaceAfter that it needs for a step.
func (p *planner) replaceWithoutCount() {
	for _, life := range p.seen.Overdue {
		if i := p.MemberOf(life); i >= 0 {
			p.evict(&p.Members[i])
		}
	}
	for _, place := range p.Vacancies {
		if entry := p.planSubstitute(place, p.seen.Unavailable); entry != nil && p.seen.ReplaceAfter > 0 {
			p.offerSubstitute(entry, place.Shard)
		}
	}
}

func (p *planner) offerSubstitute(entry Entry, id shard.ID) {
	spare := &p.Members[p.MemberOf(entry.(Substitute).Spare)]
	p.offer(Step{Kind: StepCopy, Member: spare.Address, Shard: id}, entry)
}

// substituteBeforeEviction returns the entry that gives s the owner that it needs for the eviction of a member, or nil.
func (c *Configuration) substituteBeforeEviction(incarnation IncarnationID, s *Shard, down []IncarnationID) Entry {
	isCopying := func(member int) bool {
		life := c.Members[member].Life
		return !slices.Contains(s.Serving, member) && life != incarnation && !slices.Contains(down, life)
	}
	if place, ok := c.placeOf(incarnation); ok && place.Shard == s.ID && !slices.ContainsFunc(s.Members, isCopying) {
		return c.planSubstitute(place, down)
	}
	return nil
}

// placeOf returns the vacancy that an incarnation has left, or would leave. ok is false if there is none to fill.
func (c *Configuration) placeOf(incarnation IncarnationID) (place Vacancy, ok bool) {
	if i := c.MemberOf(incarnation); i >= 0 {
		m := &c.Members[i]
		return Vacancy{Life: m.Life, Shard: m.Shard, Location: m.Location}, c.ReplicaCount == 0 && m.Shard != 0 && !c.hasSubstitute(m)
	}
	if i := slices.IndexFunc(c.Vacancies, func(v Vacancy) bool { return v.Life == incarnation }); i >= 0 {
		return c.Vacancies[i], true
	}
	return Vacancy{}, false
}

// hasSubstitute reports whether a spare has taken the place of a member that has a shard. The place is open again if the
// shard has lost that spare, so that too few members remain to evict this one.
func (c *Configuration) hasSubstitute(m *Member) bool {
	remaining := 0
	for _, i := range c.Shard(m.Shard).Members {
		if !c.Members[i].Substituted {
			remaining++
		}
	}
	return m.Substituted && remaining >= minOwners
}

// planSubstitute returns the entry that fills a vacancy with the best spare that is not in down, or nil if none suits
// it. A spare must leave the shard as well spread over zones and regions as it was, and must not extend it to a second
// region, which its writes would then wait for. One in the vacancy's region is preferred.
func (c *Configuration) planSubstitute(place Vacancy, down []IncarnationID) Entry {
	others := c.membersWhere(c.Shard(place.Shard).Members, func(m *Member) bool { return m.Life != place.Life })
	sharing := func(l Location) (sum int) {
		for _, other := range others {
			sum += l.Affinity(other.Location)
		}
		return sum
	}
	spansRegions := slices.ContainsFunc(others, func(m *Member) bool { return m.Location.Region != place.Location.Region })
	var near, far []Member
	for _, m := range c.Members {
		switch {
		case !c.isSpare(m.Life) || slices.Contains(down, m.Life) || sharing(m.Location) > sharing(place.Location):
		case m.Location.Region == place.Location.Region:
			near = append(near, m)
		case spansRegions:
			far = append(far, m)
		}
	}
	if len(near) == 0 {
		near = far
	}
	if len(near) == 0 || c.Reshard.Phase == Copying {
		return nil
	}
	best := slices.MinFunc(near, func(a, b Member) int { return cmp.Compare(crowding(&a, others), crowding(&b, others)) })
	return Substitute{Spare: best.Life, For: place.Life, Epoch: c.Epoch}
}

func (e Substitute) apply(c *pendingConfig) Outcome {
	place, ok := c.placeOf(e.For)
	if !ok || e.Epoch != c.Epoch || !c.isSpare(e.Spare) || c.Reshard.Phase == Copying {
		return Outcome{}
	}
	if i := c.MemberOf(e.For); i >= 0 {
		c.Members[i].Substituted = true
	}
	c.removeVacancy(place)
	return Outcome{Result: Done, Replica: c.assignShard(e.Spare, place.Shard, c.Layout)}
}

func (c *pendingConfig) removeVacancy(place Vacancy) {
	c.Vacancies = slices.DeleteFunc(slices.Clone(c.Vacancies), func(v Vacancy) bool { return v == place })
}

// fillNearestVacancy removes the vacancy of a shard, if it has any, that is nearest to the location of a member which
// an operator adds.
func (c *pendingConfig) fillNearestVacancy(id shard.ID, l Location) {
	open := slices.DeleteFunc(slices.Clone(c.Vacancies), func(v Vacancy) bool { return v.Shard != id })
	if len(open) > 0 {
		c.removeVacancy(slices.MaxFunc(open, func(a, b Vacancy) int { return cmp.Compare(l.Affinity(a.Location), l.Affinity(b.Location)) }))
	}
}

// forgetVacancies is called when a reshard has reassigned all members, or a replica count takes over.
func (c *pendingConfig) forgetVacancies() {
	c.Vacancies = nil
	for i := range c.Members {
		c.Members[i].Substituted = false
	}
}
