// Package hidden is the state that the store keeps for itself, in keys that clients cannot see, and the steps that change it.
// Hidden keys are replicated, copied and resharded like all others. SPEC §36 and §37 have the rules.
//
//	receipt.go   the first answer to a write with an id
//	intent.go    what a write of several keys is about to do to one of them
//	decision.go  whether such a write takes place
//	step.go      what one node asks of an owner for all this
//	mask.go      all of this without the values, for recordings
package hidden

import (
	"crypto/sha256"

	"github.com/cespare/xxhash/v2"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// ID is the hash of a key and the id of a write. The zero value is that of a write without id.
type ID [12]byte

// IDOf is the ID of a write whose first key is key.
func IDOf(key, id string) (hash ID) {
	sum := sha256.Sum256(append(codec.AppendString(make([]byte, 0, 128), key), id...))
	copy(hash[:], sum[:])
	return hash
}

// PrintOf is a fingerprint of changes. It tells a repetition from another write under the same id.
func PrintOf(changes []wire.Change) uint32 {
	var buf []byte
	for i := range changes {
		buf = wire.AppendChangeOfKey(buf, &changes[i])
	}
	return uint32(xxhash.Sum64(buf))
}

// MaxShown bounds the value that a receipt or a decision keeps of a key on which a change has failed.
const MaxShown = 1 << 10

// Receipt is the first answer to a write of one key.
type Receipt struct {
	ID     ID
	Print  uint32
	Clock  hlc.Time // of the decision
	Effect wire.Effect
	Large  bool // the value that a failed change has met is left out
}

// Wrote tells whether the key was written.
func (r *Receipt) Wrote() bool {
	return r.Effect.Status >= wire.StatusCreated && r.Effect.Status <= wire.StatusDeleted
}

// ReceiptKey is the hidden key of a receipt. It lies in the slot of the key that was written.
func ReceiptKey(slot shard.Slot, id ID) string {
	return shard.Hide(slot, append([]byte{store.KindReceipt}, id[:]...))
}

// AppendReceipt appends the encoding of a receipt. A list of receipts is their encodings, the oldest first.
func AppendReceipt(buf []byte, r *Receipt) []byte {
	var body [48]byte
	rest := codec.AppendUint(codec.AppendUint(body[:0], uint64(r.Print)), uint64(r.Clock))
	rest = codec.AppendBool(wire.AppendEffect(rest, &r.Effect), r.Large)
	return codec.AppendBytes(append(buf, r.ID[:]...), rest)
}

// Next cuts the first receipt off a list. first is empty at the end, and if the list is malformed.
func Next(list []byte) (id ID, first, rest []byte) {
	r := codec.NewReader(list)
	copy(id[:], r.Raw(len(id)))
	if r.Bytes(); r.Err() != nil {
		return ID{}, nil, nil
	}
	end := len(list) - r.Remaining()
	return id, list[:end], list[end:]
}

// ReadReceipt reads the first receipt of a list, which its value aliases.
func ReadReceipt(list []byte) (receipt Receipt) {
	r := codec.NewReader(list)
	copy(receipt.ID[:], r.Raw(len(receipt.ID)))
	r = codec.NewReader(r.Bytes())
	receipt.Print, receipt.Clock = uint32(r.Uint()), hlc.Time(r.Uint())
	receipt.Effect, receipt.Large = wire.ReadEffect(&r), r.Bool()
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
