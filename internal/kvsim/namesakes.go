package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A node whose disk lied may give the name of one write to another, while the first is under way or where the node cannot ask. Who
// has taken the one never takes the other, and nobody can know. Of the keys of both the replicas may keep different versions, until
// somebody writes these keys again.

// namesake is a write whose name the shadow knows, if at all, as that of another one.
type namesake struct {
	key   string
	order order
}

// isNamesake tells whether a write is not the one that the shadow knows by its name.
func (g *shadow) isNamesake(key string, o order) bool {
	w := g.lookup(o.dot)
	return w == nil || w.key != key || w.order != o
}

// noteNamesakes notes the writes of a stream that a crash of their node has taken back.
func (r *run) noteNamesakes(b *wire.Batch) {
	for i := range b.Writes {
		if v := &b.Writes[i]; r.shadow.isNamesake(v.Key, orderOf(v)) {
			r.noteNamesake(v.Key, orderOf(v))
		}
	}
}

func (r *run) noteNamesake(key string, o order) {
	if n := (namesake{key, o}); !slices.Contains(r.harm.namesakes, n) {
		r.harm.namesakes = append(r.harm.namesakes, n)
	}
}

// isDisputed tells whether replicas may hold different versions of a key: one of its writes has the name of another write, and
// nobody holds a later one.
func (r *run) isDisputed(key string) bool {
	return slices.ContainsFunc(r.harm.namesakes, func(n namesake) bool {
		other := r.shadow.lookup(n.order.dot)
		if other == nil || !r.shadow.isNamesake(n.key, n.order) {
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
		gone := r.vanished(s, key)
		return gone != nil && gone.order.compare(o) > 0
	})
}

// undisputed leaves out what replicas may hold different versions of.
func (r *run) undisputed(list []checker.Entry) []checker.Entry {
	return slices.DeleteFunc(list, func(e checker.Entry) bool { return r.isDisputed(e.Key) })
}
