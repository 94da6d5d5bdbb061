package kvsim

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

// Owners: slots move with all their writes, and no more of them than necessary.
const ownersRules ruleGroup = "owners"

var _ = ownersRules.define(rule{
	name: "reshard.has_enough_nodes", spec: 21, scenario: "membership", at: atNewestConfig,
	says: "A reshard begins only if each shard gets two nodes that are up, or the store is one node.",
	check: func(r *run, o *observation) error {
		c := r.oracle.newest
		if c.Reshard.Phase != view.Copying || c.Reshard.Started == o.before.Reshard.Started {
			return nil
		}
		if up := len(c.Reshard.Require); up < 2*c.Reshard.Count && len(c.Members) > 1 {
			return fmt.Errorf("a reshard to %s begins with %s", words.Counted(c.Reshard.Count, "shard"), words.Counted(up, "node"))
		}
		return nil
	},
})

var _ = ownersRules.define(rule{
	name: "reshard.moves_the_fewest", spec: 21, scenario: "membership", at: atNewestConfig,
	says: "A reshard moves no more slots and members than necessary. The new shards differ by one member at most.",
	check: func(r *run, o *observation) error {
		c := r.oracle.newest
		if c.Reshard.Phase != view.Copying || c.Reshard.Started == o.before.Reshard.Started {
			return nil
		}
		count := c.Reshard.Count
		now, then, stay := make([]int, shard.MaxShards+1), make([]int, shard.MaxShards+1), 0
		for slot := range shard.Slot(shard.Slots) {
			from, to := c.Layout.Owner(slot), c.Target.Owner(slot)
			now[from]++
			then[to]++
			if from == to {
				stay++
			}
		}
		if err := fewest("slot", now, then, stay, count); err != nil {
			return err
		}
		clear(now)
		clear(then)
		stay = 0
		for _, replica := range c.Reshard.Require {
			a := c.Assignment(replica)
			from := c.Members[c.MemberOf(a.Life)].Shard
			now[from]++
			then[a.Shard]++
			if from == a.Shard {
				stay++
			}
		}
		return fewest("member", now, then, stay, count)
	},
})

// fewest tells whether things were spread over count shards, evenly, and as many as possible stay where they are. now and
// then are how many each shard has, from 1 on; stay is the number of those that do not move.
func fewest(what string, now, then []int, stay, count int) error {
	total := 0
	for id := range then {
		total += then[id]
		if id > count && then[id] > 0 || id == 0 && then[id] > 0 {
			return fmt.Errorf("a reshard to %s puts a %s into shard %d", words.Counted(count, "shard"), what, id)
		}
	}
	each, larger := total/count, total%count
	most := 0
	for id := 1; id <= count; id++ {
		if then[id] < each || then[id] > each+1 {
			return fmt.Errorf("a reshard gives shard %d %s, of %d in %s", id, words.Counted(then[id], what), total, words.Counted(count, "shard"))
		}
		most += min(now[id], each)
		if now[id] > each && larger > 0 {
			most++
			larger--
		}
	}
	if stay != most {
		return fmt.Errorf("a reshard to %s leaves %s where they are, %d could stay", words.Counted(count, "shard"), words.Counted(stay, what), most)
	}
	return nil
}

// pace is how far a reshard had come when a server that leads the log last saw it move.
type pace struct {
	started, epoch, copied uint64
	prepared               int
	since                  netsim.Time
}

