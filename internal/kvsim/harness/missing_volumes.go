package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// During a netsim.Unmount fault, a node runs on a temporary disk. Its volume stays intact and returns, so no number of
// these faults may cost a command, and the operator never accepts a loss for them.

// missingVolumes tracks the Unmount faults of a run.
type missingVolumes struct {
	nodes netsim.NodeSet       // the servers that have had one
	away  map[int]*Server      // by server: the last process on its volume, while others run without it
	lives []view.IncarnationID // the incarnations on these volumes, and on the temporary disks

	endedProxies int
}

// admitUnmount reports whether nodes may start without their volumes. A node that rejoins loses its temporary disk when
// the fault ends. So the cluster must either survive the loss of these nodes, or be obliged to wait for all of them.
func (r *Run) admitUnmount(nodes netsim.NodeSet) bool {
	if r.needsInitialMembers() || r.Known.Newest.AwaitsRestore() || hasFault(r.Schedule, netsim.FalseSync) {
		return false
	}
	if r.Known.Newest.AwaitsUpgrade() { // the configuration cannot record proxies and losses yet
		return false
	}
	intact := loss{run: r}
	for i, s := range r.Servers {
		if nodes.Has(r.hostOf(i)) && (s.syncedUnder == nil || !intact.spares(s.Life) || s.Machine.Stats().ToRestore > 0) {
			return false
		}
	}
	return r.assessLoss(nodes, false) == survivable || r.areMajoritiesOfShards(nodes)
}

// areMajoritiesOfShards reports whether the cluster is settled and has all its disks, and each of nodes is in a shard of
// which they are a majority. A single node counts together with those that are without their volumes already.
func (r *Run) areMajoritiesOfShards(nodes netsim.NodeSet) bool {
	c := r.Known.Newest
	intact := loss{run: r}
	if !c.AllReplicasServing() {
		return false
	}
	isSingle := nodes.Len() == 1
	for m := range PointersTo(c.Members) {
		node := r.ServerAt(m.Address)
		if own := r.Impact.volumes.away[int(node)]; isSingle && own != nil && own.Life == m.Life {
			nodes |= netsim.Nodes(node)
		} else if m.Life != 0 && !intact.spares(m.Life) {
			return false
		}
	}
	for sh := range PointersTo(c.Shards) {
		var owners netsim.NodeSet
		for _, member := range sh.Serving {
			owners |= netsim.Nodes(r.ServerAt(c.Members[member].Address))
		}
		if 2*(owners&nodes).Len() > owners.Len() {
			nodes &^= owners
		}
	}
	return nodes == 0
}

// admitReshard reports whether a reshard may begin. It could form a shard of nodes whose temporary disks will be lost.
func (r *Run) admitReshard() bool {
	temporary := 0
	for i, s := range r.Servers {
		if r.Impact.volumes.away[i] != nil && !s.IsProxy() {
			temporary++
		}
	}
	if temporary < 2 {
		return true
	}
	r.recordSkipped("the reshard at "+FormatSeconds(r.World.Now()), "it could put most of a shard on temporary disks")
	return false
}

// recordUnmount records the beginning of an Unmount fault.
func (r *Run) recordUnmount(nodes netsim.NodeSet) {
	r.recordDoomed(nodes, survivable) // the cluster may replace them
	v := &r.Impact.volumes
	v.nodes |= nodes
	for i, s := range r.Servers {
		if nodes.Has(r.hostOf(i)) {
			SetMapEntry(&v.away, i, s)
			v.lives = append(v.lives, s.Life)
		}
	}
}

// configureWithoutVolume adapts the settings of a node on a temporary disk. In half of the seeds, the first node has the
// VIEW with which a cluster grows from one node, and all nodes name their cluster. The other seeds keep the default
// settings, unless no initial member knows of the cluster, which nothing can distinguish from a first start.
func (r *Run) configureWithoutVolume(server int, config *core.Config) {
	if r.initialMemberKnowsCluster() && r.Seed.Draw("expected cluster")%2 == 0 {
		return
	}
	config.ExpectedCluster = uint64(r.Known.Cluster)
	if server == 0 {
		config.View = r.Names[:1]
		config.ShardCount = 0
	}
}

// initialMemberKnowsCluster reports whether an initial member has always had its volume, and has synced a configuration.
func (r *Run) initialMemberKnowsCluster() bool {
	return slices.ContainsFunc(r.Servers[:r.Cluster.NumInitialMembers()], func(s *Server) bool {
		return !r.Impact.volumes.nodes.Has(s.FaultTarget()) && s.syncedUnder != nil
	})
}

