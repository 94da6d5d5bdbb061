package mixed

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim"
)

// lostAt returns the time from which the write of call i may be missing, or zero if it must not be. A plain write may
// be lost with the disks that held it, if its write concern required no more. A write that went through a shard log may
// be lost only with more than half of the log's voters. In both cases the harness must have found it lost.
func (r *run) lostAt(i int) netsim.Time {
	call := &r.log.Calls[i]
	origin := call
	if first := r.log.FirstAttempt(call); call.Replayed && first.NoQuorum {
		origin = first
	}
	plain, invoked := !origin.IsCommand() && origin.Commit != oracle.Committed, netsim.Time(origin.Invoked)
	var gone []view.IncarnationID
	for n, l := range r.Losses {
		if call.Changes == nil || l.At < invoked && !r.hasWrittenSince(l.Life, invoked) {
			continue
		}
		gone = append(gone, l.Life)
		losesLog, losesPlain := destroysLogMajority(r.layoutAt(l.At-1).Configuration, r.Losses[:n+1], call), plain && len(gone) >= r.promisedDisks(origin) && r.wasOwner(gone, call)
		if (losesLog || losesPlain) && (!call.Status.Definite() || r.hasLostWrite(i, func(of *harness.ReplicaRecord) bool {
			return losesLog && of.Log != nil || losesPlain && slices.Contains(gone, of.Life)
		})) {
			return max(l.At, invoked)
		}
	}
	return 0
}

// hasWrittenSince reports whether an incarnation has made a write since a time. One that was removed may not know that.
func (r *run) hasWrittenSince(life view.IncarnationID, since netsim.Time) bool {
	for dot, w := range r.Known.AllWrites {
		if w.Made >= since && r.Known.Replica(dot.Replica).Life == life {
			return true
		}
	}
	return false
}

// destroysLogMajority reports whether the last of losses was a voter of a log of c for a key that call writes, so that
// more than half of that log's voters are gone.
func destroysLogMajority(c *view.Configuration, losses []harness.Loss, call *oracle.Call) bool {
	return c != nil && slices.ContainsFunc(c.Logs, func(log view.ShardLog) bool {
		gone := 0
		for _, l := range losses {
			if slices.Contains(log.Voters, l.Life) {
				gone++
			}
		}
		return 2*gone > len(log.Voters) && slices.Contains(log.Voters, losses[len(losses)-1].Life) && writesToSlots(call, &log.Slots)
	})
}

func writesToSlots(call *oracle.Call, slots *shard.Set) bool {
	return slices.ContainsFunc(call.Changes, func(c oracle.Change) bool { return slots.Has(shard.SlotOf(c.Key)) })
}

// wasOwner reports whether any of the incarnations has ever been responsible for a key that call writes.
func (r *run) wasOwner(lives []view.IncarnationID, call *oracle.Call) bool {
	for _, l := range r.layouts {
		for i := range l.Assignments {
			a := &l.Assignments[i]
			if slices.Contains(lives, a.Life) && writesToSlots(call, &a.Slots) {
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

// hasLostWrite reports whether the harness has found a write of the acknowledged call i lost, under one of the selected
// replica ids. The causal token in the response identifies the call's writes.
func (r *run) hasLostWrite(i int, among func(*harness.ReplicaRecord) bool) bool {
	attempt := &r.log.Attempts[i]
	before, after := r.CallOf(attempt.Request.ID).Need, causal.Context{}
	_, _, _ = r.Known.Tokens.Merge(&after, string(attempt.Response.Token), nil, nil) // a node has issued it
	for _, last := range after.Vector {
		for dot, w := range r.Known.WritesOf(last.Replica, before.Vector.Get(last.Replica)) {
			if dot.Seq <= last.Seq && among(r.Known.Replica(dot.Replica)) && (w.WasDestroyed || r.Known.IsWriteLost(dot)) {
				return true
			}
		}
	}
	return false
}

// noteDisksAtCalls extends r.disksAtCall for the calls that the most recent simulator event has made.
func (r *run) noteDisksAtCalls() {
	for i := len(r.disksAtCall); i < len(r.log.Calls); i++ {
		var disks []causal.Coverage
		if isAtomic(&r.log.Calls[i]) || r.log.Attempts[i].Request.Tokens != "" {
			disks = make([]causal.Coverage, r.Nodes)
			for node, s := range r.Servers {
				if s != nil && !s.IsWiped() {
					disks[node] = s.OnDisk.Clone()
				}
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

// readsDependencyOnBrokenNodes reports whether call i is atomic, and reads a key whose value may depend on a write
// which only broken nodes have. Its other keys inherit that dependency, as if it had been in the request's token.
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
