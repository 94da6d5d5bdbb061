package storetest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

// listen opens a port below those that systems hand out by themselves, so that it stays free while its node is down.
func listen() (listener net.Listener, err error) {
	for range 100 {
		if listener, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", 12_000+rand.IntN(20_000))); err == nil {
			break
		}
	}
	return listener, err
}

// network holds back the bytes of nodes that hang, and those between the sides of a cut.
type network struct {
	mu      sync.Mutex
	changed chan struct{}   // closed by the next change
	hangs   map[string]bool // by address
	side    map[string]int  // by address: the number of the last cut that named it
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

// waitConnected waits until bytes can move between a node and a peer, "" for whoever has dialled the node.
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

// port is where the process of a node meets the network.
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

// conn is a connection of a node.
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