// observeChangeOfVolume records that the process s runs on another disk than its predecessor old, if an Unmount fault has
// caused that. It returns the last process on the disk of s, or nil.
func (r *Run) observeChangeOfVolume(s, old *Server, boot *netsim.Boot[shell.Packet]) *Server {
	v := &r.Impact.volumes
	own := v.away[s.Index]
	switch {
	case own == nil, boot.Unmounted && old != own:
		return old
	case boot.Unmounted:
		r.Known.forgetRevealedState(s.Index)
		return nil
	}
	delete(v.away, s.Index)
	v.lives = append(v.lives, old.Life)
	return own
}

// observeReplacedVolume records the end of an incarnation, if a node without its volume has replaced it, or if it ran on
// a temporary disk. Plain writes that only it had are lost, as with any member that ends without a handover.
func (r *Run) observeReplacedVolume(life view.IncarnationID) {
	if slices.Contains(r.Impact.volumes.lives, life) {
		r.Impact.Expelled = true
		r.recordLoss(life, r.World.Now())
	}
}

// diskHolders returns the last process on each disk, including the volumes that are missing.
func (r *Run) diskHolders() []*Server {
	holders := slices.Clip(r.Servers)
	for i := range r.Servers {
		if s := r.Impact.volumes.away[i]; s != nil {
			holders = append(holders, s)
		}
	}
	return holders
}

// IsProxy reports whether the process knows that it is the proxy of a member whose volume is missing.
func (s *Server) IsProxy() bool {
	return s.Adopted != nil && s.Adopted.IsProxy(s.Adopted.MemberOf(s.Life))
}

// acceptRealLosses applies the manual's remedy to a node that waits for a volume which cannot return. After a false sync,
// the members may disagree on the incarnation at its address, so all are accepted.
func (r *Run) acceptRealLosses(s *Server) {
	if s.Adopted != nil && !s.IsProxy() && !r.Impact.DiskLied {
		return
	}
	for _, known := range r.Known.incarnations {
		if known.server == s.Index && (r.Impact.DiskLied || r.needsAcceptance(known.life)) {
			s.Machine.AcceptLoss(known.life)
		}
	}
}

// needsAcceptance reports whether the disk of an incarnation is destroyed, along with most of the disks of a shard log. A
// run that names no tier accepts every destroyed disk, so that capsules of earlier releases keep their timing.
func (r *Run) needsAcceptance(life view.IncarnationID) bool {
	if r.Known.Newest == nil || !r.isDiskDestroyed(life) {
		return false
	}
	if r.Cluster.Tier == 0 {
		return true
	}
	lacksMostDisks := func(log view.ShardLog) bool {
		intact := slices.DeleteFunc(slices.Clone(log.Voters), r.isDiskDestroyed)
		return slices.Contains(log.Voters, life) && 2*len(intact) < len(log.Voters)
	}
	if slices.ContainsFunc(r.Known.Newest.Logs, lacksMostDisks) {
		return true
	}
	if r.Cluster.Tier != Disaster {
		return false
	}
	// If only destroyed disks knew that a log was retired, the remaining members may be unable to commit that again.
	c := r.newestRemainingConfiguration()
	return c != nil && slices.ContainsFunc(c.Logs, lacksMostDisks)
}

// newestRemainingConfiguration returns the newest configuration among the nodes whose disks are intact, or nil.
func (r *Run) newestRemainingConfiguration() *view.Configuration {
	var newest *view.Configuration
	for _, s := range r.diskHolders() {
		if s == nil || s.Adopted == nil || s.Adopted.Cluster != r.Known.Cluster || r.IsDead(s.Index) || s.IsWiped() {
			continue
		}
		if newest == nil || s.Adopted.Index > newest.Index {
			newest = s.Adopted
		}
	}
	return newest
}

// isDiskDestroyed reports whether an incarnation can never return.
func (r *Run) isDiskDestroyed(life view.IncarnationID) bool {
	s := r.Servers[r.Known.ServerOf(life)]
	if own := r.Impact.volumes.away[s.Index]; own != nil && own.Life == life {
		return false
	}
	return s.Life != life || s.IsWiped() || r.IsDead(s.Index) || r.Known.Newest.HasEnded(life)
}
