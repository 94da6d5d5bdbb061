package wire

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Version is the first byte of every message. Nodes with different versions reject each other's messages.
const Version = 1

// VersionError reports a message of another wire version.
type VersionError struct{ Theirs byte }

func (e *VersionError) Error() string {
	return fmt.Sprintf("wire: the peer speaks version %d of the peer protocol, this node version %d; run the same release everywhere", e.Theirs, Version)
}

// ErrUnknownKind is returned for a message of a kind that is retired or from a later release, which the receiver skips.
// The error that wraps it also wraps codec.ErrMalformed.
var ErrUnknownKind = errors.New("wire: unknown message type")

func unknownKindError(k kind) error {
	return fmt.Errorf("%w, %d: %w", ErrUnknownKind, k, codec.ErrMalformed)
}

// Message is one message between two nodes. It is shared freely and never modified.
type Message struct {
	Cluster token.ClusterID    // zero during bootstrap
	Epoch   uint64             // the sender's configuration epoch; zero during bootstrap
	From    view.IncarnationID // the sender's incarnation; never zero
	To      view.IncarnationID // the target's incarnation; zero in Hello, which discovers it, and from a quarantined node
	Body    Body
	Route   *Route // nil unless other members relay the message
	Times   Times  // zero in most messages
}

// Times is what the sender of a message knows about the time (SPEC §17, §19). A field is zero if the receiver has no use
// for it.
type Times struct {
	Reached int64    // the latest expiry time that the sender has seen pass, in milliseconds since the Unix epoch
	Passed  int64    // a lower bound on the present time, in the same unit
	Latest  int64    // an upper bound on it, or zero
	Clock   hlc.Time // the highest hybrid time that the sender has seen
}

// maxMillis is the latest time that a hybrid timestamp can hold.
const maxMillis = 1<<48 - 1

// Body is a pointer to one of the message types of this package.
type Body interface {
	kind() kind
	append(buf []byte) []byte
	read(r *codec.Reader)
}

// kind is the type of a message, as encoded in its header.
type kind byte

// The message types. The numbers 6, 8, 9 and 20 are retired. They must not be reused, because old recordings contain
// them; see internal/migrate.
const (
	kindHello              kind = 1
	kindWelcome            kind = 2
	kindBootstrapVote      kind = 3
	kindHeartbeat          kind = 4
	kindBatch              kind = 5
	kindState              kind = 7
	kindEnter              kind = 10
	kindConfiguration      kind = 11
	kindRaft               kind = 12
	kindPropose            kind = 13
	kindFullHeartbeat      kind = 14
	kindRestoringHeartbeat kind = 15
	kindPull               kind = 16
	kindForward            kind = 17
	kindReply              kind = 18
	kindDurabilityReport   kind = 19
	kindNotice             kind = 21
	kindRelease            kind = 22
	kindLogAppend          kind = 23
	kindLogAck             kind = 24
	kindLogVote            kind = 25

	// The forms with a Serial.
	kindNumberedHeartbeat kind = 26
	kindNumberedNotice    kind = 27
	kindNumberedReport    kind = 28

	kindPing            kind = 29
	kindHealthHeartbeat kind = 30
	kindRelayed         kind = 31 // the header is followed by a Route, and then by the type of the body
	kindHealthChange    kind = 32
	kindSizedPull       kind = 33
	kindAbsences        kind = 34
	kindChecksums       kind = 35
	kindMismatches      kind = 36
	kindDeferral        kind = 37
	kindCounterNotice   kind = 38

	kindTimed kind = 39 // since 0.7.0: the header and any Route are followed by Times, and then by the type of the body

	// Since 0.7.0.
	kindProxy        kind = 40
	kindMissingWrite kind = 41

	kindEnd kind = 42
)

