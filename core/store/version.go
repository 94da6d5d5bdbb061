// Package store is the local store of one replica. It holds the current version of each key, and the applied vector,
// which records the writes that the replica has received. It also keeps the order in which the versions arrived, from
// which it serves state transfers and watches.
//
// # Reading order
//
//	version.go            a write, and which of two wins: Compare
//	metadata.go           the metadata of transactions, counters and sets
//	version_merge.go      resolving conflicts, and merging counters and sets: MergeVersions
//	store.go              PutIfNewer, MarkReceived, Lookup
//	slot_table.go         the versions of one slot
//	slot_directory.go     the tables of all slots
//	detached_slots.go     dropping slots: DetachSlots
//	entry_layout.go       the memory layout of a version
//	cold_value.go         values that are only on disk: CanEject, Warm
//	ejection.go           selecting the values that become cold: Eject
//	usage.go              the sizes of keys, resident values and cold values
//	hash_table.go         lookup by key within a slot
//	transfer_source.go    sending a state transfer: NextTransferPart
//	transfer_staging.go   staging a state transfer: StagedTransfer
//	transfer_install.go   installing a state transfer: Install
//	verification.go       scanning slots for checksums, and repairing a key
//	listing.go, watch.go  keys in order; changes since a vector
//	key_index.go          the index of sorted keys: SortKeys
//	key_tree.go           its B+tree
//	directory.go          seeking past the children of a directory listing
//	absence.go            summaries of tombstones, with which listings skip them
//	ttl.go                expiry of keys
//	expiry_queue.go       the keys of a slot in order of expiry
//	tombstone_gc.go       dropping tombstones below the watermark
//	system_keys.go        idempotency records, intents and decisions
//	record_bytes.go       the memory of idempotency records
//	transaction_table.go  the intents and decisions that a shard's log keeps for a slot
//	open_transactions.go  finding the intents on a key, or on a range of keys
//	invariants.go         consistency checks for tests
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

// Version is one write as it is stored and sent: a value or a tombstone. Its memory may be shared and must never be
// modified.
type Version struct {
	Key     string
	Dot     causal.Dot
	Context causal.Packed // the write's causal past, including itself; its clock is the write's timestamp
	Value   []byte        // JSON text; nil for a tombstone, and if the value is cold
	Deleted bool
	TTL     uint32 // seconds from the timestamp until the key expires, rounded up (see Expires); 0 means never
	Notes   []byte // encoded version metadata, or nil; see Metadata

	Cold ColdValue // nonzero if the value is only on disk
}

// Flags of an encoded version, in the byte that follows its causal context.
const (
	flagDeleted = 1 << iota
	flagExpires // a TTL follows
	flagsEnd

	flagMetadata = flagsEnd // versions only: metadata follows, possibly empty
)

// HasMetadataOrSystemKey reports whether v has metadata or a system key.
func (v *Version) HasMetadataOrSystemKey() bool { return len(v.Notes) > 0 || shard.IsSystemKey(v.Key) }

// Clock returns the timestamp of the write.
func (v *Version) Clock() hlc.Time { return v.Context.Clock() }

// Compare orders two versions of a key that are not counters or sets: the last writer wins by (timestamp, replica id,
// sequence number). Timestamps increase along causality and along the writes of one replica, so this order refines the
// causal order. The records of an idempotency stream are ordered by their calls first, since those can be concurrent.
func (v *Version) Compare(other *Version) int {
	if SystemKeyKind(v.Key) == KindStream {
		if order := compareCallNumbers(v, other); order != 0 {
			return order
		}
	}
	if len(v.Notes)+len(other.Notes) > 0 && v.Metadata().Joint|other.Metadata().Joint != 0 { // all writes of a transaction share its timestamp
		return cmp.Or(v.Rank().Compare(other.Rank()), cmp.Compare(v.Dot.Replica, other.Dot.Replica), cmp.Compare(v.Dot.Seq, other.Dot.Seq))
	}
	if v.Dot.Replica == other.Dot.Replica { // the common case, and cheaper than decoding two timestamps
		return cmp.Compare(v.Dot.Seq, other.Dot.Seq)
	}
	return cmp.Or(
		cmp.Compare(v.Clock(), other.Clock()),
		cmp.Compare(v.Dot.Replica, other.Dot.Replica),
	)
}

// AppendVersion appends the canonical encoding of v. It panics if v is cold.
func AppendVersion(buf []byte, v *Version) []byte {
	if v.IsCold() {
		panic("store: cannot encode a version whose value is cold")
	}
	buf = codec.AppendString(buf, v.Key)
	buf = codec.AppendUint(buf, uint64(v.Dot.Replica))
	buf = codec.AppendUint(buf, v.Dot.Seq)
	buf = causal.AppendPacked(buf, v.Context)
	flags := len(buf)
	buf = AppendDeletedAndTTL(buf, v.Deleted, v.TTL)
	if v.HasMetadataOrSystemKey() {
		buf[flags] |= flagMetadata
		buf = codec.AppendBytes(buf, v.Notes)
	}
	if !v.Deleted {
		buf = codec.AppendBytes(buf, v.Value)
	}
	return buf
}

// AppendDeletedAndTTL appends the encoding of a version's deleted flag and its TTL.
func AppendDeletedAndTTL(buf []byte, deleted bool, ttl uint32) []byte {
	flags := byte(0)
	if deleted {
		flags |= flagDeleted
	}
	if ttl == 0 {
		return append(buf, flags)
	}
	return codec.AppendUint(append(buf, flags|flagExpires), uint64(ttl))
}

// ReadDeletedAndTTL decodes the output of AppendDeletedAndTTL.
func ReadDeletedAndTTL(r *codec.Reader) (deleted bool, ttl uint32) {
	return ReadTTLAfterFlags(r, r.Byte())
}

// ReadTTLAfterFlags is like ReadDeletedAndTTL, for a caller that has already read the byte of flags.
func ReadTTLAfterFlags(r *codec.Reader, flags byte) (deleted bool, ttl uint32) {
	if flags&flagExpires != 0 {
		ttl = uint32(r.UintMax(math.MaxUint32))
	}
	if flags >= flagsEnd || flags&flagExpires != 0 && ttl == 0 {
		r.Fail()
	}
	return flags&flagDeleted != 0, ttl
}

// ReadVersion decodes the output of AppendVersion; the result shares no memory with the input.
func ReadVersion(r *codec.Reader) Version {
	v := BorrowVersion(r)
	v.Context, v.Value = splitContextAndValue(slices.Concat(v.Context, v.Value), len(v.Context))
	v.Notes = slices.Clone(v.Notes)
	return v
}

// BorrowVersion is like ReadVersion, but the context, value and metadata alias the input.
func BorrowVersion(r *codec.Reader) Version {
	v := Version{
		Key:     r.String(),
		Dot:     causal.Dot{Replica: causal.ReplicaID(r.UintMax(1<<32 - 1)), Seq: r.Uint()},
		Context: causal.BorrowPacked(r),
	}
	flags := r.Byte()
	v.Deleted, v.TTL = ReadTTLAfterFlags(r, flags&^flagMetadata)
	if flags&flagMetadata != 0 {
		if notes := r.Bytes(); len(notes) > 0 {
			v.Notes = notes
			validateMetadata(&v, r)
		}
		if !v.HasMetadataOrSystemKey() {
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
