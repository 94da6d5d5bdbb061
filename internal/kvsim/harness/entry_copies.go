package harness

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
)

// This file tracks which voters have which entries of the shard logs on disk.

// entryCopy identifies a voter's record of a log entry, by the dot of one of its writes.
type entryCopy struct {
	entry causal.Dot
	voter view.IncarnationID
}

// entryCopies holds the disk position of each record of an entry, or zero if it is known to be durable.
type entryCopies map[entryCopy]core.Position

// recordStep adds the entries that a server's latest step has persisted.
func (c *entryCopies) recordStep(r *Run, s *Server) {
	for _, record := range r.buffers.logRecords {
		if record.entry != nil {
			for v := range PointersTo(record.entry.Versions) {
				SetMapEntry(c, entryCopy{v.Dot, s.Life}, s.Position)
			}
		}
	}
}

// recordBoot removes the records that the predecessor of the process s has lost in a crash. Those on a wiped disk stay,
// because they may have been acknowledged.
func (c *entryCopies) recordBoot(r *Run, s *Server) {
	for id, at := range *c {
		if id.voter == s.Life && at > s.Position {
			delete(*c, id)
		} else if r.Known.ServerOf(id.voter) == s.Index && r.Impact.volumes.away[s.Index] == nil {
			(*c)[id] = 0
		}
	}
}

// IsEntryDurableAt reports whether the server has a record of the log entry with a committed write, which is durable
// once its disk is durable up to a position. The leader's response need not wait for more than that.
func (s *Server) IsEntryDurableAt(after core.Position, write causal.Dot) bool {
	at, ok := s.Run.entries[entryCopy{write, s.Life}]
	return ok && at <= max(after, s.Durable, core.Position(s.Run.World.Durable(s.ID()))) // an acknowledgment can overtake the report of a sync
}
