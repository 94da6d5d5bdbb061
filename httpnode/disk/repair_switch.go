package disk

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
)

// A complete replacement takes the place of the damaged database in two durable renames. The first one, of storeName to
// replacedName, commits the repair: after a crash, the next start does the second.

// switchToReplacement completes the replacement, and makes it the log's database. The caller excludes commits and
// readers. Once the old database is closed, an error is fatal.
func (l *Log) switchToReplacement(ctx context.Context) error {
	next := l.replacement
	l.writeToReplacement(&commitGroup{records: l.unscanned.all()})
	if err := next.flush(ctx); err != nil {
		return err
	}
	l.replacement = nil
	if err := cmp.Or(next.close(), next.err(), l.store.checkDirectory()); err != nil {
		return err
	}
	err := l.reopenStore()
	if err != nil {
		l.store.stuck.Store(true) // Pebble panics if a database is closed twice
		l.store.fail(err)
	}
	return err
}

func (l *Log) reopenStore() error {
	s := l.store
	s.room.aborts.Store(true)
	if err := s.runUntilFatalError(s.db.Close); err != nil {
		l.logger.Warn("the damaged database did not close cleanly", "error", err.Error())
	}
	s.open.Store(false)
	if err := s.err(); err != nil {
		return err
	}
	s.wal.Store(nil)
	for _, path := range s.written.paths() {
		s.written.remove(path)
	}
	if err := l.renameDurably(storeName, replacedName); err != nil {
		return err
	}
	if err := l.promoteReplacement(); err != nil {
		return err
	}
	defer s.room.aborts.Store(false)
	return s.runUntilFatalError(s.openDatabase)
}

// promoteReplacement does the second rename. The checksum of the old manifest must stay until the first one is durable,
// because it may be the only sign of the damage.
func (l *Log) promoteReplacement() error {
	if err := l.watermark.clearManifest(); err != nil {
		return err
	}
	return l.renameDurably(replacementName, storeName)
}

func (l *Log) renameDurably(from, to string) error {
	if err := l.fs.Rename(l.path(from), l.path(to)); err != nil {
		return err
	}
	return syncDirectory(l.fs, l.dir)
}

// isBetweenRenames reports whether a process has ended after the first rename, so that the records are in
// replacementName.
func (l *Log) isBetweenRenames() bool {
	_, errStore := l.fs.Stat(l.path(storeName))
	_, errReplaced := l.fs.Stat(l.path(replacedName))
	_, errReplacement := l.fs.Stat(l.path(replacementName))
	return errors.Is(errStore, os.ErrNotExist) && errReplaced == nil && errReplacement == nil
}

// resumeSwitch completes a switch that a crash has interrupted.
func (l *Log) resumeSwitch() error {
	if !l.isBetweenRenames() {
		return nil
	}
	if err := syncDirectory(l.fs, l.dir); err != nil {
		return err
	}
	l.known = syncWatermark{position: l.known.position}
	return l.promoteReplacement()
}

// removeRepairLeftovers durably removes an incomplete replacement, or the database that was replaced.
func (l *Log) removeRepairLeftovers() error {
	names, err := l.fs.List(l.dir)
	if err != nil || !slices.Contains(names, replacementName) && !slices.Contains(names, replacedName) {
		return err
	}
	if err := syncDirectory(l.fs, l.dir); err != nil { // an earlier process may not have synced the second rename
		return err
	}
	return errors.Join(l.fs.RemoveAll(l.path(replacementName)), l.fs.RemoveAll(l.path(replacedName)), syncDirectory(l.fs, l.dir))
}
