// Package mandate implements the leader lease of release 0.4.0: the owners of a set of keys let one of them at a time
// decide conditional writes. The holder makes a conditional write like any other write. It acknowledges the write
// once a majority of the owners has it and confirms that it has not granted the lease to another replica since. This
// is the vote of Paxos, with two differences:
//
//   - The value voted on is the write itself, which replicates like all writes. So there are no accepted but
//     uncommitted proposals for a new holder to complete. It starts from everything that a majority of the owners
//     has.
//   - A superseded holder may keep writing for a while without knowing. Conflicts are resolved by timestamp, and its
//     writes must not win over later decisions. So a lease ends at a hybrid time that the owners know, and the next
//     holder uses later timestamps. This does not depend on correct clocks.
//
// The test explores every state of three owners and two holders. If any one rule is removed, it finds two writes that
// both succeed where only one may.
//
// Deprecated: since release 0.5.0 a Raft log per shard decides conditional writes, and nodes no longer use this
// package.
package mandate

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// Ballot identifies a leader lease by the time of its first request and by its holder. The zero value means no lease.
type Ballot struct {
	Time    hlc.Time
	Replica causal.ReplicaID
}

// Compare orders ballots. A later ballot supersedes all earlier ones.
func (b Ballot) Compare(other Ballot) int {
	return cmp.Or(cmp.Compare(b.Time, other.Time), cmp.Compare(b.Replica, other.Replica))
}

// Voter is an owner's record of the leases that it has granted. It must be durable before the owner replies. The zero
// value has granted nothing.
type Voter struct {
	Ballot Ballot   // the latest ballot; earlier ones can no longer decide
	Until  hlc.Time // its holder may use timestamps up to this one
	Before hlc.Time // and only after this one, where earlier leases ended
}

// Vote grants the lease to b until the given time, unless a later ballot holds it. changed reports whether v was
// modified.
func (v *Voter) Vote(b Ballot, until hlc.Time) (agrees, changed bool) {
	if b.Compare(v.Ballot) < 0 {
		return false, false
	}
	before := *v
	if b.Replica != v.Ballot.Replica { // a holder already has its own writes
		v.Before = max(v.Before, v.Until)
	}
	v.Ballot, v.Until = b, max(v.Until, until)
	return true, *v != before
}

// Lent returns the time up to which a majority of the voters has granted the lease. until has one time per voter, in
// any order, and is sorted in place.
func Lent(until []hlc.Time) hlc.Time {
	if len(until) == 0 {
		return 0
	}
	slices.Sort(until)
	return until[(len(until)-1)/2]
}

// Unknown is the value of Before for an owner that has not voted. It is later than every timestamp.
const Unknown hlc.Time = math.MaxUint64

// Begins returns the time that a new holder's timestamps must exceed. An earlier holder's lease was granted by a
// majority, so every majority includes a voter that reports its end. before has one time per voter, in any order, and
// is sorted in place.
func Begins(before []hlc.Time) hlc.Time {
	slices.Sort(before)
	return before[len(before)/2]
}

// WaitForLease returns how long a conditional write may wait for the lease. It is shorter than the timeout of the
// node that forwarded the write.
func WaitForLease(forwardTimeout time.Duration) time.Duration { return forwardTimeout * 3 / 5 }

// WaitForVotes returns how much longer a write may wait for its votes after it had to wait for the lease.
func WaitForVotes(forwardTimeout time.Duration) time.Duration { return forwardTimeout / 6 }
