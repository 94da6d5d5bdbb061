package hidden

import (
	"crypto/sha256"
	"encoding/binary"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// An idempotency stream is a sequence of calls that a client makes one at a time. Each call shows that the earlier ones
// are complete, so a slot keeps only the record of the latest. The name of a stream is random and as long as a secret,
// so its records need no client name.

// StreamCall identifies a call on an idempotency stream. It is zero for a write that is on none.
type StreamCall struct {
	Stream ID     // a hash of the stream's name
	Number uint64 // from 1
	End    int64  // when the stream ends, in Unix milliseconds; zero if it has no end
}

// minStreamName is the number of letters and digits that 128 bits need.
const minStreamName = 22

// StreamCallOf returns the call that an idempotency key names, or zero if the key is not of the form that
// wire.StreamIDPrefix describes.
func StreamCallOf(idempotencyKey string) StreamCall {
	rest, ok := strings.CutPrefix(idempotencyKey, wire.StreamIDPrefix)
	if !ok {
		return StreamCall{}
	}
	stream, digits, _ := strings.Cut(rest, ".")
	name, endDigits, hasEnd := strings.Cut(stream, "-")
	isOther := func(c rune) bool { return (c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') }
	number, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || digits[0] == '0' || len(name) < minStreamName || strings.ContainsFunc(name, isOther) {
		return StreamCall{}
	}
	sum := sha256.Sum256([]byte(stream))
	call := StreamCall{Stream: ID(sum[:]), Number: number}
	if hasEnd {
		end, err := strconv.ParseUint(endDigits, 10, 64)
		if err != nil || end == 0 || end > wire.MaxDeadline {
			return StreamCall{}
		}
		call.End = int64(end)
	}
	return call
}

// Exists reports whether c is a call on a stream.
func (c StreamCall) Exists() bool { return c.Number != 0 }

// RecordKey returns the system key of the stream's record in a slot.
func (c StreamCall) RecordKey(slot shard.Slot) string {
	return shard.SystemKey(slot, append([]byte{store.KindStream}, c.Stream[:]...))
}

// DecisionKey is like the function DecisionKey, for a transaction on a stream. The key contains the call, so that a
// reader of an intent can find the stream's record.
func (c StreamCall) DecisionKey(home string) string {
	suffix := binary.BigEndian.AppendUint64(make([]byte, 0, 16), c.Number)
	if c.End != 0 {
		suffix = binary.BigEndian.AppendUint64(suffix, uint64(c.End))
	}
	return DecisionKey(home, c.Stream) + string(suffix)
}

// StreamCallOfDecision reverts StreamCall.DecisionKey. It returns zero for the key of any other decision.
func StreamCallOfDecision(key string) (c StreamCall) {
	name := key[min(len(key), shard.SystemKeyPrefixLen+1):]
	if len(name) != len(c.Stream)+8 && len(name) != len(c.Stream)+16 {
		return c
	}
	suffix := []byte(name[copy(c.Stream[:], name):])
	c.Number = binary.BigEndian.Uint64(suffix)
	if len(suffix) > 8 {
		c.End = int64(binary.BigEndian.Uint64(suffix[8:]))
	}
	return c
}

// StreamRecord is the record of a stream's latest call in one slot.
type StreamRecord struct {
	Number        uint64 // zero if there is no record
	IsTransaction bool
	Result        []byte // an encoded Decision for a transaction; otherwise see Receipt

	// Earlier is the Checksum of the record that this one has replaced. It is zero if the stream has no end, or if this
	// record may also have replaced others.
	Earlier uint64
}

// Checksum returns the exclusive or of the numbers of the calls that the record is known to stand for.
func (s StreamRecord) Checksum() uint64 { return s.Earlier ^ s.Number }

// IsReleased reports whether s is the record that a release has left. It has no result.
func (s StreamRecord) IsReleased() bool { return s.Number != 0 && len(s.Result) == 0 }

// The flags of an encoded StreamRecord.
const (
	recordIsTransaction = 1 << iota
	recordHasEarlier
)

// NewStreamReceipt returns the record of a write of one key. It omits r.ID and r.Print, which its key and r.Digest make
// redundant.
func NewStreamReceipt(number uint64, r Receipt) StreamRecord {
	r.Print = 0
	return StreamRecord{Number: number, Result: appendReceiptBody(make([]byte, 0, 48), &r)}
}

// Receipt reverts NewStreamReceipt.
func (s StreamRecord) Receipt() (r Receipt) {
	r.readBody(s.Result)
	return r
}

// Encode returns the value to store under the record's key. It begins with the number, as store.KindStream requires.
func (s StreamRecord) Encode() []byte {
	buf := codec.AppendUint(make([]byte, 0, 2*binary.MaxVarintLen64+1+len(s.Result)), s.Number)
	buf = codec.AppendBool(buf, s.IsTransaction)
	if s.Earlier != 0 {
		buf[len(buf)-1] |= recordHasEarlier
		buf = codec.AppendUint(buf, s.Earlier)
	}
	return append(buf, s.Result...)
}

// StreamRecordOf decodes the version of a record's key, which may be nil. The result aliases v.
func StreamRecordOf(v *store.Version) StreamRecord {
	if v == nil || v.Deleted {
		return StreamRecord{}
	}
	r := codec.NewReader(v.Value)
	s := StreamRecord{Number: r.Uint()}
	flags := r.Byte()
	s.IsTransaction = flags&recordIsTransaction != 0
	if flags&recordHasEarlier != 0 {
		s.Earlier = r.Uint()
	}
	s.Result = r.Raw(r.Remaining())
	return s
}
