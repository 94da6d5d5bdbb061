package salvage

import (
	"encoding/binary"
	"hash/crc32"
	"iter"
)

// A log record consists of chunks, none of which crosses a page. A chunk's header has a checksum, a length and a type. In
// a write-ahead log, the file's number follows, which distinguishes it from the old contents of a recycled file.
const (
	pageSize = 32 << 10

	lengthOffset = 4
	typeOffset   = 6
	numberOffset = 7

	manifestHeaderSize = 7
	manifestNumber     = 0 // stands for the number of a manifest, whose chunks have none
)

// The types count from 1. There are four for each size of the header.
const (
	onlyChunk = iota
	firstChunk
	_
	lastChunk
	chunkRoles
)

var headerSizes = [...]int{manifestHeaderSize, 11, 19}

// logRecord is a record, and its place in the file.
type logRecord struct {
	payload    []byte
	start, end int
}

// logRecords returns the records of a file whose chunks are all intact.
func logRecords(data []byte, number uint64) iter.Seq[logRecord] {
	return func(yield func(logRecord) bool) {
		var open *logRecord
		for at := 0; at < len(data); {
			pageEnd := min(len(data), at-at%pageSize+pageSize)
			payload, role, size := parseChunk(data[at:pageEnd], number)
			if size == 0 {
				open = nil
				at++
				continue
			}
			if role == onlyChunk || role == firstChunk {
				open = &logRecord{start: at}
			}
			at += size
			if open == nil {
				continue
			}
			open.payload = append(open.payload, payload...)
			open.end = at
			if role == onlyChunk || role == lastChunk {
				if !yield(*open) {
					return
				}
				open = nil
			}
		}
	}
}

// parseChunk returns the chunk with which data begins. size is zero if there is none.
func parseChunk(data []byte, number uint64) (payload []byte, role, size int) {
	if len(data) < manifestHeaderSize {
		return nil, 0, 0
	}
	kind := int(data[typeOffset]) - 1
	if kind < 0 || kind >= chunkRoles*len(headerSizes) {
		return nil, 0, 0
	}
	header := headerSizes[kind/chunkRoles]
	size = header + int(binary.LittleEndian.Uint16(data[lengthOffset:]))
	belongs := number == manifestNumber
	if header > manifestHeaderSize {
		belongs = hasNumber(data, number)
	}
	if !belongs || size > len(data) || masked(crc32.Checksum(data[typeOffset:size], castagnoli)) != binary.LittleEndian.Uint32(data) {
		return nil, 0, 0
	}
	return data[header:size], kind % chunkRoles, size
}

func hasNumber(chunk []byte, number uint64) bool {
	return len(chunk) >= numberOffset+4 && binary.LittleEndian.Uint32(chunk[numberOffset:]) == uint32(number)
}

// isClosedEmpty reports whether a write-ahead log begins with its end marker, which has the next file's number.
func isClosedEmpty(data []byte, number uint64) bool {
	return hasNumber(data, number+1) && binary.LittleEndian.Uint32(data) == 0
}
