package causal

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// SlotGroupVector is a set of slots that have the same version vector in a Coverage. An element (replica, n) of Vector
// means that the node has all writes of that replica, up to sequence number n, to keys in these slots.
type SlotGroupVector struct {
	Slots  shard.Set // not empty
	Vector Vector
}

// Coverage records which writes a node has applied: it maps each slot that the node holds to a version vector. A slot
// that is not held is in no part. Slots with the same history share a part, so there is one part in the steady state,
// a few during a reshard, and dozens during a long state transfer.
//
// The parts are disjoint, have distinct vectors, and are sorted by their first slot, so equal coverages are equal
// slices. The zero value holds no slots. As with Vector, methods that return a Coverage may modify their receiver.
type Coverage []SlotGroupVector

// At returns the version vector of a slot, or nil if c does not include the slot. The caller must not modify it.
func (c Coverage) At(slot shard.Slot) Vector {
	for i := range c {
		if c[i].Slots.Has(slot) {
			return c[i].Vector
		}
	}
	return nil
}

// Slots returns the set of slots for which c has a version vector.
func (c Coverage) Slots() (all shard.Set) {
	for i := range c {
		all = all.Union(&c[i].Slots)
	}
	return all
}

// MinVector returns the version vector of the writes that c includes in every one of the given slots (their pointwise
// minimum). It returns nil if c does not have one of the slots.
func (c Coverage) MinVector(slots *shard.Set) (least Vector) {
	left, first := *slots, true
	for i := range c {
		if !c[i].Slots.Intersects(slots) {
			continue
		}
		left = left.Minus(&c[i].Slots)
		if first {
			least, first = c[i].Vector.Clone(), false
			continue
		}
		least = least.Intersect(c[i].Vector)
	}
	if !left.IsEmpty() {
		return nil
	}
	return least
}

// Intersect sets v to the pointwise minimum of v and other, and returns it.
func (v Vector) Intersect(other Vector) Vector {
	kept := v[:0]
	for _, dot := range v {
		if dot.Seq = min(dot.Seq, other.Get(dot.Replica)); dot.Seq > 0 {
			kept = append(kept, dot)
		}
	}
	return kept
}

// CoversAll reports whether c includes every write that other includes, in every slot of other.
func (c Coverage) CoversAll(other Coverage) bool {
	if len(c) == 1 && len(other) == 1 && c[0].Slots == other[0].Slots { // the common case
		return c[0].Vector.CoversAll(other[0].Vector)
	}
	for i := range other {
		left := other[i].Slots
		for j := range c {
			if !c[j].Slots.Intersects(&left) {
				continue
			}
			if !c[j].Vector.CoversAll(other[i].Vector) {
				return false
			}
			left = left.Minus(&c[j].Slots)
		}
		if len(other[i].Vector) > 0 && !left.IsEmpty() {
			return false
		}
	}
	return true
}

// AddSlots returns c extended by the given slots. A slot that c does not have yet starts with an empty vector.
func (c Coverage) AddSlots(slots *shard.Set) Coverage {
	if len(c) == 1 && c[0].Slots.Contains(slots) { // the common case
		return c
	}
	held := c.Slots()
	if fresh := slots.Minus(&held); !fresh.IsEmpty() {
		c = append(c, SlotGroupVector{Slots: fresh}).normalize()
	}
	return c
}

// RemoveSlots returns c without the given slots.
func (c Coverage) RemoveSlots(slots *shard.Set) Coverage {
	for i := range c {
		c[i].Slots = c[i].Slots.Minus(slots)
	}
	return c.normalize()
}

// Raise records that the caller has received the writes of dot.Replica after sequence number from, up to dot.Seq. It
// advances the vector of each of the given slots to dot, except where the vector is below from, because that would
// leave a gap. It returns the result, and whether anything changed.
func (c Coverage) Raise(slots *shard.Set, from uint64, dot Dot) (raised Coverage, changed bool) {
	if len(c) == 1 && slots.Contains(&c[0].Slots) { // the common case
		if before := c[0].Vector.Get(dot.Replica); before >= from && before < dot.Seq {
			c[0].Vector, changed = c[0].Vector.Raise(dot), true
		}
		return c, changed
	}
	for i := range c { // parts that are split off are appended, and not visited
		p := &c[i]
		if before := p.Vector.Get(dot.Replica); before < from || before >= dot.Seq || !p.Slots.Intersects(slots) {
			continue
		}
		if rest := p.Slots.Minus(slots); !rest.IsEmpty() {
			c = append(c, SlotGroupVector{Slots: rest, Vector: p.Vector.Clone()})
			p = &c[i]
			p.Slots = p.Slots.Intersect(slots)
		}
		p.Vector, changed = p.Vector.Raise(dot), true
	}
	if changed {
		c = c.normalize()
	}
	return c, changed
}

