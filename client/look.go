package client

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"
)

const nodesPath = "/sequitur/nodes"

// status is what a node tells of the store. Nodes of the first release have Members, and tell who may observe alone.
type status struct {
	Address string
	Cluster string
	Nodes   []member
	Members []member
	Window  float64 `json:"repeat-window-seconds"` // 0: the node ignores the ids of writes
}

type member struct {
	Address string
	Shard   string `json:"shard-id"`
	Up      bool
}

// discoverIfDue has the members looked at, if it is time for that.
func (s *Store) discoverIfDue() {
	if s.nodes.claimDiscovery() {
		s.discovery.Go(s.discover)
	}
}

// discover learns the members, and how near they are. A node that does not tell stays in use if the Config gave it.
func (s *Store) discover() {
	known := s.nodes.order(-1)
	found := s.fetchStatuses(known)
	var cluster, firstNode string
	members, reached := map[string]string{}, map[string]bool{} // shards, by address
	var others []*node
	for i, n := range known {
		st := found[i]
		switch {
		case st == nil:
			continue
		case cluster == "":
			cluster, firstNode = st.Cluster, n.base
		case st.Cluster != cluster:
			s.nodes.setConfigError(fmt.Sprintf("%s and %s belong to different stores; give the nodes of one", firstNode, n.base))
			return
		}
		reached[st.Address] = true
	}
	for i, n := range known {
		if found[i] == nil {
			continue
		}
		scheme, _, _ := strings.Cut(n.base, "://")
		for _, m := range found[i].Nodes {
			if _, twice := members[m.Address]; !twice && !reached[m.Address] {
				others = append(others, &node{base: scheme + "://" + m.Address, rank: rand.Uint32()})
			}
			members[m.Address] = m.Shard
		}
	}
	for i, st := range s.fetchStatuses(others) {
		if st != nil && st.Cluster == cluster { // what answers there may be another store
			known, found = append(known, others[i]), append(found, st)
		}
	}
	s.nodes.update(known, found, members)
}

// fetchStatuses asks some nodes at once; nil stands for one that does not tell.
func (s *Store) fetchStatuses(nodes []*node) []*status {
	found := make([]*status, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() {
			begin := time.Now()
			st, err := s.fetchStatus(s.ctx, n, nodesPath)
			if st == nil && err == nil {
				st, err = s.fetchStatus(s.ctx, n, "/sequitur/status")
			}
			found[i] = st
			s.nodes.recordLatency(n, err == nil, time.Since(begin))
		})
	}
	wg.Wait()
	return found
}

// fetchStatus returns nil if a node answers, and does not tell.
func (s *Store) fetchStatus(ctx context.Context, n *node, path string) (st *status, err error) {
	ctx, cancel := context.WithTimeout(ctx, discoveryTimeout)
	defer cancel()
	response, err := s.send(ctx, http.MethodGet, n.base+path, nil, nil)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	s.nodes.recordContact(n, response.Header)
	st = new(status)
	if response.StatusCode == http.StatusOK {
		if err := json.NewDecoder(response.Body).Decode(st); err != nil && ctx.Err() != nil {
			return nil, err
		} else if err != nil {
			st = new(status)
		}
	}
	if path == nodesPath && response.StatusCode < http.StatusInternalServerError {
		s.nodes.recordWindow(n, time.Duration(st.Window*float64(time.Second)), st.Cluster != "" && st.Window == 0)
	}
	if st.Cluster == "" {
		return nil, nil
	}
	for _, m := range st.Members {
		if m.Up {
			st.Nodes = append(st.Nodes, m)
		}
	}
	return st, nil
}
