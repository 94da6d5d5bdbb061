package invariants

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// configurationRules check that only one cluster bootstraps, and that all members agree on its configuration.
const configurationRules ruleGroup = "configuration"

// removalAwareness records whether a process has reported that it was removed from the cluster.
type removalAwareness struct{ known bool }

var _ = configurationRules.define(rule{
	name: "settled.all_formed", spec: 4, at: atSettled, severity: severityGuard,
	description: "Every node of a settled cluster serves requests. A removed node reports that it was removed.",
	updates: stateUpdates{
		atAdopt: func(_ *run, o *observation) { processState[removalAwareness](o.server).known = false },
		atProbe: func(r *run, o *observation) {
			if slices.Contains(r.output.Probes, core.ProbeExcluded) {
				processState[removalAwareness](o.server).known = true
			}
		},
	},
	check: func(r *run, _ *observation) error {
		for i, s := range r.servers {
			if r.isDead(i) {
				continue
			}
			c, reason := s.machine.Configuration(), s.machine.NotServingReason()
			removed := r.oracle.newest != nil && r.oracle.newest.MemberAt(r.names[i]) < 0
			switch {
			case reason != "" && r.cannotFindCluster(s):
			case !r.isMember(i) && r.hasLostQuorum():
				if reason == "" || c != nil {
					return fmt.Errorf("%s is no longer a member and cannot rejoin, but does not report that: it %s", r.names[i], describeNotServingReason(reason))
				}
			case removed && (c != nil || reason == "" || !processState[removalAwareness](s).known):
				return fmt.Errorf("%s was removed from the cluster but has not noticed: it %s", r.names[i], describeNotServingReason(reason))
			case !removed && (c == nil || reason != ""):
				return fmt.Errorf("%s is not serving: it %s", r.names[i], describeNotServingReason(reason))
			}
		}
		return nil
	},
})

var _ = configurationRules.define(rule{
	name: "settled.configurations_agree", spec: 10, at: atSettled, severity: severityGuard,
	description: "All members of a settled cluster are in the same epoch. No state transfer, removal or retirement " +
		"is pending.",
	check: func(r *run, _ *observation) error {
		c := r.oracle.newest
		if c == nil {
			return nil // no cluster has bootstrapped, and the nodes that could bootstrap one are gone
		}
		for i, s := range r.servers {
			own := s.machine.Configuration()
			if r.isMember(i) && own != nil && own.Epoch != c.Epoch {
				return fmt.Errorf("the newest configuration has index %d and epoch %d, but the configuration of %s has index %d and epoch %d",
					c.Index, c.Epoch, r.names[i], own.Index, own.Epoch)
			}
		}
		if r.hasLostQuorum() || r.isConfigChangeStuck() {
			return nil
		}
		for m := range pointersTo(c.Members) {
			at := int(r.serverAt(m.Address))
			if m.Life == 0 && r.cannotFindCluster(r.servers[at]) {
				continue
			}
			if (m.Leaving || r.isDead(at) || r.servers[at].machine.Incarnation() != m.Life) && !r.isShardAbandoned(m.Shard) {
				return errors.New(r.describeStaleMember(m))
			}
		}
		for a := range c.Writers {
			if a.Stage != view.Serving || a.Target {
				return errors.New(r.describeAssignment(a))
			}
		}
		for i := range c.Shards {
			if len(c.Shards[i].Serving) == 0 {
				return fmt.Errorf("no member serves shard %s", c.Shards[i].ID)
			}
		}
		return nil
	},
})

var _ = configurationRules.define(rule{
	name: "replica.has_one_life", spec: 10, at: atAdopt,
	description: "A replica id is never assigned to a second incarnation.",
	check: func(r *run, o *observation) error {
		c := o.server.adopted
		for a := range c.Writers {
			if of := r.oracle.replica(a.Replica); c == r.oracle.newest && of.life != a.Life {
				if r.impact.forked = r.impact.diskLied && r.exempt(diskHasLied, 0); r.impact.forked {
					return nil
				}
				return fmt.Errorf("replica id %d belonged to incarnation %s and was reassigned to incarnation %s", a.Replica, of.life, a.Life)
			}
		}
		return nil
	},
})

