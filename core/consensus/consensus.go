package consensus

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// ID identifies an incarnation of a node, which lasts from an empty disk until the node loses its data. Zero means
// none.
type ID uint64

// isValid reports whether id can be a member. The Raft library reserves the two highest values.
func (id ID) isValid() bool { return id != 0 && !raft.IsLocalMsgTarget(uint64(id)) }

// MaxVoters is the maximum number of voters. Further members are learners, which receive the log but do not vote.
// With Config.Affinity, there is one more while a voter is being replaced.
const MaxVoters = 7

// unreachableElectionTicks is an election timeout, in ticks, that the Raft library never reaches. Log runs its own
// election timer instead, and ticks the library only while it is the leader.
const unreachableElectionTicks = math.MaxInt32

// ErrConfig reports an invalid Config.
var ErrConfig = errors.New("consensus: invalid configuration")

// ErrRecords reports corrupt records.
var ErrRecords = errors.New("consensus: invalid records")

// Config is the configuration of a Log.
type Config struct {
	Self ID // neither 0 nor one of the two highest uint64 values
	// Founders lists the initial members in ascending order. Without Affinity, the first MaxVoters are voters. The
	// first in the list starts an election at once. A node that is not listed joins later: it waits, without a vote,
	// until a leader sends it a snapshot. Founders is ignored if there are records.
	Founders []ID
	// Genesis is the application's initial state: the snapshot at index 1.
	Genesis []byte

	HeartbeatInterval time.Duration // interval between a leader's heartbeats; must be positive
	// ElectionTimeout is the minimum time that a follower waits for a leader; the maximum is twice as long. It is
	// also how long a leader continues without a majority. It must be greater than HeartbeatInterval, typically ten
	// times.
	ElectionTimeout time.Duration
	Random          *rand.Rand // source of election jitter; must not be shared

	// CompactAfter is the number of entries after which the log requests compaction. It then keeps a quarter as many,
	// for followers that lag slightly. Zero means 1024.
	CompactAfter int

	Limits Limits

	// Affinity, if not nil, returns a higher number the more failure domains two members share, and always zero while no
	// domains are known. The voters, including the initial ones, are then chosen so that the sum of their affinities is
	// low. All founders must get the same results.
	Affinity func(a, b ID) int

	// Repeats, if not nil, reports whether proposal updates an earlier proposal that is not equal to it. A leader drops
	// it while the earlier one is uncommitted, as it drops an equal one.
	Repeats func(proposal, earlier []byte) bool

	// AdmitsForwarded, if not nil, reports whether a leader may append a proposal that a follower has forwarded.
	AdmitsForwarded func(proposal []byte) bool

	// MayVote, if not nil, reports whether a learner may be promoted.
	MayVote func(ID) bool
}

// Limits bounds the storage and the messages of a Log. A zero field selects the default.
type Limits struct {
	CompactBytes     int // size of the entries that triggers compaction, however few they are (default 1 MiB)
	MessageBytes     int // size of the entries in one message, which one entry may exceed (default 256 KiB)
	UncommittedBytes int // size of the uncommitted entries that a leader accepts (default 4 MiB)
	Inflight         int // unacknowledged messages with entries to one follower (default 64)
}

// WithDefaults returns l with each zero field replaced by its default.
func (l Limits) WithDefaults() Limits {
	return Limits{
		CompactBytes: cmp.Or(l.CompactBytes, 1<<20), MessageBytes: cmp.Or(l.MessageBytes, 256<<10),
		UncommittedBytes: cmp.Or(l.UncommittedBytes, 4<<20), Inflight: cmp.Or(l.Inflight, 64),
	}
}

func (c *Config) setDefaults() {
	c.CompactAfter, c.Limits = cmp.Or(c.CompactAfter, 1024), c.Limits.WithDefaults()
}

