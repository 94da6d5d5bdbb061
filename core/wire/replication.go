package wire

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// Heartbeat proves that the sender lives and says what of each stream it holds durably, and how far
// its full copies have come since the last reshard began.
type Heartbeat struct {
	Have   causal.Coverage
	Copied uint64 // keys
	ToCopy uint64 // keys, as far as the sender knows; not less than Copied
	Full   bool   // its disk is full: it reads, and can write nothing down

	// Restoring says that it has keys from a backup that are not in the store yet. It is not told while the disk is full.
	Restoring bool
}

func (b *Heartbeat) kind() kind {
	if b.Full {
		return kindFullHeartbeat
	}
	if b.Restoring {
		return kindRestoringHeartbeat
	}
	return kindHeartbeat
}

func (b *Heartbeat) append(buf []byte) []byte {
	buf = causal.AppendCoverage(buf, b.Have)
	buf = codec.AppendUint(buf, b.Copied)
	return codec.AppendUint(buf, b.ToCopy)
}

func (b *Heartbeat) read(r *codec.Reader) {
	b.Have = causal.ReadCoverage(r)
	b.Copied, b.ToCopy = r.Uint(), r.Uint()
}

// Batch is a piece of the stream of a replica: all its writes with From < seq <= To that fall into
// Slots, in order.
type Batch struct {
	Replica  causal.ReplicaID
	From, To uint64
	Slots    shard.Set
	Writes   []store.Version
}

func (*Batch) kind() kind { return kindBatch }

func (b *Batch) append(buf []byte) []byte {
	buf = codec.AppendUint(buf, uint64(b.Replica))
	buf = codec.AppendUint(buf, b.From)
	buf = codec.AppendUint(buf, b.To)
	buf = shard.AppendSet(buf, &b.Slots)
	return appendVersions(buf, b.Writes)
}

func (b *Batch) read(r *codec.Reader) {
	b.Replica = causal.ReplicaID(r.UintMax(1<<32 - 1))
	b.From, b.To = r.Uint(), r.Uint()
	b.Slots = shard.ReadSet(r)
	b.Writes = readVersions(r)
}

// Pull asks for the state of Slots beyond Have. A first pull has Cursor zero; the next parts of the
// same copy are asked for with the boot and the cursor of the part before.
type Pull struct {
	Transfer uint64 // chosen by the sender, repeated in the answer
	Full     bool   // retired replicas' writes too: the sender has no full copy yet
	Slots    shard.Set
	Have     causal.Vector // covered at every one of the slots
	Boot     uint64
	Cursor   uint64

	// Watermark is the time of the one that the sender has on record, 1 if it has none. Only the first
	// pull of a full copy tells it, and only from 0.3.0 on; else it is zero.
	Watermark hlc.Time
}

func (*Pull) kind() kind { return kindPull }

func (b *Pull) append(buf []byte) []byte {
	return codec.AppendUint(b.appendCommon(buf), uint64(b.Watermark))
}

// appendCommon appends the fields that every release knows.
func (b *Pull) appendCommon(buf []byte) []byte {
	buf = codec.AppendUint(buf, b.Transfer)
	buf = codec.AppendBool(buf, b.Full)
	buf = shard.AppendSet(buf, &b.Slots)
	buf = causal.AppendVector(buf, b.Have)
	buf = codec.AppendFixed64(buf, b.Boot)
	return codec.AppendUint(buf, b.Cursor)
}

func (b *Pull) read(r *codec.Reader) {
	b.readCommon(r)
	b.Watermark = hlc.Time(r.Uint())
}

func (b *Pull) readCommon(r *codec.Reader) {
	b.Transfer, b.Full = r.Uint(), r.Bool()
	b.Slots, b.Have = shard.ReadSet(r), causal.ReadVector(r, nil)
	b.Boot, b.Cursor = r.Fixed64(), r.Uint()
}

// State answers a Pull: one part of the current versions that the requester does not have. When the
// last part has arrived, and all of them are from one source in one boot, the requester covers To.
type State struct {
	Transfer uint64
	Asked    uint64 // cursor of the pull that is answered
	First    bool   // this part begins the copy, whatever was asked for
	Last     bool
	Boot     uint64
	Cursor   uint64          // where the next part begins
	Keys     uint64          // live keys in the slots asked for; only in the first
	Whole    shard.Set       // of a full copy: the slots of which the source itself has everything; only in the first
	To       causal.Coverage // of the slots asked for, taken before the first part; only in the first
	Versions []store.Version
}

func (*State) kind() kind { return kindState }

func (b *State) append(buf []byte) []byte {
	buf = codec.AppendUint(buf, b.Transfer)
	buf = codec.AppendUint(buf, b.Asked)
	buf = codec.AppendBool(buf, b.First)
	buf = codec.AppendBool(buf, b.Last)
	buf = codec.AppendFixed64(buf, b.Boot)
	buf = codec.AppendUint(buf, b.Cursor)
	buf = codec.AppendUint(buf, b.Keys)
	buf = shard.AppendSet(buf, &b.Whole)
	buf = causal.AppendCoverage(buf, b.To)
	return appendVersions(buf, b.Versions)
}

func (b *State) read(r *codec.Reader) {
	b.Transfer = r.Uint()
	b.Asked = r.Uint()
	b.First, b.Last = r.Bool(), r.Bool()
	b.Boot = r.Fixed64()
	b.Cursor = r.Uint()
	b.Keys = r.Uint()
	b.Whole = shard.ReadSet(r)
	b.To = causal.ReadCoverage(r)
	b.Versions = readVersions(r)
}

// minVersionSize is the least number of bytes that a version takes, see codec.Reader.Count.
const minVersionSize = 8

func appendVersions(buf []byte, versions []store.Version) []byte {
	buf = codec.AppendUint(buf, uint64(len(versions)))
	for i := range versions {
		buf = store.AppendVersion(buf, &versions[i])
	}
	return buf
}

func readVersions(r *codec.Reader) []store.Version {
	n := r.Count(minVersionSize)
	if n == 0 {
		return nil
	}
	versions := make([]store.Version, 0, n) // Count has checked n against the input; growing would take five times as much
	for ; n > 0 && r.Err() == nil; n-- {
		versions = append(versions, store.ReadVersion(r))
	}
	return versions
}

func appendDot(buf []byte, dot causal.Dot) []byte {
	return codec.AppendUint(codec.AppendUint(buf, uint64(dot.Replica)), dot.Seq)
}

func readDot(r *codec.Reader) causal.Dot {
	return causal.Dot{Replica: causal.ReplicaID(r.UintMax(1<<32 - 1)), Seq: r.Uint()}
}
