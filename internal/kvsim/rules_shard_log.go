package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
)

// shardLogRules check the safety of the Raft logs that order the commands of each shard. They are listed as part of the
// group of conditionsRules.
const shardLogRules ruleGroup = "conditions/shard-log"

// entryCopy identifies a voter's record of a log entry, by the entry's id or the dot of one of its writes.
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
			setMapEntry(c, entryCopy{causal.Dot{Replica: record.log, Seq: record.id}, s.life}, s.position)
			for v := range pointersTo(record.entry.Versions) {
				(*c)[entryCopy{v.Dot, s.life}] = s.position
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

// isQuorum reports whether count voters that have not ended in c are a quorum: a majority, or exactly half if all
// other voters have ended.
func isQuorum(c *view.Configuration, voters []view.IncarnationID, count int) bool {
	ended := 0
	for _, voter := range voters {
		if c.HasEnded(voter) {
			ended++
		}
	}
	return 2*count > len(voters) || 2*count == len(voters) && ended >= count
}

var _ = shardLogRules.define(rule{
	name: "shard_log.commit_has_quorum", spec: 34, scenario: "contended", at: atCommit, needsHonestDisk: true,
	description: "A log entry is first applied only when it is durable on a quorum. The node that applies it counts as " +
		"one of them, because it reveals nothing before its own sync.",
	updates: stateUpdates{
		atRecord: func(r *run, o *observation) {
			if len(r.buffers.logRecords) > 0 {
				runState[entryCopies](r).recordStep(r, o.server)
			}
		},
		atBoot: func(r *run, o *observation) { runState[entryCopies](r).recordBoot(r, o.server) },
	},
	check: func(r *run, o *observation) error {
		s, l, count := o.server, o.commit, 0
		for _, voter := range l.voters {
			at, ok := (*runState[entryCopies](r))[entryCopy{causal.Dot{Replica: l.id, Seq: l.head}, voter}]
			if voter == s.life {
				count++
			} else if ok {
				if other := r.servers[r.oracle.serverOf(voter)]; other.life != voter || other.isWiped() || at <= max(other.durable, core.Position(r.world.Durable(other.id()))) {
					count++
				}
			}
		}
		if !isQuorum(s.adopted, l.voters, count) {
			return fmt.Errorf("%s applied entry %d of shard log %d, which only %d of %d voters have", r.names[s.index], l.head, l.id, count, len(l.voters))
		}
		return nil
	},
})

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
	at, ok := (*runState[entryCopies](s.run))[entryCopy{write, s.life}]
	return ok && at <= max(after, s.durable)
}

// holdsEntryWith reports whether the server's disk has a log entry with the given write, or had one until this step.
func (s *server) holdsEntryWith(write causal.Dot) (holds bool) {
	var id uint64
	for _, step := range s.run.world.Log(s.id()) {
		for _, record := range decodeLogRecords(nil, shell.ReadRecords(step, nil)) {
			switch e := record.entry; {
			case record.log != write.Replica:
			case e != nil && slices.ContainsFunc(e.Versions, func(v store.Version) bool { return v.Dot == write }):
				id, holds = e.ID, true
			case e == nil && record.id == id && id != 0:
				holds = false
			}
		}
	}
	return holds
}
