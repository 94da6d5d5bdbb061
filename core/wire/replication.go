package wire

import (
	"math"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// Heartbeat shows that the sender is alive. It carries the sender's durable applied vector, and the progress of its
// full state transfers since the last reshard began.
type Heartbeat struct {
	Have   causal.Coverage
	Copied uint64 // number of keys that the sender has received
	ToCopy uint64 // total number of keys to receive, as far as the sender knows; not less than Copied
	Full   bool   // the sender's disk is full, so it is read-only

	// Restoring is set while the sender has keys from a backup that are not yet imported. Receivers ignore it while
	// Full is set.
	Restoring bool

	// Serial changes only when another field does, so that an idle node repeats the same body.
	Serial Serial

	// Health is nil unless the sender has something to report. It is sent only with a Serial.
	Health *Health
}

func (b *Heartbeat) kind() kind {
	if b.Serial.Boot != 0 && b.Health != nil {
		return kindHealthHeartbeat
	}
	if b.Serial.Boot != 0 {
		return kindNumberedHeartbeat
	}
	if b.Full {
		return kindFullHeartbeat
	}
	if b.Restoring {
		return kindRestoringHeartbeat
	}
	return kindHeartbeat
}

func (b *Heartbeat) append(buf []byte) []byte {
	if b.Serial.Boot != 0 {
		buf = codec.AppendBool(codec.AppendBool(appendSerial(buf, b.Serial), b.Full), b.Restoring)
		if b.Health != nil {
			buf = b.Health.append(buf)
		}
	}
	buf = causal.AppendCoverage(buf, b.Have)
	buf = codec.AppendUint(buf, b.Copied)
	return codec.AppendUint(buf, b.ToCopy)
}

func (b *Heartbeat) read(r *codec.Reader) {
	if b.Serial == numbered() {
		b.Serial, b.Full, b.Restoring = readSerial(r), r.Bool(), r.Bool()
	}
	if b.Health != nil {
		b.Health.read(r)
	}
	b.Have = causal.ReadCoverage(r)
	b.Copied, b.ToCopy = r.Uint(), r.Uint()
}

// Batch is a segment of a replica's replication stream: all its writes to Slots with From < seq <= To, in order.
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

// Pull is the message that requests a state transfer. It asks for the versions in Slots that the sender's version
// vector Have does not include. The first Pull of a transfer has Cursor zero. Later ones repeat the Cursor of the
// previous State reply, and its Boot, which identifies the source's process.
type Pull struct {
	Transfer uint64 // chosen by the sender and echoed in the reply
	Full     bool   // full transfer: include the writes of retired replicas
	Slots    shard.Set
	Have     causal.Vector // writes that the sender already has in every one of Slots
	Boot     uint64
	Cursor   uint64

	// Watermark is the persisted time up to which the sender knows that tombstones may have been dropped, or 1 if it
	// has no such time. It is set only in the first pull of a full transfer.
	Watermark hlc.Time

	// Bytes is the size that the reply should have. Zero leaves it to the source.
	Bytes int
}

func (b *Pull) kind() kind {
	if b.Bytes != 0 {
		return kindSizedPull
	}
	return kindPull
}

func (b *Pull) append(buf []byte) []byte {
	buf = codec.AppendUint(buf, b.Transfer)
	buf = codec.AppendBool(buf, b.Full)
	buf = shard.AppendSet(buf, &b.Slots)
	buf = causal.AppendVector(buf, b.Have)
	buf = codec.AppendFixed64(buf, b.Boot)
	buf = codec.AppendUint(buf, b.Cursor)
	buf = codec.AppendUint(buf, uint64(b.Watermark))
	if b.Bytes != 0 {
		buf = codec.AppendUint(buf, uint64(b.Bytes))
	}
	return buf
}

func (b *Pull) read(r *codec.Reader) {
	b.Transfer, b.Full = r.Uint(), r.Bool()
	b.Slots, b.Have = shard.ReadSet(r), causal.ReadVector(r, nil)
	b.Boot, b.Cursor = r.Fixed64(), r.Uint()
	b.Watermark = hlc.Time(r.Uint())
	if b.Bytes != 0 {
		if b.Bytes = int(r.UintMax(math.MaxInt32)); b.Bytes == 0 {
			r.Fail()
		}
	}
}

// State is the reply to a Pull: one part of the current versions that are new to the requester. Once the last part has
// arrived, the requester has all writes in To, provided that all parts came from the same process of one source (Boot).
type State struct {
	Transfer uint64
	Asked    uint64 // Cursor of the pull
	First    bool   // the transfer starts, or restarts, with this part
	Last     bool
	Boot     uint64
	Cursor   uint64          // where the next part begins
	Keys     uint64          // first part only: live keys in the requested slots
	Whole    shard.Set       // first part of a full transfer only: the slots that are complete at the source
	To       causal.Coverage // first part only: the source's applied vector for the slots, at the start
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

// minVersionSize is the minimum size of an encoded version, for codec.Reader.Count.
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
	versions := make([]store.Version, 0, n) // Count has checked n; growing by append would allocate five times as much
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
