package store

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/merge"
)

// Metadata is the version metadata that may accompany a value. Most versions have none.
type Metadata struct {
	// Joint identifies the transaction that wrote the version. Of two transactions with the same timestamp, the same
	// one wins on all keys.
	Joint    uint64
	Receipts []byte // idempotency records of earlier decided writes that have no system key yet; see package hidden
	State    []byte // an encoded merge.State; nil for a plain version
}

// Encode returns the encoding of n for Version.Notes.
func (n Metadata) Encode() []byte {
	if n.Joint == 0 && len(n.Receipts) == 0 && len(n.State) == 0 {
		return nil
	}
	buf := make([]byte, 0, 16+len(n.Receipts)+len(n.State))
	return append(codec.AppendBytes(codec.AppendUint(buf, n.Joint), n.Receipts), n.State...)
}

// Metadata decodes the version's metadata. The result aliases v.Notes.
func (v *Version) Metadata() (n Metadata) {
	if len(v.Notes) == 0 {
		return n
	}
	r := codec.NewReader(v.Notes)
	n.Joint, n.Receipts = r.Uint(), r.Bytes()
	if r.Err() == nil && r.Remaining() > 0 {
		n.State = r.Raw(r.Remaining())
	}
	return n
}

// Merges reports whether v is a counter or a set.
func (v *Version) Merges() bool { return len(v.Notes) > 0 && v.Metadata().State != nil }

// State decodes the state of a counter or set.
func (v *Version) State() merge.State {
	r := codec.NewReader(v.Metadata().State)
	return merge.Read(&r)
}

// SetState makes v a counter or set with the state s. A state without a value makes it a tombstone.
func (v *Version) SetState(s *merge.State, receipts []byte) {
	v.Value, v.TTL = s.Value(), 0
	v.Deleted, v.Notes = v.Value == nil, Metadata{Receipts: receipts, State: merge.Append(nil, s)}.Encode()
}

// Rank returns the position of a plain version in the order of its key's writes.
func (v *Version) Rank() merge.Rank {
	if joint := v.Metadata().Joint; joint != 0 {
		return merge.Rank{Clock: v.Clock(), Joint: joint}
	}
	return merge.Rank{Clock: v.Clock(), Replica: v.Dot.Replica}
}

// Writes returns the dots of the writes that v includes; a counter or set can include several. It may reuse into,
// which must be empty.
func (v *Version) Writes(into causal.Vector) causal.Vector {
	if !v.Merges() {
		return append(into, v.Dot)
	}
	r := codec.NewReader(v.Metadata().State)
	return causal.ReadVector(&r, nil).Raise(v.Dot)
}

// HasWrite reports whether holds is true for any write that v includes.
func (v *Version) HasWrite(holds func(causal.Dot) bool) bool {
	if len(v.Notes) == 0 {
		return holds(v.Dot)
	}
	return slices.ContainsFunc(v.Writes(nil), holds)
}

// Join returns the version of a key after both arguments have arrived, in either order. That is one of the two, or a
// new version if their states merge. For equal versions it returns here.
func Join(here, v *Version) *Version {
	mine, theirs := here.Merges(), v.Merges()
	if !mine && !theirs {
		if v.Compare(here) <= 0 {
			return here
		}
		return v
	}
	a, b := here.asState(), v.asState()
	switch {
	case !theirs && a.Outlives(b.Floor, !b.OnValue):
		return here
	case !mine && b.Outlives(a.Floor, !a.OnValue):
		return v
	case merge.Meet(&a, &b):
		return joinStates(here, v, a, b)
	case a.Floor.Compare(b.Floor) > 0:
		return here
	default:
		return v
	}
}

// asState returns the state of v. For a plain version, only the floor is set.
func (v *Version) asState() merge.State {
	if v.Merges() {
		return v.State()
	}
	return merge.State{Floor: v.Rank(), OnValue: !v.Deleted && v.TTL == 0} // a value with a TTL may have expired at some replicas but not at others
}

func joinStates(here, v *Version, a, b merge.State) *Version {
	joined := &Version{Key: v.Key, Dot: here.Dot}
	if cmp.Or(cmp.Compare(v.Clock(), here.Clock()), cmp.Compare(v.Dot.Replica, here.Dot.Replica), cmp.Compare(v.Dot.Seq, here.Dot.Seq)) > 0 {
		joined.Dot = v.Dot
	}
	context := here.Context.Unpack()
	v.Context.MergeInto(&context)
	joined.Context = causal.Pack(context)
	receipts, others := here.Metadata().Receipts, v.Metadata().Receipts // keep the records of the winning decided share
	if cmp.Or(cmp.Compare(b.DecidedAt(), a.DecidedAt()), bytes.Compare(others, receipts)) > 0 {
		receipts = others
	}
	a.Writes, b.Writes = a.Writes.Raise(here.Dot), b.Writes.Raise(v.Dot)
	s := merge.Join(&a, &b)
	joined.SetState(&s, receipts)
	return joined
}

// checkNotes fails r if the metadata of v is not a canonical encoding.
func checkNotes(v *Version, r *codec.Reader) {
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
