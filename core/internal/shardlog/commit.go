package shardlog

import (
	"math"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// commitThrough applies the entries that the commit of the entry id proves to be committed: those up to the last one of
// the same term that is not after id.
func (l *Log) commitThrough(id uint64) {
	count, found := searchEntry(l.entries, id)
	if found {
		count++
	}
	if count == 0 || termOf(l.entries[count-1].ID) != termOf(id) {
		return
	}
	for _, e := range l.entries[:count] {
		l.applyEntry(e)
	}
	l.replica.PersistState()
	l.deleteEntryRecords(0, count)
	l.entries, l.saved = slices.Delete(l.entries, 0, count), max(0, l.saved-count)
	l.ready.After = l.replica.Latest()
	if slices.ContainsFunc(l.voters, func(v voterState) bool { return v.match >= l.applied }) {
		l.ready.After = 0 // the entries were durable here before they were sent, so the responses need no further sync
	}
}

func (l *Log) applyEntry(e *wire.LogEntry) {
	l.replica.Apply(l.ShardLog, e)
	for i := range e.Versions {
		if key := e.Versions[i].Key; l.overlay[key].seq <= e.ID {
			delete(l.overlay, key)
		}
	}
	l.applied = e.ID
	l.appliedTime = e.Time
	if termOf(e.ID) == l.term {
		l.endBackOff()
		if l.role == leader && e.ID == l.reachedEntry {
			l.committedReached = l.reached
		}
	}
	l.ready.Committed = append(l.ready.Committed, e.ID)
}

// slowestSlot returns a slot of the log in which the fewest of its entries are applied.
func (l *Log) slowestSlot() (slot shard.Slot) {
	least, applied := uint64(math.MaxUint64), l.replica.Applied()
	for i := range applied {
		p := &applied[i]
		if seq := p.Vector.Get(l.id); seq < least && p.Slots.Intersects(&l.Slots) {
			common := p.Slots.Intersect(&l.Slots)
			least = seq
			slot, _ = common.First()
		}
	}
	return slot
}

// appliedInStore returns the id up to which the store has the log's entries in all slots. State transfers can take it
// beyond l.applied.
func (l *Log) appliedInStore() uint64 { return l.replica.Applied().At(l.slowestSlot()).Get(l.id) }

// skipTransferredEntries accounts for the entries that state transfers have applied, and that this node never held.
func (l *Log) skipTransferredEntries() {
	applied := l.appliedInStore()
	if applied <= l.applied {
		return
	}
	l.stepDown() // another leader has committed entries
	if termOf(applied) > l.term {
		l.enterTerm(termOf(applied), 0)
		l.lookForLeader() // or its next command would depose that leader
	}
	if termOf(applied) == l.term && l.leader != 0 { // a node that knows no leader would depose a working one
		l.endBackOff()
	}
	l.applied = applied
	l.ready.Skipped = applied
	if len(l.entries) > 0 && l.entries[0].Prev != applied {
		l.truncate(0)
	}
}

// truncate removes all but the first keep unapplied entries.
func (l *Log) truncate(keep int) {
	l.deleteEntryRecords(keep, len(l.entries))
	l.entries, l.saved = slices.Delete(l.entries, keep, len(l.entries)), min(l.saved, keep)
}
