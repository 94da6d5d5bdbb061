package shardlog

import (
	"math"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// role is the role of a voter in its current term.
type role uint8

const (
	follower role = iota
	candidate
	leader
)

// Log is this node's copy of one log.
type Log struct {
	*node
	*view.ShardLog                  // nil between Restore and Adopt
	id             causal.ReplicaID // equals Replica
	self           int              // index in Voters

	term    uint64
	vote    view.IncarnationID
	savedAt Position         // position of term and vote
	entries []*wire.LogEntry // those that are not applied yet
	saved   int              // how many of entries are persisted

	applied     uint64   // id of the last entry that is applied in all slots
	appliedTime hlc.Time // not after the time of that entry

	role     role
	leader   view.IncarnationID // the presumed leader of term, or zero
	due      time.Duration      // when to campaign or to repeat messages; zero if never
	repairAt time.Duration      // when to fetch a write that the log is waiting for; zero if there is none
	rest     time.Duration      // this node begins no new term before this time
	nextLook time.Duration      // this node does not look for a leader again before this time
	wanted   bool               // a resigning leader, or a candidate with a shorter log, has shown that a leader is needed

	termBegan       time.Duration // when this node entered term
	shortTerms      int           // how many terms it has entered in quick succession
	shortTermsBegan time.Duration // when it entered the first of them
	firstBarrier    uint64        // the first barrier that it has seen in term, or zero
	returnedAt      time.Duration // when it last tried to return the leadership to the preferred region
	returns         int           // how many such attempts it has made in quick succession

	pending []*wire.LogEntry // a follower's received entries that cannot be appended yet, sorted by id
	commit  uint64           // the highest commit index that a leader has sent
	ackDue  bool

	voters []voterState // at a candidate or leader; parallel to Voters
	leaderState
}

// Term returns this node's current term.
func (l *Log) Term() uint64 { return l.term }

// LastApplied returns the id of the last entry that this node has applied.
func (l *Log) LastApplied() uint64 { return l.applied }

// HasLost reports whether this node is the only voter, and does not have the committed write with the number seq.
func (l *Log) HasLost(seq uint64) bool { return len(l.Voters) == 1 && seq > l.lastID() }

// IsLeader reports whether this node has won the election of its current term, and has not stepped down.
func (l *Log) IsLeader() bool { return l.role == leader }

// IsCandidate reports whether this node is campaigning.
func (l *Log) IsCandidate() bool { return l.role == candidate }

// NeedsFirstEntry reports whether the log has yet to collect the conditional writes of release 0.4.0.
func (l *Log) NeedsFirstEntry() bool { return l.Upgraded && l.lastID() == 0 }

// AwaitedPredecessor returns a closed log of the slots of l whose last entry is unknown or not applied here, or nil.
// The node must fetch that entry.
func (l *Log) AwaitedPredecessor() *view.ShardLog {
	for i := range l.configuration.Logs {
		earlier := &l.configuration.Logs[i]
		if earlier.Stage != view.Closed || !earlier.Slots.Intersects(&l.Slots) {
			continue
		}
		all := causal.Vector{{Replica: earlier.Replica, Seq: math.MaxUint64}}
		applied := l.replica.Applied()
		for j := range applied {
			slots := applied[j].Slots.Intersect(&l.Slots)
			if _, missing := l.replica.Missing(&slots, applied[j].Vector, all); missing {
				return earlier
			}
		}
	}
	return nil
}

// termOf returns the term in which the entry with the given id was created.
func termOf(id uint64) uint64 { return id / wire.IDsPerTerm }

// sizeOf returns the size of the keys, values and metadata in an entry.
func sizeOf(e *wire.LogEntry) (size int) {
	for i := range e.Versions {
		v := &e.Versions[i]
		size += len(v.Key) + len(v.Value) + len(v.Notes)
	}
	return size
}

// lastID returns the id of the log's last entry, applied or not.
func (l *Log) lastID() uint64 {
	if n := len(l.entries); n > 0 {
		return l.entries[n-1].ID
	}
	return l.applied
}

func (l *Log) header() wire.LogHeader { return wire.LogHeader{Log: l.id, Term: l.term} }

// hasWork reports whether the log needs a leader even if no command is waiting.
func (l *Log) hasWork() bool {
	return len(l.entries) > 0 || l.Stage == view.Closed || l.NeedsFirstEntry() || l.needsEntry
}

// isPeerUp reports whether a voter is another node that is up.
func (l *Log) isPeerUp(id view.IncarnationID) bool { return id != l.life && l.replica.Voter(id).Up }

// advanceClock advances the hybrid clock to at least t, durably.
func (l *Log) advanceClock(t hlc.Time) {
	if clock := l.replica.Clock(); t > clock.Highest() {
		clock.Observe(t)
		l.replica.PersistState()
	}
}

// appliedInSlots returns the applied vector of the log's slots, without the log's own writes.
func (l *Log) appliedInSlots() causal.Coverage {
	return l.replica.Applied().RestrictToSlots(&l.Slots).RemoveReplicas(func(r causal.ReplicaID) bool { return r == l.id })
}

// awaitWrites reports whether this node has applied all of needs in the log's slots. If not, and replication does not
// deliver the missing writes soon, it fetches them from source.
func (l *Log) awaitWrites(needs causal.Coverage, source view.IncarnationID) (applied bool) {
	have := l.replica.Applied()
	for i := range needs {
		for j := range have {
			if have[j].Vector.CoversAll(needs[i].Vector) { // the common case
				continue
			}
			slots := have[j].Slots.Intersect(&needs[i].Slots)
			slots = slots.Intersect(&l.Slots)
			if missing, ok := l.replica.Missing(&slots, have[j].Vector, needs[i].Vector); ok {
				slot, _ := slots.First()
				l.repairSoon(missing, slot, source)
				return false
			}
		}
	}
	return true
}

// repairSoon fetches a missing write if the log has been waiting for one for a while. Usually the write is in flight.
func (l *Log) repairSoon(missing causal.Dot, slot shard.Slot, source view.IncarnationID) {
	if l.repairAt != 0 && l.in.Now < l.repairAt {
		return
	}
	if l.repairAt != 0 {
		l.replica.Fetch(missing, slot, source)
	}
	l.repairAt = l.in.Now + l.config.HeartbeatInterval/16
}
