package wire

import (
	"math"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
)

// Notice is the message in which a node reports its clocks, or announces that it is shutting down (SPEC §17, §26).
type Notice struct {
	Wall     uint64 // the wall clock of the sender, in milliseconds since the Unix epoch
	Stamp    Stamp  // the sender's monotonic clock
	Sent     Stamp  // the sender's estimate of the receiver's clock at the time of sending; zero if unknown
	Asked    bool   // requests a notice in return
	Stopping bool   // the sender is shutting down and accepts no new requests
	Parted   bool   // the sender knows that the receiver is stopping, and awaits no reply from it
	Serial   Serial
	SeenBoot uint64 // the highest boot number that the sender has seen from the receiver; sent only with a Serial

	// SeenForward is the highest counter of the receiver's forwarded writes that the sender has accepted, or zero. It is
	// sent only with a Serial.
	SeenForward uint64
}

func (b *Notice) kind() kind {
	switch {
	case b.Serial.Boot == 0:
		return kindNotice
	case b.SeenForward == 0:
		return kindNumberedNotice
	default:
		return kindCounterNotice
	}
}

func (b *Notice) append(buf []byte) []byte {
	if b.Serial.Boot != 0 {
		buf = codec.AppendUint(appendSerial(buf, b.Serial), b.SeenBoot)
		if b.SeenForward != 0 {
			buf = codec.AppendUint(buf, b.SeenForward)
		}
	}
	buf = codec.AppendUint(buf, b.Wall)
	buf = codec.AppendUint(buf, uint64(b.Stamp))
	buf = codec.AppendUint(buf, uint64(b.Sent))
	buf = codec.AppendBool(buf, b.Asked)
	buf = codec.AppendBool(buf, b.Stopping)
	return codec.AppendBool(buf, b.Parted)
}

func (b *Notice) read(r *codec.Reader) {
	if b.Serial == numbered() {
		b.Serial, b.SeenBoot = readSerial(r), r.Uint()
	}
	if b.SeenForward != 0 { // marked by newBody
		if b.SeenForward = r.Uint(); b.SeenForward == 0 {
			r.Fail()
		}
	}
	b.Wall, b.Stamp, b.Sent = r.Uint(), readStamp(r), readStamp(r)
	b.Asked, b.Stopping, b.Parted = r.Bool(), r.Bool(), r.Bool()
	if b.Stamp == 0 {
		r.Fail()
	}
}

// Release reports which release the sender runs.
type Release struct {
	Number release.Number
	Asked  bool // requests a Release in return
}

func (*Release) kind() kind { return kindRelease }

func (b *Release) append(buf []byte) []byte {
	return codec.AppendBool(codec.AppendUint(buf, uint64(b.Number)), b.Asked)
}

func (b *Release) read(r *codec.Reader) {
	b.Number, b.Asked = release.Number(r.UintMax(math.MaxUint32)), r.Bool()
}

// Stamp is a reading of a node's monotonic clock, which peers echo back to it. It counts milliseconds from an
// arbitrary origin, and has the highest bit set. The zero value means no time.
type Stamp uint32

// stampMark is the bit that is set in every valid Stamp, so that a clock reading is never the zero value.
const stampMark = 1 << 31

// StampAt returns the stamp for a clock reading in milliseconds.
func StampAt(millis uint64) Stamp { return Stamp(millis) | stampMark }

// Since returns s minus other, in milliseconds. Stamps wrap around after 24 days.
func (s Stamp) Since(other Stamp) int64 { return int64(int32((s-other)<<1) >> 1) }

// readStamp decodes a Stamp, which may be the zero value.
func readStamp(r *codec.Reader) Stamp {
	s := Stamp(r.UintMax(math.MaxUint32))
	if s != 0 && s < stampMark {
		r.Fail()
	}
	return s
}
