package disk

import (
	"errors"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble moves what was written from its log into tables, and merges these, beside what it is asked for. When that
// fails it tries again at once, for ever, and writes stop when too much has piled up.
const (
	retryInterval  = time.Second      // between two attempts
	failureTimeout = 10 * time.Second // until a failure that no room would end ends the log
	logInterval    = time.Minute      // between log lines that say the same
	slowAfter      = 5 * time.Second  // a write, or a sync, is a matter for the log
)

// backgroundStatus is how Pebble fares with its own work.
type backgroundStatus struct {
	noSpaceIsFatal bool // no room is a failure like any other: nobody waits until there is some

	mu       sync.Mutex
	err      error     // of the last attempt; nil: it was done
	since    time.Time // it has failed
	last     time.Time // it failed
	logLimit logLimiter
}

// logLimiter says whether it is time for a log line again.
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

// onBackgroundError hears of an attempt that failed. While the store is being opened, which waits for it, the first one counts.
func (s *store) onBackgroundError(err error) {
	c := &s.background
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if c.err == nil || now.Sub(c.last) > failureTimeout { // two failures that have nothing to do with each other
		c.since = now
	}
	c.err, c.last = err, now
	if !s.ready.Load() || now.Sub(c.since) >= failureTimeout && (c.noSpaceIsFatal || !isNoSpace(err)) {
		s.fail(err)
		return
	}
	if c.logLimit.allow() {
		s.logger.Warn("the data directory cannot be tidied; that is tried again and again", "error", err)
	}
}

// onBackgroundDone hears how an attempt ended; troubled hears of failures as well.
func (s *store) onBackgroundDone(err error) {
	if err != nil {
		return
	}
	c := &s.background
	c.mu.Lock()
	defer c.mu.Unlock()
	c.err = nil
}

// isNoSpace tells errors that end when something is deleted.
func isNoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// outOfSpace tells whether Pebble finds no room for its own work, whatever the file system says is free: there may be a
// quota, or no more files.
func (s *store) outOfSpace() bool {
	s.background.mu.Lock()
	defer s.background.mu.Unlock()
	return isNoSpace(s.background.err)
}

// throttleRetry lets some time pass between two attempts. It is called where Pebble holds no lock.
func (s *store) throttleRetry() {
	c := &s.background
	c.mu.Lock()
	wait := time.Duration(0)
	if c.err != nil {
		wait = time.Until(c.last.Add(retryInterval))
	}
	c.mu.Unlock()
	if wait <= 0 {
		return
	}
	select {
	case <-time.After(wait):
	case <-s.ending:
	}
}

// onDiskSlow hears, again and again, of something that the disk has not done yet.
func (s *store) onDiskSlow(info vfs.DiskSlowInfo) {
	if s.slow.allow() {
		s.logger.Warn("the disk is slow", "what", info.String())
	}
}
