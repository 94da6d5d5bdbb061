package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

// This file keeps the records of the harness right when nodes lose their data or die.

// isClusterForgotten reports whether no remaining node knows of the bootstrapped cluster. All that knew are dead or
// have lost their data, possibly through a false sync on the only node that knew.
func (r *Run) isClusterForgotten() bool {
	return (r.Impact.Destructive || r.Impact.DiskLied) && r.Known.Founded && !slices.ContainsFunc(r.diskHolders(), func(s *Server) bool {
		return s == nil || s.Adopted != nil && !r.IsDead(s.Index) && !s.IsWiped() && !r.hasRevertedToEndedIncarnation(s)
	})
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
	g := &r.Known
	c := s.Adopted
	voters := s.Machine.LogStatus().Voters
	lives := func(id consensus.ID) bool { // another voter, which may have the entry
		other := r.Servers[g.ServerOf(view.IncarnationID(id))]
		return other != s && other != nil && other.Life == view.IncarnationID(id) && !other.IsWiped()
	}
	isBehind := c != nil && g.Newest != nil && c.Cluster == g.Cluster && c.Index < g.Newest.Index
	if !isBehind || len(voters) == 0 || slices.ContainsFunc(voters, lives) {
		return
	}
	isAhead := func(other *Server) bool { return other != nil && other.Adopted != nil && other.Adopted.Index > c.Index }
	if slices.ContainsFunc(r.Servers, isAhead) || !r.ExemptAt(configRolledBack, 0, netsim.Nodes(s.ID())) {
		return
	}
	for id := c.NextReplica; int(id) < len(g.Replicas); id++ { // these ids will be assigned again
		r.undoWritesAfter(id, g.Replicas[id].shown)
	}
	g.Newest = c
	g.Replicas = g.Replicas[:min(len(g.Replicas), int(c.NextReplica))]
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

// isMemberDead reports whether a member has joined, and its node is permanently dead.
func (r *Run) isMemberDead(m view.Member) bool {
	return m.Life != 0 && r.IsDead(int(r.ServerAt(m.Address)))
}

// CountLosses returns the number of wiped disks and dead nodes, or that of ended incarnations if it is higher. The latter
// omits proxies, which hold no writes.
func (r *Run) CountLosses() int {
	losses := r.Impact.Wipes + r.World.Killed().Len()
	if r.Known.Newest == nil {
		return losses
	}
	return max(losses, len(r.Known.Newest.Ended)-r.Impact.volumes.endedProxies)
}

// accountForLosses updates the harness after the faults have ended. Writes held only by permanently dead nodes are
// lost.
func (r *Run) accountForLosses() {
	g := &r.Known
	for i, s := range r.Servers {
		if s != nil && r.IsDead(i) {
			r.recordLostDisk(s)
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
	if g.Newest != nil && r.World.Killed() != 0 {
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