func (c *Config) validate() error {
	switch {
	case !c.Self.isValid():
		return fmt.Errorf("%w: Config.Self is not a valid node id: %d", ErrConfig, c.Self)
	case c.HeartbeatInterval <= 0 || c.ElectionTimeout <= c.HeartbeatInterval:
		return fmt.Errorf("%w: HeartbeatInterval (%v) must be positive and less than ElectionTimeout (%v)", ErrConfig, c.HeartbeatInterval, c.ElectionTimeout)
	case c.Random == nil:
		return fmt.Errorf("%w: Random must not be nil", ErrConfig)
	case c.CompactAfter < 0:
		return fmt.Errorf("%w: CompactAfter must not be negative, got %d", ErrConfig, c.CompactAfter)
	case min(c.Limits.CompactBytes, c.Limits.MessageBytes, c.Limits.UncommittedBytes, c.Limits.Inflight) < 0:
		return fmt.Errorf("%w: Limits must not be negative, got %+v", ErrConfig, c.Limits)
	}
	for i, id := range c.Founders {
		if !id.isValid() || i > 0 && c.Founders[i-1] >= id {
			return fmt.Errorf("%w: Founders (the initial members) must be valid node ids in ascending order, got %d", ErrConfig, c.Founders)
		}
	}
	return nil
}

// Message is a message for one peer. It may be lost, duplicated, delayed or reordered.
type Message struct {
	To      ID
	Payload []byte
}

// Record is a change to durable state: it sets Key to Value, or deletes Key if Value is nil. This package defines the
// first byte of each key.
type Record struct{ Key, Value []byte }

// Entry is a committed proposal.
type Entry struct {
	Index uint64 // ascending, with gaps
	Data  []byte // must not be modified
}

// Snapshot is the application's state after all entries up to Index. An Index of zero means no snapshot.
type Snapshot struct {
	Index uint64
	Data  []byte // must not be modified
}

// Output collects what the caller must do for a Log: records to persist, messages to send, and entries to apply. The
// caller owns it, and a Log only appends to it.
type Output struct {
	Records  []Record  // persist in this order; all records that result from one input must be written atomically
	Messages []Message // send only after all Records so far are durable

	// Installed is a snapshot with which the application must replace its whole state, before it applies the entries in
	// Committed. It is Config.Genesis, the snapshot found at a restart, or a snapshot that a leader sent to a lagging
	// follower.
	Installed Snapshot
	Committed []Entry
	// Compact requests a call to Log.Compact after the fields above have been applied.
	Compact bool
}

// Reset empties o and keeps its memory.
func (o *Output) Reset() {
	clear(o.Records)
	clear(o.Messages)
	clear(o.Committed)
	*o = Output{Records: o.Records[:0], Messages: o.Messages[:0], Committed: o.Committed[:0]}
}

// Status is the state of a Log. The caller must not modify its slices.
type Status struct {
	Leader   ID // leader of Term; 0 if unknown
	Term     uint64
	Voters   []ID   // ascending; empty if this node does not know the members yet
	Learners []ID   // ascending
	Applied  uint64 // index of the last entry delivered, which is the last one known to be committed
	Last     uint64 // index and term of the last entry, committed or not
	LastTerm uint64
	Snapshot uint64 // index of the snapshot
	// Settled is true if the last change of voters is complete, so that the previous voters can no longer decide
	// anything. Until then the log cannot recover from the loss of half of the voters.
	Settled bool
	// Lost is true if so many voters have lost their data that there can never be a quorum again, as far as this node
	// knows.
	Lost bool
}

// Log is one member's replica of the log. Create one with New.
type Log struct {
	config            Config
	node              *raft.RawNode
	storage           storage
	dirty             bool     // something has happened since the last Ready
	initialOutput     Output   // output produced by New
	deadMemberRecords []Record // pending records from MarkDead and UnmarkDead

	status             Status
	vote               ID
	role               raft.StateType
	granted            []ID   // as candidate or pre-candidate: the peers that voted for it
	bytesSinceSnapshot uint64 // approximate size of the applied entries after the snapshot

	timers
	lastHeard          map[ID]time.Duration // as leader: time of each peer's last message
	pendingChangeIndex uint64               // as leader: a membership change may be pending until this index is applied
	settling           bool                 // as leader: finalizeVoterChange has appended its entry
	appliedTerm        uint64               // term of the entry at status.Applied
	injectedAckTerm    uint64               // the last term in which this node acknowledged entries on behalf of dead voters

	scratch []byte // reusable buffer
	// inbox holds the last Raft message received. The Raft library's responses point into it until Ready has consumed
	// them.
	inbox *messageStorage

	heartbeatCommit uint64 // highest commit index in a heartbeat; the leader knows that this node had those entries
}

