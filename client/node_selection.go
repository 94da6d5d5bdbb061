package client

import (
	"cmp"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// Intervals and timeouts for discovering the cluster's members and for failing over between them.
const (
	discoveryInterval      = 30 * time.Second // between discoveries, while there are calls
	discoveryRetryInterval = time.Second      // between discoveries after a failure
	lagCheckInterval       = 5 * time.Second  // between discoveries while a node lags
	discoveryTimeout       = 2 * time.Second  // for the status request to one node
	failurePenalty         = 2 * time.Second  // how long other nodes are preferred after a failure
	noQuorumPenalty        = 5 * time.Second  // how long other nodes are preferred after a node had no quorum
	maxWriteDelay          = 2 * time.Second  // a write that is in transit for longer must not be applied
)

// location is the zone and region of a node or of the client. Either may be empty.
type location struct{ Zone, Region string }

// node is a member of the cluster, or an address from the Config.
type node struct {
	baseURL      string        // scheme and host of its URLs
	configured   bool          // it is listed in the Config
	address      string        // by which the other members know it; "" if unknown
	shard        string        // its shard; "" if none or unknown
	location     location      // zero if none or unknown
	latency      time.Duration // measured in the last discovery; 0 if unknown
	avoidUntil   time.Time     // other nodes are preferred until then
	unresponsive bool          // its last response did not arrive; it is tried last until one does
	unreachable  bool          // moreover, that request failed, and was not merely slow
	lagging      bool          // its last response said that it has long been missing writes of other replicas
	clockOffset  time.Duration // how far its clock is ahead at least, from the Date header (whole seconds)
	clockKnown   bool          // clockOffset is set
	dateText     string        // its latest Date header, which changes only once a second
	date         time.Time     // the same, parsed; zero if it is invalid
	probed       bool          // it has responded to a status request, so features is set
	features     nodeFeatures
	rank         uint32 // a random tie-breaker that spreads clients over equally near nodes
	cost         int    // the sort key of the latest call of nodesByPreference

	noQuorumUntil map[string]time.Time // by shard, or "" for an unknown one: it is assumed to have no quorum until then

	detour *detour // nil unless it has recently had no quorum of a shard that spans regions

	healthCheck, quorumCheck atomic.Pointer[healthCheck] // the checks in flight, or nil; nodeSet.mu does not guard them
}

// nodeFeatures describes the release of a node, according to its status.
type nodeFeatures struct {
	window     time.Duration // how long it keeps idempotency keys; 0 if it did not report that
	oldRelease bool          // it predates 0.4.0: its status does not mention idempotency keys
	hasStreams bool          // it drops the idempotency record of a call when the next call of the keyStream arrives
}

// nodeSet holds the nodes that a client knows. Each call first tries the preferred node: one that is responsive, has a
// quorum if the call wants one, does not lag, is in the client's region, holds a replica of the key, is in the client's
// zone, leads the shard if the call needs the leader, and has a low latency, in that order. All other calls on a key
// prefer the same node, so that node already has the client's plain writes.
type nodeSet struct {
	here          location // of the client
	mu            sync.Mutex
	all           []*node
	shards        [shard.Slots]string // the shard of each slot, learned from responses
	leaders       map[string]string   // by shard, the address of its leader, learned from responses
	avgLatency    time.Duration       // moving average of the response time
	lastDiscovery time.Time
	discovering   chan struct{} // closed when the running discovery finds a node or ends; nil if there is none
	lastFailure   time.Time
	multiRegion   map[string]bool // by shard, whether its replicas span regions; for "", whether all shards do
	mixedUntil    time.Time       // until then, some member is assumed to predate 0.4.0
	configErr     string          // why the configured nodes are unusable; "" if they are usable
}

// addConfiguredNode adds a node that is listed in the Config.
func (s *nodeSet) addConfiguredNode(baseURL string) {
	s.all = append(s.all, &node{baseURL: baseURL, configured: true, rank: rand.Uint32()})
}

// addDiscoveredNode adds a node that the running discovery has found.
func (s *nodeSet) addDiscoveredNode(n *node, member clusterMember) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.address, n.shard, n.location, s.all = member.Address, member.Shard, member.location, append(s.all, n)
	close(s.discovering)
	s.discovering = make(chan struct{})
}

