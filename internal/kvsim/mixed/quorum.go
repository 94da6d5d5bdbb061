package mixed

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/faults"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// takeoverTime is how long a quorum must have been reachable before a request for the history checker to assume that
// the request had a quorum (see oracle.Call.QuorumUp).
const takeoverTime = 3 * second

// hadQuorum reports whether every node that took part in call i had a quorum of each shard. That is certain only if all
// broken nodes were out of the cluster: one that is half alive may execute a forwarded request on its own.
func (r *run) hadQuorum(i int) bool {
	from, to := netsim.Time(r.log.Calls[i].Invoked)-takeoverTime, netsim.Time(r.log.Calls[i].Returned)
	out, only := faults.Outages(r.faults, r.Nodes, from, to)
	l := r.layoutAt(to)
	return only && r.adopters(l, from)&^out != 0 && r.isMemberUp(r.log.Attempts[i].Node, out, to) && r.hasQuorums(nil, out, to)
}

// isMemberUp reports whether node was a member of the cluster at the given time, and not broken. After the loss of its
// disk, it must have rejoined.
func (r *run) isMemberUp(node int, broken netsim.NodeSet, at netsim.Time) bool {
	l := r.layoutAt(at)
	m := l.MemberAt(r.Names[node])
	return m >= 0 && l.Members[m].Life != 0 && !l.Members[m].Leaving && r.isUp(m, broken, at)
}

// hasQuorums reports whether the nodes that were not broken at the given time included a quorum of the shard of each
// key. If keys is nil, it considers all shards.
func (r *run) hasQuorums(keys []string, broken netsim.NodeSet, at netsim.Time) bool {
	l, up := r.layoutAt(at), true
	for i := range l.Shards {
		s := &l.Shards[i]
		if keys == nil || slices.ContainsFunc(keys, func(key string) bool { return s.Slots.Has(shard.SlotOf(key)) }) {
			up = up && r.isMajorityUp(s.Serving, broken, at)
		}
	}
	// After a change of owners, the former ones are a quorum of the shard too, until they have sealed its log. Even
	// then, its last entry may be only on those that committed it.
	for _, log := range l.Logs {
		isUp := func(voter int) bool { return r.isUp(l.MemberOf(log.Voters[voter]), broken, at) }
		if log.Fixed {
			up = up && !l.IsQuorum(&log, func(voter int) bool { return !isUp(voter) })
		} else if log.Stage == view.Closed {
			up = up && l.IsQuorum(&log, isUp) && r.canRecordSeal(l.Configuration, broken, at)
		}
	}
	return up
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
		if (serves || r.layouts[0].MemberOf(m.Life) >= 0) && r.isUp(i, broken, at) {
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
		if member := c.MemberOf(view.IncarnationID(id)); member >= 0 && r.isUp(member, broken, at) {
			count++
		}
	}
	return 2*count > len(newest.ids)
}

// isUp reports whether a member of the configuration at the given time was neither broken nor destroyed.
func (r *run) isUp(member int, broken netsim.NodeSet, at netsim.Time) bool {
	m := &r.layoutAt(at).Members[member]
	isDestroyed := slices.ContainsFunc(r.Losses, func(l harness.Loss) bool { return l.At <= at && l.Life == m.Life })
	return !isDestroyed && !broken.Has(r.hostOf(slices.Index(r.Names, m.Address)))
}

// isMajorityUp reports whether more than half of members were up at the given time.
func (r *run) isMajorityUp(members []int, broken netsim.NodeSet, at netsim.Time) bool {
	count := 0
	for _, m := range members {
		if r.isUp(m, broken, at) {
			count++
		}
	}
	return 2*count > len(members)
}
