package storetest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

// listen opens a port below the ephemeral range, so that the port stays free while its node is down.
func listen() (listener net.Listener, err error) {
	for range 100 {
		if listener, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", 12_000+rand.IntN(20_000))); err == nil {
			break
		}
	}
	return listener, err
}

// network blocks the traffic of hung nodes, and traffic across a partition.
type network struct {
	mu      sync.Mutex
	changed chan struct{}   // closed on the next change
	hangs   map[string]bool // keyed by address
	side    map[string]int  // maps an address to the number of the last Partition that included it
	cuts    int
}

func newNetwork() *network {
	return &network{changed: make(chan struct{}), hangs: make(map[string]bool), side: make(map[string]int)}
}

func (n *network) change(do func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	do()
	close(n.changed)
	n.changed = make(chan struct{})
}

// waitConnected blocks until traffic can flow between node and peer. peer is "" for an incoming connection.
func (n *network) waitConnected(open context.Context, node, peer string) error {
	for {
		n.mu.Lock()
		held, changed := n.hangs[node] || peer != "" && n.side[node] != n.side[peer], n.changed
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

// port is the listener and dialer of one run of a node.
type port struct {
	net.Listener
	network *network
	plugged context.Context
	cancel  context.CancelFunc
}

func (n *network) plug(listener net.Listener) *port {
	p := &port{Listener: listener, network: n}
	p.plugged, p.cancel = context.WithCancel(context.Background())
	return p
}

// unplug closes the port and all its connections.
func (p *port) unplug() {
	p.Listener.Close()
	p.cancel()
}

func (p *port) Accept() (net.Conn, error) {
	c, err := p.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return p.wrap(c, ""), nil
}

func (p *port) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return p.wrap(c, address), nil
}

func (p *port) wrap(c net.Conn, peer string) net.Conn {
	open, cancel := context.WithCancel(p.plugged)
	context.AfterFunc(open, func() { c.Close() })
	node := p.Addr().String()
	return &conn{Conn: c, cancel: cancel, waitConnected: func() error { return p.network.waitConnected(open, node, peer) }}
}

// conn is a node's connection. It blocks while the network holds back its traffic.
type conn struct {
	net.Conn
	waitConnected func() error
	cancel        context.CancelFunc
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if closed := c.waitConnected(); closed != nil {
		return 0, closed
	}
	return n, err
}

func (c *conn) Write(p []byte) (int, error) {
	if err := c.waitConnected(); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

func (c *conn) Close() error {
	defer c.cancel()
	return c.Conn.Close()
}
