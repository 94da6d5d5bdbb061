package invariants

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// A hand-written fault schedule can do more damage than the store is guaranteed to survive. The rules then stop
// requiring what is unrecoverable, but still check everything else, and the result says what was lost.

// isClusterForgotten reports whether no remaining node knows of the bootstrapped cluster. All that knew are dead or
// have lost their data, possibly through a false sync on the only node that knew.
func (r *run) isClusterForgotten() bool {
	return (r.impact.destructive || r.impact.diskLied) && r.oracle.founded && !slices.ContainsFunc(r.servers, func(s *server) bool {
		return s == nil || s.adopted != nil && !r.isDead(s.index) && !s.isWiped() && !r.hasRevertedToEndedIncarnation(s)
	}) && r.exempt(beyondRepair, 0)
}

// hasRevertedToEndedIncarnation reports whether a false sync has reverted a server to an incarnation that has ended.
// The server then knows an earlier state of the cluster and, if no other server is left, may decide the following
// entries a second time.
func (r *run) hasRevertedToEndedIncarnation(s *server) bool {
	c := r.oracle.newest
	return r.impact.diskLied && r.impact.destructive && c != nil && c.HasEnded(s.life) && r.exemptAt(diskHasLied, 0, netsim.Nodes(s.id()))
}

// rollBackConfiguration forgets the configurations that only the previous process of s knew. The sole voter of a log
// commits an entry before it is on disk, but reveals nothing until it is.
func (r *run) rollBackConfiguration(s *server) {
	g, c, voters := &r.oracle, s.adopted, s.machine.LogStatus().Voters
	lives := func(id consensus.ID) bool { // another voter, which may have the entry
		other := r.servers[g.serverOf(view.IncarnationID(id))]
		return other != s && other != nil && other.life == view.IncarnationID(id) && !other.isWiped()
	}
	if c == nil || g.newest == nil || c.Cluster != g.cluster || c.Index >= g.newest.Index || len(voters) == 0 || slices.ContainsFunc(voters, lives) ||
		slices.ContainsFunc(r.servers, func(other *server) bool { return other != nil && other.adopted != nil && other.adopted.Index > c.Index }) ||
		!r.exemptAt(configRolledBack, 0, netsim.Nodes(s.id())) {
		return
	}
	for id := c.NextReplica; int(id) < len(g.replicas); id++ { // these ids will be assigned again
		g.dropWritesAfter(id, g.replicas[id].shown)
	}
	g.newest, g.replicas = c, g.replicas[:min(len(g.replicas), int(c.NextReplica))]
	log := runState[adminLog](r)
	*log = slices.DeleteFunc(*log, func(d adminDecision) bool { return d.Index > c.Index })
	for a := range c.Writers {
		if !a.Fixed {
			g.replicas[a.Replica].fixed = false
		}
	}
}

// isClusterLost reports whether a cluster that clients have used is forgotten. The nodes would go on to form a new
// cluster that cannot interpret the clients' tokens, so the run ends.
func (r *run) isClusterLost() bool { return r.isClusterForgotten() && len(r.withTokens) > 0 }

// isMemberLost reports whether a member's incarnation has ended without the cluster knowing.
func (r *run) isMemberLost(m *view.Member) bool {
	server := int(r.serverAt(m.Address))
	s := r.servers[server]
	return m.Life != 0 && (r.isDead(server) || s.life != m.Life || s.isWiped())
}

// cannotBootstrap reports whether an initial member died before any remaining node knew of the cluster. Bootstrap
// needs all initial members.
func (r *run) cannotBootstrap() bool {
	if r.world.Killed()&netsim.FirstNodes(r.scenario.numInitialMembers()) == 0 {
		return false
	}
	return !slices.ContainsFunc(r.servers, func(s *server) bool {
		return s != nil && !r.isDead(s.index) && s.machine.Configuration() != nil
	}) && r.exempt(beyondRepair, 0)
}

