package backup

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"

	"github.com/cespare/xxhash/v2"

	"github.com/sequitur-kv/sequitur/core"
)

// Writer writes a backup. Create one with NewWriter.
type Writer struct {
	to      io.Writer
	sum     *xxhash.Digest
	block   []byte // the current block: 4 bytes for the length, then the payload
	summary Summary
	guards  bool // Header.WithGuards
}

// NewWriter starts a backup and writes its header. Each block is written with one call to to.Write.
func NewWriter(to io.Writer, header Header) (*Writer, error) {
	w := &Writer{to: to, sum: xxhash.New(), guards: header.WithGuards}
	format := Format
	switch {
	case header.WithGuards:
		format = guardsFormat
	case header.Scope == ScopeCluster && header.WithRecords:
		format = recordsFormat
	case header.Scope == ScopeCluster:
		format = clusterFormat
	}
	first := fmt.Appendf(nil, "%s%d\n", magic, format)
	_, _ = w.sum.Write(first)
	if _, err := to.Write(first); err != nil {
		return nil, err
	}
	if err := w.Restart(header); err != nil {
		return nil, err
	}
	return w, nil
}

// Restart cancels all entries so far, and replaces the header. It is for output that cannot be truncated, and requires
// ScopeCluster. It cannot change Header.WithRecords or Header.WithGuards.
func (w *Writer) Restart(header Header) error {
	err := w.writeJSONBlock(headerBlock, header)
	w.beginBlock(entriesBlock)
	w.summary = Summary{}
	return err
}

// Add appends an entry. It keeps its guard only with Header.WithGuards.
func (w *Writer) Add(s *core.BackupEntry) error {
	entry := *s
	entry.Guarded = s.Guarded && w.guards
	w.block = core.AppendBackupEntry(w.block, &entry)
	w.summary.Count(s)
	if len(w.block) < blockSize {
		return nil
	}
	return w.Flush()
}

// Flush writes the current block of entries, even if it is empty.
func (w *Writer) Flush() error {
	if err := w.flushBlock(); err != nil {
		return err
	}
	w.beginBlock(entriesBlock)
	return nil
}

// Close writes the remaining entries and the summary, without which the backup is incomplete. It does not close the
// underlying writer.
func (w *Writer) Close() error {
	if err := w.flushBlock(); err != nil {
		return err
	}
	return w.writeJSONBlock(summaryBlock, w.summary)
}

// Checksum returns the checksum of all bytes written so far.
func (w *Writer) Checksum() uint64 { return w.sum.Sum64() }

func (w *Writer) writeJSONBlock(kind byte, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	w.beginBlock(kind)
	w.block = append(w.block, text...)
	return w.flushBlock()
}

func (w *Writer) beginBlock(kind byte) { w.block = append(w.block[:0], 0, 0, 0, 0, kind) }

// flushBlock fills in the length of the current block, appends its checksum and writes it.
func (w *Writer) flushBlock() error {
	binary.BigEndian.PutUint32(w.block, uint32(len(w.block)-4))
	_, _ = w.sum.Write(w.block) // never fails
	sum := w.sum.Sum64()
	w.block = binary.BigEndian.AppendUint64(w.block, sum)
	_, _ = w.sum.Write(w.block[len(w.block)-8:])
	_, err := w.to.Write(w.block)
	return err
}