var _ = configurationRules.define(rule{
	name: "entry.counts_once", spec: 10, scenario: "membership", at: atEntry,
	description: "A log entry that is a duplicate, is outdated, or is meant for another incarnation has no effect.",
	check: func(_ *run, o *observation) error {
		if o.before == o.after {
			return nil
		}
		if why := staleEntryReason(o.before, o.entry); why != "" {
			return fmt.Errorf("log entry %d changed the configuration, although %s", o.after.Index, why)
		}
		return nil
	},
})

// previousLogStatus is the status of a process's configuration log after its previous step.
type previousLogStatus struct {
	open, full        bool
	applied, snapshot uint64
}

var _ = configurationRules.define(rule{
	name: "log.is_shortened", spec: 11, at: atStep,
	description: "A configuration log that has grown too long is compacted in the next step.",
	check: func(r *run, o *observation) error {
		s, now, kept := o.server, &o.server.log, &o.server.hot.previousLogStatus
		before := *kept
		*kept = previousLogStatus{len(now.Voters) > 0, s.input.Full, now.Applied, now.Snapshot}
		if s.input.Full || s.adopted == nil || !before.open || now.Snapshot != before.snapshot {
			return nil
		}
		if length, limit := before.applied-before.snapshot, uint64(cmp.Or(s.settings.Limits.Entries, 1024)); length >= limit {
			if before.full {
				return nil // the log requests compaction in the first step in which the disk has space
			}
			return fmt.Errorf("the configuration log of %s has %d applied entries and a limit of %d, but was not compacted", r.names[s.index], length, limit)
		}
		return nil
	},
})

var _ = configurationRules.define(rule{
	name: "change.is_known_to_all", spec: 16, scenario: "membership", at: atReply,
	description: "When a node reports that a member was added or a reshard is complete, every member that it " +
		"considers up knows of the change.",
	check: func(r *run, o *observation) error {
		op, outcome := r.plan[o.number].Op, &o.response.Outcome
		if op != wire.OpAddMember && op != wire.OpReshard || o.response.Status != wire.StatusAnswered || outcome.Result != view.Done || o.server.adopted == nil {
			return nil
		}
		if added := assignmentOf(o.server.adopted, outcome.Replica); op == wire.OpAddMember && (added == nil || added.Stage != view.Serving) {
			return nil // the added member did serve, but no longer does
		}
		for i := range o.server.adopted.Members {
			life := o.server.adopted.Members[i].Life
			if life == 0 || life == o.server.life || !o.server.machine.IsMemberUp(i) || r.received != nil && r.received.From == life {
				continue // a sender may have been marked as up in this step, after the response was produced
			}
			s := r.servers[r.oracle.serverOf(life)]
			if s == nil || s.life != life || s.adopted == nil {
				continue
			}
			reshard, a := &s.adopted.Reshard, assignmentOf(s.adopted, outcome.Replica)
			if op == wire.OpReshard && (reshard.Started < outcome.Index || reshard.Started == outcome.Index && reshard.Phase != view.Switched) ||
				op == wire.OpAddMember && (s.adopted.NextReplica <= outcome.Replica || a != nil && a.Stage < view.Serving) {
				return fmt.Errorf("%s reported that %s is complete, but %s is up and does not know of it", r.names[o.server.index], op, r.names[s.index])
			}
		}
		return nil
	},
})

var _ = configurationRules.define(rule{
	name: "audit.views_are_complete", spec: 12, at: atAudit,
	description: "After the faults have ended, each node's view lists exactly the members.",
	check: func(r *run, o *observation) error {
		if r.plan[o.number].Op == wire.OpView && o.status().Succeeded() && !slices.Equal(o.response.Members, r.expectedView()) {
			return fmt.Errorf("the view of %s is %s, but the members are %s", r.names[r.opStates[o.number].target], words.List(o.response.Members), words.List(r.expectedView()))
		}
		return nil
	},
})

// expectedView returns the addresses that a view must list: those of all members that are not lost, and of the invited
// nodes that are able to join.
func (r *run) expectedView() (addresses []string) {
	for m := range pointersTo(r.oracle.newest.Members) {
		at := int(r.serverAt(m.Address))
		if !r.isMemberLost(m) && (m.Life != 0 || !r.impact.stuck && !r.isDead(at) && !r.cannotFindCluster(r.servers[at])) {
			addresses = append(addresses, m.Address)
		}
	}
	return addresses
}
