package store

import (
	"encoding/binary"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
)

// entry is a key on its shelf. It takes 48 bytes, a size class of the allocator: one more field costs each key 16.
type entry struct {
	// data is the current version in one allocation: key, dot, time to live, notes, context and value. Another version gets
	// new memory, as contexts and values that were handed out point into the old one.
	data        []byte
	expiry      *expiry // nil: the key does not expire
	position    uint64  // log position that made it durable; 0: the floor
	index       int32   // in order; -1: its tombstone was dropped
	deleted     bool    // the version is a tombstone
	listed      bool    // in the shelf's deleted
	hasMetadata bool    // the version has notes
}

// set has the entry hold a copy of a version.
func (e *entry) set(v *Version, position uint64) {
	var buf [6 * binary.MaxVarintLen64]byte
	before := codec.AppendUint(buf[:0], uint64(len(v.Key)))
	behind := codec.AppendUint(before[len(before):], uint64(v.Dot.Replica))
	behind = codec.AppendUint(behind, v.Dot.Seq)
	behind = codec.AppendUint(behind, uint64(v.TTL))
	behind = codec.AppendUint(behind, uint64(len(v.Context)))
	if e.hasMetadata = len(v.Notes) > 0; e.hasMetadata {
		behind = codec.AppendUint(behind, uint64(len(v.Notes)))
	}

	data := make([]byte, 0, len(before)+len(v.Key)+len(behind)+len(v.Notes)+len(v.Context)+len(v.Value))
	data = append(append(append(data, before...), v.Key...), behind...)
	e.data = append(append(append(data, v.Notes...), v.Context...), v.Value...)
	e.position, e.deleted = position, v.Deleted
}

// number reads a varint of data at a place, and returns the place behind it.
func (e *entry) number(at int) (n uint64, next int) {
	for shift := uint(0); ; shift += 7 {
		b := e.data[at]
		at++
		if n |= uint64(b&0x7f) << (shift & 63); b < 0x80 {
			return n, at
		}
	}
}

// key is not to be modified.
func (e *entry) key() []byte {
	length, at := e.number(0)
	return e.data[at : at+int(length)]
}

// version is the current version without its key, which would take an allocation.
func (e *entry) version() (v Version) {
	e.read(&v)
	return v
}

// read sets all of v but the key.
func (e *entry) read(v *Version) {
	length, at := e.number(0)
	replica, at := e.number(at + int(length))
	seq, at := e.number(at)
	ttl, at := e.number(at)
	length, at = e.number(at)
	v.Dot, v.Deleted, v.TTL = causal.Dot{Replica: causal.ReplicaID(replica), Seq: seq}, e.deleted, uint32(ttl)
	if v.Notes = nil; e.hasMetadata {
		notes, from := e.number(at)
		at = from + int(notes)
		v.Notes = e.data[from:at:at]
	}
	v.Context, v.Value = split(e.data[at:], int(length))
}

// split cuts a context of some length and the value behind it apart. An empty one is nil.
func split(both []byte, length int) (context causal.Packed, value []byte) {
	if length > 0 {
		context = both[:length:length]
	}
	if length < len(both) {
		value = both[length:len(both):len(both)]
	}
	return context, value
}

// unpacker makes the keys and versions that callers get, and may keep. It takes them from slabs, which double up to
// a size: an allocation for each would take longer than all else. The zero value is ready.
type unpacker struct {
	keys     strings.Builder
	versions []Version
}

func (u *unpacker) key(e *entry) string {
	key := e.key()
	if size := u.keys.Cap(); size-u.keys.Len() < len(key) {
		u.keys.Reset()
		u.keys.Grow(max(len(key), min(2*size, 512)))
	}
	begin := u.keys.Len()
	u.keys.Write(key)
	return u.keys.String()[begin:]
}

func (u *unpacker) version(e *entry) *Version {
	if size := cap(u.versions); len(u.versions) == size {
		u.versions = make([]Version, 0, max(1, min(2*size, 32)))
	}
	u.versions = u.versions[:len(u.versions)+1]
	v := &u.versions[len(u.versions)-1]
	v.Key = u.key(e)
	e.read(v)
	return v
}
