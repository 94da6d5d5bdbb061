// Package storetest runs a real Sequitur cluster inside a test process, and lets the test inject faults.
//
//	store := storetest.New(t)
//	app := NewApp(store.Client())
//	store.Nodes[0].Hang()
//
// The nodes run the same code as kvnode. They serve HTTP on 127.0.0.1 and keep their disks in memory. [Store.Client]
// returns a client that chooses nodes itself, and [Node.Client] returns one that is pinned to a node.
//
// The cluster runs in real time: nodes consider a silent peer down after 2 s, and a hung node delays a write by 3 s.
package storetest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// Store is an in-process Sequitur cluster for a test. It runs until the test ends.
type Store struct {
	Nodes []*Node

	t       testing.TB
	cluster *inproc.Cluster[*httpnode.Node]
}

// New starts a cluster of three nodes and one shard, and waits until it is ready.
func New(t testing.TB) *Store {
	t.Helper()
	return Start(t, 3, 1)
}

// Start is like [New], with the given numbers of nodes and shards. With more than one shard, there must be at least
// two nodes per shard.
func Start(t testing.TB, nodes, shards int) *Store {
	t.Helper()
	if nodes < 1 || shards < 1 || shards > 1 && nodes < 2*shards {
		t.Fatalf("storetest: a cluster needs at least one node and one shard, and two nodes per shard if it has several; got %d nodes and %d shards", nodes, shards)
	}
	s := &Store{t: t}
	s.cluster = inproc.New(t, faultnet.Loopback(t), nodes, func(at inproc.Place) (*httpnode.Node, error) {
		return httpnode.New(httpnode.Config{
			Machine:  core.Config{Address: at.Address, View: at.View, ShardCount: shards},
			Listener: at.Port,
			Dialer:   at.Port,
			Log:      &s.Nodes[at.Index].disk,

			AllowedHosts: []string{"*"}, // a test may forward a request of package httptest, whose host is example.com
		})
	})
	for _, member := range s.cluster.Members {
		s.Nodes = append(s.Nodes, &Node{Address: member.Address(), store: s, member: member})
	}
	t.Cleanup(func() { s.forEachNode((*Node).Kill) }) // faster than a graceful stop, and works in a partition
	s.cluster.Start()
	s.Heal()
	return s
}

// forEachNode calls do for all nodes concurrently, and waits for the calls to return.
func (s *Store) forEachNode(do func(*Node)) {
	var all sync.WaitGroup
	for _, n := range s.Nodes {
		all.Go(func() { do(n) })
	}
	all.Wait()
}

// Addresses returns the host:port addresses of all nodes.
func (s *Store) Addresses() (all []string) {
	for _, n := range s.Nodes {
		all = append(all, n.Address)
	}
	return all
}

// Client returns a new client for the cluster. It is closed when the test ends.
func (s *Store) Client() *client.Store { return s.newClient(client.Config{Nodes: s.Addresses()}) }

// newClient returns a client with the given configuration, which is closed when the test ends.
func (s *Store) newClient(config client.Config) *client.Store {
	c, err := client.New(config)
	if err != nil {
		s.t.Fatalf("storetest: %v", err)
	}
	s.t.Cleanup(c.Close)
	return c
}

// Partition isolates the given nodes from all others until [Store.Heal]. Clients can still reach both sides.
func (s *Store) Partition(nodes ...*Node) {
	var side []string
	for _, n := range nodes {
		side = append(side, n.Address)
	}
	s.cluster.Net.Partition(side...)
}

// Reshard redistributes the keys and nodes over the given number of shards, and waits until the new shards are
// serving. All nodes should be up.
func (s *Store) Reshard(shards int) {
	ctx, cancel := context.WithTimeout(context.Background(), poll.Timeout)
	defer cancel()
	var err error
	_ = poll.Wait(ctx, func() error { // err has the result
		var retry bool
		if retry, err = s.requestReshard(ctx, shards); retry {
			return err
		}
		return nil
	})
	if err != nil {
		s.t.Errorf("storetest: resharding to %d shards failed: %v", shards, err)
	}
}

// requestReshard sends one reshard request to a running node. retry is true if a later request may succeed.
func (s *Store) requestReshard(ctx context.Context, shards int) (retry bool, err error) {
	running := s.cluster.Nodes()
	if len(running) == 0 {
		return false, errors.New("all nodes are down")
	}
	body := strings.NewReader(fmt.Sprintf(`{"shard-count":%d}`, shards))
	r, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+running[0].Address()+"/key-value-store-shard/reshard", body)
	if err != nil {
		return false, err
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		return false, nil
	}
	text, _ := io.ReadAll(response.Body)
	// On a busy machine a node can briefly appear to be down, so that the cluster rejects the reshard for having too
	// few nodes. Retry if the cluster really has two nodes per shard.
	return shards >= 1 && 2*shards <= len(s.Nodes), fmt.Errorf("%s: %s", response.Status, text)
}

// Heal undoes all faults: it removes partitions, resumes hung nodes and restarts stopped ones. It waits until every
// node is ready and sees all others as up.
func (s *Store) Heal() {
	s.cluster.Net.Heal()
	s.forEachNode((*Node).Start)
	s.forEachNode(func(n *Node) {
		n.waitForStatus("does not see all other nodes as up", func(status httpnode.Status) bool {
			return !slices.ContainsFunc(status.Members, func(m httpnode.MemberStatus) bool { return !m.Up })
		})
	})
}
