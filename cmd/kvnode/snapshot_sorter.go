package main

import (
	"bufio"
	"cmp"
	"container/heap"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
)

const (
	sorterMemory      = 32 << 20 // bytes of entries that a snapshot keeps in memory
	sortEntryOverhead = 80       // approximate bytes of an entry, besides its key and value
)

// entrySorter is an external merge sort that keeps only the last entry of each key. Its temporary file is a sequence of
// sorted runs. Each is in the backup format, so that its checksums protect the data on the way.
type entrySorter struct {
	dir   string // for the temporary file; "" is the system's default
	limit int    // size of a run in memory, in bytes

	entries []numberedEntry
	size    int
	count   uint64   // of all entries, including those in the file
	file    *os.File // nil until the first run is full
	ends    []int64  // the offset after each run
}

// numberedEntry is an entry with its position in a run, or with the number of its run.
type numberedEntry struct {
	core.BackupEntry
	number int
}

// compareEntries orders entries by key, and puts the last entry of a key first.
func compareEntries(a, b numberedEntry) int {
	return cmp.Or(strings.Compare(a.Key, b.Key), b.number-a.number)
}

func (s *entrySorter) begin(backup.Header) error {
	s.close()
	*s = entrySorter{dir: s.dir, limit: s.limit}
	return nil
}

func (s *entrySorter) add(e core.BackupEntry) error {
	s.count++
	s.entries = append(s.entries, numberedEntry{e, len(s.entries)})
	if s.size += len(e.Key) + len(e.Value) + sortEntryOverhead; s.size < s.limit {
		return nil
	}
	if err := s.writeRun(); err != nil {
		return fmt.Errorf("cannot write a temporary file in %s: %w", cmp.Or(s.dir, "$TMPDIR"), err)
	}
	return nil
}

// writeRun moves the entries in memory to the file.
func (s *entrySorter) writeRun() (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp(s.dir, ".kvnode-snapshot-"); err != nil {
			return err
		}
		_ = os.Remove(s.file.Name()) // leaves nothing behind after a kill; where this fails, close removes the file
	}
	slices.SortFunc(s.entries, compareEntries)
	buffered := bufio.NewWriter(s.file)
	w, err := backup.NewWriter(buffered, backup.Header{Expiring: true})
	for i := 0; i < len(s.entries) && err == nil; i++ {
		err = w.Add(&s.entries[i].BackupEntry)
	}
	if err != nil {
		return err
	}
	if err := cmp.Or(w.Close(), buffered.Flush()); err != nil {
		return err
	}
	end, err := s.file.Seek(0, io.SeekCurrent)
	clear(s.entries)
	s.entries, s.size, s.ends = s.entries[:0], 0, append(s.ends, end)
	return err
}

// openRuns returns a function for each run, oldest first, that returns its next entry or io.EOF.
func (s *entrySorter) openRuns() (runs []func() (core.BackupEntry, error), err error) {
	start := int64(0)
	for _, end := range s.ends {
		r, err := backup.NewReader(io.NewSectionReader(s.file, start, end-start))
		if err != nil {
			return nil, err
		}
		runs, start = append(runs, r.NextWithRecords), end
	}
	slices.SortFunc(s.entries, compareEntries)
	rest := s.entries
	return append(runs, func() (e core.BackupEntry, err error) {
		if len(rest) == 0 {
			return e, io.EOF
		}
		e, rest = rest[0].BackupEntry, rest[1:]
		return e, nil
	}), nil
}

// forEach calls yield with the last entry of each key, in byte order, unless that is a deletion.
func (s *entrySorter) forEach(yield func(*core.BackupEntry) error) error {
	runs, err := s.openRuns()
	var heads entryHeap
	advance := func(run int) {
		if e, failed := runs[run](); failed == nil {
			heap.Push(&heads, &numberedEntry{e, run})
		} else if !errors.Is(failed, io.EOF) {
			err = failed
		}
	}
	for run := range runs {
		advance(run)
	}
	for last := ""; len(heads) > 0 && err == nil; {
		e := heads[0]
		if e.Key != last && !e.Deleted {
			if err := yield(&e.BackupEntry); err != nil {
				return err
			}
		}
		last = e.Key
		heap.Pop(&heads)
		advance(e.number)
	}
	if err != nil {
		return fmt.Errorf("cannot read the temporary file: %w", err)
	}
	return nil
}

// writeKeys is like forEach, but shows the progress, and stops when ctx ends.
func (s *entrySorter) writeKeys(ctx context.Context, env environment, write func(*core.BackupEntry) error) error {
	bar := newProgressBar(env, "writing", s.count)
	defer bar.finish()
	return s.forEach(func(e *core.BackupEntry) error {
		if ctx.Err() != nil {
			return errInterrupted
		}
		bar.increment()
		return write(e)
	})
}

func (s *entrySorter) close() {
	if s.file != nil {
		s.file.Close()
		_ = os.Remove(s.file.Name()) // usually gone already
	}
}

// entryHeap implements heap.Interface. Its Pop discards the entry.
type entryHeap []*numberedEntry

func (h *entryHeap) Len() int           { return len(*h) }
func (h *entryHeap) Less(i, j int) bool { return compareEntries(*(*h)[i], *(*h)[j]) < 0 }
func (h *entryHeap) Swap(i, j int)      { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }
func (h *entryHeap) Push(e any)         { *h = append(*h, e.(*numberedEntry)) }
func (h *entryHeap) Pop() any           { *h = (*h)[:len(*h)-1]; return nil }
