package wire

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Version is the first byte of every message. Nodes of different versions refuse each other.
const Version = 1

// VersionError reports a message of another wire version.
type VersionError struct{ Theirs byte }

func (e *VersionError) Error() string {
	return fmt.Sprintf("wire: the peer speaks version %d of the peer protocol, this node version %d; run the same release everywhere", e.Theirs, Version)
}

// ErrUnknownKind reports a message of a later release, which the receiver passes over. The error
// that wraps it also wraps codec.ErrMalformed.
var ErrUnknownKind = errors.New("wire: a message of an unknown type")

// Message is one message between two nodes. It is shared freely and never modified.
type Message struct {
	Cluster token.ClusterID // zero while forming
	Epoch   uint64          // configuration epoch of the sender; zero while forming
	From    view.LifeID     // never zero
	To      view.LifeID     // zero only in Hello: the life there is what it asks for
	Body    Body
}

// Body is one of the message types of this package, by pointer.
type Body interface {
	encoder
	read(r *codec.Reader)
}

// encoder is how a body is written.
type encoder interface {
	kind() kind
	append(buf []byte) []byte
}

type kind byte

// The numbers 6, 8 and 9 are those of disguise.go.
const (
	kindHello              kind = 1
	kindWelcome            kind = 2
	kindPledge             kind = 3
	kindHeartbeat          kind = 4
	kindBatch              kind = 5
	kindState              kind = 7
	kindEnter              kind = 10
	kindConfiguration      kind = 11
	kindRaft               kind = 12
	kindPropose            kind = 13
	kindFullHeartbeat      kind = 14
	kindRestoringHeartbeat kind = 15

	// Since 0.4.0.
	kindPull     kind = 16
	kindForward  kind = 17
	kindReply    kind = 18
	kindHoldings kind = 19
	kindMandate  kind = 20
	kindNotice   kind = 21
	kindRelease  kind = 22

	kindEnd kind = 23
)

func newBody(k kind) Body {
	switch k {
	case kindHello:
		return new(Hello)
	case kindWelcome:
		return new(Welcome)
	case kindPledge:
		return new(Pledge)
	case kindHeartbeat:
		return new(Heartbeat)
	case kindBatch:
		return new(Batch)
	case kindPull:
		return new(Pull)
	case kindState:
		return new(State)
	case kindForward:
		return new(Forward)
	case kindReply:
		return new(Reply)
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
	case kindHoldings:
		return new(Holdings)
	case kindMandate:
		return new(Mandate)
	case kindNotice:
		return new(Notice)
	case kindRelease:
		return new(Release)
	default:
		return nil
	}
}

// Append appends the encoding of m that every release reads.
func Append(buf []byte, m *Message) []byte { return AppendFor(buf, m, 0) }

// AppendFor appends the encoding of m for a node of a release; zero: the release is not known.
func AppendFor(buf []byte, m *Message, to release.Number) []byte {
	body := encodingFor(m.Body, to)
	return body.append(appendHeader(buf, m, body.kind()))
}

// Encoder appends messages, and encodes a body once that goes to several nodes, one after the other. The zero value is
// ready to use.
type Encoder struct {
	To release.Number // of all receivers, as for AppendFor; it must not change

	body    Body
	encoded []byte
}

// Append does what AppendFor does.
func (e *Encoder) Append(buf []byte, m *Message) []byte {
	form := encodingFor(m.Body, e.To)
	if e.body != m.Body {
		e.body, e.encoded = m.Body, form.append(e.encoded[:0])
	}
	return append(appendHeader(buf, m, form.kind()), e.encoded...)
}

func appendHeader(buf []byte, m *Message, k kind) []byte {
	buf = append(buf, Version, byte(k))
	buf = codec.AppendFixed64(buf, uint64(m.Cluster))
	buf = codec.AppendUint(buf, m.Epoch)
	buf = codec.AppendFixed64(buf, uint64(m.From))
	return codec.AppendFixed64(buf, uint64(m.To))
}

// Decode reads what Append or AppendFor wrote. The result shares no memory with data. Errors:
// *VersionError for a message of another version, ErrUnknownKind, codec.ErrMalformed for anything else.
func Decode(data []byte) (*Message, error) {
	m := new(Message)
	kind, encoded, err := m.readHeader(data)
	if err != nil {
		return nil, err
	}
	m.Body, err = readBody(new(codec.Reader), kind, encoded)
	if err != nil {
		return nil, err
	}
	return m, nil
}

// readHeader reads a message but for its body, and returns that as it is encoded.
func (m *Message) readHeader(data []byte) (k kind, body []byte, err error) {
	r := codec.NewReader(data)
	if v := r.Byte(); v != Version && r.Err() == nil {
		return 0, nil, &VersionError{Theirs: v}
	}
	if k = kind(r.Byte()); k == 0 {
		r.Fail()
	}
	m.Cluster, m.Epoch = token.ClusterID(r.Fixed64()), r.Uint()
	m.From, m.To = view.LifeID(r.Fixed64()), view.LifeID(r.Fixed64())
	if k >= kindEnd && r.Err() == nil {
		return 0, nil, fmt.Errorf("%w, %d: %w", ErrUnknownKind, k, codec.ErrMalformed)
	}
	return k, r.Raw(r.Remaining()), r.Err()
}

// readBody works with the caller's reader, since one of its own would be allocated each time.
func readBody(r *codec.Reader, k kind, encoded []byte) (Body, error) {
	body := newBody(k)
	if body == nil {
		return readLegacy(k, encoded)
	}
	*r = codec.NewReader(encoded)
	body.read(r)
	return body, r.Close()
}

// Decoder decodes the messages of one sender, and what is repeated once only: a body that is encoded like the last one
// of its kind is that one. Heartbeats go to everybody and rarely say anything new. The zero value is ready to use.
type Decoder struct {
	message Message
	reader  codec.Reader
	last    [kindEnd]struct {
		encoded []byte
		body    Body
	}
}

// Decode does what the function does, but that messages share their bodies, and the rest of the result is valid until
// the next call only.
func (d *Decoder) Decode(data []byte) (*Message, error) {
	kind, encoded, err := d.message.readHeader(data)
	if err != nil {
		return nil, err
	}
	last := &d.last[kind]
	if last.body == nil || !bytes.Equal(last.encoded, encoded) {
		body, err := readBody(&d.reader, kind, encoded)
		if err != nil {
			return nil, err
		}
		last.encoded, last.body = append(last.encoded[:0], encoded...), body
	}
	d.message.Body = last.body
	return &d.message, nil
}