var _ = ownersRules.define(rule{
	name: "reshard.is_given_up", spec: 21, scenario: "membership", at: atStep,
	says: "The leader rolls back a reshard that makes no progress.",
	only: func(s *Scenario) bool { return s.Administration.Clients > 0 },
	check: func(r *run, o *observation) error {
		last := processState[pace](o.server)
		s, now, beat := o.server, r.world.Now(), netsim.Time(o.server.settings.HeartbeatInterval)
		if o.server.input.Full || s.adopted == nil || s.adopted.Reshard.Phase != view.Copying || view.IncarnationID(s.log.Leader) != s.life ||
			slices.Contains(r.output.Probes, core.ProbeReshardGivenUp) {
			*last = pace{since: now}
			return nil
		}
		c := s.adopted
		seen := pace{c.Reshard.Started, c.Epoch, s.machine.Copied(), c.Prepared(), last.since}
		if seen != *last || s.times.gap > 2*beat {
			seen.since = now
			*last = seen
			return nil
		}
		if most := netsim.Time(s.settings.ReshardPatience) + 3*beat; now-seen.since > most && !s.machine.Full(c.MemberOf(s.life)) {
			return fmt.Errorf("%s leads, has seen no progress of a reshard for %s, and does not roll it back", r.names[s.index], formatSeconds(now-seen.since))
		}
		return nil
	},
})

var _ = ownersRules.define(rule{
	name: "reshard.leaves_nothing_behind", spec: 21, scenario: "membership", at: atEntry,
	says: "When a reshard is over, each of its assignments is in force or closed.",
	check: func(_ *run, o *observation) error {
		copying := o.after.Reshard.Phase == view.Copying
		for i := range o.after.Assignments {
			if a := &o.after.Assignments[i]; a.Target && (!copying || a.Stage == view.Closed) || a.Stage == view.Prepared && !a.Target {
				return fmt.Errorf("after entry %d, replica id %d is one of a layout to come, and no reshard copies to that", o.after.Index, a.Replica)
			}
		}
		if copying != (o.after.Target != nil) {
			return fmt.Errorf("after entry %d, there is a layout to come: %t; a reshard copies: %t", o.after.Index, o.after.Target != nil, copying)
		}
		return nil
	},
})

var _ = ownersRules.define(rule{
	name: "owner.has_copied_all", spec: 21, scenario: "membership", at: atEntry,
	says: "No replica id serves before a full copy that counts. The first owner of an unserved slot has all that is " +
		"left, and the others copy from it.",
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
				return fmt.Errorf("entry %d makes replica id %d an owner, without a full copy since epoch %d", o.after.Index, a.Replica, was.Since)
			}
			orphans := a.Slots.Minus(&served)
			if orphans.IsEmpty() {
				continue
			}
			_, have := lastReportedProgress(o, a.Life)
			for other := range pointersTo(o.after.Assignments) {
				common := other.Slots.Intersect(&orphans)
				switch {
				case common.IsEmpty():
				case other.Stage == view.Learning && other.Since != o.after.Epoch:
					return fmt.Errorf("entry %d makes replica id %d the first owner of its slots, and the copy of %d counts", o.after.Index, a.Replica, other.Replica)
				case other.Stage == view.Closed && (!other.Fixed || !coversAllValidWrites(have, other, &common)):
					return fmt.Errorf("entry %d makes replica id %d the first owner of its slots, without all that is left of %d", o.after.Index, a.Replica, other.Replica)
				}
			}
		}
		return nil
	},
})

// fullCopy is a copy of everything in some slots.
type fullCopy struct {
	epoch uint64
	slots shard.Set
}

// fullCopies are those that each life has begun.
type fullCopies map[view.IncarnationID][]fullCopy

var _ = ownersRules.define(rule{
	name: "learner.copies_anew", spec: 21, scenario: "membership", at: atEntry,
	says: "A learner reports only a full copy that began after the log had voided its previous copy.",
	notes: stateUpdates{atSendTransfer: func(r *run, _ *observation) {
		for send, pull := range sentBodies[*wire.Pull](r) {
			if m := send.Message; pull.Full && pull.Boot == 0 {
				begun := runState[fullCopies](r)
				setMapEntry(begun, m.From, append((*begun)[m.From], fullCopy{m.Epoch, pull.Slots}))
			}
		}
	}},
	check: func(r *run, o *observation) error {
		e, ok := o.entry.(view.Report)
		if !ok || o.server == nil {
			return nil
		}
		var open shard.Set // that somebody serves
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
			for i := range o.before.Assignments { // of what it served then it had everything
				if own := &o.before.Assignments[i]; own.Life == e.Life && (own.Stage == view.Serving || own.Stage == view.Prepared || own.Round > a.Since) {
					left = left.Minus(&own.Slots)
				}
			}
			for _, c := range (*runState[fullCopies](r))[e.Life] {
				if c.epoch >= a.Since {
					left = left.Minus(&c.slots)
				}
			}
			if !left.IsEmpty() {
				return fmt.Errorf("%s reports a full copy for replica id %d, and has begun none since epoch %d", e.Life, replica, a.Since)
			}
		}
		return nil
	},
})

