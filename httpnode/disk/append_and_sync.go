package disk

import (
	"runtime"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
)

// Append queues records for the writer goroutine, which commits and syncs them. It returns the current durable position
// and never waits for the disk.
func (l *Log) Append(forget bool, records []core.Record, position core.Position) core.Position {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := len(l.pending.records) == 0
	l.pending.add(forget, records)
	l.end = position
	switch {
	case !l.postponed:
		l.wakeWriterLocked()
	case first && !l.wanted:
		l.postponeTimer.Reset(maxPostpone)
	}
	l.postponed = false
	return l.durable
}

// maxPostpone is the longest delay for records on which no response or message depends. They are delayed because a sync
// costs as much as writing many records, and holds up the syncs that clients are waiting for.
const maxPostpone = 10 * time.Millisecond

// Postpone lets the records of the next Append wait until another Append or Hurry, for at most maxPostpone.
func (l *Log) Postpone() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.postponed = true
}

// Hurry makes the writer commit all appended records as soon as possible.
func (l *Log) Hurry() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wakeWriterLocked()
}

// wakeWriterLocked wakes the writer. The caller holds the mutex.
func (l *Log) wakeWriterLocked() {
	l.wanted = true
	l.work.Signal()
}

// busyGroupRecords is the number of records in a group at which the log is considered to be under load.
const busyGroupRecords = 16

// runCommitLoop is the group commit loop. The records appended during one commit form the next group.
func (l *Log) runCommitLoop() {
	defer close(l.written)
	batch := l.store.db.NewBatch()
	for g, busy := new(commitGroup), false; ; {
		position, more := l.takePendingGroup(g, busy)
		if !more {
			return
		}
		err := g.addToBatch(batch, position)
		if err == nil {
			err = l.commitAndSync(batch, position)
		}
		if err != nil {
			l.store.fail(err)
			return
		}
		batch.Reset()
		busy = len(g.records) >= busyGroupRecords
		g.reset()
		l.mu.Lock()
		l.durable = position
		l.mu.Unlock()
		l.advanced(position, nil)
	}
}

func (l *Log) commitAndSync(batch *pebble.Batch, position core.Position) error {
	l.committing <- struct{}{}
	defer func() { <-l.committing }()
	if err := batch.Commit(pebble.Sync); err != nil {
		return err
	}
	return l.watermark.setPosition(position)
}

// takePendingGroup waits until there are records to write, and swaps them into the empty group g. more is false once
// the log is closing and everything is written.
func (l *Log) takePendingGroup(g *commitGroup, busy bool) (position core.Position, more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for (l.end == l.durable || !l.wanted) && !l.closing {
		l.wanted = false
		l.work.Wait()
	}
	// Yield to goroutines that are about to append, so that groups grow with the load. Without load, yielding would
	// only wake another thread.
	if busy {
		l.mu.Unlock()
		runtime.Gosched()
		l.mu.Lock()
	}
	l.pending, *g = *g, l.pending
	l.wanted = false
	l.postponeTimer.Stop()
	return l.end, l.end != l.durable
}
