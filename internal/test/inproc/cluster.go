// Package inproc runs the nodes of a cluster in a test's process.
//
// It is generic over the type of node, so that the tests inside package httpnode can import it.
package inproc

import (
	"context"
	"sync"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
)

// Node is implemented by *httpnode.Node.
type Node interface {
	Run(context.Context) error
	Ready() <-chan struct{}
	NotServingReason() string
}

// A Place is the position of a node in its cluster.
type Place struct {
	Index   int
	Address string
	View    []string       // the addresses of all nodes
	Port    *faultnet.Port // already listening
}

// A Cluster is a fixed set of members, each of which runs a node or is down.
type Cluster[N Node] struct {
	Net       *faultnet.Network
	Addresses []string
	Members   []*Member[N]

	t      testing.TB
	create func(Place) (N, error)
}

// New returns a cluster whose members listen on their ports, but do not run yet. create is called for each start of a
// member. The members are stopped when the test ends.
func New[N Node](t testing.TB, network *faultnet.Network, count int, create func(Place) (N, error)) *Cluster[N] {
	t.Helper()
	c := &Cluster[N]{Net: network, t: t, create: create}
	t.Cleanup(c.Stop)
	for i := range count {
		address := network.NewAddress()
		port, err := network.Listen(address)
		if err != nil {
			t.Fatal(err)
		}
		c.Addresses = append(c.Addresses, address)
		c.Members = append(c.Members, &Member[N]{cluster: c, index: i, port: port})
	}
	return c
}

// Start is like [New], but also starts all members and waits until they are ready.
func Start[N Node](t testing.TB, network *faultnet.Network, count int, create func(Place) (N, error)) *Cluster[N] {
	t.Helper()
	c := New(t, network, count, create)
	c.Start()
	c.WaitReady()
	return c
}

// Start starts the members that are down.
func (c *Cluster[N]) Start() {
	c.t.Helper()
	for _, m := range c.Members {
		if err := m.Start(); err != nil {
			c.t.Fatal(err)
		}
	}
}

// WaitReady waits until the running nodes have been ready.
func (c *Cluster[N]) WaitReady() {
	c.t.Helper()
	for _, m := range c.Members {
		if err := m.WaitReady(); err != nil {
			c.t.Fatal(err)
		}
	}
}

// Nodes returns the running nodes, in the order of the members.
func (c *Cluster[N]) Nodes() (nodes []N) {
	for _, m := range c.Members {
		if n, ok := m.Node(); ok {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// Stop stops all members at the same time, and fails the test if a node's Run returns an error.
func (c *Cluster[N]) Stop() {
	var all sync.WaitGroup
	for _, m := range c.Members {
		all.Go(func() {
			if err := m.Stop(); err != nil {
				c.t.Error(err)
			}
		})
	}
	all.Wait()
}
