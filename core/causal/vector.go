// Package causal identifies writes and their dependencies with dots, version vectors and contexts.
//
// A replica id identifies one assignment of a shard to one incarnation of a node, and is never reused. A dot
// identifies one write (Preguiça et al., "Dotted Version Vectors", 2010). A version vector covers, for each replica
// id, all writes up to a sequence number.
package causal

import (
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// ReplicaID identifies a node as the author of writes. The cluster assigns a new one each time that a node is given a
// shard. The ids are small numbers, zero means none, and the highest value is reserved.
type ReplicaID uint32

// Dot identifies one write by its replica id and its sequence number, which starts at 1. The zero value means no
// write.
type Dot struct {
	Replica ReplicaID
	Seq     uint64
}

// String formats a dot as replica.seq, and the zero value as "-".
func (d Dot) String() string {
	if d == (Dot{}) {
		return "-"
	}
	return strconv.FormatUint(uint64(d.Replica), 10) + "." + strconv.FormatUint(d.Seq, 10)
}

// Vector is a version vector: for each replica id, the sequence number up to which its writes are covered. It is
// sorted by replica id and has no duplicates or zero counts, so equal vectors are equal slices. The zero value covers
// nothing. Methods modify the vector only if their comment says so.
type Vector []Dot

// searchReplica returns the index at which replica is or would be inserted, and whether it is present.
func (v Vector) searchReplica(replica ReplicaID) (int, bool) {
	for i := range v {
		if v[i].Replica >= replica {
			return i, v[i].Replica == replica
		}
	}
	return len(v), false
}

// hasReplicaAt reports whether replica is at index i. That avoids a search when two vectors name the same replica ids,
// as most do.
func (v Vector) hasReplicaAt(i int, replica ReplicaID) bool {
	return i < len(v) && v[i].Replica == replica
}

// Get returns the number of writes of replica that v covers.
func (v Vector) Get(replica ReplicaID) uint64 {
	if i, ok := v.searchReplica(replica); ok {
		return v[i].Seq
	}
	return 0
}

// Covers reports whether v includes the write that dot names.
func (v Vector) Covers(dot Dot) bool { return v.Get(dot.Replica) >= dot.Seq }

// CoversAll reports whether v includes every write that other includes.
func (v Vector) CoversAll(other Vector) bool {
	for i, dot := range other {
		if v.hasReplicaAt(i, dot.Replica) && v[i].Seq >= dot.Seq {
			continue
		}
		if !v.Covers(dot) {
			return false
		}
	}
	return true
}

// Raise modifies v so that it includes the write dot, and returns it. It never lowers a sequence number.
func (v Vector) Raise(dot Dot) Vector {
	if dot.Seq == 0 {
		return v
	}
	i, ok := v.searchReplica(dot.Replica)
	if i == len(v) { // the fast path for a vector that is built in order of replica id
		return append(v, dot)
	}
	if !ok {
		return slices.Insert(v, i, dot)
	}
	v[i].Seq = max(v[i].Seq, dot.Seq)
	return v
}

// RaiseAll sets v to the pointwise maximum of v and other, and returns it.
func (v Vector) RaiseAll(other Vector) Vector {
	if len(v) == 0 {
		return append(v, other...)
	}
	for i, dot := range other {
		if v.hasReplicaAt(i, dot.Replica) {
			v[i].Seq = max(v[i].Seq, dot.Seq)
		} else {
			v = v.Raise(dot)
		}
	}
	return v
}

// Clone returns a copy that shares no memory with v.
func (v Vector) Clone() Vector {
	if v == nil {
		return nil
	}
	copied := make(Vector, len(v)) // takes half the time of slices.Clone
	copy(copied, v)
	return copied
}

// String formats the dots separated by spaces, and the empty vector as "-".
func (v Vector) String() string {
	if len(v) == 0 {
		return "-"
	}
	parts := make([]string, len(v))
	for i, dot := range v {
		parts[i] = dot.String()
	}
	return strings.Join(parts, " ")
}

// AppendVector appends the canonical encoding of v.
func AppendVector(buf []byte, v Vector) []byte {
	buf, _ = appendDots(codec.AppendUint(buf, uint64(len(v))), v)
	return buf
}

// appendDots appends the elements of v, and also returns the last replica id.
func appendDots(buf []byte, v Vector) (_ []byte, last ReplicaID) {
	for _, dot := range v {
		buf = codec.AppendUint(buf, uint64(dot.Replica-last))
		buf = codec.AppendUint(buf, dot.Seq)
		last = dot.Replica
	}
	return buf, last
}

// ReadVector decodes the output of AppendVector. It reuses the memory of into, which may be nil.
func ReadVector(r *codec.Reader, into Vector) Vector {
	last, n := ReplicaID(0), r.Count(2)
	for into = slices.Grow(into[:0], min(n, 16)); n > 0; n-- {
		dot := readDot(r, last)
		last = dot.Replica
		into = append(into, dot)
	}
	if r.Err() != nil {
		return nil
	}
	return into
}

// readDot decodes the next (replica id, sequence number) pair of a version vector. last is the replica id of the
// previous pair.
func readDot(r *codec.Reader, last ReplicaID) Dot {
	replica := uint64(last) + r.UintMax(1<<32-1)
	seq := r.Uint()
	if replica == uint64(last) || replica > 1<<32-1 || seq == 0 {
		r.Fail()
		return Dot{}
	}
	return Dot{Replica: ReplicaID(replica), Seq: seq}
}

// Context is the causal history of a stored version or a client session: the highest configuration epoch and the
// highest timestamp that it has seen, and the writes that it depends on. The zero value is the empty context.
type Context struct {
	Epoch  uint64
	Clock  hlc.Time
	Vector Vector
	// Reached is the time up to which it has seen keys expire, in milliseconds since the Unix epoch, or zero. One fast
	// clock can raise Clock, but only a majority of the clocks can raise Reached.
	Reached int64
}

// reachedID is the replica id under which Context.Reached is encoded, as the last element of the vector. Clients that
// compare the vectors of two tokens thus compare it too.
const reachedID ReplicaID = 1<<32 - 1

// ReachedTime returns the time up to which keys have expired for c, or zero.
func (c Context) ReachedTime() hlc.Time {
	if c.Reached == 0 {
		return 0
	}
	return hlc.EndOf(c.Reached)
}

// IsZero reports whether c is the empty context.
func (c Context) IsZero() bool {
	return c.Epoch == 0 && c.Clock == 0 && len(c.Vector) == 0 && c.Reached == 0
}

// Merge sets c to the pointwise maximum of c and other. The vector of c may be reallocated, and never shares memory
// with other's.
func (c *Context) Merge(other Context) {
	c.Epoch = max(c.Epoch, other.Epoch)
	c.Clock = max(c.Clock, other.Clock)
	c.Reached = max(c.Reached, other.Reached)
	c.Vector = c.Vector.RaiseAll(other.Vector)
}

// Clone returns a copy that shares no memory with c.
func (c Context) Clone() Context {
	c.Vector = c.Vector.Clone()
	return c
}

// AppendContext appends the canonical encoding of c.
func AppendContext(buf []byte, c Context) []byte {
	buf = codec.AppendUint(buf, c.Epoch)
	buf = codec.AppendUint(buf, uint64(c.Clock))
	if c.Reached == 0 {
		return AppendVector(buf, c.Vector)
	}
	buf, last := appendDots(codec.AppendUint(buf, uint64(len(c.Vector))+1), c.Vector)
	return codec.AppendUint(codec.AppendUint(buf, uint64(reachedID-last)), uint64(c.Reached))
}

// ReadContext decodes the output of AppendContext. The vector reuses the memory of into, which may be nil.
func ReadContext(r *codec.Reader, into Vector) Context {
	c := Context{Epoch: r.Uint(), Clock: hlc.Time(r.Uint()), Vector: ReadVector(r, into)}
	if last := len(c.Vector) - 1; last >= 0 && c.Vector[last].Replica == reachedID {
		c.Reached = int64(c.Vector[last].Seq)
		c.Vector = c.Vector[:last]
	}
	return c
}
