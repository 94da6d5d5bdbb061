package causal

import (
	"bytes"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// Packed is a Context in its canonical binary encoding, which takes at most a third of the memory of the struct.
// Contexts are stored and sent in this form. A Packed may be shared and must never be modified. The zero value is the
// empty context.
type Packed []byte

// Pack returns the packed form of c.
func Pack(c Context) Packed {
	if c.IsZero() {
		return nil
	}
	var buf [128]byte // enough for most contexts, so that the result takes one exact allocation
	return bytes.Clone(AppendContext(buf[:0], c))
}

// readHeader decodes the epoch and the clock, and returns a reader that is positioned at the version vector.
func (p Packed) readHeader() (r codec.Reader, epoch uint64, clock hlc.Time) {
	r = codec.NewReader(p)
	return r, r.Uint(), hlc.Time(r.Uint())
}

// Clock returns the highest hybrid logical clock timestamp that the context has seen.
func (p Packed) Clock() hlc.Time {
	if len(p) == 0 {
		return 0
	}
	_, _, clock := p.readHeader()
	return clock
}

// Epoch returns the configuration epoch of the context.
func (p Packed) Epoch() uint64 {
	if len(p) == 0 {
		return 0
	}
	_, epoch, _ := p.readHeader()
	return epoch
}

// Dots calls yield for each element of the context's version vector, in order of replica id, until yield returns false.
func (p Packed) Dots(yield func(Dot) bool) { p.scan(yield) }

// Reached returns Context.Reached.
func (p Packed) Reached() int64 { return p.scan(func(Dot) bool { return true }) }

// scan is like Dots, and returns Context.Reached unless yield ends it early.
func (p Packed) scan(yield func(Dot) bool) (reached int64) {
	if len(p) == 0 {
		return 0
	}
	r, _, _ := p.readHeader()
	dot := Dot{}
	for n := r.Count(2); n > 0; n-- {
		dot.Replica += ReplicaID(r.Uint())
		dot.Seq = r.Uint()
		if dot.Replica == reachedID {
			return int64(dot.Seq)
		}
		if !yield(dot) {
			break
		}
	}
	return 0
}

// Covers reports whether the context includes the write that dot names.
func (p Packed) Covers(dot Dot) bool {
	for d := range p.Dots {
		if d.Replica == dot.Replica {
			return d.Seq >= dot.Seq
		}
	}
	return dot.Seq == 0
}

// MergeInto sets c to the pointwise maximum of c and p.
func (p Packed) MergeInto(c *Context) {
	if len(p) == 0 {
		return
	}
	_, epoch, clock := p.readHeader()
	c.Epoch = max(c.Epoch, epoch)
	c.Clock = max(c.Clock, clock)
	reached := p.scan(func(dot Dot) bool {
		c.Vector = c.Vector.Raise(dot)
		return true
	})
	c.Reached = max(c.Reached, reached)
}

// Unpack decodes p into a Context.
func (p Packed) Unpack() Context {
	var c Context
	p.MergeInto(&c)
	return c
}

// String formats the context's vector.
func (p Packed) String() string { return p.Unpack().Vector.String() }

// AppendPacked appends the canonical encoding of the context.
func AppendPacked(buf []byte, p Packed) []byte {
	if len(p) == 0 {
		return AppendContext(buf, Context{})
	}
	return append(buf, p...)
}

// ReadPacked decodes the output of AppendPacked or AppendContext; the result shares no memory with the input.
func ReadPacked(r *codec.Reader) Packed { return bytes.Clone(BorrowPacked(r)) }

// BorrowPacked is like ReadPacked, but the result aliases the input.
func BorrowPacked(r *codec.Reader) Packed {
	start := *r
	epoch, clock := r.Uint(), r.Uint()
	n := r.Count(2)
	if epoch == 0 && clock == 0 && n == 0 {
		return nil
	}
	last := ReplicaID(0)
	for ; n > 0; n-- {
		last = readDot(r, last).Replica
	}
	if r.Err() != nil {
		return nil
	}
	return r.BytesReadSince(start)
}
