package noderules

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// leastShardSize returns the number of members that a reshard needs for each shard.
func leastShardSize(c *view.Configuration) int { return cmp.Or(c.ReplicaCount, 2) }

var _ = define(harness.OwnersRules, harness.Rule{
	Name: "reshard.has_enough_nodes", Spec: 14, Scenario: "membership", At: harness.AtNewestConfig,
	Description: "A reshard begins only if each shard gets two nodes that are up, or as many as the replica count, " +
		"or the cluster has a single node.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		c := r.Known.Newest
		if c.Reshard.Phase != view.Copying || c.Reshard.Started == o.Before.Reshard.Started {
			return nil
		}
		if up := len(c.Reshard.Require); up < leastShardSize(c)*c.Reshard.Count && len(c.Members) > 1 {
			return fmt.Errorf("a reshard to %s began with only %s", words.Counted(c.Reshard.Count, "shard"), words.Counted(up, "node"))
		}
		return nil
	},
})

var _ = define(harness.OwnersRules, harness.Rule{
	Name: "reshard.moves_the_fewest", Spec: 14, Scenario: "membership", At: harness.AtNewestConfig,
	Description: "A reshard moves no more slots and members than necessary. The sizes of the new shards differ by at " +
		"most one member.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		c := r.Known.Newest
		if c.Reshard.Phase != view.Copying || c.Reshard.Started == o.Before.Reshard.Started {
			return nil
		}
		count := c.Reshard.Count
		before, after, unmoved := make([]int, shard.MaxShards+1), make([]int, shard.MaxShards+1), 0
		for slot := range shard.Slot(shard.Slots) {
			from, to := c.Layout.Owner(slot), c.Target.Owner(slot)
			before[from]++
			after[to]++
			if from == to {
				unmoved++
			}
		}
		if err := checkMinimalMoves("slot", before, after, unmoved, count, false); err != nil {
			return err
		}
		clear(before)
		clear(after)
		unmoved = 0
		for _, replica := range c.Reshard.Require {
			a := c.Assignment(replica)
			from := c.Members[c.MemberOf(a.Life)].Shard
			before[from]++
			after[a.Shard]++
			if from == a.Shard {
				unmoved++
			}
		}
		spreads := slices.ContainsFunc(c.Members, func(m view.Member) bool {
			return m.Location != c.Members[0].Location || m.Host != c.Members[0].Host
		})
		return checkMinimalMoves("member", before, after, unmoved, count, spreads)
	},
})

// checkMinimalMoves returns an error unless the slots or members are spread evenly over count shards, with as few moves
// as possible. before and after hold their number in each shard, indexed by shard id from 1. unmoved is the number that
// stay in their shard. If spreads is set, further ones may move, to spread the shards over failure domains.
func checkMinimalMoves(what string, before, after []int, unmoved, count int, spreads bool) error {
	total := 0
	for id := range after {
		total += after[id]
		if id > count && after[id] > 0 || id == 0 && after[id] > 0 {
			return fmt.Errorf("a reshard to %s puts a %s into shard %d", words.Counted(count, "shard"), what, id)
		}
	}
	each, larger := total/count, total%count
	most := 0
	for id := 1; id <= count; id++ {
		if after[id] < each || after[id] > each+1 {
			return fmt.Errorf("a reshard gives shard %d an uneven share: %s out of %d in %s", id, words.Counted(after[id], what), total, words.Counted(count, "shard"))
		}
		most += min(before[id], each)
		if before[id] > each && larger > 0 {
			most++
			larger--
		}
	}
	if unmoved != most && !spreads {
		return fmt.Errorf("a reshard to %s leaves %s in place, but %d could stay", words.Counted(count, "shard"), words.Counted(unmoved, what), most)
	}
	return nil
}

// ReshardProgress is the state of a reshard when the leader of the configuration log last saw it advance.
type ReshardProgress struct {
	Started, epoch, copied uint64
	prepared               int
	Since                  netsim.Time
}

