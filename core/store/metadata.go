package store

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/merge"
)

// Metadata is the extra information that a version carries if it was written by a transaction, is guarded, or is a
// counter, a set or an idempotency record. Most versions have none.
type Metadata struct {
	// Joint is the id of the transaction that wrote the version. It breaks the tie between two transactions with the
	// same timestamp, so that the same one wins on all keys. In an import from a backup, it is a hash of the value, so
	// that all copies of the import have the same rank.
	Joint    uint64
	Receipts []byte // idempotency records of earlier writes, until they get their own system keys; see package hidden
	State    []byte // an encoded merge.State; nil for a plain version
	// Expires is an expiry time that commands pass on from version to version, as for a counter or set with a time to
	// live. Such a version has a State only if it is a set that has been merged with concurrent insertions.
	//
	// A time that ends a millisecond belongs to an ordinary value instead, whose timestamp was too far from the present
	// for its TTL to count from there.
	Expires hlc.Time
	// Account is the client of an idempotency record or an unfinished decision. These have neither State nor Expires.
	Account Account
	// Guarded marks a value that only commands may replace. A version with a State needs no mark; see IsGuarded.
	Guarded bool
}

// accountBytes is the size of an encoded Metadata.Account. It takes the place of State too.
const accountBytes = 4

// expiresBytes is the size of an encoded Metadata.Expires. It takes the place of State, which is always longer.
const expiresBytes = 8

// guardedMark is the encoding of Metadata.Guarded. It ends the metadata, which is then still too short for a State.
const guardedMark = 1

// expiresAndState precedes Metadata.Expires if a State follows. It is an overlong varint, with which no State begins.
const expiresAndState = "\x80\x00"

// Encode returns the encoding of n for Version.Notes.
func (n Metadata) Encode() []byte {
	if n.Joint == 0 && len(n.Receipts) == 0 && len(n.State) == 0 && n.Expires == 0 && n.Account == 0 && !n.Guarded {
		return nil
	}
	buf := make([]byte, 0, 16+len(n.Receipts)+len(n.State))
	buf = codec.AppendBytes(codec.AppendUint(buf, n.Joint), n.Receipts)
	if n.Account != 0 {
		return binary.LittleEndian.AppendUint32(buf, uint32(n.Account))
	}
	if n.Expires != 0 {
		if len(n.State) > 0 {
			buf = append(buf, expiresAndState...)
		}
		buf = codec.AppendFixed64(buf, uint64(n.Expires))
	}
	if n.Guarded && len(n.State) == 0 {
		return append(buf, guardedMark)
	}
	return append(buf, n.State...)
}

// Metadata decodes the version's metadata. The result aliases v.Notes.
func (v *Version) Metadata() (n Metadata) {
	if len(v.Notes) == 0 {
		return n
	}
	r := codec.NewReader(v.Notes)
	n.Joint = r.Uint()
	n.Receipts = r.Bytes()
	switch {
	case r.Err() != nil:
	case r.Remaining() == accountBytes:
		n.Account = Account(binary.LittleEndian.Uint32(r.Raw(accountBytes)))
	case r.Remaining() == 1:
		n.Guarded = true
	case r.Remaining() == expiresBytes, r.Remaining() == expiresBytes+1:
		n.Expires = hlc.Time(r.Fixed64())
		n.Guarded = r.Remaining() > 0
	case r.Remaining() > 0:
		n.State = r.Raw(r.Remaining())
		if rest, both := bytes.CutPrefix(n.State, []byte(expiresAndState)); both && len(rest) > expiresBytes {
			r = codec.NewReader(rest)
			n.Expires = hlc.Time(r.Fixed64())
			n.State = rest[expiresBytes:]
		}
	}
	return n
}

// IsCounterOrSet reports whether v is a counter or a set that has a state, and so merges with concurrent updates.
func (v *Version) IsCounterOrSet() bool { return len(v.Notes) > 0 && v.Metadata().State != nil }

// IsGuarded reports whether v is a value that only commands may replace, unless it has expired (SPEC §22). A counter or
// set is guarded once a command has updated it. So is a value whose expiry time a command has set or kept, which has no
// mark if it is from before release.Guards.
func (v *Version) IsGuarded() bool {
	if len(v.Notes) == 0 || v.Deleted {
		return false
	}
	n := v.Metadata()
	if n.State != nil {
		state := v.State()
		return state.DecidedAt() != 0
	}
	return n.Guarded || n.Expires != 0 && !n.Expires.EndsMillisecond()
}

// Guard makes the value v guarded.
func (v *Version) Guard() {
	n := v.Metadata()
	n.Guarded = true
	v.Notes = n.Encode()
}

// State decodes the state of a counter or set.
func (v *Version) State() merge.State {
	r := codec.NewReader(v.Metadata().State)
	return merge.Read(&r)
}

// SetState makes v a counter or set with the state s. If s represents a deleted key, v becomes a tombstone.
func (v *Version) SetState(s *merge.State, receipts []byte) {
	v.Value, v.TTL = s.Value(), 0
	v.Deleted, v.Notes = v.Value == nil, Metadata{Receipts: receipts, State: merge.Append(nil, s)}.Encode()
}

// Rank returns the sort key of v for last-writer-wins ordering. v must not be a live counter or set.
func (v *Version) Rank() merge.Rank {
	if joint := v.Metadata().Joint; joint != 0 {
		return merge.Rank{Clock: v.Clock(), Joint: joint}
	}
	return merge.Rank{Clock: v.Clock(), Replica: v.Dot.Replica}
}

// Writes returns the dots of the writes that v includes; a counter or set can include several. It may reuse into,
// which must be empty.
func (v *Version) Writes(into causal.Vector) causal.Vector {
	if !v.IsCounterOrSet() {
		return append(into, v.Dot)
	}
	r := codec.NewReader(v.Metadata().State)
	return causal.ReadVector(&r, nil).Raise(v.Dot)
}

// HasWrite reports whether matches returns true for any write that v includes.
func (v *Version) HasWrite(matches func(causal.Dot) bool) bool {
	if len(v.Notes) == 0 {
		return matches(v.Dot)
	}
	return slices.ContainsFunc(v.Writes(nil), matches)
}

// validateMetadata marks r as failed if the metadata of v is not a canonical encoding.
func validateMetadata(v *Version, r *codec.Reader) {
	n := v.Metadata()
	if !bytes.Equal(n.Encode(), v.Notes) {
		r.Fail()
	}
	if n.State != nil {
		state := codec.NewReader(n.State)
		if merge.Read(&state); state.Close() != nil {
			r.Fail()
		}
	}
}
