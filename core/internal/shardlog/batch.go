package shardlog

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// Batch collects the writes of the commands that share the next entry of the open log. It is valid until Append.
type Batch struct{ log *Log }

// Begin returns a batch, if this node leads the open log, may add an entry, and has the effects of all earlier
// commands, whether from earlier terms, the closed logs of its slots, or release 0.4.0. Call it only when Advance has
// just set Ready.Evaluate, or after Append.
func (s *Logs) Begin() (b Batch, ok bool) {
	l := s.node.open
	if !l.canEvaluate() {
		return Batch{}, false
	}
	l.advanceClock(l.After)
	return Batch{l}, true
}

func (l *Log) canEvaluate() bool {
	// A voter that is shutting down may confirm a barrier and exit before the entry arrives. Without another quorum,
	// the commands would end with an unknown outcome, whereas now they can still be rejected.
	if l.role != leader || l.in.Stopping || l.transfer.successor != 0 || !l.isQuorumAvailable(l.ShardLog) {
		return false
	}
	if n := len(l.entries); n > 0 {
		if n >= l.config.Uncommitted || termOf(l.entries[0].ID) < l.term || sizeOf(l.entries[n-1]) > 2*l.config.EntryBytes {
			return false
		}
	}
	return !l.NeedsFirstEntry() && l.AwaitedPredecessor() == nil
}

// IsEarly reports whether the commands that need no barrier should wait for a later batch, because each entry costs a
// sync at every voter. That is so while an entry that had room for more is in flight, and then for one barrier if
// another command needs it. A barrier that waits for plain writes does not delay them.
func (b Batch) IsEarly() bool {
	l := b.log
	if n := len(l.entries); n > 0 {
		return sizeOf(l.entries[n-1]) < l.config.EntryBytes && !l.rareBranch("shard_log.pipeline")
	}
	return !l.isNewlyConfirmed && l.in.WantsBarrier > l.confirmed && l.repairAt == 0
}

// Unapplied returns the merged writes to key in the unapplied entries of a leader, or nil if there are none.
func (l *Log) Unapplied(key string) *store.Version { return l.overlay[key].Version }

// Unapplied is like Log.Unapplied. It includes the writes of the batch.
func (b Batch) Unapplied(key string) *store.Version { return b.log.Unapplied(key) }

// HasUnapplied reports whether Unapplied returns a version for any key.
func (b Batch) HasUnapplied() bool { return len(b.log.overlay) > 0 }

// UnappliedBytes returns the size of the unapplied entries, without the batch.
func (b Batch) UnappliedBytes() (size int) {
	for _, e := range b.log.entries {
		size += sizeOf(e)
	}
	return size
}

// Slots returns the slots of the log.
func (b Batch) Slots() *shard.Set { return &b.log.Slots }

// Confirmed returns the last complete barrier. A command that needs a later one must not be evaluated yet.
func (b Batch) Confirmed() uint64 { return b.log.confirmed }

// CommittedReached returns the latest Replica.Reached that this leader has committed in its term, or zero. Every later
// leader has reached that time.
func (b Batch) CommittedReached() int64 { return b.log.committedReached }

// NextDot returns the dot of the next write.
func (b Batch) NextDot() causal.Dot { return causal.Dot{Replica: b.log.id, Seq: b.log.nextSeq} }

// Add adds a write of a command that was evaluated at the time t, and gives it the next dot. The batch retains v.
func (b Batch) Add(t hlc.Time, v *store.Version) {
	l := b.log
	v.Dot = b.NextDot()
	l.reserveSeqs(1, t)
	l.building.Versions = append(l.building.Versions, *v)
	merged := v
	if earlier := l.Unapplied(v.Key); earlier != nil {
		merged = store.MergeVersions(earlier, v)
	}
	l.overlay[v.Key] = overlayVersion{Version: merged, seq: v.Dot.Seq}
}

// AddEmpty uses the next dot for a command that writes nothing, but needs an entry with the time t.
func (b Batch) AddEmpty(t hlc.Time) { b.log.reserveSeqs(1, t) }

// Full reports whether the batch should take no more commands.
func (b Batch) Full() bool {
	l := b.log
	return l.building != nil && (sizeOf(l.building) >= l.config.EntryBytes || l.rareBranch("shard_log.end_entry"))
}

// Append appends the batch to the log, unless it is empty, and stores the results in r.
func (b Batch) Append(r *Ready) {
	r.reset()
	b.log.ready = r
	r.Log = b.log.id
	if b.log.building != nil {
		if l := b.log; l.reachedEntry <= l.applied {
			l.reachedEntry = l.building.ID
			l.reached = l.replica.Reached()
		}
		b.log.appendEntry()
	}
}
