// Package codec is the canonical binary encoding shared by tokens, peer messages and records.
//
// Canonical means that each value has exactly one encoding: unsigned integers are LEB128 varints of minimal length,
// strings and byte slices are length-prefixed, and booleans are 0 or 1. A reader rejects everything else. Equal
// values therefore compare, hash and authenticate as equal bytes, which protocol buffers do not guarantee. Tokens and
// the simulator's digests depend on this.
package codec

import (
	"encoding/binary"
	"errors"
	"slices"
)

// ErrMalformed reports bytes that no Append function of this package produces.
var ErrMalformed = errors.New("codec: malformed encoding")

// AppendUint appends v as a minimal varint of 1 to 10 bytes.
func AppendUint(buf []byte, v uint64) []byte { return binary.AppendUvarint(buf, v) }

// AppendInt appends a signed number as a varint whose lowest bit is the sign.
func AppendInt(buf []byte, v int64) []byte { return binary.AppendVarint(buf, v) }

// AppendFixed64 appends v as 8 big-endian bytes.
func AppendFixed64(buf []byte, v uint64) []byte { return binary.BigEndian.AppendUint64(buf, v) }

// AppendBool appends one byte, 0 or 1.
func AppendBool(buf []byte, v bool) []byte {
	if v {
		return append(buf, 1)
	}
	return append(buf, 0)
}

// AppendBytes appends v, prefixed by its length.
func AppendBytes(buf, v []byte) []byte { return append(AppendUint(buf, uint64(len(v))), v...) }

// AppendString appends v, prefixed by its length.
func AppendString(buf []byte, v string) []byte { return append(AppendUint(buf, uint64(len(v))), v...) }

// AppendStrings appends the number of elements of v, and then each element as AppendString does.
func AppendStrings(buf []byte, v []string) []byte {
	buf = AppendUint(buf, uint64(len(v)))
	for _, s := range v {
		buf = AppendString(buf, s)
	}
	return buf
}

// Reader decodes a byte slice sequentially. Errors are sticky: after a failure every call returns a zero value, so a
// caller can check Err or Close once at the end. The zero value reads from an empty slice.
type Reader struct {
	data   []byte
	read   int // offset into data; cheaper to update than a slice
	failed bool
}

// NewReader returns a Reader for data, which it never modifies. Byte slices that it returns alias data.
func NewReader(data []byte) Reader { return Reader{data: data} }

// Fail marks the input as malformed. Callers use it when a decoded value is invalid.
func (r *Reader) Fail() {
	r.read = len(r.data)
	r.failed = true
}

// Err returns ErrMalformed after a failure, and nil otherwise.
func (r *Reader) Err() error {
	if r.failed {
		return ErrMalformed
	}
	return nil
}

// Close is like Err, but also fails if any input is left.
func (r *Reader) Close() error {
	if r.Remaining() != 0 {
		r.Fail()
	}
	return r.Err()
}

// BytesReadSince returns the bytes that r has read since start, which is an earlier copy of r. The result aliases the
// input.
func (r *Reader) BytesReadSince(start Reader) []byte { return r.data[start.read:r.read] }

// Remaining returns the number of unread bytes.
func (r *Reader) Remaining() int { return len(r.data) - r.read }

// Uint decodes the output of AppendUint; padded varints are malformed.
func (r *Reader) Uint() uint64 {
	if at := r.read; uint(at) < uint(len(r.data)) && r.data[at] < 0x80 { // most numbers have one byte
		r.read++
		return uint64(r.data[at])
	}
	var v uint64
	for i, b := range r.data[r.read:min(r.read+binary.MaxVarintLen64, len(r.data))] {
		v |= uint64(b&0x7f) << (7 * i & 63)
		if b >= 0x80 {
			continue
		}
		if b == 0 || i == binary.MaxVarintLen64-1 && b != 1 { // padded, or too large
			break
		}
		r.read += i + 1
		return v
	}
	r.Fail()
	return 0
}

// Int decodes the output of AppendInt.
func (r *Reader) Int() int64 {
	v := r.Uint()
	return int64(v>>1) ^ -int64(v&1)
}

// UintMax reads an integer that must not exceed limit.
func (r *Reader) UintMax(limit uint64) uint64 {
	v := r.Uint()
	if v > limit {
		r.Fail()
		return 0
	}
	return v
}

// Count reads the number of elements that follow, each of which takes at least size bytes. It fails if the input
// cannot hold that many, so that a hostile count cannot cause a large allocation.
func (r *Reader) Count(size int) int {
	n := r.Uint()
	if n > uint64(r.Remaining()/size) { // Remaining no longer includes the bytes of the count itself
		r.Fail()
		return 0
	}
	return int(n)
}

// Fixed64 decodes the output of AppendFixed64.
func (r *Reader) Fixed64() uint64 {
	if r.Remaining() < 8 {
		r.Fail()
		return 0
	}
	v := binary.BigEndian.Uint64(r.data[r.read:])
	r.read += 8
	return v
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if r.Remaining() == 0 {
		r.Fail()
		return 0
	}
	v := r.data[r.read]
	r.read++
	return v
}

// Bool decodes the output of AppendBool.
func (r *Reader) Bool() bool {
	switch r.Byte() {
	case 0:
		return false
	case 1:
		return true
	default:
		r.Fail()
		return false
	}
}

// Bytes decodes the output of AppendBytes; the result aliases the input.
func (r *Reader) Bytes() []byte {
	n := r.Uint()
	if r.failed || n > uint64(r.Remaining()) {
		r.Fail()
		return nil
	}
	return r.Raw(int(n))
}

// Raw reads n bytes without a length prefix; the result aliases the input.
func (r *Reader) Raw(n int) []byte {
	if r.Remaining() < n {
		r.Fail()
		return nil
	}
	v := r.data[r.read:][:n:n]
	r.read += n
	return v
}

// String decodes the output of AppendString.
func (r *Reader) String() string { return string(r.Bytes()) }

// Strings decodes the output of AppendStrings. It returns nil for an empty list.
func (r *Reader) Strings() (v []string) {
	n := r.Count(1)
	for v = slices.Grow(v, n); n > 0 && !r.failed; n-- {
		v = append(v, r.String())
	}
	return v
}
