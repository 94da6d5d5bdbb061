package disk

import (
	"errors"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/internal/base/errno"
)

// Pebble flushes and compacts in the background. When that fails, it retries immediately and forever, and it stalls
// writes once the backlog is too large. These constants limit the retries and the logging.
const (
	retryInterval     = time.Second      // pause before a failed flush or compaction is retried
	failureTimeout    = 10 * time.Second // an error other than "no space" is fatal after this long
	logInterval       = time.Minute      // minimum time between identical log lines
	slowDiskThreshold = 5 * time.Second  // slower writes and syncs are logged
)

// compactionErrorState tracks failures of Pebble's flushes and compactions.
type compactionErrorState struct {
	noSpaceIsFatal bool // do not wait for space to become free

	mu       sync.Mutex
	err      error     // error of the last flush or compaction; nil if it succeeded
	since    time.Time // first failure in the current series
	last     time.Time // latest failure
	aborted  time.Time // when a compaction was last aborted for lack of room, which is not a failure
	logLimit logLimiter
}

// logLimiter limits a log line to once per logInterval.
type logLimiter struct {
	mu   sync.Mutex
	next time.Time
}

func (s *logLimiter) allow() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if now.Before(s.next) {
		return false
	}
	s.next = now.Add(logInterval)
	return true
}

// onBackgroundError handles a failed flush or compaction in Pebble. While the database is being opened the first
// failure is fatal, because opening waits for a flush and would otherwise hang. It is also fatal to a replacement,
// whose memtables would grow without bound.
func (s *pebbleStore) onBackgroundError(err error) {
	if errors.Is(err, ErrClosed) || s.reportDamage(err) {
		return
	}
	c := &s.background
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if now.Sub(c.last) > failureTimeout { // the previous failure has not recurred
		c.err = nil
	}
	if errors.Is(err, errNoRoomToCompact) {
		c.aborted = now
	} else {
		if c.err == nil {
			c.since = now
		}
		c.err = err
		c.last = now
		if !s.ready.Load() || s.isReplacement || now.Sub(c.since) >= failureTimeout && (c.noSpaceIsFatal || !errno.Is(err, errno.NoSpace)) {
			s.fail(err)
			return
		}
	}
	if c.logLimit.allow() {
		s.logger.Warn("background maintenance of the data directory failed; retrying", "error", err)
	}
}

// onBackgroundDone is called when a flush or compaction ends, and clears the recorded error if it succeeded. Pebble
// reports failures to onBackgroundError as well.
func (s *pebbleStore) onBackgroundDone(err error) {
	if err != nil {
		return
	}
	c := &s.background
	c.mu.Lock()
	defer c.mu.Unlock()
	c.err = nil
}

// isOutOfSpace reports whether background work is failing for lack of space. That can happen while the file system
// reports free space, because of a quota or a lack of inodes.
func (s *pebbleStore) isOutOfSpace() bool {
	s.background.mu.Lock()
	defer s.background.mu.Unlock()
	return errno.Is(s.background.err, errno.NoSpace)
}

// throttleRetry slows down Pebble's retries of a failed flush or compaction, by sleeping until retryInterval has passed
// since the last failure. An aborted compaction delays only compactions, because writes wait for flushes. It must be
// called where Pebble holds no lock.
func (s *pebbleStore) throttleRetry(category vfs.DiskWriteCategory) {
	c := &s.background
	c.mu.Lock()
	wait := time.Duration(0)
	if c.err != nil {
		wait = time.Until(c.last.Add(retryInterval))
	}
	if category == compactionCategory {
		wait = max(wait, time.Until(c.aborted.Add(retryInterval)))
	}
	c.mu.Unlock()
	if wait <= 0 {
		return
	}
	ending := s.ending
	if s.stuck.Load() {
		ending = nil // an abandoned database is never closed, so it would retry at full speed forever
	}
	select {
	case <-time.After(wait):
	case <-ending:
	}
}

// onDiskSlow is called repeatedly while a disk operation is overdue.
func (s *pebbleStore) onDiskSlow(info vfs.DiskSlowInfo) {
	if s.slow.allow() {
		s.logger.Warn("the disk is slow", "what", info.String())
	}
}
