package view

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// The cluster can replace a dead member by itself (SPEC §12): it evicts the member, and gives its place to a spare,
// which is a member without a shard. Both entries need release 0.6.0.

// Evict is the log entry that removes a member which has been down for too long, without a handover. Unlike a deleted
// node, an evicted one rejoins by itself.
type Evict struct {
	Life  IncarnationID
	Epoch uint64          // in which the members agreed; the entry is ignored in any other
	Down  []IncarnationID // sorted members that cannot take part in a quorum
}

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

// minOwners is the number of available owners that an eviction must leave to each slot of the evicted member.
const minOwners = 2

// WasEvicted reports whether an incarnation was removed by Evict while it was meant to stay.
func (c *Configuration) WasEvicted(incarnation IncarnationID) bool {
	_, evicted := slices.BinarySearch(c.Evicted, incarnation)
	return evicted
}

// planEviction returns the next entry toward the eviction of a member, while the members in down are unavailable. If
// there is none, it returns the reason.
func (c *Configuration) planEviction(incarnation IncarnationID, down []IncarnationID) (next Entry, obstacle string) {
	isAvailable := func(other IncarnationID) bool { return other != incarnation && !slices.Contains(down, other) }
	switch {
	case !c.Enables(release.AutoReplacement):
		return nil, "the cluster has not been upgraded to release 0.6.0"
	case c.Reshard.Phase == Copying:
		return nil, "a reshard is in progress"
	case c.hasPartToImport(incarnation):
		return nil, "it has yet to import its part of a backup"
	case c.AwaitsRestore():
		return nil, "the cluster has not finished its restore"
	}
	if l := c.logThatNeeds(incarnation, isAvailable); l != nil {
		return nil, describeNeededVoter(l)
	}
	s := c.shardThatNeeds(incarnation, isAvailable)
	if s == nil {
		return Evict{Life: incarnation, Epoch: c.Epoch, Down: down}, ""
	}
	isCopying := func(member int) bool {
		return !slices.Contains(s.Serving, member) && isAvailable(c.Members[member].Life)
	}
	if place, ok := c.placeOf(incarnation); ok && place.Shard == s.ID && !slices.ContainsFunc(s.Members, isCopying) {
		if next := c.planSubstitute(place, down); next != nil {
			return next, ""
		}
	}
	return nil, fmt.Sprintf("shard %s would have fewer than %d replicas that are up, until a spare has copied it", s.ID, minOwners)
}

func (c *Configuration) hasPartToImport(member IncarnationID) bool {
	stage := c.PartStage(member)
	return c.Members[c.MemberOf(member)].Restoring || stage == PartHeld || stage == PartImporting
}

func describeNeededVoter(l *ShardLog) string {
	return fmt.Sprintf("shard %s has no quorum without it, so it may have the last copy of a committed write", l.Shard)
}

// logThatNeeds returns a shard log whose available voters would be no quorum if the given voter ended, or nil.
func (c *Configuration) logThatNeeds(voter IncarnationID, isAvailable func(IncarnationID) bool) *ShardLog {
	for i := range c.Logs {
		if c.needsVoter(&c.Logs[i], voter, isAvailable) {
			return &c.Logs[i]
		}
	}
	return nil
}

// needsVoter reports whether voter belongs to l, whose available voters would be no quorum if it ended.
func (c *Configuration) needsVoter(l *ShardLog, voter IncarnationID, isAvailable func(IncarnationID) bool) bool {
	if !slices.Contains(l.Voters, voter) {
		return false
	}
	at, _ := slices.BinarySearch(c.Ended, voter)
	after := Configuration{Ended: slices.Insert(slices.Clone(c.Ended), at, voter)}
	return !after.IsQuorum(l, func(v int) bool { return isAvailable(l.Voters[v]) })
}

// shardThatNeeds returns a shard that has too few available owners, and of which a member holds some slots, or nil.
func (c *Configuration) shardThatNeeds(holder IncarnationID, isAvailable func(IncarnationID) bool) *Shard {
	held := c.slotsWhere(func(a *Assignment) bool { return a.Life == holder })
	for i := range c.Shards {
		s, owners := &c.Shards[i], 0
		for _, owner := range s.Serving {
			if isAvailable(c.Members[owner].Life) {
				owners++
			}
		}
		if owners < minOwners && s.Slots.Intersects(&held) {
			return s
		}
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
// region, which would change the consistency of its clients' writes. One in the vacancy's region is preferred.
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

// isSpare reports whether an incarnation is a member that has no shard, and is neither being removed nor a proxy.
func (c *Configuration) isSpare(incarnation IncarnationID) bool {
	i := c.MemberOf(incarnation)
	return i >= 0 && c.Members[i].Shard == 0 && !c.Members[i].Leaving && !c.Members[i].Draining && !c.IsProxy(i)
}

func (e Evict) apply(c *pendingConfig) Outcome {
	i := c.MemberOf(e.Life)
	if i < 0 || e.Epoch != c.Epoch {
		return Outcome{}
	}
	next, _ := c.planEviction(e.Life, e.Down)
	if _, isSafe := next.(Evict); !isSafe {
		return Outcome{}
	}
	if place, ok := c.placeOf(e.Life); ok {
		c.Vacancies = append(slices.Clip(c.Vacancies), place)
	}
	if !c.Members[i].Leaving {
		c.Evicted = append(slices.Clone(c.Evicted), e.Life)
		if c.HasProxy(i) {
			c.Evicted = append(c.Evicted, c.Members[i+1].Life)
		}
		slices.Sort(c.Evicted)
	}
	c.expelMember(i)
	return Outcome{Result: Done}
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

// hasReplacements reports whether the encoding of c needs appendReplacements.
func (c *Configuration) hasReplacements() bool {
	return len(c.Evicted)+len(c.Vacancies) > 0 || slices.ContainsFunc(c.Members, func(m Member) bool { return m.Substituted })
}

func appendReplacements(buf []byte, c *Configuration) []byte {
	for i := range c.Members {
		buf = codec.AppendBool(buf, c.Members[i].Substituted)
	}
	buf = codec.AppendUint(appendIncarnations(buf, c.Evicted), uint64(len(c.Vacancies)))
	for _, v := range c.Vacancies {
		buf = AppendLocation(codec.AppendUint(codec.AppendFixed64(buf, uint64(v.Life)), uint64(v.Shard)), v.Location)
	}
	return buf
}

func (c *Configuration) readReplacements(r *codec.Reader) {
	for i := range c.Members {
		c.Members[i].Substituted = r.Bool()
	}
	c.Evicted = readIncarnations(r)
	for n := r.Count(1); n > 0 && r.Err() == nil; n-- {
		v := Vacancy{Life: IncarnationID(r.Fixed64()), Shard: shard.ID(r.UintMax(uint64(c.Layout.Count()))), Location: ReadLocation(r)}
		if c.Vacancies = append(c.Vacancies, v); v.Shard == 0 {
			r.Fail()
		}
	}
}
