package httpnode

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// problemTombstonesBlocked is the kind of problem of a node whose memory fills with tombstones while a member is down.
const problemTombstonesBlocked core.ProblemKind = "tombstones-blocked"

// Tombstones become a problem once they take a tenth of the memory that other data leaves free. Without a memory limit,
// a node assumes that unlimitedRoom bytes are free.
const (
	tombstoneShare = 10
	unlimitedRoom  = 640 << 20
)

// checkTombstones updates and logs the problem problemTombstonesBlocked. It lasts until no member is down or few
// tombstones are left. The caller holds the mutex.
func (e *engine) checkTombstones(m stateMachine) {
	before := e.tombstones
	e.tombstones = findBlockedTombstones(m, &e.memory, before != nil)
	switch {
	case before == nil && e.tombstones != nil:
		e.logger.Warn(e.tombstones.Text)
	case before != nil && e.tombstones == nil:
		e.logger.Info("the problem with the tombstones is no longer observed")
	}
}

// findBlockedTombstones returns the problem, or nil. If it was present before, the threshold is halved, because the
// live heap varies.
func findBlockedTombstones(m stateMachine, memory *memoryMonitor, wasPresent bool) *ProblemStatus {
	c := m.Configuration()
	down := ""
	for i := 0; c != nil && i < len(c.Members) && down == ""; i++ {
		if c.Members[i].Life != 0 && !m.IsMemberUp(i) {
			down = c.Members[i].Address
		}
	}
	if down == "" {
		return nil
	}
	size := m.TombstoneBytes()
	room := uint64(unlimitedRoom)
	if memory.softLimit > 0 {
		others := memory.countedLive() - min(size, memory.countedLive())
		room = memory.softLimit - min(others, memory.softLimit)
	}
	if wasPresent {
		room /= 2
	}
	if size <= room/tombstoneShare {
		return nil
	}
	return &ProblemStatus{Kind: problemTombstonesBlocked, Member: down, Text: fmt.Sprintf(
		"while %s is down, %s cannot be removed, and they will fill the memory; "+
			"bring it back or remove it with kvnode member remove, or let --replace-after do that",
		down, words.Counted(m.Stats().Tombstones, "tombstone"))}
}
