package disk

import (
	"runtime"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
)

// Append queues records for the writer goroutine, which commits and syncs them. It returns the current durable position
// and never waits for the disk. If forget is set, the earlier records are set aside in the data directory; see
// NoteReady. If values can be cold or repaired, unfinished imports also stay in the log; see core.SurvivesForget.
func (l *Log) Append(forget bool, records []core.Record, position core.Position) core.Position {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := len(l.pending.records) == 0
	l.pending.keepsImports = l.residentBytes > 0 || l.unscanned != nil
	l.pending.add(forget, records, l.end)
	if forget {
		l.aside.beginIncarnation()
	}
	l.end = position
	switch {
	case !l.postponed:
		l.pending.urgentAppends++
		l.wakeWriterLocked()
	case first && !l.wanted:
		l.postponeTimer.Reset(maxPostpone)
	}
	l.postponed = false
	return l.durable
}

// maxPostpone is the longest time for which the log delays syncing records that no response or message is waiting for.
// Delaying them helps because a sync costs as much as writing many records, and holds up the syncs that clients are
// waiting for.
const maxPostpone = 10 * time.Millisecond

// Postpone allows the log to delay syncing the records of the next Append, for at most maxPostpone. A later Append
// without Postpone, or a call to Hurry, ends the delay.
func (l *Log) Postpone() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.postponed = true
}

// Hurry ends any delay that Postpone allowed, so that all appended records are committed and synced as soon as
// possible.
func (l *Log) Hurry() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wakeWriterLocked()
}

// wakeWriterLocked wakes the goroutine that commits and syncs records. The caller holds the mutex.
func (l *Log) wakeWriterLocked() {
	l.wanted = true
	l.work.Signal()
}

// busyGroupRecords is the number of records in one group commit at which the log is considered to be under load.
// So is a log with concurrent writers, however small their group is.
const busyGroupRecords = 16

// runCommitLoop is the group commit loop. The records appended during one commit form the next group.
func (l *Log) runCommitLoop() {
	defer close(l.written)
	pacer := writePacer{sublevels: l.store.sublevels, memory: l.maxMemory}
	g := new(commitGroup)
	busy := false
	for {
		position, more := l.takePendingRecords(g, busy)
		if !more {
			return
		}
		if err := l.betweenCommits(func() error { return l.commit(g, position, &pacer) }); err != nil {
			l.store.fail(err)
			return
		}
		busy = g.urgentAppends > 1 || len(g.records) >= busyGroupRecords
		g.reset()
		l.mu.Lock()
		l.durable = position
		l.mu.Unlock()
		l.advanced(position, nil)
		time.Sleep(pacer.deferred)
		pacer.deferred = 0
	}
}

// betweenCommits calls f while no other commit or step of a repair is running, unless the log has failed.
func (l *Log) betweenCommits(f func() error) error {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-l.store.failed: // the holder may never return
	}
	if err := l.store.err(); err != nil {
		return err
	}
	return f()
}

// commit makes g durable. If g discards the earlier records, it first sets them aside.
func (l *Log) commit(g *commitGroup, position core.Position, pacer *writePacer) error {
	if len(g.earlier) > 0 {
		if err := l.commit(&commitGroup{records: g.earlier}, g.earlierAt, pacer); err != nil {
			return err
		}
	}
	if g.forget {
		if err := l.setRecordsAside(); err != nil {
			return err
		}
	}
	ended := l.membershipEndedBy(g)
	batch := l.store.db.NewBatch()
	if err := g.addToBatch(batch, position); err != nil {
		return err
	}
	pacer.noteRecords(g.records)
	if err := l.commitAndSync(batch, position, pacer); err != nil {
		return err
	}
	if ended != nil {
		l.saveLastMembership(ended)
	}
	l.reclaim.noteCommitted(g.records)
	l.committed = position
	l.unscanned.apply(g)
	l.writeToReplacement(g)
	return batch.Close()
}

func (l *Log) commitAndSync(batch *pebble.Batch, position core.Position, pacer *writePacer) error {
	l.committing <- struct{}{}
	defer func() { <-l.committing }()
	begin := time.Now()
	pause := pacer.pauseBefore(batch.Len())
	if l.replacement == nil {
		time.Sleep(pause)
	} else {
		pacer.deferred += pause
	}
	if err := batch.Commit(pebble.Sync); err != nil {
		return err
	}
	if err := l.store.checkDirectory(); err != nil {
		return err
	}
	if l.observeSync != nil {
		l.observeSync(time.Since(begin))
	}
	return l.watermark.setPosition(position)
}

// ObserveSyncs makes the log call observe with the time that it took to write and sync each group of records. It must
// be called before Start, and observe must not block.
func (l *Log) ObserveSyncs(observe func(time.Duration)) { l.observeSync = observe }

// takePendingRecords waits until there are appended records to commit, and moves them into g, which must be empty. more
// is false once the log is closing and all records are written.
func (l *Log) takePendingRecords(g *commitGroup, busy bool) (position core.Position, more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for (l.end == l.durable || !l.wanted) && !l.closing {
		l.wanted = false
		l.work.Wait()
	}
	// Under load, yield to goroutines that are about to append, so that one commit covers more records. Without load,
	// yielding would only wake another thread.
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
