package view

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Phase is the phase of the last reshard.
type Phase uint8

// The phases of a reshard.
const (
	NoReshard Phase = iota // there has been no reshard
	Copying                // the new layout's members fetch their data while the old layout serves
	Switched               // the new layout has taken effect
	Aborted                // rolled back: the old layout remains
)

// Reshard describes the most recent redistribution of slots among shards.
type Reshard struct {
	Phase   Phase
	Count   int                // number of shards
	Started uint64             // index of the entry that started it
	By      IncarnationID      // the member that requested it
	Number  uint64             // number of that request
	Moves   int                // number of slots that change their shard
	Require []causal.ReplicaID // sorted replica ids that must be Prepared before the switch
}

// execute computes the target layout of a reshard, and assigns every member a shard in it. With a replica count, it
// assigns only as many reachable members as the shards need.
func (o StartReshard) execute(c *pendingConfig) Outcome {
	up, down := c.reshardCandidates(o.Up)
	alone := o.Count == 1 && len(up) == 1 && len(c.Members) == 1 || c.ReplicaCount == 1
	switch {
	case c.Reshard.Phase == Copying:
		return Outcome{Result: Busy}
	case o.Count < 1 || o.Count > shard.MaxShards || 2*o.Count > len(up) && !alone:
		return Outcome{Result: TooFew}
	case c.ReplicaCount == 0:
	case c.ReplicaCount*o.Count > len(up):
		return Outcome{Result: TooFew}
	case c.stuckLog(o.Up) != nil: // every shard that got some of its slots would lose its quorum too
		return Outcome{Result: Unsafe}
	default:
		up = c.selectCandidates(up, o.Count)
		down = nil
	}
	c.Target = c.Layout.Resized(o.Count)
	c.Reshard = Reshard{
		Phase: Copying, Count: o.Count, Started: c.index, By: c.requester, Number: c.requestNumber,
		Moves: shard.CountMovedSlots(c.Layout, c.Target),
	}
	homes := chooseShards(up, down, o.Count)
	var members []Member
	for _, s := range slices.Concat(up, down) {
		members = append(members, *s.member)
	}
	spreadShards(members, homes, len(up), o.Count)
	for i, s := range append(up, down...) {
		replica := c.assignShard(s.incarnation, homes[i], c.Target)
		if i < len(up) {
			c.Reshard.Require = append(c.Reshard.Require, replica)
		}
	}
	return Outcome{Result: Done}
}

// reshardCandidate is a member to which a reshard must assign a shard. The fields home and stage are its current shard
// and the stage of its assignment to that shard.
type reshardCandidate struct {
	incarnation IncarnationID
	home        shard.ID
	stage       AssignmentStage
	member      *Member
	crowding    int64 // its affinity to those that selectCandidates has selected
}

// reshardCandidates returns the members to which a reshard must assign a shard, split into those that are reachable and
// those that are not. Each list has the owners first, and is otherwise in address order.
func (c *Configuration) reshardCandidates(reachable []string) (up, down []reshardCandidate) {
	for i := range c.Members {
		m := &c.Members[i]
		if m.Life == 0 || m.Leaving || m.Draining || c.IsProxy(i) {
			continue
		}
		s := reshardCandidate{incarnation: m.Life, member: m}
		if a := c.currentAssignment(m.Life); a != nil {
			s.home = a.Shard
			s.stage = a.Stage
		}
		if slices.Contains(reachable, m.Address) && !c.HasProxy(i) {
			up = append(up, s)
		} else {
			down = append(down, s)
		}
	}
	servingFirst := func(a, b reshardCandidate) int { return cmp.Compare(b.stage, a.stage) }
	slices.SortStableFunc(up, servingFirst)
	slices.SortStableFunc(down, servingFirst)
	return up, down
}

// stuckLog returns a shard log that the members at the reachable addresses cannot seal, or nil.
func (c *Configuration) stuckLog(reachable []string) *ShardLog {
	for i := range c.Logs {
		l := &c.Logs[i]
		isUp := func(voter int) bool {
			return slices.Contains(reachable, c.Members[c.MemberOf(l.Voters[voter])].Address)
		}
		if !l.Fixed && !l.Dead && !c.IsQuorum(l, isUp) {
			return l
		}
	}
	return nil
}

