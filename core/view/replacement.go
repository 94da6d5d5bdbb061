package view

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// The cluster can replace a dead member by itself (SPEC §12): it gives the member's place to a spare, which is a member
// without a shard, and evicts the member.

// Evict is the log entry that removes a member which has been down for too long, without a handover. Unlike a deleted
// node, an evicted one rejoins by itself.
type Evict struct {
	Life  IncarnationID
	Epoch uint64          // in which the members agreed; the entry is ignored in any other
	Down  []IncarnationID // sorted members that cannot take part in a quorum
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
	if next := c.substituteBeforeEviction(incarnation, s, down); next != nil {
		return next, ""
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