// nodesByPreference returns the nodes in the order in which to try them for a key in the given hash slot. slot is -1
// for a request without a key.
func (s *nodeSet) nodesByPreference(slot int, goal nodeGoal) []*node {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	owner, leader, nearest := s.ownerOf(slot), "", time.Duration(-1)
	if goal == shardLeader {
		leader = s.leaderOf(owner)
	}
	for _, n := range s.all {
		if n.latency > 0 && (nearest < 0 || n.latency < nearest) {
			nearest = n.latency
		}
	}
	for _, n := range s.all {
		remote := s.here.Region != "" && n.location.Region != s.here.Region
		slowerThan := func(margin time.Duration) bool { return n.latency == 0 || n.latency > 2*nearest+margin }
		n.cost = costOf(
			n.unresponsive,
			n.avoidUntil.After(now) || goal != anyNode && n.lacksQuorum(owner, now),
			n.lagging,
			remote,
			n.shard != owner,
			remote || s.here.Zone != "" && n.location.Zone != s.here.Zone,
			leader == "" || n.address != leader || slowerThan(maxLeaderDetour),
			slowerThan(time.Millisecond),
		)
	}
	ordered := slices.Clone(s.all)
	slices.SortFunc(ordered, func(a, b *node) int { return cmp.Or(cmp.Compare(a.cost, b.cost), cmp.Compare(a.rank, b.rank)) })
	return ordered
}

// costOf returns a number in which each drawback outweighs all later ones.
func costOf(drawbacks ...bool) (cost int) {
	for _, applies := range drawbacks {
		if cost *= 2; applies {
			cost++
		}
	}
	return cost
}

// ownerOf returns the shard of a slot, or "" if that is unknown or slot is -1. The caller must hold s.mu.
func (s *nodeSet) ownerOf(slot int) string {
	if slot < 0 {
		return ""
	}
	return s.shards[slot]
}

// recordSlotOwnerAndLatency records which shard (owner) holds the given hash slot, and adds the response time to the
// average latency.
func (s *nodeSet) recordSlotOwnerAndLatency(slot int, owner string, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slot >= 0 && owner != "" {
		s.shards[slot] = owner
	}
	s.avgLatency += (took - s.avgLatency) / 8
}

// writeDeadline returns the value of the query parameter "until" for a write that is sent to n now. That is the time,
// on n's clock, after which n must not apply the write. upload is the time to allow for its body. It returns "" if the
// offset of n's clock is unknown.
func (s *nodeSet) writeDeadline(n *node, upload time.Duration) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !n.clockKnown {
		return ""
	}
	return time.Now().Add(n.clockOffset + time.Second + maxWriteDelay + upload).UTC().Format(time.RFC3339Nano)
}

// markResponsive marks n as responsive, records whether it lags and which leader it names, and estimates its clock
// offset from the Date header.
func (s *nodeSet) markResponsive(n *node, header http.Header) {
	date, lagging, leader := header.Get("Date"), header.Get("Sequitur-Lagging") != "", header.Get(leaderHeader)
	s.mu.Lock()
	defer s.mu.Unlock()
	n.unresponsive, n.unreachable, n.lagging = false, false, lagging
	if leader != "" {
		s.recordLeader(n, leader)
	}
	if date != n.dateText {
		n.dateText = date
		n.date, _ = http.ParseTime(date) // zero on an error
	}
	if !n.date.IsZero() {
		n.clockOffset, n.clockKnown = time.Until(n.date), true
	}
}

// recordFailure records that a request to n failed, so that calls prefer other nodes for a while. If unresponsive is
// true, n is tried last until it responds again.
func (s *nodeSet) recordFailure(n *node, unresponsive bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastFailure = time.Now()
	n.avoidUntil, n.unresponsive = s.lastFailure.Add(failurePenalty), unresponsive
}