// newBody returns an empty body of the given kind, or nil if the kind is unknown.
func newBody(k kind) Body {
	switch k {
	case kindHello:
		return new(Hello)
	case kindWelcome:
		return new(Welcome)
	case kindBootstrapVote:
		return new(BootstrapVote)
	case kindHeartbeat:
		return new(Heartbeat)
	case kindBatch:
		return new(Batch)
	case kindPull:
		return new(Pull)
	case kindSizedPull:
		return &Pull{Bytes: 1}
	case kindState:
		return new(State)
	case kindForward:
		return new(Forward)
	case kindReply:
		return new(Reply)
	case kindProxy:
		return new(Proxy)
	case kindEnter:
		return new(Enter)
	case kindConfiguration:
		return new(Configuration)
	case kindRaft:
		return new(Raft)
	case kindPropose:
		return new(Propose)
	case kindFullHeartbeat:
		return &Heartbeat{Full: true}
	case kindRestoringHeartbeat:
		return &Heartbeat{Restoring: true}
	case kindDurabilityReport:
		return new(DurabilityReport)
	case kindNotice:
		return new(Notice)
	case kindRelease:
		return new(Release)
	case kindPing:
		return new(Ping)
	case kindLogAppend:
		return new(LogAppend)
	case kindLogAck:
		return new(LogAck)
	case kindLogVote:
		return new(LogVote)
	case kindHealthChange:
		return new(HealthChange)
	case kindAbsences:
		return new(Absences)
	case kindChecksums:
		return new(Checksums)
	case kindMismatches:
		return new(Mismatches)
	case kindDeferral:
		return new(Deferral)
	case kindMissingWrite:
		return new(MissingWrite)
	default:
		return newNumberedBody(k)
	}
}

// newNumberedBody is like newBody, for the kinds that have a Serial.
func newNumberedBody(k kind) Body {
	switch k {
	case kindNumberedHeartbeat:
		return &Heartbeat{Serial: numbered()}
	case kindHealthHeartbeat:
		return &Heartbeat{Serial: numbered(), Health: new(Health)}
	case kindNumberedNotice:
		return &Notice{Serial: numbered()}
	case kindCounterNotice:
		return &Notice{Serial: numbered(), SeenForward: 1}
	case kindNumberedReport:
		return &DurabilityReport{Serial: numbered()}
	default:
		return nil
	}
}

// Append appends the encoding of m.
func Append(buf []byte, m *Message) []byte { return m.Body.append(appendHeader(buf, m)) }

// AppendShared is like Append, but does not copy the value of a Reply. The output of Append is the concatenation of the
// results.
func AppendShared(buf []byte, m *Message) (head, value, tail []byte) {
	b, ok := m.Body.(*Reply)
	if !ok {
		return Append(buf, m), nil, nil
	}
	return b.appendBeforeValue(appendHeader(buf, m)), b.Value, b.appendAfterValue(nil)
}

// Encoder encodes messages. If consecutive messages share a body, it encodes the body only once. The zero value is
// ready to use.
type Encoder struct {
	body    Body
	encoded []byte
}

// Append is equivalent to the function Append.
func (e *Encoder) Append(buf []byte, m *Message) []byte {
	if e.body != m.Body {
		e.body, e.encoded = m.Body, m.Body.append(e.encoded[:0])
	}
	return append(appendHeader(buf, m), e.encoded...)
}

func appendHeader(buf []byte, m *Message) []byte {
	inner := m.Body.kind()
	if m.Times != (Times{}) {
		inner = kindTimed
	}
	k := inner
	if m.Route != nil {
		k = kindRelayed
	}
	buf = append(buf, Version, byte(k))
	buf = codec.AppendFixed64(buf, uint64(m.Cluster))
	buf = codec.AppendUint(buf, m.Epoch)
	buf = codec.AppendFixed64(buf, uint64(m.From))
	buf = codec.AppendFixed64(buf, uint64(m.To))
	if m.Route != nil {
		buf = append(m.Route.append(buf), byte(inner))
	}
	if inner == kindTimed {
		buf = codec.AppendUint(codec.AppendUint(buf, uint64(m.Times.Reached)), uint64(m.Times.Passed))
		buf = codec.AppendUint(buf, uint64(m.Times.Latest))
		buf = append(codec.AppendUint(buf, uint64(m.Times.Clock)), byte(m.Body.kind()))
	}
	return buf
}

// Decode decodes the output of Append. The result shares no memory with data. The error is a *VersionError for another
// wire version, ErrUnknownKind for an unknown kind, and otherwise codec.ErrMalformed.
func Decode(data []byte) (*Message, error) {
	m := new(Message)
	kind, encoded, err := m.readHeader(data, nil)
	if err != nil {
		return nil, err
	}
	m.Body, err = readBody(new(codec.Reader), kind, encoded)
	if err != nil {
		return nil, err
	}
	return m, nil
}

