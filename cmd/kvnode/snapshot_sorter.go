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
	"runtime/debug"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
)

const (
	sorterMemory      = 32 << 20  // bytes of entries that a snapshot keeps in memory
	sortEntryOverhead = 240       // bytes of an entry besides its key and value: 80, and the copies that a growing slice leaves
	runBufferBytes    = 768 << 10 // at most this much memory reads a run of small entries
)

// limitGarbage keeps the heap close to the sorter's memory. By default it would reach anything up to twice that,
// depending on when collections happen, and a longer run would come closer to the worst case.
func limitGarbage(env environment) {
	const gcPercent = 25
	if env.ownsProcess && env.getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
}

// entrySorter is an external merge sort that keeps only the last entry of each key. Its temporary file is a sequence of
// sorted runs. Each is in the backup format, so that its checksums protect the data on the way.
type entrySorter struct {
	dir    string // for the temporary file; "" is the system's default
	limit  int    // size of a run in memory, in bytes
	byTime bool   // the last entry of a key is the one with the latest timestamp, as in the backups of nodes

	entries []numberedEntry
	size    int
	largest int      // size of the largest entry
	count   uint64   // of all entries, including those in the file
	file    *os.File // nil until the first run is full
	ends    []int64  // the offset after each run
}

// numberedEntry is an entry with its position in a run, or with the number of its run.
type numberedEntry struct {
	core.BackupEntry
	number int
	rank   hlc.Time // takes precedence over number
}

func (s *entrySorter) numbered(e core.BackupEntry, number int) numberedEntry {
	if s.byTime {
		return numberedEntry{e, number, e.Time}
	}
	return numberedEntry{e, number, 0}
}

// compareEntries orders entries by key, and puts the last entry of a key first.
func compareEntries(a, b numberedEntry) int {
	return cmp.Or(strings.Compare(a.Key, b.Key), cmp.Compare(b.rank, a.rank), b.number-a.number)
}

func (s *entrySorter) begin(header backup.Header) error {
	s.close()
	*s = entrySorter{dir: s.dir, limit: s.limit, byTime: header.Scope == backup.ScopeNode}
	return nil
}

func (s *entrySorter) add(e core.BackupEntry) error {
	s.count++
	s.entries = append(s.entries, s.numbered(e, len(s.entries)))
	size := len(e.Key) + len(e.Value) + sortEntryOverhead
	s.largest = max(s.largest, size)
	s.size += size
	if s.size < s.limit {
		return nil
	}
	return s.spill()
}

// spill moves the entries in memory to the file.
func (s *entrySorter) spill() error {
	err := s.appendRun([]sortedRun{s.runInMemory()})
	clear(s.entries)
	s.entries = s.entries[:0]
	s.size = 0
	return err
}

// sortedRun returns the next entry of a run, or io.EOF.
type sortedRun func() (core.BackupEntry, error)

// appendRun merges runs into one at the end of the file.
func (s *entrySorter) appendRun(runs []sortedRun) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("cannot write a temporary file in %s: %w", cmp.Or(s.dir, "$TMPDIR"), err)
		}
	}()
	if s.file == nil {
		if s.file, err = os.CreateTemp(s.dir, ".kvnode-snapshot-"); err != nil {
			return err
		}
		_ = os.Remove(s.file.Name()) // leaves nothing behind after a kill; where this fails, close removes the file
	}
	buffered := bufio.NewWriter(s.file)
	w, err := backup.NewWriter(buffered, backup.Header{WithGuards: true})
	if err != nil {
		return err
	}
	if err := cmp.Or(s.merge(runs, w.Add), w.Close(), buffered.Flush()); err != nil {
		return err
	}
	end, err := s.file.Seek(0, io.SeekCurrent)
	s.ends = append(s.ends, end)
	return err
}

func (s *entrySorter) runInMemory() sortedRun {
	slices.SortFunc(s.entries, compareEntries)
	rest := s.entries
	return func() (e core.BackupEntry, err error) {
		if len(rest) == 0 {
			return e, io.EOF
		}
		e, rest = rest[0].BackupEntry, rest[1:]
		return e, nil
	}
}

// openRuns opens consecutive runs of the file, of which the first begins at the offset start.
func (s *entrySorter) openRuns(start int64, ends []int64) (runs []sortedRun, err error) {
	for _, end := range ends {
		r, err := backup.NewReader(io.NewSectionReader(s.file, start, end-start))
		if err != nil {
			return nil, fmt.Errorf("cannot read the temporary file: %w", err)
		}
		runs = append(runs, r.NextWithRecords)
		start = end
	}
	return runs, nil
}

// fanIn returns the number of runs that can be read at once within sorterMemory. Each holds an entry, and a buffer that
// may have doubled to fit it.
func (s *entrySorter) fanIn() int { return max(2, sorterMemory/(runBufferBytes+3*s.largest)) }

// reduceRuns replaces the file by one that has a run for every fanIn runs.
func (s *entrySorter) reduceRuns() error {
	old := entrySorter{file: s.file, ends: s.ends}
	defer old.close()
	s.file = nil
	s.ends = nil
	start := int64(0)
	for ends := range slices.Chunk(old.ends, s.fanIn()) {
		runs, err := old.openRuns(start, ends)
		if err != nil {
			return err
		}
		if err := s.appendRun(runs); err != nil {
			return err
		}
		start = ends[len(ends)-1]
	}
	return nil
}

// forEach calls yield with the last entry of each key, in byte order, unless that is a deletion.
func (s *entrySorter) forEach(yield func(*core.BackupEntry) error) error {
	if s.file != nil { // the buffers of the runs need the memory of the entries
		if err := s.spill(); err != nil {
			return err
		}
		s.entries = nil
	}
	for len(s.ends) > s.fanIn() {
		if err := s.reduceRuns(); err != nil {
			return err
		}
	}
	runs, err := s.openRuns(0, s.ends)
	if err != nil {
		return err
	}
	return s.merge(append(runs, s.runInMemory()), func(e *core.BackupEntry) error {
		if e.Deleted {
			return nil
		}
		return yield(e)
	})
}

// merge calls yield with the last entry of each key, in byte order. The oldest run comes first.
func (s *entrySorter) merge(runs []sortedRun, yield func(*core.BackupEntry) error) (err error) {
	var heads entryHeap
	advance := func(head *numberedEntry) {
		if e, failed := runs[head.number](); failed == nil {
			*head = s.numbered(e, head.number)
			heap.Push(&heads, head)
		} else if !errors.Is(failed, io.EOF) {
			err = failed
		}
	}
	for run := range runs {
		advance(&numberedEntry{number: run})
	}
	for last := ""; len(heads) > 0 && err == nil; {
		e := heads[0]
		if e.Key != last {
			if err := yield(&e.BackupEntry); err != nil {
				return err
			}
		}
		last = e.Key
		heap.Pop(&heads)
		advance(e)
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
