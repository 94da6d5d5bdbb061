package store

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
)

// entry is the in-memory form of one key and its current version. It takes 32 bytes, which is an allocator size class:
// one more field would cost 16 bytes per key.
type entry struct {
	// data holds the current version in one allocation: a byte of flags, key, log position, write id (dot), TTL, metadata,
	// context and value. A new version gets new memory, because contexts and values returned earlier point into the old one.
	data   []byte
	index  int32 // index in slotTable.order; -1 once removed
	expiry int32 // index in slotTable.expiring; -1 if the key does not expire
}

// The flags of an entry.
const (
	entryDeleted         = 1 << iota // the version is a tombstone
	entryHasMetadata                 // the version has metadata
	entryInTombstoneList             // the entry is in slotTable.deleted
	entryCold                        // a ColdValue takes the place of the value
	entryEjectable                   // the value is resident, and may be ejected
	entryInClock                     // the entry is in slotTable.clock
	entryUsed                        // the key has been read since the clock's hand passed it
	entryScanned                     // the value was loaded for a scan, and nothing else has read it

	entryKeyFlags = entryInTombstoneList | entryInClock | entryUsed // those that outlast a version
)

// keyOffset is the offset of the key's length in entry.data.
const keyOffset = 1

func (e *entry) isDeleted() bool       { return e.has(entryDeleted) }
func (e *entry) hasMetadata() bool     { return e.has(entryHasMetadata) }
func (e *entry) inTombstoneList() bool { return e.has(entryInTombstoneList) }
func (e *entry) expires() bool         { return e.expiry >= 0 }

func (e *entry) has(flag byte) bool { return e.data[0]&flag != 0 }

func (e *entry) setFlag(flag byte, on bool) {
	e.data[0] &^= flag
	if on {
		e.data[0] |= flag
	}
}

// setVersion stores a copy of v in the entry.
func (e *entry) setVersion(v *Version, position uint64) {
	value := v.Value
	if v.IsCold() {
		value = v.Cold.appendTo(make([]byte, 0, coldValueBytes))
	}
	var buf [keyOffset + 7*binary.MaxVarintLen64]byte
	if e.data != nil {
		buf[0] = e.data[0] & entryKeyFlags
	}
	beforeKey := codec.AppendUint(buf[:keyOffset], uint64(len(v.Key)))
	afterKey := codec.AppendUint(beforeKey[len(beforeKey):], position)
	afterKey = codec.AppendUint(afterKey, uint64(v.Dot.Replica))
	afterKey = codec.AppendUint(afterKey, v.Dot.Seq)
	afterKey = codec.AppendUint(afterKey, uint64(v.TTL))
	afterKey = codec.AppendUint(afterKey, uint64(len(v.Context)))
	if len(v.Notes) > 0 {
		afterKey = codec.AppendUint(afterKey, uint64(len(v.Notes)))
	}

	// With Grow, the capacity is the size that the allocator has rounded up to; see memory.
	data := slices.Grow([]byte(nil), len(beforeKey)+len(v.Key)+len(afterKey)+len(v.Notes)+len(v.Context)+len(value))
	data = append(append(append(data, beforeKey...), v.Key...), afterKey...)
	e.data = append(append(append(data, v.Notes...), v.Context...), value...)
	e.setFlag(entryDeleted, v.Deleted)
	e.setFlag(entryHasMetadata, len(v.Notes) > 0)
	e.setFlag(entryCold, v.IsCold())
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
	length, at := e.uvarintAt(keyOffset)
	return e.data[at : at+int(length)]
}

// position returns the log position at which the version is durable; 0 means slotTable.floor.
func (e *entry) position() uint64 {
	length, at := e.uvarintAt(keyOffset)
	position, _ := e.uvarintAt(at + int(length))
	return position
}

// version returns the current version without its key, which would need an allocation.
func (e *entry) version() (v Version) {
	e.readVersion(&v)
	return v
}

// readVersion decodes the current version into v, except for the key.
func (e *entry) readVersion(v *Version) {
	length, at := e.uvarintAt(keyOffset)
	_, at = e.uvarintAt(at + int(length)) // the position
	replica, at := e.uvarintAt(at)
	seq, at := e.uvarintAt(at)
	ttl, at := e.uvarintAt(at)
	length, at = e.uvarintAt(at)
	v.Dot = causal.Dot{Replica: causal.ReplicaID(replica), Seq: seq}
	v.Deleted = e.isDeleted()
	v.TTL = uint32(ttl)
	v.Notes = nil
	if e.hasMetadata() {
		notes, from := e.uvarintAt(at)
		at = from + int(notes)
		v.Notes = e.data[from:at:at]
	}
	v.Context, v.Value = splitContextAndValue(e.data[at:], int(length))
	v.Cold = ColdValue{}
	if e.has(entryCold) {
		v.Cold = decodeColdValue(v.Value)
		v.Value = nil
	}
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
