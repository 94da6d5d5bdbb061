// Package storetest runs a real store inside the process of a test, and lets the test disturb it.
//
//	store := storetest.New(t)
//	app := NewApp(store.Client())
//	store.Nodes[0].Hang()
//
// The nodes are those of kvnode. They speak HTTP on 127.0.0.1, and their disks are in memory. A client
// chooses its node by itself; Node.Client gives one that meets a certain node. Time is real: nodes
// count each other as down after 2 s, and a node that hangs holds a write up for 3 s.
package storetest

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/httpnode"
)

// Store is a store that runs until the end of its test.
type Store struct {
	Nodes []*Node

	t      testing.TB
	shards int
	net    *network
}

// New starts three nodes that each have all keys, and waits until they are ready.
func New(t testing.TB) *Store {
	t.Helper()
	return Start(t, 3, 1)
}

// Start is New with so many nodes and shards. Each of several shards needs two nodes.
func Start(t testing.TB, nodes, shards int) *Store {
	t.Helper()
	if nodes < 1 || shards < 1 || shards > 1 && nodes < 2*shards {
		t.Fatalf("storetest: %d nodes cannot have %d shards; each of several shards needs two nodes", nodes, shards)
	}
	s := &Store{t: t, shards: shards, net: newNetwork()}
	t.Cleanup(func() { s.each((*Node).Kill) })
	listeners := make([]net.Listener, nodes)
	for i := range listeners {
		var err error
		if listeners[i], err = listen(); err != nil {
			t.Fatalf("storetest: %v", err)
		}
		s.Nodes = append(s.Nodes, &Node{Address: listeners[i].Addr().String(), store: s})
	}
	for i, n := range s.Nodes {
		n.run(listeners[i])
	}
	s.Heal()
	return s
}

// each does something to all nodes at once.
func (s *Store) each(do func(*Node)) {
	var all sync.WaitGroup
	for _, n := range s.Nodes {
		all.Go(func() { do(n) })
	}
	all.Wait()
}

// Addresses are those of all nodes, as host:port.
func (s *Store) Addresses() (all []string) {
	for _, n := range s.Nodes {
		all = append(all, n.Address)
	}
	return all
}

// Client returns a new client of the store, which is closed with the test.
func (s *Store) Client() *client.Store { return s.client(client.Config{Nodes: s.Addresses()}) }

func (s *Store) client(config client.Config) *client.Store {
	c, err := client.New(config)
	if err != nil {
		s.t.Fatalf("storetest: %v", err)
	}
	s.t.Cleanup(c.Close)
	return c
}

// Cut cuts the network between some nodes and all others, until Heal. Clients reach both sides.
func (s *Store) Cut(nodes ...*Node) {
	s.net.change(func() {
		s.net.cuts++
		for _, n := range nodes {
			s.net.side[n.Address] = s.net.cuts
		}
	})
}

// Reshard divides keys and nodes among so many shards, and waits until these serve. All nodes should be up.
func (s *Store) Reshard(shards int) {
	var err error
	for begin := time.Now(); time.Since(begin) < readyTimeout; time.Sleep(100 * time.Millisecond) {
		var again bool
		if again, err = s.requestReshard(shards); !again {
			break
		}
	}
	if err != nil {
		s.t.Errorf("storetest: no reshard to %d: %v", shards, err)
	}
}

func (s *Store) requestReshard(shards int) (retry bool, err error) {
	at := s.Nodes[max(0, slices.IndexFunc(s.Nodes, func(n *Node) bool { return n.running() != nil }))]
	ctx, cancel := context.WithTimeout(context.Background(), readyTimeout)
	defer cancel()
	body := strings.NewReader(fmt.Sprintf(`{"shard-count":%d}`, shards))
	r, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+at.Address+"/key-value-store-shard/reshard", body)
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
	// A busy machine can make a node count as down for a moment, and the store then has too few nodes.
	return shards >= 1 && 2*shards <= len(s.Nodes), fmt.Errorf("%s: %s", response.Status, text)
}

// Heal ends all faults: the network is whole, and each node is ready and hears the others.
func (s *Store) Heal() {
	s.net.change(func() {
		clear(s.net.side)
		clear(s.net.hangs)
	})
	s.each((*Node).Start)
	s.each(func(n *Node) {
		n.await("does not hear all others", func(status httpnode.Status) bool {
			return !slices.ContainsFunc(status.Members, func(m httpnode.MemberStatus) bool { return !m.Up })
		})
	})
}