// hasLostQuorum reports whether too few voters are left to commit log entries, so that membership and ownership can no
// longer change.
func (r *run) hasLostQuorum() bool {
	if r.oracle.newest == nil || r.impact.stuck || r.rolling.orderly {
		return r.impact.stuck
	}
	lost, voters, dead, open := r.countVoters()
	// Exactly half of the voters, acting together, can readmit those that lost their data. That does not work if any
	// is dead, or while the set of voters is changing.
	return (2*lost > voters || 2*lost == voters && (dead > 0 || open)) && r.exempt(beyondRepair, 0)
}

// countVoters counts the log's voters according to the most up-to-date remaining node. lost counts those that are dead
// or whose incarnation has ended.
func (r *run) countVoters() (lost, voters, dead int, open bool) {
	g := &r.oracle
	over := func(life view.IncarnationID) bool {
		server := g.serverOf(life)
		s := r.servers[server]
		return s.life != life || s.isWiped() || r.isDead(server) || g.newest.HasEnded(life)
	}
	var left *server
	for _, s := range r.servers {
		if s != nil && !over(s.life) && (left == nil || s.machine.LogStatus().Applied > left.machine.LogStatus().Applied) {
			left = s
		}
	}
	if left == nil {
		return 0, 0, 0, true
	}
	status := left.machine.LogStatus()
	for _, id := range status.Voters {
		life := view.IncarnationID(id)
		if !over(life) {
			continue
		}
		lost++
		knowsOfEnd := func(s *server) bool { return s != nil && !over(s.life) && s.adopted != nil && s.adopted.HasEnded(life) }
		if r.isDead(g.serverOf(life)) && !slices.ContainsFunc(r.servers, knowsOfEnd) {
			dead++ // the remaining members never learn of its death
		}
	}
	return lost, len(status.Voters), dead, !status.Settled || status.Lost
}

// isConfigChangeStuck reports whether a configuration change is in progress that cannot complete, because it needs
// something that is permanently lost.
func (r *run) isConfigChangeStuck() bool {
	c := r.oracle.newest
	return c != nil && slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool { return a.Stage != view.Serving || a.Target }) && r.hasLostQuorumOrShard()
}

// hasLostQuorumOrShard reports whether the log's quorum or all owners of a shard are permanently lost.
func (r *run) hasLostQuorumOrShard() bool {
	return r.hasLostQuorum() || r.hasAbandonedShard()
}

// hasAbandonedShard reports whether any shard has permanently lost all nodes that could serve it.
func (r *run) hasAbandonedShard() bool {
	c := r.oracle.newest
	return c != nil && slices.ContainsFunc(c.Shards, func(s view.Shard) bool { return r.isShardAbandoned(s.ID) })
}

// isShardAbandoned reports whether all nodes that serve a shard, or could start to, are permanently lost.
func (r *run) isShardAbandoned(id shard.ID) bool {
	c := r.oracle.newest
	if int(id) > len(c.Shards) || id == 0 || r.rolling.orderly {
		return false
	}
	undecidable := r.hasLostQuorum()
	if len(c.Shards[id-1].Serving) == 0 { // a learner can take over if it returns and the log has a quorum
		hasLearner := slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool {
			return a.Shard == id && !a.Target && a.Stage != view.Closed && !r.isDead(r.oracle.serverOf(a.Life))
		})
		return undecidable || (!hasLearner || r.isHeldByUndeletableNode(&c.Shards[id-1].Slots)) && r.exempt(beyondRepair, 0)
	}
	for _, i := range c.Shards[id-1].Serving {
		m := &c.Members[i]
		if !r.isMemberLost(m) || !undecidable && !r.isDead(int(r.serverAt(m.Address))) {
			return false
		}
	}
	return r.exempt(beyondRepair, 0)
}

