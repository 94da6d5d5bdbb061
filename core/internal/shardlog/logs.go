package shardlog

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Logs runs the logs in which a node votes: the open log of its shard, and closed logs until they retire. Create one
// with New.
type Logs struct {
	node node
	all  []*Log

	// Where Advance continues: the index of a log, and its next stage.
	at   int
	next stage
}

// node is the state that all logs of a node share.
type node struct {
	config        Config
	replica       Replica
	life          view.IncarnationID // this node
	configuration *view.Configuration
	open          *Log   // the log of the shard that this node serves, or nil
	lastBarrier   uint64 // number of the last barrier that this process has begun, in any log

	// Buffers for records.
	key   [2 * binary.MaxVarintLen64]byte
	value []byte

	// The arguments of the current call.
	in    Input
	ready *Ready
}

// rareBranch reports whether a simulator wants this node to take the rare branch at site now.
func (n *node) rareBranch(site string) bool {
	return n.config.RareBranch != nil && n.config.RareBranch(site)
}

// New returns the logs of a node. It has none until Restore or Adopt is called.
func New(config Config, replica Replica) *Logs {
	return &Logs{node: node{config: config, replica: replica}}
}

// Open returns the log of the shard that this node serves, or nil.
func (s *Logs) Open() *Log { return s.node.open }

// Find returns the log with the given replica id, or nil if this node does not vote in it.
func (s *Logs) Find(id causal.ReplicaID) *Log {
	for _, l := range s.all {
		if l.id == id {
			return l
		}
	}
	return nil
}

func (s *Logs) findOrAdd(id causal.ReplicaID) *Log {
	l := s.Find(id)
	if l == nil {
		l = &Log{node: &s.node, id: id}
		s.all = append(s.all, l)
	}
	return l
}

// NextBarrier returns the number of the barrier that a command needs if it arrives now.
func (s *Logs) NextBarrier() uint64 { return s.node.lastBarrier + 1 }

// Adopt aligns the logs with a new configuration, in which this node is the member self. A dead log is dropped at
// once, because this node is about to report how much of it is applied. The outcome of its entries is unknown.
func (s *Logs) Adopt(c *view.Configuration, self view.IncarnationID) {
	s.node.configuration, s.node.life, s.node.open = c, self, nil
	for i := range c.Logs {
		config := &c.Logs[i]
		voter := slices.Index(config.Voters, self)
		if voter < 0 || config.Dead {
			continue
		}
		l := s.findOrAdd(config.Replica)
		if l.ShardLog != nil && l.Stage != config.Stage {
			l.emptyEntryBarrier = 0 // the barrier of a seal must begin after the close
		}
		if l.ShardLog, l.self = config, voter; config.Stage == view.Serving {
			s.node.open = l
		}
	}
	s.all = slices.DeleteFunc(s.all, func(l *Log) bool {
		config := c.Log(l.id)
		ended := config == nil || config.Dead || l.ShardLog == nil
		if ended {
			l.deleteRecords()
		}
		return ended
	})
	for _, l := range s.all {
		for i := range l.voters {
			l.voters[i].lostBarrier = true // a response from the new epoch was dropped
		}
	}
}

// ResendTo makes the leaders repeat their messages to a peer in the next Advance. Call it when that peer has reached this
// node's epoch, because messages from a later epoch are dropped.
func (s *Logs) ResendTo(peer view.IncarnationID) {
	for _, l := range s.all {
		if voter := slices.Index(l.Voters, peer); l.role == leader && voter >= 0 {
			l.voters[voter].lostBarrier, l.voters[voter].lostEntries = true, true
		}
	}
}

// A stage is one transition of a log. It returns the stage that follows, or nil if the log has nothing more to do.
// Advance returns results only between two stages, where the log's state is consistent.
type stage func(*Log) stage

// Advance does the work that the logs can do now, until there are results. It stores them in r, and returns true. The
// caller handles them and calls Advance again, without calling Adopt or Receive in between. Advance returns false when
// all logs are done. If it runs once at the end of a step, the commands of that step share an entry.
func (s *Logs) Advance(in Input, r *Ready) bool {
	s.node.in, s.node.ready = in, r
	for r.reset(); s.at < len(s.all); {
		l := s.all[s.at]
		if s.next == nil {
			s.next = l.wake()
		} else {
			s.next = s.next(l)
		}
		if s.next == nil {
			s.at++
		}
		if !r.isEmpty() {
			r.Log = l.id
			return true
		}
	}
	s.at = 0
	return false
}

