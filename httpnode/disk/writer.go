package disk

import (
	"runtime"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
)

// Append queues records. It never waits for the disk.
func (l *Log) Append(forget bool, records []core.Record, position core.Position) core.Position {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := len(l.pending.records) == 0
	l.pending.add(forget, records)
	l.end = position
	switch {
	case !l.postponed:
		l.want()
	case first && !l.wanted:
		l.postponeTimer.Reset(maxPostpone)
	}
	l.postponed = false
	return l.durable
}

// maxPostpone is how long records wait for which nobody else does. A sync costs as much as many records in
// it, and holds up the syncs for which somebody waits.
const maxPostpone = 10 * time.Millisecond

// Postpone lets the records of the next Append wait until another Append or Hurry, or for maxPostpone.
func (l *Log) Postpone() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.postponed = true
}

// Hurry has all that was appended written as soon as may be.
func (l *Log) Hurry() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.want()
}

// want wakes the writer. The caller holds the mutex.
func (l *Log) want() {
	l.wanted = true
	l.work.Signal()
}

// busyGroup is the number of records from which on a group counts as one of many steps.
const busyGroup = 16

// write writes one group after the other: what was appended while one was written makes the next.
func (l *Log) write() {
	defer close(l.written)
	batch := l.store.db.NewBatch()
	for g, busy := new(group), false; ; {
		position, more := l.take(g, busy)
		if !more {
			return
		}
		err := g.encode(batch, position)
		if err == nil {
			err = l.commit(batch, position)
		}
		if err != nil {
			l.store.fail(err)
			return
		}
		batch.Reset()
		busy = len(g.records) >= busyGroup
		g.reset()
		l.mu.Lock()
		l.durable = position
		l.mu.Unlock()
		l.advanced(position, nil)
	}
}

func (l *Log) commit(batch *pebble.Batch, position core.Position) error {
	l.committing <- struct{}{}
	defer func() { <-l.committing }()
	if err := batch.Commit(pebble.Sync); err != nil {
		return err
	}
	return l.watermark.setPosition(position)
}

// take waits for something to write, and swaps it for an empty group. There is nothing more when the log closes.
func (l *Log) take(g *group, busy bool) (position core.Position, more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for (l.end == l.durable || !l.wanted) && !l.closing {
		l.wanted = false
		l.work.Wait()
	}
	// Whoever is about to append something does it first: groups grow with the load. Without load
	// that would only wake another thread.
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
