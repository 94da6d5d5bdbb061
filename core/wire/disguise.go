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
// So every message and field added after 0.1.0 is sent to them disguised as a pull, forward or reply of 0.1.0. This
// file translates in both directions, and no other code knows about the legacy encoding.
//
//	message or field         is sent as                          a release that does not know it
//	holdings, mandate        a key count with that word as key   replies to forward 0: NotUnderstood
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
	kindOldPull    kind = 6
	kindOldForward kind = 8
	kindOldReply   kind = 9

	opExpiring    = OpList + 1
	opConditional = OpList + 2

	holdingsKey    = "holdings"
	mandateKey     = "mandate"
	noticeCounter  = math.MaxUint64
	releaseCounter = math.MaxUint64 - 1
)

// encodingFor returns the encoder of body for a receiver that runs the release to.
func encodingFor(body Body, to release.Number) encoder {
	if to >= release.V040 {
		return body
	}
	switch b := body.(type) {
	case *Pull:
		return (*oldPull)(b)
	case *Forward:
		return (*oldForward)(b)
	case *Reply:
		return (*oldReply)(b)
	case *DurabilityReport:
		return &oldForward{Op: OpKeyCount, Key: holdingsKey, Value: b.append(nil)}
	case *LeaderLease:
		return &oldForward{Op: OpKeyCount, Key: mandateKey, Value: b.append(nil)}
	case *Notice:
		return &oldReply{Counter: noticeCounter, Status: StatusAnswered, Value: b.append(nil)}
	case *Release:
		return &oldReply{Counter: releaseCounter, Status: StatusAnswered, Value: b.append(nil)}
	}
	return body
}

// readLegacy decodes a body of one of the three legacy kinds, and returns the message that it stands for.
func readLegacy(k kind, encoded []byte) (Body, error) {
	r := codec.NewReader(encoded)
	switch k {
	case kindOldPull:
		pull := readOldPull(&r)
		return pull, r.Close()
	case kindOldForward:
		f := readOldForward(&r)
		switch err := r.Close(); {
		case err == nil && f.Op == OpList && f.Key == holdingsKey:
			return unwrap(kindDurabilityReport, f.Value, encoded)
		case err == nil && f.Op == OpList && f.Key == mandateKey:
			return unwrap(kindLeaderLease, f.Value, encoded)
		default:
			return f, err
		}
	default:
		reply := readOldReply(&r)
		switch err := r.Close(); {
		case err == nil && reply.Counter == noticeCounter:
			return unwrap(kindNotice, reply.Value, encoded)
		case err == nil && reply.Counter == releaseCounter:
			return unwrap(kindRelease, reply.Value, encoded)
		case reply.Counter == 0:
			return &NotUnderstood{reply: reply}, err
		default:
			return reply, err
		}
	}
}

// unwrap decodes the body that is embedded in the value of a legacy message. To keep the encoding canonical, it
// rejects the message if any other field is set.
func unwrap(k kind, value, encoded []byte) (Body, error) {
	body, err := readBody(new(codec.Reader), k, value)
	if err == nil && !bytes.Equal(encodingFor(body, 0).append(nil), encoded) {
		err = codec.ErrMalformed
	}
	return body, err
}

// NotUnderstood is the reply to a DurabilityReport or a LeaderLease from a release that does not know them. This
// release never sends it.
type NotUnderstood struct{ reply *Reply }

func (*NotUnderstood) kind() kind { return kindOldReply }

func (b *NotUnderstood) append(buf []byte) []byte {
	return (*oldReply)(cmp.Or(b.reply, &Reply{Status: StatusMoved})).append(buf)
}

func (b *NotUnderstood) read(r *codec.Reader) { b.reply = readOldReply(r) }

type oldPull Pull

func (*oldPull) kind() kind { return kindOldPull }

func (b *oldPull) append(buf []byte) []byte {
	old := Pull(*b)
	if b.Full && b.Cursor == 0 {
		old.Boot = uint64(b.Watermark)
	}
	return old.appendCommon(buf)
}

func readOldPull(r *codec.Reader) *Pull {
	b := new(Pull)
	if b.readCommon(r); b.Full && b.Cursor == 0 {
		b.Boot, b.Watermark = 0, hlc.Time(b.Boot)
	}
	return b
}

type oldForward Forward

func (*oldForward) kind() kind { return kindOldForward }

func (b *oldForward) append(buf []byte) []byte {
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
	buf = old.appendRequest(buf)
	if b.If.Asked {
		buf = codec.AppendFixed64(AppendCondition(append(buf, byte(b.Op)), &b.If), uint64(b.Client))
	}
	if b.If.Asked || b.TTL != 0 {
		buf = codec.AppendUint(buf, uint64(b.TTL))
	}
	return buf
}

func readOldForward(r *codec.Reader) *Forward {
	b := new(Forward)
	if b.readRequest(r); b.Shard >= stampMark {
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

type oldReply Reply

func (*oldReply) kind() kind { return kindOldReply }

func (b *oldReply) append(buf []byte) []byte {
	old := Reply(*b)
	old.Count = cmp.Or(b.Count, uint64(b.Expires))
	if b.Status == StatusAnswered {
		old.Reason = string(b.Have)
	}
	return old.appendResult(buf)
}

// readOldReply uses the status to distinguish a count from an expiry: requests on a key never end with
// StatusAnswered.
func readOldReply(r *codec.Reader) *Reply {
	b := new(Reply)
	if b.readResult(r); b.Status != StatusAnswered {
		b.Expires = hlc.Time(b.Count) // Count keeps it, for programs that were written against 0.3.0
	} else if b.Reason != "" {
		b.Reason, b.Have = "", []byte(b.Reason)
	}
	return b
}

// IsLater reports whether the listing uses features that 0.2.0 does not understand.
//
// Deprecated: the machine learns that from the reply.
func (l *Listing) IsLater() bool { return len(l.Keys) > 0 || l.Since != nil }
