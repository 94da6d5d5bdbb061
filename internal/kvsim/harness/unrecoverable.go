package harness

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

// A hand-written fault schedule can do more damage than the store is guaranteed to survive. The rules then stop
// requiring what is unrecoverable, but still check everything else, and the result says what was lost.

// isClusterForgotten reports whether no remaining node knows of the bootstrapped cluster. All that knew are dead or
// have lost their data, possibly through a false sync on the only node that knew.
func (r *Run) isClusterForgotten() bool {
	return (r.Impact.Destructive || r.Impact.DiskLied) && r.Known.Founded && !slices.ContainsFunc(r.Servers, func(s *Server) bool {
		return s == nil || s.Adopted != nil && !r.IsDead(s.Index) && !s.IsWiped() && !r.hasRevertedToEndedIncarnation(s)
	}) && r.Exempt(beyondRepair, 0)
}

// hasRevertedToEndedIncarnation reports whether a false sync has reverted a server to an incarnation that has ended.
// The server then knows an earlier state of the cluster and, if no other server is left, may decide the following
// entries a second time.
func (r *Run) hasRevertedToEndedIncarnation(s *Server) bool {
	c := r.Known.Newest
	return r.Impact.DiskLied && r.Impact.Destructive && c != nil && c.HasEnded(s.Life) && r.ExemptAt(DiskHasLied, 0, netsim.Nodes(s.ID()))
}

// rollBackConfiguration forgets the configurations that only the previous process of s knew. The sole voter of a log
// commits an entry before it is on disk, but reveals nothing until it is.
func (r *Run) rollBackConfiguration(s *Server) {
	g, c, voters := &r.Known, s.Adopted, s.Machine.LogStatus().Voters
	lives := func(id consensus.ID) bool { // another voter, which may have the entry
		other := r.Servers[g.ServerOf(view.IncarnationID(id))]
		return other != s && other != nil && other.Life == view.IncarnationID(id) && !other.IsWiped()
	}
	if c == nil || g.Newest == nil || c.Cluster != g.Cluster || c.Index >= g.Newest.Index || len(voters) == 0 || slices.ContainsFunc(voters, lives) ||
		slices.ContainsFunc(r.Servers, func(other *Server) bool { return other != nil && other.Adopted != nil && other.Adopted.Index > c.Index }) ||
		!r.ExemptAt(configRolledBack, 0, netsim.Nodes(s.ID())) {
		return
	}
	for id := c.NextReplica; int(id) < len(g.Replicas); id++ { // these ids will be assigned again
		g.dropWritesAfter(id, g.Replicas[id].shown)
	}
	g.Newest, g.Replicas = c, g.Replicas[:min(len(g.Replicas), int(c.NextReplica))]
	r.Decisions = slices.DeleteFunc(r.Decisions, func(d AdminDecision) bool { return d.Index > c.Index })
	for a := range c.Writers {
		if !a.Fixed {
			g.Replicas[a.Replica].Fixed = false
		}
	}
}

// isClusterLost reports whether a cluster that clients have used is forgotten. The nodes would go on to form a new
// cluster that cannot interpret the clients' tokens, so the run ends.
func (r *Run) isClusterLost() bool { return r.isClusterForgotten() && r.TokensInUse }

// IsMemberLost reports whether a member's incarnation has ended without the cluster knowing.
func (r *Run) IsMemberLost(m *view.Member) bool {
	server := int(r.ServerAt(m.Address))
	s := r.Servers[server]
	return m.Life != 0 && (r.IsDead(server) || s.Life != m.Life || s.IsWiped())
}

// CannotBootstrap reports whether no remaining node has a cluster, and an initial member cannot vote for one. That
// member is dead, or is waiting for a cluster whose disks are all lost (§4, rule 2).
func (r *Run) CannotBootstrap() bool {
	isWaiting := func(s *Server) bool { return s != nil && s.metOutsider }
	if !r.hasDeadInitialMember() && !slices.ContainsFunc(r.Servers[:r.Cluster.NumInitialMembers()], isWaiting) {
		return false
	}
	return !slices.ContainsFunc(r.Servers, func(s *Server) bool {
		return s != nil && !r.IsDead(s.Index) && s.Machine.Configuration() != nil
	}) && r.Exempt(beyondRepair, 0)
}

