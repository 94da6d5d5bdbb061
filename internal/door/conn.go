package door

import (
	"crypto/tls"
	"errors"
	"net"
	"sync/atomic"
	"time"
)

// Conn is a connection that somebody has made to a node. It is one of TLS if it begins as one.
type Conn struct {
	net.Conn
	door     *Door
	sniffed  bool // the first byte, which Read looks at
	tlsConn  atomic.Pointer[tls.Conn]
	tlsState atomic.Pointer[tls.ConnectionState]

	// Of a peer. Who reads first and who calls IsPeer take turns.
	handshakeAt  time.Time // of the handshake
	checkedState *state    // by which the proof was last looked at,
	valid        bool      // and what came of that
	lastValid    time.Time // when it last held
}

// Accept looks after a connection that was accepted.
func (d *Door) Accept(conn net.Conn) net.Conn {
	if d == nil {
		return conn
	}
	c := &Conn{Conn: conn, door: d}
	if d.current.Load().peers.open {
		c.lastValid = time.Now()
	}
	return c
}

// handshakeRecord is the first byte of a connection of TLS, and of no request of HTTP.
const handshakeRecord = 0x16

// Read reads what the other side says, without its TLS.
func (c *Conn) Read(p []byte) (int, error) {
	if secured := c.tlsConn.Load(); secured != nil {
		return secured.Read(p)
	}
	n, err := c.Conn.Read(p)
	if c.sniffed || n == 0 {
		return n, err
	}
	c.sniffed = true
	if p[0] != handshakeRecord {
		return n, err
	}
	secured := tls.Server(&prefixedConn{Conn: c.Conn, prefix: append([]byte(nil), p[:n]...)}, &tls.Config{GetConfigForClient: c.serverConfig})
	c.tlsConn.Store(secured)
	return secured.Read(p)
}

// Write writes p as the other side understands it.
func (c *Conn) Write(p []byte) (int, error) {
	if secured := c.tlsConn.Load(); secured != nil {
		return secured.Write(p)
	}
	return c.Conn.Write(p)
}

// Close closes the connection.
func (c *Conn) Close() error {
	if secured := c.tlsConn.Load(); secured != nil {
		return secured.Close()
	}
	return c.Conn.Close()
}

// CloseWrite tells the other side that nothing more comes.
func (c *Conn) CloseWrite() error {
	if secured := c.tlsConn.Load(); secured != nil {
		return secured.CloseWrite()
	}
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// TLS is what both sides have agreed on once a request has come, nil if they speak no TLS.
func (c *Conn) TLS() *tls.ConnectionState {
	if secured := c.tlsConn.Load(); secured != nil && c.tlsState.Load() == nil {
		c.tlsState.Store(new(secured.ConnectionState()))
	}
	return c.tlsState.Load()
}

// IsPeer tells whether peer messages are taken on the connection. One that was proved by what is not accepted any more goes
// on for a moment: the other side may not have heard of the change, and loses nothing that way. The proof counts from the
// handshake: what is accepted may change before the first request.
func (c *Conn) IsPeer() bool {
	if s := c.door.current.Load(); s != c.checkedState {
		c.checkedState, c.valid = s, s.peers.admits(c.TLS(), c.handshakeAt)
	}
	now := time.Now()
	if c.valid {
		c.lastValid = now
	}
	return now.Sub(c.lastValid) < gracePeriod
}

// prefixedConn is a connection of which something was read.
type prefixedConn struct {
	net.Conn
	prefix []byte
}

func (b *prefixedConn) Read(p []byte) (int, error) {
	if len(b.prefix) > 0 {
		n := copy(p, b.prefix)
		b.prefix = b.prefix[n:]
		return n, nil
	}
	return b.Conn.Read(p)
}
