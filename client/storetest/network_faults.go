package storetest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
)

// Ports are tried in sequence from a random start, so that a cluster does not take the port of another's stopped node.
const minPort, portCount = 12_000, 20_000

var (
	portOffset = rand.Uint64N(portCount)
	portsTried atomic.Uint64
)

// listenOnFreePort opens a port below the ephemeral range, so that the port stays free while its node is down.
func listenOnFreePort() (listener net.Listener, err error) {
	for range 100 {
		if listener, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", minPort+(portOffset+portsTried.Add(1))%portCount)); err == nil {
			break
		}
	}
	return listener, err
}

// faultyNetwork blocks the traffic of hung nodes, and traffic across a partition.
type faultyNetwork struct {
	mu         sync.Mutex
	changed    chan struct{}   // closed on the next change
	isHung     map[string]bool // keyed by address
	side       map[string]int  // maps an address to the number of the last Partition that included it
	partitions int
}

func newFaultyNetwork() *faultyNetwork {
	return &faultyNetwork{changed: make(chan struct{}), isHung: make(map[string]bool), side: make(map[string]int)}
}

// updateFaults calls update with the lock held, and then wakes all blocked connections.
func (n *faultyNetwork) updateFaults(update func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	update()
	close(n.changed)
	n.changed = make(chan struct{})
}

// waitConnected blocks until traffic can flow between node and peer. peer is "" for an incoming connection.
func (n *faultyNetwork) waitConnected(open context.Context, node, peer string) error {
	for {
		n.mu.Lock()
		held, changed := n.isHung[node] || peer != "" && n.side[node] != n.side[peer], n.changed
		n.mu.Unlock()
		if open.Err() != nil {
			return net.ErrClosed
		}
		if !held {
			return nil
		}
		select {
		case <-changed:
		case <-open.Done():
		}
	}
}

// nodeEndpoint is the listener and the dialer of a running node. All connections of the node go through it, so that the
// network can block or close them.
type nodeEndpoint struct {
	net.Listener
	network   *faultyNetwork
	connected context.Context
	cancel    context.CancelFunc
}

// newEndpoint returns the endpoint for a node that accepts connections on listener.
func (n *faultyNetwork) newEndpoint(listener net.Listener) *nodeEndpoint {
	p := &nodeEndpoint{Listener: listener, network: n}
	p.connected, p.cancel = context.WithCancel(context.Background())
	return p
}

// disconnect closes the listener and all connections of the node.
func (p *nodeEndpoint) disconnect() {
	p.Listener.Close()
	p.cancel()
}

func (p *nodeEndpoint) Accept() (net.Conn, error) {
	c, err := p.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return p.wrapConn(c, ""), nil
}

func (p *nodeEndpoint) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return p.wrapConn(c, address), nil
}

// wrapConn makes c subject to the network's faults. peer is "" for an incoming connection.
func (p *nodeEndpoint) wrapConn(c net.Conn, peer string) net.Conn {
	open, cancel := context.WithCancel(p.connected)
	context.AfterFunc(open, func() { c.Close() })
	node := p.Addr().String()
	return &faultyConn{Conn: c, cancel: cancel, waitConnected: func() error { return p.network.waitConnected(open, node, peer) }}
}

// faultyConn is a node's connection. It blocks while the network holds back its traffic.
type faultyConn struct {
	net.Conn
	waitConnected func() error
	cancel        context.CancelFunc
}

func (c *faultyConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if closed := c.waitConnected(); closed != nil {
		return 0, closed
	}
	return n, err
}

func (c *faultyConn) Write(p []byte) (int, error) {
	if err := c.waitConnected(); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

func (c *faultyConn) Close() error {
	defer c.cancel()
	return c.Conn.Close()
}
