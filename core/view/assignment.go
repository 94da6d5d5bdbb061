package view

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// AssignmentStage is the point that an Assignment has reached in its life cycle. It only moves forward.
type AssignmentStage uint8

// The stages of an assignment.
const (
	Learning AssignmentStage = iota // fetching the slots' data; not serving
	Prepared                        // has all its data for a layout that has not taken effect yet
	Serving                         // an owner of its slots in the current layout
	Closed                          // makes no more writes
	Interim                         // of a proxy, which serves under it only in release 0.7.0; see interim.go. Closed follows
)

// Assignment makes one incarnation of a node a replica of a shard. All writes that the node accepts for that shard
// carry the assignment's replica id. The assignment stays in the configuration until that id retires, which happens
// after it is closed and all owners have its writes.
type Assignment struct {
	Replica causal.ReplicaID
	Life    IncarnationID
	Shard   shard.ID
	Slots   shard.Set // the shard's slots when the assignment was created; never changes
	Born    uint64    // epoch in which it was created
	Stage   AssignmentStage
	Target  bool   // belongs to the target layout of a reshard; Stage is Learning or Prepared
	Since   uint64 // a full state transfer counts only if it began in this epoch or later
	Claimed uint64 // epoch in which the node last reported a completed full transfer; zero if never
	Dead    bool   // Closed, and its incarnation has ended: only writes that others hold count
	Round   uint64 // if Closed: only reports from this epoch on can determine its last write

	Fixed  bool              // it is Closed, and the sequence number of its last write is known
	Finals []FinalSeqInSlots // if Fixed: that number by slot; disjoint, sorted by Seq, and without zeros
}

// IsActive reports whether the assignment's node serves its slots, or is getting ready to.
func (a *Assignment) IsActive() bool { return a.Stage <= Serving }

// FinalSeqInSlots records, for a set of slots, how many writes of a former replica (a closed replica id) are kept. Its
// writes up to the sequence number Seq count in these slots, and any later ones are lost.
type FinalSeqInSlots struct {
	Slots shard.Set
	Seq   uint64
}

// FinalSeq returns the final sequence number of the assignment's replica id in slot. That is the number of its last
// write or, if its node has lost its data, of the last write that any other node holds. While that is unknown, FinalSeq
// returns the largest uint64.
func (a *Assignment) FinalSeq(slot shard.Slot) uint64 {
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

// RequiredSeq returns how many writes of dot.Replica a replica must hold in slot to satisfy a causal dependency on the
// write dot. It returns zero if the replica id was never assigned the slot, or has retired.
func (c *Configuration) RequiredSeq(slot shard.Slot, dot causal.Dot) uint64 {
	a := c.Assignment(dot.Replica)
	if a == nil || !a.Slots.Has(slot) {
		return 0
	}
	return min(dot.Seq, a.FinalSeq(slot))
}

// Missing returns the first write in the version vector need that a replica must have in slot, but that its version
// vector have does not include. The write's Seq is the one that RequiredSeq returns for it. ok is false if have
// satisfies all dependencies.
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
		if dot.Seq = c.RequiredSeq(slot, dot); dot.Seq > held {
			return dot, true
		}
	}
	return causal.Dot{}, false
}
