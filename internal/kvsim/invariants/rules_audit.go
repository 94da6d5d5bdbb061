package invariants

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

var _ = define(harness.ConfigurationRules, workloadRule{
	name: "audit.views_are_complete", spec: 12, at: harness.AtAudit,
	description: "After the faults have ended, each node's view lists exactly the members.",
	check: func(r *run, o *harness.Observation) error {
		if r.plan[o.Number].Op == wire.OpView && o.Status().Succeeded() && !slices.Equal(o.Response.Members, r.expectedView()) {
			return fmt.Errorf("the view of %s is %s, but the members are %s", r.Names[r.opStates[o.Number].Target], words.List(o.Response.Members), words.List(r.expectedView()))
		}
		return nil
	},
})

// expectedView returns the addresses that a view must list: those of all members that are not lost, and of the invited
// nodes that are able to join.
func (r *run) expectedView() (addresses []string) {
	for m := range harness.PointersTo(r.Known.Newest.Members) {
		at := int(r.ServerAt(m.Address))
		if !r.IsMemberLost(m) && (m.Life != 0 || !r.Impact.Stuck && !r.IsDead(at) && !r.CannotFindCluster(r.Servers[at])) {
			addresses = append(addresses, m.Address)
		}
	}
	return addresses
}

var _ = define(harness.OwnersRules, workloadRule{
	name: "audit.key_counts_are_right", spec: 5, at: harness.AtAudit,
	description: "After the faults have ended, a node reports the correct key count of each shard, and knows which " +
		"shards exist.",
	updates: stateUpdatesOf{harness.AtSettled: func(r *run, _ *harness.Observation) {
		if r.Known.Newest != nil {
			*harness.RunState[keyCounts](r.Run) = r.countKeys()
		}
	}},
	check: func(r *run, o *harness.Observation) error {
		plan, node, c := &r.plan[o.Number], r.Names[r.opStates[o.Number].Target], harness.RunState[keyCounts](r.Run)
		switch {
		case plan.Op != wire.OpKeyCount || o.Response == nil || r.needsLostState(o.Number, o.Status()):
		case int(plan.Shard) >= len(c.live):
			if o.Status() != wire.StatusNoShard {
				return fmt.Errorf("%s responded with \"%s\" for shard %s, which does not exist", node, o.Status(), plan.Shard)
			}
		case o.Status().Succeeded() && (o.Response.Count > c.live[plan.Shard]+r.maxKeysAddedByAudit() || o.Response.Count+c.transient[plan.Shard] < c.live[plan.Shard]):
			return fmt.Errorf("%s reported %s in shard %s, but there are %d", node, words.Counted(int(o.Response.Count), "key"), plan.Shard, c.live[plan.Shard])
		}
		return nil
	},
})

var _ = define(harness.RequestsRules, workloadRule{
	name: "audit.every_question_is_answered", spec: 6, at: harness.AtAudit,
	description: "After the faults have ended, the cluster serves every request, with any token that it has ever " +
		"issued.",
	check: func(r *run, o *harness.Observation) error {
		plan, node, status := &r.plan[o.Number], r.Names[r.opStates[o.Number].Target], o.Status()
		switch {
		case status.Succeeded(), r.needsLostState(o.Number, status):
			return nil
		case o.Response == nil && plan.Op.Writes() && plan.Copies != core.CopiesOne && r.HasLostQuorum() && r.mayAuditWriteFail(plan, wire.StatusUnconfirmed):
			return nil // the wait for a lost replica outlasts the run
		case o.Response == nil && r.endedBeforeRejection(o.Number):
			return nil
		case o.Response == nil && !(r.scenario.VariesSettings && r.mayAuditWriteFail(plan, wire.StatusUnknown)): // or syncs outlast a short RetryInterval
			waited := r.opStates[o.Number].Returned - r.opStates[o.Number].Invoked
			return fmt.Errorf("%s did not respond to the request for %s within %s, although all faults have ended", node, describeQuery(plan), harness.FormatSeconds(waited))
		case o.Response == nil, plan.Op == wire.OpKeyCount && int(plan.Shard) > len(r.Known.Newest.Shards), plan.Op.Writes() && r.mayAuditWriteFail(plan, status):
			return nil
		case plan.Op.Writes() && r.timedOutOnSlowSyncs(o):
			return nil
		}
		return fmt.Errorf("%s responded with \"%s\" to the request for %s, although all faults have ended%s", node, status, describeQuery(plan), reasonSuffix(o.Response.Reason))
	},
})

var _ = define(harness.RequestsRules, workloadRule{
	name: "audit.is_finished", spec: 7, at: harness.AtEnd,
	description: "All clients have finished when the run ends, unless they waited for data that is permanently lost.",
	check: func(r *run, _ *harness.Observation) error {
		for i := range r.clients {
			if c := &r.clients[i]; (c.waiting || c.next < len(c.operations)) && r.DescribeUnrecoverableDamage() == "" {
				return errors.New("client " + clientName(i) + " has not finished at the end of the run")
			}
		}
		return nil
	},
})

