package kvsim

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

// Configuration: one store forms, all members agree on its configuration, and changes of it are
// linearizable.
const configurationRules ruleGroup = "configuration"

var _ = configurationRules.define(rule{
	name: "form.one_founding", spec: 4, at: atStep,
	says: "One store forms, and all nodes belong to that one.",
	check: func(r *run, o *observation) error {
		c := o.server.machine.Configuration()
		if c != nil && r.oracle.cluster != c.Cluster {
			return fmt.Errorf("%s formed the store %016x, others formed %016x", r.names[o.server.index], c.Cluster, r.oracle.cluster)
		}
		return nil
	},
})

// deletion is whether a process has said that it was deleted from the view.
type deletion struct{ known bool }

var _ = configurationRules.define(rule{
	name: "settled.all_formed", spec: 4, at: atSettled, severity: severityGuard,
	says: "Every node of a settled store serves. A deleted node says that it was deleted.",
	notes: stateUpdates{
		atAdopt: func(_ *run, o *observation) { processState[deletion](o.server).known = false },
		atProbe: func(r *run, o *observation) {
			if slices.Contains(r.output.Probes, core.ProbeExcluded) {
				processState[deletion](o.server).known = true
			}
		},
	},
	check: func(r *run, _ *observation) error {
		for i, s := range r.servers {
			if r.isDead(i) {
				continue
			}
			c, obstacle := s.machine.Configuration(), s.machine.NotServingReason()
			deleted := r.oracle.newest != nil && r.oracle.newest.MemberAt(r.names[i]) < 0
			switch {
			case obstacle != "" && r.cannotFindCluster(s):
			case !r.isMember(i) && r.hasLostQuorum():
				if obstacle == "" || c != nil {
					return fmt.Errorf("%s is no member of the store any more, cannot become one, and does not say so: it %s", r.names[i], describeNotServingReason(obstacle))
				}
			case deleted && (c != nil || obstacle == "" || !processState[deletion](s).known):
				return fmt.Errorf("%s was deleted from the view and does not know: it %s", r.names[i], describeNotServingReason(obstacle))
			case !deleted && (c == nil || obstacle != ""):
				return fmt.Errorf("%s does not serve: it %s", r.names[i], describeNotServingReason(obstacle))
			}
		}
		return nil
	},
})

