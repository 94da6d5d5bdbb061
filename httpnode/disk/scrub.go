package disk

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/diskcheck"
)

// A repair needs the keys in the node's memory, so damage must be found before the next start. The scrubber therefore
// reads all files while the node runs. One goroutine does all checks and repairs, in rounds.

const (
	scrubBytesPerSecond = 4 << 20 // unless the check was requested, or damage is known
	scrubPauseFactor    = 9       // the pause after a round is this multiple of its duration
	minScrubPause       = time.Minute
	minRepairPause      = 10 * time.Second // while damage remains, the pause equals the duration, within these bounds
	maxRepairPause      = 5 * time.Minute
	maxRepairedNames    = 100
)

// scrubber is the state of the checks and repairs.
type scrubber struct {
	source diskcheck.Source // nil if the log is neither checked nor repaired
	wake   chan struct{}    // holds a request for a round

	mu        sync.Mutex
	status    diskcheck.Status
	requested bool // CheckNow was called after the current round began
}

// RepairFrom makes the log check its files in the background, and repair them with the records of source. Otherwise
// damage is a fatal error. It must be called before Restore.
func (l *Log) RepairFrom(source diskcheck.Source) {
	l.scrub.source = source
	l.scrub.wake = make(chan struct{}, 1)
	l.unscanned = make(unscannedRecords)
}

// CheckStatus returns the state of the checks and repairs. It does not block.
func (l *Log) CheckStatus() (status diskcheck.Status) {
	l.scrub.update(func(s *diskcheck.Status) { status = cloneStatus(s) })
	return status
}

// CheckNow requests a check at full speed. It returns the status with the earlier repairs, and forgets them.
func (l *Log) CheckNow() (status diskcheck.Status) {
	l.scrub.update(func(s *diskcheck.Status) {
		l.scrub.requested = true
		s.Checking = true
		status = cloneStatus(s)
		s.Repaired = nil
		s.UnreviewedAt = time.Time{}
	})
	l.scrub.startRound()
	return status
}

func cloneStatus(s *diskcheck.Status) diskcheck.Status {
	clone := *s
	clone.Damaged = append([]string{}, s.Damaged...)
	clone.Repaired = append([]string{}, s.Repaired...)
	return clone
}

// update calls f under the mutex.
func (s *scrubber) update(f func(*diskcheck.Status)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.status)
}

func (s *scrubber) startRound() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// addProgress counts bytes, and reports whether the round should run at full speed.
func (s *scrubber) addProgress(bytes int) (isUrgent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status.Bytes += uint64(bytes)
	return s.status.Checking || len(s.status.Damaged) > 0
}

func (l *Log) isDamaged() bool { return len(l.CheckStatus().Damaged) > 0 }

// noteDamage records that the named file is damaged, and reports whether that is new.
func (l *Log) noteDamage(name string, cause error) (isNew bool) {
	l.scrub.update(func(s *diskcheck.Status) {
		isNew = !slices.Contains(s.Damaged, name)
		if isNew {
			s.Damaged = append(s.Damaged, name)
		}
	})
	if isNew {
		l.logger.Error("a file is damaged; keep the node running until it has repaired it", "file", l.path(name), "damage", cause.Error())
	}
	return isNew
}

func (l *Log) noteRepair(name string) {
	l.scrub.update(func(s *diskcheck.Status) {
		s.Damaged = slices.DeleteFunc(s.Damaged, func(other string) bool { return other == name })
		s.Repaired = append(s.Repaired[max(0, len(s.Repaired)+1-maxRepairedNames):], name)
		s.Repairs++
		if !s.Checking {
			s.UnreviewedAt = time.Now()
		}
	})
	l.logger.Warn("repaired a damaged file; the disk may be failing", "file", l.path(name))
}

// nameInStore returns the name, relative to the data directory, of the database's file at path.
func (l *Log) nameInStore(path string) string { return l.fs.PathJoin(storeName, l.fs.PathBase(path)) }

// onTableDamage starts a repair when Pebble has met damage in the table at path, or in an unknown one if path is empty.
func (l *Log) onTableDamage(path string, cause error) {
	name := storeName
	if path != "" {
		name = l.nameInStore(path)
	} else if l.isDamaged() {
		return
	}
	if l.noteDamage(name, cause) {
		l.scrub.startRound()
	}
}

// runScrubLoop runs rounds until ctx is done.
func (l *Log) runScrubLoop(ctx context.Context) {
	pause := minScrubPause
	for {
		select {
		case <-l.scrub.wake:
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		begin := time.Now()
		l.scrub.update(func(*diskcheck.Status) { l.scrub.requested = false })
		err := l.checkAndRepair(ctx)
		if ctx.Err() != nil {
			return
		}
		l.endRound(err)
		pause = max(minScrubPause, scrubPauseFactor*time.Since(begin))
		if l.isDamaged() {
			pause = min(max(minRepairPause, time.Since(begin)), maxRepairPause)
		}
	}
}

func (l *Log) checkAndRepair(ctx context.Context) error {
	if err := l.store.err(); err != nil {
		return err
	}
	err := l.checkFiles(ctx)
	if !l.isDamaged() {
		return err
	}
	if err := cmp.Or(ctx.Err(), l.store.err(), l.store.checkDirectory()); err != nil {
		return err
	}
	if err := l.repairFiles(ctx); err != nil {
		return err
	}
	return l.checkFiles(ctx) // the disk may have damaged the new files too
}

func (l *Log) endRound(err error) {
	text := ""
	if err != nil {
		text = err.Error()
		l.logger.Warn("cannot check or repair the data directory; retrying later", "error", text)
	}
	l.scrub.update(func(s *diskcheck.Status) {
		s.Checking = l.scrub.requested
		s.Error = text
	})
}
