package client

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/client/internal/policy"
	"github.com/sequitur-kv/sequitur/core/shard"
)

const (
	configRetryInterval = time.Second     // between discoveries while the configured nodes are unusable
	discoveryTimeout    = 2 * time.Second // for the status request to one node
	maxWriteDelay       = 2 * time.Second // a write that is in transit for longer must not be applied
)

// leaderHeader has the address of the leader of the responding node's shard. The client never connects to that address
// because of the header. It only prefers a node that it already knows, and whose status has the same address.
const leaderHeader = "Sequitur-Leader"

// location is the zone and region of a node or of the client. Either may be empty.
type location struct{ Zone, Region string }

// node is a member of the cluster, or an address from the Config.
type node struct {
	policy.Endpoint
	baseURL     string        // scheme and host of its URLs
	configured  bool          // it is listed in the Config
	clockOffset time.Duration // how far its clock is ahead at least, from the Date header (whole seconds)
	clockKnown  bool          // clockOffset is set
	dateText    string        // its latest Date header, which changes only once a second
	date        time.Time     // the same, parsed; zero if it is invalid
	probed      bool          // it has responded to a status request, so window is set
	window      time.Duration // how long it keeps idempotency keys; 0 if a proxy hides its status

	reconnectedAt time.Time // when its failure last closed the idle connections
}

// nodeOf returns the node of an endpoint, or nil if e is nil.
func nodeOf(e *policy.Endpoint) *node {
	if e == nil {
		return nil
	}
	return e.Handle.(*node)
}

// nodeSet holds what a client knows about the nodes. Its mutex also guards their fields.
type nodeSet struct {
	here          location // of the client
	mu            sync.Mutex
	policy        policy.Policy
	changed       chan struct{}       // closed and replaced when a probe ends or a discovery makes progress
	shards        [shard.Slots]string // the shard of each slot, learned from responses
	lastDiscovery time.Time
	discovering   bool
	multiRegion   bool   // the replicas of every shard span regions
	configErr     string // why the configured nodes are unusable; "" if they are usable
}

// newNode returns a node about which nothing is known. It does not add it to the set.
func (s *nodeSet) newNode(baseURL string) *node {
	n := &node{baseURL: baseURL}
	n.Handle = n
	n.Rank = rand.Uint32()
	s.describe(n, clusterMember{})
	return n
}

// describe records which member n is. The caller must hold s.mu if n is in the set.
func (s *nodeSet) describe(n *node, member clusterMember) {
	n.Name = member.Address
	n.Shard = member.Shard
	n.OtherRegion = s.here.Region != "" && member.Region != s.here.Region
	n.OtherZone = n.OtherRegion || s.here.Zone != "" && member.Zone != s.here.Zone
}

// addConfiguredNode adds a node that is listed in the Config. A sole address counts as a load balancer until its status
// shows otherwise.
func (s *nodeSet) addConfiguredNode(baseURL string, sole bool) {
	n := s.newNode(baseURL)
	n.configured = true
	n.Indirect = sole
	s.policy.Endpoints = append(s.policy.Endpoints, &n.Endpoint)
}

// addDiscoveredNode adds a node that the running discovery has found.
func (s *nodeSet) addDiscoveredNode(n *node, member clusterMember) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.describe(n, member)
	s.policy.Endpoints = append(s.policy.Endpoints, &n.Endpoint)
	s.notify()
}

// notify wakes the calls that wait for a probe or a discovery. The caller must hold s.mu.
func (s *nodeSet) notify() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// all returns the known nodes.
func (s *nodeSet) all() (nodes []*node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.policy.Endpoints {
		nodes = append(nodes, nodeOf(e))
	}
	return nodes
}

// ownerOf returns the shard of a slot, or "" if that is unknown or slot is -1. The caller must hold s.mu.
func (s *nodeSet) ownerOf(slot int) string {
	if slot < 0 {
		return ""
	}
	return s.shards[slot]
}

