package rewrite

import (
	"encoding/binary"
	"slices"
)

// reader decodes the binary format of a module. It panics at the end of its input.
type reader struct{ rest []byte }

func (r *reader) take(n int) []byte {
	taken := r.rest[:len(r.rest):len(r.rest)][:n:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *reader) byte() byte {
	b := r.rest[0]
	r.rest = r.rest[1:]
	return b
}

// number reads an unsigned LEB128 integer.
func (r *reader) number() int {
	value, n := binary.Uvarint(r.rest)
	if n <= 0 || value >= 1<<31 {
		panic("invalid LEB128 number")
	}
	r.rest = r.rest[n:]
	return int(value)
}

// signed reads a signed LEB128 integer.
func (r *reader) signed() (value int64) {
	for shift := 0; ; {
		c := r.byte()
		value |= int64(c&0x7f) << shift
		if shift += 7; c < 0x80 {
			if c&0x40 != 0 {
				value |= -1 << shift
			}
			return value
		}
	}
}

// sized reads a length-prefixed byte string.
func (r *reader) sized() []byte { return r.take(r.number()) }

func appendNumber(b []byte, value int) []byte { return binary.AppendUvarint(b, uint64(value)) }

func appendSigned(b []byte, value int64) []byte {
	for value < -0x40 || value >= 0x40 {
		b = append(b, byte(value)|0x80)
		value >>= 7
	}
	return append(b, byte(value)&0x7f)
}

func appendSized[T string | []byte](b []byte, content T) []byte {
	return append(appendNumber(b, len(content)), content...)
}

// appendSection appends a section that consists of a vector of entries.
func appendSection(b []byte, id byte, entries ...[]byte) []byte {
	return appendSized(append(b, id), append(appendNumber(nil, len(entries)), slices.Concat(entries...)...))
}
