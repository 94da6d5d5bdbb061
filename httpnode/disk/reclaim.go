package disk

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
)

// A deleted value stays on disk until a compaction merges it with its tombstone. Pebble compacts as new data arrives,
// and a full disk gets none. So the log then compacts the store itself, in ranges that need little space.

// The pause after a pass over the store is a multiple of its duration, within these bounds.
const (
	reclaimPauseFactor = 4
	minReclaimPause    = time.Second
	maxReclaimPause    = time.Minute
)

// reclaimFlushInterval is the time between flushes while a pass is running.
const reclaimFlushInterval = 10 * time.Second

// reclaimer frees the space of deleted and overwritten values.
type reclaimer struct {
	isClean atomic.Bool   // no key has changed since the last pass began, or flushed
	wanted  chan struct{} // holds a request for a pass
}

var versionPrefix = core.VersionRecordKey("")

// noteCommitted is called with the records of each commit.
func (r *reclaimer) noteCommitted(records []core.Record) {
	if r.isClean.Load() && slices.ContainsFunc(records, func(r core.Record) bool { return bytes.HasPrefix(r.Key, versionPrefix) }) {
		r.isClean.Store(false)
	}
}

// request schedules a pass, if one may free anything. It does not block.
func (r *reclaimer) request() {
	if !r.isClean.Load() {
		select {
		case r.wanted <- struct{}{}:
		default:
		}
	}
}

// runReclaimLoop runs the requested passes until ctx is done.
func (l *Log) runReclaimLoop(ctx context.Context) {
	for {
		select {
		case <-l.reclaim.wanted:
		case <-ctx.Done():
			return
		}
		begin := time.Now()
		if l.store.beginRead() != nil {
			return
		}
		if l.store.db.Metrics().Snapshots.Count == 0 && !l.reclaim.isClean.Swap(true) { // a backup would keep the old values
			before, _ := l.store.room.free()
			err := l.runReclaimPass(ctx)
			after, _ := l.store.room.free()
			l.logger.Debug("compacted the data directory to free space", "before", before, "after", after, "error", err)
			if err != nil && (after > before || errors.Is(err, errNoRoomToFlush)) { // another attempt may get further
				l.reclaim.isClean.Store(false)
			}
		}
		l.store.endRead()
		select {
		case <-time.After(min(max(reclaimPauseFactor*time.Since(begin), minReclaimPause), maxReclaimPause)):
		case <-ctx.Done():
			return
		}
	}
}

// runReclaimPass compacts the store, and meanwhile flushes new tombstones. Pebble runs its own compactions first, and
// retries an aborted one forever, so the pass may wait until enough tombstones are flushed for that one to fit.
func (l *Log) runReclaimPass(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- l.store.compactInRanges(ctx) }()
	for hasFlushed := false; ; {
		select {
		case err := <-done:
			if hasFlushed { // the pass may have missed those tombstones
				l.reclaim.isClean.Store(false)
			}
			return err
		case <-time.After(reclaimFlushInterval):
			if l.isDamaged() { // that compaction may never succeed, and the repair waits for this pass
				l.reclaim.isClean.Store(false)
				cancel()
				continue
			}
			if l.store.canFlush() && !l.reclaim.isClean.Swap(true) {
				hasFlushed = true
				_, _ = l.store.db.AsyncFlush() // onBackgroundError gets the errors of the flush
			}
		}
	}
}

var errNoRoomToFlush = errors.New("too little free space to begin a compaction")

// compactInRanges compacts the whole store. It skips a range that fails, since the others may still free space, and
// returns the last error.
func (s *pebbleStore) compactInRanges(ctx context.Context) (last error) {
	levels, err := s.db.SSTables()
	if err != nil {
		return err
	}
	start := firstRecord
	for _, end := range rangeEnds(levels) {
		if bytes.Compare(start, end) >= 0 {
			continue
		}
		if !s.canFlush() { // Compact begins with a flush
			return errNoRoomToFlush
		}
		if err := s.db.Compact(ctx, start, end, false); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			last = err
		}
		start = end
	}
	return last
}

// canFlush reports whether an extra flush is safe. It starts a file of the write-ahead log, where a failure is fatal. It
// also adds a sublevel, which stays for as long as compactions are aborted.
func (s *pebbleStore) canFlush() bool {
	return s.room.hasRoomFor(spareTables+1) && !s.isOutOfSpace() && s.sublevels() < maxSublevels-unpacedSublevels
}

// rangeEnds returns the last key of each table in the lowest level, and the end of all records.
func rangeEnds(levels [][]pebble.SSTableInfo) (ends [][]byte) {
	for _, table := range levels[len(levels)-1] {
		ends = append(ends, table.Largest.UserKey)
	}
	return append(ends, recordsEnd)
}
