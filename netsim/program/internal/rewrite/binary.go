package rewrite

import (
	"encoding/binary"
	"slices"
)

// wasmReader decodes the binary format of a module. It panics at the end of its input.
type wasmReader struct{ rest []byte }

func (r *wasmReader) readBytes(n int) []byte {
	taken := r.rest[:len(r.rest):len(r.rest)][:n:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *wasmReader) readByte() byte {
	b := r.rest[0]
	r.rest = r.rest[1:]
	return b
}

// readUnsigned reads an unsigned LEB128 integer.
func (r *wasmReader) readUnsigned() int {
	value, n := binary.Uvarint(r.rest)
	if n <= 0 || value >= 1<<31 {
		panic("invalid LEB128 number in the WebAssembly module")
	}
	r.rest = r.rest[n:]
	return int(value)
}

// readSigned reads a signed LEB128 integer.
func (r *wasmReader) readSigned() (value int64) {
	for shift := 0; ; {
		c := r.readByte()
		value |= int64(c&0x7f) << shift
		if shift += 7; c < 0x80 {
			if c&0x40 != 0 {
				value |= -1 << shift
			}
			return value
		}
	}
}

// readLengthPrefixed reads a length-prefixed byte string.
func (r *wasmReader) readLengthPrefixed() []byte { return r.readBytes(r.readUnsigned()) }

func appendUnsigned(b []byte, value int) []byte { return binary.AppendUvarint(b, uint64(value)) }

func appendSigned(b []byte, value int64) []byte {
	for value < -0x40 || value >= 0x40 {
		b = append(b, byte(value)|0x80)
		value >>= 7
	}
	return append(b, byte(value)&0x7f)
}

func appendLengthPrefixed[T string | []byte](b []byte, content T) []byte {
	return append(appendUnsigned(b, len(content)), content...)
}

// appendSection appends a section that consists of a vector of entries.
func appendSection(b []byte, id byte, entries ...[]byte) []byte {
	return appendLengthPrefixed(append(b, id), append(appendUnsigned(nil, len(entries)), slices.Concat(entries...)...))
}
