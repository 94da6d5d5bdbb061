package harness

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// AutoReplace names the modifier with which the cluster evicts dead members, and gives their places to spares.
const AutoReplace = "auto-replace"

// The coverage probes of that modifier.
const (
	probePolled      = "eviction.polled"       // a member responds to the leader's poll
	probeEvicted     = "eviction.done"         // a member is evicted
	probeRefilled    = "eviction.refilled"     // a spare is assigned a shard
	probeEvictedBack = "eviction.node_is_back" // an evicted node rejoins
)

// replacementTime is the additional time to settle: a member may die just before the faults end.
const replacementTime = 20 * second

// enableAutoReplace applies the modifier. It adds a spare, unless some node joins late anyway.
func enableAutoReplace(s *Cluster) {
	s.Core.ReplaceAfter, s.ExtraFaults = s.Core.SuspectAfter, append(s.ExtraFaults, absenceFaults)
	if s.NumInitialMembers() == s.Servers {
		s.Servers, s.Founders, s.Late = s.Servers+1, s.Servers, timeRange(2*second, s.ChaosEnd/2)
	}
	s.KeepReplicasOfInitialMembers()
	s.Settled, s.End, s.MaxEvents = s.Settled+replacementTime, s.End+replacementTime, 2*s.MaxEvents
	s.RequireProbes(probePolled, probeEvicted, probeRefilled, probeEvictedBack)
}

// KeepReplicasOfInitialMembers sets the replica count, which evictions need, to the size of the smallest initial shard.
func (s *Cluster) KeepReplicasOfInitialMembers() {
	s.ReplicaCount = max(2, s.NumInitialMembers()/max(1, s.Shards))
	s.Core.ReplicaCount = s.ReplicaCount
}

// chooseReplaceAfter returns a node's own value of that setting. In some seeds, one node does not have it. A rolling
// restart needs a value that exceeds the time for which each node stops.
func (r *Run) chooseReplaceAfter(node int) time.Duration {
	least := netsim.Time(r.Cluster.Core.ReplaceAfter)
	switch draw := r.Seed.Stream("replace after", uint64(node)); {
	case least == 0 || r.Seed.Draw("never replaces")%uint64(8*r.Cluster.Servers) == uint64(node):
		return 0
	case r.Rolling.AwaitsReady:
		return r.Cluster.ChaosEnd.Duration() / 2
	default:
		return draw.Between(least, 2*least).Duration()
	}
}

// absenceFaults makes one or two nodes at a time die, or fail in some way for about as long as an eviction takes, or
// much longer. Further faults hit the nodes while they decide.
func absenceFaults(s *Cluster, seed netsim.Seed) netsim.Schedule {
	all, timeout := netsim.FirstNodes(s.Servers), netsim.Time(s.Core.SuspectAfter+2*s.Core.ReplaceAfter)
	schedule := s.generateFaults(netsim.Swarm{
		Count: 3, Longest: timeout, Situations: []string{probePolled, probeEvicted, probeRefilled}, Triggered: ratio(1, 1),
		Kinds: kinds{netsim.Crash, netsim.Isolate, netsim.Pause, netsim.Clog, netsim.Block},
	}, netsim.Seed(seed.Draw("during evictions")), all)
	for i := range 1 + seed.Draw("absences")%3 {
		draw := seed.Stream("absence", i)
		f := netsim.Fault{At: draw.Between(s.ChaosEnd/6, s.ChaosEnd*2/3), For: draw.Between(timeout/2, 3*timeout)}
		for range 1 + draw.Below(4)/3 {
			f.Nodes |= netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))
		}
		switch kind := draw.Below(8); {
		case kind < 3 && i == 0:
			f.Kind, f.For = netsim.Kill, 0
		case kind < 4:
			f.Kind = netsim.Crash
		case kind == 4:
			f.Kind = netsim.Pause
		case kind == 5: // clients still reach them
			f.Kind, f.Peers = netsim.Isolate, all&^f.Nodes
		case kind == 6:
			f.Kind, f.Peers = netsim.Block, all&^f.Nodes
		default:
			f.Kind, f.Nodes, f.Peers = netsim.Block, all&^f.Nodes, f.Nodes
		}
		schedule = append(schedule, f)
	}
	return schedule
}

// respondsToPoll is the detector of probePolled.
func respondsToPoll(_ *Server, out *core.Output) bool {
	return slices.ContainsFunc(out.Sends, func(send core.OutgoingMessage) bool {
		body, ok := send.Message.Body.(*wire.Absences)
		return ok && !body.Asked
	})
}

// reportEvictionProbes calls when for each probe of evictions that a change of the configuration can reach.
func (r *Run) reportEvictionProbes(before, now *view.Configuration, when func(met bool, probe string)) {
	when(len(now.Evicted) > len(before.Evicted), probeEvicted)
	when(now.ReplicaCount > 0 && slices.ContainsFunc(now.Members, func(m view.Member) bool {
		at := before.MemberOf(m.Life)
		return at >= 0 && before.Members[at].Shard == 0 && m.Shard != 0
	}), probeRefilled)
	when(slices.ContainsFunc(now.Evicted, func(life view.IncarnationID) bool {
		address := r.Names[r.Known.ServerOf(life)]
		return before.MemberAt(address) < 0 && now.MemberAt(address) >= 0
	}), probeEvictedBack)
}

