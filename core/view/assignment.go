package view

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Stage is the stage of an assignment. It only moves forward.
type Stage uint8

// The stages of an assignment.
const (
	Learning Stage = iota // fetching the slots' data; not serving
	Prepared              // has all its data for a layout that has not taken effect yet
	Serving               // an owner of its slots in the current layout
	Closed                // makes no more writes
)

// Assignment makes an incarnation a replica of a shard, under a replica id that all its writes there carry. It stays
// in the configuration until that replica id retires.
type Assignment struct {
	Replica causal.ReplicaID
	Life    IncarnationID
	Shard   shard.ID
	Slots   shard.Set // the shard's slots when the assignment was created; never changes
	Born    uint64    // epoch in which it was created
	Stage   Stage
	Target  bool   // belongs to the target layout of a reshard; Stage is Learning or Prepared
	Since   uint64 // a full transfer is valid if it began in this epoch or later
	Claimed uint64 // epoch of the last report of a full transfer; zero if none
	Dead    bool   // Closed, and its incarnation has ended: only writes that others hold count
	Round   uint64 // if Closed: reports about it count from this epoch on

	Fixed  bool     // Closed, and Finals is known
	Finals []Extent // if Fixed; disjoint and sorted by Seq; omits slots whose final is 0
}

// Extent is the final of a replica id in a set of slots: the number of its writes that count there.
type Extent struct {
	Slots shard.Set
	Seq   uint64
}

// Final returns the number of writes of the replica id that count in slot: up to its last write, or the last one that
// any node holds. While that is unknown, it returns the largest uint64.
func (a *Assignment) Final(slot shard.Slot) uint64 {
	if !a.Fixed {
		return 1<<64 - 1
	}
	for i := range a.Finals {
		if a.Finals[i].Slots.Has(slot) {
			return a.Finals[i].Seq
		}
	}
	return 0
}

// Need returns how many writes of dot.Replica a replica must hold in slot to satisfy a dependency on dot. It returns
// zero if the replica id was never assigned the slot, or has retired.
func (c *Configuration) Need(slot shard.Slot, dot causal.Dot) uint64 {
	a := c.Assignment(dot.Replica)
	if a == nil || !a.Slots.Has(slot) {
		return 0
	}
	return min(dot.Seq, a.Final(slot))
}

// Missing returns the first dot of need whose Need in slot exceeds have, with its Seq reduced to that Need. ok is
// false if have satisfies all of need.
func (c *Configuration) Missing(slot shard.Slot, have, need causal.Vector) (missing causal.Dot, ok bool) {
	i := 0
	for _, dot := range need {
		for i < len(have) && have[i].Replica < dot.Replica {
			i++
		}
		held := uint64(0)
		if i < len(have) && have[i].Replica == dot.Replica {
			held = have[i].Seq
		}
		if held >= dot.Seq {
			continue // the common case, which needs no lookup
		}
		if dot.Seq = c.Need(slot, dot); dot.Seq > held {
			return dot, true
		}
	}
	return causal.Dot{}, false
}
