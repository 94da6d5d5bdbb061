package invariants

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
// is only a proposal. It becomes one of the oracle's writes when the first node applies it. A follower applies an entry
// before its own copy is durable, so after a crash a later leader may still replace that entry.

// logHistory is the oracle's record of one shard log.
type logHistory struct {
	id       causal.ReplicaID
	voters   []view.IncarnationID
	head     uint64            // the highest entry id that any node has applied
	before   map[uint64]uint64 // by term: the id of the entry that precedes the term's first entry
	proposed []writeRecord     // the writes after head, sorted by sequence number
}

// logRecord is a decoded disk record of a shard log.
type logRecord struct {
	log   causal.ReplicaID
	id    uint64         // of the entry; zero for the record of the term and vote
	term  uint64         // set if id is zero
	entry *wire.LogEntry // nil if the record is a deletion
}

// decodeLogRecord decodes a record. ok is false if it does not belong to a shard log.
func decodeLogRecord(key, value []byte) (record logRecord, ok bool) {
	if key[0] != recordShardLog {
		return record, false
	}
	k, v := codec.NewReader(key[1:]), codec.NewReader(value)
	if record.log = causal.ReplicaID(k.Uint()); k.Remaining() == 0 {
		record.term = v.Uint()
	} else if record.id = k.Uint(); len(value) > 0 {
		record.entry = wire.ReadLogEntry(&v)
	}
	return record, true
}

// decodeLogRecords appends the records of shard logs among records to into.
func decodeLogRecords(into []logRecord, records []core.Record) []logRecord {
	for i := range records {
		if record, ok := decodeLogRecord(records[i].Key, records[i].Value); ok {
			into = append(into, record)
		}
	}
	return into
}

func termOf(id uint64) uint64 { return id / wire.IDsPerTerm }

// log returns the history of a shard log, or nil if the replica id does not belong to one.
func (g *oracle) log(id causal.ReplicaID) *logHistory {
	if int(id) >= len(g.replicas) {
		return nil
	}
	return g.replicas[id].log
}

func compareSeq(w writeRecord, seq uint64) int { return cmp.Compare(w.order.dot.Seq, seq) }

// propose records a write that a leader has logged.
func (l *logHistory) propose(w *writeRecord) {
	at, _ := slices.BinarySearchFunc(l.proposed, w.order.dot.Seq, compareSeq)
	l.proposed = slices.Insert(l.proposed, at, *w)
}

// lookupProposal returns the write with the given sequence number if no node has applied it yet, and otherwise nil.
func (l *logHistory) lookupProposal(seq uint64) *writeRecord {
	if at, ok := slices.BinarySearchFunc(l.proposed, seq, compareSeq); ok {
		return &l.proposed[at]
	}
	return nil
}

// timestampOfDependency returns the timestamp of the write that a dot in a causal context stands for. ok is false if
// the dot was never used.
func (g *oracle) timestampOfDependency(dot causal.Dot) (clock hlc.Time, ok bool) {
	w, l := g.lookupWrite(dot), g.log(dot.Replica)
	if w == nil && l != nil {
		w = l.lookupProposal(dot.Seq)
	}
	if w == nil {
		return 0, l != nil && l.includes(l.head, dot.Seq) // an entry may have no writes
	}
	return w.order.clock, true
}

// includes reports whether the log that ends with the entry last includes the sequence number seq.
func (l *logHistory) includes(last, seq uint64) bool {
	for termOf(last) > termOf(seq) {
		last = l.before[termOf(last)]
	}
	return termOf(last) == termOf(seq) && seq <= last
}

// rewind forgets the entries after id, which the log's only voter has lost in a crash. It may reuse their ids.
func (l *logHistory) rewind(id uint64) {
	l.head, l.proposed = id, nil
	for term := range l.before {
		if term > termOf(id) {
			delete(l.before, term)
		}
	}
}

// observeLogEntries records where the terms begin of the entries that the current step has persisted.
func (r *run) observeLogEntries() {
	for _, record := range r.buffers.logRecords {
		if l, e := r.oracle.log(record.log), record.entry; l != nil && e != nil && termOf(e.Prev) < termOf(e.ID) {
			setMapEntry(&l.before, termOf(e.ID), e.Prev)
		}
	}
}

// observeAppliedEntries records the log entries that a server's latest step is the first to apply.
func (r *run) observeAppliedEntries(s *server) {
	for _, part := range s.machine.Applied() {
		for _, dot := range part.Vector {
			l := r.oracle.log(dot.Replica)
			if l == nil || dot.Seq <= l.head {
				continue
			}
			// A leader that is a quorum by itself applies its entries without persisting them. They follow the entries
			// that it had applied, and those whose records it now deletes.
			if _, known := l.before[termOf(dot.Seq)]; !known {
				previous := s.ledger.have.MinVector(&part.Slots).Get(l.id)
				if applied := minAppliedSeqInSlots(s.have, &part.Slots, l.id); applied < dot.Seq { // not in a process's first step
					previous = max(previous, applied)
				}
				for _, record := range r.buffers.logRecords {
					if record.log == l.id {
						previous = max(previous, record.id)
					}
				}
				if termOf(previous) < termOf(dot.Seq) {
					setMapEntry(&l.before, termOf(dot.Seq), previous)
				}
			}
			r.commitThrough(s, l, dot.Seq)
		}
	}
}

// commitThrough makes the oracle's writes of a log match the entries up to id.
func (r *run) commitThrough(s *server, l *logHistory, id uint64) {
	g := &r.oracle
	if l.head != 0 && !l.includes(id, l.head) {
		for dot := range g.writesOf(l.id, 0) {
			if !l.includes(id, dot.Seq) { // a later leader has replaced its entry
				g.dropWritesAfter(l.id, dot.Seq-1)
				break
			}
		}
	}
	count, _ := slices.BinarySearchFunc(l.proposed, id+1, compareSeq)
	added := slices.DeleteFunc(slices.Clone(l.proposed[:count]), func(w writeRecord) bool { return !l.includes(id, w.order.dot.Seq) })
	l.head, l.proposed = id, slices.Delete(l.proposed, 0, count)
	config := g.newest.Log(l.id)
	for w := range pointersTo(added) {
		w.wasDestroyed = config == nil || config.Dead // removed voters that are cut off keep committing entries
		r.recordEffect(s, w)
	}
}
