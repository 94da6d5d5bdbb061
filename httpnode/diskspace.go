package httpnode

import (
	"math"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// SpaceLimitedLog is a Log with limited space. Below the log's minimum of free space, the node rejects new values,
// and keeps the rest for deletions. Below a quarter of that minimum, it is read-only.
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

// diskLevel is how full the disk is.
type diskLevel uint8

// The levels. From diskShort on, the status reports a full disk.
const (
	diskFree      diskLevel = iota
	diskShort               // below the minimum: client values are rejected
	diskScarce              // below half of it: replicated values are dropped too
	diskExhausted           // below a quarter: the node is read-only
)

// diskSpace tracks the free disk space.
type diskSpace struct {
	log           SpaceLimitedLog // nil if the log is unbounded
	free, minFree uint64
	left          int64 // free, minus the bytes that were appended since the last check
	level         diskLevel
	unknown       bool // the last attempt to measure the free space failed
}

func (space *diskSpace) isFull() bool { return space.level != diskFree }

// levelAt returns the level for the given free space.
func (space *diskSpace) levelAt(free int64) (level diskLevel) {
	for limit := int64(min(space.minFree, 1<<62)); level < diskExhausted && free < limit; limit /= 2 {
		level++
	}
	return level
}

// setInput adds the level to an input of the machine.
func (space *diskSpace) setInput(input *core.Input) {
	input.Full, input.Disk = space.level == diskExhausted, core.DiskPressure(min(space.level, diskScarce))
}

// checkDiskSpace measures the free disk space, and updates the level. It runs once before the state machine starts, and
// then periodically.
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
	space.unknown, space.free, space.minFree, space.left = false, free, least, int64(min(free, 1<<62))
	withMargin := space.levelAt(space.left - space.left/5) // the level falls only 25% above its limit, to avoid flapping
	e.setDiskLevel(max(space.levelAt(space.left), min(space.level, withMargin)))
}

// setDiskLevel logs a change of the level, and passes it to the machine. The caller holds the mutex.
func (e *engine) setDiskLevel(level diskLevel) {
	space := &e.space
	if space.level == level {
		return
	}
	if space.level = level; level == diskFree {
		e.logger.Info("disk space is available again: the node accepts writes", "free", space.free, "least", space.minFree)
	} else {
		e.logger.Warn("the disk is full: the node "+diskLevelEffects[level], "free", space.free, "least", space.minFree)
	}
	e.stepAndFlush(core.Input{Kind: core.InputWake})
}

var diskLevelEffects = [...]string{
	diskShort:     "rejects new values until keys are deleted or space is freed",
	diskScarce:    "rejects new values, including replicated ones, until keys are deleted or space is freed",
	diskExhausted: "is read-only until space is freed",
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
