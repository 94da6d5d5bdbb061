package core

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// commitThrough applies the entries that the commit of the entry id proves to be committed: those up to the last one of
// the same term that is not after id.
func (s *shardLogs) commitThrough(l *shardLog, id uint64) {
	count, found := searchEntry(l.entries, id)
	if found {
		count++
	}
	if count == 0 || termOf(l.entries[count-1].ID) != termOf(id) {
		return
	}
	committed, position := slices.Clone(l.entries[:count]), s.markDirty()
	for _, e := range committed {
		s.applyEntry(l, e, position)
	}
	s.persistReplicaState()
	s.deleteEntryRecords(l, 0, count)
	l.entries, l.saved = slices.Delete(l.entries, 0, count), max(0, l.saved-count)
	if slices.ContainsFunc(l.voters, func(v voterState) bool { return v.match >= l.applied }) {
		position = 0 // the entries were durable here before they were sent, so the responses need no further sync
	}
	s.evaluate = true
	for _, c := range s.commands.all() {
		if c.log != l || c.entry == 0 || c.entry > l.applied || !c.isWaiting() {
			continue
		}
		if at, _ := searchEntry(committed, c.entry); termOf(committed[at].ID) == termOf(c.entry) {
			s.finish(c, position)
		} else { // an entry of a later term has taken its place, so it can never commit
			s.retry(c)
		}
	}
	s.host.applyBufferedBatches()
	s.host.wakeCallsWaitingFor(l.id)
}

// applyEntry applies a committed entry to the store, except in the slots to which a state transfer has brought it.
func (s *shardLogs) applyEntry(l *shardLog, e *wire.LogEntry, position Position) {
	var ahead shard.Set
	for i := range s.store.Applied() {
		if p := &s.store.Applied()[i]; p.Vector.Get(l.id) >= e.ID {
			ahead = ahead.Union(&p.Slots)
		}
	}
	s.store.MarkReceived(&l.Slots, e.Prev, causal.Dot{Replica: l.id, Seq: e.ID})
	for i := range e.Versions {
		v := &e.Versions[i]
		if !ahead.Has(shard.SlotOf(v.Key)) {
			s.mergeVersion(v, position)
		}
		if l.overlay[v.Key].seq <= e.ID {
			delete(l.overlay, v.Key)
		}
	}
	l.applied, l.appliedTime = e.ID, e.Time
	if l.role == roleLeader && termOf(e.ID) == l.term {
		l.lastTime = e.Time
	}
}

// slowestSlot returns a slot of the log in which the fewest of its entries are applied.
func (s *shardLogs) slowestSlot(l *shardLog) (slot shard.Slot) {
	least := uint64(math.MaxUint64)
	for i := range s.store.Applied() {
		p := &s.store.Applied()[i]
		if seq := p.Vector.Get(l.id); seq < least && p.Slots.Intersects(&l.Slots) {
			common := p.Slots.Intersect(&l.Slots)
			least = seq
			slot, _ = common.First()
		}
	}
	return slot
}

// catchUpWithStore accounts for the entries that state transfers have applied.
func (s *shardLogs) catchUpWithStore(l *shardLog) {
	applied := s.store.Applied().At(s.slowestSlot(l)).Get(l.id)
	if applied <= l.applied {
		return
	}
	if s.commitThrough(l, applied); applied == l.applied {
		return
	}
	s.stepDown(l) // another leader has committed entries
	if termOf(applied) > l.term {
		s.enterTerm(l, termOf(applied), 0)
	}
	l.applied = applied
	if len(l.entries) > 0 && l.entries[0].Prev != applied {
		s.truncate(l, 0)
	}
	for _, c := range s.commands.all() {
		if c.log == l && c.entry != 0 && c.entry <= applied {
			s.abandon(c) // the transfer does not show whether its entry was committed
		}
	}
}

// truncate removes all but the first keep unapplied entries.
func (s *shardLogs) truncate(l *shardLog, keep int) {
	s.deleteEntryRecords(l, keep, len(l.entries))
	l.entries, l.saved = slices.Delete(l.entries, keep, len(l.entries)), min(l.saved, keep)
}

// promisedTimestamp returns a time that all entries which this node has yet to apply will exceed, or latest if that is
// earlier. An entry can commit long after it was created, and may even replace one that this node holds.
func (s *shardLogs) promisedTimestamp(latest hlc.Time) hlc.Time {
	if l := s.open; l != nil && len(l.entries) > 0 {
		return min(latest, l.appliedTime)
	}
	return latest
}

// logRecordID returns the id of the record of a log's term and vote. The records of its entries add the entry's id.
func logRecordID(log causal.ReplicaID) []byte {
	return codec.AppendUint(make([]byte, 0, 16), uint64(log))
}

func (s *shardLogs) persistVote(l *shardLog) {
	s.scratch = codec.AppendFixed64(codec.AppendUint(s.scratch[:0], l.term), uint64(l.vote))
	l.savedAt = s.addRecord(recordShardLog, logRecordID(l.id), s.scratch)
}

// persistEntries persists the new entries, and the clock that has observed their times. An entry that is applied in
// the step in which it is appended needs no record.
func (s *shardLogs) persistEntries(l *shardLog) {
	if l.saved == len(l.entries) {
		return
	}
	for _, e := range l.entries[l.saved:] {
		s.scratch = wire.AppendLogEntry(s.scratch[:0], e)
		s.addRecord(recordShardLog, codec.AppendUint(logRecordID(l.id), e.ID), s.scratch)
	}
	l.saved = len(l.entries)
	s.persistReplicaState()
}

// deleteEntryRecords deletes the records of l.entries[from:to].
func (s *shardLogs) deleteEntryRecords(l *shardLog, from, to int) {
	for i := from; i < min(to, l.saved); i++ {
		s.addRecord(recordShardLog, codec.AppendUint(logRecordID(l.id), l.entries[i].ID), nil)
	}
}

// restore reads the record of a vote or an entry. id is the rest of the record's key.
func (s *shardLogs) restore(id, r *codec.Reader) {
	l := s.findOrAdd(causal.ReplicaID(id.UintMax(math.MaxUint32)))
	if id.Remaining() == 0 {
		l.term, l.vote = r.Uint(), view.IncarnationID(r.Fixed64())
		l.leader = l.vote // a guess, which is ignored if it is this node
		return
	}
	e := wire.ReadLogEntry(r)
	if id.Uint() != e.ID {
		r.Fail()
	}
	at, _ := searchEntry(l.entries, e.ID)
	l.entries, l.saved = slices.Insert(l.entries, at, e), l.saved+1
}

// checkRestored returns an error if next, which was restored from the records of s, has other votes or entries.
func (s *shardLogs) checkRestored(next *shardLogs) error {
	for _, l := range s.all {
		other := cmp.Or(next.find(l.id), new(shardLog))
		isEqual := func(a, b *wire.LogEntry) bool {
			return bytes.Equal(wire.AppendLogEntry(nil, a), wire.AppendLogEntry(nil, b))
		}
		if l.term != other.term || l.vote != other.vote || !slices.EqualFunc(l.entries, other.entries, isEqual) {
			return fmt.Errorf("restart changes the term, the vote or the entries of shard log %d", l.id)
		}
	}
	return nil
}
