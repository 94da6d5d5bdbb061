package salvage

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
)

// A block ends with a byte for its compression, and a checksum. The blocks of entries and of range deletions begin with a
// small 32-bit number, a version, and the number of their columns.
const (
	countSize = 4

	entryColumns    = 7
	deletionColumns = 5
)

var keySchema = colblk.DefaultKeySchema(pebble.DefaultComparer, 16)

// readBlock returns the contents and the stored size of the block with which data begins, or zero if it is damaged. The
// block ends where the bytes so far are followed by their checksum, but has at least minSize bytes.
func readBlock(data []byte, minSize int) (contents []byte, size int) {
	crc := uint32(0)
	summed := 0
	for end := max(1, minSize-block.TrailerLen); end+block.TrailerLen <= len(data); end++ {
		if block.CompressionIndicator(data[end]) > block.SnappyCompressionIndicator {
			continue
		}
		crc = crc32.Update(crc, castagnoli, data[summed:end+1])
		summed = end + 1
		if masked(crc) != binary.LittleEndian.Uint32(data[summed:]) {
			continue
		}
		if contents, ok := decompress(data[:end], block.CompressionIndicator(data[end])); ok {
			return contents, end + block.TrailerLen
		}
	}
	return nil, 0
}

// HasValidChecksum reports whether stored, which is one block with its trailer, is intact.
func HasValidChecksum(stored []byte) bool {
	end := len(stored) - crc32.Size
	return masked(crc32.Checksum(stored[:end], castagnoli)) == binary.LittleEndian.Uint32(stored[end:])
}

// decompress returns a new buffer, which is aligned as the decoders require.
func decompress(stored []byte, compression block.CompressionIndicator) (contents []byte, ok bool) {
	if compression == block.NoCompressionIndicator {
		return bytes.Clone(stored), true
	}
	size, err := block.DecompressedLen(compression, stored)
	if err != nil {
		return nil, false
	}
	contents = make([]byte, size)
	return contents, block.DecompressInto(compression, stored, contents) == nil
}

// indexedSizes returns the stored sizes of a table's blocks by their offsets, or nil if its index is unreadable.
func indexedSizes(table []byte) map[int]int {
	defer func() { _ = recover() }() // the footer has no checksum, and Pebble panics on some of its values
	r, err := sstable.NewMemReader(table, sstable.ReaderOptions{KeySchemas: sstable.MakeKeySchemas(&keySchema)})
	if err != nil {
		return nil
	}
	defer func() { _ = r.Close() }() // it is in memory
	if format, err := r.TableFormat(); err != nil || format != sstable.TableFormatPebblev5 {
		return nil
	}
	layout, err := r.Layout()
	if err != nil {
		return nil
	}
	handles := slices.Concat(layout.Index, layout.ValueBlock)
	for _, h := range layout.Data {
		handles = append(handles, h.Handle)
	}
	sizes := map[int]int{}
	for _, h := range handles {
		sizes[int(h.Offset)] = int(h.Length) + block.TrailerLen
	}
	return sizes
}

// findBlock returns the offset of the first intact block of entries or range deletions, or len(data).
func findBlock(data []byte) int {
	isWanted := func(contents []byte) bool {
		return hasColumns(contents, entryColumns) || hasColumns(contents, deletionColumns)
	}
	for at := range data {
		if !isWanted(data[at:]) && !isWanted(firstLiteral(data[at:])) {
			continue
		}
		if _, size := readBlock(data[at:], 0); size > 0 {
			return at
		}
	}
	return len(data)
}

func hasColumns(contents []byte, columns byte) bool {
	return len(contents) > countSize && bytes.HasPrefix(contents[countSize-1:], []byte{0, byte(colblk.Version1), columns})
}

// firstLiteral skips the length and the first tag of Snappy's format. The first bytes of the contents follow unchanged.
func firstLiteral(stored []byte) []byte {
	const longestInTag = 59 // higher values count the bytes of the literal's length
	_, at := binary.Uvarint(stored)
	if at <= 0 || at >= len(stored) || stored[at]&3 != 0 {
		return nil
	}
	at += 1 + max(0, int(stored[at]>>2)-longestInTag)
	return stored[min(at, len(stored)):]
}

// decodeEntries returns the entries of a block, except those that its table also has a later write for. ok is false for
// other kinds of blocks.
func decodeEntries(contents []byte) (entries []entry, ok bool) {
	if !hasColumns(contents, entryColumns) {
		return nil, false
	}
	defer func() { _ = recover() }() // the decoder panics if the columns have other types
	var decoder colblk.DataBlockDecoder
	decoder.Init(&keySchema, contents)
	var rows colblk.DataBlockIter
	rows.InitOnce(&keySchema, pebble.DefaultComparer, nil)
	if err := rows.Init(&decoder, block.IterTransforms{HideObsoletePoints: true}); err != nil {
		return nil, false
	}
	for row := rows.First(); row != nil; row = rows.Next() {
		entries = append(entries, entry{key: string(row.K.UserKey), value: row.InPlaceValue(), seq: uint64(row.SeqNum())})
	}
	return entries, true
}

// decodeRangeDeletions returns nil for other kinds of blocks.
func decodeRangeDeletions(contents []byte) []rangeDeletion {
	if !hasColumns(contents, deletionColumns) {
		return nil
	}
	defer func() { _ = recover() }() // as in decodeEntries
	count := int(binary.LittleEndian.Uint32(contents))
	decoder := colblk.DecodeBlock(contents, countSize)
	bounds := colblk.DecodeColumn(&decoder, 0, count, colblk.DataTypeBytes, colblk.DecodeRawBytes)
	firstRows := colblk.DecodeColumn(&decoder, 1, count, colblk.DataTypeUint, colblk.DecodeUnsafeUints)
	trailers := decoder.Uints(2)
	var deletions []rangeDeletion
	for i := range count - 1 {
		for row := firstRows.At(i); row < firstRows.At(i+1); row++ {
			seq := pebble.InternalKeyTrailer(trailers.At(int(row))).SeqNum()
			deletions = append(deletions, rangeDeletion{from: string(bounds.At(i)), end: string(bounds.At(i + 1)), seq: uint64(seq)})
		}
	}
	return deletions
}
