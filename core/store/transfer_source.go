package store

import (
	"math"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Request selects the versions of a state transfer: those in Slots that Have does not cover. Have must hold for all
// of the slots. If Gone is not nil, the writes of the replica ids that it reports are omitted.
type Request struct {
	Slots shard.Set
	Have  causal.Vector
	Gone  func(causal.ReplicaID) bool
}

// lacks reports whether the requester may lack a write.
func (r *Request) lacks(dot causal.Dot) bool {
	return !r.Have.Covers(dot) && (r.Gone == nil || !r.Gone(dot.Replica))
}

// since returns an arrival number before which the requester has every version.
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

// scanCost is the cost in bytes of examining a version, so that even a part with few results is bounded.
const scanCost = 16

// Part returns one part of a transfer: about size bytes of the versions that the requester is missing, starting at
// cursor, and the cursor of the next part. A transfer starts at cursor 0. last is true if nothing was left at the
// time of the call.
//
// A transfer proceeds slot by slot. A key that is overwritten meanwhile has either been sent already, or arrives
// again at a position that the transfer has yet to reach, so no key is missed.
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

// A cursor consists of a slot and an arrival number, which starts at 1.
const cursorBits = 48

func cursorOf(slot shard.Slot, number uint64) uint64 { return uint64(slot)<<cursorBits | number }

// splitCursor accepts any value, since cursors come from the network.
func splitCursor(cursor uint64) (shard.Slot, uint64) {
	return shard.Slot(min(cursor>>cursorBits, shard.Slots)), cursor & (1<<cursorBits - 1)
}
