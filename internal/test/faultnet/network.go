// Package faultnet connects servers in one process, and lets a test break their links.
//
// A network from [InMemory] works in a bubble of testing/synctest, where timeouts cost no time and cannot expire because
// the machine is busy. One from [Loopback] uses TCP, so that other programs can connect.
package faultnet

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"time"
)

// A Link describes the connections that one address opens to another. The zero value is a link without faults.
type Link struct {
	// Held makes traffic in both directions wait until the link changes.
	Held bool
	// Loses, if not nil, selects the writes that are lost. A connection that has lost one silently loses all later ones,
	// as after a firewall has dropped its state.
	Loses func(data []byte) bool
	// StallsDials makes a dial wait until it is canceled.
	StallsDials bool
	// StallsWrites makes a dial return a connection whose other end never reads.
	StallsWrites bool

	// Delay is the latency in each direction, and Rate, if not 0, the bandwidth in bytes per second. They apply to new
	// connections in memory.
	Delay time.Duration
	Rate  int
}

// Everything is the value of [Link.Loses] for a link that is down.
func Everything([]byte) bool { return true }

// medium carries the connections of a network.
type medium interface {
	// newAddress returns an address that belongs to the caller until the test ends.
	newAddress() string
	listen(address string) (net.Listener, error)
	dial(ctx context.Context, address string, link Link) (net.Conn, error)
}

// A Network is a set of addresses and the links between them. Its methods are safe for concurrent use.
type Network struct {
	medium medium

	mu        sync.Mutex
	addresses []string
	links     map[route]Link
	isHung    map[string]bool // keyed by address
	changed   chan struct{}   // closed on the next change
}

// route identifies a link. to is "" for a connection that from has accepted, so that only the dialer applies faults.
type route struct{ from, to string }

// InMemory returns a network without sockets, which lasts until the test ends.
func InMemory(t testing.TB) *Network { return newNetwork(newMemory(t)) }

// Loopback returns a network of TCP connections on 127.0.0.1, which lasts until the test ends.
func Loopback(t testing.TB) *Network { return newNetwork(loopback{t}) }

func newNetwork(m medium) *Network {
	return &Network{
		medium:  m,
		links:   make(map[route]Link),
		isHung:  make(map[string]bool),
		changed: make(chan struct{}),
	}
}

// NewAddress returns an unused address. Nobody else can take it, even while nothing listens on it.
func (n *Network) NewAddress() string {
	address := n.medium.newAddress()
	n.update(func() { n.addresses = append(n.addresses, address) })
	return address
}

// DialContext connects a client, which has no address and so no faulty links.
func (n *Network) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	return n.medium.dial(ctx, address, Link{})
}

// SetLink replaces the link from one address to another.
func (n *Network) SetLink(from, to string, link Link) {
	n.update(func() { n.links[route{from, to}] = link })
}

// Partition holds the links between the given addresses and all others, and repairs the links among them.
func (n *Network) Partition(side ...string) {
	n.update(func() {
		for _, inside := range side {
			for _, other := range n.addresses {
				link := Link{Held: !slices.Contains(side, other)}
				n.links[route{inside, other}] = link
				n.links[route{other, inside}] = link
			}
		}
	})
}

// SetHung holds or releases all traffic of an address, including that of its clients. A hung address still accepts
// connections.
func (n *Network) SetHung(address string, hung bool) {
	n.update(func() { n.isHung[address] = hung })
}

// Heal repairs all links, and releases all hung addresses.
func (n *Network) Heal() {
	n.update(func() {
		clear(n.links)
		clear(n.isHung)
	})
}

// update calls change with the lock held, and then wakes all connections that are waiting.
func (n *Network) update(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
	close(n.changed)
	n.changed = make(chan struct{})
}

// link returns the state of a route, and a channel that is closed when it may have changed.
func (n *Network) link(r route) (Link, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	link := n.links[r]
	link.Held = link.Held || n.isHung[r.from]
	return link, n.changed
}
