package httpnode

import (
	"math"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// SpaceLimitedLog is a Log with limited space. The node becomes read-only while the free space is below the log's
// minimum, which leaves room for the writes in progress.
type SpaceLimitedLog interface {
	Log
	// Space returns the free bytes and the minimum that must stay free. It is called several times a second after
	// Restore, from one goroutine at a time. It may block.
	Space() (free, minFree uint64, err error)
}

// checkInterval is how often the node measures its free disk space and its memory use. Between measurements it
// estimates both from the size of the records that it appends to the log.
const checkInterval = 250 * time.Millisecond

// recordOverhead is the approximate size in bytes of a record, excluding its key and value.
const recordOverhead = 32

// diskSpace tracks the free disk space.
type diskSpace struct {
	log           SpaceLimitedLog // nil if the log is unbounded
	free, minFree uint64
	left          int64 // bytes that may be appended before the next check
	full          bool
	unknown       bool // the last attempt to measure the free space failed
}

// checkDiskSpace measures the free disk space, and switches read-only mode on or off accordingly. It runs once before
// the state machine starts, and then periodically.
func (e *engine) checkDiskSpace() {
	if e.space.log == nil {
		return
	}
	free, least, err := e.space.log.Space()
	e.mu.Lock()
	defer e.mu.Unlock()
	space := &e.space
	if err != nil {
		if !space.unknown {
			e.logger.Warn("cannot determine the free space of the data directory", "error", err)
		}
		space.unknown, space.left = true, math.MaxInt64
		return
	}
	space.unknown, space.free, space.minFree, space.left = false, free, least, int64(min(free, 1<<62))-int64(min(least, 1<<62))
	switch {
	case space.left < 0:
		e.setDiskFull(true)
	case space.left >= int64(least/4): // require a margin, to avoid flapping
		e.setDiskFull(false)
	}
}

// setDiskFull switches read-only mode on or off. The caller holds the mutex.
func (e *engine) setDiskFull(full bool) {
	space := &e.space
	if space.full == full {
		return
	}
	space.full = full
	if full {
		e.logger.Warn("the disk is full: the node is read-only until space is freed", "free", space.free, "least", space.minFree)
	} else {
		e.logger.Info("disk space is available again: the node accepts writes", "free", space.free, "least", space.minFree)
	}
	e.stepAndFlush(core.Input{Kind: core.InputWake})
}

// subtractRecordSizes lowers the estimate of the free disk space by the size of records that were appended to the log.
func (space *diskSpace) subtractRecordSizes(records []core.Record) {
	if space.log == nil {
		return
	}
	for i := range records {
		space.left -= int64(len(records[i].Key)+len(records[i].Value)) + recordOverhead
	}
}

// monitorDiskAndMemory periodically checks disk space and memory until the engine is closed or halts.
func (e *engine) monitorDiskAndMemory() {
	defer close(e.monitorDone)
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			e.checkDiskSpace()
			e.checkMemory()
			e.inspectMachine(e.checkTombstones)
			e.reportReadinessToLog()
		case <-e.ended:
			return
		case <-e.halted:
			return
		}
	}
}