// CanReplace reports whether the cluster must replace members by itself: most members are alive, and these all have the
// setting.
func (r *Run) CanReplace() bool {
	c := r.Known.Newest
	if r.Cluster.Core.ReplaceAfter == 0 || c == nil || c.ReplicaCount == 0 {
		return false
	}
	margin := 0
	for m := range PointersTo(c.Members) {
		switch {
		case m.Life == 0:
		case r.IsMemberLost(m):
			margin--
		case r.Servers[r.ServerAt(m.Address)].Settings.ReplaceAfter == 0:
			return false
		default:
			margin++
		}
	}
	return margin > 0 && !r.Impact.MayNeedRecovery
}

// mustBeEvicted reports whether the cluster must remove a dead server without an operator, because each shard of its
// data has two live owners, each shard log in which it votes has a live majority, and three live members stay to vote in
// the configuration log. A server with a backup may have died before the others learned that it had imported it.
func (r *Run) mustBeEvicted(server int) bool {
	if !r.CanReplace() || r.Known.Newest.AwaitsRestore() || len(r.BackupOf(server)) > 0 {
		return false
	}
	c := r.Known.Newest
	dead := &c.Members[c.MemberAt(r.Names[server])]
	if dead.Shard == 0 || !r.HasEnoughNodes(0) { // the eviction would gain nothing
		return false
	}
	isAlive := func(member int) bool { return member >= 0 && !r.IsMemberLost(&c.Members[member]) }
	staying := 0
	for i := range c.Members {
		if c.Members[i].Life != 0 && !c.Members[i].Leaving && isAlive(i) {
			staying++
		}
	}
	return dead.Life != 0 && (staying >= 3 || dead.Leaving) && CanSpare(c, dead.Life, isAlive, false)
}

// CanSpare reports whether an incarnation's slots and votes are safe with the members for which isAlive returns true:
// each slot has two owners among them, and each log a majority or, if allowsHalf is set, half of its voters.
func CanSpare(c *view.Configuration, life view.IncarnationID, isAlive func(member int) bool, allowsHalf bool) bool {
	isLeft := func(member int) bool { return member >= 0 && c.Members[member].Life != life && isAlive(member) }
	held := SlotsHeldSince(c, life, c.Epoch)
	for s := range PointersTo(c.Shards) {
		if s.Slots.Intersects(&held) && len(slices.DeleteFunc(slices.Clone(s.Serving), func(i int) bool { return !isLeft(i) })) < 2 {
			return false
		}
	}
	for l := range PointersTo(c.Logs) {
		left := len(slices.DeleteFunc(slices.Clone(l.Voters), func(voter view.IncarnationID) bool { return !isLeft(c.MemberOf(voter)) }))
		if slices.Contains(l.Voters, life) && (2*left < len(l.Voters) || 2*left == len(l.Voters) && !allowsHalf) {
			return false
		}
	}
	return true
}

// LastStepAt returns the time of the latest step of a process.
func (s *Server) LastStepAt() netsim.Time { return s.Times.stepped }

// The faults that can keep a node's messages from arriving.
var (
	linkFaults = kinds{
		netsim.Partition, netsim.Block, netsim.Bridge, netsim.Isolate, netsim.Loss, netsim.Clog, netsim.Delay,
		netsim.Reorder, netsim.Lag,
	}
	silencingFaults = slices.Concat(crashFaults, kinds{netsim.Pause, netsim.Slow, netsim.SlowSync})
)

// WasDisruptedThroughout reports whether faults have affected a server or its links since the given time, without a
// break in which several of its heartbeats would have arrived.
func (r *Run) WasDisruptedThroughout(s *Server, since netsim.Time) bool {
	affects := func(f *netsim.Fault) bool {
		if f.Class != "" && f.Class != shell.ClassHeartbeat {
			return false
		}
		if slices.Contains(linkFaults, f.Kind) { // without peers, it covers all links of its nodes, and so one to s
			return f.Peers == 0 || (f.Nodes | f.Peers).Has(s.ID())
		}
		return slices.Contains(silencingFaults, f.Kind) && f.Nodes.Has(s.ID())
	}
	slack := 2*netsim.Time(s.Settings.HeartbeatInterval) + r.Disk.Sync.Max
	for covered := since; covered+slack < r.World.Now(); {
		reached := covered
		for f := range PointersTo(r.faults()) {
			if affects(&f.Effect) && f.Began <= covered+slack {
				if f.Ended == 0 {
					return true
				}
				reached = max(reached, f.Ended+impact.MessageDelay(&f.Effect))
			}
		}
		if reached == covered {
			return false
		}
		covered = reached
	}
	return true
}
