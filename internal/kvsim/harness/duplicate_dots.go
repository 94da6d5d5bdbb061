package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// After a false sync, a node may reuse the dot of a lost write, while that write is still in flight or while the node
// cannot reach its peers. A replica that has applied one of the two writes gets the other only when the replicas are
// compared, so they may disagree on the keys of both writes until then. The harness records only one write per dot.

// duplicateDot is a write whose dot (replica id and sequence number) the harness attributes to another write, or to
// none.
type duplicateDot struct {
	key   string
	order WriteOrder
}

// isDuplicateDot reports whether a write differs from the one that the harness has recorded for its dot.
func (g *Knowledge) isDuplicateDot(key string, o WriteOrder) bool {
	w := g.LookupWrite(o.Dot)
	return w == nil || w.Key != key || w.Order != o
}

// recordDuplicateDots records the writes in a batch that their node has since lost in a crash.
func (r *Run) recordDuplicateDots(b *wire.Batch) {
	for i := range b.Writes {
		if v := &b.Writes[i]; r.Known.isDuplicateDot(v.Key, OrderOf(v)) {
			r.recordDuplicateDot(v.Key, OrderOf(v))
		}
	}
}

func (r *Run) recordDuplicateDot(key string, o WriteOrder) {
	if n := (duplicateDot{key, o}); !slices.Contains(r.Impact.duplicateDots, n) {
		r.Impact.duplicateDots = append(r.Impact.duplicateDots, n)
	}
}

// MayReplicasDisagree reports whether replicas may disagree on a key for a while: one of its writes shares a dot with another
// write, and no member holds a later one.
func (r *Run) MayReplicasDisagree(key string) bool {
	return slices.ContainsFunc(r.Impact.duplicateDots, func(n duplicateDot) bool {
		other := r.Known.LookupWrite(n.order.Dot)
		if other == nil || !r.Known.isDuplicateDot(n.key, n.order) {
			return false // the dot is not shared
		}
		return n.key == key && !r.isOverwritten(key, n.order) || other.Key == key && !r.isOverwritten(key, other.Order)
	})
}

// isOverwritten reports whether a member holds a later write of a key, which all replicas must then converge on.
func (r *Run) isOverwritten(key string, o WriteOrder) bool {
	return slices.ContainsFunc(r.Servers, func(s *Server) bool {
		if !r.IsMember(s.Index) {
			return false
		}
		if v := s.Machine.Lookup(key); v != nil {
			return OrderOf(v).Compare(o) > 0
		}
		gone := r.DroppedTombstone(s, key)
		return gone != nil && gone.Order.Compare(o) > 0
	})
}
