package harness

import (
	"math/bits"
	"slices"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

// This file decides, before a disk or a member is lost, whether the guarantees cover that loss (SPEC §28). It may be too
// cautious: a safety run then skips one fault.

// lossOutcome classifies a loss by the guarantees that still hold.
type lossOutcome uint8

const (
	survivable      lossOutcome = iota // all guarantees hold, though plain writes can be lost with their only copies
	losesCommands                      // a shard loses most of its disks, and the cluster must continue with the remaining ones
	mayNeedRecovery                    // the cluster may be unable to continue
)

// loss is a loss of nodes that is about to happen.
type loss struct {
	run   *Run
	nodes netsim.NodeSet
	// wipesOnly is true if the nodes will return with empty disks, and no other node has gone in another way.
	wipesOnly bool
}

func destroysDisks(kind netsim.FaultKind) bool {
	return kind == netsim.Wipe || kind == netsim.Kill || kind == netsim.Replace
}

// assessFault returns the outcome of a fault that destroys disks.
func (r *Run) assessFault(f *netsim.Fault) lossOutcome {
	first := r.Servers[bits.TrailingZeros64(uint64(f.Nodes))]
	switch alone := f.Nodes.Len() == 1; {
	case alone && f.Kind == netsim.Replace && r.isOrderlyReplacement(first):
		return survivable // the cluster has reported that it is ready
	case alone && f.Kind == netsim.Wipe && first.Index == r.ServerWithWrongPart():
		return survivable // the manual's remedy for a wrong part
	case f.Kind == netsim.Kill && r.needsInitialMembers() && f.Nodes&netsim.FirstNodes(r.Cluster.NumInitialMembers()) != 0:
		return mayNeedRecovery
	case r.ServerWithWrongPart() >= 0:
		return mayNeedRecovery // together with that remedy
	case !r.survivesShrinking(f.Nodes):
		return mayNeedRecovery
	}
	return r.assessLoss(f.Nodes, f.Kind != netsim.Kill)
}

// assessRemoval returns the outcome of the removal of a server. While all disks are intact, the cluster must itself
// refuse or delay a removal that it would not survive.
func (r *Run) assessRemoval(server int) lossOutcome {
	c := r.Known.Newest
	switch {
	case r.Cluster.hasParts() && r.needsInitialMembers() && server < r.Cluster.NumInitialMembers():
		return mayNeedRecovery
	case len(r.Impact.doomed) == 0, c != nil && c.MemberAt(r.Names[server]) < 0:
		return survivable
	}
	return r.assessLoss(netsim.Nodes(netsim.NodeID(server)), false)
}

// needsInitialMembers reports whether the cluster has yet to bootstrap, or to import the parts of a snapshot.
func (r *Run) needsInitialMembers() bool {
	c := r.Known.Newest
	return c == nil || r.Cluster.hasParts() && c.AwaitsRestore()
}

// isOrderlyReplacement reports whether s would be stopped in a rolling restart, and can hand its data to another owner.
func (r *Run) isOrderlyReplacement(s *Server) bool {
	c := r.Known.Newest
	return r.Rolling.Orderly && c != nil && r.AllReadyExcept(nil) && r.IsMember(s.Index) && len(c.Members) > 1 &&
		!slices.Contains(r.removing, true) &&
		!slices.ContainsFunc(c.Shards, func(sh view.Shard) bool { return len(sh.Serving) < 2 })
}

// assessLoss returns the outcome of losing nodes, on top of the earlier losses and the pending removals. returns is true
// if these nodes will come back with empty disks.
func (r *Run) assessLoss(nodes netsim.NodeSet, returns bool) lossOutcome {
	l := loss{run: r, nodes: nodes}
	c := r.Known.Newest
	if c == nil {
		return l.beforeBootstrap()
	}
	hasDeadMember := slices.ContainsFunc(c.Members, r.isMemberDead)
	l.wipesOnly = returns && !hasDeadMember && !slices.Contains(r.removing, true) && !r.Impact.DiskLied
	switch {
	case !l.keepsConfigurationLog():
		return mayNeedRecovery
	case l.keepsShards(c):
		return survivable
	case l.wipesOnly && !c.AwaitsRestore():
		return losesCommands
	default:
		return mayNeedRecovery
	}
}

// beforeBootstrap allows one initial member to lose its disk, which may hold a vote, if the others are sure to be enough.
func (l *loss) beforeBootstrap() lossOutcome {
	r := l.run
	count := r.Cluster.NumInitialMembers()
	lost := (l.nodes | r.Impact.hit) & netsim.FirstNodes(count)
	if lost == 0 || lost.Len() == 1 && count >= 3 && count >= 2*r.Cluster.Shards {
		return survivable
	}
	return mayNeedRecovery
}

// spares reports whether an incarnation would still have its disk, and remain a member.
func (l *loss) spares(life view.IncarnationID) bool {
	r := l.run
	s := r.Servers[r.Known.ServerOf(life)]
	isGone := s.Life != life || r.Known.Newest.HasEnded(life) || slices.Contains(r.Impact.doomed, life)
	isTemporary := r.Impact.volumes.away[s.Index] != nil
	return !isGone && !isTemporary && !l.nodes.Has(r.hostOf(s.Index)) && !r.removing[s.Index]
}

// keepsConfigurationLog reports whether a spared node has the cluster on its disk, and the log keeps a quorum. That must
// hold for the newest voters, for those that the spared nodes know, and after a removal that these may yet commit.
func (l *loss) keepsConfigurationLog() bool {
	var newest, newestSpared *Server
	for _, s := range l.run.Servers {
		if len(s.Log.Voters) == 0 {
			continue
		}
		if newest == nil || s.Log.Applied > newest.Log.Applied {
			newest = s
		}
		if s.syncedUnder != nil && l.spares(s.Life) && (newestSpared == nil || s.Log.Applied > newestSpared.Log.Applied) {
			newestSpared = s
		}
	}
	if newestSpared == nil {
		return false
	}
	return l.keepsQuorumOf(&newest.Log) && l.keepsQuorumOf(&newestSpared.Log) && l.survivesRemovalsAfter(&newest.Log)
}

// survivesRemovalsAfter reports whether the log would keep a majority after each pending removal of a voter, at the
// spared nodes whose logs extend the entries that newest has applied.
func (l *loss) survivesRemovalsAfter(newest *consensus.Status) bool {
	for _, s := range l.run.Servers {
		next := s.Machine.NextVoters()
		isOvertaken := s.Log.Last <= newest.Applied || s.Log.LastTerm < newest.LastTerm
		removesVoter := !isOvertaken && len(next) < len(s.Log.Voters)
		if removesVoter && l.spares(s.Life) && !l.sparesMajorityOf(next) {
			return false
		}
	}
	return true
}

// sparesMajorityOf reports whether more than half of voters are spared.
func (l *loss) sparesMajorityOf(voters []consensus.ID) bool {
	spared := 0
	for _, id := range voters {
		if l.spares(view.IncarnationID(id)) {
			spared++
		}
	}
	return 2*spared > len(voters)
}

// keepsQuorumOf reports whether a majority of a log's voters is spared, even if its lost learners are being promoted.
// Half of them suffice if the others were wiped while the log was idle (SPEC §28, rules 4 and 5).
func (l *loss) keepsQuorumOf(log *consensus.Status) bool {
	margin := 0
	isIdle := true
	for _, id := range slices.Concat(log.Voters, log.Learners) {
		life := view.IncarnationID(id)
		votes := slices.Contains(log.Voters, id)
		switch {
		case !l.spares(life):
			margin--
			isIdle = isIdle && votes
		case votes:
			margin++
			s := l.run.Servers[l.run.Known.ServerOf(life)]
			isIdle = isIdle && s.Log.Settled && s.Log.Last == log.Last && s.syncedIndex == log.Last
		}
	}
	return margin > 0 || margin == 0 && isIdle && l.wipesOnly
}

// keepsShards reports whether at least half are spared of the voters of each shard log, of the owners of each shard, and
// of the owners that a reshard is preparing.
func (l *loss) keepsShards(c *view.Configuration) bool {
	var groups [][]view.IncarnationID
	for log := range PointersTo(c.Logs) {
		if !log.Fixed {
			groups = append(groups, log.Voters)
		}
	}
	owners := make([][]view.IncarnationID, len(c.Shards))
	targets := make([][]view.IncarnationID, c.Reshard.Count)
	for a := range PointersTo(c.Assignments) {
		if a.Target {
			targets[a.Shard-1] = append(targets[a.Shard-1], a.Life)
		} else if a.Stage == view.Serving {
			owners[a.Shard-1] = append(owners[a.Shard-1], a.Life)
		}
	}
	if c.Target != nil {
		groups = append(groups, targets...)
	}
	for _, group := range append(groups, owners...) {
		spared := 0
		for _, life := range group {
			if l.spares(life) {
				spared++
			}
		}
		if spared == 0 || 2*spared < len(group) {
			return false
		}
	}
	return true
}

// recordDoomed records that the current incarnations of nodes are lost, or will be once their processes end.
func (r *Run) recordDoomed(nodes netsim.NodeSet, outcome lossOutcome) {
	r.Impact.hit |= nodes
	r.Impact.MayNeedRecovery = r.Impact.MayNeedRecovery || outcome == mayNeedRecovery
	for _, s := range r.Servers {
		if s != nil && nodes.Has(r.hostOf(s.Index)) {
			r.Impact.doomed = append(r.Impact.doomed, s.Life)
		}
	}
}

// recordFalseSyncVictim records that a false sync has cost a server its incarnation.
func (r *Run) recordFalseSyncVictim(s *Server) {
	node := netsim.Nodes(r.hostOf(s.Index))
	r.recordDoomed(node, r.assessLoss(node, true))
}
