package httpnode

import (
	"math"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// Bounded is a Log that has room for only so much. The node goes on with reading alone while there is less than
// the log wants to be left: what was begun has to find room still.
type Bounded interface {
	Log
	// Space tells how many bytes are free, and how many are to be left. It is called several times a second, from
	// one goroutine at a time, after Restore; it may block.
	Space() (free, least uint64, err error)
}

// checkInterval is how often a node looks at the free space. What it appends meanwhile is counted.
const checkInterval = 250 * time.Millisecond

// recordOverhead is about what a record takes beside its key and value, in bytes.
const recordOverhead = 32

// diskSpace is what the engine knows of the free space.
type diskSpace struct {
	log           Bounded // nil: there is no bound
	free, minFree uint64
	left          int64 // what may be appended before the next look
	full          bool
	unknown       bool // the last look failed
}

// checkSpace asks for the free space before the machine boots, and from time to time until the engine is closed.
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
			e.logger.Warn("the free space of the data directory is unknown", "error", err)
		}
		r.unknown, r.left = true, math.MaxInt64
		return
	}
	r.unknown, r.free, r.minFree, r.left = false, free, least, int64(min(free, 1<<62))-int64(min(least, 1<<62))
	switch {
	case r.left < 0:
		e.setFull(true)
	case r.left >= int64(least/4): // well above, or it would come and go
		e.setFull(false)
	}
}

// setFull begins or ends the time in which the node writes nothing. The caller holds the mutex.
func (e *engine) setFull(full bool) {
	r := &e.space
	if r.full == full {
		return
	}
	r.full = full
	if full {
		e.logger.Warn("the disk is full: the node goes on with reading alone until there is room", "free", r.free, "least", r.minFree)
	} else {
		e.logger.Info("there is room on the disk again: the node writes again", "free", r.free, "least", r.minFree)
	}
	e.step(core.Input{Kind: core.InputWake})
}

// account counts what was appended since the last look.
func (r *diskSpace) account(records []core.Record) {
	if r.log == nil {
		return
	}
	for i := range records {
		r.left -= int64(len(records[i].Key)+len(records[i].Value)) + recordOverhead
	}
}

// checkLimits looks at the free space and the memory until the engine ends.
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
