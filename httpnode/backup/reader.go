package backup

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
)

// Reader reads a backup. Create one with NewReader.
type Reader struct {
	Header  Header
	Summary Summary // counts the entries read so far

	from  *bufio.Reader
	sum   *xxhash.Digest
	block bytes.Buffer
	rest  codec.Reader // unread part of the current entries block
}

// NewReader reads the header. It returns ErrForeign, ErrNewer, ErrDamaged or an error of the underlying reader.
func NewReader(from io.Reader) (*Reader, error) {
	r := &Reader{from: bufio.NewReaderSize(from, 64<<10), sum: xxhash.New()}
	line, err := r.from.Peek(len(magic))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if string(line) != magic {
		return nil, fmt.Errorf("%w: the file begins with %q", ErrForeign, line)
	}
	first, err := r.from.ReadSlice('\n')
	if err != nil {
		return nil, r.wrapUnexpectedEOF(err)
	}
	_, _ = r.sum.Write(first)
	format, err := strconv.Atoi(strings.TrimSpace(string(first[len(magic):])))
	switch {
	case err != nil || format < 1:
		return nil, fmt.Errorf("%w: the first line is %q", ErrForeign, first)
	case format > guardsFormat:
		return nil, fmt.Errorf("%w: the file has format %d, this release reads format %d", ErrNewer, format, guardsFormat)
	}
	kind, payload, err := r.readBlock()
	if err == nil && (kind != headerBlock || json.Unmarshal(payload, &r.Header) != nil) {
		err = damagedErrorf("the header block is missing or is not valid JSON")
	}
	r.Header.WithRecords = format >= recordsFormat && r.Header.Scope == ScopeCluster
	r.Header.WithGuards = format >= guardsFormat
	return r, err
}

// Next returns the next entry, or io.EOF after the last entry of an intact backup. Other errors are ErrRestarted,
// ErrDamaged and read errors. It skips idempotency records.
func (r *Reader) Next() (core.BackupEntry, error) {
	for {
		if e, err := r.NextWithRecords(); err != nil || !e.IsIdempotencyRecord() {
			return e, err
		}
	}
}

// Checksum returns the checksum of all blocks read so far. After io.EOF, it identifies the file.
func (r *Reader) Checksum() uint64 { return r.sum.Sum64() }

// NextWithRecords is like Next, but also returns idempotency records.
func (r *Reader) NextWithRecords() (core.BackupEntry, error) {
	for r.rest.Remaining() == 0 {
		kind, payload, err := r.readBlock()
		switch {
		case err != nil:
			return core.BackupEntry{}, err
		case kind == entriesBlock:
			r.rest = codec.NewReader(payload)
		case kind == headerBlock && r.Header.Scope == ScopeCluster:
			r.Header, r.Summary = Header{WithRecords: r.Header.WithRecords, WithGuards: r.Header.WithGuards}, Summary{}
			if json.Unmarshal(payload, &r.Header) != nil || r.Header.Scope != ScopeCluster {
				return core.BackupEntry{}, damagedErrorf("a header block is not valid")
			}
			return core.BackupEntry{}, ErrRestarted
		case kind == summaryBlock:
			return core.BackupEntry{}, r.checkSummary(payload)
		default:
			return core.BackupEntry{}, damagedErrorf("expected a block of entries or the summary, got a block of kind %q", kind)
		}
	}
	s := core.ReadBackupEntry(&r.rest)
	if r.rest.Err() != nil {
		return core.BackupEntry{}, damagedErrorf("a key-value entry cannot be decoded")
	}
	r.Summary.Count(&s)
	return s, nil
}

// checkSummary compares the entries read with the summary, and checks that no data follows. It returns io.EOF on
// success.
func (r *Reader) checkSummary(payload []byte) error {
	var want Summary
	if json.Unmarshal(payload, &want) != nil || want != r.Summary {
		return damagedErrorf("the summary block records the counts %s, but the entries read add up to %+v", payload, r.Summary)
	}
	_, err := r.from.ReadByte()
	if err == nil {
		return damagedErrorf("unexpected data after the last block")
	}
	return err
}

// readBlock reads a block. The payload is valid until the next call.
func (r *Reader) readBlock() (kind byte, payload []byte, err error) {
	var length [4]byte
	if _, err := io.ReadFull(r.from, length[:]); err != nil {
		return 0, nil, r.wrapUnexpectedEOF(err)
	}
	size := binary.BigEndian.Uint32(length[:])
	if size == 0 || size > maxBlockSize {
		return 0, nil, damagedErrorf("invalid block size of %d bytes", size)
	}
	r.block.Reset()
	if _, err := io.CopyN(&r.block, r.from, int64(size)+8); err != nil {
		return 0, nil, r.wrapUnexpectedEOF(err)
	}
	text := r.block.Bytes()
	_, _ = r.sum.Write(length[:])
	_, _ = r.sum.Write(text[:size])
	if r.sum.Sum64() != binary.BigEndian.Uint64(text[size:]) {
		return 0, nil, damagedErrorf("checksum mismatch")
	}
	_, _ = r.sum.Write(text[size:])
	return text[0], text[1:size], nil
}

// wrapUnexpectedEOF returns an ErrDamaged error if err is an unexpected end of file, and otherwise returns err.
func (r *Reader) wrapUnexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return damagedErrorf("the file ends after %d entries", r.Summary.Keys+r.Summary.Deletions+r.Summary.Records)
	}
	return err
}

func damagedErrorf(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}