// New creates the Log of a starting node from its durable records, in any order. A new incarnation has no records.
// Errors wrap ErrConfig or ErrRecords. The first Ready delivers the application's state.
func New(config Config, records []Record) (*Log, error) {
	if err := config.validate(); err != nil {
		return nil, err
	}
	config.setDefaults()
	l := &Log{config: config}
	switch _, founder := slices.BinarySearch(config.Founders, config.Self); {
	case len(records) > 0:
		if err := l.storage.restore(records); err != nil {
			return nil, err
		}
	case founder:
		l.storage.bootstrap(config.initialMembers(), config.Genesis)
		l.initialOutput.Records = []Record{l.storage.snapshotRecord(), l.storage.hardStateRecord()}
	}
	node, err := raft.NewRawNode(&raft.Config{
		ID: uint64(config.Self), Storage: &l.storage, Applied: l.storage.snapshot.Index, Logger: nopLogger{},
		ElectionTick: unreachableElectionTicks, HeartbeatTick: 1, PreVote: true, StepDownOnRemoval: true,
		MaxSizePerMsg: uint64(config.Limits.MessageBytes), MaxCommittedSizePerReady: math.MaxUint64,
		MaxUncommittedEntriesSize: uint64(config.Limits.UncommittedBytes), MaxInflightMsgs: config.Limits.Inflight,
	})
	if err != nil {
		return nil, fmt.Errorf("consensus: %w", err)
	}
	l.node = node
	l.initialOutput.Installed = l.storage.snapshot.Snapshot
	l.adoptSnapshot()
	l.refreshStatus()
	l.drainRaftNode(&l.initialOutput)
	l.dirty = true // so that the first Ready delivers initialOutput
	return l, nil
}

// Propose proposes appending data to the log. If it returns false, the data will certainly not be appended. A
// proposal can be lost or duplicated like a message, so the caller must repeat it until it is committed, and apply it
// only once. data must not be empty, and the log retains it.
func (l *Log) Propose(data []byte) bool {
	if l.hasUncommittedProposal(data) {
		return true
	}
	if len(data) == 0 || l.hasPendingChange() || l.node.Propose(data) != nil {
		return false
	}
	l.dirty = true
	return true
}

// hasUncommittedProposal reports whether this node is the leader and has an uncommitted proposal that data repeats. A
// slow log that appended every repetition would fall further and further behind.
func (l *Log) hasUncommittedProposal(data []byte) bool {
	for index := l.storage.lastIndex(); l.IsLeader() && index > l.status.Applied; index-- {
		held, _ := l.Entry(index)
		if len(held) > 0 && (bytes.Equal(held, data) || l.config.Repeats != nil && l.config.Repeats(data, held)) {
			return true
		}
	}
	return false
}

// hasPendingChange reports whether this leader's log may contain an uncommitted change of voters. The leader appends
// nothing until that change commits, since any later entry would be committed by a majority of the previous voters.
func (l *Log) hasPendingChange() bool {
	return l.IsLeader() && (l.pendingChangeIndex == unknownLastIndex || !slices.Equal(l.NextVoters(), l.status.Voters))
}

// HasReady reports whether Ready may have output.
func (l *Log) HasReady() bool { return l.dirty }

// Ready appends all output since its last call to out. The caller must call it after any other method, before it acts
// on that method's result. It costs nothing when there is no output.
func (l *Log) Ready(out *Output) {
	if !l.dirty {
		return
	}
	l.dirty = false
	if b := &l.initialOutput; b.Installed.Index != 0 || len(b.Records) > 0 {
		out.Records = append(out.Records, b.Records...)
		out.Installed, out.Committed = b.Installed, append(out.Committed, b.Committed...)
		l.initialOutput = Output{}
	}
	out.Records = append(out.Records, l.deadMemberRecords...)
	l.deadMemberRecords = nil
	l.drainRaftNode(out)
}

