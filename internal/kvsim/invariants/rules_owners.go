package invariants

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// ownersRules check that slots move with all of their writes, and that no more slots move than necessary.
const ownersRules ruleGroup = "owners"

var _ = ownersRules.define(rule{
	name: "reshard.has_enough_nodes", spec: 14, scenario: "membership", at: atNewestConfig,
	description: "A reshard begins only if each shard gets two nodes that are up, or the cluster has a single node.",
	check: func(r *run, o *observation) error {
		c := r.oracle.newest
		if c.Reshard.Phase != view.Copying || c.Reshard.Started == o.before.Reshard.Started {
			return nil
		}
		if up := len(c.Reshard.Require); up < 2*c.Reshard.Count && len(c.Members) > 1 {
			return fmt.Errorf("a reshard to %s began with only %s", words.Counted(c.Reshard.Count, "shard"), words.Counted(up, "node"))
		}
		return nil
	},
})

var _ = ownersRules.define(rule{
	name: "reshard.moves_the_fewest", spec: 14, scenario: "membership", at: atNewestConfig,
	description: "A reshard moves no more slots and members than necessary. The sizes of the new shards differ by at " +
		"most one member.",
	check: func(r *run, o *observation) error {
		c := r.oracle.newest
		if c.Reshard.Phase != view.Copying || c.Reshard.Started == o.before.Reshard.Started {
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
		if err := checkMinimalMoves("slot", before, after, unmoved, count); err != nil {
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
		return checkMinimalMoves("member", before, after, unmoved, count)
	},
})

// checkMinimalMoves returns an error unless the slots or members are spread evenly over count shards, with as few moves
// as possible. before and after hold their number in each shard, indexed by shard id from 1. unmoved is the number that
// stay in their shard.
func checkMinimalMoves(what string, before, after []int, unmoved, count int) error {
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
	if unmoved != most {
		return fmt.Errorf("a reshard to %s leaves %s in place, but %d could stay", words.Counted(count, "shard"), words.Counted(unmoved, what), most)
	}
	return nil
}

// reshardProgress is the state of a reshard when the leader of the configuration log last saw it advance.
type reshardProgress struct {
	started, epoch, copied uint64
	prepared               int
	since                  netsim.Time
}

var _ = ownersRules.define(rule{
	name: "reshard.is_given_up", spec: 14, scenario: "membership", at: atStep,
	description: "The leader rolls back a reshard that makes no progress.",
	only:        func(s *Scenario) bool { return s.Administration.Clients > 0 },
	check: func(r *run, o *observation) error {
		last := processState[reshardProgress](o.server)
		s, now, heartbeat := o.server, r.world.Now(), netsim.Time(o.server.settings.HeartbeatInterval)
		if s.adopted == nil || s.adopted.Reshard.Phase != view.Copying || !s.leads ||
			s.input.Full || s.machine.IsMemberDiskFull(s.adopted.MemberOf(s.life)) || // a hanging disk counts as full
			slices.Contains(r.output.Probes, core.ProbeReshardGivenUp) {
			*last = reshardProgress{since: now}
			return nil
		}
		c := s.adopted
		seen := reshardProgress{c.Reshard.Started, c.Epoch, s.machine.ReshardKeysCopied(), c.PreparedMemberCount(), last.since}
		if seen != *last || s.times.gap > 2*heartbeat {
			seen.since = now
			*last = seen
			return nil
		}
		if most := netsim.Time(s.settings.ReshardPatience) + 3*heartbeat; now-seen.since > most {
			return fmt.Errorf("the leader %s has seen no progress of a reshard for %s, but has not rolled it back", r.names[s.index], formatSeconds(now-seen.since))
		}
		return nil
	},
})

var _ = ownersRules.define(rule{
	name: "owner.has_copied_all", spec: 14, scenario: "membership", at: atEntry,
	description: "A replica id serves only after a valid full state transfer. The first owner of an unserved slot " +
		"has all surviving writes, and the other owners transfer them from it.",
	check: func(_ *run, o *observation) error {
		var served shard.Set
		for i := range o.before.Assignments {
			if a := &o.before.Assignments[i]; a.Stage == view.Serving && !o.after.HasEnded(a.Life) {
				served = served.Union(&a.Slots)
			}
		}
		for a := range pointersTo(o.after.Assignments) {
			was := assignmentOf(o.before, a.Replica)
			if a.Stage != view.Serving && a.Stage != view.Prepared || was == nil || was.Stage != view.Learning {
				continue
			}
			if a.Claimed < was.Since {
				return fmt.Errorf("log entry %d makes replica id %d an owner without a full state transfer since epoch %d", o.after.Index, a.Replica, was.Since)
			}
			orphans := a.Slots.Minus(&served)
			if orphans.IsEmpty() {
				continue
			}
			_, have := lastReportedProgress(o, a.Life)
			for other := range o.after.Writers {
				common := other.Slots.Intersect(&orphans)
				switch {
				case common.IsEmpty():
				case other.Stage == view.Learning && other.Since != o.after.Epoch:
					return fmt.Errorf("log entry %d makes replica id %d the first owner of its slots, but does not restart the state transfer of replica id %d", o.after.Index, a.Replica, other.Replica)
				case other.Stage == view.Closed && (!other.Fixed || !coversAllValidWrites(have, other, &common)):
					return fmt.Errorf("log entry %d makes replica id %d the first owner of its slots, although it lacks surviving writes of replica id %d", o.after.Index, a.Replica, other.Replica)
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

// fullTransfers holds the full state transfers that each incarnation has begun.
type fullTransfers map[view.IncarnationID][]fullTransfer

var _ = ownersRules.define(rule{
	name: "learner.copies_anew", spec: 14, scenario: "membership", at: atEntry,
	description: "A learner reports only a full state transfer that began after the log invalidated its previous " +
		"one.",
	updates: stateUpdates{atSendTransfer: func(r *run, _ *observation) {
		for send, pull := range sentBodies[*wire.Pull](r) {
			if m := send.Message; pull.Full && pull.Boot == 0 {
				begun := runState[fullTransfers](r)
				setMapEntry(begun, m.From, append((*begun)[m.From], fullTransfer{m.Epoch, pull.Slots}))
			}
		}
	}},
	check: func(r *run, o *observation) error {
		e, ok := o.entry.(view.Report)
		if !ok || o.server == nil {
			return nil
		}
		var open shard.Set // the slots that have an owner
		for i := range o.before.Assignments {
			if a := &o.before.Assignments[i]; a.Stage == view.Serving {
				open = open.Union(&a.Slots)
			}
		}
		for _, replica := range e.Ready {
			a := assignmentOf(o.before, replica)
			if a == nil || a.Stage != view.Learning || a.Since == a.Born || e.Epoch < a.Since {
				continue
			}
			left := a.Slots.Intersect(&open)
			for i := range o.before.Assignments { // it already had all data of the slots that it served
				if own := &o.before.Assignments[i]; own.Life == e.Life && (own.Stage == view.Serving || own.Stage == view.Prepared || own.Round > a.Since) {
					left = left.Minus(&own.Slots)
				}
			}
			for _, c := range (*runState[fullTransfers](r))[e.Life] {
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

var _ = ownersRules.define(rule{
	name: "report.counts_where_slots_stay", spec: 14, scenario: "membership", at: atEntry,
	description: "A member's report counts only for slots that its incarnation has held ever since, and for replica " +
		"ids that have not retired.",
	check: func(_ *run, o *observation) error {
		for r := range pointersTo(o.after.Reports) {
			held := slotsHeldSince(o.after, r.Life, r.Epoch)
			for _, part := range r.Have {
				if !held.Contains(&part.Slots) {
					return fmt.Errorf("after log entry %d, a report of incarnation %s counts for slots that it has not held continuously", o.after.Index, r.Life)
				}
				for _, dot := range part.Vector {
					if assignmentOf(o.after, dot.Replica) == nil {
						return fmt.Errorf("after log entry %d, a report of incarnation %s names the retired replica id %d", o.after.Index, r.Life, dot.Replica)
					}
				}
			}
		}
		return nil
	},
})

var _ = ownersRules.define(rule{
	name: "retired.is_inherited", spec: 14, scenario: "membership", at: atEntry,
	description: "A replica id retires only when all ready owners of its slots have its writes, and all other writes " +
		"that its incarnation holds.",
	check: func(_ *run, o *observation) error {
		for a := range o.before.Writers {
			if assignmentOf(o.after, a.Replica) != nil {
				continue
			}
			if err := checkSafeToRetire(o, a); err != nil {
				return fmt.Errorf("log entry %d retires replica id %d, although %w", o.after.Index, a.Replica, err)
			}
		}
		return nil
	},
})

var _ = ownersRules.define(rule{
	name: "audit.key_counts_are_right", spec: 5, at: atAudit,
	description: "After the faults have ended, a node reports the correct key count of each shard, and knows which " +
		"shards exist.",
	updates: stateUpdates{atSettled: func(r *run, _ *observation) {
		if r.oracle.newest != nil {
			*runState[keyCounts](r) = r.countKeys()
		}
	}},
	check: func(r *run, o *observation) error {
		plan, node, c := &r.plan[o.number], r.names[r.opStates[o.number].target], runState[keyCounts](r)
		switch {
		case plan.Op != wire.OpKeyCount || o.response == nil || r.needsLostState(o.number, o.status()):
		case int(plan.Shard) >= len(c.live):
			if o.status() != wire.StatusNoShard {
				return fmt.Errorf("%s responded with \"%s\" for shard %s, which does not exist", node, o.status(), plan.Shard)
			}
		case o.status().Succeeded() && (o.response.Count > c.live[plan.Shard]+r.maxKeysAddedByAudit() || o.response.Count+c.transient[plan.Shard] < c.live[plan.Shard]):
			return fmt.Errorf("%s reported %s in shard %s, but there are %d", node, words.Counted(int(o.response.Count), "key"), plan.Shard, c.live[plan.Shard])
		}
		return nil
	},
})
