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

// maxPostpone is the longest delay for records that no output is waiting for. A sync costs as much as writing many
// records, and it delays the syncs that clients are waiting for.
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
	l.want()
}

// want wakes the writer. The caller holds the mutex.
func (l *Log) want() {
	l.wanted = true
	l.work.Signal()
}

// busyGroup is the number of records in a group at which the log is considered to be under load.
const busyGroup = 16

// write is the group commit loop. The records appended during one commit form the next group.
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

// take waits for records to write and swaps them with the empty group g. more is false once the log is closing and
// everything is written.
func (l *Log) take(g *group, busy bool) (position core.Position, more bool) {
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
