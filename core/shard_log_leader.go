package core

import (
	"math"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Before it evaluates a command, the leader runs a barrier: a quorum confirms its term and returns its applied vector,
// and the leader waits until it has those writes. It then has every plain write that a majority had acknowledged when
// the command arrived. One barrier serves all waiting commands, and needs no sync.

// leaderState is the state of a leader in its term.
type leaderState struct {
	barrier   uint64 // the last barrier that was begun
	confirmed uint64 // the last barrier that is complete

	nextSeq  uint64                    // the next sequence number of this term
	building *wire.LogEntry            // the entry that commands are being added to, or nil
	overlay  map[string]overlayVersion // the writes of the unapplied entries, by key
	lastTime hlc.Time                  // time of the last applied entry of this term

	appendedAt        Position       // position of the last entry of this term
	emptyEntryBarrier uint64         // the barrier that the next empty entry is waiting for, or zero
	seal              *wire.LogEntry // the seal, once it is appended
	nextReportViaPeer time.Duration
	nextSealReport    time.Duration
	announced         uint64 // the commit index that the followers have been sent
}

// overlayVersion is a key's version after the unapplied entries. seq is the sequence number of its last write.
type overlayVersion struct {
	*store.Version
	seq uint64
}

// isLeading reports whether this node evaluates the commands of its shard.
func (s *shardLogs) isLeading() bool {
	return s.open != nil && s.open.role == roleLeader && !s.readOnly && !s.stopRequested
}

// lead does the leader's work: it commits entries, runs barriers, and appends new entries.
func (s *shardLogs) lead(l *shardLog) {
	s.commitAcknowledgedEntries(l)
	for more := true; more; more = s.beginBarrierIfNeeded(l) {
		s.completeBarrier(l)
		s.appendEmptyEntryIfNeeded(l)
		if l == s.open {
			s.evaluateCommands(l)
		}
	}
	if l.announced < l.applied && len(l.Voters) > 3 { // otherwise the followers commit on append
		s.sendToFollowers(l, 0, nil)
	}
	s.reportSeal(l)
	s.resendIfDue(l)
	if l.nextSeq%wire.IDsPerTerm > uint64(s.config.Limits.TermWrites) && len(l.entries) == 0 {
		s.stepDown(l) // the term is running out of sequence numbers
	}
}

// appendEmptyEntryIfNeeded appends an entry without commands, after a barrier. Such an entry commits the entries of
// earlier terms, collects the writes of release 0.4.0, or seals a closed log.
func (s *shardLogs) appendEmptyEntryIfNeeded(l *shardLog) {
	switch {
	case (l.Stage != view.Closed || l.seal != nil) && !l.needsFirstEntry() && (len(l.entries) == 0 || termOf(l.lastID()) == l.term):
		l.emptyEntryBarrier = 0
	case l.emptyEntryBarrier == 0:
		l.emptyEntryBarrier = s.lastBarrier + 1
	case l.confirmed >= l.emptyEntryBarrier:
		l.emptyEntryBarrier = 0
		if s.reserveSeqs(l, 1, s.clock.Next(s.wall, l.After)); l.Stage == view.Closed {
			l.seal = l.building
		}
		s.appendEntry(l)
	}
}

// commitAcknowledgedEntries applies the entries up to the last one of this term that a quorum holds.
func (s *shardLogs) commitAcknowledgedEntries(l *shardLog) {
	for _, e := range slices.Backward(l.entries) {
		holds := func(voter int) bool { return voter == l.self || l.voters[voter].match >= e.ID }
		if termOf(e.ID) == l.term && s.configuration.IsQuorum(l.ShardLog, holds) {
			s.commitThrough(l, e.ID)
			l.due = 0
			return
		}
	}
}

// isBarrierWanted reports whether a command or an empty entry is waiting for a barrier.
func (s *shardLogs) isBarrierWanted(l *shardLog) bool {
	return l.emptyEntryBarrier > l.confirmed ||
		l == s.open && slices.ContainsFunc(s.commands.calls, func(c *call) bool { return c.awaitsLeader() && c.barrier > l.confirmed })
}

// beginBarrierIfNeeded begins a barrier, and reports whether it did. Barriers and entries take turns, so that under
// load each serves many commands.
func (s *shardLogs) beginBarrierIfNeeded(l *shardLog) bool {
	isInFlight := l.confirmed < l.barrier && l.due != 0 // otherwise nothing is waiting for it any more
	if isInFlight || len(l.entries) > 0 && termOf(l.lastID()) == l.term || !s.isBarrierWanted(l) {
		return false
	}
	s.lastBarrier++
	l.barrier, l.due = s.lastBarrier, s.mono+s.config.RetryInterval/4
	s.sendToFollowers(l, l.barrier, nil)
	return true
}

// completeBarrier ends the current barrier once a quorum has responded to it, and this node has their writes.
func (s *shardLogs) completeBarrier(l *shardLog) {
	if l.confirmed == l.barrier {
		return
	}
	all, waits := true, false
	isQuorum := s.configuration.IsQuorum(l.ShardLog, func(voter int) bool {
		v, member := &l.voters[voter], s.memberOfVoter(l, voter)
		responded := v.barrier == l.barrier && member >= 0
		complete := voter == l.self || responded && s.awaitWrites(l, v.have, member)
		all, waits = all && complete, waits || responded && !complete
		return complete
	})
	if isQuorum && (all || !l.needsFirstEntry()) {
		l.confirmed, l.due, s.evaluate, waits = l.barrier, 0, true, false
	}
	if !waits {
		l.repairAt = 0
	}
}

// evaluateCommands runs the waiting commands whose barrier is complete, and appends their effects to the log.
func (s *shardLogs) evaluateCommands(l *shardLog) {
	for s.evaluate && s.canEvaluate(l) {
		s.evaluate = false
		s.advanceClock(l.After)
		for _, c := range s.commands.all() {
			if !c.awaitsLeader() || c.barrier > l.confirmed {
				continue
			}
			s.host.evaluateCommand(l, c)
			if l.building != nil && versionBytes(l.building.Versions) >= s.config.Limits.LogMessageBytes {
				s.evaluate = true
				break
			}
		}
		if l.building != nil {
			s.appendEntry(l)
		}
	}
}

// canEvaluate reports whether the leader of the open log may add an entry, and has the effects of all earlier
// commands, whether from earlier terms, the closed logs of its slots, or release 0.4.0.
func (s *shardLogs) canEvaluate(l *shardLog) bool {
	// A voter that is shutting down may confirm a barrier and exit before the entry arrives. Without another quorum,
	// the commands would end with an unknown outcome, whereas now they can still be rejected.
	if !s.isQuorumAvailable(l.ShardLog) {
		return false
	}
	if n := len(l.entries); n > 0 {
		limits := &s.config.Limits
		if n >= limits.Uncommitted || termOf(l.entries[0].ID) < l.term || versionBytes(l.entries[n-1].Versions) > 2*limits.LogMessageBytes {
			return false
		}
	}
	return s.isLeading() && s.host.canAcceptWrites() && !l.needsFirstEntry() && s.awaitedPredecessor(l) == nil
}

// awaitedPredecessor returns a closed log of the slots of l whose last entry is unknown or not applied here, or nil.
// transferManager.fetchMissingData fetches that entry.
func (s *shardLogs) awaitedPredecessor(l *shardLog) *view.ShardLog {
	for i := range s.configuration.Logs {
		earlier := &s.configuration.Logs[i]
		if earlier.Stage != view.Closed || !earlier.Slots.Intersects(&l.Slots) {
			continue
		}
		if _, _, missing := s.findMissingDependency(&l.Slots, causal.Vector{{Replica: earlier.Replica, Seq: math.MaxUint64}}); missing {
			return earlier
		}
	}
	return nil
}

// reserveSeqs adds count sequence numbers and the time t to the entry that is being built, and returns the first
// number.
func (s *shardLogs) reserveSeqs(l *shardLog, count int, t hlc.Time) uint64 {
	if l.building == nil {
		l.building = &wire.LogEntry{Prev: l.lastID()}
	}
	first := l.nextSeq
	l.nextSeq += uint64(count)
	l.building.ID, l.building.Time = l.nextSeq-1, t
	s.clock.Observe(t)
	return first
}

// appendEntry appends the entry that was being built, and sends it to the followers once it is durable.
func (s *shardLogs) appendEntry(l *shardLog) {
	e := l.building
	e.Needs, l.building = s.appliedInLogSlots(l), nil
	l.entries = append(l.entries, e)
	s.commitAcknowledgedEntries(l) // a sole voter commits at once
	s.persistEntries(l)
	l.appendedAt = s.latestPosition()
	s.sendToFollowers(l, 0, e)
}

// sendToFollowers sends the commit index, and a barrier or an entry if there is one, to the followers that are up.
func (s *shardLogs) sendToFollowers(l *shardLog, barrier uint64, e *wire.LogEntry) {
	after := l.savedAt
	if e != nil {
		after = s.latestPosition()
	}
	l.announced = l.applied
	message := &wire.LogAppend{LogHeader: l.header(), Commit: l.applied, Barrier: barrier, Entry: e}
	for voter := range l.voters {
		v := &l.voters[voter]
		if member := s.memberOfVoter(l, voter); member >= 0 && (e == nil || v.match < e.ID) {
			s.sendToMember(member, after, message)
		}
	}
}

// resendIfDue repeats the current barrier and the uncommitted entries if the log has made no progress for a while. The
// leader of a closed log keeps sending until the seal is recorded, so that no other voter campaigns.
func (s *shardLogs) resendIfDue(l *shardLog) {
	switch {
	case !l.hasWork() && !s.isBarrierWanted(l):
		l.due = 0
		return
	case l.due == 0:
	case s.mono < l.due:
		return
	case l.confirmed < l.barrier:
		s.sendToFollowers(l, l.barrier, nil)
	case len(l.entries) == 0:
		s.sendToFollowers(l, 0, nil)
	}
	repeats := l.due != 0 && l.appendedAt <= s.durable // otherwise the first copy is still waiting for the sync
	l.due = s.mono + s.config.RetryInterval/4
	for _, e := range l.entries {
		if l.due += time.Duration(versionBytes(e.Versions)) * s.config.Limits.ResendPerByte; repeats {
			s.sendToFollowers(l, 0, e)
		}
	}
}

// resendSoon makes the leaders repeat their messages in this Step. It is called when this node or a peer has reached a
// new epoch, because messages from a later epoch are dropped.
func (s *shardLogs) resendSoon() {
	for _, l := range s.all {
		if l.role == roleLeader && l.due != 0 {
			l.due = s.mono
		}
	}
}

// reportSeal proposes the log's seal to the configuration log, once it is committed.
func (s *shardLogs) reportSeal(l *shardLog) {
	if l.seal == nil || l.applied < l.seal.ID || s.mono < l.nextSealReport {
		return
	}
	s.probe(ProbeMandateLevel)
	l.nextSealReport = s.mono + s.config.HeartbeatInterval/2
	seal := view.Seal{Final: causal.Dot{Replica: l.id, Seq: l.seal.ID}, Time: l.seal.Time}
	// If this node knows no leader of the configuration log, there is usually none. So it rarely tries a peer.
	if !s.raft.proposeEntry(seal) && !s.raft.IsLeader() && s.mono >= l.nextReportViaPeer {
		l.nextReportViaPeer = s.mono + 2*s.config.HeartbeatInterval
		s.raft.proposeViaPeer(seal)
	}
}