// drainRaftNode moves all pending work of the Raft library into out, and immediately reports that work to the library
// as done, before the records are durable. The package comment explains why that is safe.
func (l *Log) drainRaftNode(out *Output) {
	l.voteOnBehalfOfDeadVoters()
	l.finalizeVoterChange()
	for l.node.HasReady() {
		work := l.node.Ready()
		if !raft.IsEmptySnap(work.Snapshot) {
			out.Records = l.storage.installSnapshot(work.Snapshot, out.Records)
			clear(out.Committed)
			out.Installed = l.storage.snapshot.Snapshot
			out.Committed = out.Committed[:0]
			l.bytesSinceSnapshot = 0
			l.adoptSnapshot()
		}
		if len(work.Entries) > 0 {
			out.Records = l.storage.append(work.Entries, out.Records)
		}
		if !raft.IsEmptyHardState(work.HardState) {
			out.Records = l.storage.setHardState(work.HardState, out.Records)
		}
		l.requestVotesOfPendingVoters(work.Messages, out)
		for _, m := range work.Messages {
			if l.isWithheld(m) {
				continue
			}
			l.scratch = appendMessage(l.scratch[:0], m)
			out.Messages = append(out.Messages, Message{To: ID(m.GetTo()), Payload: bytes.Clone(l.scratch)})
		}
		for _, e := range work.CommittedEntries {
			l.applyCommittedEntry(e, out)
		}
		l.node.Advance(work)
		l.refreshStatus()
		l.voteOnBehalfOfDeadVoters()
		l.finalizeVoterChange()
	}
	if len(l.storage.dead) > 0 { // only now, because a restart replays the removal of a member that was added again
		out.Records = l.storage.pruneDead(l.isMember, out.Records)
	}
	l.updateQuorumLost()
	l.status.Last = l.storage.lastIndex()
	l.status.LastTerm, _ = l.storage.Term(l.status.Last)
	out.Compact = out.Compact || l.storage.snapshotWanted || l.needsCompaction()
}

// applyCommittedEntry delivers a committed entry, or executes it if it is a membership change.
func (l *Log) applyCommittedEntry(e *pb.Entry, out *Output) {
	l.status.Applied = e.GetIndex()
	// A leader appends the first entry of its term before it knows that the last membership change is committed. So
	// only a later entry of the term proves that the change is complete.
	l.status.Settled = l.status.Settled || e.GetTerm() == l.appliedTerm
	l.appliedTerm = e.GetTerm()
	l.bytesSinceSnapshot += entryBytes(e)
	if e.GetType() == pb.EntryNormal {
		if len(e.GetData()) > 0 { // a new leader's first entry is empty
			out.Committed = append(out.Committed, Entry{Index: e.GetIndex(), Data: e.GetData()})
		}
	} else if change, ok := decodeConfChange(e.GetData()); ok {
		before := l.status.Voters
		l.setMembers(membersOf(l.node.ApplyConfChange(change)))
		l.storage.lastChangeIndex = e.GetIndex()
		if !slices.Equal(before, l.status.Voters) {
			l.status.Settled, l.settling = false, false
		}
	}
}

// Entry returns the proposal at index, committed or not, or nil for an entry of another kind. It returns false if the
// index is beyond the log or has been compacted.
func (l *Log) Entry(index uint64) ([]byte, bool) {
	s := &l.storage
	if index <= s.base.index || index > s.lastIndex() {
		return nil, false
	}
	if e := s.entries[index-s.base.index-1]; e.GetType() == pb.EntryNormal {
		return e.GetData(), true
	}
	return nil, true
}

// Status returns the state of the log as of the last Ready.
func (l *Log) Status() Status {
	status := l.status
	status.Snapshot = l.storage.snapshot.Index
	return status
}

// IsLeader reports whether this node believes that it is the leader.
func (l *Log) IsLeader() bool { return l.role == raft.StateLeader }

// needsCompaction reports whether the entries since the last snapshot have reached the limit on their number or size.
func (l *Log) needsCompaction() bool {
	return l.status.Applied-l.storage.snapshot.Index >= uint64(l.config.CompactAfter) || l.bytesSinceSnapshot >= uint64(l.config.Limits.CompactBytes)
}

// Compact replaces the older part of the log with state, the application's state after everything that Ready has
// delivered. It may be called at any time, and must be called when an Output requests it. The log retains state.
func (l *Log) Compact(state []byte, out *Output) {
	if len(l.status.Voters) == 0 || l.status.Applied == l.storage.snapshot.Index {
		return
	}
	out.Records = l.storage.compact(storedSnapshot{
		Snapshot: Snapshot{Index: l.status.Applied, Data: state},
		members:  members{voters: l.status.Voters, learners: l.status.Learners}, settled: l.status.Settled,
	}, uint64(l.config.CompactAfter/4), out.Records)
	out.Compact, l.bytesSinceSnapshot = false, 0
}
