package client

import (
	"slices"
	"time"
)

// recordNoQuorum records that n has no quorum of the shard of the given slot, so that calls which want one prefer other
// nodes for a while.
func (s *nodeSet) recordNoQuorum(n *node, slot int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n.noQuorumUntil == nil {
		n.noQuorumUntil = map[string]time.Time{}
	}
	s.lastFailure = time.Now()
	n.noQuorumUntil[s.ownerOf(slot)] = s.lastFailure.Add(noQuorumPenalty)
}

// lacksQuorum reports whether n recently had no quorum of the given shard, or of any shard if that is "". The caller
// must hold nodeSet.mu.
func (n *node) lacksQuorum(shard string, now time.Time) bool {
	for id, until := range n.noQuorumUntil {
		if until.After(now) && (shard == "" || id == shard) {
			return true
		}
	}
	return false
}

// reachableReplicas returns the nodes that know whether the shard of the given slot has a quorum. These are its
// reachable replicas, or all reachable nodes if it has none or is unknown.
func (s *nodeSet) reachableReplicas(slot int) []*node {
	nodes := s.nodesByPreference(slot, nodeWithQuorum)
	s.mu.Lock()
	defer s.mu.Unlock()
	nodes = slices.DeleteFunc(nodes, func(n *node) bool { return n.unreachable })
	if owner := s.ownerOf(slot); owner != "" && slices.ContainsFunc(nodes, func(n *node) bool { return n.shard == owner }) {
		// An isolated node does not list the others, so a node whose shard is unknown may be a replica too.
		nodes = slices.DeleteFunc(nodes, func(n *node) bool { return n.shard != owner && n.shard != "" })
	}
	return nodes
}

// quorumCandidates returns those reachableReplicas that are neither known to lack a quorum nor known to be slow.
func (s *nodeSet) quorumCandidates(slot int) []*node {
	nodes := s.reachableReplicas(slot)
	s.mu.Lock()
	defer s.mu.Unlock()
	now, owner := time.Now(), s.ownerOf(slot)
	return slices.DeleteFunc(nodes, func(n *node) bool { return n.unresponsive || n.lacksQuorum(owner, now) })
}

// recordRegions records which shards span regions, according to the status of a node.
func (s *nodeSet) recordRegions(st *clusterStatus) {
	spans, regions := map[string]bool{}, map[string]string{}
	for _, m := range st.Nodes {
		// Nodes before 0.6.0 do not list these shards, so derive them from the members that are up.
		if region := regions[m.Shard]; st.MultiRegion == nil && region != "" && m.Region != "" && region != m.Region {
			spans[m.Shard] = true
		} else if region == "" {
			regions[m.Shard] = m.Region
		}
	}
	for _, id := range st.MultiRegion {
		spans[id] = true
	}
	spans[""] = len(spans) > 0 && !slices.ContainsFunc(st.Nodes, func(m clusterMember) bool { return m.Shard != "" && !spans[m.Shard] })
	for _, m := range st.Nodes {
		if _, known := spans[m.Shard]; !known {
			spans[m.Shard] = false
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.multiRegion = spans
}

// isMultiRegion reports whether the replicas of the given slot span regions. If its shard is unknown, or was
// created after the last discovery, it reports whether those of all shards do.
func (s *nodeSet) isMultiRegion(slot int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if spans, known := s.multiRegion[s.ownerOf(slot)]; known {
		return spans
	}
	return s.multiRegion[""]
}