// RaiseAll advances the version vector of each slot in c to include the writes that other has for that slot. It adds no
// slots.
func (c Coverage) RaiseAll(other Coverage) Coverage {
	if len(c) == 1 && len(other) == 1 && other[0].Slots.Contains(&c[0].Slots) { // the common case
		c[0].Vector = c[0].Vector.RaiseAll(other[0].Vector)
		return c
	}
	for i := range other {
		for _, dot := range other[i].Vector {
			c, _ = c.Raise(&other[i].Slots, 0, dot)
		}
	}
	return c
}

// Join returns the union of c and other: it has the slots of both, each with the pointwise maximum of the two version
// vectors.
func (c Coverage) Join(other Coverage) Coverage {
	for i := range other {
		c = c.AddSlots(&other[i].Slots)
	}
	return c.RaiseAll(other)
}

// RestrictToSlots returns a copy of c restricted to slots.
func (c Coverage) RestrictToSlots(slots *shard.Set) Coverage {
	cut := c.Clone()
	for i := range cut {
		cut[i].Slots = cut[i].Slots.Intersect(slots)
	}
	return cut.normalize()
}

// RemoveReplicas returns c without the replica ids for which gone returns true.
func (c Coverage) RemoveReplicas(gone func(ReplicaID) bool) Coverage {
	for i := range c {
		c[i].Vector = slices.DeleteFunc(c[i].Vector, func(dot Dot) bool { return gone(dot.Replica) })
	}
	return c.normalize()
}

// normalize returns c in canonical form: it drops empty parts, merges parts with equal vectors, and sorts them.
func (c Coverage) normalize() Coverage {
	kept := c[:0]
next:
	for _, p := range c {
		if p.Slots.IsEmpty() {
			continue
		}
		for i := range kept {
			if slices.Equal(kept[i].Vector, p.Vector) {
				kept[i].Slots = kept[i].Slots.Union(&p.Slots)
				continue next
			}
		}
		kept = append(kept, p)
	}
	clear(c[len(kept):])
	slices.SortFunc(kept, func(a, b SlotGroupVector) int {
		first, _ := a.Slots.First()
		second, _ := b.Slots.First()
		return cmp.Compare(first, second)
	})
	return kept
}

// Clone returns a copy that shares no memory with c.
func (c Coverage) Clone() Coverage {
	copied := slices.Clone(c)
	for i := range copied {
		copied[i].Vector = copied[i].Vector.Clone()
	}
	return copied
}

// CopyInto copies c into the memory of into, and returns the copy.
func (c Coverage) CopyInto(into Coverage) Coverage {
	for len(into) < len(c) {
		into = append(into, SlotGroupVector{})
	}
	into = into[:len(c)]
	for i := range c {
		into[i].Slots = c[i].Slots
		into[i].Vector = append(into[i].Vector[:0], c[i].Vector...)
	}
	return into
}

// Equal reports whether c and other have the same slots and vectors.
func (c Coverage) Equal(other Coverage) bool {
	if len(c) != len(other) {
		return false
	}
	for i := range c {
		if !slices.Equal(c[i].Vector, other[i].Vector) || c[i].Slots != other[i].Slots {
			return false
		}
	}
	return true
}

// String formats a single part as its vector, several parts as "N slots: vector" separated by semicolons, and the
// zero value as "-".
func (c Coverage) String() string {
	switch len(c) {
	case 0:
		return "-"
	case 1:
		return c[0].Vector.String()
	}
	text := make([]byte, 0, 64)
	for i := range c {
		if i > 0 {
			text = append(text, "; "...)
		}
		text = strconv.AppendInt(text, int64(c[i].Slots.Len()), 10)
		text = append(text, " slots: "...)
		text = append(text, c[i].Vector.String()...)
	}
	return string(text)
}

// AppendCoverage appends the canonical encoding of c.
func AppendCoverage(buf []byte, c Coverage) []byte {
	buf = codec.AppendUint(buf, uint64(len(c)))
	for i := range c {
		buf = shard.AppendSet(buf, &c[i].Slots)
		buf = AppendVector(buf, c[i].Vector)
	}
	return buf
}

// ReadCoverage decodes the output of AppendCoverage.
func ReadCoverage(r *codec.Reader) Coverage {
	n := r.Count(2)
	c := make(Coverage, 0, min(n, 16))
	for ; n > 0; n-- {
		p := SlotGroupVector{Slots: shard.ReadSet(r), Vector: ReadVector(r, nil)}
		if !c.canAppend(&p) { // this also rejects the empty part from a failed reader
			r.Fail()
			return nil
		}
		c = append(c, p)
	}
	if r.Err() != nil {
		return nil
	}
	return c
}

// canAppend reports whether appending next to c keeps the invariants of Coverage.
func (c Coverage) canAppend(next *SlotGroupVector) bool {
	first, ok := next.Slots.First()
	for i := range c {
		before, _ := c[i].Slots.First()
		ok = ok && before < first && !c[i].Slots.Intersects(&next.Slots) && !slices.Equal(c[i].Vector, next.Vector)
	}
	return ok
}
