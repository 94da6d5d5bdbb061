package sample

import (
	"math/rand/v2"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// keyState is a replica's state for one key.
type keyState struct {
	stamp      checker.Stamp
	version    string
	generation int      // of a list: counts the keys that it has replaced
	elements   []string // of a list; never changed in place
}

type keyWrite struct {
	key int
	keyState
}

// replicatedTransaction is a transaction in flight to the other replicas.
type replicatedTransaction struct {
	writes []keyWrite
	needs  versionVector
	due    int64
}

// versionVector holds, for each replica, a count of the updates that originated at that replica.
type versionVector []int64

type replica struct {
	cells   []keyState
	applied versionVector
	clock   uint64 // the greatest that it has seen
	skew    uint64
	outbox  []replicatedTransaction // its own updates that some replica has not applied
	dropped int64                   // the number of those before them
}

// noReplica is the value of store.cutOff when there is no partition.
const noReplica = -1

type store struct {
	rng       *rand.Rand
	replicas  []replica
	now       int64 // counts operations
	lag       int64
	partition int64
	cutOff    int
	change    int64 // when the partition begins or ends
}

func newStore(rng *rand.Rand, o Options) *store {
	s := &store{rng: rng, lag: int64(o.Lag), partition: int64(o.Partition), replicas: make([]replica, o.Replicas)}
	for i := range s.replicas {
		s.replicas[i] = replica{
			cells: make([]keyState, o.Keys), applied: make(versionVector, o.Replicas),
			skew: rng.Uint64N(10 * uint64(o.Lag)),
		}
	}
	s.healPartition()
	return s
}

func (s *store) healPartition() {
	s.cutOff = noReplica
	if s.partition > 0 {
		s.change = s.now + s.rng.Int64N(18*s.partition)
	}
}

// advanceTime advances the simulated time by the given number of operations, and starts or heals a partition when that
// is due.
func (s *store) advanceTime(operations int) {
	s.now += int64(operations)
	switch {
	case s.partition <= 0 || s.now < s.change:
	case s.cutOff == noReplica:
		s.cutOff, s.change = s.rng.IntN(len(s.replicas)), s.now+s.partition
	default:
		s.healPartition()
	}
}

func (s *store) areConnected(a, b int) bool { return a == b || a != s.cutOff && b != s.cutOff }

// applyDueUpdates applies the updates whose delivery time has come to the replica with index at.
func (s *store) applyDueUpdates(at int) {
	for origin := range s.replicas {
		from := &s.replicas[origin]
		for s.areConnected(at, origin) {
			next := s.replicas[at].applied[origin]
			if next == from.applied[origin] || from.outbox[next-from.dropped].due > s.now {
				break
			}
			s.applyUpdatesFrom(at, origin, next+1)
		}
	}
}

// applyUpdatesFrom applies the first count transactions of replica origin at replica at, each after its causal
// dependencies.
func (s *store) applyUpdatesFrom(at, origin int, count int64) {
	to, from := &s.replicas[at], &s.replicas[origin]
	for to.applied[origin] < count {
		u := from.outbox[to.applied[origin]-from.dropped]
		for other, needed := range u.needs {
			s.applyUpdatesFrom(at, other, needed)
		}
		to.apply(origin, u.writes)
	}
}

func (r *replica) apply(origin int, writes []keyWrite) {
	for _, w := range writes {
		if w.stamp.Compare(r.cells[w.key].stamp) >= 0 {
			r.cells[w.key] = w.keyState
		}
		r.clock = max(r.clock, w.stamp.Clock)
	}
	r.applied[origin]++
}

// commit applies writes at a replica, and sends them to the others.
func (s *store) commit(at int, writes []keyWrite) {
	r := &s.replicas[at]
	stamp := checker.Stamp{Clock: max(r.clock+1, uint64(s.now)+r.skew), Tie: uint64(at)}
	for i := range writes {
		writes[i].stamp = stamp
	}
	r.outbox = append(r.outbox, replicatedTransaction{writes, slices.Clone(r.applied), s.now + 1 + s.rng.Int64N(s.lag)})
	r.apply(at, writes)

	everywhere := r.applied[at]
	for i := range s.replicas {
		everywhere = min(everywhere, s.replicas[i].applied[at])
	}
	r.outbox, r.dropped = r.outbox[everywhere-r.dropped:], everywhere
}
