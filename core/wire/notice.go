package wire

import (
	"math"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
)

// Notice is what a node says of itself now and then, beside its heartbeats.
type Notice struct {
	Wall     uint64 // the wall clock of the sender, in milliseconds since the Unix epoch
	Stamp    Stamp  // what time it is for the sender
	Sent     Stamp  // when it was sent, by the clock of the receiver; zero: not known
	Asked    bool   // the receiver is to say the same of itself
	Stopping bool   // the process of the sender is to end: it takes nothing more
	Parted   bool   // the receiver has said that of itself, and the sender waits for no answer of it
}

func (*Notice) kind() kind { return kindNotice }

func (b *Notice) append(buf []byte) []byte {
	buf = codec.AppendUint(buf, b.Wall)
	buf = codec.AppendUint(buf, uint64(b.Stamp))
	buf = codec.AppendUint(buf, uint64(b.Sent))
	buf = codec.AppendBool(buf, b.Asked)
	buf = codec.AppendBool(buf, b.Stopping)
	return codec.AppendBool(buf, b.Parted)
}

func (b *Notice) read(r *codec.Reader) {
	b.Wall, b.Stamp, b.Sent = r.Uint(), readStamp(r), readStamp(r)
	b.Asked, b.Stopping, b.Parted = r.Bool(), r.Bool(), r.Bool()
	if b.Stamp == 0 {
		r.Fail()
	}
}

// Release tells a member which release the sender runs. Releases before 0.4.0 do not answer.
type Release struct {
	Number release.Number
	Asked  bool // the receiver is to say the same of itself
}

func (*Release) kind() kind { return kindRelease }

func (b *Release) append(buf []byte) []byte {
	return codec.AppendBool(codec.AppendUint(buf, uint64(b.Number)), b.Asked)
}

func (b *Release) read(r *codec.Reader) {
	b.Number, b.Asked = release.Number(r.UintMax(math.MaxUint32)), r.Bool()
}

// Stamp is a time of a node's own, which others give back to it: milliseconds of its monotonic clock, counted from anywhere,
// with the highest bit set. The zero value is no time.
type Stamp uint32

// stampMark tells a stamp from no time.
const stampMark = 1 << 31

// StampAt makes a stamp of milliseconds.
func StampAt(millis uint64) Stamp { return Stamp(millis) | stampMark }

// Since is how many milliseconds lie between another stamp and this one; negative if the other one is later. Stamps come again
// after 24 days.
func (s Stamp) Since(other Stamp) int64 { return int64(int32((s-other)<<1) >> 1) }

// readStamp reads a stamp, or zero.
func readStamp(r *codec.Reader) Stamp {
	s := Stamp(r.UintMax(math.MaxUint32))
	if s != 0 && s < stampMark {
		r.Fail()
	}
	return s
}
