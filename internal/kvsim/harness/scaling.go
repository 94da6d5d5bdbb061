package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// This file adapts the operators and the loss budget to a cluster with a replica count. Such a cluster must itself refuse
// the unforced requests that it would not survive, so the operators withhold only forced ones.

// ServersIn returns the indexes of the servers in a set.
func ServersIn(nodes netsim.NodeSet) (servers []int) {
	for server := range netsim.MaxNodes {
		if nodes.Has(netsim.NodeID(server)) {
			servers = append(servers, server)
		}
	}
	return servers
}

// change returns the change that a request of the kind wire.OpReconfigure asks for.
func (r *Run) change(request *AdminRequest) view.Change {
	if request.Members == 0 {
		return view.Change{Kind: view.ChangeReplicaCount, Count: request.Count}
	}
	change := view.Change{Kind: view.RemoveMembers, Merge: request.Merge, Force: request.Force}
	for _, server := range ServersIn(request.Members) {
		change.Addresses = append(change.Addresses, r.Names[server])
	}
	return change
}

// Change returns the removal or the replica count that an admin request asks for, or else the zero value.
func (c *Call) Change() view.Change {
	switch c.Request.Op {
	case wire.OpRemove:
		return view.Change{Kind: view.RemoveMembers, Addresses: []string{c.Member}}
	case wire.OpReconfigure:
		reader := codec.NewReader(c.Request.Value)
		return view.ReadChange(&reader)
	default:
		return view.Change{}
	}
}

// reliesOnReplicaCount reports whether the operators expect the cluster to protect itself. They wait until it has adopted
// the count of its members.
func (r *Run) reliesOnReplicaCount() bool {
	c := r.Known.Newest
	return r.Cluster.ReplicaCount > 0 && c != nil && (c.ReplicaCount > 0 || r.Cluster.Core.ReplicaCount == 0)
}

// scalingRequest is like cautiousRequest, for a cluster with a replica count.
func (r *Run) scalingRequest(o AdminRequest) (request core.Request, ok bool) {
	switch {
	case o.Member == deadNode:
		o = AdminRequest{Op: wire.OpReconfigure, Force: !r.HasEnoughNodes(0) || r.hasLogWithoutHalf()}
		for _, server := range r.membersToRepair() {
			o.Members |= netsim.Nodes(netsim.NodeID(server))
		}
		if o.Members == 0 {
			return request, false
		}
	case o.Force:
		if r.mayShrink() || r.assessLoss(o.Members, false) != survivable {
			return request, false
		}
		for _, server := range ServersIn(o.Members) {
			r.removing[server] = true
		}
	}
	switch o.Op {
	case wire.OpReconfigure:
		return core.Request{Op: o.Op, Value: view.AppendChange(nil, r.change(&o))}, true
	case wire.OpReshard:
		return core.Request{Op: o.Op, Count: o.Count}, true
	default:
		return core.Request{Op: o.Op, Member: r.Names[o.Member], Shard: o.Shard}, true
	}
}

// hasLogWithoutHalf reports whether most voters of an unretired shard log are gone. The cluster then cannot know that a
// dead one is dispensable.
func (r *Run) hasLogWithoutHalf() bool {
	c := r.Known.Newest
	isGone := func(life view.IncarnationID) bool {
		return c.HasEnded(life) || r.IsMemberLost(&c.Members[c.MemberOf(life)])
	}
	return slices.ContainsFunc(c.Logs, func(l view.ShardLog) bool {
		return 2*len(slices.DeleteFunc(slices.Clone(l.Voters), isGone)) < len(l.Voters)
	})
}

// HasEnoughNodes reports whether the live members that stay, apart from the given ones, can fill all shards.
func (r *Run) HasEnoughNodes(without netsim.NodeSet) bool {
	c := r.Known.Newest
	return (r.StayingServers() &^ without).Len() >= len(c.Shards)*c.ReplicaCount
}

// StayingServers returns the live members whose removal has not been accepted.
func (r *Run) StayingServers() (staying netsim.NodeSet) {
	for m := range PointersTo(r.Known.Newest.Members) {
		if m.Life != 0 && !m.Draining && !m.Leaving && !r.IsMemberLost(m) {
			staying |= netsim.Nodes(r.ServerAt(m.Address))
		}
	}
	return staying
}

// mayShrink reports whether an entry that takes an owner or a voter away may already be on its way.
func (r *Run) mayShrink() bool {
	c := r.Known.Newest
	isOpen := func(call *Call) bool {
		return call.Request.Op != wire.OpInvite && call.Index == 0 && call.Outcome != Refused
	}
	return c.ReplicaCount == 0 || c.Target != nil || slices.ContainsFunc(r.AdminCalls, isOpen) ||
		slices.ContainsFunc(c.Members, func(m view.Member) bool { return m.Draining || m.Leaving }) ||
		slices.ContainsFunc(c.Shards, func(s view.Shard) bool { return len(s.Members) > c.ReplicaCount })
}

// survivesShrinking reports whether the loss of nodes would also be covered after the entries that may be on their way.
// These leave at least as many owners and voters as the lowest replica count that has been requested.
func (r *Run) survivesShrinking(nodes netsim.NodeSet) bool {
	c := r.Known.Newest
	if r.Cluster.ReplicaCount == 0 || c == nil || !r.mayShrink() {
		return true
	}
	least := r.Cluster.ReplicaCount
	for _, call := range r.AdminCalls {
		if change := call.Change(); change.Kind == view.ChangeReplicaCount && call.Outcome != Refused {
			least = min(least, change.Count)
		}
	}
	for m := range PointersTo(c.Members) {
		if slices.Contains(r.Impact.doomed, m.Life) {
			nodes |= netsim.Nodes(r.ServerAt(m.Address))
		}
	}
	return 2*nodes.Len() < least
}
