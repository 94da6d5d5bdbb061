package store

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/merge"
)

// Notes are what a version may carry beside its value. Most versions have none.
type Notes struct {
	// Joint names the write of several keys that the version is a part of. Of two such writes with one time, the same wins on all keys.
	Joint    uint64
	Receipts []byte // of the decided writes that led to the version, and are kept nowhere else yet: see package hidden
	State    []byte // a merge.State; nil: the version is plain
}

// Encode makes the bytes of Version.Notes.
func (n Notes) Encode() []byte {
	if n.Joint == 0 && len(n.Receipts) == 0 && len(n.State) == 0 {
		return nil
	}
	buf := make([]byte, 0, 16+len(n.Receipts)+len(n.State))
	return append(codec.AppendBytes(codec.AppendUint(buf, n.Joint), n.Receipts), n.State...)
}

// Noted reads the notes of a version, which the result aliases.
func (v *Version) Noted() (n Notes) {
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

// Merges tells whether the version is that of a counter or a set.
func (v *Version) Merges() bool { return len(v.Notes) > 0 && v.Noted().State != nil }

// State reads the state of a version that merges.
func (v *Version) State() merge.State {
	r := codec.NewReader(v.Noted().State)
	return merge.Read(&r)
}

// SetState makes the version that of a counter or a set. A state without a value makes it a tombstone.
func (v *Version) SetState(s *merge.State, receipts []byte) {
	v.Value, v.TTL = s.Value(), 0
	v.Deleted, v.Notes = v.Value == nil, Notes{Receipts: receipts, State: merge.Append(nil, s)}.Encode()
}

// Rank is the place of a plain version among the writes of its key.
func (v *Version) Rank() merge.Rank {
	if joint := v.Noted().Joint; joint != 0 {
		return merge.Rank{Clock: v.Clock(), Joint: joint}
	}
	return merge.Rank{Clock: v.Clock(), Replica: v.Dot.Replica}
}

// Writes names the writes that the version stands for: several, if it merges. They are appended to into, which is empty.
func (v *Version) Writes(into causal.Vector) causal.Vector {
	if !v.Merges() {
		return append(into, v.Dot)
	}
	r := codec.NewReader(v.Noted().State)
	return causal.ReadVector(&r, nil).Raise(v.Dot)
}

// HasWrite tells whether the version stands for a write of which something holds.
func (v *Version) HasWrite(holds func(causal.Dot) bool) bool {
	if len(v.Notes) == 0 {
		return holds(v.Dot)
	}
	return slices.ContainsFunc(v.Writes(nil), holds)
}

// Join is what a key has once two versions have come, in either order: one of them, or a new one of two that merge.
// Of two that are the same it is here.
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

// asState is the state of a version. That of a plain one has nothing but its floor.
func (v *Version) asState() merge.State {
	if v.Merges() {
		return v.State()
	}
	return merge.State{Floor: v.Rank(), OnValue: !v.Deleted && v.TTL == 0} // what has expired here may not have elsewhere
}

func joinStates(here, v *Version, a, b merge.State) *Version {
	joined := &Version{Key: v.Key, Dot: here.Dot}
	if cmp.Or(cmp.Compare(v.Clock(), here.Clock()), cmp.Compare(v.Dot.Replica, here.Dot.Replica), cmp.Compare(v.Dot.Seq, here.Dot.Seq)) > 0 {
		joined.Dot = v.Dot
	}
	context := here.Context.Unpack()
	v.Context.MergeInto(&context)
	joined.Context = causal.Pack(context)
	receipts, others := here.Noted().Receipts, v.Noted().Receipts // they live and die with the share of the leaseholders
	if cmp.Or(cmp.Compare(b.DecidedAt(), a.DecidedAt()), bytes.Compare(others, receipts)) > 0 {
		receipts = others
	}
	a.Writes, b.Writes = a.Writes.Raise(here.Dot), b.Writes.Raise(v.Dot)
	s := merge.Join(&a, &b)
	joined.SetState(&s, receipts)
	return joined
}

// checkNotes fails a reader whose version has notes that nobody wrote.
func checkNotes(v *Version, r *codec.Reader) {
	n := v.Noted()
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
