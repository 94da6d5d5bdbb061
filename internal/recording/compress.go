package recording

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"math/bits"
	"slices"

	"github.com/klauspost/compress/s2"
)

// An S2 stream is a sequence of chunks, each with a type byte and a 24-bit length. The first chunk identifies the
// format. A chunk of type 0 holds a checksum and a compressed block.
const (
	streamIdentifier = "\xff\x06\x00\x00S2sTwO"
	maxChunkInput    = 1 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// compressor writes a stream for s2.Reader, without buffering. It replaces s2.Writer, which links the encoders of all
// compression levels into the node's binary.
type compressor struct {
	w     io.Writer
	block []byte
	chunk []byte
	err   error // the first error, after which nothing is written
}

func newCompressor(w io.Writer) *compressor {
	_, err := io.WriteString(w, streamIdentifier)
	return &compressor{w: w, err: err}
}

// write compresses data and writes it. It returns the first error of the stream.
func (c *compressor) write(data []byte) error {
	for input := range slices.Chunk(data, maxChunkInput) {
		if c.err != nil {
			break
		}
		c.block = s2.Encode(c.block[:cap(c.block)], input)
		checksum := bits.RotateLeft32(crc32.Checksum(input, castagnoli), -15) + 0xa282ead8 // masked, as the format requires
		c.chunk = binary.LittleEndian.AppendUint32(c.chunk[:0], uint32(crc32.Size+len(c.block))<<8)
		c.chunk = append(binary.LittleEndian.AppendUint32(c.chunk, checksum), c.block...)
		_, c.err = c.w.Write(c.chunk)
	}
	return c.err
}
