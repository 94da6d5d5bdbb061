package transfer

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Gap describes the slots that a backlog has yet to fetch.
type Gap struct {
	Slots   shard.Set
	Applied causal.Coverage // the node's applied vector
	// RequiredSeq returns how many of the writes up to dot count in slot. Those of an ended incarnation may not all count.
	RequiredSeq func(slot shard.Slot, dot causal.Dot) uint64
}

// Candidate is a member to which a backlog could move.
type Candidate struct {
	Applied  causal.Coverage // as of its last heartbeat
	IsBetter bool            // it is healthier or nearer than the present source
	IsWorse  bool            // it is clearly less healthy
}

// ShouldMove reports whether a backlog should leave its source, which has the applied vector present, for c. It moves to
// a better source that has most of the missing writes, and to an equal one that has half as many again. That includes
// the common case in which the present source has itself missed the writes of one of two writers.
//
// It never moves to a worse source, which would delay the writes that the present one has. The node would also replace it
// with a new repair from the present source, over and over. A later repair fetches what only the worse source has.
func (g *Gap) ShouldMove(present causal.Coverage, c Candidate) bool {
	if c.IsWorse {
		return false
	}
	offered, kept := g.writesAt(c.Applied), g.writesAt(present)
	return offered > kept+kept/2 || c.IsBetter && offered >= kept-kept/4
}

// writesAt returns the number of missing writes that source has, summed over the slots. A source may be ahead in only
// some of them.
func (g *Gap) writesAt(source causal.Coverage) (count uint64) {
	for i := range g.Applied {
		own := g.Applied[i].Slots.Intersect(&g.Slots)
		for j := range source {
			slots := own.Intersect(&source[j].Slots)
			slot, ok := slots.First()
			if !ok {
				continue
			}
			for _, dot := range source[j].Vector {
				seq := g.RequiredSeq(slot, dot)
				count += (seq - min(seq, g.Applied[i].Vector.Get(dot.Replica))) * uint64(slots.Len())
			}
		}
	}
	return count
}
