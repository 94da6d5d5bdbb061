package mixed

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// diskSummary summarizes the contents of a node's disk.
type diskSummary struct {
	incarnation view.IncarnationID
	replicas    []causal.ReplicaID // under which the node has written since the disk was empty
	applied     causal.Coverage    // writes that are known to be on the disk
	position    netsim.Position    // a position that is known to be durable
}

// diskLoss records that a fault destroyed a node's disk, and which writes the other disks held at that time.
type diskLoss struct {
	at          netsim.Time
	incarnation view.IncarnationID
	replicas    []causal.ReplicaID
	survivors   []causal.Coverage // the writes that each other disk had applied at that time
}

func (d *diskSummary) update(n *shell.Node) {
	d.incarnation = n.Machine.Incarnation()
	if id := n.Machine.Replica(); id != 0 && !slices.Contains(d.replicas, id) {
		d.replicas = append(d.replicas, id)
	}
	if n.IsSynced() {
		d.applied = n.Machine.Applied().CopyInto(d.applied)
	}
}

// noteLosses appends to r.losses the disks that were destroyed by the most recent simulator event.
func (r *run) noteLosses() {
	first := len(r.losses)
	for node := range r.disks {
		d, position := &r.disks[node], r.world.Durable(netsim.NodeID(node))
		if position < d.position {
			r.losses, *d = append(r.losses, diskLoss{at: r.world.Now(), incarnation: d.incarnation, replicas: d.replicas}), diskSummary{}
		}
		d.position = position
	}
	for i := first; i < len(r.losses); i++ {
		for _, d := range r.disks {
			r.losses[i].survivors = append(r.losses[i].survivors, d.applied.Clone())
		}
	}
}

// lostAt returns the time from which the guarantees permit losing the write of call i, or zero if they never do. A
// plain write may be lost with the disks that held it, if its write concern required no more. A write that went through
// a shard log may be lost only with more than half of the log's voters. Until then it must survive even if no remaining
// voter has applied it, because one of them has the entry in its log.
func (r *run) lostAt(i int) netsim.Time {
	call := &r.log.Calls[i]
	origin := call
	if first := r.log.FirstAttempt(call); call.Replayed && first.NoQuorum {
		origin = first
	}
	plain := !origin.IsCommand() && origin.Commit != oracle.Committed
	var destroyed []causal.ReplicaID
	count := 0
	for n, l := range r.losses {
		if l.at < netsim.Time(origin.Invoked) || call.Changes == nil {
			continue
		}
		destroyed, count = append(destroyed, l.replicas...), count+1
		var lost []causal.ReplicaID // the replica ids under which the write is not guaranteed to survive
		if r.destroysLogMajority(n, call) {
			lost = r.logsUntil(l.at)
		}
		if plain && count >= r.promisedDisks(origin) && r.wasOwner(destroyed, call) {
			lost = append(lost, destroyed...)
		}
		if lost != nil && (!call.Status.Definite() || !r.survivesLoss(i, lost, l.survivors)) {
			return l.at
		}
	}
	return 0
}

// destroysLogMajority reports whether r.losses[n] destroyed a voter of a log for a key that call writes, so that more
// than half of that log's voters are gone.
func (r *run) destroysLogMajority(n int, call *oracle.Call) bool {
	c := r.layoutAt(r.losses[n].at).Configuration
	return c != nil && slices.ContainsFunc(c.Logs, func(log view.ShardLog) bool {
		gone := 0
		for _, l := range r.losses[:n+1] {
			if slices.Contains(log.Voters, l.incarnation) {
				gone++
			}
		}
		return 2*gone > len(log.Voters) && slices.Contains(log.Voters, r.losses[n].incarnation) && writesToSlots(call, &log.Slots)
	})
}

