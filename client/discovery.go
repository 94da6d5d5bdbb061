package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	maxStatusBytes = 16 << 20 // bounds the response of something that is not a node

	nodesPath = "/sequitur/nodes"
)

// errUnsupportedNode keeps writes away from a node that would ignore some of their options. A node of 0.6.0 has the
// field, but rejects the transactions in which the client sends those options.
var errUnsupportedNode = errors.New("its status has no min-release; upgrade it to release 0.7.0 or later")

// clusterStatus is a node's description of its cluster.
type clusterStatus struct {
	Address     string
	Cluster     string
	Nodes       []clusterMember
	Window      float64  `json:"repeat-window-seconds"`
	MinRelease  *string  `json:"min-release"`
	MultiRegion []string `json:"multi-region-shards"`
	Restored    bool
}

func (st *clusterStatus) identity() nodeIdentity {
	report := nodeIdentity{cluster: st.Cluster, address: st.Address, restored: st.Restored}
	for _, m := range st.Nodes {
		report.listed = append(report.listed, m.Address)
	}
	return report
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
	known := s.nodes.all()
	s.identity.beginDiscovery()
	found := s.fetchStatuses(known, func(*node, *clusterStatus) {})
	moved, err := s.identity.endDiscovery()
	if err != nil {
		s.nodes.setConfigError(err.Error())
		return
	}
	if moved { // the statuses of the new cluster were discarded as foreign
		found = s.fetchStatuses(known, func(*node, *clusterStatus) {})
	}
	members, others := s.listedMembers(known, found)
	useAtOnce := func(n *node, st *clusterStatus) { // another node may hang for discoveryTimeout
		s.nodes.addDiscoveredNode(n, members[st.Address])
	}
	for i, st := range s.fetchStatuses(others, useAtOnce) {
		if st != nil {
			known = append(known, others[i])
			found = append(found, st)
		}
	}
	s.nodes.updateFromMemberLists(known, found, members)
}

// listedMembers returns the members that the statuses list, by address, and a new node for each member that is neither
// configured nor has returned a status itself. found[i] is the status of known[i], or nil.
func (s *Store) listedMembers(known []*node, found []*clusterStatus) (members map[string]clusterMember, others []*node) {
	members = map[string]clusterMember{}
	reached := map[string]bool{} // by address
	for _, st := range found {
		if st != nil {
			reached[st.Address] = true
		}
	}
	for i, n := range known {
		if found[i] == nil {
			continue
		}
		scheme, _, _ := strings.Cut(n.baseURL, "://")
		for _, m := range found[i].Nodes {
			baseURL := scheme + "://" + m.Address
			isConfigured := slices.ContainsFunc(known, func(n *node) bool { return n.configured && n.baseURL == baseURL })
			if _, twice := members[m.Address]; !twice && !reached[m.Address] && !isConfigured {
				others = append(others, s.nodes.newNode(baseURL))
			}
			members[m.Address] = m
		}
	}
	return members, others
}

// fetchStatuses fetches the status of all nodes concurrently. The element for a node that returns no status is nil.
// It passes each status to arrived as soon as it has it.
func (s *Store) fetchStatuses(nodes []*node, arrived func(*node, *clusterStatus)) []*clusterStatus {
	found := make([]*clusterStatus, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() {
			begin := time.Now()
			ctx, cancel := context.WithTimeout(s.ctx, discoveryTimeout)
			defer cancel()
			st, err := s.fetchStatus(ctx, n)
			found[i] = st
			s.nodes.recordLatency(n, err == nil, time.Since(begin))
			if st != nil {
				arrived(n, st)
			}
		})
	}
	wg.Wait()
	return found
}

// confirmCluster returns an error unless n shows that it belongs to the client's cluster, if that is known. If a
// proxy drops clusterHeader, a node may have rejected a token because the node is foreign, and not the token.
func (s *Store) confirmCluster(ctx context.Context, n *node) error {
	if s.identity.current() == "" {
		return nil
	}
	st, err := s.fetchStatus(ctx, n)
	if st == nil && err == nil {
		return errors.New("it does not report its cluster")
	}
	return err
}

// fetchStatus fetches the status of n. It returns nil, nil if n responds without a status, and an error if n is
// unreachable, unsupported or in another cluster.
func (s *Store) fetchStatus(ctx context.Context, n *node) (st *clusterStatus, err error) {
	response, err := s.sendHTTP(ctx, n, http.MethodGet, nodesPath, nil, nil)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if isGatewayError(response) {
		return nil, fmt.Errorf("a proxy cannot reach it (HTTP status %d)", response.StatusCode)
	}
	st = new(clusterStatus)
	if response.StatusCode == http.StatusOK {
		body, err := io.ReadAll(io.LimitReader(response.Body, maxStatusBytes))
		if err != nil {
			return nil, err
		}
		if json.Unmarshal(body, st) != nil {
			st = new(clusterStatus)
		}
	}
	s.identity.record(n.baseURL, st.identity())
	if s.identity.isForeign(n.baseURL) {
		return nil, errOtherCluster
	}
	if st.Address != "" && st.MinRelease == nil {
		return nil, errUnsupportedNode
	}
	if st.Cluster != "" {
		s.clock.update(response.Header.Get(timeHeader))
	}
	s.nodes.markResponsive(n, response.Header)
	if st.Address != "" {
		s.nodes.recordOwnAddress(n, st.Address)
	}
	if response.StatusCode < http.StatusInternalServerError {
		s.nodes.recordWindow(n, max(0, time.Duration(st.Window*float64(time.Second))))
	}
	if st.Cluster == "" {
		return nil, nil
	}
	if len(st.Nodes) > 0 {
		s.nodes.recordRegions(st)
	}
	return st, nil
}
