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

// ID names one life of a node. Zero is nobody.
type ID uint64

// valid tells whether id may take part: the library keeps the two greatest for itself.
func (id ID) valid() bool { return id != 0 && !raft.IsLocalMsgTarget(uint64(id)) }

// MaxVoters bounds the members whose majority commits. Other members are learners: they receive the
// log and take no part in decisions.
const MaxVoters = 7

// neverTicks is an election timeout that the library never reaches: only leaders tick, and none
// lives that long.
const neverTicks = math.MaxInt32

// ErrConfig reports a Config that no Log can be made of.
var ErrConfig = errors.New("consensus: invalid configuration")

// ErrRecords reports records that no Log has written.
var ErrRecords = errors.New("consensus: invalid records")

// Config is what a Log is made with.
type Config struct {
	Self ID // neither 0 nor one of the two greatest uint64
	// Founders are the members that the log begins with, in ascending order: the first MaxVoters are
	// voters, the others learners; the very first stands for election at once. A node that is not among them joins later: it waits, without a
	// vote, until a leader sends it the state. Ignored when there are records.
	Founders []ID
	// Genesis is the state of the application that the log begins with: its snapshot at index 1.
	Genesis []byte

	HeartbeatInterval time.Duration // between the signs of life of a leader; positive
	// ElectionTimeout is how long a follower waits for a leader at least, twice as long at most; and
	// how long a leader does without a majority. It must be greater than HeartbeatInterval; ten
	// times that is usual.
	ElectionTimeout time.Duration
	Random          *rand.Rand // jitter of elections; used by this Log alone

	// CompactAfter is how many entries make the log ask for compaction; it keeps a quarter as many
	// afterwards, for followers that lag a little. Zero means 1024.
	CompactAfter int

	Limits Limits
}

// Limits bound what a Log keeps and sends. Zero stands for the default.
type Limits struct {
	CompactBytes     int // of entries that make the log ask for compaction, however few they are; 1 MiB
	MessageBytes     int // of the entries in one message, more only by one entry; 256 KiB
	UncommittedBytes int // of the entries that a leader takes without a majority: proposals are repeated; 4 MiB
	Inflight         int // unacknowledged messages with entries to one follower; 64
}

// WithDefaults returns the limits that are in force: each zero is replaced by its default.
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
	case !c.Self.valid():
		return fmt.Errorf("%w: node %d", ErrConfig, c.Self)
	case c.HeartbeatInterval <= 0 || c.ElectionTimeout <= c.HeartbeatInterval:
		return fmt.Errorf("%w: heartbeats every %v, elections after %v", ErrConfig, c.HeartbeatInterval, c.ElectionTimeout)
	case c.Random == nil:
		return fmt.Errorf("%w: no source of jitter", ErrConfig)
	case c.CompactAfter < 0:
		return fmt.Errorf("%w: compaction after %d entries", ErrConfig, c.CompactAfter)
	case min(c.Limits.CompactBytes, c.Limits.MessageBytes, c.Limits.UncommittedBytes, c.Limits.Inflight) < 0:
		return fmt.Errorf("%w: a negative limit in %+v", ErrConfig, c.Limits)
	}
	for i, id := range c.Founders {
		if !id.valid() || i > 0 && c.Founders[i-1] >= id {
			return fmt.Errorf("%w: founders %d", ErrConfig, c.Founders)
		}
	}
	return nil
}

// Message is for one peer. It may be lost, repeated, delayed and overtaken.
type Message struct {
	To      ID
	Payload []byte
}

// Record is a change of durable state: Key now has Value, or nothing if Value is nil. The first byte
// of a key is one of this package's own.
type Record struct{ Key, Value []byte }

// Entry is a committed proposal.
type Entry struct {
	Index uint64 // ascending, with gaps
	Data  []byte // not to be modified
}

// Snapshot is the state of the application after the entry at Index and all before it. Index is
// zero for none.
type Snapshot struct {
	Index uint64
	Data  []byte // not to be modified
}

// Output collects what there is to do. It belongs to the caller: a Log only appends.
type Output struct {
	Records  []Record  // in this order; those of one step of the caller are one atomic unit
	Messages []Message // once all Records so far are durable, and not before

	// Installed replaces the whole state of the application, before Committed applies: the genesis,
	// what was on record at a restart, or what a leader sent to a follower that lagged far behind.
	Installed Snapshot
	Committed []Entry
	// Compact asks the caller to call Compact, once it has applied the above.
	Compact bool
}

// Reset empties o and keeps its memory.
func (o *Output) Reset() {
	clear(o.Records)
	clear(o.Messages)
	clear(o.Committed)
	*o = Output{Records: o.Records[:0], Messages: o.Messages[:0], Committed: o.Committed[:0]}
}

