package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Each shard has a Raft log with fixed voters, which orders its commands: conditional writes, idempotent writes and
// transactions (§22). An entry holds the versions that some commands write, and is applied to the store only once it is
// committed. The log writes under a replica id of its own, so the applied vector records how far it is applied. The
// store is therefore the log's snapshot: an applied entry is dropped, and a voter that has fallen behind catches up
// with an ordinary state transfer. An idle log sends no messages.

// shardLogs runs the logs in which this node votes: the open log of its shard, and closed logs until they retire.
type shardLogs struct {
	*replicaState
	host interface {
		routeCall(*call)
		evaluateCommand(*shardLog, *call)
		respondWhenConfirmed(*call, callResult)
		respond(*call, callResult)
		canAcceptWrites() bool
		wakeCallsWaitingFor(causal.ReplicaID)
		applyBufferedBatches()
	}
	commands  *callList // calls that wait for a leader, a barrier, a lock or a commit
	transfers *transferManager
	raft      *configLog
	clocks    *clockTracker

	all         []*shardLog
	open        *shardLog // the log of the shard that this node serves, or nil
	lastBarrier uint64    // number of the last barrier that this process has begun, in any log
	evaluate    bool      // a waiting command may be able to run
}

// logRole is the role of a voter in its current term.
type logRole uint8

const (
	roleFollower logRole = iota
	roleCandidate
	roleLeader
)

// shardLog is this node's copy of one log.
type shardLog struct {
	*view.ShardLog                  // nil between a restart and the first Step
	id             causal.ReplicaID // equals Replica
	self           int              // index in Voters

	term    uint64
	vote    view.IncarnationID
	savedAt Position         // position of term and vote
	entries []*wire.LogEntry // those that are not applied yet
	saved   int              // how many of entries are persisted

	applied     uint64   // id of the last entry that is applied in all slots
	appliedTime hlc.Time // not after the time of that entry

	role     logRole
	leader   view.IncarnationID // the presumed leader of term, or zero
	due      time.Duration      // when to campaign or to repeat messages; zero if never
	repairAt time.Duration      // when to fetch a write that the log is waiting for; zero if there is none
	rest     time.Duration      // this node begins no new term before this time
	nextLook time.Duration      // this node does not look for a leader again before this time
	wanted   bool               // a candidate with a shorter log has shown that a leader is needed

	termBegan  time.Duration // when this node entered term
	shortTerms int           // how many terms it has entered in quick succession

	pending []*wire.LogEntry // a follower's received entries that cannot be appended yet, sorted by id
	commit  uint64           // the highest commit index that a leader has sent
	ackDue  bool

	voters []voterState // at a candidate or leader; parallel to Voters
	leaderState
}

// termOf returns the term in which the entry with the given id was created.
func termOf(id uint64) uint64 { return id / wire.IDsPerTerm }

// lastID returns the id of the log's last entry, applied or not.
func (l *shardLog) lastID() uint64 {
	if n := len(l.entries); n > 0 {
		return l.entries[n-1].ID
	}
	return l.applied
}

func (l *shardLog) header() wire.LogHeader { return wire.LogHeader{Log: l.id, Term: l.term} }

// needsFirstEntry reports whether the log has yet to collect the conditional writes of release 0.4.0.
func (l *shardLog) needsFirstEntry() bool { return l.Upgraded && l.lastID() == 0 }

// hasWork reports whether the log needs a leader even if no command is waiting.
func (l *shardLog) hasWork() bool {
	return len(l.entries) > 0 || l.Stage == view.Closed || l.needsFirstEntry()
}

func (s *shardLogs) find(id causal.ReplicaID) *shardLog {
	for _, l := range s.all {
		if l.id == id {
			return l
		}
	}
	return nil
}

func (s *shardLogs) findOrAdd(id causal.ReplicaID) *shardLog {
	l := s.find(id)
	if l == nil {
		l = &shardLog{id: id}
		s.all = append(s.all, l)
	}
	return l
}

// adopt aligns the logs with a new configuration. A dead log is dropped at once, because this node is about to report
// how much of it is applied.
func (s *shardLogs) adopt() {
	s.open, s.evaluate = nil, true
	for i := range s.configuration.Logs {
		config := &s.configuration.Logs[i]
		self := slices.Index(config.Voters, s.identity.Life)
		if self < 0 || config.Dead {
			continue
		}
		l := s.findOrAdd(config.Replica)
		if l.ShardLog != nil && l.Stage != config.Stage {
			l.emptyEntryBarrier = 0 // the barrier of a seal must begin after the close
		}
		if l.ShardLog, l.self = config, self; config.Stage == view.Serving {
			s.open = l
		}
	}
	for _, l := range slices.Clone(s.all) {
		if config := s.configuration.Log(l.id); config == nil || config.Dead || l.ShardLog == nil {
			s.drop(l)
		}
	}
	s.resendSoon()
}

func (s *shardLogs) drop(l *shardLog) {
	s.all = slices.DeleteFunc(s.all, func(other *shardLog) bool { return other == l })
	s.truncate(l, 0)
	s.addRecord(recordShardLog, logRecordID(l.id), nil)
	for _, c := range s.commands.all() {
		if c.log == l && c.entry != 0 {
			s.abandon(c)
		}
	}
}

// advance does all the work that the logs can do now. It runs at the end of a Step, so that the commands of one step
// share an entry.
func (s *shardLogs) advance() {
	if s.configuration == nil || s.stage != stageMember {
		return
	}
	for _, l := range s.all {
		switch {
		case s.readOnly:
			s.stepDown(l)
			l.pending, l.due, l.repairAt = nil, 0, 0
		case l.hasWork() || l.wanted || len(l.pending) > 0 || l.ackDue || l == s.open && s.commands.len() > 0:
			s.advanceLog(l)
		default:
			l.due, l.repairAt = 0, 0
		}
	}
}

