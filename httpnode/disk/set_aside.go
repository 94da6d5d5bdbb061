package disk

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/sequitur-kv/sequitur/core"
)

// Before a node discards its records to begin a new incarnation, the log keeps a Pebble checkpoint of them, because
// they may be the last good copy. A checkpoint has its final name only while it is whole and durable: it is created
// and removed under scratchName. The commit loop sets records aside, and a background goroutine removes them.

// setAsideState tracks the copies of earlier incarnations.
type setAsideState struct {
	files sync.Mutex // held while copies are created or removed; taken before Log.mu

	// These fields are guarded by Log.mu.
	incarnations int           // the number of Append calls with forget
	waiting      bool          // there are copies, whose replacement has not been checked yet
	readyAt      core.Position // the position at which this incarnation was first ready with a shard, or 0
	loggedSpare  bool
	loggedFull   bool
	kept         string // the name of a copy that has not been replaced, although the node is ready, or ""
	checking     bool   // a goroutine is checking whether that copy still exists
}

// beginIncarnation voids everything that is known about the previous incarnation.
func (s *setAsideState) beginIncarnation() {
	s.incarnations++
	s.waiting, s.readyAt, s.loggedSpare, s.loggedFull, s.kept = false, 0, false, false, ""
}

func incarnationNumber(name string) int {
	digits, found := strings.CutPrefix(name, incarnationPrefix)
	if n, err := strconv.Atoi(digits); found && err == nil && n > 0 {
		return n
	}
	return 0
}

// listCopies returns the names of the copies of earlier incarnations, oldest first.
func (l *Log) listCopies() ([]string, error) {
	names, err := l.fs.List(l.dir)
	names = slices.DeleteFunc(names, func(name string) bool { return incarnationNumber(name) == 0 })
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(incarnationNumber(a), incarnationNumber(b)) })
	return names, err
}

// resumeSetAside cleans up after a crash, and finds the copies that still wait for their replacement.
func (l *Log) resumeSetAside() error {
	names, err := l.fs.List(l.dir)
	if err == nil && slices.Contains(names, scratchName) {
		err = l.fs.RemoveAll(l.path(scratchName))
	}
	if err != nil {
		return l.dirError("cannot be cleaned up", err)
	}
	l.limitCopies()
	return nil
}

// setRecordsAside makes a durable copy of the committed records, unless they hold no keys. After an error, the caller
// must not discard them.
func (l *Log) setRecordsAside() error {
	l.aside.files.Lock()
	defer l.aside.files.Unlock()
	if mayHoldKeys(l.store) {
		if err := l.checkpoint(); err != nil {
			return fmt.Errorf("the node must rejoin as a new incarnation, but cannot set its old data aside, which is unchanged: %w", err)
		}
	}
	l.limitCopies()
	return nil
}

func (l *Log) checkpoint() error {
	copies, err := l.listCopies()
	if err != nil {
		return err
	}
	number := 1
	if len(copies) > 0 {
		number += incarnationNumber(copies[len(copies)-1])
	}
	scratch := l.path(scratchName)
	if err := l.fs.RemoveAll(scratch); err != nil {
		return err
	}
	if err := l.store.db.Checkpoint(scratch); err != nil {
		return err
	}
	if err := l.fs.Rename(scratch, l.path(incarnationPrefix+strconv.Itoa(number))); err != nil {
		return err
	}
	return syncDirectory(l.fs, l.dir)
}