// isHeldByUndeletableNode reports whether a dead node may hold writes in some of the slots, and cannot be deleted
// because it is the last owner of its own shard. If the slots have no owner, their learners wait for it (SPEC §13).
func (r *run) isHeldByUndeletableNode(slots *shard.Set) bool {
	c := r.oracle.newest
	return slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool {
		member := c.MemberOf(a.Life)
		return member >= 0 && a.Slots.Intersects(slots) && r.isDead(r.oracle.serverOf(a.Life)) &&
			slices.ContainsFunc(c.Shards, func(s view.Shard) bool { return slices.Equal(s.Serving, []int{member}) })
	})
}

// needsLostState reports whether an audit request depends on something that is permanently lost. status is the status
// of the response, or zero if there was none.
func (r *run) needsLostState(opIndex int32, status wire.Status) bool {
	plan, c := &r.plan[opIndex], r.oracle.newest
	switch {
	case r.cannotBootstrap():
		return true
	case c == nil:
		return false
	case r.servers[r.opStates[opIndex].target].reborn && (status == wire.StatusForming || status == wire.StatusRefused):
		return true // the audit itself made the node discover its data loss
	case status == wire.StatusOverloaded && r.hasLostQuorum():
		return true // requests that wait in vain cannot be detected, and fill the queue
	case plan.Op == wire.OpKeyCount:
		return r.isConfigChangeStuck() || r.isShardAbandoned(plan.Shard)
	case plan.Op == wire.OpList:
		return r.isConfigChangeStuck() || slices.ContainsFunc(c.Shards, func(s view.Shard) bool { return r.isShardAbandoned(s.ID) }) ||
			status == wire.StatusRefused && r.hasLostQuorum()
	case !plan.Op.AppliesToKey():
		return false
	}
	if owner := c.Layout.Owner(shard.SlotOf(plan.Key)); r.isShardAbandoned(owner) {
		return true
	}
	if status == wire.StatusForming && plan.Op.Writes() && r.cannotFinishLeaving(r.servers[r.opStates[opIndex].target].life) {
		return true
	}
	if !r.hasLostQuorum() {
		return false
	}
	// A node that returned without its data cannot rejoin.
	return status == wire.StatusForming || slices.ContainsFunc(r.opStates[opIndex].need.Vector, func(dot causal.Dot) bool {
		return r.oracle.isWriteLost(dot) || r.isUncoverable(shard.SlotOf(plan.Key), dot)
	})
}

// cannotFinishLeaving reports whether a member is leaving, and holds slots that no owner can take over. It then stays,
// and rejects writes (SPEC §12).
func (r *run) cannotFinishLeaving(life view.IncarnationID) bool {
	c := r.oracle.newest
	at := c.MemberOf(life)
	return at >= 0 && c.Members[at].Leaving && slices.ContainsFunc(c.AssignmentsOf(life), func(a *view.Assignment) bool {
		return a.Slots.Intersects(new(r.stuckSlots()))
	})
}

// isUncoverable reports whether the writer of a dot is lost and no member covers the dot in a slot. The write itself
// may have survived in another slot, through a state transfer that was split.
func (r *run) isUncoverable(slot shard.Slot, dot causal.Dot) bool {
	c := r.oracle.newest
	a := c.Assignment(dot.Replica)
	if a == nil || !a.Slots.Has(slot) {
		return false
	}
	if writer := c.MemberOf(a.Life); writer >= 0 && !r.isMemberLost(&c.Members[writer]) {
		return false
	}
	return !slices.ContainsFunc(r.servers, func(s *server) bool {
		return s != nil && r.isMember(s.index) && s.machine.Applied().At(slot).Covers(dot)
	})
}