// selectCandidates returns the candidates that fill count shards, divided as evenly as possible among regions, zones and
// hosts. Among equals it prefers those that can keep their shard. It modifies rest.
func (c *Configuration) selectCandidates(rest []reshardCandidate, count int) (selected []reshardCandidate) {
	mustMove := func(s reshardCandidate) int {
		if s.home == 0 || int(s.home) > count {
			return 1
		}
		return 0
	}
	for range count * c.ReplicaCount {
		best := slices.MinFunc(rest, func(a, b reshardCandidate) int {
			return cmp.Or(cmp.Compare(a.crowding, b.crowding), mustMove(a)-mustMove(b))
		})
		selected = append(selected, best)
		rest = slices.DeleteFunc(rest, func(s reshardCandidate) bool { return s == best })
		for i := range rest {
			rest[i].crowding += int64(rest[i].member.Affinity(best.member))
		}
	}
	return selected
}

// chooseShards assigns the members to shards for a reshard. It returns a shard id from 1 to count for each reachable
// member in up, followed by one for each unreachable member in down. The numbers of reachable members per shard differ
// by at most one, and the totals are as even as possible. Within these limits, as many members as possible keep their
// shard.
func chooseShards(up, down []reshardCandidate, count int) []shard.ID {
	sizes := make([]int, count+1)
	homes := placeMembers(nil, up, sizes, balancedShardSizes(up, count))
	limit := (len(up) + len(down) + count - 1) / count
	return placeMembers(homes, down, sizes, slices.Repeat([]int{limit}, count+1))
}

// balancedShardSizes returns the target number of members for each shard, by id. The remainder goes to the shards that
// have the most members now.
func balancedShardSizes(members []reshardCandidate, count int) []int {
	now := make([]int, count+1)
	for _, s := range members {
		if int(s.home) <= count {
			now[s.home]++
		}
	}
	return shard.DivideEvenly(len(members), count, now)
}

// placeMembers chooses a shard for each of members, and appends the chosen shard ids to the slice homes. A member keeps
// its current shard if that is below its limit, and otherwise goes to the smallest shard. sizes and limits hold the
// current and the maximum number of members by shard id, and sizes is updated.
func placeMembers(homes []shard.ID, members []reshardCandidate, sizes, limits []int) []shard.ID {
	chosen := make([]shard.ID, len(members))
	for i, s := range members {
		if id := int(s.home); id > 0 && id < len(sizes) && sizes[id] < limits[id] {
			chosen[i] = s.home
			sizes[id]++
		}
	}
	for i := range members {
		if chosen[i] != 0 {
			continue
		}
		fewest := 0
		for id := 1; id < len(sizes); id++ {
			if sizes[id] < limits[id] && (fewest == 0 || sizes[id] < sizes[fewest]) {
				fewest = id
			}
		}
		chosen[i] = shard.ID(fewest)
		sizes[fewest]++
	}
	return append(homes, chosen...)
}

// PreparedMemberCount returns the number of members that have copied all the data that they will serve after the
// current reshard.
func (c *Configuration) PreparedMemberCount() (count int) {
	for i := range c.Assignments {
		if c.Assignments[i].Stage == Prepared {
			count++
		}
	}
	return count
}

// execute rolls back the reshard, if it is still copying data.
func (o Abort) execute(c *pendingConfig) Outcome {
	if c.Reshard.Phase != Copying || c.Reshard.Started != o.Started {
		return Outcome{Result: Over}
	}
	c.abortReshard()
	return Outcome{Result: Done}
}

// abortReshard rolls back the current reshard. The replicas created for the new layout have made no writes, but their
// nodes may hold writes that others have lost since. So they hand over their data before their replica ids retire.
func (c *pendingConfig) abortReshard() {
	c.Target, c.Reshard.Phase = nil, Aborted
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Target {
			c.closeAssignment(a)
		}
	}
}

// switchToTargetLayout switches to the new slot layout of a reshard once all required replicas have copied their data.
// The other new replicas keep copying. Every replica id of the old layout is closed, and makes no more writes.
func (c *pendingConfig) switchToTargetLayout() bool {
	if c.Reshard.Phase != Copying {
		return false
	}
	for _, replica := range c.Reshard.Require {
		if a := c.searchAssignment(replica); a == nil || a.Stage != Prepared {
			return false
		}
	}
	c.Layout, c.Target, c.Reshard.Phase = c.Target, nil, Switched
	for i := range c.Assignments {
		switch a := &c.Assignments[i]; {
		case !a.Target:
			c.closeAssignment(a)
		case a.Stage == Prepared:
			a.Stage, a.Target = Serving, false
		default:
			a.Target = false
		}
	}
	c.forgetVacancies()
	return true
}