var _ = ownersRules.define(rule{
	name: "report.counts_where_slots_stay", spec: 21, scenario: "membership", at: atEntry,
	says: "A report counts only in slots that its life has held ever since, and for replica ids that have not " +
		"retired.",
	check: func(_ *run, o *observation) error {
		for r := range pointersTo(o.after.Reports) {
			held := slotsHeldSince(o.after, r.Life, r.Epoch)
			for _, part := range r.Have {
				if !held.Contains(&part.Slots) {
					return fmt.Errorf("after entry %d, a report of %s counts for slots that it has not held since", o.after.Index, r.Life)
				}
				for _, dot := range part.Vector {
					if assignmentOf(o.after, dot.Replica) == nil {
						return fmt.Errorf("after entry %d, a report of %s names replica id %d, which has retired", o.after.Index, r.Life, dot.Replica)
					}
				}
			}
		}
		return nil
	},
})

var _ = ownersRules.define(rule{
	name: "retired.is_inherited", spec: 21, scenario: "membership", at: atEntry,
	says: "A replica id retires only when all ready heirs have its writes, and all that its life holds.",
	check: func(_ *run, o *observation) error {
		for a := range pointersTo(o.before.Assignments) {
			if assignmentOf(o.after, a.Replica) != nil {
				continue
			}
			if err := checkSafeToRetire(o, a); err != nil {
				return fmt.Errorf("entry %d retires replica id %d, though %w", o.after.Index, a.Replica, err)
			}
		}
		return nil
	},
})

var _ = ownersRules.define(rule{
	name: "serving.holds_what_retired", spec: 21, scenario: "membership", at: atNewestConfig, needsHonestDisk: true,
	says: "The owner of a slot has all writes of retired replica ids there: no token can name them any more.",
	check: func(r *run, o *observation) error {
		c := r.oracle.newest
		if c.Epoch == o.before.Epoch {
			return nil
		}
		retired := len(c.Retirements) != len(o.before.Retirements)
		for a := range pointersTo(c.Assignments) {
			was := o.before.Assignment(a.Replica)
			if a.Stage != view.Serving || !retired && was != nil && was.Stage == view.Serving {
				continue
			}
			s := r.servers[r.oracle.serverOf(a.Life)]
			if s == nil || s.life != a.Life || s.isWiped() {
				continue
			}
			for k := range c.Retirements {
				if err := r.checkHasAllWritesOf(s, a, c.Retirements[k].Replica); err != nil {
					return err
				}
			}
		}
		return nil
	},
})

var _ = ownersRules.define(rule{
	name: "audit.key_counts_are_right", spec: 5, at: atAudit,
	says: "A healed node counts the keys of a shard rightly, and knows which shards exist.",
	notes: stateUpdates{atSettled: func(r *run, _ *observation) {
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
				return fmt.Errorf("%s answers \"%s\" about shard %s, which does not exist", node, o.status(), plan.Shard)
			}
		case o.status().Succeeded() && (o.response.Count > c.live[plan.Shard]+r.maxKeysAddedByAudit() || o.response.Count+c.transient[plan.Shard] < c.live[plan.Shard]):
			return fmt.Errorf("%s counts %s in shard %s, there are %d", node, words.Counted(int(o.response.Count), "key"), plan.Shard, c.live[plan.Shard])
		}
		return nil
	},
})
