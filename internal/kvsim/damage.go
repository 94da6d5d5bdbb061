package kvsim

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// corruptEvery is how many messages arrive for one that is looked at with something wrong in it.
const corruptEvery = 32

// innerCorruptions is how often what travels inside of such a message is damaged: it has many parts, and there is little of it.
const innerCorruptions = 20

// decoding is how a message is read and written anew, if a test puts something else in the place of reencodeMessage.
type decoding struct{ again func([]byte) ([]byte, bool) }

// corrupts draws whether the message of a step is looked at.
func (s *server) corrupts() bool { return s.chance>>32%corruptEvery == 0 }

func reencodeMessage(data []byte) ([]byte, bool) {
	m, err := wire.Decode(data)
	if err != nil {
		return nil, false
	}
	buf := wire.AppendFor(make([]byte, 0, len(data)), m, release.Current)
	if bytes.Equal(buf, data) { // a message has two forms
		return buf, true
	}
	if early := wire.Append(nil, m); !hasSystemKey(m) || len(buf) != len(data)+1 && len(early) != len(data)+1 {
		return early, true
	}
	return nil, false // an earlier release writes any key without the mark of a hidden one, which takes a byte
}

func reencodeConfiguration(data []byte) ([]byte, bool) {
	reader := codec.NewReader(data)
	c := view.ReadConfiguration(&reader)
	if reader.Close() != nil {
		return nil, false
	}
	if !isConsistent(c) {
		return nil, true // which is no encoding
	}
	return view.AppendConfiguration(make([]byte, 0, len(data)), c), true
}

// isConsistent tells whether the parts of a configuration agree, so that some log may lead to it: who has retired is known for that, and
// only an assignment that has closed is dead, or has finals.
func isConsistent(c *view.Configuration) bool {
	return !slices.ContainsFunc(c.Retirements, func(r view.Retirement) bool { return !c.Retired(r.Replica, r.Epoch) }) &&
		!slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool {
			return a.Stage > view.Closed || a.Stage != view.Closed && (a.Dead || a.Fixed || len(a.Finals) > 0)
		})
}

// isCanonical damages some data some times, and tells whether it is refused, or written again as it is now. again reads what it is given and writes that anew; false: it refuses it.
func isCanonical(draw *netsim.Stream, data []byte, again func([]byte) ([]byte, bool), times int) bool {
	var damaged []byte
	for range times {
		damaged = corrupt(draw, damaged[:0], data)
		if written, ok := again(damaged); ok && !bytes.Equal(written, damaged) {
			return false
		}
	}
	return true
}

// corrupt appends a copy with a part missing, a byte changed, or one too many.
func corrupt(draw *netsim.Stream, buf, data []byte) []byte {
	at := int(draw.Below(uint64(len(data) + 1)))
	buf = append(slices.Grow(buf, len(data)+1), data[:at]...)
	switch kind := draw.Below(4); {
	case kind == 2:
		return append(append(buf, byte(draw.Below(4))), data[at:]...)
	case kind == 0 || at == len(data):
		return buf
	case kind == 3:
		buf = append(buf, data[at]^1<<draw.Below(8))
	}
	return append(buf, data[at+1:]...)
}

// invalidMessage returns a message with one thing changed to what nobody ever says: a number that names nothing, or two things that do not go
// together. It is nil if there is nothing to change.
func invalidMessage(draw *netsim.Stream, m *wire.Message) *wire.Message {
	changed := *m
	switch b := m.Body.(type) {
	case *wire.Batch:
		body := *b
		body.Writes = invalidWrites(draw, b.Writes)
		changed.Body = &body
	case *wire.State:
		body := *b
		body.Versions = invalidWrites(draw, b.Versions)
		changed.Body = &body
	case *wire.Forward:
		body := *b
		switch draw.Below(4) {
		case 0:
			body.Op, body.Value, body.TTL, body.If = wire.Op(draw.Below(256)), nil, 0, wire.Condition{}
			if body.Op.OnKey() || body.Op == wire.OpKeyCount || body.Op == wire.OpList {
				body.Op = wire.OpView
			}
		case 1:
			body.Op, body.If = wire.OpGet, wire.Condition{Asked: true}
		case 2:
			body.Op, body.If, body.TTL, body.Time = wire.OpGet, wire.Condition{}, 0, 1
		default:
			body.Op, body.If, body.TTL, body.Time = wire.OpKeyCount, wire.Condition{}, 0, 1
		}
		changed.Body = &body
	case *wire.Reply:
		body := *b
		body.Status = []wire.Status{0, wire.StatusUnconfirmed, wire.StatusUnmet + 1, 255}[draw.Below(4)]
		changed.Body = &body
	case *wire.Notice:
		body := *b
		if draw.Below(2) == 0 {
			body.Stamp = 0
		} else {
			body.Sent = 1
		}
		changed.Body = &body
	default:
		return nil
	}
	return &changed
}

// invalidWrites has one of some writes name none, or another one than it says it follows.
func invalidWrites(draw *netsim.Stream, writes []store.Version) []store.Version {
	if len(writes) == 0 {
		return []store.Version{{Key: "k"}}
	}
	writes = slices.Clone(writes)
	w := &writes[draw.Below(uint64(len(writes)))]
	switch draw.Below(3) {
	case 0:
		w.Dot = causal.Dot{Seq: w.Dot.Seq}
	case 1:
		w.Dot.Seq = 0
	default:
		w.Dot.Seq++
	}
	return writes
}
