package client

import (
	"slices"
	"time"
)

// leaderHeader has the address of the leader of the responding node's shard. The client never connects to that address
// because of the header. It only prefers a node that it already knows, and whose status has the same address.
const leaderHeader = "Sequitur-Leader"

// maxLeaderDetour is how much slower than twice the nearest node a leader may respond and still be preferred. It allows
// for the noise of a single measurement.
const maxLeaderDetour = 10 * time.Millisecond

// nodeGoal is what a call wants from a node, beyond being responsive and near.
type nodeGoal uint8

const (
	anyNode        nodeGoal = iota
	nodeWithQuorum          // nodes that recently had no quorum count as failed
	shardLeader             // likewise, and the leader comes first among the replicas of a zone
)

// recordLeader records the address of the leader that n has named for its shard. The caller must hold s.mu.
func (s *nodeSet) recordLeader(n *node, address string) {
	if s.leaders == nil {
		s.leaders = map[string]string{}
	}
	s.leaders[n.shard] = address
}

// leaderOf returns the address of the presumed leader of a shard, or "". An unknown shard, "", has a leader only if
// there is no second shard. Otherwise the leaders would have to forward the commands of other shards. The caller must
// hold s.mu.
func (s *nodeSet) leaderOf(shard string) string {
	if shard != "" {
		return s.leaders[shard]
	}
	i := slices.IndexFunc(s.all, func(n *node) bool { return n.shard != "" })
	if i < 0 || slices.ContainsFunc(s.all[i:], func(n *node) bool { return n.shard != "" && n.shard != s.all[i].shard }) {
		return ""
	}
	return s.leaders[s.all[i].shard]
}