// wake is the first stage.
func (l *Log) wake() stage {
	l.updateGroup()
	switch l.reviewLeadership(); {
	case l.in.ReadOnly:
		if l.role == leader { // a candidate continues later, since the sync of a new term may hang too
			l.stepDown()
		}
		l.pending, l.due, l.repairAt = nil, 0, 0
	case l.hasWork() || l.wanted || l.transfer.successor != 0 || len(l.pending) > 0 || l.ackDue || l == l.open && l.in.Waiting:
		l.commitThrough(l.appliedInStore())
		return (*Log).catchUp
	default:
		l.due, l.repairAt = 0, 0
	}
	return nil
}

func (l *Log) catchUp() stage {
	l.skipTransferredEntries()
	return (*Log).act
}

// act selects the stages for this node's role.
func (l *Log) act() stage {
	switch {
	case l.Fixed:
		l.stepDown()
		l.commitThrough(l.Finals[0].Seq)
		l.pending, l.ackDue, l.due, l.repairAt = nil, false, 0, 0
		return nil
	case l.role == leader:
		return (*Log).lead
	}
	return (*Log).follow
}

// NextWakeTime returns the time at which a log next has work, or latest if that is earlier.
func (s *Logs) NextWakeTime(latest time.Duration) time.Duration {
	for _, l := range s.all {
		if l.due|l.repairAt|l.transfer.deadline|l.group.deadline == 0 {
			continue
		}
		latest = min(latest, cmp.Or(l.due, latest), cmp.Or(l.repairAt, latest), cmp.Or(l.transfer.deadline, latest), cmp.Or(l.group.deadline, latest))
	}
	return latest
}

// Message is a message between the voters of a log.
type Message interface {
	wire.Body
	Header() *wire.LogHeader
}

// Receive handles a message that the member from has sent in the given epoch, and stores the results in r.
func (s *Logs) Receive(in Input, from view.IncarnationID, epoch uint64, m Message, r *Ready) {
	s.node.in, s.node.ready = in, r
	r.reset()
	switch l := s.Find(m.Header().Log); {
	case l == nil || l.Fixed:
		s.node.replica.Note(UnknownLog)
	case !slices.Contains(l.Voters, from):
		s.node.replica.Note(UnknownVoter)
	default:
		r.Log = l.id
		l.commitThrough(l.appliedInStore())
		l.skipTransferredEntries()
		l.receive(from, epoch, m)
	}
}

func (l *Log) receive(from view.IncarnationID, epoch uint64, m Message) {
	term, voter := m.Header().Term, slices.Index(l.Voters, from)
	if term > l.term {
		l.enterTerm(term, 0)
	}
	ack, isAck := m.(*wire.LogAck)
	looksForLeader := isAck && ack.Match == 0 && ack.Barrier == 0 && ack.Leader == 0
	// A presumed leader in an earlier term has missed its nomination, and would send all commands back.
	if term < l.term && (!isAck || from == l.leader) || looksForLeader && l.role == leader {
		l.sendLeaderHint(from)
	}
	if term < l.term {
		return
	}
	// A version vector can be interpreted only in its own epoch or a later one. This also ensures that every voter
	// which has a seal knows that the log is closed, and so never appends a command after it.
	isFromLaterEpoch := epoch > l.configuration.Epoch
	switch m := m.(type) {
	case *wire.LogVote:
		l.receiveVote(voter, m)
	case *wire.LogAppend:
		if !isFromLaterEpoch && l.role != leader {
			l.receiveAppend(from, m)
		}
	case *wire.LogAck:
		switch {
		case l.role != leader:
			l.receiveLeaderHint(from, m.Leader)
		case termOf(m.Match) == l.term && m.Match >= l.nextSeq:
			// This node has made no such entry, so a disk has forgotten a vote, and the term has a second leader.
			// The acknowledgment would commit this node's next entries without any copy.
			l.stepDown()
		case m.Barrier == 0 || !isFromLaterEpoch:
			l.voters[voter].record(m)
		}
	}
}

// PromisedTime returns a time that all entries which this node has yet to apply will exceed, or latest if that is
// earlier. An entry can commit long after it was created, and may even replace one that this node holds.
func (s *Logs) PromisedTime(latest hlc.Time) hlc.Time {
	if l := s.node.open; l != nil && len(l.entries) > 0 {
		return min(latest, l.appliedTime)
	}
	return latest
}

// IsQuorumAvailable reports whether a quorum of the voters of a log appears to be available. This node need not be one
// of them.
func (s *Logs) IsQuorumAvailable(l *view.ShardLog) bool { return s.node.isQuorumAvailable(l) }

func (n *node) isQuorumAvailable(l *view.ShardLog) bool {
	return n.configuration.IsQuorum(l, func(voter int) bool { return n.replica.Voter(l.Voters[voter]).Available })
}
