package store

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
)

// entry is the in-memory form of one key and its current version. It takes 48 bytes, which is an allocator size class:
// one more field would cost 16 bytes per key.
type entry struct {
	// data holds the current version in one allocation: key, write id (dot), TTL, metadata, context and value. A new
	// version gets new memory, because contexts and values returned earlier point into the old one.
	data            []byte
	expiry          *expiry // nil if the key does not expire
	position        uint64  // log position at which it is durable; 0 means slotTable.floor
	index           int32   // index in slotTable.order; -1 once removed
	deleted         bool    // the version is a tombstone
	inTombstoneList bool    // the entry is in slotTable.deleted
	hasMetadata     bool    // the version has metadata
}

// setVersion stores a copy of v in the entry.
func (e *entry) setVersion(v *Version, position uint64) {
	var buf [6 * binary.MaxVarintLen64]byte
	beforeKey := codec.AppendUint(buf[:0], uint64(len(v.Key)))
	afterKey := codec.AppendUint(beforeKey[len(beforeKey):], uint64(v.Dot.Replica))
	afterKey = codec.AppendUint(afterKey, v.Dot.Seq)
	afterKey = codec.AppendUint(afterKey, uint64(v.TTL))
	afterKey = codec.AppendUint(afterKey, uint64(len(v.Context)))
	if e.hasMetadata = len(v.Notes) > 0; e.hasMetadata {
		afterKey = codec.AppendUint(afterKey, uint64(len(v.Notes)))
	}

	// With Grow, the capacity is the size that the allocator has rounded up to; see memory.
	data := slices.Grow([]byte(nil), len(beforeKey)+len(v.Key)+len(afterKey)+len(v.Notes)+len(v.Context)+len(v.Value))
	data = append(append(append(data, beforeKey...), v.Key...), afterKey...)
	e.data = append(append(append(data, v.Notes...), v.Context...), v.Value...)
	e.position, e.deleted = position, v.Deleted
}

// entryOverhead is the least memory of a key besides its data: its entry, and its places in the indexes.
const entryOverhead = 80

// memory returns the approximate memory of the entry in bytes.
func (e *entry) memory() uint64 { return uint64(entryOverhead + cap(e.data)) }

// uvarintAt decodes the varint at offset at of data, and returns the offset after it.
func (e *entry) uvarintAt(at int) (n uint64, next int) {
	for shift := uint(0); ; shift += 7 {
		b := e.data[at]
		at++
		if n |= uint64(b&0x7f) << (shift & 63); b < 0x80 {
			return n, at
		}
	}
}

// key returns the key. The caller must not modify it.
func (e *entry) key() []byte {
	length, at := e.uvarintAt(0)
	return e.data[at : at+int(length)]
}

// version returns the current version without its key, which would need an allocation.
func (e *entry) version() (v Version) {
	e.readVersion(&v)
	return v
}

// readVersion decodes the current version into v, except for the key.
func (e *entry) readVersion(v *Version) {
	length, at := e.uvarintAt(0)
	replica, at := e.uvarintAt(at + int(length))
	seq, at := e.uvarintAt(at)
	ttl, at := e.uvarintAt(at)
	length, at = e.uvarintAt(at)
	v.Dot, v.Deleted, v.TTL = causal.Dot{Replica: causal.ReplicaID(replica), Seq: seq}, e.deleted, uint32(ttl)
	if v.Notes = nil; e.hasMetadata {
		notes, from := e.uvarintAt(at)
		at = from + int(notes)
		v.Notes = e.data[from:at:at]
	}
	v.Context, v.Value = splitContextAndValue(e.data[at:], int(length))
}

// splitContextAndValue separates a context of the given length from the value that follows it. An empty result is nil.
func splitContextAndValue(both []byte, length int) (context causal.Packed, value []byte) {
	if length > 0 {
		context = both[:length:length]
	}
	if length < len(both) {
		value = both[length:len(both):len(both)]
	}
	return context, value
}

// slabAllocator creates keys and versions that callers may retain. It allocates them from slabs that double up to a
// maximum size, since an allocation for each would dominate the cost. The zero value is ready to use.
type slabAllocator struct {
	keys     strings.Builder
	versions []Version
}

// copyKey returns a copy of the key of e.
func (u *slabAllocator) copyKey(e *entry) string {
	key := e.key()
	if size := u.keys.Cap(); size-u.keys.Len() < len(key) {
		u.keys.Reset()
		u.keys.Grow(max(len(key), min(2*size, 512)))
	}
	begin := u.keys.Len()
	u.keys.Write(key)
	return u.keys.String()[begin:]
}

// copyVersion returns the current version of e, including its key. The value and the context alias the entry's
// immutable data.
func (u *slabAllocator) copyVersion(e *entry) *Version {
	if size := cap(u.versions); len(u.versions) == size {
		u.versions = make([]Version, 0, max(1, min(2*size, 32)))
	}
	u.versions = u.versions[:len(u.versions)+1]
	v := &u.versions[len(u.versions)-1]
	v.Key = u.copyKey(e)
	e.readVersion(v)
	return v
}
