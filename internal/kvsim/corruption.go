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

// corruptEvery is the sampling rate of corruption tests: one in this many received messages is tested.
const corruptEvery = 32

// payloadCorruptions is the number of corruptions that are tried on the encoded payload inside a sampled message. Such
// payloads are rare and have many fields.
const payloadCorruptions = 20

// decoderOverride lets a test substitute another function for reencodeMessage.
type decoderOverride struct{ again func([]byte) ([]byte, bool) }

// isSampledForCorruption reports whether the message of the current step is sampled for a corruption test.
func (s *server) isSampledForCorruption() bool { return s.chance>>32%corruptEvery == 0 }

func reencodeMessage(data []byte) ([]byte, bool) {
	m, err := wire.Decode(data)
	if err != nil {
		return nil, false
	}
	buf := wire.AppendFor(make([]byte, 0, len(data)), m, release.Current)
	if bytes.Equal(buf, data) { // a message has two valid encodings
		return buf, true
	}
	if early := wire.Append(nil, m); !hasSystemKey(m) || len(buf) != len(data)+1 && len(early) != len(data)+1 {
		return early, true
	}
	return nil, false // an earlier release omits the byte that marks a system key
}

func reencodeConfiguration(data []byte) ([]byte, bool) {
	reader := codec.NewReader(data)
	c := view.ReadConfiguration(&reader)
	if reader.Close() != nil {
		return nil, false
	}
	if !isPossibleConfiguration(c) {
		return nil, true // matches no encoding
	}
	return view.AppendConfiguration(make([]byte, 0, len(data)), c), true
}

// isPossibleConfiguration reports whether some sequence of log entries could produce c. Every retirement must be
// recognized as one, and only closed assignments may be dead or have last sequence numbers.
func isPossibleConfiguration(c *view.Configuration) bool {
	return !slices.ContainsFunc(c.Retirements, func(r view.Retirement) bool { return !c.Retired(r.Replica, r.Epoch) }) &&
		!slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool {
			return a.Stage > view.Closed || a.Stage != view.Closed && (a.Dead || a.Fixed || len(a.Finals) > 0)
		})
}

// survivesCorruption corrupts data the given number of times, and reports whether each result is either rejected or
// re-encoded to the same bytes. reencode decodes and re-encodes its input, and returns false if it rejects it.
func survivesCorruption(draw *netsim.Stream, data []byte, reencode func([]byte) ([]byte, bool), times int) bool {
	var damaged []byte
	for range times {
		damaged = appendCorrupted(draw, damaged[:0], data)
		if written, ok := reencode(damaged); ok && !bytes.Equal(written, damaged) {
			return false
		}
	}
	return true
}

// appendCorrupted appends to buf a copy of data that is truncated, or has one byte removed, changed or inserted.
func appendCorrupted(draw *netsim.Stream, buf, data []byte) []byte {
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

// invalidMessage returns a copy of m with one change that no node would send, such as an undefined number or an
// incompatible pair of fields. It returns nil if it has no such change for m's type.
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

// invalidWrites returns a copy of writes in which one write has an invalid or out-of-sequence dot.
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