var _ = configurationRules.define(rule{
	name: "settled.configurations_agree", spec: 17, at: atSettled, severity: severityGuard,
	says: "All members of a settled store are in the same epoch. Nothing in it copies, leaves or waits to " +
		"retire.",
	check: func(r *run, _ *observation) error {
		c := r.oracle.newest
		if c == nil {
			return nil // no store has formed, and whoever could form one is gone
		}
		for i, s := range r.servers {
			own := s.machine.Configuration()
			if r.isMember(i) && own != nil && own.Epoch != c.Epoch {
				return fmt.Errorf("the newest configuration is that of index %d, epoch %d; %s has that of index %d, epoch %d",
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
		for i := range c.Assignments {
			if a := &c.Assignments[i]; a.Stage != view.Serving || a.Target {
				return errors.New(r.describeAssignment(a))
			}
		}
		for i := range c.Shards {
			if len(c.Shards[i].Serving) == 0 {
				return fmt.Errorf("nobody serves shard %s", c.Shards[i].ID)
			}
		}
		return nil
	},
})

var _ = configurationRules.define(rule{
	name: "replica.has_one_life", spec: 17, at: atAdopt,
	says: "A replica id belongs to one life for ever.",
	check: func(r *run, o *observation) error {
		c := o.server.adopted
		for i := range c.Assignments {
			if a, of := &c.Assignments[i], r.oracle.replica(c.Assignments[i].Replica); c == r.oracle.newest && of.life != a.Life {
				if r.impact.forked = r.impact.diskLied && r.exempt(diskHasLied, 0); r.impact.forked {
					return nil
				}
				return fmt.Errorf("replica id %d was that of life %s and is given to life %s", a.Replica, of.life, a.Life)
			}
		}
		return nil
	},
})

var _ = configurationRules.define(rule{
	name: "configuration.is_the_same_everywhere", spec: 17, at: atAdopt, needsHonestDisk: true,
	says: "Configurations of one index are equal byte by byte. Those of one epoch have the same members, layout and " +
		"owners.",
	notes: stateUpdates{atBootstrap: func(r *run, _ *observation) { *runState[configFingerprints](r) = nil }},
	check: func(r *run, o *observation) error {
		if o.server.adopted.Cluster != r.oracle.cluster {
			return nil // form.one_founding says so
		}
		return runState[configFingerprints](r).add(o.server.adopted, &r.buffers.scratch)
	},
})

var _ = configurationRules.define(rule{
	name: "entry.counts_once", spec: 17, scenario: "membership", at: atEntry,
	says: "An entry that comes twice, late, or for another life changes nothing.",
	check: func(_ *run, o *observation) error {
		if o.before == o.after {
			return nil
		}
		if why := staleEntryReason(o.before, o.entry); why != "" {
			return fmt.Errorf("entry %d of the log has changed the configuration, though %s", o.after.Index, why)
		}
		return nil
	},
})

// logBefore is the configuration log of a process after its previous step.
type logBefore struct {
	open, full        bool
	applied, snapshot uint64
}

var _ = configurationRules.define(rule{
	name: "log.is_shortened", spec: 18, at: atStep,
	says: "A configuration log that has grown too long is compacted in the next step.",
	check: func(r *run, o *observation) error {
		s, now, kept := o.server, &o.server.log, &o.server.hot.logBefore
		before := *kept
		*kept = logBefore{len(now.Voters) > 0, s.input.Full, now.Applied, now.Snapshot}
		if s.input.Full || s.adopted == nil || !before.open || now.Snapshot != before.snapshot {
			return nil
		}
		if long, most := before.applied-before.snapshot, uint64(cmp.Or(s.settings.Limits.Entries, 1024)); long >= most {
			if before.full {
				return nil // the log asks to be compacted in the first step that has room
			}
			return fmt.Errorf("the log of %s has %d entries that count, may have %d, and is not shortened", r.names[s.index], long, most)
		}
		return nil
	},
})

var _ = configurationRules.define(rule{
	name: "administration", spec: 23, scenario: "membership", at: atEnd,
	says: "The administrative requests are linearizable: one order of them explains all answers, and the members " +
		"and shards in the end.",
	only:  func(s *Scenario) bool { return s.Administration.Clients > 0 },
	check: func(r *run, _ *observation) error { return failureAsError(r.checkAdministration()) },
})

var _ = configurationRules.define(rule{
	name: "change.is_known_to_all", spec: 23, scenario: "membership", at: atReply,
	says: "When a new member or layout is answered as done, every member that is up knows of it, as the answering " +
		"node sees them.",
	check: func(r *run, o *observation) error {
		op, outcome := r.plan[o.number].Op, &o.response.Outcome
		if op != wire.OpAddMember && op != wire.OpReshard || o.response.Status != wire.StatusAnswered || outcome.Result != view.Done || o.server.adopted == nil {
			return nil
		}
		if added := assignmentOf(o.server.adopted, outcome.Replica); op == wire.OpAddMember && (added == nil || added.Stage != view.Serving) {
			return nil // it has served, and that is over
		}
		for i := range o.server.adopted.Members {
			life := o.server.adopted.Members[i].Life
			if life == 0 || life == o.server.life || !o.server.machine.Up(i) || r.received != nil && r.received.From == life {
				continue // that one may have been heard again in this very step, after the answer
			}
			s := r.servers[r.oracle.serverOf(life)]
			if s == nil || s.life != life || s.adopted == nil {
				continue
			}
			reshard, a := &s.adopted.Reshard, assignmentOf(s.adopted, outcome.Replica)
			if op == wire.OpReshard && (reshard.Started < outcome.Index || reshard.Started == outcome.Index && reshard.Phase != view.Switched) ||
				op == wire.OpAddMember && (s.adopted.NextReplica <= outcome.Replica || a != nil && a.Stage < view.Serving) {
				return fmt.Errorf("%s answers that %s is done, and %s, which is up, does not know of it", r.names[o.server.index], op, r.names[s.index])
			}
		}
		return nil
	},
})

var _ = configurationRules.define(rule{
	name: "audit.views_are_complete", spec: 19, at: atAudit,
	says: "The view of a healed node lists exactly the members.",
	check: func(r *run, o *observation) error {
		if r.plan[o.number].Op == wire.OpView && o.status().Succeeded() && !slices.Equal(o.response.Members, r.members()) {
			return fmt.Errorf("the view of %s is %s; members are %s", r.names[r.opStates[o.number].target], words.List(o.response.Members), words.List(r.members()))
		}
		return nil
	},
})

// members lists the addresses of all who belong to the store and are not lost: what a view shows.
func (r *run) members() (addresses []string) {
	for i := range r.oracle.newest.Members {
		if m := &r.oracle.newest.Members[i]; !r.isMemberLost(m) && (m.Life != 0 || !r.impact.stuck && !r.cannotFindCluster(r.servers[r.serverAt(m.Address)])) {
			addresses = append(addresses, m.Address)
		}
	}
	return addresses
}
