package mixed

import (
	"slices"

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
	survivors   []causal.Coverage // the writes on each other disk at that time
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

// lostAt returns the time at which the last disk that held the write of call i was destroyed, provided that the write
// concern permits losing the write in that case. Otherwise it returns zero.
func (r *run) lostAt(i int) netsim.Time {
	call := &r.log.Calls[i]
	origin := call
	if first := r.log.FirstAttempt(call); call.Replayed && first.NoQuorum {
		origin = first
	}
	var destroyed []causal.ReplicaID
	count := 0
	for _, l := range r.losses {
		if l.at < netsim.Time(origin.Invoked) || call.Changes == nil {
			continue
		}
		destroyed, count = append(destroyed, l.replicas...), count+1
		if count >= r.promisedDisks(origin) && r.wasOwner(destroyed, call) && (!call.Status.Definite() || !r.survivesLoss(i, destroyed, l.survivors)) {
			return l.at
		}
	}
	return 0
}

// wasOwner reports whether any of the replicas has ever been responsible for a key that call writes.
func (r *run) wasOwner(replicas []causal.ReplicaID, call *oracle.Call) bool {
	for _, l := range r.layouts {
		for i := range l.Assignments {
			a := &l.Assignments[i]
			if slices.Contains(replicas, a.Replica) && slices.ContainsFunc(call.Changes, func(c oracle.Change) bool { return a.Slots.Has(shard.SlotOf(c.Key)) }) {
				return true
			}
		}
	}
	return false
}

// promisedDisks returns the minimum number of disks that must hold the write of call once it is acknowledged.
func (r *run) promisedDisks(call *oracle.Call) int {
	c := r.layoutAt(netsim.Time(call.Returned)).Configuration
	if c == nil || !call.IsCommand() && (!call.Majority || call.Status != oracle.OK) {
		return 1
	}
	owners := r.Nodes
	for _, change := range call.Changes {
		owners = min(owners, len(c.Shard(c.Layout.Owner(shard.SlotOf(change.Key))).Serving))
	}
	return owners/2 + 1
}

// survivesLoss reports whether everything that the acknowledged call i wrote at the destroyed replicas is also on a
// surviving disk. The causal token in the response identifies what the call wrote.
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
