package shardlog

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Config holds the settings of a node's logs. There are no defaults.
type Config struct {
	Random rand.Source // for the jitter of timeouts

	HeartbeatInterval time.Duration
	RetryInterval     time.Duration
	SuspectAfter      time.Duration
	ResendPerByte     time.Duration // delays the repetition of large entries

	Margin          int // the difference at which one Voter.Impairment is clearly worse than another
	Uncommitted     int // entries that a leader has in flight
	EntryBytes      int // size of an entry's versions; a soft limit
	GroupCommands   int // waiting commands from which a leader delays its next barrier, so that more share it
	TermWrites      int // sequence numbers that a leader uses before it steps down
	MaxBuffered     int // committed entries that a follower keeps although it cannot append them yet
	MaxBufferedSize int // bytes of these entries

	// RareBranch, if not nil, lets a simulator force an action before a timer or a limit requires it.
	RareBranch func(site string) bool
}

// Position is a position in the node's write-ahead log.
type Position uint64

// Replica is the node under the logs: its store, disk, clock and network. No method may call Logs.
type Replica interface {
	// Applied returns the store's applied vector.
	Applied() causal.Coverage
	// Missing returns a write to one of slots that need includes and have does not.
	Missing(slots *shard.Set, have, need causal.Vector) (causal.Dot, bool)
	// Apply applies a committed entry of log to the store, except in the slots whose applied vector covers it.
	Apply(log *view.ShardLog, e *wire.LogEntry)
	// Fetch starts a state transfer for a missing write, preferably from source. It may do nothing.
	Fetch(missing causal.Dot, slot shard.Slot, source view.IncarnationID)

	// Persist writes a record, or deletes it if value is nil. It does not retain its arguments.
	Persist(key, value []byte)
	// PersistState writes the applied vector and the clock.
	PersistState()
	// Latest returns the position that covers everything written so far.
	Latest() Position

	// Clock returns the node's hybrid clock.
	Clock() *hlc.Clock
	// Reached returns the latest expiry time that the node has seen pass. Send must pass it on with entries and votes.
	Reached() int64
	// ObserveTime advances that clock to a time that author has assigned.
	ObserveTime(t hlc.Time, author view.IncarnationID)

	// Voter describes this node or a peer.
	Voter(id view.IncarnationID) Voter
	// Send sends a message to a member, once the position after is durable.
	Send(to view.IncarnationID, after Position, body wire.Body)
	// ProposeSeal proposes a seal to the configuration log, and reports whether a leader of that log is known.
	ProposeSeal(seal view.Seal) bool
	// ProposeSealViaPeer asks a peer to propose it.
	ProposeSealViaPeer(seal view.Seal)
	// Note counts a rare event.
	Note(Event)
}

// Voter describes a voter as a node sees it. The zero value describes one that is not a member.
type Voter struct {
	Up        bool // it exchanges messages with this node
	Available bool // it is up, and can be expected to vote and to accept entries
	Rank      int  // its claim to lead; the lowest rank comes first
	Preferred bool // it is in the region that should lead

	Impairment int           // how badly it would lead, because of its disk, memory or links
	SteadyFor  time.Duration // how long ago it became impaired, recovered or restarted
	CutOff     bool          // it is this node, and has only lossy links to a quorum that is well connected itself
}

// Event is a rare event in a log.
type Event uint8

// The events.
const (
	Campaigned   Event = iota // this node has begun a term as a candidate
	SteppedDown               // it has stopped leading
	Transferred               // it has named a successor
	SealReported              // it has proposed a seal
	UnknownLog                // a message was for a log in which it does not vote
	UnknownVoter              // a message came from a node that does not vote in the log
)

// Input holds the node's circumstances at the time of a call.
type Input struct {
	Now      time.Duration // monotonic time
	Wall     int64         // wall clock, in milliseconds; zero while it may be wrong
	Durable  Position
	ReadOnly bool // no records may be written
	Stopping bool // the node is shutting down

	// The following fields describe the commands of the open log.
	Waiting      bool   // some are waiting, for any reason
	Commands     int    // how many are
	Unevaluated  bool   // some have yet to be evaluated
	WantsBarrier uint64 // the highest barrier that one of those needs
}

// Ready holds the results of a call, which concern one log.
type Ready struct {
	Log causal.ReplicaID

	Committed []uint64 // ids of the entries that were applied, in order
	After     Position // a response that reveals them must wait until this position is durable
	Skipped   uint64   // if not zero, a state transfer has brought the entries up to this id

	Unblocked bool // a barrier is complete, or a transfer of leadership was given up
	Evaluate  bool // this node leads the open log, and may call Begin
	Forward   bool // another node leads it, and should get the commands that have not been evaluated
}

func (r *Ready) reset() { *r = Ready{Committed: r.Committed[:0]} }

func (r *Ready) isEmpty() bool {
	return len(r.Committed) == 0 && r.Skipped == 0 && !r.Unblocked && !r.Evaluate && !r.Forward
}

// Outcome is the fate of a sequence number that a Batch has assigned.
type Outcome uint8

// The outcomes.
const (
	Undecided Outcome = iota
	Committed
	Replaced // an entry of a later term has taken its place, so it can never commit
	Unknown  // a state transfer has passed it, which does not show whether it was committed
)

// Outcome returns the outcome in r of a sequence number of r.Log that was undecided before.
func (r *Ready) Outcome(seq uint64) Outcome {
	at, _ := slices.BinarySearch(r.Committed, seq)
	switch {
	case at < len(r.Committed) && termOf(r.Committed[at]) == termOf(seq):
		return Committed
	case at < len(r.Committed):
		return Replaced
	case seq <= r.Skipped:
		return Unknown
	}
	return Undecided
}
