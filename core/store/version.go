// Package store holds the versions of one replica: what it serves, what it covers, and the order in
// which things arrived, from which catch-up is answered.
//
// # Reading order
//
//	version.go              a write, and which of two wins: Compare
//	notes.go                versions that merge, and what else a version may carry: Join
//	store.go                Offer, Cover, Lookup
//	shelf.go, shelves.go    the versions of one slot; the shelves of all slots
//	entry.go, table.go      how a version lies in memory; how a shelf finds it by its key
//	part.go, install.go     the two ends of a copy: Part and Install
//	copy.go                 a copy that is under way
//	listing.go, changes.go  keys in order; what has changed since a vector
//	expire.go, collect.go   keys that expire; tombstones under the watermark
//	hidden.go               the keys of the store itself
//	check.go                what must hold of a store, for tests
package store

import (
	"cmp"
	"math"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Version is one write as it is stored and sent: a value, or a tombstone. Its memory is shared
// freely and never modified.
type Version struct {
	Key     string
	Dot     causal.Dot
	Context causal.Packed // what the write follows, itself included; its clock is that of the write
	Value   []byte        // JSON text; nil for a tombstone
	Deleted bool
	TTL     uint32 // seconds after its time at which the key is deleted by itself, if it is not written again; 0: it is not
	Notes   []byte // see Noted; nil: none
}

// What the byte behind the context says.
const (
	flagDeleted = 1 << iota
	flagExpires // a time to live follows; earlier releases refuse this
	flagsEnd

	flagMetadata = flagsEnd // of a version only: notes follow, perhaps none; releases before 0.4.0 refuse this
)

// IsNoted tells whether the version is beyond releases before 0.4.0: it has notes, or a hidden key.
func (v *Version) IsNoted() bool { return len(v.Notes) > 0 || shard.IsHidden(v.Key) }

// Clock is the hybrid time of the write.
func (v *Version) Clock() hlc.Time { return v.Context.Clock() }

// Compare orders the plain versions of a key: last writer wins by (clock, replica, sequence number). The
// clock grows along causality, so this refines causal order; along the writes of one replica too.
func (v *Version) Compare(other *Version) int {
	if len(v.Notes)+len(other.Notes) > 0 && v.Noted().Joint|other.Noted().Joint != 0 { // a part has the time of its whole
		return cmp.Or(v.Rank().Compare(other.Rank()), cmp.Compare(v.Dot.Replica, other.Dot.Replica), cmp.Compare(v.Dot.Seq, other.Dot.Seq))
	}
	if v.Dot.Replica == other.Dot.Replica { // nearly always, and cheaper than two clocks
		return cmp.Compare(v.Dot.Seq, other.Dot.Seq)
	}
	return cmp.Or(
		cmp.Compare(v.Clock(), other.Clock()),
		cmp.Compare(v.Dot.Replica, other.Dot.Replica),
	)
}

// AppendVersion appends the canonical encoding of v.
func AppendVersion(buf []byte, v *Version) []byte {
	buf = codec.AppendString(buf, v.Key)
	buf = codec.AppendUint(buf, uint64(v.Dot.Replica))
	buf = codec.AppendUint(buf, v.Dot.Seq)
	buf = causal.AppendPacked(buf, v.Context)
	flags := len(buf)
	if buf = AppendLifetime(buf, v.Deleted, v.TTL); v.IsNoted() {
		buf[flags] |= flagMetadata
		buf = codec.AppendBytes(buf, v.Notes)
	}
	if !v.Deleted {
		buf = codec.AppendBytes(buf, v.Value)
	}
	return buf
}

// AppendLifetime appends whether a key is deleted, and when it deletes itself.
func AppendLifetime(buf []byte, deleted bool, ttl uint32) []byte {
	flags := byte(0)
	if deleted {
		flags |= flagDeleted
	}
	if ttl == 0 {
		return append(buf, flags)
	}
	return codec.AppendUint(append(buf, flags|flagExpires), uint64(ttl))
}

// ReadLifetime reads what AppendLifetime wrote.
func ReadLifetime(r *codec.Reader) (deleted bool, ttl uint32) { return readLifetime(r, r.Byte()) }

func readLifetime(r *codec.Reader, flags byte) (deleted bool, ttl uint32) {
	if flags&flagExpires != 0 {
		ttl = uint32(r.UintMax(math.MaxUint32))
	}
	if flags >= flagsEnd || flags&flagExpires != 0 && ttl == 0 {
		r.Fail()
	}
	return flags&flagDeleted != 0, ttl
}

// ReadVersion reads what AppendVersion wrote; the result shares no memory with the input.
func ReadVersion(r *codec.Reader) Version {
	v := borrowVersion(r)
	v.Context, v.Value = split(slices.Concat(v.Context, v.Value), len(v.Context))
	v.Notes = slices.Clone(v.Notes)
	return v
}

// borrowVersion is ReadVersion, but context, value and notes point into the input.
func borrowVersion(r *codec.Reader) Version {
	v := Version{
		Key:     r.String(),
		Dot:     causal.Dot{Replica: causal.ReplicaID(r.UintMax(1<<32 - 1)), Seq: r.Uint()},
		Context: causal.BorrowPacked(r),
	}
	flags := r.Byte()
	v.Deleted, v.TTL = readLifetime(r, flags&^flagMetadata)
	if flags&flagMetadata != 0 {
		if notes := r.Bytes(); len(notes) > 0 {
			v.Notes = notes
			checkNotes(&v, r)
		}
		if !v.IsNoted() {
			r.Fail()
		}
	}
	if !v.Deleted {
		v.Value = r.Bytes()
	}
	if v.Dot.Replica == 0 || v.Dot.Seq == 0 || !v.Context.Covers(v.Dot) {
		r.Fail()
	}
	return v
}
