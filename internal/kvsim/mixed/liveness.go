package mixed

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/faults"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	// recoveryTime is how long a quorum must have been up before operations are required to succeed. It is several times
	// as long as any timeout of the nodes.
	recoveryTime = 5 * second
	// takeoverTime is how long a quorum must have been reachable before a request for the history checker to assume
	// that the request had a quorum (see oracle.Call.QuorumUp).
	takeoverTime = 3 * second
)

// liveness is the rule that an operation succeeds if the nodes that it needs are up.
var liveness = oracle.Rule{
	Name:        "liveness.quorum_suffices",
	Description: "an operation with a timeout of 4 s succeeds if a quorum of each shard has been undisturbed for 5 s",
}

// Rules returns the correctness rules that are checked in every simulated run.
func Rules() []oracle.Rule { return append(oracle.Rules(), liveness) }

// Exemptions returns the cases in which the rules returned by Rules are not enforced.
func Exemptions() []oracle.Rule {
	return append(oracle.Exemptions(), oracle.Rule{
		Name:        "needs-a-broken-node",
		Description: "while a node is down, a request with a token or with a write concern that requires it need not succeed, nor a transaction between shards that reads a dependency on a write which only that node has",
	})
}

// hasSteadyQuorum reports whether node and a majority of each shard were connected and free of faults for the whole
// period between from and to. broken is the set of nodes that were not.
func (r *run) hasSteadyQuorum(node int, from, to netsim.Time) (broken netsim.NodeSet, up bool) {
	l := r.layoutAt(to)
	broken, up = faults.Broken(r.faults, r.Nodes, from, to)
	if !up || l.Configuration == nil || broken.Has(r.hostOf(node)) || r.adopters(l, from)&^broken == 0 {
		return broken, false
	}
	if at := l.MemberAt(r.cast.Names[node]); at < 0 || l.Members[at].Life == 0 || r.isDestroyed(&l.Members[at], to) {
		return broken, false // the node has yet to rejoin
	}
	connected := func(members []int) bool { return r.isMajorityUp(members, broken, to) }
	for i := range l.Shards {
		up = up && connected(l.Shards[i].Serving)
	}
	// After a change of owners, the former ones are a quorum of the shard too, until they have sealed its log. Even
	// then, its last entry may be only on those that committed it.
	for _, log := range l.Logs {
		isUp := func(voter int) bool { return connected([]int{l.MemberOf(log.Voters[voter])}) }
		if log.Fixed {
			up = up && !l.IsQuorum(&log, func(voter int) bool { return !isUp(voter) })
		} else if log.Stage == view.Closed {
			up = up && l.IsQuorum(&log, isUp) && r.canRecordSeal(l.Configuration, broken, to)
		}
	}
	return broken, up
}

// canRecordSeal reports whether the configuration log should have a quorum. In a cluster of up to consensus.MaxVoters
// members, every node that has its original disk or serves a shard again should vote, so a majority of them suffices.
// In a larger cluster, a majority of the actual voters must be up.
func (r *run) canRecordSeal(c *view.Configuration, broken netsim.NodeSet, at netsim.Time) bool {
	if len(c.Members) > consensus.MaxVoters {
		return r.isMajorityOfVotersUp(c, broken, at)
	}
	count := 0
	for i, m := range c.Members {
		serves := m.Shard != 0 && slices.Contains(c.Shard(m.Shard).Serving, i)
		if (serves || r.layouts[0].MemberOf(m.Life) >= 0) && r.isMajorityUp([]int{i}, broken, at) {
			count++
		}
	}
	return 2*count > len(c.Members)
}

// isMajorityOfVotersUp reports whether a majority of the configuration log's voters was up at the given time. It uses
// the newest voters known to a node that is not broken, since the other nodes cannot act on a later change.
func (r *run) isMajorityOfVotersUp(c *view.Configuration, broken netsim.NodeSet, at netsim.Time) bool {
	var newest timedVoters
	for node, history := range r.voters {
		for _, v := range history {
			if v.since <= at && v.applied >= newest.applied && !broken.Has(r.hostOf(node)) {
				newest = v
			}
		}
	}
	count := 0
	for _, id := range newest.ids {
		if member := c.MemberOf(view.IncarnationID(id)); member >= 0 && r.isMajorityUp([]int{member}, broken, at) {
			count++
		}
	}
	return 2*count > len(newest.ids)
}

