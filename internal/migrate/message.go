package migrate

import (
	"errors"
	"math"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Releases before 0.4.0 know only the original Pull, Forward and Reply, so every later message and field was embedded
// in one of these three. Release 0.4.0 also uses that encoding on a new connection, until it learns the peer's release.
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
	kindOriginalPull    = 6
	kindOriginalForward = 8
	kindOriginalReply   = 9

	opExpiring    = wire.OpList + 1
	opConditional = wire.OpList + 2

	durabilityReportKey = "holdings"
	leaderLeaseKey      = "mandate"
	noticeCounter       = math.MaxUint64
	releaseCounter      = math.MaxUint64 - 1
)

// The kinds that release 0.4.0 gave to the embedded messages. Their bodies have the same encoding in both forms.
const (
	kindDurabilityReport = 19
	kindLeaderLease      = 20
	kindNotice           = 21
	kindRelease          = 22
)

// ObsoleteError reports a message that has no equivalent in this release. Its value is the name of the message.
type ObsoleteError string

// The obsolete messages.
const (
	// ErrLeaderLease is a request for the right to decide conditional writes, or its reply. Shard logs replaced the
	// lease in release 0.5.0.
	ErrLeaderLease ObsoleteError = "leader lease"

	// ErrNotUnderstood is the reply of a release that took an embedded message for a key count.
	ErrNotUnderstood ObsoleteError = "not understood"
)

func (e ObsoleteError) Error() string { return "migrate: obsolete message: " + string(e) }

// Message decodes a message of this or any earlier release. The result shares no memory with encoded. The error is an
// ObsoleteError, or one that wire.Decode returns.
func Message(encoded []byte) (*wire.Message, error) {
	m, err := wire.Decode(encoded)
	if !errors.Is(err, wire.ErrUnknownKind) {
		return m, err
	}

	// The kinds below are older than routes and times, so their header has neither.
	kind := encoded[1]
	r := codec.NewReader(encoded[2:])
	start := r
	m = &wire.Message{
		Cluster: token.ClusterID(r.Fixed64()),
		Epoch:   r.Uint(),
		From:    view.IncarnationID(r.Fixed64()),
		To:      view.IncarnationID(r.Fixed64()),
	}
	header := r.BytesReadSince(start)
	switch kind {
	case kindOriginalPull:
		m.Body = readOriginalPull(&r)
	case kindOriginalForward:
		m.Body = readOriginalForward(&r)
	case kindOriginalReply:
		m.Body = readOriginalReply(&r)
	case kindLeaderLease:
		return nil, ErrLeaderLease
	default:
		return nil, err
	}
	if err := r.Close(); err != nil {
		return nil, err
	}

	decodeEmbedded := func(kind byte, body []byte) (*wire.Message, error) {
		return wire.Decode(slices.Concat([]byte{wire.Version, kind}, header, body))
	}
	switch b := m.Body.(type) {
	case *wire.Forward:
		switch {
		case b.Op == wire.OpList && b.Key == durabilityReportKey:
			return decodeEmbedded(kindDurabilityReport, b.Value)
		case b.Op == wire.OpList && b.Key == leaderLeaseKey:
			return nil, ErrLeaderLease
		}
	case *wire.Reply:
		switch b.Counter {
		case noticeCounter:
			return decodeEmbedded(kindNotice, b.Value)
		case releaseCounter:
			return decodeEmbedded(kindRelease, b.Value)
		case 0: // the counter of a key count that embeds a message
			return nil, ErrNotUnderstood
		}
	}
	return wire.Decode(wire.Append(nil, m)) // validates the fields, and copies them out of encoded
}

func readOriginalPull(r *codec.Reader) *wire.Pull {
	b := &wire.Pull{
		Transfer: r.Uint(),
		Full:     r.Bool(),
		Slots:    shard.ReadSet(r),
		Have:     causal.ReadVector(r, nil),
		Boot:     r.Fixed64(),
		Cursor:   r.Uint(),
	}
	if b.Full && b.Cursor == 0 {
		b.Watermark = hlc.Time(b.Boot)
		b.Boot = 0
	}
	return b
}

func readOriginalForward(r *codec.Reader) *wire.Forward {
	b := &wire.Forward{
		Counter: r.Uint(),
		Request: r.Uint(),
		Final:   r.Bool(),
		Op:      wire.Op(r.Byte()),
		Key:     r.String(),
		Value:   r.Bytes(),
		Shard:   shard.ID(r.UintMax(math.MaxUint32)),
		Context: causal.ReadContext(r, nil),
		Time:    hlc.Time(r.Uint()),
	}
	if stamp := wire.Stamp(b.Shard); stamp >= wire.StampAt(0) {
		b.Sent = stamp
		b.Shard = 0
	}
	switch b.Op {
	case opExpiring:
		b.Op = wire.OpPut
		b.TTL = uint32(r.UintMax(math.MaxUint32))
		if b.TTL == 0 {
			r.Fail()
		}
	case opConditional:
		b.Op = wire.Op(r.Byte())
		b.If = wire.ReadCondition(r)
		b.Client = view.IncarnationID(r.Fixed64())
		b.TTL = uint32(r.UintMax(math.MaxUint32))
	default:
	}
	if b.Op == wire.OpList { // this encoding sends a listing as a key count
		r.Fail()
	}
	if b.Op == wire.OpKeyCount && len(b.Value) > 0 {
		b.Op = wire.OpList
	}
	return b
}

// readOriginalReply decodes a Reply in which one field holds either a key count or an expiry time. The status
// distinguishes them: only requests without a key end with StatusAnswered.
func readOriginalReply(r *codec.Reader) *wire.Reply {
	b := &wire.Reply{
		Counter: r.Uint(),
		Status:  wire.Status(r.Byte()),
		Value:   r.Bytes(),
		Context: causal.ReadPacked(r),
		Clock:   hlc.Time(r.Uint()),
		Dot:     causal.Dot{Replica: causal.ReplicaID(r.UintMax(math.MaxUint32)), Seq: r.Uint()},
	}
	if b.Status == wire.StatusAnswered {
		b.Count = r.Uint()
		b.Have = r.Bytes()
	} else {
		b.Expires = hlc.Time(r.Uint())
		b.Reason = r.String()
	}
	return b
}