// limitCopies removes the unmarked partial copies between the oldest and the newest copy, and logs the rest.
func (l *Log) limitCopies() {
	copies, err := l.listCopies()
	for i := len(copies) - 2; i > 0; i-- {
		if !l.isMarkedUnique(copies[i]) && l.isPartialCopy(copies[i]) {
			err = errors.Join(err, l.removeCopy(copies[i]))
			copies = slices.Delete(copies, i, i+1)
		}
	}
	if err != nil {
		l.logger.Warn("cannot clean up the data that was set aside", "directory", l.dir, "error", err)
	}
	for _, name := range copies {
		l.logger.Warn("the data of an earlier incarnation is set aside until this node has copied its shard again; "+
			"if the cluster does not recover, stop all nodes and run kvnode recover on their data directories", "directory", l.path(name))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.aside.waiting = len(copies) > 0 && !l.pending.forget
}

func (l *Log) removeCopy(name string) error {
	scratch := l.path(scratchName)
	if err := l.fs.RemoveAll(scratch); err != nil {
		return err
	}
	if err := l.fs.Rename(l.path(name), scratch); err != nil {
		return err
	}
	if err := syncDirectory(l.fs, l.dir); err != nil {
		return err
	}
	return l.fs.RemoveAll(scratch)
}

// NoteReady declares that the node is a ready member in the state of the last Append, and whether it serves a shard.
// If so, and once that state is durable, a later call removes the data that was set aside for earlier incarnations.
// The node calls it periodically. It does not block.
func (l *Log) NoteReady(servesShard bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch s := &l.aside; {
	case l.closing:
	case s.kept != "" && !s.checking:
		s.checking = true
		l.reading.Go(l.noticeRemovalOfKeptCopies)
	case !s.waiting:
	case !servesShard:
		if !s.loggedSpare {
			s.loggedSpare = true
			l.logger.Warn("this node has no shard, so the data of its earlier incarnation stays set aside; "+
				"assign the node to a shard, or delete that data if the cluster has all keys", "directory", l.path(incarnationPrefix+"*"))
		}
	case s.readyAt == 0:
		s.readyAt = l.end
	case s.readyAt <= l.durable:
		s.waiting = false
		incarnation := s.incarnations
		l.reading.Go(func() { l.removeReplacedCopies(incarnation) })
	}
}

// isRunningAs reports whether the log is open, and no incarnation has begun after the given one.
func (l *Log) isRunningAs(incarnation int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.closing && l.aside.incarnations == incarnation
}

// removeReplacedCopies removes the copies that the given incarnation has replaced. It stops when another one begins,
// because the commit loop then needs the lock.
func (l *Log) removeReplacedCopies(incarnation int) {
	l.aside.files.Lock()
	defer l.aside.files.Unlock()
	copies, err := l.listCopies()
	if err != nil {
		l.logger.Warn("cannot clean up the data that was set aside", "directory", l.dir, "error", err)
	}
	for _, name := range copies {
		removed, err := l.removeOrMarkCopy(name, incarnation)
		switch {
		case errors.Is(err, ErrClosed):
			return
		case err != nil:
			l.logger.Warn("cannot check or remove the data that was set aside; delete it if the cluster has all keys", "directory", l.path(name), "error", err)
		case removed:
			l.logger.Info("removed the data that was set aside, because the cluster has all of its writes", "directory", l.path(name))
			continue
		}
		l.mu.Lock()
		if l.aside.incarnations == incarnation {
			l.aside.kept = name
		}
		l.mu.Unlock()
	}
}

// removeOrMarkCopy removes the named copy unless it has unique writes, whose keys it then lists in the copy.
func (l *Log) removeOrMarkCopy(name string, incarnation int) (removed bool, err error) {
	if l.isMarkedUnique(name) {
		l.logger.Error(keptCopyText, "directory", l.path(name))
		return false, nil
	}
	unique, err := l.findUniqueWrites(name, incarnation)
	switch {
	case err != nil:
		return false, err
	case unique.count == 0:
		return true, l.removeCopy(name)
	}
	l.logger.Error(keptCopyText, "directory", l.path(name), "keys", unique.count, "first-keys", unique.keys)
	return false, writeFileAtomically(l.fs, l.uniqueKeysPath(name), unique.list)
}

const (
	keptCopyText = "this node has started over, and the data that it set aside may be the last copy of acknowledged writes, " +
		"which it had not replicated or its shard has lost; its file " + uniqueKeysName + " lists the keys; save them with " +
		"kvnode backup --allow-missing-shards --data-dir and this directory, restore that backup, then delete the directory"
	fullDiskText = "the disk is full, and holds data that was set aside; enlarge the disk, move that data to another one, " +
		"or delete it if the other replicas are healthy"
)

// noticeRemovalOfKeptCopies ends the problem with a kept copy once the operator has removed all copies.
func (l *Log) noticeRemovalOfKeptCopies() {
	copies, err := l.listCopies()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.aside.checking = false; err == nil && !slices.Contains(copies, l.aside.kept) && l.aside.kept != "" {
		if l.aside.kept = ""; len(copies) > 0 {
			l.aside.kept = copies[0]
		}
	}
}

// SetAsideProblem describes what the operator has to do about data that is set aside, or returns "". isFull says whether
// the disk is full. It does not block.
func (l *Log) SetAsideProblem(isFull bool) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.aside.kept != "":
		return l.path(l.aside.kept) + ": " + keptCopyText
	case l.aside.waiting && isFull:
		return l.path(incarnationPrefix+"*") + ": " + fullDiskText
	}
	return ""
}

// warnIfCopiesFillDisk is called while the disk is full.
func (l *Log) warnIfCopiesFillDisk() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.aside.waiting && !l.aside.loggedFull {
		l.aside.loggedFull = true
		l.logger.Error(fullDiskText, "directory", l.path(incarnationPrefix+"*"))
	}
}
