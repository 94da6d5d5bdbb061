package mixed

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim"
)

// noteDisksAtCalls extends r.disksAtCall for the calls that the most recent simulator event has made.
func (r *run) noteDisksAtCalls() {
	for i := len(r.disksAtCall); i < len(r.log.Calls); i++ {
		var disks []causal.Coverage
		if isAtomic(&r.log.Calls[i]) || r.log.Attempts[i].Request.Tokens != "" {
			disks = make([]causal.Coverage, r.Nodes)
			for node, s := range r.Servers {
				if s != nil && !s.IsWiped() {
					disks[node] = s.DurablyApplied()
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
	isMissing := func(dot causal.Dot, slot shard.Slot) bool { return !r.hadOutside(broken, i, dot, slot) }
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

// hadOutside reports whether the disk of a node that is not broken covered dot in slot when call i began.
func (r *run) hadOutside(broken netsim.NodeSet, i int, dot causal.Dot, slot shard.Slot) bool {
	for node, disk := range r.disksAtCall[i] {
		if !broken.Has(r.hostOf(node)) && disk.At(slot).Covers(dot) {
			return true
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
// After an interrupted state transfer (§8), such a write may be missing in only some slots of a shard.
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
		had := func(key string) bool { return r.hadOutside(broken, i, dot, shard.SlotOf(key)) }
		lacked := func(key string) bool { return !elsewhere(key) && !had(key) }
		switch {
		case a == nil || a.Life == 0 || !onBroken.Vector.Covers(dot):
			return false
		case onOthers.Vector.Covers(dot):
			return slices.ContainsFunc(keys, lacked) && (slices.ContainsFunc(keys, had) || slices.ContainsFunc(keys, elsewhere))
		}
		return slices.ContainsFunc(keys, elsewhere)
	})
}
