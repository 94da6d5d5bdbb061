// Package hidden defines the system keys, which clients cannot see, and the internal operations (steps) on them. They
// implement idempotent writes and transactions. System keys are replicated, transferred and resharded like all other
// keys. SPEC §23 and §24 have the rules.
//
// # Reading order
//
//	receipt.go      idempotency records: the first response to a write with an idempotency key
//	fingerprint.go  the hashes that identify such a write and its changes
//	sender.go       the names under which a client's secret has written
//	stream.go       idempotency streams, which keep only the record of their latest call
//	intent.go       a transaction's provisional write to one key
//	decision.go     the record of whether a transaction commits
//	step.go         the requests that a coordinating node sends to owners
//	read.go         the query and the result of a read with a quorum
//	backup.go       the idempotency records that a backup holds
//	mask.go         redacting values from all of these, for recordings
package hidden

import (
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// MaxShown is the largest current value that a receipt or a decision stores for a failed change.
const MaxShown = 1 << 10

// Receipt is an idempotency record: the first response to a write of one key.
type Receipt struct {
	ID     ID
	Print  uint32
	Digest Digest
	Clock  hlc.Time // of the decision
	Effect wire.Effect
	Large  bool // Effect omits the current value, which exceeded MaxShown, or the holder of an acquired lease
}

// Wrote reports whether the key was written.
func (r *Receipt) Wrote() bool {
	return r.Effect.Status >= wire.StatusCreated && r.Effect.Status <= wire.StatusDeleted
}

// ReceiptKey returns the system key of a receipt. It is in the same slot as the written key.
func ReceiptKey(slot shard.Slot, id ID) string {
	return shard.SystemKey(slot, append([]byte{store.KindReceipt}, id[:]...))
}

// AppendReceipt appends the encoding of a receipt. A list of receipts is the concatenation of their encodings, oldest
// first.
func AppendReceipt(buf []byte, r *Receipt) []byte {
	var body [64]byte
	return codec.AppendBytes(append(buf, r.ID[:]...), appendReceiptBody(body[:0], r))
}

// appendReceiptBody appends all fields of r except its ID.
func appendReceiptBody(buf []byte, r *Receipt) []byte {
	buf = codec.AppendUint(appendFingerprint(buf, r.Print, r.Digest, false), uint64(r.Clock))
	buf = codec.AppendBool(wire.AppendEffect(buf, &r.Effect), r.Large)
	if r.Effect.Revision != 0 {
		buf = codec.AppendUint(buf, uint64(r.Effect.Revision))
	}
	return buf
}

// readBody decodes the output of appendReceiptBody.
func (r *Receipt) readBody(body []byte) {
	in := codec.NewReader(body)
	r.Print, r.Digest, _ = readFingerprint(&in)
	r.Clock = hlc.Time(in.Uint())
	r.Effect = wire.ReadEffect(&in)
	r.Large = in.Bool()
	if in.Remaining() > 0 {
		r.Effect.Revision = hlc.Time(in.Uint())
	}
}

// Next splits a list of receipts into the first one and the rest. first is empty if the list is empty or malformed.
func Next(list []byte) (id ID, first, rest []byte) {
	r := codec.NewReader(list)
	copy(id[:], r.Raw(len(id)))
	if r.Bytes(); r.Err() != nil {
		return ID{}, nil, nil
	}
	end := len(list) - r.Remaining()
	return id, list[:end], list[end:]
}

// ReadReceipt decodes the first receipt of a list. The receipt's value aliases list.
func ReadReceipt(list []byte) (receipt Receipt) {
	r := codec.NewReader(list)
	copy(receipt.ID[:], r.Raw(len(receipt.ID)))
	receipt.readBody(r.Bytes())
	return receipt
}

// Find returns the receipt of an id from a list.
func Find(list []byte, want ID) (Receipt, bool) {
	for id, first, rest := Next(list); len(first) > 0; id, first, rest = Next(rest) {
		if id == want {
			return ReadReceipt(first), true
		}
	}
	return Receipt{}, false
}
