package kvsim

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

// A person who writes faults can do more to a store than it promises to survive. What that takes away is not
// demanded any more; everything else is, and the result says so.

// faultImpact is what the faults of a run have taken away, or may.
type faultImpact struct {
	schedule    netsim.Schedule
	healed      bool // the faults are over
	destructive bool // they take something away for good
	repaired    bool // an operator deletes the nodes that never come back
	stuck       bool // too much is lost to decide anything, as the audit found
	wipes       int  // disks that were lost

	reports  []netsim.FaultReport // see faults
	reported uint64               // after so many events
	grants   []grant              // the excuses that were used
	changed  netsim.Time          // a node last got a configuration, or a part of a full copy
	formed   netsim.Time          // a founder last came to know the store
	tooOld   netsim.Time          // a node last ignored a forward because it tells too few apart
	crowded  netsim.Time          // a node last had no room for a write that was to wait for replicas
	backlog  netsim.Time          // the leader of the log last had many entries that were not committed
	sought   netsim.Time          // an owner last asked for the lease
	held     netsim.Time          // a reader last waited for a decision
	locked   netsim.Time          // a write last waited for a locked key
	elected  netsim.Time          // the log last got a leader,
	term     uint64               // of this term
	explored bool                 // the run is a path of an exploration, whose faults are choices and stand in no schedule
	slowSync netsim.Time          // records of a node were last seen to wait for long
	revived  bool                 // see resurrectsKey
	fullSaid netsim.Time          // a node last got a heartbeat that reports a full disk
	leaseEnd netsim.Time          // until when an earlier lease lasts that is dated ahead of the clock of a candidate
	expelled bool                 // a deleted member has ended without a handover, for a cause
	early    []earlyExpiry        // writes that a node alone has given up before their time

	voters, learners []consensus.ID // of the log, as a leader last had them,
	votersChanged    netsim.Time    // since then

	// A crash took back what a disk had called durable. Its node may then give one dot to two writes, lack what it had
	// revealed, and run a forward again, until it learns of that from others. Trusting rules are not judged any more.
	diskLied      bool
	diskLiedAt    netsim.Time
	duplicateDots []duplicateDot // since then
}

func newFaultImpact(s *Scenario, schedule netsim.Schedule) faultImpact {
	return faultImpact{
		schedule: schedule, destructive: hasFault(schedule, netsim.Kill, netsim.Wipe) || hasFault(schedule, netsim.FalseSync) && hasFault(schedule, netsim.Replace),
		repaired: s.Administration.Clients > 0 || hasFault(schedule, netsim.Kill),
	}
}

// hasFault tells whether a schedule has a fault of one of some kinds.
func hasFault(schedule netsim.Schedule, kinds ...netsim.FaultKind) bool {
	return slices.ContainsFunc(schedule, func(f netsim.Fault) bool { return slices.Contains(kinds, f.Kind) })
}

// clusterForgotten tells whether nobody is left who knows of the store that was founded: they are dead, or have lost
// their memory, be it that a disk lied to the only one who knew yet.
func (r *run) clusterForgotten() bool {
	return (r.impact.destructive || r.impact.diskLied) && r.oracle.founded && !slices.ContainsFunc(r.servers, func(s *server) bool {
		return s == nil || s.adopted != nil && !r.dead(s.index) && !s.wiped() && !r.fellBack(s)
	}) && r.excused(beyondRepair, 0)
}

// fellBack tells whether a disk that lied has taken a server back to a life that has ended. It knows an
// earlier store then, and may decide its future a second time if no other server is left.
func (r *run) fellBack(s *server) bool {
	c := r.oracle.newest
	return r.impact.diskLied && r.impact.destructive && c != nil && c.HasEnded(s.life) && r.excusedAt(diskHasLied, 0, netsim.Nodes(s.id()))
}

// rollBackConfiguration forgets the configurations that only the process before this one knew. The last voter of
// a log decides before its disk has the entry, and reveals nothing until then.
func (r *run) rollBackConfiguration(s *server) {
	g, c, voters := &r.oracle, s.adopted, s.machine.LogStatus().Voters
	lives := func(id consensus.ID) bool { // another voter, which may have the entry
		other := r.servers[g.serverOf(view.LifeID(id))]
		return other != s && other != nil && other.life == view.LifeID(id) && !other.wiped()
	}
	if c == nil || g.newest == nil || c.Cluster != g.cluster || c.Index >= g.newest.Index || len(voters) == 0 || slices.ContainsFunc(voters, lives) ||
		slices.ContainsFunc(r.servers, func(other *server) bool { return other != nil && other.adopted != nil && other.adopted.Index > c.Index }) ||
		!r.excusedAt(neverDecided, 0, netsim.Nodes(s.id())) {
		return
	}
	g.newest, g.replicas = c, g.replicas[:min(len(g.replicas), int(c.NextReplica))]
	known := ofRun[versions](r)
	*known = slices.DeleteFunc(*known, func(v version) bool { return v.index > c.Index })
	g.grantedEntries = slices.DeleteFunc(g.grantedEntries, func(made grantedEntry) bool { return made.at.to > c.Index })
	for a := range each(c.Assignments) {
		if !a.Fixed {
			g.replicas[a.Replica].fixed = false
		}
	}
}

