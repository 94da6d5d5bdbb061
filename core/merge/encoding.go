package merge

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// Append appends the encoding of s. Writes comes first, so that it can be decoded without the rest.
//
// The timestamps of the marks come last, and are omitted if all are zero, which gives the encoding of release 0.4.0.
// Each is stored as the change in Time-Seq from the previous mark. That takes one byte in a run of decided insertions,
// or of insertions by one update.
func Append(buf []byte, s *State) []byte {
	buf = causal.AppendVector(buf, s.Writes)
	buf = codec.AppendUint(codec.AppendUint(buf, uint64(s.Floor.Clock)), s.Floor.Joint)
	buf = codec.AppendUint(codec.AppendUint(buf, uint64(s.Floor.Replica)), uint64(s.Since))
	buf = codec.AppendInt(append(codec.AppendBool(buf, s.OnValue), byte(s.Founded)), s.Base)
	buf = codec.AppendInt(buf, s.Absorbed)
	buf = codec.AppendUint(buf, uint64(len(s.Shares)))
	for _, share := range s.Shares {
		buf = codec.AppendInt(append(appendMark(buf, share.Mark), byte(share.Kind)), share.Amount)
	}
	// The capacity is a hint: most elements have one mark, whose number takes at most one varint.
	buf = slices.Grow(buf, s.textSize()+len(s.Elements)*(binary.MaxVarintLen64+2))
	buf = codec.AppendUint(buf, uint64(len(s.Elements)))
	for _, e := range s.Elements {
		buf = codec.AppendUint(codec.AppendBytes(buf, e.Text), uint64(len(e.Marks)))
		for _, m := range e.Marks {
			buf = appendMark(buf, m)
		}
	}
	if s.hasTimes() {
		var previous uint64
		for m := range s.updates {
			offset := uint64(m.Time) - m.Seq
			buf, previous = codec.AppendInt(buf, int64(offset-previous)), offset
		}
	}
	return buf
}

// updates yields the shares' marks and then the elements' marks, except for the marks of the base write.
func (s *State) updates(yield func(*Mark) bool) {
	for i := range s.Shares {
		if !yield(&s.Shares[i].Mark) {
			return
		}
	}
	for _, e := range s.Elements {
		for i := range e.Marks {
			if e.Marks[i].Seq != 0 && !yield(&e.Marks[i]) {
				return
			}
		}
	}
}

// hasTimes reports whether s includes an insertion with a timestamp.
func (s *State) hasTimes() bool {
	return slices.ContainsFunc(s.Shares, func(share Share) bool { return share.Time != 0 })
}

func appendMark(buf []byte, m Mark) []byte {
	return codec.AppendUint(codec.AppendUint(buf, uint64(m.Author)), m.Seq)
}

// Read decodes the output of Append, which must be the rest of the input. The texts of the elements alias the input.
func Read(r *codec.Reader) State {
	s := State{Writes: causal.ReadVector(r, nil)}
	s.Floor = Rank{Clock: hlc.Time(r.Uint()), Joint: r.Uint(), Replica: readReplica(r)}
	s.Since, s.OnValue, s.Founded, s.Base, s.Absorbed = hlc.Time(r.Uint()), r.Bool(), readKind(r), r.Int(), r.Int()
	for n := r.Count(4); n > 0; n-- {
		s.Shares = append(s.Shares, Share{Mark: readMark(r), Kind: readKind(r), Amount: r.Int()})
	}
	n := r.Count(2)
	marks := make([]Mark, 0, n) // one allocation for all, as most elements have one mark
	for s.Elements = slices.Grow(s.Elements, n); n > 0; n-- {
		text, begin := r.Bytes(), len(marks)
		for m := r.Count(2); m > 0; m-- {
			marks = append(marks, readMark(r))
		}
		s.Elements = append(s.Elements, Element{Text: text, Marks: marks[begin:len(marks):len(marks)]})
	}
	if r.Err() == nil && r.Remaining() > 0 {
		var offset uint64
		for m := range s.updates {
			offset += uint64(r.Int())
			m.Time = hlc.Time(offset + m.Seq)
		}
		if !s.hasTimes() {
			r.Fail()
		}
	}
	return s
}

func readReplica(r *codec.Reader) causal.ReplicaID {
	return causal.ReplicaID(r.UintMax(math.MaxUint32))
}

func readKind(r *codec.Reader) Kind { return Kind(r.UintMax(uint64(Set))) }

func readMark(r *codec.Reader) Mark { return Mark{Author: readReplica(r), Seq: r.Uint()} }