var _ = define(harness.OwnersRules, harness.Rule{
	Name: "reshard.is_given_up", Spec: 14, Scenario: "membership", At: harness.AtStep,
	Description: "The leader rolls back a reshard that makes no progress.",
	Only:        func(s *harness.Cluster) bool { return s.Administration.Clients > 0 },
	Check: func(r *harness.Run, o *harness.Observation) error {
		last := harness.ProcessState[ReshardProgress](o.Server)
		s, now, heartbeat := o.Server, r.World.Now(), netsim.Time(o.Server.Settings.HeartbeatInterval)
		if s.Adopted == nil || s.Adopted.Reshard.Phase != view.Copying || !s.Leads ||
			s.HasFullDisk() || s.Machine.IsMemberDiskFull(s.Adopted.MemberOf(s.Life)) || // a hanging disk counts as full
			slices.Contains(r.Output.Probes, core.ProbeReshardGivenUp) {
			*last = ReshardProgress{Since: now}
			return nil
		}
		c := s.Adopted
		seen := ReshardProgress{c.Reshard.Started, c.Epoch, s.Machine.ReshardKeysCopied(), c.PreparedMemberCount(), last.Since}
		if seen != *last || s.Times.Gap > 2*heartbeat {
			seen.Since = now
			*last = seen
			return nil
		}
		if pause := s.Input.Mono - s.Waits.Wake; pause > 0 && s.Waits.Wake != 0 {
			last.Since += min(netsim.Time(pause), s.Times.Gap) // the leader could not act during that time
		}
		if most := netsim.Time(s.Settings.ReshardPatience) + 3*heartbeat; now-last.Since > most {
			return fmt.Errorf("the leader %s has seen no progress of a reshard for %s, but has not rolled it back", r.Names[s.Index], harness.FormatSeconds(now-last.Since))
		}
		return nil
	},
})

var _ = define(harness.OwnersRules, harness.Rule{
	Name: "owner.has_copied_all", Spec: 14, Scenario: "membership", At: harness.AtEntry,
	Description: "A replica id serves only after a valid full state transfer. The first owner of an unserved slot " +
		"has all surviving writes, and the other owners transfer them from it.",
	Check: func(_ *harness.Run, o *harness.Observation) error {
		var served shard.Set
		for i := range o.Before.Assignments {
			if a := &o.Before.Assignments[i]; a.Stage == view.Serving && !o.After.HasEnded(a.Life) {
				served = served.Union(&a.Slots)
			}
		}
		for a := range harness.PointersTo(o.After.Assignments) {
			was := AssignmentOf(o.Before, a.Replica)
			if a.Stage != view.Serving && a.Stage != view.Prepared || was == nil || was.Stage != view.Learning {
				continue
			}
			if a.Claimed < was.Since {
				return fmt.Errorf("log entry %d makes replica id %d an owner without a full state transfer since epoch %d", o.After.Index, a.Replica, was.Since)
			}
			orphans := a.Slots.Minus(&served)
			if orphans.IsEmpty() {
				continue
			}
			_, have := lastReportedProgress(o, a.Life)
			for other := range o.After.Writers {
				common := other.Slots.Intersect(&orphans)
				switch {
				case common.IsEmpty():
				case other.Stage == view.Learning && other.Since != o.After.Epoch:
					return fmt.Errorf("log entry %d makes replica id %d the first owner of its slots, but does not restart the state transfer of replica id %d", o.After.Index, a.Replica, other.Replica)
				case other.Stage == view.Closed && (!other.Fixed || !coversAllValidWrites(have, other, &common)):
					return fmt.Errorf("log entry %d makes replica id %d the first owner of its slots, although it lacks surviving writes of replica id %d", o.After.Index, a.Replica, other.Replica)
				}
			}
		}
		return nil
	},
})

// fullTransfer describes a state transfer of all data in some slots.
type fullTransfer struct {
	epoch uint64
	slots shard.Set
}

