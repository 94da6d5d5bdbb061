package store

import (
	"cmp"
	"math"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// TransferRequest selects the versions to send in a state transfer: those in Slots that the requester lacks. Have is a
// version vector of writes that the requester already has in every one of these slots. If Gone is not nil, the writes
// of the replica ids for which it returns true are omitted.
type TransferRequest struct {
	Slots shard.Set
	Have  causal.Vector
	Gone  func(causal.ReplicaID) bool
	Limit int // versions examined for one part; 0 means no limit
}

// mayLackWrite reports whether the requester may lack a write.
func (r *TransferRequest) mayLackWrite(dot causal.Dot) bool {
	return !r.Have.Covers(dot) && (r.Gone == nil || !r.Gone(dot.Replica))
}

// firstArrivalToSend returns the arrival number at which a state transfer must start. The requester already has every
// version that arrived earlier.
func (s *Store) firstArrivalToSend(r *TransferRequest) uint64 {
	if r.Gone == nil {
		return 1
	}
	for _, c := range s.growth {
		if r.mayLackWrite(c.dot) {
			return c.number
		}
	}
	return s.next
}

// scanCost is the number of bytes that examining one version counts against the size limit of Store.NextTransferPart.
// It bounds the work of a call even if few versions are sent.
const scanCost = 16

// NextTransferPart returns one part of a transfer: about size bytes of the versions that the requester is missing,
// starting at cursor, and the cursor of the next part. A transfer starts at cursor 0. last is true if nothing was left
// at the time of the call.
//
// A transfer proceeds slot by slot. A key that is overwritten meanwhile has either been sent already, or arrives
// again at a position that the transfer has yet to reach, so no key is missed.
func (s *Store) NextTransferPart(cursor uint64, r *TransferRequest, size int) (versions []Version, next uint64, last bool) {
	var u slabAllocator
	next, last = s.scanArrivals(cursor, &r.Slots, s.firstArrivalToSend(r), cmp.Or(r.Limit, math.MaxInt), func(e *entry) bool {
		if size <= 0 {
			return false
		}
		v := e.version()
		if size -= scanCost; v.HasWrite(r.mayLackWrite) {
			v.Key = u.copyKey(e)
			versions = append(versions, v)
			size -= transferSize(&v)
		}
		return true
	})
	return versions, next, last
}

func transferSize(v *Version) int {
	return len(v.Key) + v.ValueSize() + len(v.Notes) + len(v.Context) + scanCost
}

// TransferSize returns the number of bytes that versions count against the size of a part in NextTransferPart.
func TransferSize(versions []Version) (size int) {
	for i := range versions {
		size += scanCost + transferSize(&versions[i])
	}
	return size
}

// CursorSlot returns the slot in which a transfer continues at cursor. The earlier slots are complete. All releases
// encode their cursors alike.
func CursorSlot(cursor uint64) shard.Slot {
	slot, _ := splitCursor(cursor)
	return slot
}

// SlotCursor returns the cursor at which a transfer or a scan of changes begins with slot.
func SlotCursor(slot shard.Slot) uint64 { return cursorOf(slot, 0) }

// cursorBits is the number of low bits of a scan cursor that hold the position within a slot: the sequence number,
// starting at 1, that a version got when the store received it. The high bits hold the slot.
const cursorBits = 48

// cursorOf returns the cursor at which a scan resumes with the given slot and arrival number.
func cursorOf(slot shard.Slot, number uint64) uint64 { return uint64(slot)<<cursorBits | number }

// splitCursor is the inverse of cursorOf. It accepts any value, since cursors come from the network.
func splitCursor(cursor uint64) (shard.Slot, uint64) {
	return shard.Slot(min(cursor>>cursorBits, shard.Slots)), cursor & (1<<cursorBits - 1)
}