// Status is what a Log knows. Its slices are not to be modified.
type Status struct {
	Leader   ID // of Term, as far as is known; 0: none
	Term     uint64
	Voters   []ID   // ascending; empty: this node has not been told of the members yet
	Learners []ID   // ascending
	Applied  uint64 // index up to which entries were handed out: all those known to be committed
	Last     uint64 // index and term of the last entry, committed or not
	LastTerm uint64
	Snapshot uint64 // index up to which entries are replaced by a state
	// Settled says that the last change of voters is over: nobody can decide anything by the voters
	// before it any more. Until then the log does not recover from the loss of half of the voters.
	Settled bool
	// Lost says that so many voters lost their memory that there will never be a majority again, unless
	// others know more than this node.
	Lost bool
}

// Log is one member's part of the replicated log. Make one with New.
type Log struct {
	config      Config
	node        *raft.RawNode
	storage     storage
	dirty       bool     // something happened since the last Ready
	booted      Output   // what New found to do
	buryRecords []Record // of deaths

	status  Status
	vote    ID
	role    raft.StateType
	granted []ID // as candidate, of whatever kind: who voted for it
	leading bool
	backlog uint64 // about the size of the applied entries that the snapshot does not cover

	timers
	heard       map[ID]time.Duration // as leader: when a peer last spoke
	confFloor   uint64               // as leader: a change of members may be pending until this index is applied
	settling    bool                 // as leader: the entry is in the log that settles the last change of voters
	appliedTerm uint64               // term of the entry at status.Applied

	scratch []byte // working memory
	// inbox holds the latest message. The answers of the library point into it until Ready has taken them.
	inbox *fields

	known uint64 // up to which index leaders have said that this node has what is committed
}

// New makes the Log of a node that starts, from the records that are durable, in any order; none for
// a new life. It fails with ErrConfig or ErrRecords. The first Ready hands out the state.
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
		l.storage.bootstrap(config.Founders, config.Genesis)
		l.booted.Records = l.storage.appendAll(nil)
	}
	node, err := raft.NewRawNode(&raft.Config{
		ID: uint64(config.Self), Storage: &l.storage, Applied: l.storage.snapshot.Index, Logger: nopLogger{},
		ElectionTick: neverTicks, HeartbeatTick: 1, PreVote: true, StepDownOnRemoval: true,
		MaxSizePerMsg: uint64(config.Limits.MessageBytes), MaxCommittedSizePerReady: math.MaxUint64,
		MaxUncommittedEntriesSize: uint64(config.Limits.UncommittedBytes), MaxInflightMsgs: config.Limits.Inflight,
	})
	if err != nil {
		return nil, fmt.Errorf("consensus: %w", err)
	}
	l.node = node
	l.booted.Installed = l.storage.snapshot.Snapshot
	l.adoptSnapshot()
	l.observe()
	l.drain(&l.booted)
	l.dirty = true // hand out what was found
	return l, nil
}

// Propose asks for data to be appended to the log and tells whether that may happen: false means
// surely not. A proposal is lost or repeated as easily as a message: propose it again until it is
// committed, and apply it once. The log keeps data, which must not be empty.
func (l *Log) Propose(data []byte) bool {
	if l.holdsUncommitted(data) {
		return true
	}
	if len(data) == 0 || l.hasPendingChange() || l.node.Propose(data) != nil {
		return false
	}
	l.dirty = true
	return true
}

// holdsUncommitted tells whether this node leads, and has an equal proposal that waits for its commit.
// A slow log that took each repetition would fall further and further behind.
func (l *Log) holdsUncommitted(data []byte) bool {
	for index := l.storage.last(); l.leading && index > l.status.Applied; index-- {
		if held, _ := l.Entry(index); len(held) > 0 && bytes.Equal(held, data) {
			return true
		}
	}
	return false
}

// hasPendingChange tells whether this leader's log may hold a change of voters that is not committed. Nothing is
// appended until it is: what follows would be decided by the voters before the change.
func (l *Log) hasPendingChange() bool {
	return l.leading && (l.confFloor == unknownFloor || !slices.Equal(l.nextVoters(), l.status.Voters))
}

// HasReady tells whether Ready may have something to do.
func (l *Log) HasReady() bool { return l.dirty }

// Ready appends to out all there is to do since it was last called. It must be called before what a
// call changed is revealed to anybody, and costs nothing when there is nothing.
func (l *Log) Ready(out *Output) {
	if l.dirty {
		l.ready(out)
	}
}

