package disk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
)

// Before a node discards its records to begin a new incarnation, the log keeps a Pebble checkpoint of them, because
// they may be the last good copy. A checkpoint has its final name only while it is whole and durable: it is created
// and removed under scratchName. The commit loop sets records aside, and a background goroutine removes them.

// setAsideState tracks the copies of earlier incarnations.
type setAsideState struct {
	files sync.Mutex // held while copies are created or removed; taken before Log.mu

	// These fields are guarded by Log.mu.
	incarnations int           // the number of Append calls with forget
	waiting      bool          // there are copies that have not been compared with the cluster
	readyAt      core.Position // the position at which this incarnation was first ready, or 0
	retryAt      time.Time     // no comparison begins earlier
	checking     bool          // a goroutine is running checkCopies
	loggedFull   bool
	kept         map[string]keptCopy // by name
	readCluster  versionReader
}

// compareRetryDelay is the pause after a comparison for which the cluster was unavailable.
const compareRetryDelay = 2 * time.Second

// beginIncarnation voids everything that is known about the previous incarnation.
func (s *setAsideState) beginIncarnation() {
	s.incarnations++
	s.waiting = false
	s.readyAt = 0
	s.loggedFull = false
}

func compareCopies(a, b string) int { return cmp.Compare(incarnationNumber(a), incarnationNumber(b)) }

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
	slices.SortFunc(names, compareCopies)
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

// limitCopies removes the unmarked partial copies between the oldest and the newest copy, and reports the rest.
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
	waiting := false
	for _, name := range copies {
		if l.isMarkedUnique(name) {
			list, err := l.readUniqueKeys(name)
			l.keepCopy(name, list, err)
			continue
		}
		waiting = true
		l.logger.Warn("the data of an earlier incarnation is set aside until this node has compared it with the cluster; "+
			"if the cluster does not recover, stop all nodes and run kvnode recover on their data directories", "directory", l.path(name))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.aside.waiting = waiting && !l.pending.forget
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

// ReadClusterWith sets the function with which the log reads the keys that this node does not hold. The function returns
// the value or tombstone of a key with its timestamp, or else the epoch of its owner's watermark. It is called
// concurrently.
func (l *Log) ReadClusterWith(read func(ctx context.Context, key string) (v *store.Version, watermarkEpoch uint64, err error)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.aside.readCluster = read
}

// NoteReady declares that the node is a ready member in the state of the last Append, and whether it serves a shard.
// Once that state is durable, a later call compares the data of earlier incarnations with the cluster, and removes it
// unless it has unique writes. Without a shard, that needs ReadClusterWith. The node calls it periodically. It does not
// block.
func (l *Log) NoteReady(servesShard bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &l.aside
	canCompare := s.waiting && (servesShard || s.readCluster != nil)
	if canCompare && s.readyAt == 0 {
		s.readyAt = l.end
		return
	}
	isDue := canCompare && s.readyAt <= l.durable && !time.Now().Before(s.retryAt)
	if l.closing || s.checking || !isDue && len(s.kept) == 0 {
		return
	}
	s.checking = true
	incarnation := s.incarnations
	l.reading.Go(func() { l.checkCopies(incarnation, isDue) })
}

// isRunningAs reports whether the log is open, and no incarnation has begun after the given one.
func (l *Log) isRunningAs(incarnation int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.closing && l.aside.incarnations == incarnation
}

// checkCopies notices the copies that the operator has removed. If compare is set, it also removes or keeps each waiting
// copy. It stops when the given incarnation ends, because the commit loop then needs the lock.
func (l *Log) checkCopies(incarnation int, compare bool) {
	l.aside.files.Lock()
	defer l.aside.files.Unlock()
	l.forgetRemovedCopies()
	isDone := compare && l.compareWaitingCopies(incarnation)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.aside.checking = false
	switch {
	case !compare || l.aside.incarnations != incarnation:
	case isDone:
		l.aside.waiting = false
	default:
		l.aside.retryAt = time.Now().Add(compareRetryDelay)
	}
}

// compareWaitingCopies removes each unmarked copy unless it has unique writes, whose keys it then lists in the copy. It
// reports whether it has decided on all copies.
func (l *Log) compareWaitingCopies(incarnation int) bool {
	copies, err := l.listCopies()
	if err != nil {
		l.logger.Warn("cannot clean up the data that was set aside", "directory", l.dir, "error", err)
		return false
	}
	for _, name := range slices.DeleteFunc(copies, l.isMarkedUnique) {
		unique, err := l.findUniqueWrites(context.Background(), name, incarnation, nil)
		switch {
		case errors.Is(err, ErrClosed), errors.Is(err, errClusterUnavailable):
			return false
		case err != nil && l.isDamaged(): // the copy may be intact
			return false
		case err != nil:
		case len(unique) > 0:
			err = writeFileAtomically(l.fs, l.uniqueKeysPath(name), unique.Append(nil))
		default:
			err = l.removeCopy(name)
		}
		if err != nil || len(unique) > 0 {
			l.keepCopy(name, unique, err)
		} else {
			l.logger.Info("removed the data that was set aside, because the cluster has all of its writes", "directory", l.path(name))
		}
	}
	return true
}
