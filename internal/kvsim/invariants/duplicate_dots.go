package invariants

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// After a false sync, a node may reuse the dot of a lost write, while that write is still in flight or while the node
// cannot reach its peers. A replica that has applied one of the two writes never applies the other, and no node can
// detect this. Replicas may then disagree on the keys of both writes until those keys are written again.

// duplicateDot is a write whose dot (replica id and sequence number) the oracle attributes to another write, or to
// none.
type duplicateDot struct {
	key   string
	order writeOrder
}

// isDuplicateDot reports whether a write differs from the one that the oracle has recorded for its dot.
func (g *oracle) isDuplicateDot(key string, o writeOrder) bool {
	w := g.lookupWrite(o.dot)
	return w == nil || w.key != key || w.order != o
}

// recordDuplicateDots records the writes in a batch that their node has since lost in a crash.
func (r *run) recordDuplicateDots(b *wire.Batch) {
	for i := range b.Writes {
		if v := &b.Writes[i]; r.oracle.isDuplicateDot(v.Key, orderOf(v)) {
			r.recordDuplicateDot(v.Key, orderOf(v))
		}
	}
}

func (r *run) recordDuplicateDot(key string, o writeOrder) {
	if n := (duplicateDot{key, o}); !slices.Contains(r.impact.duplicateDots, n) {
		r.impact.duplicateDots = append(r.impact.duplicateDots, n)
	}
}

// mayReplicasDisagree reports whether replicas may disagree on a key: one of its writes shares a dot with another
// write, and no member holds a later one.
func (r *run) mayReplicasDisagree(key string) bool {
	return slices.ContainsFunc(r.impact.duplicateDots, func(n duplicateDot) bool {
		other := r.oracle.lookupWrite(n.order.dot)
		if other == nil || !r.oracle.isDuplicateDot(n.key, n.order) {
			return false // the dot is not shared
		}
		return n.key == key && !r.isOverwritten(key, n.order) || other.key == key && !r.isOverwritten(key, other.order)
	})
}

// isOverwritten reports whether a member holds a later write of a key, which all replicas must then converge on.
func (r *run) isOverwritten(key string, o writeOrder) bool {
	return slices.ContainsFunc(r.servers, func(s *server) bool {
		if !r.isMember(s.index) {
			return false
		}
		if v := s.machine.Lookup(key); v != nil {
			return orderOf(v).compare(o) > 0
		}
		gone := r.droppedTombstone(s, key)
		return gone != nil && gone.order.compare(o) > 0
	})
}

// withoutDisputedKeys removes the entries on which replicas may disagree.
func (r *run) withoutDisputedKeys(list []checker.Entry) []checker.Entry {
	return slices.DeleteFunc(list, func(e checker.Entry) bool { return r.mayReplicasDisagree(e.Key) })
}
