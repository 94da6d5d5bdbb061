package client

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

const nodesPath = "/sequitur/nodes"

// clusterStatus is a node's description of its cluster. Nodes of the first release report Members instead of Nodes, and
// only to clients with the observe permission.
type clusterStatus struct {
	Address string
	Cluster string
	Nodes   []clusterMember
	Members []clusterMember
	Window  float64 `json:"repeat-window-seconds"` // 0 if the node ignores idempotency keys

	// Nodes before 0.6.0 omit these fields.
	MinRelease  string   `json:"min-release"`
	MultiRegion []string `json:"multi-region-shards"`
}

// clusterMember is one node as listed in a clusterStatus.
type clusterMember struct {
	Address string
	Shard   string `json:"shard-id"`
	Up      bool
	location
}

// discoverMembersIfDue refreshes the list of cluster members in the background, if it is time for the next refresh.
func (s *Store) discoverMembersIfDue() {
	if s.nodes.tryStartDiscovery() {
		s.goBackground(s.discoverMembers)
	}
}

// discoverMembers asks the known nodes for the members of the cluster, and measures the latency of each. A node that is
// listed in the Config stays in use even if it returns no status.
func (s *Store) discoverMembers() {
	known := s.nodes.nodesByPreference(-1, anyNode)
	found := s.fetchStatuses(known, func(*node, *clusterStatus) {})
	cluster, conflict := s.nodes.updateCluster(known, found)
	if conflict != "" {
		s.nodes.setConfigError(conflict)
		return
	}
	members, reached := map[string]clusterMember{}, map[string]bool{} // by address
	var others []*node
	for i, st := range slices.Backward(found) {
		switch {
		case st == nil:
		case st.Cluster == cluster:
			reached[st.Address] = true
		default: // another cluster has taken over the address of a discovered node
			known, found = slices.Delete(known, i, i+1), slices.Delete(found, i, i+1)
		}
	}
	for i, n := range known {
		if found[i] == nil {
			continue
		}
		scheme, _, _ := strings.Cut(n.baseURL, "://")
		for _, m := range found[i].Nodes {
			if _, twice := members[m.Address]; !twice && !reached[m.Address] {
				others = append(others, &node{baseURL: scheme + "://" + m.Address, rank: rand.Uint32()})
			}
			members[m.Address] = m
		}
	}
	useAtOnce := func(n *node, st *clusterStatus) { // another node may hang for discoveryTimeout
		if st.Cluster == cluster {
			s.nodes.addDiscoveredNode(n, members[st.Address])
		}
	}
	for i, st := range s.fetchStatuses(others, useAtOnce) {
		if st != nil && st.Cluster == cluster { // from this client, the address may reach a node of another cluster
			known, found = append(known, others[i]), append(found, st)
		}
	}
	s.nodes.updateFromMemberLists(known, found, members)
}

// updateCluster records and returns the id of the cluster that the configured nodes report, or the previous id if none
// of them has a status. If they disagree with each other, or with a node that still has the previous id, conflict is
// the error message.
func (s *nodeSet) updateCluster(nodes []*node, statuses []*clusterStatus) (cluster, conflict string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	firstNode, previous := "", s.cluster
	for i, n := range nodes {
		switch st := statuses[i]; {
		case st == nil || !n.configured && st.Cluster != previous:
		case firstNode == "":
			s.cluster, firstNode = st.Cluster, n.baseURL
		case st.Cluster != s.cluster:
			return "", fmt.Sprintf("%s and %s belong to different clusters; list only the nodes of one cluster", firstNode, n.baseURL)
		}
	}
	return s.cluster, ""
}

// fetchStatuses fetches the status of all nodes concurrently. The element for a node that returns no status is nil.
// It passes each status to arrived as soon as it has it.
func (s *Store) fetchStatuses(nodes []*node, arrived func(*node, *clusterStatus)) []*clusterStatus {
	found := make([]*clusterStatus, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() {
			begin := time.Now()
			st, err := s.fetchStatus(s.ctx, n, nodesPath)
			if st == nil && err == nil {
				st, err = s.fetchStatus(s.ctx, n, "/sequitur/status")
			}
			found[i] = st
			if s.nodes.recordLatency(n, err == nil, time.Since(begin)); st != nil {
				arrived(n, st)
			}
		})
	}
	wg.Wait()
	return found
}

// fetchStatus fetches the status of n from path. It returns nil, nil if n responds without a status.
func (s *Store) fetchStatus(ctx context.Context, n *node, path string) (st *clusterStatus, err error) {
	ctx, cancel := context.WithTimeout(ctx, discoveryTimeout)
	defer cancel()
	response, err := s.sendHTTP(ctx, http.MethodGet, n.baseURL+path, nil, nil)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	s.nodes.markResponsive(n, response.Header)
	st = new(clusterStatus)
	if response.StatusCode == http.StatusOK {
		if err := json.NewDecoder(response.Body).Decode(st); err != nil && ctx.Err() != nil {
			return nil, err
		} else if err != nil {
			st = new(clusterStatus)
		}
	}
	if path == nodesPath && response.StatusCode < http.StatusInternalServerError {
		s.nodes.recordFeatures(n, nodeFeatures{
			window: max(0, time.Duration(st.Window*float64(time.Second))), oldRelease: st.Cluster != "" && st.Window == 0, hasStreams: st.MinRelease != "",
		})
	}
	if st.Cluster == "" {
		return nil, nil
	}
	for _, m := range st.Members {
		if m.Up {
			st.Nodes = append(st.Nodes, m)
		}
	}
	if len(st.Nodes) > 0 {
		s.nodes.recordRegions(st)
	}
	return st, nil
}
