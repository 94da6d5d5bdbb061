package client

import (
	"slices"
)

// recordRegions records which shards span regions, according to the status of a node.
func (s *nodeSet) recordRegions(st *clusterStatus) {
	spans := map[string]bool{}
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