// needsLostState reports whether an audit request depends on something that is permanently lost. status is the status
// of the response, or zero if there was none.
func (r *run) needsLostState(opIndex int32, status wire.Status) bool {
	plan, c := &r.plan[opIndex], r.Known.Newest
	switch {
	case r.CannotBootstrap(), status == wire.StatusForming && plan.Op.IsCausallyConsistent() && r.IsRestoreStuck():
		return true
	case c == nil:
		return false
	case r.Servers[r.opStates[opIndex].Target].Reborn && (status == wire.StatusForming || status == wire.StatusRefused):
		return true // the audit itself made the node discover its data loss
	case status == 0 && slices.ContainsFunc(r.opStates[opIndex].Need.Vector, r.isLossRevealedByAudit):
		return true
	case status == wire.StatusOverloaded && r.HasLostQuorum():
		return true // requests that wait in vain cannot be detected, and fill the queue
	case plan.Op == wire.OpKeyCount:
		return r.IsConfigChangeStuck() || r.IsShardAbandoned(plan.Shard)
	case plan.Op == wire.OpList:
		return r.IsConfigChangeStuck() || slices.ContainsFunc(c.Shards, func(s view.Shard) bool { return r.IsShardAbandoned(s.ID) }) ||
			status == wire.StatusRefused && r.HasLostQuorum()
	case !plan.Op.AppliesToKey():
		return false
	}
	if owner := c.Layout.Owner(shard.SlotOf(plan.Key)); r.IsShardAbandoned(owner) {
		return true
	}
	if status == wire.StatusForming && plan.Op.Writes() && r.cannotFinishLeaving(r.Servers[r.opStates[opIndex].Target]) {
		return true
	}
	isUndecidable := func(dot causal.Dot) bool { return r.IsLossUndecidable(shard.SlotOf(plan.Key), dot) }
	if (status == 0 || status == wire.StatusUnsatisfied) && slices.ContainsFunc(r.opStates[opIndex].Need.Vector, isUndecidable) {
		return true
	}
	if !r.HasLostQuorum() {
		return false
	}
	if r.isEpochLost(r.opStates[opIndex].Need.Epoch) {
		return true
	}
	// A node that returned without its data cannot rejoin.
	return status == wire.StatusForming || slices.ContainsFunc(r.opStates[opIndex].Need.Vector, func(dot causal.Dot) bool {
		return r.Known.IsWriteLost(dot) || r.isUncoverable(shard.SlotOf(plan.Key), dot)
	})
}

// isLossRevealedByAudit reports whether a write is lost, and its writer has learned that only during the audit. Requests
// that depend on it then wait until the cluster has replaced the writer (SPEC §13), which can take an election.
func (r *run) isLossRevealedByAudit(dot causal.Dot) bool {
	a := r.Known.Newest.Assignment(dot.Replica)
	return a != nil && a.Life != 0 && r.Known.IsWriteLost(dot) && r.Servers[r.Known.ServerOf(a.Life)].Reborn
}

// isEpochLost reports whether a disk has lied, and no server has a configuration of the given epoch or a later one.
func (r *run) isEpochLost(epoch uint64) bool {
	return r.Impact.DiskLied && !slices.ContainsFunc(r.Servers, func(s *harness.Server) bool {
		return s != nil && s.Adopted != nil && s.Adopted.Epoch >= epoch
	})
}

// cannotFinishLeaving reports whether a member is leaving, and holds slots that no owner can take over (SPEC §12), or a
// backup whose import needs a shard that is permanently lost (§27). It then stays, and rejects writes.
func (r *run) cannotFinishLeaving(s *harness.Server) bool {
	c := r.Known.Newest
	if at := c.MemberOf(s.Life); at < 0 || !c.Members[at].Leaving {
		return false
	}
	if s.Machine.Stats().ToRestore != 0 && r.HasAbandonedShard() {
		return true
	}
	return slices.ContainsFunc(c.AssignmentsOf(s.Life), func(a *view.Assignment) bool {
		return a.Slots.Intersects(new(r.StuckSlots()))
	})
}

// isUncoverable reports whether the writer of a dot is lost and no member covers the dot in a slot. The write itself
// may have survived in another slot, through a state transfer that was split.
func (r *run) isUncoverable(slot shard.Slot, dot causal.Dot) bool {
	c := r.Known.Newest
	a := c.Assignment(dot.Replica)
	if a == nil || !a.Slots.Has(slot) {
		return false
	}
	if writer := c.MemberOf(a.Life); writer >= 0 && !r.IsMemberLost(&c.Members[writer]) {
		return false
	}
	return !slices.ContainsFunc(r.Servers, func(s *harness.Server) bool {
		return s != nil && r.IsMember(s.Index) && s.Machine.Applied().At(slot).Covers(dot)
	})
}