func (r *Run) hasDeadInitialMember() bool {
	return r.World.Killed()&netsim.FirstNodes(r.Cluster.NumInitialMembers()) != 0
}

// HasLostQuorum reports whether too few voters are left to commit log entries, so that membership and ownership can no
// longer change.
func (r *Run) HasLostQuorum() bool {
	if r.Known.Newest == nil || r.Impact.Stuck || r.Rolling.Orderly {
		return r.Impact.Stuck
	}
	lost, voters, dead, open := r.countVoters()
	// Exactly half of the voters, acting together, can readmit those that lost their data. That does not work if any
	// is dead, or while the set of voters is changing.
	return (2*lost > voters || 2*lost == voters && (dead > 0 || open)) && r.Exempt(beyondRepair, 0)
}

// HasLostVoterDuringRemoval reports whether an operator's request has left two members, of which one lost its disk after
// that request, and before the change of voters was complete. The other one has no quorum (§28, rule 5).
func (r *Run) HasLostVoterDuringRemoval() bool {
	if len(r.Losses) == 0 || r.Known.Newest == nil {
		return false
	}
	lost, voters, _, open := r.countVoters()
	staying := slices.DeleteFunc(slices.Clone(r.Known.Newest.Members), func(m view.Member) bool { return m.Life == 0 || m.Leaving })
	return lost == 1 && voters == 2 && len(staying) == 2 && open && slices.ContainsFunc(r.Known.Newest.Members, func(m view.Member) bool {
		requested := r.removalRequestedAt(m.Address)
		return m.Leaving && requested != 0 && requested < r.Losses[0].At
	}) && r.HasLostQuorum()
}

// countVoters counts the log's voters according to the most up-to-date remaining node. lost counts those that are dead
// or whose incarnation has ended.
func (r *Run) countVoters() (lost, voters, dead int, open bool) {
	g := &r.Known
	over := func(life view.IncarnationID) bool {
		server := g.ServerOf(life)
		s := r.Servers[server]
		return s.Life != life || s.IsWiped() || r.IsDead(server) || g.Newest.HasEnded(life)
	}
	var left *Server
	for _, s := range r.Servers {
		if s != nil && !over(s.Life) && (left == nil || s.Machine.LogStatus().Applied > left.Machine.LogStatus().Applied) {
			left = s
		}
	}
	if left == nil {
		return 0, 0, 0, true
	}
	status := left.Machine.LogStatus()
	for _, id := range status.Voters {
		life := view.IncarnationID(id)
		if !over(life) {
			continue
		}
		lost++
		knowsOfEnd := func(s *Server) bool { return s != nil && !over(s.Life) && s.Adopted != nil && s.Adopted.HasEnded(life) }
		if r.IsDead(g.ServerOf(life)) && !slices.ContainsFunc(r.Servers, knowsOfEnd) {
			dead++ // the remaining members never learn of its death
		}
	}
	// An entry that is not known to be committed may have made a learner a voter, so the survivors need its consent.
	needsLostLearner := status.Last > status.Applied && slices.ContainsFunc(status.Learners, func(id consensus.ID) bool { return over(view.IncarnationID(id)) })
	return lost, len(status.Voters), dead, !status.Settled || status.Lost || needsLostLearner
}

// IsConfigChangeStuck reports whether a configuration change is in progress that cannot complete, because it needs
// something that is permanently lost.
func (r *Run) IsConfigChangeStuck() bool {
	c := r.Known.Newest
	return c != nil && slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool { return a.Stage != view.Serving || a.Target }) && r.HasLostQuorumOrShard()
}

// HasStrandedEntry reports whether a member has a committed entry of a shard log on disk, but can never apply it. Half of
// that log's voters are lost, and the configuration log has no quorum to record that. Only a recovery (§27) finds the
// entry.
func (r *Run) HasStrandedEntry() bool {
	if r.Known.Newest == nil || !r.Impact.Stuck {
		return false
	}
	isLost := func(life view.IncarnationID) bool {
		return slices.ContainsFunc(r.Losses, func(l Loss) bool { return l.Life == life })
	}
	for log := range PointersTo(r.Known.Newest.Logs) {
		survivors := slices.DeleteFunc(slices.Clone(log.Voters), isLost)
		if 2*len(survivors) != len(log.Voters) || int(log.Replica) >= len(r.Known.Writes) {
			continue
		}
		for _, life := range survivors {
			s := r.Servers[r.Known.ServerOf(life)]
			isStranded := func(w Write) bool {
				return s.IsEntryDurableAt(0, w.Order.Dot) && !s.Have.At(w.Slot).Covers(w.Order.Dot)
			}
			if slices.ContainsFunc(r.Known.Writes[log.Replica], isStranded) {
				return r.Exempt(beyondRepair, 0)
			}
		}
	}
	return false
}

