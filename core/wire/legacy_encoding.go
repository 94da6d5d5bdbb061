package wire

import (
	"bytes"
	"cmp"
	"math"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Releases before 0.4.0 know only the original Pull, Forward and Reply, so every later message and field was embedded
// in one of these three. This release only decodes that legacy encoding. Release 0.4.0 uses it on a new connection,
// until it learns the peer's release, and recordings of earlier releases contain it.
//
//	message or field         is sent as
//	durability report        a key count of the key "holdings"
//	leader lease             a key count of the key "mandate"
//	listing                  a key count with a value
//	notice                   the reply to forward 2^64-1
//	release                  the reply to forward 2^64-2
//	time to live, condition  other operations, with more fields
//	stamp of a write         the shard
//	expiry in a reply        the count
//	vector in a reply        the reason
//	watermark in a pull      the boot
const (
	kindLegacyPull    kind = 6
	kindLegacyForward kind = 8
	kindLegacyReply   kind = 9

	opExpiring    = OpList + 1
	opConditional = OpList + 2

	durabilityReportKey = "holdings"
	leaderLeaseKey      = "mandate"
	noticeCounter       = math.MaxUint64
	releaseCounter      = math.MaxUint64 - 1
)

// readLegacyBody decodes a Pull, Forward or Reply in the encoding of releases before 0.4.0. If a newer type of message
// is embedded in it, readLegacyBody returns that message instead.
func readLegacyBody(k kind, encoded []byte) (Body, error) {
	r := codec.NewReader(encoded)
	switch k {
	case kindLegacyPull:
		pull := readLegacyPull(&r)
		return pull, r.Close()
	case kindLegacyForward:
		f := readLegacyForward(&r)
		switch err := r.Close(); {
		case err == nil && f.Op == OpList && f.Key == durabilityReportKey:
			return readBody(&r, kindDurabilityReport, f.Value)
		case err == nil && f.Op == OpList && f.Key == leaderLeaseKey:
			return readBody(&r, kindLeaderLease, f.Value)
		default:
			return f, err
		}
	default:
		reply := readLegacyReply(&r)
		switch err := r.Close(); {
		case err == nil && reply.Counter == noticeCounter:
			return readBody(&r, kindNotice, reply.Value)
		case err == nil && reply.Counter == releaseCounter:
			return readBody(&r, kindRelease, reply.Value)
		case reply.Counter == 0:
			return &NotUnderstood{reply: reply}, err
		default:
			return reply, err
		}
	}
}

// NotUnderstood is the reply to a DurabilityReport or a LeaderLease from a release that does not know them. It
// occurs only in recordings, and nodes ignore it.
type NotUnderstood struct{ reply *Reply }

func (*NotUnderstood) kind() kind { return kindLegacyReply }

func (b *NotUnderstood) append(buf []byte) []byte {
	return cmp.Or(b.reply, &Reply{Status: StatusMoved}).appendOriginalFields(buf)
}

func (b *NotUnderstood) read(r *codec.Reader) { b.reply = readLegacyReply(r) }

func readLegacyPull(r *codec.Reader) *Pull {
	b := new(Pull)
	if b.readOriginalFields(r); b.Full && b.Cursor == 0 {
		b.Boot, b.Watermark = 0, hlc.Time(b.Boot)
	}
	return b
}

func readLegacyForward(r *codec.Reader) *Forward {
	b := new(Forward)
	if b.readOriginalFields(r); b.Shard >= stampMark {
		b.Shard, b.Sent = 0, Stamp(b.Shard)
	}
	switch b.Op {
	case opExpiring:
		if b.Op, b.TTL = OpPut, uint32(r.UintMax(math.MaxUint32)); b.TTL == 0 {
			r.Fail()
		}
	case opConditional:
		b.Op, b.If, b.Client = Op(r.Byte()), ReadCondition(r), view.IncarnationID(r.Fixed64())
		b.TTL = uint32(r.UintMax(math.MaxUint32))
	default:
	}
	if !b.isValid() || b.Op == OpList {
		r.Fail()
	}
	if b.Op == OpKeyCount && len(b.Value) > 0 {
		b.Op = OpList
	}
	return b
}

// readLegacyReply decodes a Reply in the legacy encoding, where one field holds either a key count or an expiry time.
// The status distinguishes them: only requests without a key end with StatusAnswered.
func readLegacyReply(r *codec.Reader) *Reply {
	b := new(Reply)
	b.readOriginalFields(r)
	b.Value = bytes.Clone(b.Value)
	if b.Status != StatusAnswered {
		b.Expires = hlc.Time(b.Count) // Count keeps the value too, because programs written against 0.3.0 read it there
	} else if b.Reason != "" {
		b.Have = []byte(b.Reason)
		b.Reason = ""
	}
	return b
}
