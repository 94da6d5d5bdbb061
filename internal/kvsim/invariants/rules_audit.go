package invariants

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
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
		if !r.IsMemberLost(m) && (m.Life != 0 || !r.IsDead(at) && !r.CannotFindCluster(r.Servers[at])) {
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
		case plan.Op != wire.OpKeyCount || o.Response == nil || r.hasRevealedFalseSync(o):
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
		case status.Succeeded(), r.hasRevealedFalseSync(o):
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
	description: "All clients have finished when the run ends, unless the operator has given the cluster up.",
	check: func(r *run, _ *harness.Observation) error {
		for i := range r.clients {
			if c := &r.clients[i]; (c.waiting || c.next < len(c.operations)) && r.Impact.Abandoned == "" {
				return errors.New("client " + clientName(i) + " has not finished at the end of the run")
			}
		}
		return nil
	},
})

// hasRevealedFalseSync reports whether an audit request has failed because the audit itself made a node start over. That
// node rejects requests until it has rejoined, and requests that need its lost writes wait as long.
func (r *run) hasRevealedFalseSync(o *harness.Observation) bool {
	f := &r.opStates[o.Number]
	late := r.Impact.StartedOverLate
	if o.Response == nil {
		return late != 0 && slices.ContainsFunc(f.Need.Vector, r.Known.IsWriteLost)
	}
	return late.Has(netsim.NodeID(f.Target)) && (o.Status() == wire.StatusForming || o.Status() == wire.StatusRefused)
}
