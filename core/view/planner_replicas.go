package view

import (
	"cmp"
	"fmt"
	"slices"
)

// fillShards assigns spares to the shards that have too few lasting copies, starting with the one that has the fewest
// copies.
func (p *planner) fillShards() {
	var short []*Shard
	for i := range p.Shards {
		if s := &p.Shards[i]; p.needsSpare(s) {
			short = append(short, s)
		}
	}
	slices.SortStableFunc(short, func(a, b *Shard) int { return p.missingCopies(b) - p.missingCopies(a) })
	for _, s := range short {
		spare, obstacle := p.chooseSpare(s)
		if spare != nil {
			p.offerAdvance(StepCopy, spare, s.ID)
		} else if missing := p.missingCopies(s); missing > 0 {
			text := fmt.Sprintf("shard %s has %d of %s, and %s", s.ID, p.ReplicaCount-missing, counted(p.ReplicaCount, "replica"), obstacle)
			p.Obstacles = append(p.Obstacles, Obstacle{Kind: ShortShard, Shard: s.ID, Text: text})
		}
	}
}

func (c observed) needsSpare(s *Shard) bool {
	return len(c.membersWhere(s.Members, c.isLastingCopy)) < c.ReplicaCount
}

func (c observed) missingCopies(s *Shard) int {
	return max(0, c.ReplicaCount-len(c.membersWhere(s.Members, c.isCopy)))
}

// chooseSpare returns the spare that spreads s best, or else the reason why none can copy it. A spare must not extend
// the shard to a second region, which would change the consistency of its clients' writes.
func (c observed) chooseSpare(s *Shard) (spare *Member, obstacle string) {
	if !c.hasSource(s) {
		return nil, "none of its replicas is up; start one of them"
	}
	obstacle = "no spare is up; start another node, or lower the replica count with kvnode shard replicas"
	var regions []string
	for _, i := range s.Members {
		m := &c.Members[i]
		regions = append(regions, m.Location.Region)
		if !c.isOwner(m) && c.isFull(m) {
			obstacle = m.Address + " has too little memory or disk space to copy it; give it more, or start a larger node"
		} else if !c.isOwner(m) && c.isSilent(m) {
			obstacle = m.Address + " went down while copying it; start it, or another node"
		}
	}
	regions = slices.Compact(regions)
	lasting := c.membersWhere(s.Members, c.isLastingCopy)
	for i := range c.Members {
		switch m := &c.Members[i]; {
		case m.Shard != 0 || !c.isSpare(m.Life) || !c.isUp(m):
		case c.isFull(m):
			obstacle = fmt.Sprintf("the spare %s is short of memory or disk space; give it more, or start another node", m.Address)
		case len(regions) == 1 && m.Location.Region != regions[0]:
			obstacle = fmt.Sprintf("no spare is in its region; start one there, or run kvnode member add %s --shard %s", m.Address, s.ID)
		case spare == nil || crowding(m, lasting) < crowding(spare, lasting):
			spare = m
		}
	}
	return spare, obstacle
}

// crowding returns the sum of the affinities between m and the other members of a group.
func crowding(m *Member, group []*Member) (sum int64) {
	for _, other := range group {
		if other != m {
			sum += int64(m.Affinity(other))
		}
	}
	return sum
}

// trimShards turns the members that a shard does not need into spares.
func (p *planner) trimShards() {
	for i := range p.Shards {
		if s := &p.Shards[i]; len(s.Members) > p.ReplicaCount && !p.AwaitsRestore() {
			if m := p.chooseSurplus(s); m != nil {
				p.release(m)
			}
		}
	}
}

// chooseSurplus returns the available member that s needs least, or nil. Among equal owners that is the oldest, so
// adding a member to a complete shard moves a replica.
func (c observed) chooseSurplus(s *Shard) *Member {
	stalled := c.membersWhere(s.Members, func(m *Member) bool { return c.isUp(m) && !c.isCopy(m) })
	if len(stalled) > 0 {
		return stalled[0]
	}
	owners := c.membersWhere(s.Serving, c.isReliable)
	if len(owners) == 0 {
		return nil
	}
	lasting := c.membersWhere(s.Members, c.isLastingCopy)
	fullness := func(m *Member) int {
		if c.isFull(m) {
			return 1
		}
		return 0
	}
	return slices.MaxFunc(owners, func(a, b *Member) int {
		return cmp.Or(
			cmp.Compare(crowding(a, lasting), crowding(b, lasting)),
			cmp.Compare(fullness(a), fullness(b)),
			cmp.Compare(c.Assignment(b.Replica).Born, c.Assignment(a.Replica).Born),
			cmp.Compare(a.Address, b.Address),
		)
	})
}

// isReliable reports whether a member is available, and stays in the cluster.
func (c observed) isReliable(m *Member) bool { return c.isUp(m) && !m.Draining }

// release offers to take its shard from an available member, if enough reliable owners remain and are a quorum. The
// owners change again only once the previous log of the shard is sealed, so that commands wait for one seal at a time.
func (p *planner) release(m *Member) {
	s := p.Shard(m.Shard)
	others := slices.DeleteFunc(slices.Clone(s.Serving), func(i int) bool { return &p.Members[i] == m })
	keepsCopies := len(p.membersWhere(others, p.isReliable)) >= p.ReplicaCount
	keepsQuorum := 2*len(p.membersWhere(others, p.isUp)) > len(others)
	awaitsSeal := slices.ContainsFunc(p.Logs, func(l ShardLog) bool {
		return l.Stage == Closed && !l.Fixed && l.Slots.Intersects(&s.Slots)
	})
	if keepsCopies && keepsQuorum && !awaitsSeal {
		p.offerAdvance(StepRelease, m, s.ID)
	}
}

// isReplaced reports whether the shard of a member has all its owners without it.
func (c observed) isReplaced(m *Member) bool {
	return len(c.membersWhere(c.Shard(m.Shard).Serving, func(other *Member) bool { return other != m })) >= c.ReplicaCount
}

// obstacleToReplacement returns the reason why the shard of m cannot get another owner in its place, or "" if it needs
// none or is getting one.
func (c observed) obstacleToReplacement(m *Member) string {
	s := c.Shard(m.Shard)
	if spare, obstacle := c.chooseSpare(s); spare == nil && (c.needsSpare(s) || !c.hasSource(s)) {
		return fmt.Sprintf("shard %s would have fewer than %s, and %s", s.ID, counted(c.ReplicaCount, "replica"), obstacle)
	}
	for _, i := range s.Members {
		if learner := &c.Members[i]; !c.isOwner(learner) && c.isLastingCopy(learner) && !c.isUp(learner) {
			return describeAbsence(learner.Address)
		}
	}
	return ""
}