// IsRestoreStuck reports whether a cluster has lost most of its voters, or all owners of a shard, before it had imported
// its snapshot. The imports wait for all replicas, and the lost ones can be neither replaced nor removed. The same
// holds if a part of the snapshot is lost.
func (r *Run) IsRestoreStuck() bool {
	return r.Known.Newest != nil && r.Known.Newest.AwaitsRestore() && r.HasLostQuorumOrShard() || r.HasLostPart()
}

// HasLostQuorumOrShard reports whether the log's quorum or all owners of a shard are permanently lost.
func (r *Run) HasLostQuorumOrShard() bool {
	return r.HasLostQuorum() || r.HasAbandonedShard()
}

// HasAbandonedShard reports whether any shard has permanently lost all nodes that could serve it.
func (r *Run) HasAbandonedShard() bool {
	c := r.Known.Newest
	return c != nil && slices.ContainsFunc(c.Shards, func(s view.Shard) bool { return r.IsShardAbandoned(s.ID) })
}

// IsShardAbandoned reports whether all nodes that serve a shard, or could start to, are permanently lost.
func (r *Run) IsShardAbandoned(id shard.ID) bool {
	c := r.Known.Newest
	if int(id) > len(c.Shards) || id == 0 || r.Rolling.Orderly {
		return false
	}
	undecidable := r.HasLostQuorum()
	if len(c.Shards[id-1].Serving) == 0 { // a learner can take over if it returns and the log has a quorum
		hasLearner := slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool {
			return a.Shard == id && !a.Target && a.Stage != view.Closed && !r.IsDead(r.Known.ServerOf(a.Life))
		})
		return undecidable || (!hasLearner || r.isHeldByUndeletableNode(&c.Shards[id-1].Slots)) && r.Exempt(beyondRepair, 0)
	}
	for _, i := range c.Shards[id-1].Serving {
		m := &c.Members[i]
		if !r.IsMemberLost(m) || !undecidable && !r.IsDead(int(r.ServerAt(m.Address))) {
			return false
		}
	}
	return r.Exempt(beyondRepair, 0)
}

// isHeldByUndeletableNode reports whether a dead node may hold writes in some of the slots, and cannot be deleted
// because it is the last owner of its own shard. If the slots have no owner, their learners wait for it (SPEC §13).
func (r *Run) isHeldByUndeletableNode(slots *shard.Set) bool {
	c := r.Known.Newest
	return slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool {
		member := c.MemberOf(a.Life)
		return member >= 0 && a.Slots.Intersects(slots) && r.IsDead(r.Known.ServerOf(a.Life)) &&
			slices.ContainsFunc(c.Shards, func(s view.Shard) bool { return slices.Equal(s.Serving, []int{member}) })
	})
}

// IsLossUndecidable reports whether a write that a slot needs is lost, but the cluster cannot establish that, because
// the round of its replica id waits for a dead node that cannot be deleted (SPEC §13).
func (r *Run) IsLossUndecidable(slot shard.Slot, write causal.Dot) bool {
	a := r.Known.Newest.Assignment(write.Replica)
	return a != nil && a.Dead && !a.Fixed && a.Slots.Has(slot) && r.isHeldByUndeletableNode(&a.Slots) &&
		!slices.ContainsFunc(r.Servers, func(s *Server) bool { return s != nil && r.IsMember(s.Index) && s.Have.At(slot).Covers(write) }) &&
		r.Exempt(beyondRepair, 0)
}

