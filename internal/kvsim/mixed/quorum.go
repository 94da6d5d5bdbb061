package mixed

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/faults"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// takeoverTime is how long a quorum must have been reachable before a request for the history checker to assume that
// the request had a quorum (see oracle.Call.QuorumUp).
const takeoverTime = 3 * second

// hadQuorum reports whether every node that took part in call i certainly had a quorum of each shard: the owners were
// not changing, and the only faults were complete outages of a minority of them.
func (r *run) hadQuorum(i int) bool {
	from, to := netsim.Time(r.log.Calls[i].Invoked)-takeoverTime, netsim.Time(r.log.Calls[i].Returned)
	out, onlyOutages := faults.Outages(r.faults, r.Nodes, from, to)
	c := r.layoutAt(from).Configuration
	if !onlyOutages || c == nil || c.Epoch != r.layoutAt(to).Epoch {
		return false
	}
	for a := range c.Writers {
		if a.Stage != view.Serving {
			return false
		}
	}
	isOut := func(member int) bool {
		m := &c.Members[member]
		isLost := slices.ContainsFunc(r.Losses, func(l harness.Loss) bool { return l.Life == m.Life && l.At <= to })
		return isLost || m.Life == 0 || m.Leaving || out.Has(r.hostOf(int(r.ServerAt(m.Address))))
	}
	lacksMajority := func(s view.Shard) bool {
		return 2*len(slices.DeleteFunc(slices.Clone(s.Serving), isOut)) <= len(s.Serving)
	}
	contacted := c.MemberAt(r.Names[r.log.Attempts[i].Node])
	return contacted >= 0 && !isOut(contacted) && !slices.ContainsFunc(c.Shards, lacksMajority)
}

// ownersOf returns the nodes that serve a key.
func (r *run) ownersOf(key string) (nodes []int) {
	c := r.layoutAt(r.World.Now()).Configuration
	if c == nil {
		return nil
	}
	for _, m := range c.Shard(c.Layout.Owner(shard.SlotOf(key))).Serving {
		nodes = append(nodes, slices.Index(r.Names, c.Members[m].Address))
	}
	return nodes
}

// IsRunning implements workload.Cluster.
func (r *run) IsRunning(node int) bool { return r.World.Up(netsim.NodeID(node)) }

// MayStayBroken implements workload.Cluster.
func (r *run) MayStayBroken(node int) bool {
	return r.Tier() == harness.Service && r.Service.Broken.Has(r.hostOf(node)) && r.World.Now() < r.Cluster.ChaosEnd
}

// toleratedClocks returns the number of wrong clocks that were a minority of the members throughout the run.
func (r *run) toleratedClocks() int {
	if r.Nodes > netsim.MaxNodes { // nodes on one host share theirs
		return 0
	}
	members := r.Nodes
	for _, l := range r.layouts {
		members = min(members, harness.CountJoined(l.Configuration))
	}
	return max(0, members-1) / 2
}
