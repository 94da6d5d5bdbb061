package oracle

import (
	"math/rand/v2"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// delivery specifies which commits must arrive before a given one.
type delivery int

const (
	atOnce    delivery = iota // all arrive as they are made
	causally                  // the causal past of its session
	perSender                 // the earlier ones of its session
	anyhow                    // none
	deliveries
)

// winner specifies which of the delivered writes a read returns.
type winner int

const (
	greatestStamp winner = iota
	lastArrived
	anyNewest // any that no other one knew of
	anyArrived
	winners
)

// commit is a transaction that took effect.
type commit struct {
	session int
	writes  []checker.Operation
	knew    set
	stamp   int
}

// store has a replica for each session. Its strength is chosen at random.
type store struct {
	rng      *rand.Rand
	delivery delivery
	winner   winner
	eagerly  int  // the percentage of commits that arrive before each transaction
	forgets  bool // a session may move to a replica that knows less
	restless bool // commits arrive in the middle of transactions, too
	commits  []commit
	arrived  [maxSessions][]int
}

func newStore(rng *rand.Rand) *store {
	s := &store{
		rng: rng, delivery: causally, winner: winner(rng.IntN(int(winners))),
		eagerly: 15 + rng.IntN(50), forgets: rng.IntN(4) == 0, restless: rng.IntN(4) == 0,
	}
	if rng.IntN(3) > 0 {
		s.delivery = delivery(rng.IntN(int(deliveries)))
	}
	return s
}

func (s *store) known(session int) set {
	var known set
	for _, c := range s.arrived[session] {
		known |= only(c)
	}
	return known
}

// deliver brings a commit to a session, after those that have to precede it.
func (s *store) deliver(session, c int) {
	if s.known(session).has(c) {
		return
	}
	for before := range s.commits[c].knew.all() {
		if s.delivery == causally || s.delivery == perSender && s.commits[before].session == s.commits[c].session {
			s.deliver(session, before)
		}
	}
	s.arrived[session] = append(s.arrived[session], c)
}

// gossip lets time pass for a session.
func (s *store) gossip(session int) {
	if s.forgets && s.rng.IntN(3) == 0 {
		s.arrived[session] = nil
	}
	for c := range s.commits {
		if s.delivery == atOnce || s.rng.IntN(100) < s.eagerly {
			s.deliver(session, c)
		}
	}
}

// commit lets the writes take effect, with a stamp above all that the session knows.
func (s *store) commit(session int, writes []checker.Operation) {
	c := commit{session: session, writes: writes, knew: s.known(session)}
	for before := range c.knew.all() {
		c.stamp = max(c.stamp, s.commits[before].stamp)
	}
	c.stamp += 1 + s.rng.IntN(100)
	s.arrived[session] = append(s.arrived[session], len(s.commits))
	s.commits = append(s.commits, c)
}

// lastWrite returns the last of the writes that has the key.
func lastWrite(writes []checker.Operation, key string) (checker.Operation, bool) {
	for _, write := range slices.Backward(writes) {
		if write.Key == key {
			return write, true
		}
	}
	return checker.Operation{}, false
}

// get returns the write of a key that wins for a session, or the zero value.
func (s *store) get(session int, key string) checker.Operation {
	var writers []int
	var overwritten set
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
		best = pick(s.rng, writers)
	case anyArrived:
		best = pick(s.rng, writers)
	default:
	}
	write, _ := lastWrite(s.commits[best].writes, key)
	return write
}

// list returns the elements of a key in the order of their commits: all, or up to the last one that
// has arrived at the session.
func (s *store) list(session int, key string, all bool) []string {
	var elements []string
	length := 0
	for c, commit := range s.commits {
		for _, write := range commit.writes {
			if write.Key != key {
				continue
			}
			if elements = append(elements, write.Version); all || s.known(session).has(c) {
				length = len(elements)
			}
		}
	}
	return elements[:length]
}
