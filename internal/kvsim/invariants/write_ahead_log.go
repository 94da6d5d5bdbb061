package invariants

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// This file checks write-ahead ordering for the Raft logs of the shards.

// entryCopy identifies a voter's record of a log entry, by the dot of one of its writes.
type entryCopy struct {
	entry causal.Dot
	voter view.IncarnationID
}

// entryCopies holds the disk position of each record of an entry, or zero if it is known to be durable.
type entryCopies map[entryCopy]core.Position

// recordStep adds the entries that a server's latest step has persisted.
func (c *entryCopies) recordStep(r *run, s *server) {
	for _, record := range r.buffers.logRecords {
		if record.entry != nil {
			for v := range pointersTo(record.entry.Versions) {
				setMapEntry(c, entryCopy{v.Dot, s.life}, s.position)
			}
		}
	}
}

// recordBoot removes the records that the predecessor of the process s has lost in a crash. Those on a wiped disk stay,
// because they may have been acknowledged.
func (c *entryCopies) recordBoot(r *run, s *server) {
	for id, at := range *c {
		if id.voter == s.life && at > s.position {
			delete(*c, id)
		} else if r.oracle.serverOf(id.voter) == s.index {
			(*c)[id] = 0
		}
	}
}

// checkLogMessageWaitsForSync checks that a message of a shard's log waits for the sender's term and vote, and for the
// entries up to last.
func (s *server) checkLogMessageWaitsForSync(after core.Position, h wire.LogHeader, last uint64) error {
	if err := s.ledger.checkWaitsForRecords(after, "its term, its vote or a log entry", func(p *unsyncedRecord) bool {
		record, ok := decodeLogRecord(p.key, p.value)
		return ok && len(p.value) > 0 && record.log == h.Log && record.term <= h.Term && record.id <= last
	}); err != nil {
		return err
	}
	// An entry that is applied in the step that appends it has no record.
	if dot := (causal.Dot{Replica: h.Log, Seq: last}); last != 0 && coversAnywhere(s.machine.Applied(), dot) && !coversAnywhere(s.ledger.durableVectorAt(after), dot) {
		return fmt.Errorf("the output waits for log position %d, but entry %d of shard log %d is not durable at that position", after, last, h.Log)
	}
	return nil
}

// isEntryDurableAt reports whether the server has a record of the log entry with a committed write, which is durable
// once its disk is durable up to a position. The leader's response need not wait for more than that.
func (s *server) isEntryDurableAt(after core.Position, write causal.Dot) bool {
	at, ok := s.run.entries[entryCopy{write, s.life}]
	return ok && at <= max(after, s.durable)
}
