package view

import (
	"math"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
)

// Observations is a node's knowledge of the members beyond the configuration. All lists are sorted. The zero value
// means that all members are healthy.
type Observations struct {
	Unavailable []IncarnationID // cannot take part in a quorum
	Silent      []IncarnationID // unavailable, and down for too long to wait for a handover
	Overdue     []IncarnationID // unavailable, and down for ReplaceAfter
	Full        []IncarnationID // short of memory or disk space
	Importing   []IncarnationID // have keys of a backup left to import
	NonVoters   []IncarnationID // have no vote in the configuration log
	Essential   []IncarnationID // overdue voters without which that log would not survive another loss

	ReplaceAfter time.Duration // zero if the cluster evicts no members
}

func (o *Observations) lists() []*[]IncarnationID {
	return []*[]IncarnationID{&o.Unavailable, &o.Silent, &o.Overdue, &o.Full, &o.Importing, &o.NonVoters, &o.Essential}
}

func appendObservations(buf []byte, o Observations) []byte {
	for _, list := range o.lists() {
		buf = appendIncarnations(buf, *list)
	}
	return codec.AppendUint(buf, uint64(o.ReplaceAfter))
}

func readObservations(r *codec.Reader) (o Observations) {
	for _, list := range o.lists() {
		*list = readIncarnations(r)
	}
	o.ReplaceAfter = time.Duration(r.UintMax(math.MaxInt64))
	return o
}

// observed is a configuration together with a node's observations.
type observed struct {
	*Configuration
	seen Observations
}

func (c observed) isAvailable(life IncarnationID) bool {
	i := c.MemberOf(life)
	return i >= 0 && !c.HasProxy(i) && !slices.Contains(c.seen.Unavailable, life)
}

func (c observed) isUp(m *Member) bool      { return c.isAvailable(m.Life) }
func (c observed) isFull(m *Member) bool    { return slices.Contains(c.seen.Full, m.Life) }
func (c observed) isOverdue(m *Member) bool { return slices.Contains(c.seen.Overdue, m.Life) }
func (c observed) isSilent(m *Member) bool {
	return slices.Contains(c.seen.Silent, m.Life) || c.isOverdue(m)
}

func (c observed) isOwner(m *Member) bool {
	return m.Shard != 0 && c.Assignment(m.Replica).Stage == Serving
}

// isCopy reports whether a member of a shard has its data, or can be expected to get it.
func (c observed) isCopy(m *Member) bool {
	if c.isOwner(m) {
		return !c.isOverdue(m)
	}
	return !c.isSilent(m) && !c.isFull(m)
}

// isLastingCopy reports whether a member of a shard is a copy that is not being removed.
func (c observed) isLastingCopy(m *Member) bool { return c.isCopy(m) && !m.Draining }

// membersWhere returns the members with the given indexes for which matches returns true.
func (c *Configuration) membersWhere(indexes []int, matches func(*Member) bool) (members []*Member) {
	for _, i := range indexes {
		if m := &c.Members[i]; matches(m) {
			members = append(members, m)
		}
	}
	return members
}

// hasSource reports whether a learner of s can finish. The learners of a shard without owners need none.
func (c observed) hasSource(s *Shard) bool {
	return len(s.Serving) == 0 || len(c.membersWhere(s.Serving, c.isUp)) > 0
}

// hasQuorum reports whether the available voters of a shard log are a quorum.
func (c observed) hasQuorum(l *ShardLog) bool {
	return c.IsQuorum(l, func(voter int) bool { return c.isAvailable(l.Voters[voter]) })
}

// voterMargin returns by how many the available members outnumber the unavailable voters, once the leaving members have
// given up their votes. Available members take these over, so the configuration log keeps its quorum if that is positive.
func (c observed) voterMargin() (margin int) {
	for i := range c.Members {
		switch other := &c.Members[i]; {
		case other.Life == 0 || other.Leaving || c.IsProxy(i):
		case c.isUp(other):
			margin++
		case !slices.Contains(c.seen.NonVoters, other.Life):
			margin--
		}
	}
	return margin
}

// absentFromHandover returns the address of an unavailable member without which the closed replica ids in the slots of
// a cannot retire, or "".
func (c observed) absentFromHandover(a *Assignment) string {
	if len(c.seen.Unavailable) == 0 {
		return ""
	}
	slots := c.connectedSlots(a.Slots)
	for i := range c.Assignments {
		other := &c.Assignments[i]
		if other.Dead || !other.Slots.Intersects(&slots) || c.isAvailable(other.Life) {
			continue
		}
		if other.Stage != Learning || c.owesReportOnDeadReplica(other) {
			return c.Members[c.MemberOf(other.Life)].Address
		}
	}
	return ""
}
