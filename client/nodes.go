package client

import (
	"cmp"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// Times with nodes.
const (
	lookEvery = 30 * time.Second // at the members, as long as there are calls
	lookAgain = time.Second      // likewise, after a failure
	lookTime  = 2 * time.Second  // for one node
	restTime  = 2 * time.Second  // after a failure, others are asked first
	lateAfter = 2 * time.Second  // a write that is so long on its way must not be made
)

// node is a member of the store, or what a Config gives for one.
type node struct {
	base    string        // of its URLs
	given   bool          // by the Config
	shard   string        // whose keys it has; "" for none, or not known
	delay   time.Duration // of its answer to the last look
	rest    time.Time     // others are asked first until then
	silent  bool          // its last answer has not come: others are asked first until one does
	clock   time.Duration // by which its clock is ahead, at least: an answer tells the second
	clocked bool          // it has answered
	asked   bool          // it has answered the question for its window, if only with a refusal
	window  time.Duration // for which it keeps the id of a write; 0: it has not told
	earlier bool          // it has told of the store, and of no window
	rank    uint32        // drawn, so that clients divide themselves among nodes that are equally near
}

// nodes are those that a client knows. Each call asks the best one first: it answers, has the key, and is near. That is the same one
// for all calls on a key, so it has what the client has written.
type nodes struct {
	mu      sync.Mutex
	all     []*node
	shards  [shard.Slots]string // by the slot of a key, as answers say
	typical time.Duration       // smoothed time of answers
	looked  time.Time
	looking bool
	noIDs   time.Time // until then a member counts as one of an earlier release
	trouble string    // with the nodes that were given
}

func (s *nodes) add(base string) {
	s.all = append(s.all, &node{base: base, given: true, rank: rand.Uint32()})
}

// order returns the nodes, the best one for a slot first; -1 is none.
func (s *nodes) order(slot int) []*node {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, owner, nearest := time.Now(), "", time.Duration(-1)
	if slot >= 0 {
		owner = s.shards[slot]
	}
	for _, n := range s.all {
		if n.delay > 0 && (nearest < 0 || n.delay < nearest) {
			nearest = n.delay
		}
	}
	cost := func(n *node) (c int) {
		if n.silent {
			c += 8
		}
		if n.rest.After(now) {
			c += 4
		}
		if n.shard != owner {
			c += 2
		}
		if n.delay == 0 || n.delay > 2*nearest+time.Millisecond {
			c++
		}
		return c
	}
	ordered := slices.Clone(s.all)
	slices.SortFunc(ordered, func(a, b *node) int { return cmp.Or(cmp.Compare(cost(a), cost(b)), cmp.Compare(a.rank, b.rank)) })
	return ordered
}

// answered notes what an answer tells beside its content.
func (s *nodes) answered(slot int, owner string, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slot >= 0 && owner != "" {
		s.shards[slot] = owner
	}
	s.typical += (took - s.typical) / 8
}

// until is when a write that is sent to a node now is too late, "" if its clock is not known.
func (s *nodes) until(n *node) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !n.clocked {
		return ""
	}
	return time.Now().Add(n.clock + time.Second + lateAfter).UTC().Format(time.RFC3339Nano)
}

// heard notes that a node has answered, and takes the time from the header.
func (s *nodes) heard(n *node, header http.Header) {
	date, err := http.ParseTime(header.Get("Date"))
	s.mu.Lock()
	defer s.mu.Unlock()
	if n.silent = false; err == nil {
		n.clock, n.clocked = time.Until(date), true
	}
}

// failed has others asked first for a while. A node that has not even answered stays last until it does.
func (s *nodes) failed(n *node, silent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.rest, n.silent = time.Now().Add(restTime), silent
}

// patience is how long a read waits for its first node before it asks another one, too.
func (s *nodes) patience() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return 4*s.typical + 30*time.Millisecond
}

// isMet tells whether a node has answered, the last time too.
func (s *nodes) isMet(n *node) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return n.asked && !n.silent
}

// told notes what a node says of the ids of writes.
func (s *nodes) told(n *node, window time.Duration, earlier bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.asked, n.window, n.earlier = true, max(window, 0), earlier
}

func (s *nodes) windowOf(n *node) (window time.Duration, earlier bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return n.window, n.earlier
}

// mixed notes that a node has refused an id, since another member is of an earlier release.
func (s *nodes) mixed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noIDs = time.Now().Add(releaseTime)
}

// isMixed tells whether the store would refuse an id.
func (s *nodes) isMixed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Before(s.noIDs) || slices.ContainsFunc(s.all, func(n *node) bool { return n.earlier && !n.silent })
}

// measured notes how long a node took to say where the others are.
func (s *nodes) measured(n *node, answers bool, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.delay = max(took, 1)
	if !answers {
		n.delay, n.silent = 0, true
	}
}

// learn takes over what a look has found: nodes, what they tell, and the shards of members by address. What was learned before and does
// not answer any more is dropped, unless no node names members: then any of them may be the one that returns.
func (s *nodes) learn(all []*node, found []*status, members map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = s.all[:0]
	for i, n := range all {
		if found[i] != nil {
			n.shard = members[found[i].Address]
		}
		if n.given || found[i] != nil || len(members) == 0 {
			s.all = append(s.all, n)
		}
	}
	s.looked, s.looking = time.Now(), false
}

// refuse has every call fail from now on.
func (s *nodes) refuse(why string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trouble, s.looked, s.looking = why, time.Now(), false
}

// wrong is why there is no use in asking, "" for nothing.
func (s *nodes) wrong() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.trouble
}

// isDue tells whether somebody should look at the members, and takes that on.
func (s *nodes) isDue() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	since := time.Since(s.looked)
	if s.looking || since < lookAgain || since < lookEvery && !slices.ContainsFunc(s.all, func(n *node) bool { return n.rest.After(s.looked) }) {
		return false
	}
	s.looking = true
	return true
}
