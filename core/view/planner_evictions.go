package view

import (
	"cmp"
	"fmt"
	"slices"
)

const obstacleOfPoll = "not all members that are up agree: one of them still hears it, has started recently, is behind its shard, " +
	"or has another --replace-after"

// evictOverdueMembers advances the evictions. It skips the members that an operator has removed,
// which removeMembers handles, and the proxies, which end with their members.
func (p *planner) evictOverdueMembers() {
	for _, life := range p.seen.Overdue {
		i := p.MemberOf(life)
		if i < 0 || p.Members[i].Draining || p.Members[i].Leaving || p.IsProxy(i) {
			continue
		}
		m := &p.Members[i]
		obstacle := p.evict(m)
		text := fmt.Sprintf("%s has been down for more than %v, but cannot be removed: %s", m.Address, p.seen.ReplaceAfter, obstacle)
		p.Obstacles = append(p.Obstacles, Obstacle{Kind: BlockedEviction, Member: m.Address, Text: text})
	}
}

// evict offers the next step in the eviction of m, if there is one. It returns the reason why m is still a member.
func (p *planner) evict(m *Member) (obstacle string) {
	if p.ReplicaCount > 0 && !p.gainsByEvicting(m) {
		return p.describeMissingGain(m)
	}
	entry, obstacle := p.planEviction(m.Life, p.seen.Unavailable)
	_, evicts := entry.(Evict)
	switch {
	case entry == nil:
		return obstacle
	case evicts && slices.Contains(p.seen.Essential, m.Life):
		return "the cluster would have too few voters to survive the loss of a disk; start a spare, or run kvnode member remove"
	case slices.Contains(p.seen.Importing, m.Life):
		return "it has yet to import a backup"
	case evicts:
		p.offer(Step{Kind: StepEvict, Member: m.Address}, entry)
	default:
		p.offerSubstitute(entry, m.Shard)
	}
	return obstacleOfPoll
}

// gainsByEvicting reports whether others have taken over the replica of m, or an owner needs the space of the
// tombstones that it keeps for m. Any other eviction would only lose the writes that m may bring back.
func (c observed) gainsByEvicting(m *Member) bool {
	needsSpace := func(other Member) bool { return c.isFull(&other) && c.isOwner(&other) && c.isUp(&other) }
	if slices.ContainsFunc(c.Members, needsSpace) {
		return true
	}
	if m.Shard != 0 {
		return c.isReplaced(m)
	}
	return c.hasAssignments(m.Life)
}

func (c observed) describeMissingGain(m *Member) string {
	if m.Shard == 0 {
		return "it has no replica that a spare could take over; start it, or run kvnode member remove " + m.Address
	}
	if c.needsSpare(c.Shard(m.Shard)) {
		return cmp.Or(c.obstacleToReplacement(m), obstacleOfPoll)
	}
	return cmp.Or(c.obstacleToReplacement(m), fmt.Sprintf("a spare is still copying shard %s", m.Shard))
}
