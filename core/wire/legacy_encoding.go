package wire

import (
	"bytes"
	"cmp"
	"math"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Releases before 0.4.0 drop everything after a message of an unknown kind, and reject trailing bytes in a known one.
// So every message and field added after 0.1.0 is sent to them inside one of three messages that 0.1.0 knows: Pull,
// Forward or Reply. This file translates in both directions, and no other code knows about the legacy encoding.
//
//	message or field         is sent as                          a release that does not know it
//	durability report        a key count of the key "holdings"   replies to forward 0: NotUnderstood
//	leader lease             a key count of the key "mandate"    replies to forward 0: NotUnderstood
//	listing                  a key count with a value            replies without a part, or "moved"
//	notice                   the reply to forward 2^64-1         drops it
//	release                  the reply to forward 2^64-2         drops it
//	time to live, condition  other operations, with more fields  rejects it, so it is never sent one
//	stamp of a write         the shard                           ignores it
//	expiry in a reply        the count                           ignores it
//	vector in a reply        the reason                          ignores it
//	watermark in a pull      the boot                            ignores it
//
// Recordings of format 1 also use the legacy encoding.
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

// encodingFor returns the form in which body is encoded for a receiver that runs the given release: body itself, or its
// legacy form for releases before 0.4.0.
func encodingFor(body Body, to release.Number) encoder {
	if to >= release.V040 {
		return body
	}
	switch b := body.(type) {
	case *Pull:
		return (*legacyPull)(b)
	case *Forward:
		return (*legacyForward)(b)
	case *Reply:
		return (*legacyReply)(b)
	case *DurabilityReport:
		return &legacyForward{Op: OpKeyCount, Key: durabilityReportKey, Value: b.append(nil)}
	case *LeaderLease:
		return &legacyForward{Op: OpKeyCount, Key: leaderLeaseKey, Value: b.append(nil)}
	case *Notice:
		return &legacyReply{Counter: noticeCounter, Status: StatusAnswered, Value: b.append(nil)}
	case *Release:
		return &legacyReply{Counter: releaseCounter, Status: StatusAnswered, Value: b.append(nil)}
	}
	return body
}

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
			return readEmbeddedBody(kindDurabilityReport, f.Value, encoded)
		case err == nil && f.Op == OpList && f.Key == leaderLeaseKey:
			return readEmbeddedBody(kindLeaderLease, f.Value, encoded)
		default:
			return f, err
		}
	default:
		reply := readLegacyReply(&r)
		switch err := r.Close(); {
		case err == nil && reply.Counter == noticeCounter:
			return readEmbeddedBody(kindNotice, reply.Value, encoded)
		case err == nil && reply.Counter == releaseCounter:
			return readEmbeddedBody(kindRelease, reply.Value, encoded)
		case reply.Counter == 0:
			return &NotUnderstood{reply: reply}, err
		default:
			return reply, err
		}
	}
}

// readEmbeddedBody decodes a newer type of message that was sent inside the value field of a legacy message. To keep
// the encoding canonical, it rejects the legacy message if any other field is set.
func readEmbeddedBody(k kind, value, encoded []byte) (Body, error) {
	body, err := readBody(new(codec.Reader), k, value)
	if err == nil && !bytes.Equal(encodingFor(body, 0).append(nil), encoded) {
		err = codec.ErrMalformed
	}
	return body, err
}

// NotUnderstood is the reply to a DurabilityReport or a LeaderLease from a release that does not know them. This
// release never sends it.
type NotUnderstood struct{ reply *Reply }

func (*NotUnderstood) kind() kind { return kindLegacyReply }

func (b *NotUnderstood) append(buf []byte) []byte {
	return (*legacyReply)(cmp.Or(b.reply, &Reply{Status: StatusMoved})).append(buf)
}

func (b *NotUnderstood) read(r *codec.Reader) { b.reply = readLegacyReply(r) }

// legacyPull is a Pull in the encoding of releases before 0.4.0.
type legacyPull Pull

func (*legacyPull) kind() kind { return kindLegacyPull }

func (b *legacyPull) append(buf []byte) []byte {
	old := Pull(*b)
	if b.Full && b.Cursor == 0 {
		old.Boot = uint64(b.Watermark)
	}
	return old.appendOriginalFields(buf)
}

func readLegacyPull(r *codec.Reader) *Pull {
	b := new(Pull)
	if b.readOriginalFields(r); b.Full && b.Cursor == 0 {
		b.Boot, b.Watermark = 0, hlc.Time(b.Boot)
	}
	return b
}

// legacyForward is a Forward in the encoding of releases before 0.4.0.
type legacyForward Forward

func (*legacyForward) kind() kind { return kindLegacyForward }

func (b *legacyForward) append(buf []byte) []byte {
	old := Forward(*b)
	switch {
	case b.Op == OpList:
		old.Op = OpKeyCount
	case b.If.Asked:
		old.Op = opConditional
	case b.TTL != 0:
		old.Op = opExpiring
	}
	if b.Sent != 0 { // a write's shard follows from its key, so the field is free
		old.Shard = shard.ID(b.Sent)
	}
	buf = old.appendOriginalFields(buf)
	if b.If.Asked {
		buf = codec.AppendFixed64(AppendCondition(append(buf, byte(b.Op)), &b.If), uint64(b.Client))
	}
	if b.If.Asked || b.TTL != 0 {
		buf = codec.AppendUint(buf, uint64(b.TTL))
	}
	return buf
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

// legacyReply is a Reply in the encoding of releases before 0.4.0.
type legacyReply Reply

func (*legacyReply) kind() kind { return kindLegacyReply }

func (b *legacyReply) append(buf []byte) []byte {
	old := Reply(*b)
	old.Count = cmp.Or(b.Count, uint64(b.Expires))
	if b.Status == StatusAnswered {
		old.Reason = string(b.Have)
	}
	return old.appendOriginalFields(buf)
}

// readLegacyReply decodes a Reply in the legacy encoding, where one field holds either a key count or an expiry time.
// The status distinguishes them: only requests without a key end with StatusAnswered.
func readLegacyReply(r *codec.Reader) *Reply {
	b := new(Reply)
	if b.readOriginalFields(r); b.Status != StatusAnswered {
		b.Expires = hlc.Time(b.Count) // Count keeps the value too, because programs written against 0.3.0 read it there
	} else if b.Reason != "" {
		b.Reason, b.Have = "", []byte(b.Reason)
	}
	return b
}

// IsLater reports whether the listing uses features that 0.2.0 does not understand.
//
// Deprecated: nodes detect an older peer from its reply, and no longer need this method.
func (l *Listing) IsLater() bool { return len(l.Keys) > 0 || l.Since != nil }
