package disk

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
)

// Pebble can drop a damaged table only by removing its whole key range at once, and refilling that range takes many
// steps. So a repair works on a replacement database, which a restart ignores until it is complete. The replacement
// begins as a checkpoint, which shares the tables through hard links. The range is removed from all of its levels, so
// that no deletion in the damaged table is needed any longer. It then gets both the records of the range and every new
// commit.

const (
	rebuildPollInterval = 20 * time.Millisecond
	flushTimeout        = 30 * time.Second
)

var errCannotShare = errors.New("the intact tables cannot be reused")

// rebuild replaces the database with one in which the records of span are rewritten.
func (l *Log) rebuild(ctx context.Context, span pebble.KeyRange) error {
	size, err := l.store.estimateSize(span)
	if err := cmp.Or(err, l.removeRepairLeftovers(), l.checkRoomToRepair(size)); err != nil {
		return err
	}
	defer l.discardReplacement()
	if err := l.betweenCommits(func() error { return l.openReplacement(ctx, span) }); err != nil {
		return err
	}
	lost, err := l.refill(ctx, span)
	if err != nil {
		return err
	}
	// The source is ahead of the commits. The replacement is consistent once they have caught up with the last batch.
	consistentAt := l.appendedPosition()
	for l.replacement != nil {
		sleep(ctx, rebuildPollInterval)
		err := l.rebuildStep(ctx, func() error {
			if l.committed < consistentAt || !l.store.readers.TryLock() {
				return nil
			}
			defer l.store.readers.Unlock()
			if !l.store.reads.pause() {
				return nil
			}
			defer l.store.reads.resume()
			return l.switchToReplacement(ctx)
		})
		if err != nil {
			return err
		}
	}
	if len(lost) > 0 {
		l.logger.Error("damage has destroyed values that were only on disk; the node copies them from its siblings, if it has any",
			"values", len(lost))
	}
	l.scrub.source.Repaired(lost)
	return nil
}

func (l *Log) appendedPosition() core.Position {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.end
}

// rebuildStep is like betweenCommits, but fails if the repair cannot continue.
func (l *Log) rebuildStep(ctx context.Context, f func() error) error {
	if err := cmp.Or(ctx.Err(), l.replacement.err(), l.store.checkDirectory(), l.checkRoomToRepair(0)); err != nil {
		return err
	}
	return l.betweenCommits(f)
}

// openReplacement sets l.replacement to a database with the committed records outside span.
func (l *Log) openReplacement(ctx context.Context, span pebble.KeyRange) (err error) {
	l.uncopied = make(uncopiedKeys)
	if bytes.Equal(span.Start, allKeys.Start) && bytes.Compare(span.End, allKeys.End) >= 0 {
		l.replacement, err = openPebbleStore(l, replacementName, forWriting)
		return err
	}
	// The checkpoint must not depend on the write-ahead log, in which Pebble can mistake damage for the end.
	if err := l.store.flush(ctx); err != nil {
		return err
	}
	if err := l.openCheckpointWithout(ctx, span); err != nil {
		return fmt.Errorf("%w: %w", errCannotShare, err)
	}
	return nil
}

func (l *Log) openCheckpointWithout(ctx context.Context, span pebble.KeyRange) error {
	if err := l.store.db.Checkpoint(l.path(replacementName)); err != nil {
		return err
	}
	check := &fileCheck{log: l, ctx: ctx}
	for _, path := range l.store.written.paths() {
		if strings.HasPrefix(l.fs.PathBase(path), manifestPrefix) { // the copy of a truncated manifest would look intact
			if err := check.checkWrittenFile(path); err != nil {
				return err
			}
		}
	}
	s, err := openPebbleStore(l, replacementName, forWriting)
	if err != nil {
		return err
	}
	l.replacement = s
	return s.runUntilFatalError(func() error { return s.db.Excise(ctx, span) })
}

// writeToReplacement writes g and the committed position. An error ends only the repair.
func (l *Log) writeToReplacement(g *commitGroup) {
	l.uncopied.apply(g)
	s := l.replacement
	if s == nil || s.err() != nil {
		return
	}
	batch := s.db.NewBatch()
	err := g.addToBatch(batch, l.committed)
	if err == nil {
		err = s.runUntilFatalError(func() error { return errors.Join(batch.Commit(pebble.NoSync), batch.Close()) })
	}
	if err != nil {
		s.fail(err)
	}
}

// discardReplacement cleans up after a repair, whether or not it has succeeded.
func (l *Log) discardReplacement() {
	s := l.replacement
	err := l.betweenCommits(func() error {
		l.replacement = nil
		l.uncopied = nil
		return l.store.checkDirectory()
	})
	if err != nil { // a commit may still be using s, and the next start may need the directories
		if s != nil {
			s.stuck.Store(true)
		}
		return
	}
	if s != nil {
		_ = s.close() // its contents no longer matter
	}
	if err := l.removeRepairLeftovers(); err != nil {
		l.logger.Warn("cannot clean up after a repair", "error", err)
	}
}

// flush writes the memtables to tables. Unlike Pebble's method, it does not wait forever on a full or broken disk.
func (s *pebbleStore) flush(ctx context.Context) error {
	if !s.room.hasRoomFor(spareTables+1) || s.isOutOfSpace() {
		return errors.New("the repair needs more free space")
	}
	return s.runUntilFatalError(func() error {
		flushed, err := s.db.AsyncFlush()
		if err != nil {
			return err
		}
		select {
		case <-flushed:
		case <-s.failed:
		case <-ctx.Done():
		case <-time.After(flushTimeout):
			return fmt.Errorf("the disk has not written a table in %v", flushTimeout)
		}
		return cmp.Or(s.err(), ctx.Err())
	})
}
