package faultnet

import (
	"context"
	"net"
	"sync/atomic"
)

// A Port is the listener and the dialer of one server. All its connections are subject to the network's faults.
type Port struct {
	// Listener accepts connections without faults, for tests that need the sockets themselves.
	net.Listener

	network    *Network
	address    string
	connected  context.Context
	disconnect context.CancelFunc
}

// Listen opens the port of an address from [Network.NewAddress].
func (n *Network) Listen(address string) (*Port, error) {
	listener, err := n.medium.listen(address)
	if err != nil {
		return nil, err
	}
	p := &Port{Listener: listener, network: n, address: address}
	p.connected, p.disconnect = context.WithCancel(context.Background())
	return p, nil
}

// Disconnect closes the listener and all connections of the port, as the end of a process does.
func (p *Port) Disconnect() {
	p.Listener.Close()
	p.disconnect()
}

// Accept implements [net.Listener].
func (p *Port) Accept() (net.Conn, error) {
	c, err := p.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return p.newConn(c, ""), nil
}

// DialContext connects the port's server to another address.
func (p *Port) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	link, _ := p.network.link(route{p.address, address})
	if link.StallsDials {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if link.StallsWrites {
		unread, _ := net.Pipe()
		return p.newConn(unread, address), nil
	}
	c, err := p.network.medium.dial(ctx, address, link)
	if err != nil {
		return nil, err
	}
	return p.newConn(c, address), nil
}

func (p *Port) newConn(inner net.Conn, to string) net.Conn {
	c := &conn{Conn: inner, network: p.network, route: route{p.address, to}}
	c.open, c.close = context.WithCancel(p.connected)
	context.AfterFunc(c.open, func() { inner.Close() })
	return c
}

// conn applies the faults of a link to a connection.
type conn struct {
	net.Conn
	network *Network
	route   route
	open    context.Context
	close   context.CancelFunc
	isDead  atomic.Bool // it has lost a write
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if _, closed := c.waitForLink(); closed != nil {
		return 0, closed
	}
	return n, err
}

func (c *conn) Write(p []byte) (int, error) {
	link, err := c.waitForLink()
	if err != nil {
		return 0, err
	}
	if link.Loses != nil && link.Loses(p) {
		c.isDead.Store(true)
	}
	if c.isDead.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func (c *conn) Close() error {
	defer c.close()
	return c.Conn.Close()
}

// waitForLink returns the connection's link as soon as it is not held, or an error if the connection is closed.
func (c *conn) waitForLink() (Link, error) {
	for c.open.Err() == nil {
		link, changed := c.network.link(c.route)
		if !link.Held {
			return link, nil
		}
		select {
		case <-changed:
		case <-c.open.Done():
		}
	}
	return Link{}, net.ErrClosed
}