// clusterLost tells whether the store is forgotten that clients have used. What the nodes do next is another store, which
// cannot make anything of their tokens: the run ends.
func (r *run) clusterLost() bool { return r.clusterForgotten() && len(r.withTokens) > 0 }

// isLost tells whether the life of a member is over, though the store does not know.
func (r *run) isLost(m *view.Member) bool {
	server := int(r.serverAt(m.Address))
	s := r.servers[server]
	return m.Life != 0 && (r.dead(server) || s.life != m.Life || s.wiped())
}

// cannotBootstrap tells whether a founder died before anybody who is left knew of the store: forming takes all founders.
func (r *run) cannotBootstrap() bool {
	if r.world.Killed()&netsim.FirstNodes(r.scenario.founders()) == 0 {
		return false
	}
	return !slices.ContainsFunc(r.servers, func(s *server) bool {
		return s != nil && !r.dead(s.index) && s.machine.Configuration() != nil
	}) && r.excused(beyondRepair, 0)
}

// lostQuorum tells whether too few voters are left to decide anything: who belongs to the store and who owns what
// stays as it is.
func (r *run) lostQuorum() bool {
	if r.oracle.newest == nil || r.impact.stuck || r.rolling.orderly {
		return r.impact.stuck
	}
	lost, voters, dead, open := r.voters()
	// Half of them, all together, can take in again those that lost their memory, but no dead, and not while it is
	// open who the voters are.
	return (2*lost > voters || 2*lost == voters && (dead > 0 || open)) && r.excused(beyondRepair, 0)
}

// voters counts those who vote in the log, as far as anybody knows who is left. The lives of the lost are over, or
// they are dead.
func (r *run) voters() (lost, voters, dead int, open bool) {
	g := &r.oracle
	over := func(life view.LifeID) bool {
		server := g.serverOf(life)
		s := r.servers[server]
		return s.life != life || s.wiped() || r.dead(server) || g.newest.HasEnded(life)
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
		life := view.LifeID(id)
		if !over(life) {
			continue
		}
		lost++
		if r.dead(g.serverOf(life)) && !g.newest.HasEnded(life) {
			dead++ // nobody tells the others
		}
	}
	return lost, len(status.Voters), dead, !status.Settled || status.Lost
}

// changeIsStuck tells whether a change is under way that cannot end, because it needs what is lost for good.
func (r *run) changeIsStuck() bool {
	c := r.oracle.newest
	return c != nil && slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool { return a.Stage != view.Serving || a.Target }) && r.lostQuorumOrShard()
}

// lostQuorumOrShard tells whether something that the store needs is lost for good.
func (r *run) lostQuorumOrShard() bool {
	return r.lostQuorum() || r.lacksOwners()
}

// lacksOwners tells whether some shard is abandoned.
func (r *run) lacksOwners() bool {
	c := r.oracle.newest
	return c != nil && slices.ContainsFunc(c.Shards, func(s view.Shard) bool { return r.abandoned(s.ID) })
}

// abandoned tells whether everybody is lost for good who serves a shard, or could begin to.
func (r *run) abandoned(id shard.ID) bool {
	c := r.oracle.newest
	if int(id) > len(c.Shards) || id == 0 || r.rolling.orderly {
		return false
	}
	undecidable := r.lostQuorum()
	if len(c.Shards[id-1].Serving) == 0 { // a learner may begin to, if it comes back and that can be decided
		return undecidable || !slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool {
			return a.Shard == id && !a.Target && a.Stage != view.Closed && !r.dead(r.oracle.serverOf(a.Life))
		}) && r.excused(beyondRepair, 0)
	}
	for _, i := range c.Shards[id-1].Serving {
		m := &c.Members[i]
		if !r.isLost(m) || !undecidable && !r.dead(int(r.serverAt(m.Address))) {
			return false
		}
	}
	return r.excused(beyondRepair, 0)
}

// needsLostState tells whether a question of the audit needs what is lost for good. status is that of the answer, zero for
// none.
func (r *run) needsLostState(number int32, status wire.Status) bool {
	plan, c := &r.plan[number], r.oracle.newest
	switch {
	case r.cannotBootstrap():
		return true
	case c == nil:
		return false
	case r.servers[r.opStates[number].target].reborn && (status == wire.StatusForming || status == wire.StatusRefused):
		return true // the audit itself showed it what its disk had lost
	case status == wire.StatusOverloaded && r.lostQuorum():
		return true // nobody can find out that a question waits in vain: such questions fill the queue
	case plan.Op == wire.OpKeyCount:
		return r.changeIsStuck() || r.abandoned(plan.Shard)
	case plan.Op == wire.OpList:
		return r.changeIsStuck() || slices.ContainsFunc(c.Shards, func(s view.Shard) bool { return r.abandoned(s.ID) }) ||
			status == wire.StatusRefused && r.lostQuorum() && r.excused(cannotKnowKeys, 0)
	case !plan.Op.OnKey():
		return false
	}
	if owner := c.Layout.Owner(shard.SlotOf(plan.Key)); r.abandoned(owner) {
		return true
	}
	if !r.lostQuorum() {
		return false
	}
	// Who came back without a memory stays outside.
	return status == wire.StatusForming || slices.ContainsFunc(r.opStates[number].need.Vector, func(dot causal.Dot) bool {
		return r.oracle.lost(dot) || r.isUncoverable(shard.SlotOf(plan.Key), dot)
	})
}