// logsUntil returns the replica ids of all shard logs that were created by time t. They include retired logs, since the
// voters of their successors hold their writes.
func (r *run) logsUntil(t netsim.Time) (ids []causal.ReplicaID) {
	for _, l := range r.layouts {
		for i := range l.Logs {
			if id := l.Logs[i].Replica; l.since <= t && !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

func writesToSlots(call *oracle.Call, slots *shard.Set) bool {
	return slices.ContainsFunc(call.Changes, func(c oracle.Change) bool { return slots.Has(shard.SlotOf(c.Key)) })
}

// wasOwner reports whether any of the replicas has ever been responsible for a key that call writes.
func (r *run) wasOwner(replicas []causal.ReplicaID, call *oracle.Call) bool {
	for _, l := range r.layouts {
		for i := range l.Assignments {
			a := &l.Assignments[i]
			if slices.Contains(replicas, a.Replica) && writesToSlots(call, &a.Slots) {
				return true
			}
		}
	}
	return false
}

// promisedDisks returns the minimum number of disks that must hold the plain write of call once it is acknowledged.
func (r *run) promisedDisks(call *oracle.Call) int {
	a := &r.log.Attempts[slices.IndexFunc(r.log.Calls, func(c oracle.Call) bool { return c.Name == call.Name && c.Invoked == call.Invoked })]
	c := r.layoutAt(netsim.Time(call.Returned)).Configuration
	if c == nil || a.Request.Copies == core.CopiesOne || call.Status != oracle.OK {
		return 1
	}
	owners := r.Nodes
	for _, change := range call.Changes {
		counted := c.Shard(c.Layout.Owner(shard.SlotOf(change.Key))).Serving
		if a.Request.Copies == core.CopiesLocal {
			counted = r.inRegionOf(a.Node, c, counted)
		}
		owners = min(owners, len(counted))
	}
	return owners/2 + 1
}

// survivesLoss reports whether everything that the acknowledged call i wrote under the replica ids in destroyed is
// applied on a surviving disk. The causal token in the response identifies the call's writes.
func (r *run) survivesLoss(i int, destroyed []causal.ReplicaID, survivors []causal.Coverage) bool {
	attempt, tokens := &r.log.Attempts[i], r.layouts[0].Tokens
	var before, after causal.Context
	_, _, _ = tokens.Merge(&before, attempt.Request.Tokens, nil, nil) // the node has accepted it
	_, _, _ = tokens.Merge(&after, string(attempt.Response.Token), nil, nil)
	return !slices.ContainsFunc(after.Vector, func(dot causal.Dot) bool {
		return slices.Contains(destroyed, dot.Replica) && !before.Vector.Covers(dot) &&
			!slices.ContainsFunc(r.log.Calls[i].Changes, func(c oracle.Change) bool {
				return slices.ContainsFunc(survivors, func(s causal.Coverage) bool { return s.At(shard.SlotOf(c.Key)).Covers(dot) })
			})
	})
}

// noteDisksAtCalls extends r.disksAtCall for the calls that the most recent simulator event has made.
func (r *run) noteDisksAtCalls() {
	for i := len(r.disksAtCall); i < len(r.log.Calls); i++ {
		var disks []causal.Coverage
		if isAtomic(&r.log.Calls[i]) || r.log.Attempts[i].Request.Tokens != "" {
			for _, d := range r.disks {
				disks = append(disks, d.applied.Clone())
			}
		}
		r.disksAtCall = append(r.disksAtCall, disks)
	}
}

// tokenNeedsBrokenNodes reports whether the token of call i depends on a write that no node had, except broken ones, in
// the shard of one of its keys or, for a listing, in any. With a quorum, all writes of the shard logs are available.
func (r *run) tokenNeedsBrokenNodes(i int, broken netsim.NodeSet, hasQuorum bool) bool {
	attempt, l := &r.log.Attempts[i], r.layoutAt(netsim.Time(r.log.Calls[i].Returned))
	var needed causal.Context
	_, _, _ = l.Tokens.Merge(&needed, attempt.Request.Tokens, nil, nil) // the tokens are from this cluster
	isMissing := func(dot causal.Dot, slot shard.Slot) bool {
		for node, disk := range r.disksAtCall[i] {
			if !broken.Has(r.hostOf(node)) && disk.At(slot).Covers(dot) {
				return false
			}
		}
		return true
	}
	for _, dot := range needed.Vector {
		a := l.Assignment(dot.Replica)
		if a == nil || a.Life == 0 && hasQuorum { // all owners have the writes of a retired replica id
			continue
		}
		if slot, ok := a.Slots.First(); ok && r.isListing(i) && isMissing(dot, slot) {
			return true
		}
		for _, key := range r.log.Calls[i].AllKeys() {
			if slot := shard.SlotOf(key); a.Slots.Has(slot) && isMissing(dot, slot) {
				return true
			}
		}
	}
	return false
}

// isAtomic reports whether call is a transaction or a linearizable read of several keys.
func isAtomic(call *oracle.Call) bool {
	return len(call.Changes) > 1 || call.Strong && len(call.Keys) > 1
}

// readsDependencyOnBrokenNodes reports whether call i is atomic, and reads a key whose value may depend on a write which
// only broken nodes have. Its other keys inherit that dependency, as if it had been in the request's token.
func (r *run) readsDependencyOnBrokenNodes(i int, broken netsim.NodeSet) bool {
	if !isAtomic(&r.log.Calls[i]) {
		return false
	}
	var onBroken, onOthers, needed causal.Context
	for node, disk := range r.disksAtCall[i] {
		of := &onOthers
		if broken.Has(r.hostOf(node)) {
			of = &onBroken
		}
		for _, part := range disk {
			of.Vector = of.Vector.RaiseAll(part.Vector)
		}
	}
	keys := r.log.Calls[i].AllKeys()
	for earlier, a := range r.log.Attempts[:i] {
		if writesAny(&r.log.Calls[earlier], keys) && r.log.Calls[earlier].Status != oracle.Rejected {
			_, _, _ = r.layouts[0].Tokens.Merge(&needed, a.Request.Tokens, nil, nil) // the tokens are from this cluster
			if a.Response != nil {
				_, _, _ = r.layouts[0].Tokens.Merge(&needed, string(a.Response.Token), nil, nil)
			}
		}
	}
	return slices.ContainsFunc(needed.Vector, func(dot causal.Dot) bool {
		a := r.layoutAt(r.log.Attempts[i].At).Assignment(dot.Replica)
		elsewhere := func(key string) bool { return !a.Slots.Has(shard.SlotOf(key)) }
		return a != nil && a.Life != 0 && slices.ContainsFunc(keys, elsewhere) && onBroken.Vector.Covers(dot) && !onOthers.Vector.Covers(dot)
	})
}