func (s *shardLogs) advanceLog(l *shardLog) {
	s.catchUpWithStore(l)
	if l.Fixed {
		s.stepDown(l)
		s.commitThrough(l, l.Finals[0].Seq)
		l.pending, l.ackDue, l.due, l.repairAt = nil, false, 0, 0
		return
	}
	if l.role != roleLeader {
		s.follow(l)
		s.campaignIfDue(l)
	}
	if l.role == roleLeader {
		s.lead(l)
	}
}

// nextWakeTime returns the time at which a log next has work, or latest if that is earlier.
func (s *shardLogs) nextWakeTime(latest time.Duration) time.Duration {
	if s.configuration == nil || s.stage != stageMember {
		return latest
	}
	for _, l := range s.all {
		latest = min(latest, cmp.Or(l.due, latest), cmp.Or(l.repairAt, latest))
	}
	return latest
}

// receive handles a message from another voter.
func (s *shardLogs) receive(from int, epoch uint64, h *wire.LogHeader, body wire.Body) {
	l := s.find(h.Log)
	if l == nil || l.Fixed || s.stage != stageMember {
		s.probe(ProbeMandateForeign)
		return
	}
	voter := slices.Index(l.Voters, s.incarnationOf(from))
	if voter < 0 {
		s.probe(ProbeForeignMessage)
		return
	}
	if s.catchUpWithStore(l); h.Term > l.term {
		s.enterTerm(l, h.Term, 0)
	}
	ack, isAck := body.(*wire.LogAck)
	looksForLeader := isAck && ack.Match == 0 && ack.Barrier == 0 && ack.Leader == 0
	if h.Term < l.term && !isAck || looksForLeader && l.role == roleLeader {
		s.sendLeaderHint(l, from)
	}
	if h.Term < l.term {
		return
	}
	// A version vector can be interpreted only in its own epoch or a later one. This also ensures that every voter
	// which has a seal knows that the log is closed, and so never appends a command after it.
	isFromLaterEpoch := epoch > s.configuration.Epoch
	switch body := body.(type) {
	case *wire.LogVote:
		s.receiveVote(l, from, voter, body)
	case *wire.LogAppend:
		if !isFromLaterEpoch && l.role != roleLeader {
			s.receiveAppend(l, from, body)
		}
	case *wire.LogAck:
		if l.role == roleLeader && (body.Barrier == 0 || !isFromLaterEpoch) {
			l.voters[voter].record(body)
		} else if l.role != roleLeader && body.Leader != 0 && body.Leader != s.identity.Life {
			l.role, l.leader = roleFollower, body.Leader
		} else if l.role != roleLeader && l.leader == l.Voters[voter] && body.Leader != l.leader {
			l.leader = 0 // after a split vote, two voters may each presume that the other has won
		}
	}
}

// sendLeaderHint sends the log's current term and leader to a member.
func (s *shardLogs) sendLeaderHint(l *shardLog, member int) {
	s.sendToMember(member, l.savedAt, &wire.LogAck{LogHeader: l.header(), Leader: l.leader})
}

// memberOfVoter returns the member index of a voter if it is another node that is up, and otherwise -1.
func (s *shardLogs) memberOfVoter(l *shardLog, voter int) int {
	if member := s.configuration.MemberOf(l.Voters[voter]); member >= 0 && member != s.self && s.detector.Up(member) {
		return member
	}
	return -1
}

// appliedInLogSlots returns the applied vector of the log's slots, without the log's own writes.
func (s *shardLogs) appliedInLogSlots(l *shardLog) causal.Coverage {
	return s.store.Applied().RestrictToSlots(&l.Slots).RemoveReplicas(func(r causal.ReplicaID) bool { return r == l.id })
}

// awaitWrites reports whether this node has applied all of needs in the log's slots. If not, and replication does not
// deliver the missing writes soon, it fetches them from the member source.
func (s *shardLogs) awaitWrites(l *shardLog, needs causal.Coverage, source int) (applied bool) {
	have := s.store.Applied()
	for i := range needs {
		for j := range have {
			if have[j].Vector.CoversAll(needs[i].Vector) { // the common case
				continue
			}
			slots := have[j].Slots.Intersect(&needs[i].Slots)
			slots = slots.Intersect(&l.Slots)
			if missing, ok := s.findMissingWriteInSlots(&slots, have[j].Vector, needs[i].Vector, true); ok {
				slot, _ := slots.First()
				s.repairSoon(l, missing, slot, source)
				return false
			}
		}
	}
	return true
}

// repairSoon fetches a missing write if the log has been waiting for one for a while. Usually the write is in flight.
func (s *shardLogs) repairSoon(l *shardLog, missing causal.Dot, slot shard.Slot, source int) {
	if l.repairAt != 0 && s.mono < l.repairAt {
		return
	}
	if l.repairAt != 0 {
		s.transfers.startRepair(missing, slot, source)
	}
	l.repairAt = s.mono + s.config.HeartbeatInterval/16
}

// checkEntries returns an error if the entries of a log do not form a chain, or are not all persisted.
func (s *shardLogs) checkEntries() error {
	for _, l := range s.all {
		for i, e := range l.entries {
			if i > 0 && e.Prev != l.entries[i-1].ID || l.saved != len(l.entries) {
				return fmt.Errorf("entry %d of shard log %d does not follow its predecessor, or is not persisted", e.ID, l.id)
			}
		}
	}
	return nil
}
