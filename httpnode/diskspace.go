package httpnode

import (
	"math"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// Bounded is a Log with limited space. The node becomes read-only while the free space is below the log's minimum,
// which leaves room for the writes in progress.
type Bounded interface {
	Log
	// Space returns the free bytes and the minimum that must stay free. It is called several times a second after
	// Restore, from one goroutine at a time. It may block.
	Space() (free, least uint64, err error)
}

// checkInterval is how often the node checks free space and memory. Between checks it estimates them from the
// appended records.
const checkInterval = 250 * time.Millisecond

// recordOverhead is the approximate size in bytes of a record, excluding its key and value.
const recordOverhead = 32

// diskSpace tracks the free disk space.
type diskSpace struct {
	log           Bounded // nil if the log is unbounded
	free, minFree uint64
	left          int64 // bytes that may be appended before the next check
	full          bool
	unknown       bool // the last check failed
}

// checkSpace updates the free space. It runs before the machine boots and then periodically.
func (e *engine) checkSpace() {
	if e.space.log == nil {
		return
	}
	free, least, err := e.space.log.Space()
	e.mu.Lock()
	defer e.mu.Unlock()
	r := &e.space
	if err != nil {
		if !r.unknown {
			e.logger.Warn("cannot determine the free space of the data directory", "error", err)
		}
		r.unknown, r.left = true, math.MaxInt64
		return
	}
	r.unknown, r.free, r.minFree, r.left = false, free, least, int64(min(free, 1<<62))-int64(min(least, 1<<62))
	switch {
	case r.left < 0:
		e.setFull(true)
	case r.left >= int64(least/4): // require a margin, to avoid flapping
		e.setFull(false)
	}
}

// setFull switches read-only mode on or off. The caller holds the mutex.
func (e *engine) setFull(full bool) {
	r := &e.space
	if r.full == full {
		return
	}
	r.full = full
	if full {
		e.logger.Warn("the disk is full: the node is read-only until space is freed", "free", r.free, "least", r.minFree)
	} else {
		e.logger.Info("disk space is available again: the node accepts writes", "free", r.free, "least", r.minFree)
	}
	e.step(core.Input{Kind: core.InputWake})
}

// account subtracts the size of appended records from the remaining space.
func (r *diskSpace) account(records []core.Record) {
	if r.log == nil {
		return
	}
	for i := range records {
		r.left -= int64(len(records[i].Key)+len(records[i].Value)) + recordOverhead
	}
}

// checkLimits periodically checks disk space and memory until the engine is closed or halts.
func (e *engine) checkLimits() {
	defer close(e.checked)
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			e.checkSpace()
			e.checkMemory()
		case <-e.ended:
			return
		case <-e.halted:
			return
		}
	}
}
