package kvsim

import (
	"bytes"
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

// termLeaders holds the incarnation that has acted as the leader of each term of each log.
type termLeaders map[wire.LogHeader]view.IncarnationID

var _ = shardLogRules.define(rule{
	name: "shard_log.has_one_leader", spec: 34, scenario: "contended", at: atSendWork, needsHonestDisk: true,
	description: "In each term of a shard's log, at most one node acts as the leader.",
	updates:     stateUpdates{atBootstrap: func(r *run, _ *observation) { *runState[termLeaders](r) = nil }},
	check: func(r *run, o *observation) error {
		for send, b := range sentBodies[*wire.LogAppend](r) {
			leaders := runState[termLeaders](r)
			if other := (*leaders)[b.LogHeader]; other != 0 && other != send.Message.From {
				return fmt.Errorf("%s leads term %d of shard log %d, but so did incarnation %s", r.names[o.server.index], b.Term, b.Log, other)
			}
			setMapEntry(leaders, b.LogHeader, send.Message.From)
		}
		return nil
	},
})

// entryEncodings holds the encoding of each log entry, by log and entry id.
type entryEncodings map[causal.Dot][]byte

var _ = shardLogRules.define(rule{
	name: "shard_log.id_is_unique", spec: 34, scenario: "contended", at: atRecord, needsHonestDisk: true,
	description: "All copies of a log entry with the same id are identical.",
	updates:     stateUpdates{atBootstrap: func(r *run, _ *observation) { *runState[entryEncodings](r) = nil }},
	check: func(r *run, o *observation) error {
		for _, record := range r.buffers.logRecords {
			if record.entry == nil {
				continue
			}
			known, id, encoded := runState[entryEncodings](r), causal.Dot{Replica: record.log, Seq: record.id}, wire.AppendLogEntry(nil, record.entry)
			if other := (*known)[id]; other != nil && !bytes.Equal(other, encoded) {
				return fmt.Errorf("%s persisted entry %d of shard log %d, which differs from an earlier entry with that id", r.names[o.server.index], record.id, record.log)
			}
			setMapEntry(known, id, encoded)
		}
		return nil
	},
})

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

var _ = shardLogRules.define(rule{
	name: "shard_log.commit_is_final", spec: 34, scenario: "contended", at: atCommit, needsHonestDisk: true,
	description: "No leader replaces a log entry that a node has durably applied.",
	check: func(r *run, o *observation) error {
		for w := range pointersTo(o.commit.replaced) {
			for _, s := range r.servers {
				if s != nil && s.synced.At(w.slot).Covers(w.order.dot) && !s.isWiped() && !r.isDead(s.index) && !r.oracle.newest.HasEnded(s.life) {
					return fmt.Errorf("%s applied entry %d of shard log %d, which does not follow the write %s that %s has applied",
						r.names[o.server.index], o.commit.head, o.commit.id, w.order.dot, r.names[s.index])
				}
			}
		}
		return nil
	},
})

var _ = shardLogRules.define(rule{
	name: "shard_log.seal_is_last", spec: 34, scenario: "conditional-membership", at: atCommit | atNewestConfig, needsHonestDisk: true,
	description: "A shard log commits no write after the seal that the configuration records for it.",
	check: func(r *run, o *observation) error {
		for l := range pointersTo(r.oracle.newest.Logs) {
			if !l.Fixed || l.Dead {
				continue
			}
			seal := l.Finals[0].Seq
			last := r.oracle.lastSeqOf(l.Replica)
			if c := o.commit; c != nil && c.id == l.Replica && len(c.added) > 0 {
				last = c.added[len(c.added)-1].order.dot.Seq
			}
			if last > seal {
				return fmt.Errorf("shard log %d is sealed by entry %d, but has committed a write with the sequence number %d", l.Replica, seal, last)
			}
		}
		return nil
	},
})

// barriers records the barriers of a process. They are numbered across all its logs.
type barriers struct {
	begun     uint64                        // the last one that it has sent
	confirmed uint64                        // the last one to which a quorum has responded
	responded map[view.IncarnationID]uint64 // by voter: the last one to which it has responded
	atArrival map[int32]uint64              // by operation: begun, when the request arrived
	wasAlone  bool                          // it has been the only voter of a log, and then sends no barriers
}

// recordResponse records the response to a barrier that the current step receives, if any.
func (b *barriers) recordResponse(r *run, s *server) {
	ack, ok := receivedBody[*wire.LogAck](r)
	if !ok || ack.Barrier <= b.confirmed || s.adopted == nil || r.oracle.log(ack.Log) == nil {
		return
	}
	setMapEntry(&b.responded, r.received.From, max(ack.Barrier, b.responded[r.received.From]))
	voters, count := r.oracle.log(ack.Log).voters, 1
	for _, voter := range voters {
		if b.responded[voter] >= ack.Barrier {
			count++
		}
	}
	if ack.Barrier <= b.begun && isQuorum(s.adopted, voters, count) {
		b.confirmed = ack.Barrier
	}
}

var _ = shardLogRules.define(rule{
	name: "condition.is_judged_with_fresh_votes", spec: 34, scenario: "contended", at: atReply,
	description: "A leader reports a failed condition only after a quorum has responded to a barrier that began after the " +
		"request arrived.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	updates: stateUpdates{
		atReceiveWork: func(r *run, o *observation) { processState[barriers](o.server).recordResponse(r, o.server) },
		atSendWork: func(r *run, o *observation) {
			for _, m := range sentBodies[*wire.LogAppend](r) {
				b := processState[barriers](o.server)
				b.begun = max(b.begun, m.Barrier)
			}
		},
		atAdopt: func(_ *run, o *observation) {
			s, b := o.server, processState[barriers](o.server)
			b.wasAlone = b.wasAlone || slices.ContainsFunc(s.adopted.Logs, func(l view.ShardLog) bool { return len(l.Voters) == 1 && l.Voters[0] == s.life })
		},
		atNewIncarnation: func(_ *run, o *observation) { *processState[barriers](o.server) = barriers{} },
		atRequest: func(_ *run, o *observation) {
			b := processState[barriers](o.server)
			setMapEntry(&b.atArrival, o.number, b.begun)
		},
	},
	check: func(r *run, o *observation) error {
		f, plan, status := &r.opStates[o.number], &r.plan[o.number], o.response.Status
		if plan.If == unconditional || f.forwarded || f.proxied || status != wire.StatusUnmet && status != wire.StatusNotFound {
			return nil
		}
		if b := processState[barriers](o.server); b.confirmed <= b.atArrival[o.number] && !b.wasAlone {
			return fmt.Errorf("%s responded to %s with \"%s\", but no quorum has confirmed its leadership since the request arrived",
				r.names[o.server.index], plan.name(), status)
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