// isDestroyed reports whether the disk of m had been destroyed by the given time.
func (r *run) isDestroyed(m *view.Member, at netsim.Time) bool {
	return slices.ContainsFunc(r.losses, func(x diskLoss) bool { return x.at <= at && x.incarnation == m.Life })
}

// isMajorityUp reports whether more than half of members were neither broken nor destroyed at the given time.
func (r *run) isMajorityUp(members []int, broken netsim.NodeSet, at netsim.Time) bool {
	l, count := r.layoutAt(at), 0
	for _, m := range members {
		if member := &l.Members[m]; !r.isDestroyed(member, at) && !broken.Has(r.hostOf(slices.Index(r.cast.Names, member.Address))) {
			count++
		}
	}
	return 2*count > len(members)
}

// inRegionOf returns those of members that are in the same region as node.
func (r *run) inRegionOf(node int, c *view.Configuration, members []int) []int {
	return slices.DeleteFunc(slices.Clone(members), func(m int) bool {
		return r.Regions > 0 && r.regionOf(slices.Index(r.cast.Names, c.Members[m].Address)) != r.regionOf(node)
	})
}

// concernNeedsBrokenNodes reports whether the write concern of attempt i required a node that was not up. Unlike a
// quorum, a write concern also counts the replicas that are still copying their shard.
func (r *run) concernNeedsBrokenNodes(i int, broken netsim.NodeSet) bool {
	a, call := &r.log.Attempts[i], &r.log.Calls[i]
	if a.Request.Copies == core.CopiesOne || a.Request.Copies == core.CopiesAll {
		return a.Request.Copies == core.CopiesAll
	}
	l := r.layoutAt(netsim.Time(call.Returned))
	return call.Status == oracle.Unconfirmed && slices.ContainsFunc(call.Changes, func(c oracle.Change) bool {
		replicas := l.Shard(l.Layout.Owner(shard.SlotOf(c.Key))).Members
		if local := r.inRegionOf(a.Node, l.Configuration, replicas); a.Request.Copies == core.CopiesLocal && len(local) > 0 {
			replicas = local
		}
		return !r.isMajorityUp(replicas, broken, netsim.Time(call.Returned))
	})
}

// checkLiveness returns a violation if an operation failed although it needed only nodes that were up.
func (r *run) checkLiveness() *oracle.Violation {
	first, last := make([]*workload.Attempt, len(r.plan)), make([]int, len(r.plan))
	for i := range r.log.Attempts {
		a := &r.log.Attempts[i]
		if last[a.Operation] = i; first[a.Operation] == nil {
			first[a.Operation] = a
		}
	}
	for operation, a := range first {
		if a == nil && operation >= r.planned {
			return &oracle.Violation{Rule: liveness.Name, Call: len(r.log.Calls) - 1, Undecided: true, Explanation: "the run ended before all final reads were sent"}
		}
		if a == nil || r.plan[operation].Timeout < workload.LongTimeout || r.plan[operation].Request.(workload.Request).Once {
			continue
		}
		call := &r.log.Calls[last[operation]]
		isDegraded := call.Final && r.plan[operation].Request.(workload.Request).Kind == workload.Snapshot && (call.Torn || !call.Barrier)
		if call.Status == oracle.OK && !isDegraded || call.Status == oracle.Failed || call.Status == oracle.Reused {
			continue
		}
		broken, up := r.hasSteadyQuorum(a.Node, a.At-recoveryTime, netsim.Time(call.Returned))
		if call.Final { // this follows from the faults alone, since a broken store may not have a quorum by its own account
			return &oracle.Violation{Rule: liveness.Name, Call: last[operation], Undecided: len(r.losses) > 1 || r.world.Killed() != 0, Explanation: fmt.Sprintf(
				"%s did not succeed at %s after the faults had ended (disks destroyed: %d, nodes killed: %d)", call.Name, r.cast.Names[a.Node], len(r.losses), r.world.Killed().Len())}
		}
		// The request may fail if its causal token refers to a write that only an unavailable node has.
		if !up || broken != 0 && (a.Request.Tokens != "" || r.concernNeedsBrokenNodes(last[operation], broken) || r.readsDependencyOnBrokenNodes(last[operation], broken)) {
			continue
		}
		return &oracle.Violation{Rule: liveness.Name, Call: last[operation], Explanation: fmt.Sprintf(
			"%s did not succeed at %s, although a quorum of each shard had been up for %v", call.Name, r.cast.Names[a.Node], recoveryTime)}
	}
	return nil
}
