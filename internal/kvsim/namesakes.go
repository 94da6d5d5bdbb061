package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A node whose disk lied may give the name of one write to another, while the first is under way or where the node cannot ask. Who
// has taken the one never takes the other, and nobody can know. Of the keys of both the replicas may keep different versions, until
// somebody writes these keys again.

// duplicateDot is a write whose name the shadow knows, if at all, as that of another one.
type duplicateDot struct {
	key   string
	order order
}

// isDuplicateDot tells whether a write is not the one that the shadow knows by its name.
func (g *oracle) isDuplicateDot(key string, o order) bool {
	w := g.lookup(o.dot)
	return w == nil || w.key != key || w.order != o
}

// noteDuplicateDots notes the writes of a stream that a crash of their node has taken back.
func (r *run) noteDuplicateDots(b *wire.Batch) {
	for i := range b.Writes {
		if v := &b.Writes[i]; r.oracle.isDuplicateDot(v.Key, orderOf(v)) {
			r.noteDuplicateDot(v.Key, orderOf(v))
		}
	}
}

func (r *run) noteDuplicateDot(key string, o order) {
	if n := (duplicateDot{key, o}); !slices.Contains(r.impact.duplicateDots, n) {
		r.impact.duplicateDots = append(r.impact.duplicateDots, n)
	}
}

// isDisputed tells whether replicas may hold different versions of a key: one of its writes has the name of another write, and
// nobody holds a later one.
func (r *run) isDisputed(key string) bool {
	return slices.ContainsFunc(r.impact.duplicateDots, func(n duplicateDot) bool {
		other := r.oracle.lookup(n.order.dot)
		if other == nil || !r.oracle.isDuplicateDot(n.key, n.order) {
			return false // nobody else has that name
		}
		return n.key == key && !r.isOutdated(key, n.order) || other.key == key && !r.isOutdated(key, other.order)
	})
}

// isOutdated tells whether a member holds a later write of a key, which all are to have.
func (r *run) isOutdated(key string, o order) bool {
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

// undisputed leaves out what replicas may hold different versions of.
func (r *run) undisputed(list []checker.Entry) []checker.Entry {
	return slices.DeleteFunc(list, func(e checker.Entry) bool { return r.isDisputed(e.Key) })
}