// recordUnreachable records that n refused or broke a connection, or failed a health check.
func (s *nodeSet) recordUnreachable(n *node) {
	s.recordFailure(n, true)
	s.mu.Lock()
	defer s.mu.Unlock()
	n.unreachable = true
}

// hedgeDelay returns how long a read waits for its first node before it also tries another.
func (s *nodeSet) hedgeDelay() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return 4*s.avgLatency + 30*time.Millisecond
}

// slowAttemptTime returns how long a command waits for its first node before it tries another. It allows for an
// election, and is longer if all responses are slow.
func (s *nodeSet) slowAttemptTime() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(4*time.Second, 10*s.avgLatency)
}

// isProbedAndResponsive reports whether n has responded to a status request and is currently responsive.
func (s *nodeSet) isProbedAndResponsive(n *node) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return n.probed && !n.unresponsive
}

// recordFeatures records the features that the status of n reports.
func (s *nodeSet) recordFeatures(n *node, features nodeFeatures) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.probed, n.features = true, features
}

// featuresOf returns the features that n has reported.
func (s *nodeSet) featuresOf(n *node) nodeFeatures {
	s.mu.Lock()
	defer s.mu.Unlock()
	return n.features
}

// recordMixedVersions records that a node rejected an idempotency key because another member runs an older release.
func (s *nodeSet) recordMixedVersions() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mixedUntil = time.Now().Add(mixedVersionPeriod)
}

// hasMixedVersions reports whether the cluster would reject an idempotency key because a member runs an older
// release.
func (s *nodeSet) hasMixedVersions() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Before(s.mixedUntil) || slices.ContainsFunc(s.all, func(n *node) bool { return n.features.oldRelease && !n.unresponsive })
}

// recordLatency records the duration of a status request to n.
func (s *nodeSet) recordLatency(n *node, responded bool, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.latency = max(took, 1)
	if !responded {
		n.latency, n.unresponsive, n.unreachable = 0, true, true
	}
}

// updateFromMemberLists updates the set of known nodes from the member lists that the nodes reported. statuses[i] is
// the status of nodes[i], or nil if that node did not respond. A discovered node that did not respond is dropped,
// unless no node reported any members: the whole cluster may then be down, and any node may be the first to come back.
func (s *nodeSet) updateFromMemberLists(nodes []*node, statuses []*clusterStatus, byAddress map[string]clusterMember) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.configErr = ""
	s.all = s.all[:0]
	for i, n := range nodes {
		if statuses[i] != nil {
			member := byAddress[statuses[i].Address]
			n.address, n.shard, n.location = member.Address, member.Shard, member.location
		}
		if n.configured || statuses[i] != nil || len(byAddress) == 0 {
			s.all = append(s.all, n)
		}
	}
	s.endDiscovery()
}

// setConfigError makes calls fail with the given reason, until a discovery succeeds.
func (s *nodeSet) setConfigError(reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.configErr = reason
	s.endDiscovery()
}

// configError returns why the configured nodes are unusable, or "" if they are usable.
func (s *nodeSet) configError() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.configErr
}

// tryStartDiscovery reports whether it is time to refresh the list of cluster members. If so, it marks the refresh as
// running, and the caller must perform it.
func (s *nodeSet) tryStartDiscovery() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	since := time.Since(s.lastDiscovery)
	failing := s.configErr != "" || s.lastFailure.Add(failurePenalty).After(s.lastDiscovery)
	due := since >= discoveryInterval || failing && since >= discoveryRetryInterval ||
		since >= lagCheckInterval && slices.ContainsFunc(s.all, func(n *node) bool { return n.lagging })
	if s.discovering != nil || !due {
		return false
	}
	s.discovering = make(chan struct{})
	return true
}

// endDiscovery marks the running discovery as complete. The caller must hold s.mu.
func (s *nodeSet) endDiscovery() {
	close(s.discovering)
	s.lastDiscovery, s.discovering = time.Now(), nil
}

// runningDiscovery returns a channel that is closed when the running discovery finds a node or ends, or nil if there is
// none. It also returns when the previous one ended.
func (s *nodeSet) runningDiscovery() (progress <-chan struct{}, previous time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.discovering, s.lastDiscovery
}
