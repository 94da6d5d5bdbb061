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
	l.pending.add(forget, records)
	l.end = position
	l.want()
	return l.durable
}

// A sync costs as much as many records in it. So after a large group, records for which nobody waits
// let more come.
const (
	lullTime  = 10 * time.Millisecond
	busyGroup = 16 // records
)

// AppendLazily is Append for records that may wait until Append or Hurry is called, or for lullTime.
func (l *Log) AppendLazily(records []core.Record, position core.Position) core.Position {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := len(l.pending.records) == 0
	l.pending.add(false, records)
	l.end = position
	switch {
	case l.wanted:
	case !l.busy:
		l.want()
	case first:
		l.lull.Reset(lullTime)
	}
	return l.durable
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

// write writes one group after the other: what was appended while one was written makes the next.
func (l *Log) write() {
	defer close(l.written)
	batch := l.store.db.NewBatch()
	for g := new(group); ; {
		position, more := l.take(g)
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
	return l.watermark.reach(position)
}

// take waits for something to write, and swaps it for an empty group. There is nothing more when the log closes.
func (l *Log) take(g *group) (position core.Position, more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for (l.end == l.durable || !l.wanted) && !l.closing {
		l.wanted = false
		l.work.Wait()
	}
	// Whoever is about to append something does it first, if anybody is: groups grow with the load.
	l.mu.Unlock()
	runtime.Gosched()
	l.mu.Lock()
	l.pending, *g = *g, l.pending
	l.wanted, l.busy = false, len(g.records) >= busyGroup
	l.lull.Stop()
	return l.end, l.end != l.durable
}
