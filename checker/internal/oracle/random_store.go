package oracle

import (
	"math/rand/v2"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// deliveryPolicy specifies which other committed transactions a replica must receive before it may receive a given one.
type deliveryPolicy int

const (
	atOnce    deliveryPolicy = iota // all arrive as they are made
	causally                        // the causal past of its session
	perSender                       // the earlier ones of its session
	anyhow                          // none
	deliveries
)

// conflictPolicy specifies which of the delivered writes a read returns.
type conflictPolicy int

const (
	greatestStamp conflictPolicy = iota
	lastArrived
	anyNewest // any that is not in the causal past of another
	anyArrived
	winners
)

// committedTransaction is a transaction that took effect.
type committedTransaction struct {
	session int
	writes  []checker.Operation
	knew    nodeSet
	stamp   int
}

// simulatedStore is a replicated store with one replica per session. Its consistency guarantees are chosen at random.
type simulatedStore struct {
	rng      *rand.Rand
	delivery deliveryPolicy
	winner   conflictPolicy
	eagerly  int  // the percentage of commits that arrive before each transaction
	forgets  bool // a session may move to a replica that knows less
	restless bool // commits arrive in the middle of transactions, too
	commits  []committedTransaction
	arrived  [maxSessions][]int
}

func newSimulatedStore(rng *rand.Rand) *simulatedStore {
	s := &simulatedStore{
		rng: rng, delivery: causally, winner: conflictPolicy(rng.IntN(int(winners))),
		eagerly: 15 + rng.IntN(50), forgets: rng.IntN(4) == 0, restless: rng.IntN(4) == 0,
	}
	if rng.IntN(3) > 0 {
		s.delivery = deliveryPolicy(rng.IntN(int(deliveries)))
	}
	return s
}

func (s *simulatedStore) deliveredCommits(session int) nodeSet {
	var known nodeSet
	for _, c := range s.arrived[session] {
		known |= singletonSet(c)
	}
	return known
}

// deliver delivers commit c to the replica of a session, after the commits that the delivery policy requires first.
func (s *simulatedStore) deliver(session, c int) {
	if s.deliveredCommits(session).has(c) {
		return
	}
	for before := range s.commits[c].knew.all() {
		if s.delivery == causally || s.delivery == perSender && s.commits[before].session == s.commits[c].session {
			s.deliver(session, before)
		}
	}
	s.arrived[session] = append(s.arrived[session], c)
}

// deliverRandomCommits delivers a random subset of the commits to the replica of a session. If s.forgets is set, the
// replica may first lose all of its commits.
func (s *simulatedStore) deliverRandomCommits(session int) {
	if s.forgets && s.rng.IntN(3) == 0 {
		s.arrived[session] = nil
	}
	for c := range s.commits {
		if s.delivery == atOnce || s.rng.IntN(100) < s.eagerly {
			s.deliver(session, c)
		}
	}
}

// commit applies writes at the replica of a session, with a stamp greater than those of all commits delivered there.
func (s *simulatedStore) commit(session int, writes []checker.Operation) {
	c := committedTransaction{session: session, writes: writes, knew: s.deliveredCommits(session)}
	for before := range c.knew.all() {
		c.stamp = max(c.stamp, s.commits[before].stamp)
	}
	c.stamp += 1 + s.rng.IntN(100)
	s.arrived[session] = append(s.arrived[session], len(s.commits))
	s.commits = append(s.commits, c)
}

// lastWrite returns the last operation in writes that has the given key, and whether there is one.
func lastWrite(writes []checker.Operation, key string) (checker.Operation, bool) {
	for _, write := range slices.Backward(writes) {
		if write.Key == key {
			return write, true
		}
	}
	return checker.Operation{}, false
}

// readKey returns the write that a read of key returns at the session's replica under the conflict policy, or the zero
// Operation if there is none.
func (s *simulatedStore) readKey(session int, key string) checker.Operation {
	var writers []int
	var overwritten nodeSet
	for _, c := range s.arrived[session] {
		if _, writes := lastWrite(s.commits[c].writes, key); writes {
			writers = append(writers, c)
			overwritten |= s.commits[c].knew
		}
	}
	if len(writers) == 0 {
		return checker.Operation{}
	}
	best := writers[len(writers)-1]
	switch s.winner {
	case greatestStamp:
		best = slices.MaxFunc(writers, func(a, b int) int { return s.commits[a].stamp - s.commits[b].stamp })
	case anyNewest:
		writers = slices.DeleteFunc(writers, overwritten.has)
		best = pickRandom(s.rng, writers)
	case anyArrived:
		best = pickRandom(s.rng, writers)
	default:
	}
	write, _ := lastWrite(s.commits[best].writes, key)
	return write
}

// readList returns the elements appended to key, in commit order. Unless all is set, the list ends with the last
// element that the session's replica has received.
func (s *simulatedStore) readList(session int, key string, all bool) []string {
	var elements []string
	length := 0
	for c, commit := range s.commits {
		for _, write := range commit.writes {
			if write.Key != key {
				continue
			}
			if elements = append(elements, write.Version); all || s.deliveredCommits(session).has(c) {
				length = len(elements)
			}
		}
	}
	return elements[:length]
}