// DescribeUnrecoverableDamage describes the damage in this run that exceeds the store's guarantees, or returns "" if
// there is none.
func (r *Run) DescribeUnrecoverableDamage() string {
	c := r.Known.Newest
	switch {
	case r.World == nil:
		return ""
	case r.isClusterLost():
		return fmt.Sprintf("every node that knew of the cluster was dead or had lost its data at %s: the run is checked up to that time",
			FormatSeconds(r.World.Now()))
	case r.Impact.Forked:
		return fmt.Sprintf("a false sync made the configuration log lose committed entries, and a replica id was assigned twice at %s: the run ends there, and only the earlier part is checked",
			FormatSeconds(r.World.Now()))
	case !r.Impact.Destructive:
		return ""
	case r.CannotBootstrap() && !r.hasDeadInitialMember():
		return "an initial member is waiting to rejoin a cluster that has lost all its disks: the cluster is not required to serve"
	case r.CannotBootstrap():
		return "an initial member died before bootstrap, which needs all of them: the cluster is not required to serve"
	case c == nil:
		return ""
	}
	var lost []string
	switch count, voters, _, _ := r.countVoters(); {
	case !r.HasLostQuorum():
	case voters == 0:
		lost = append(lost, "no remaining node has the configuration log: membership and ownership cannot change")
	default:
		lost = append(lost, fmt.Sprintf("%d of %d voters are permanently lost, which leaves no quorum: membership and ownership cannot change",
			count, voters))
	}
	for i := range c.Shards {
		if id := c.Shards[i].ID; r.IsShardAbandoned(id) {
			lost = append(lost, fmt.Sprintf("no remaining node serves shard %s: its keys are not required to be available", id))
		}
	}
	return strings.Join(lost, "; ")
}

// accountForLosses updates the harness after the faults have ended. Writes held only by permanently dead nodes are
// lost, and configurations that only those nodes knew are unavailable.
func (r *Run) accountForLosses() {
	g := &r.Known
	for i, s := range r.Servers {
		if s != nil && r.IsDead(i) {
			r.recordLoss(s.Life, s.Stopping.EndedAt)
		}
		if r.IsMember(i) {
			s.Machine.Versions(func(v *store.Version) bool {
				if w := g.LookupWrite(v.Dot); w != nil { // it survived in an in-flight message
					w.destroyed = false
				}
				return true
			})
		}
	}
	if !r.Impact.Destructive || g.Newest == nil {
		return
	}
	if r.Impact.Stuck = r.HasLostQuorum(); r.Impact.Stuck {
		var known *view.Configuration
		for i, s := range r.Servers {
			if c := s.Machine.Configuration(); c != nil && !r.IsDead(i) && (known == nil || c.Index > known.Index) {
				known = c
			}
		}
		g.Newest = known
	}
	if r.World.Killed() != 0 {
		r.markDestroyedWrites()
	}
}

// CannotFindCluster reports whether a server has not joined the cluster and cannot find it, because all other nodes in
// its VIEW are dead or removed.
func (r *Run) CannotFindCluster(s *Server) bool {
	c := r.Known.Newest
	if s == nil || c == nil || slices.ContainsFunc(s.Settings.View, func(address string) bool {
		other := int(r.ServerAt(address))
		return other != s.Index && r.IsMember(other)
	}) {
		return false
	}
	at := c.MemberAt(r.Names[s.Index])
	return (at < 0 || c.Members[at].Life == 0) && s.Adopted == nil
}

// StuckSlots returns the slots whose change of owners cannot complete, because the log's quorum or their shard is lost.
func (r *Run) StuckSlots() (stuck shard.Set) {
	if !r.IsConfigChangeStuck() {
		return stuck
	}
	c := r.Known.Newest
	for a := range PointersTo(c.Assignments) {
		if a.Stage != view.Serving || a.Target {
			stuck = stuck.Union(&a.Slots)
		}
	}
	for s := range PointersTo(c.Shards) {
		if !r.HasLostQuorum() && !r.IsShardAbandoned(s.ID) {
			stuck = stuck.Minus(&s.Slots)
		}
	}
	return stuck
}

// SettledSlotsOf returns the slots in which a server must have converged. If a change of owners is stuck, that excludes
// the stuck slots, and those that the server was copying for its next shard.
func (r *Run) SettledSlotsOf(s *Server) shard.Set {
	if !r.IsConfigChangeStuck() {
		return shard.All()
	}
	own, stuck := r.Known.Newest.Shard(s.Machine.Shard()), r.StuckSlots()
	if own == nil {
		return shard.Set{}
	}
	return own.Slots.Minus(&stuck)
}

// IsKeyStuck reports whether a key is in one of StuckSlots.
func (r *Run) IsKeyStuck(key string) bool {
	stuck := r.StuckSlots()
	return stuck.Has(shard.SlotOf(key))
}
