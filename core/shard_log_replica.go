package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/health"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// logReplica implements shardlog.Replica: it gives the shard logs this node's store, disk, clock and peers.
type logReplica struct {
	*replicaState
	transfers *transferManager
	raft      *configLog
	clocks    *clockTracker
}

func newShardLogs(r *logReplica) *shardlog.Logs {
	c := &r.config
	return shardlog.New(shardlog.Config{
		Random: r.random, HeartbeatInterval: c.HeartbeatInterval, RetryInterval: c.RetryInterval, SuspectAfter: c.SuspectAfter,
		ResendPerByte: c.Limits.ResendPerByte, Margin: health.Margin,
		Uncommitted: c.Limits.Uncommitted, EntryBytes: c.Limits.LogMessageBytes, TermWrites: c.Limits.TermWrites,
		GroupCommands: c.Limits.GroupCommands, MaxBuffered: c.MaxBuffered, MaxBufferedSize: c.MaxBufferedSize,
		RareBranch: c.RareBranch,
	}, r)
}

func (r *logReplica) Applied() causal.Coverage { return r.store.Applied() }

func (r *logReplica) Missing(slots *shard.Set, have, need causal.Vector) (causal.Dot, bool) {
	return r.findMissingWriteInSlots(slots, have, need, true)
}

func (r *logReplica) Apply(log *view.ShardLog, e *wire.LogEntry) {
	var ahead shard.Set // the slots to which a state transfer has brought the entry
	for i := range r.store.Applied() {
		if p := &r.store.Applied()[i]; p.Vector.Get(log.Replica) >= e.ID {
			ahead = ahead.Union(&p.Slots)
		}
	}
	position := r.markDirty()
	r.store.MarkReceived(&log.Slots, e.Prev, causal.Dot{Replica: log.Replica, Seq: e.ID})
	for i := range e.Versions {
		if v := &e.Versions[i]; !ahead.Has(shard.SlotOf(v.Key)) {
			r.mergeVersion(v, position)
		}
	}
}

func (r *logReplica) Fetch(missing causal.Dot, slot shard.Slot, source view.IncarnationID) {
	r.transfers.startRepair(missing, slot, r.configuration.MemberOf(source))
}

func (r *logReplica) Persist(key, value []byte) { r.addRecord(recordShardLog, key, value) }

func (r *logReplica) PersistState() { r.persistReplicaState() }

func (r *logReplica) Latest() shardlog.Position { return shardlog.Position(r.latestPosition()) }

func (r *logReplica) Clock() *hlc.Clock { return &r.clock }

func (r *logReplica) Reached() int64 { return r.reached }

func (r *logReplica) ObserveTime(t hlc.Time, author view.IncarnationID) {
	r.clocks.observeTimestamp(t, author)
}

func (r *logReplica) Voter(id view.IncarnationID) shardlog.Voter {
	member := r.configuration.MemberOf(id)
	if member < 0 {
		return shardlog.Voter{}
	}
	impairment, since := r.monitor.Impairment(member)
	return shardlog.Voter{
		Up:         r.detector.Up(member),
		Available:  r.isVoterAvailable(member),
		Rank:       r.leaderRank(member),
		Preferred:  r.isInLeaderRegion(member),
		Impairment: impairment,
		SteadyFor:  r.mono - since,
		CutOff:     member == r.self && r.monitor.IsCutOff(),
	}
}

func (r *logReplica) Send(to view.IncarnationID, after shardlog.Position, body wire.Body) {
	r.sendToMember(r.configuration.MemberOf(to), Position(after), body)
}

func (r *logReplica) ProposeSeal(seal view.Seal) bool {
	return r.raft.proposeEntry(seal) || r.raft.IsLeader()
}

func (r *logReplica) ProposeSealViaPeer(seal view.Seal) { r.raft.proposeViaPeer(seal) }

func (r *logReplica) Note(e shardlog.Event) {
	if e == shardlog.Transferred {
		r.log("this node hands the leadership of its shard to a replica that is healthier, or in the preferred region")
	}
	r.probe([...]Probe{
		shardlog.Campaigned: ProbeMandateSought, shardlog.SteppedDown: ProbeMandateLost, shardlog.SealReported: ProbeMandateLevel,
		shardlog.Transferred: ProbeLeadershipTransferred, shardlog.UnknownLog: ProbeMandateForeign, shardlog.UnknownVoter: ProbeForeignMessage,
	}[e])
}
