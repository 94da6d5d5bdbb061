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
	return buf
}

func appendMark(buf []byte, m Mark) []byte {
	return codec.AppendUint(codec.AppendUint(buf, uint64(m.Author)), m.Seq)
}

// Read decodes the output of Append. The texts of the elements alias the input.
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
	return s
}

func readReplica(r *codec.Reader) causal.ReplicaID {
	return causal.ReplicaID(r.UintMax(math.MaxUint32))
}

func readKind(r *codec.Reader) Kind { return Kind(r.UintMax(uint64(Set))) }

func readMark(r *codec.Reader) Mark { return Mark{Author: readReplica(r), Seq: r.Uint()} }