// describeUnrecoverableDamage describes the damage in this run that exceeds the store's guarantees, or returns "" if
// there is none.
func (r *run) describeUnrecoverableDamage() string {
	c := r.oracle.newest
	switch {
	case r.world == nil:
		return ""
	case r.isClusterLost():
		return fmt.Sprintf("every node that knew of the cluster was dead or had lost its data at %s: the run is checked up to that time",
			formatSeconds(r.world.Now()))
	case r.impact.forked:
		return fmt.Sprintf("a false sync made the configuration log lose committed entries, and a replica id was assigned twice at %s: the run ends there, and only the earlier part is checked",
			formatSeconds(r.world.Now()))
	case !r.impact.destructive:
		return ""
	case r.cannotBootstrap():
		return "an initial member died before bootstrap, which needs all of them: the cluster is not required to serve"
	case c == nil:
		return ""
	}
	var lost []string
	switch count, voters, _, _ := r.countVoters(); {
	case !r.hasLostQuorum():
	case voters == 0:
		lost = append(lost, "no remaining node has the configuration log: membership and ownership cannot change")
	default:
		lost = append(lost, fmt.Sprintf("%d of %d voters are permanently lost, which leaves no quorum: membership and ownership cannot change",
			count, voters))
	}
	for i := range c.Shards {
		if id := c.Shards[i].ID; r.isShardAbandoned(id) {
			lost = append(lost, fmt.Sprintf("no remaining node serves shard %s: its keys are not required to be available", id))
		}
	}
	return strings.Join(lost, "; ")
}

// accountForLosses updates the oracle after the faults have ended. Writes held only by permanently dead nodes are
// lost, and configurations that only those nodes knew are unavailable.
func (r *run) accountForLosses() {
	g := &r.oracle
	for i, s := range r.servers {
		if r.isMember(i) {
			s.machine.Versions(func(v *store.Version) bool {
				if w := g.lookupWrite(v.Dot); w != nil { // it survived in an in-flight message
					w.destroyed = false
				}
				return true
			})
		}
	}
	if !r.impact.destructive || g.newest == nil {
		return
	}
	if r.impact.stuck = r.hasLostQuorum(); r.impact.stuck {
		var known *view.Configuration
		for i, s := range r.servers {
			if c := s.machine.Configuration(); c != nil && !r.isDead(i) && (known == nil || c.Index > known.Index) {
				known = c
			}
		}
		g.newest = known
	}
	if r.world.Killed() != 0 {
		r.markDestroyedWrites()
	}
}

// cannotFindCluster reports whether a server has not joined the cluster and cannot find it, because all other nodes in
// its VIEW are dead or removed.
func (r *run) cannotFindCluster(s *server) bool {
	c := r.oracle.newest
	if s == nil || c == nil || slices.ContainsFunc(s.settings.View, func(address string) bool {
		other := int(r.serverAt(address))
		return other != s.index && r.isMember(other)
	}) {
		return false
	}
	at := c.MemberAt(r.names[s.index])
	return (at < 0 || c.Members[at].Life == 0) && s.adopted == nil
}

// stuckSlots returns the slots whose change of owners cannot complete, because the log's quorum or their shard is lost.
func (r *run) stuckSlots() (stuck shard.Set) {
	if !r.isConfigChangeStuck() {
		return stuck
	}
	c := r.oracle.newest
	for a := range pointersTo(c.Assignments) {
		if a.Stage != view.Serving || a.Target {
			stuck = stuck.Union(&a.Slots)
		}
	}
	for s := range pointersTo(c.Shards) {
		if !r.hasLostQuorum() && !r.isShardAbandoned(s.ID) {
			stuck = stuck.Minus(&s.Slots)
		}
	}
	return stuck
}

// settledSlotsOf returns the slots in which a server must have converged. If a change of owners is stuck, that excludes
// the stuck slots, and those that the server was copying for its next shard.
func (r *run) settledSlotsOf(s *server) shard.Set {
	if !r.isConfigChangeStuck() {
		return shard.All()
	}
	own, stuck := r.oracle.newest.Shard(s.machine.Shard()), r.stuckSlots()
	if own == nil {
		return shard.Set{}
	}
	return own.Slots.Minus(&stuck)
}

// isKeyStuck reports whether a key is in one of stuckSlots.
func (r *run) isKeyStuck(key string) bool {
	stuck := r.stuckSlots()
	return stuck.Has(shard.SlotOf(key))
}
