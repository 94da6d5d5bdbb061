package wire

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// Checksums requests that a sibling compare some slots with the sender's copy (SPEC §8).
type Checksums struct {
	ID        uint64 // chosen by the sender, and echoed in the response
	Slots     shard.Set
	From      uint64         // keys with a lower hash are left out
	Watermark causal.Context // the sender's; tombstones below it are left out
	Suspect   bool           // the sender has just repaired keys, so the receiver should check its own copy too
	Sums      []uint64       // one for each bucket; a key's bucket is its hash modulo their number, which is not zero
}

// MatchingSum matches any bucket. It is never sent: a redacted recording has it in place of each checksum that matched.
const MatchingSum uint64 = 0x6d61746368696e67

func (*Checksums) kind() kind { return kindChecksums }

func (b *Checksums) append(buf []byte) []byte {
	buf = codec.AppendUint(shard.AppendSet(codec.AppendUint(buf, b.ID), &b.Slots), b.From)
	buf = codec.AppendBool(causal.AppendContext(buf, b.Watermark), b.Suspect)
	buf = codec.AppendUint(buf, uint64(len(b.Sums)))
	for _, sum := range b.Sums {
		buf = codec.AppendFixed64(buf, sum)
	}
	return buf
}

func (b *Checksums) read(r *codec.Reader) {
	b.ID, b.Slots, b.From = r.Uint(), shard.ReadSet(r), r.Uint()
	b.Watermark, b.Suspect = causal.ReadContext(r, nil), r.Bool()
	for range r.Count(8) {
		b.Sums = append(b.Sums, r.Fixed64())
	}
	if len(b.Sums) == 0 {
		r.Fail()
	}
}

// Mismatches is the response to Checksums. It has the sender's versions in the buckets whose checksums differ.
type Mismatches struct {
	ID       uint64
	Have     causal.Coverage // the sender's applied vector
	Next     uint64          // the hash from which the versions did not fit, or zero if all did
	MaxSlots uint64          // if not zero, nothing was compared, and the request must be cut to this many slots
	Versions []store.Version
}

func (*Mismatches) kind() kind { return kindMismatches }

func (b *Mismatches) append(buf []byte) []byte {
	buf = causal.AppendCoverage(codec.AppendUint(buf, b.ID), b.Have)
	return appendVersions(codec.AppendUint(codec.AppendUint(buf, b.Next), b.MaxSlots), b.Versions)
}

func (b *Mismatches) read(r *codec.Reader) {
	b.ID, b.Have, b.Next = r.Uint(), causal.ReadCoverage(r), r.Uint()
	b.MaxSlots, b.Versions = r.Uint(), readVersions(r)
}
