package store

import (
	"math"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Request is what a copy is asked for: Slots beyond Have, which covers all of them, and without the
// writes of the replicas that Gone names; nil if it is to bring those, too.
type Request struct {
	Slots shard.Set
	Have  causal.Vector
	Gone  func(causal.ReplicaID) bool
}

// lacks tells whether the requester may lack a write.
func (r *Request) lacks(dot causal.Dot) bool {
	return !r.Have.Covers(dot) && (r.Gone == nil || !r.Gone(dot.Replica))
}

// since is the number of an arrival before which the requester lacks nothing.
func (s *Store) since(r *Request) uint64 {
	if r.Gone == nil {
		return 1
	}
	for _, c := range s.growth {
		if r.lacks(c.dot) {
			return c.number
		}
	}
	return s.next
}

// scanCost is what looking at a version counts as, in bytes: a part that brings little ends as well.
const scanCost = 16

// Part is a piece of a copy: the versions from cursor on that the requester lacks, of about size bytes, and
// the cursor of the next piece. A copy begins at cursor 0. last tells that nothing was left when the
// piece was made. A copy goes from slot to slot. A key that is overwritten while it goes on either was copied
// before, or arrives anew where the copy will come to, so that the copy misses nothing.
func (s *Store) Part(cursor uint64, r *Request, size int) (versions []Version, next uint64, last bool) {
	var u unpacker
	next, last = s.arrivals(cursor, &r.Slots, s.since(r), math.MaxInt, func(e *entry) bool {
		if size <= 0 {
			return false
		}
		v := e.version()
		if size -= scanCost; v.HasWrite(r.lacks) {
			v.Key = u.key(e)
			versions = append(versions, v)
			size -= len(v.Key) + len(v.Value) + len(v.Notes) + len(v.Context) + 16
		}
		return true
	})
	return versions, next, last
}

// A cursor is a slot and the number of an arrival, which starts at 1.
const cursorBits = 48

func cursorOf(slot shard.Slot, number uint64) uint64 { return uint64(slot)<<cursorBits | number }

// splitCursor understands every number: cursors come over the wire.
func splitCursor(cursor uint64) (shard.Slot, uint64) {
	return shard.Slot(min(cursor>>cursorBits, shard.Slots)), cursor & (1<<cursorBits - 1)
}
