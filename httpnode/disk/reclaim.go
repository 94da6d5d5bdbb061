package disk

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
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

// reclaimer frees the space of deleted and overwritten values.
type reclaimer struct {
	isClean atomic.Bool        // no key has changed since the last pass began
	wanted  chan struct{}      // holds a request for a pass
	stop    context.CancelFunc // nil before Start
	running sync.WaitGroup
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
		if l.store.db.Metrics().Snapshots.Count == 0 && !l.reclaim.isClean.Swap(true) { // a backup would keep the old values
			before, _ := l.store.room.free()
			err := l.store.compactInRanges(ctx)
			after, _ := l.store.room.free()
			l.logger.Debug("compacted the data directory to free space", "before", before, "after", after, "error", err)
			if err != nil && (after > before || errors.Is(err, errNoRoomToFlush)) { // another attempt may get further
				l.reclaim.isClean.Store(false)
			}
		}
		select {
		case <-time.After(min(max(reclaimPauseFactor*time.Since(begin), minReclaimPause), maxReclaimPause)):
		case <-ctx.Done():
			return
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
		if !s.room.allowsFlush() { // Compact starts a file of the write-ahead log, and a failure there is fatal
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

// rangeEnds returns the last key of each table in the lowest level, and the end of all records.
func rangeEnds(levels [][]pebble.SSTableInfo) (ends [][]byte) {
	for _, table := range levels[len(levels)-1] {
		ends = append(ends, table.Largest.UserKey)
	}
	return append(ends, recordsEnd)
}