// DecodeShared is like Decode, but the value of a Reply may point into data.
func DecodeShared(data []byte) (*Message, error) {
	reply := new(Reply)
	m := &Message{Body: reply}
	kind, encoded, err := m.readHeader(data, nil)
	if err != nil || kind != kindReply {
		return Decode(data)
	}
	r := codec.NewReader(encoded)
	reply.readShared(&r)
	if err := r.Close(); err != nil {
		return nil, err
	}
	return m, nil
}

// CopiedBytes returns the size of the result in a reply to a listing or a read of several keys. Unlike the value of a
// single key, that result shares no memory with the sender's store.
func (m *Message) CopiedBytes() int {
	if reply, ok := m.Body.(*Reply); ok && reply.Status == StatusAnswered {
		return len(reply.Value)
	}
	return 0
}

// readHeader decodes the header into m and returns the encoded body. It reuses lastRoute, which may be nil, if the
// message has the same route.
func (m *Message) readHeader(data []byte, lastRoute *Route) (k kind, body []byte, err error) {
	r := codec.NewReader(data)
	if v := r.Byte(); v != Version && r.Err() == nil {
		return 0, nil, &VersionError{Theirs: v}
	}
	k = kind(r.Byte())
	if k == 0 {
		r.Fail()
	}
	m.Cluster = token.ClusterID(r.Fixed64())
	m.Epoch = r.Uint()
	m.From = view.IncarnationID(r.Fixed64())
	m.To = view.IncarnationID(r.Fixed64())
	m.Route = nil
	if k == kindRelayed {
		m.Route = readRoute(&r, lastRoute)
		k = kind(r.Byte())
		if k == 0 || k == kindRelayed {
			r.Fail()
		}
	}
	m.Times = Times{}
	if k == kindTimed {
		m.Times = Times{
			Reached: int64(r.UintMax(maxMillis)),
			Passed:  int64(r.UintMax(maxMillis)),
			Latest:  int64(r.UintMax(maxMillis)),
			Clock:   hlc.Time(r.Uint()),
		}
		k = kind(r.Byte())
		if k == 0 || k == kindRelayed || k == kindTimed || m.Times == (Times{}) {
			r.Fail()
		}
	}
	if k >= kindEnd && r.Err() == nil {
		return 0, nil, unknownKindError(k)
	}
	return k, r.Raw(r.Remaining()), r.Err()
}

// readBody decodes a body. It reuses the caller's reader, because a local one would be allocated on each call.
func readBody(r *codec.Reader, k kind, encoded []byte) (Body, error) {
	body := newBody(k)
	if body == nil {
		return nil, unknownKindError(k)
	}
	*r = codec.NewReader(encoded)
	body.read(r)
	return body, r.Close()
}

// Decoder decodes the messages of one sender. If a body has the same bytes as the previous one of its kind, the
// Decoder reuses the decoded value. That pays off for heartbeats, which go to every member and rarely change. The
// zero value is ready to use.
type Decoder struct {
	message Message
	reader  codec.Reader
	route   *Route // of the last relayed message
	last    [kindEnd]decodedBody
	relayed [8]decodedBody // the last heartbeats of other members, by a hash of their incarnations
}

// decodedBody is a body and its encoding.
type decodedBody struct {
	kind    kind
	encoded []byte
	body    Body
}

// Decode is like the function Decode, except that messages may share bodies, and the rest of the result is valid only
// until the next call.
func (d *Decoder) Decode(data []byte) (*Message, error) {
	kind, encoded, err := d.message.readHeader(data, d.route)
	if err != nil {
		return nil, err
	}
	last := &d.last[kind]
	if d.message.Route != nil {
		if d.route = d.message.Route; kind == kindHealthHeartbeat {
			last = &d.relayed[d.message.From>>1%view.IncarnationID(len(d.relayed))]
		}
	}
	if last.kind != kind || !bytes.Equal(last.encoded, encoded) {
		body, err := readBody(&d.reader, kind, encoded)
		if err != nil {
			return nil, err
		}
		last.kind, last.encoded, last.body = kind, append(last.encoded[:0], encoded...), body
	}
	d.message.Body = last.body
	return &d.message, nil
}