// recordResponse records which shard (owner) holds the given hash slot and, if the request was served, its duration.
func (s *nodeSet) recordResponse(slot int, owner string, served bool, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slot >= 0 && owner != "" {
		s.shards[slot] = owner
	}
	if served {
		s.policy.Served(took)
	}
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

// anyTime returns the time at a node that has responded, rounded down by up to a second.
func (s *nodeSet) anyTime() (now time.Time, known bool) {
	nodes := s.all()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range nodes {
		if n.clockKnown {
			return time.Now().Add(n.clockOffset), true
		}
	}
	return time.Time{}, false
}

// markResponsive marks n as responsive, records whether it lags and which leader it names, and estimates its clock
// offset from the Date header.
func (s *nodeSet) markResponsive(n *node, header http.Header) {
	date := header.Get("Date")
	lagging := header.Get("Sequitur-Lagging") != ""
	leader := header.Get(leaderHeader)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.policy.Heard(&n.Endpoint, lagging, leader)
	if date != n.dateText {
		n.dateText = date
		n.date, _ = http.ParseTime(date) // zero on an error
	}
	if !n.date.IsZero() {
		n.clockOffset = time.Until(n.date)
		n.clockKnown = true
	}
}

// recordOwnAddress records the address that the node behind n has reported as its own.
func (s *nodeSet) recordOwnAddress(n *node, address string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.Indirect = !hasHost(n.baseURL, address)
}

// isIndirect reports whether a new connection to n may reach another node.
func (s *nodeSet) isIndirect(n *node) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return n.Indirect
}

// hedgeDelay returns how long a read waits for its first node before it also tries another.
func (s *nodeSet) hedgeDelay() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.policy.UsualTime()
}

// commandPatience returns how long a command waits for its first node before it tries another.
func (s *nodeSet) commandPatience() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.policy.CommandPatience()
}

// isProbedAndResponsive reports whether n has responded to a status request and is currently responsive.
func (s *nodeSet) isProbedAndResponsive(n *node) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return n.probed && n.IsResponsive()
}

// recordWindow records the idempotency window that the status of n reports.
func (s *nodeSet) recordWindow(n *node, window time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.probed = true
	n.window = window
}

// windowOf returns the idempotency window that n has reported, or 0.
func (s *nodeSet) windowOf(n *node) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return n.window
}

// recordRegions records whether every shard spans regions, according to the status of a node.
func (s *nodeSet) recordRegions(st *clusterStatus) {
	inOneRegion := func(m clusterMember) bool { return m.Shard != "" && !slices.Contains(st.MultiRegion, m.Shard) }
	s.mu.Lock()
	defer s.mu.Unlock()
	s.multiRegion = len(st.MultiRegion) > 0 && !slices.ContainsFunc(st.Nodes, inOneRegion)
}

// isMultiRegion reports whether the replicas of every shard span regions.
func (s *nodeSet) isMultiRegion() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.multiRegion
}

// recordLatency records the duration of a status request to n.
func (s *nodeSet) recordLatency(n *node, responded bool, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.Latency = max(took, 1)
	if !responded {
		n.MarkDown()
	}
}

// updateFromMemberLists updates the set of known nodes from the member lists that the nodes reported. statuses[i] is
// the status of nodes[i], or nil if that node did not respond. A discovered node that did not respond is dropped,
// unless no node reported any members: the whole cluster may then be down, and any node may be the first to come back.
func (s *nodeSet) updateFromMemberLists(nodes []*node, statuses []*clusterStatus, byAddress map[string]clusterMember) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.configErr = ""
	s.policy.Endpoints = nil
	for i, n := range nodes {
		if statuses[i] != nil {
			s.describe(n, byAddress[statuses[i].Address])
		}
		if n.configured || statuses[i] != nil || len(byAddress) == 0 {
			s.policy.Endpoints = append(s.policy.Endpoints, &n.Endpoint)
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
	interval := s.policy.DiscoveryInterval(s.lastDiscovery)
	if s.configErr != "" {
		interval = configRetryInterval
	}
	if s.discovering || time.Since(s.lastDiscovery) < interval {
		return false
	}
	s.discovering = true
	return true
}

// endDiscovery marks the running discovery as complete. The caller must hold s.mu.
func (s *nodeSet) endDiscovery() {
	s.lastDiscovery = time.Now()
	s.discovering = false
	s.notify()
}