// isUncoverable tells whether the writer of a dot is lost, and no member covers the dot in a slot. The
// write itself may have survived in another slot, by a copy that was split.
func (r *run) isUncoverable(slot shard.Slot, dot causal.Dot) bool {
	c := r.oracle.newest
	a := c.Assignment(dot.Replica)
	if a == nil || !a.Slots.Has(slot) {
		return false
	}
	if writer := c.MemberOf(a.Life); writer >= 0 && !r.isLost(&c.Members[writer]) {
		return false
	}
	return !slices.ContainsFunc(r.servers, func(s *server) bool {
		return s != nil && r.isMember(s.index) && s.machine.Have().At(slot).Covers(dot)
	})
}

// unrecoverable says what the run did to the store beyond what the store promises to survive; "" for nothing.
func (r *run) unrecoverable() string {
	c := r.oracle.newest
	switch {
	case r.world == nil:
		return ""
	case r.clusterLost():
		return fmt.Sprintf("everybody who knew of the store was dead or had lost its memory at %s: the run ends there, what came before is judged",
			seconds(r.world.Now()))
	case r.impact.revived:
		return fmt.Sprintf("a deleted node was invited again, and its backup brought a deleted key back at %s: the run ends there, what came before is judged",
			seconds(r.world.Now()))
	case !r.impact.destructive:
		return ""
	case r.cannotBootstrap():
		return "a founder died before the store had formed, which takes all of them: nothing is asked of it"
	case c == nil:
		return ""
	}
	var lost []string
	switch count, voters, _, _ := r.voters(); {
	case !r.lostQuorum():
	case voters == 0:
		lost = append(lost, "nobody is left who has the configuration log: members and owners stay as they are")
	default:
		lost = append(lost, fmt.Sprintf("%d of %d voters are lost for good, too many to decide anything: members and owners stay as they are",
			count, voters))
	}
	for i := range c.Shards {
		if id := c.Shards[i].ID; r.abandoned(id) {
			lost = append(lost, fmt.Sprintf("nobody is left who serves shard %s: its keys are not asked for", id))
		}
	}
	return strings.Join(lost, "; ")
}

// accountForLosses takes stock of what is left when everything has healed: the writes that only nodes held which never come
// back are lost, and what only they know of the configuration is not to be had.
func (r *run) accountForLosses() {
	g := &r.oracle
	for i, s := range r.servers {
		if r.isMember(i) {
			s.machine.Versions(func(v *store.Version) bool {
				if w := g.lookup(v.Dot); w != nil { // a message that was under way has saved it
					w.destroyed = false
				}
				return true
			})
		}
	}
	if !r.impact.destructive || g.newest == nil {
		return
	}
	if r.impact.stuck = r.lostQuorum(); r.impact.stuck {
		var known *view.Configuration
		for i, s := range r.servers {
			if c := s.machine.Configuration(); c != nil && !r.dead(i) && (known == nil || c.Index > known.Index) {
				known = c
			}
		}
		g.newest = known
	}
	if r.world.Killed() != 0 {
		r.noteDestroyed()
	}
}

// neverFound tells whether a server has no place in the store, and cannot find it: all others that its VIEW names are dead, or deleted.
func (r *run) neverFound(s *server) bool {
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

// absent tells who has been away since a moment, until the world healed; calm is false if anything else has happened
// since, as somebody's return, or if somebody is cut off from some only.
func (r *run) absent(since netsim.Time) (nodes netsim.NodeSet, calm bool) {
	for _, f := range r.world.Faults() {
		switch kind := f.Effect.Kind; {
		case kind == 0 || f.Ended != 0 && f.Ended <= since:
		case f.Ended != 0 && f.Ended < r.scenario.ChaosEnd:
			return nodes, false
		case f.Began <= since && (kind == netsim.Crash || kind == netsim.Kill || kind == netsim.Isolate && f.Effect.Peers == 0):
			nodes |= f.Effect.Nodes
		default:
			return nodes, false
		}
	}
	return nodes, true
}

// hasQuorumWithout tells whether the store has a leader, and a majority of its voters, without those who are absent.
func (r *run) hasQuorumWithout(absent netsim.NodeSet) bool {
	return slices.ContainsFunc(r.servers, func(s *server) bool {
		if s == nil || absent.Has(s.id()) {
			return false
		}
		f := s.machine.Figures()
		return f.Leader == r.names[s.index] && 2*f.VotersUp > f.Voters
	})
}
