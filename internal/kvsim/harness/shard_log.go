package harness

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// This file reconstructs the shards' Raft logs from disk records and applied vectors. A write that a leader has logged
// is only a proposal. It becomes one of the harness's writes when the first node applies it. A follower applies an
// entry before its own copy is durable, so after a crash a later leader may still replace that entry.

// LogHistory is the harness's record of one shard log.
type LogHistory struct {
	id       causal.ReplicaID
	voters   []view.IncarnationID
	head     uint64            // the highest entry id that any node has applied
	before   map[uint64]uint64 // by term: the id of the entry that precedes the term's first entry
	proposed []Write           // the writes after head, sorted by sequence number
}

// LogRecord is a decoded disk record of a shard log.
type LogRecord struct {
	Log   causal.ReplicaID
	ID    uint64         // of the entry; zero for the record of the term and vote
	Term  uint64         // set if id is zero
	entry *wire.LogEntry // nil if the record is a deletion
}

// DecodeLogRecord decodes a record. ok is false if it does not belong to a shard log.
func DecodeLogRecord(key, value []byte) (record LogRecord, ok bool) {
	if key[0] != recordShardLog {
		return record, false
	}
	k, v := codec.NewReader(key[1:]), codec.NewReader(value)
	if record.Log = causal.ReplicaID(k.Uint()); k.Remaining() == 0 {
		record.Term = v.Uint()
	} else if record.ID = k.Uint(); len(value) > 0 {
		record.entry = wire.ReadLogEntry(&v)
	}
	return record, true
}

// decodeLogRecords appends the records of shard logs among records to into.
func decodeLogRecords(into []LogRecord, records []core.Record) []LogRecord {
	for i := range records {
		if record, ok := DecodeLogRecord(records[i].Key, records[i].Value); ok {
			into = append(into, record)
		}
	}
	return into
}

func termOf(id uint64) uint64 { return id / wire.IDsPerTerm }

// Log returns the history of a shard log, or nil if the replica id does not belong to one.
func (g *Knowledge) Log(id causal.ReplicaID) *LogHistory {
	if int(id) >= len(g.Replicas) {
		return nil
	}
	return g.Replicas[id].Log
}

func compareSeq(w Write, seq uint64) int { return cmp.Compare(w.Order.Dot.Seq, seq) }

// propose records a write that a leader has logged.
func (l *LogHistory) propose(w *Write) {
	at, _ := slices.BinarySearchFunc(l.proposed, w.Order.Dot.Seq, compareSeq)
	l.proposed = slices.Insert(l.proposed, at, *w)
}

// lookupProposal returns the write with the given sequence number if no node has applied it yet, and otherwise nil.
func (l *LogHistory) lookupProposal(seq uint64) *Write {
	if at, ok := slices.BinarySearchFunc(l.proposed, seq, compareSeq); ok {
		return &l.proposed[at]
	}
	return nil
}

// TimestampOfDependency returns the timestamp of the write that a dot in a causal context stands for. ok is false if
// the dot was never used.
func (g *Knowledge) TimestampOfDependency(dot causal.Dot) (clock hlc.Time, ok bool) {
	w, l := g.LookupWrite(dot), g.Log(dot.Replica)
	if w == nil && l != nil {
		w = l.lookupProposal(dot.Seq)
	}
	if w == nil {
		return 0, l != nil && l.includes(l.head, dot.Seq) // an entry may have no writes
	}
	return w.Order.Clock, true
}

// includes reports whether the log that ends with the entry last includes the sequence number seq.
func (l *LogHistory) includes(last, seq uint64) bool {
	for termOf(last) > termOf(seq) {
		last = l.before[termOf(last)]
	}
	return termOf(last) == termOf(seq) && seq <= last
}

// rewind forgets the entries after id, which the log's only voter has lost in a crash. It may reuse their ids.
func (l *LogHistory) rewind(id uint64) {
	l.head, l.proposed = id, nil
	for term := range l.before {
		if term > termOf(id) {
			delete(l.before, term)
		}
	}
}

// observeLogEntries records where the terms begin of the entries that the current step has persisted.
func (r *Run) observeLogEntries() {
	for _, record := range r.buffers.logRecords {
		if l, e := r.Known.Log(record.Log), record.entry; l != nil && e != nil && termOf(e.Prev) < termOf(e.ID) {
			SetMapEntry(&l.before, termOf(e.ID), e.Prev)
		}
	}
}

// observeAppliedEntries records the log entries that a server's latest step is the first to apply.
func (r *Run) observeAppliedEntries(s *Server) {
	for _, part := range s.Machine.Applied() {
		for _, dot := range part.Vector {
			l := r.Known.Log(dot.Replica)
			if l == nil || dot.Seq <= l.head {
				continue
			}
			// A leader that is a quorum by itself applies its entries without persisting them. They follow the entries
			// that it had applied, and those whose records it now deletes.
			if _, known := l.before[termOf(dot.Seq)]; !known {
				previous := s.Ledger.Have.MinVector(&part.Slots).Get(l.id)
				if applied := MinAppliedSeqInSlots(s.Have, &part.Slots, l.id); applied < dot.Seq { // not in a process's first step
					previous = max(previous, applied)
				}
				for _, record := range r.buffers.logRecords {
					if record.Log == l.id {
						previous = max(previous, record.ID)
					}
				}
				if termOf(previous) < termOf(dot.Seq) {
					SetMapEntry(&l.before, termOf(dot.Seq), previous)
				}
			}
			r.commitThrough(s, l, dot.Seq)
		}
	}
}

// commitThrough makes the harness's writes of a log match the entries up to id.
func (r *Run) commitThrough(s *Server, l *LogHistory, id uint64) {
	g := &r.Known
	if l.head != 0 && !l.includes(id, l.head) {
		for dot := range g.WritesOf(l.id, 0) {
			if !l.includes(id, dot.Seq) { // a later leader has replaced its entry
				r.undoWritesAfter(l.id, dot.Seq-1)
				break
			}
		}
	}
	count, _ := slices.BinarySearchFunc(l.proposed, id+1, compareSeq)
	added := slices.DeleteFunc(slices.Clone(l.proposed[:count]), func(w Write) bool { return !l.includes(id, w.Order.Dot.Seq) })
	l.head, l.proposed = id, slices.Delete(l.proposed, 0, count)
	config := g.Newest.Log(l.id)
	for w := range PointersTo(added) {
		w.WasDestroyed = config == nil || config.Dead // removed voters that are cut off keep committing entries
		r.recordEffect(s, w)
	}
}
