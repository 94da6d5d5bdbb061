package shardlog

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// voteKey returns the key of the record of the log's term and vote.
func (l *Log) voteKey() []byte { return codec.AppendUint(l.key[:0], uint64(l.id)) }

// entryKey returns the key of the record of an entry.
func (l *Log) entryKey(e *wire.LogEntry) []byte { return codec.AppendUint(l.voteKey(), e.ID) }

func (l *Log) persistVote() {
	l.value = codec.AppendFixed64(codec.AppendUint(l.value[:0], l.term), uint64(l.vote))
	l.replica.Persist(l.voteKey(), l.value)
	l.savedAt = l.replica.Latest()
}

// persistEntries persists the new entries, and the clock that has observed their times. An entry that is applied in
// the step in which it is appended needs no record.
func (l *Log) persistEntries() {
	if l.saved == len(l.entries) {
		return
	}
	for _, e := range l.entries[l.saved:] {
		l.value = wire.AppendLogEntry(l.value[:0], e)
		l.replica.Persist(l.entryKey(e), l.value)
	}
	l.saved = len(l.entries)
	l.replica.PersistState()
}

// deleteEntryRecords deletes the records of l.entries[from:to].
func (l *Log) deleteEntryRecords(from, to int) {
	for i := from; i < min(to, l.saved); i++ {
		l.replica.Persist(l.entryKey(l.entries[i]), nil)
	}
}

// deleteRecords deletes all records of the log.
func (l *Log) deleteRecords() {
	l.truncate(0)
	l.replica.Persist(l.voteKey(), nil)
}

// Restore reads a record that Replica.Persist has written in an earlier boot. The caller checks the readers for errors.
func (s *Logs) Restore(key, value *codec.Reader) {
	l := s.findOrAdd(causal.ReplicaID(key.UintMax(math.MaxUint32)))
	if key.Remaining() == 0 {
		l.term, l.vote = value.Uint(), view.IncarnationID(value.Fixed64())
		l.leader = l.vote // a guess, which is ignored if it is this node
		return
	}
	e := wire.ReadLogEntry(value)
	if key.Uint() != e.ID {
		value.Fail()
	}
	at, _ := searchEntry(l.entries, e.ID)
	l.entries, l.saved = slices.Insert(l.entries, at, e), l.saved+1
}

// Check returns an error if the entries of a log do not form a chain, or are not all persisted.
func (s *Logs) Check() error {
	for _, l := range s.all {
		for i, e := range l.entries {
			if i > 0 && e.Prev != l.entries[i-1].ID || l.saved != len(l.entries) {
				return fmt.Errorf("entry %d of shard log %d does not follow its predecessor, or is not persisted", e.ID, l.id)
			}
		}
	}
	return nil
}

// CheckRestored returns an error if next, which was restored from the records of s, has other votes or entries.
func (s *Logs) CheckRestored(next *Logs) error {
	for _, l := range s.all {
		other := cmp.Or(next.Find(l.id), new(Log))
		isEqual := func(a, b *wire.LogEntry) bool {
			return bytes.Equal(wire.AppendLogEntry(nil, a), wire.AppendLogEntry(nil, b))
		}
		if l.term != other.term || l.vote != other.vote || !slices.EqualFunc(l.entries, other.entries, isEqual) {
			return fmt.Errorf("restart changes the term, the vote or the entries of shard log %d", l.id)
		}
	}
	return nil
}