func (l *Log) ready(out *Output) {
	l.dirty = false
	if b := &l.booted; b.Installed.Index != 0 || len(b.Records) > 0 {
		out.Records = append(out.Records, b.Records...)
		out.Installed, out.Committed = b.Installed, append(out.Committed, b.Committed...)
		l.booted = Output{}
	}
	out.Records = append(out.Records, l.buryRecords...)
	l.buryRecords = nil
	l.drain(out)
}

// drain takes all work from the library and tells it at once that it is done: see the package
// comment for why that is safe.
func (l *Log) drain(out *Output) {
	l.agreeForBuried()
	l.settle()
	for l.node.HasReady() {
		work := l.node.Ready()
		if !raft.IsEmptySnap(work.Snapshot) {
			out.Records = l.storage.install(work.Snapshot, out.Records)
			clear(out.Committed)
			out.Installed, out.Committed = l.storage.snapshot.Snapshot, out.Committed[:0]
			l.backlog = 0
			l.adoptSnapshot()
			out.Records = l.storage.pruneBuried(l.member, out.Records)
		}
		if len(work.Entries) > 0 {
			out.Records = l.storage.append(work.Entries, out.Records)
		}
		if !raft.IsEmptyHardState(work.HardState) {
			out.Records = l.storage.setHard(work.HardState, out.Records)
		}
		l.requestPendingVotes(work.Messages, out)
		for _, m := range work.Messages {
			if l.Buried(ID(m.GetTo())) {
				continue
			}
			l.scratch = appendMessage(l.scratch[:0], m)
			out.Messages = append(out.Messages, Message{To: ID(m.GetTo()), Payload: bytes.Clone(l.scratch)})
		}
		for _, e := range work.CommittedEntries {
			l.apply(e, out)
		}
		l.node.Advance(work)
		l.observe()
		l.agreeForBuried()
		l.settle()
	}
	l.updateLost()
	l.status.Last, l.status.LastTerm = l.storage.last(), l.storage.lastTerm()
	out.Compact = out.Compact || l.storage.snapshotWanted || l.needsCompaction()
}

// apply hands out a committed entry, or obeys it.
func (l *Log) apply(e *pb.Entry, out *Output) {
	l.status.Applied = e.GetIndex()
	// The first entry of a term may be older than what its leader knows of the members; none after it is.
	l.status.Settled = l.status.Settled || e.GetTerm() == l.appliedTerm
	l.appliedTerm = e.GetTerm()
	l.backlog += entryBytes(e)
	if e.GetType() == pb.EntryNormal {
		if len(e.GetData()) > 0 { // a new leader's first entry is empty
			out.Committed = append(out.Committed, Entry{Index: e.GetIndex(), Data: e.GetData()})
		}
	} else if change, ok := readChange(e.GetData()); ok {
		before := l.status.Voters
		l.setMembers(membersOf(l.node.ApplyConfChange(change)))
		l.storage.changed = e.GetIndex()
		if !slices.Equal(before, l.status.Voters) {
			l.status.Settled, l.settling = false, false
		}
		if change.GetType() == pb.ConfChangeRemoveNode {
			out.Records = l.storage.pruneBuried(func(id ID) bool { return id != ID(change.GetNodeId()) }, out.Records)
		}
	}
}

// Entry is the proposal at an index, committed or not; nil if something else is there, and false if nothing is, or not any more.
func (l *Log) Entry(index uint64) ([]byte, bool) {
	s := &l.storage
	if index <= s.base.index || index > s.last() {
		return nil, false
	}
	if e := s.entries[index-s.base.index-1]; e.GetType() == pb.EntryNormal {
		return e.GetData(), true
	}
	return nil, true
}

// Status is what the log knows since the last Ready.
func (l *Log) Status() Status {
	status := l.status
	status.Snapshot = l.storage.snapshot.Index
	return status
}

// Leading tells whether this node is the leader, as far as it knows.
func (l *Log) Leading() bool { return l.leading }

func (l *Log) needsCompaction() bool {
	return l.status.Applied-l.storage.snapshot.Index >= uint64(l.config.CompactAfter) || l.backlog >= uint64(l.config.Limits.CompactBytes)
}

// Compact replaces the older part of the log by the state of the application, which must have
// applied all that Ready has handed out; call it at any time, and whenever an Output asks for it. The
// log keeps state.
func (l *Log) Compact(state []byte, out *Output) {
	if len(l.status.Voters) == 0 || l.status.Applied == l.storage.snapshot.Index {
		return
	}
	out.Records = l.storage.compact(storedSnapshot{
		Snapshot: Snapshot{Index: l.status.Applied, Data: state},
		members:  members{voters: l.status.Voters, learners: l.status.Learners}, settled: l.status.Settled,
	}, uint64(l.config.CompactAfter/4), out.Records)
	out.Compact, l.backlog = false, 0
}