// FullTransfers holds the full state transfers that each incarnation has begun.
type FullTransfers map[view.IncarnationID][]fullTransfer

var _ = define(harness.OwnersRules, harness.Rule{
	Name: "learner.copies_anew", Spec: 14, Scenario: "membership", At: harness.AtEntry,
	Description: "A learner reports only a full state transfer that began after the log invalidated its previous " +
		"one.",
	Updates: harness.StateUpdates{harness.AtSendTransfer: func(r *harness.Run, _ *harness.Observation) {
		for send, pull := range harness.SentBodies[*wire.Pull](r) {
			if m := send.Message; pull.Full && pull.Boot == 0 {
				begun := harness.RunState[FullTransfers](r)
				harness.SetMapEntry(begun, m.From, append((*begun)[m.From], fullTransfer{m.Epoch, pull.Slots}))
			}
		}
	}},
	Check: func(r *harness.Run, o *harness.Observation) error {
		e, ok := o.Entry.(view.Report)
		if !ok || o.Server == nil {
			return nil
		}
		var open shard.Set // the slots that have an owner
		for i := range o.Before.Assignments {
			if a := &o.Before.Assignments[i]; a.Stage == view.Serving {
				open = open.Union(&a.Slots)
			}
		}
		for _, replica := range e.Ready {
			a := AssignmentOf(o.Before, replica)
			if a == nil || a.Stage != view.Learning || a.Since == a.Born || e.Epoch < a.Since {
				continue
			}
			left := a.Slots.Intersect(&open)
			for i := range o.Before.Assignments { // it already had all data of the slots that it served
				if own := &o.Before.Assignments[i]; own.Life == e.Life && (own.Stage == view.Serving || own.Stage == view.Prepared || own.Round > a.Since) {
					left = left.Minus(&own.Slots)
				}
			}
			for _, c := range (*harness.RunState[FullTransfers](r))[e.Life] {
				if c.epoch >= a.Since {
					left = left.Minus(&c.slots)
				}
			}
			if !left.IsEmpty() {
				return fmt.Errorf("incarnation %s reported a full state transfer for replica id %d, but has begun none since epoch %d", e.Life, replica, a.Since)
			}
		}
		return nil
	},
})

var _ = define(harness.OwnersRules, harness.Rule{
	Name: "report.counts_where_slots_stay", Spec: 14, Scenario: "membership", At: harness.AtEntry,
	Description: "A member's report counts only for slots that its incarnation has held ever since, and for replica " +
		"ids that have not retired.",
	Check: func(_ *harness.Run, o *harness.Observation) error {
		for r := range harness.PointersTo(o.After.Reports) {
			held := harness.SlotsHeldSince(o.After, r.Life, r.Epoch)
			for _, part := range r.Have {
				if !held.Contains(&part.Slots) {
					return fmt.Errorf("after log entry %d, a report of incarnation %s counts for slots that it has not held continuously", o.After.Index, r.Life)
				}
				for _, dot := range part.Vector {
					if AssignmentOf(o.After, dot.Replica) == nil {
						return fmt.Errorf("after log entry %d, a report of incarnation %s names the retired replica id %d", o.After.Index, r.Life, dot.Replica)
					}
				}
			}
		}
		return nil
	},
})

var _ = define(harness.OwnersRules, harness.Rule{
	Name: "retired.is_inherited", Spec: 14, Scenario: "membership", At: harness.AtEntry,
	Description: "A replica id retires only when all ready owners of its slots have its writes, and all other writes " +
		"that its incarnation holds.",
	Check: func(_ *harness.Run, o *harness.Observation) error {
		for a := range o.Before.Writers {
			if AssignmentOf(o.After, a.Replica) != nil {
				continue
			}
			if err := checkSafeToRetire(o, a); err != nil {
				return fmt.Errorf("log entry %d retires replica id %d, although %w", o.After.Index, a.Replica, err)
			}
		}
		return nil
	},
})
