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
	discoveryInterval      = 30 * time.Second // at the members, as long as there are calls
	discoveryRetryInterval = time.Second      // likewise, after a failure
	discoveryTimeout       = 2 * time.Second  // for one node
	failurePenalty         = 2 * time.Second  // after a failure, others are asked first
	maxWriteDelay          = 2 * time.Second  // a write that is so long on its way must not be made
)

// node is a member of the store, or what a Config gives for one.
type node struct {
	base         string        // of its URLs
	configured   bool          // by the Config
	shard        string        // whose keys it has; "" for none, or not known
	latency      time.Duration // of its answer to the last look
	avoidUntil   time.Time     // others are asked first until then
	unresponsive bool          // its last answer has not come: others are asked first until one does
	clockOffset  time.Duration // by which its clock is ahead, at least: an answer tells the second
	clockKnown   bool          // it has answered
	windowKnown  bool          // it has answered the question for its window, if only with a refusal
	window       time.Duration // for which it keeps the id of a write; 0: it has not told
	oldRelease   bool          // it has told of the store, and of no window
	rank         uint32        // drawn, so that clients divide themselves among nodes that are equally near
}

// nodeSet are those that a client knows. Each call asks the best one first: it answers, has the key, and is near. That is the same one
// for all calls on a key, so it has what the client has written.
type nodeSet struct {
	mu            sync.Mutex
	all           []*node
	shards        [shard.Slots]string // by the slot of a key, as answers say
	avgLatency    time.Duration       // smoothed time of answers
	lastDiscovery time.Time
	discovering   bool
	mixedUntil    time.Time // until then a member counts as one of an earlier release
	configErr     string    // with the nodes that were given
}

func (s *nodeSet) add(base string) {
	s.all = append(s.all, &node{base: base, configured: true, rank: rand.Uint32()})
}

// order returns the nodes, the best one for a slot first; -1 is none.
func (s *nodeSet) order(slot int) []*node {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, owner, nearest := time.Now(), "", time.Duration(-1)
	if slot >= 0 {
		owner = s.shards[slot]
	}
	for _, n := range s.all {
		if n.latency > 0 && (nearest < 0 || n.latency < nearest) {
			nearest = n.latency
		}
	}
	cost := func(n *node) (c int) {
		if n.unresponsive {
			c += 8
		}
		if n.avoidUntil.After(now) {
			c += 4
		}
		if n.shard != owner {
			c += 2
		}
		if n.latency == 0 || n.latency > 2*nearest+time.Millisecond {
			c++
		}
		return c
	}
	ordered := slices.Clone(s.all)
	slices.SortFunc(ordered, func(a, b *node) int { return cmp.Or(cmp.Compare(cost(a), cost(b)), cmp.Compare(a.rank, b.rank)) })
	return ordered
}

// recordResponse notes what an answer tells beside its content.
func (s *nodeSet) recordResponse(slot int, owner string, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slot >= 0 && owner != "" {
		s.shards[slot] = owner
	}
	s.avgLatency += (took - s.avgLatency) / 8
}

// writeDeadline is when a write that is sent to a node now is too late, "" if its clock is not known.
func (s *nodeSet) writeDeadline(n *node) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !n.clockKnown {
		return ""
	}
	return time.Now().Add(n.clockOffset + time.Second + maxWriteDelay).UTC().Format(time.RFC3339Nano)
}

// recordContact notes that a node has answered, and takes the time from the header.
func (s *nodeSet) recordContact(n *node, header http.Header) {
	date, err := http.ParseTime(header.Get("Date"))
	s.mu.Lock()
	defer s.mu.Unlock()
	if n.unresponsive = false; err == nil {
		n.clockOffset, n.clockKnown = time.Until(date), true
	}
}

// recordFailure has others asked first for a while. A node that has not even answered stays last until it does.
func (s *nodeSet) recordFailure(n *node, unresponsive bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.avoidUntil, n.unresponsive = time.Now().Add(failurePenalty), unresponsive
}

// hedgeDelay is how long a read waits for its first node before it asks another one, too.
func (s *nodeSet) hedgeDelay() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return 4*s.avgLatency + 30*time.Millisecond
}

// isKnown tells whether a node has answered, the last time too.
func (s *nodeSet) isKnown(n *node) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return n.windowKnown && !n.unresponsive
}

// recordWindow notes what a node says of the ids of writes.
func (s *nodeSet) recordWindow(n *node, window time.Duration, oldRelease bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.windowKnown, n.window, n.oldRelease = true, max(window, 0), oldRelease
}

func (s *nodeSet) windowOf(n *node) (window time.Duration, oldRelease bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return n.window, n.oldRelease
}

// recordMixedVersions notes that a node has refused an id, since another member is of an earlier release.
func (s *nodeSet) recordMixedVersions() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mixedUntil = time.Now().Add(mixedVersionPeriod)
}

// hasMixedVersions tells whether the store would refuse an id.
func (s *nodeSet) hasMixedVersions() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Before(s.mixedUntil) || slices.ContainsFunc(s.all, func(n *node) bool { return n.oldRelease && !n.unresponsive })
}

// recordLatency notes how long a node took to say where the others are.
func (s *nodeSet) recordLatency(n *node, responded bool, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.latency = max(took, 1)
	if !responded {
		n.latency, n.unresponsive = 0, true
	}
}

// update takes over what a look has found: nodes, what they tell, and the shards of members by address. What was learned before and does
// not answer any more is dropped, unless no node names members: then any of them may be the one that returns.
func (s *nodeSet) update(all []*node, found []*status, members map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = s.all[:0]
	for i, n := range all {
		if found[i] != nil {
			n.shard = members[found[i].Address]
		}
		if n.configured || found[i] != nil || len(members) == 0 {
			s.all = append(s.all, n)
		}
	}
	s.lastDiscovery, s.discovering = time.Now(), false
}

// setConfigError has every call fail from now on.
func (s *nodeSet) setConfigError(reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.configErr, s.lastDiscovery, s.discovering = reason, time.Now(), false
}

// configError is why there is no use in asking, "" for nothing.
func (s *nodeSet) configError() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.configErr
}

// claimDiscovery tells whether somebody should look at the members, and takes that on.
func (s *nodeSet) claimDiscovery() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	since := time.Since(s.lastDiscovery)
	if s.discovering || since < discoveryRetryInterval || since < discoveryInterval && !slices.ContainsFunc(s.all, func(n *node) bool { return n.avoidUntil.After(s.lastDiscovery) }) {
		return false
	}
	s.discovering = true
	return true
}
