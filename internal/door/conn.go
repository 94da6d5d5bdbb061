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
	door    *Door
	heard   bool // the first byte, which Read looks at
	secured atomic.Pointer[tls.Conn]
	agreed  atomic.Pointer[tls.ConnectionState]

	// Of a peer. Who reads first and who calls IsPeer take turns.
	proved time.Time // of the handshake
	judge  *state    // by which the proof was last looked at,
	holds  bool      // and what came of that
	admits time.Time // when it last held
}

// Accept looks after a connection that was accepted.
func (d *Door) Accept(conn net.Conn) net.Conn {
	if d == nil {
		return conn
	}
	c := &Conn{Conn: conn, door: d}
	if d.now.Load().peers.open {
		c.admits = time.Now()
	}
	return c
}

// handshakeRecord is the first byte of a connection of TLS, and of no request of HTTP.
const handshakeRecord = 0x16

// Read reads what the other side says, without its TLS.
func (c *Conn) Read(p []byte) (int, error) {
	if secured := c.secured.Load(); secured != nil {
		return secured.Read(p)
	}
	n, err := c.Conn.Read(p)
	if c.heard || n == 0 {
		return n, err
	}
	c.heard = true
	if p[0] != handshakeRecord {
		return n, err
	}
	secured := tls.Server(&begun{Conn: c.Conn, first: append([]byte(nil), p[:n]...)}, &tls.Config{GetConfigForClient: c.serverConfig})
	c.secured.Store(secured)
	return secured.Read(p)
}

// Write writes p as the other side understands it.
func (c *Conn) Write(p []byte) (int, error) {
	if secured := c.secured.Load(); secured != nil {
		return secured.Write(p)
	}
	return c.Conn.Write(p)
}

// Close closes the connection.
func (c *Conn) Close() error {
	if secured := c.secured.Load(); secured != nil {
		return secured.Close()
	}
	return c.Conn.Close()
}

// CloseWrite tells the other side that nothing more comes.
func (c *Conn) CloseWrite() error {
	if secured := c.secured.Load(); secured != nil {
		return secured.CloseWrite()
	}
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// TLS is what both sides have agreed on once a request has come, nil if they speak no TLS.
func (c *Conn) TLS() *tls.ConnectionState {
	if secured := c.secured.Load(); secured != nil && c.agreed.Load() == nil {
		c.agreed.Store(new(secured.ConnectionState()))
	}
	return c.agreed.Load()
}

// IsPeer tells whether peer messages are taken on the connection. One that was proved by what is not accepted any more goes
// on for a moment: the other side may not have heard of the change, and loses nothing that way. The proof counts from the
// handshake: what is accepted may change before the first request.
func (c *Conn) IsPeer() bool {
	if s := c.door.now.Load(); s != c.judge {
		c.judge, c.holds = s, s.peers.admits(c.TLS(), c.proved)
	}
	now := time.Now()
	if c.holds {
		c.admits = now
	}
	return now.Sub(c.admits) < graceTime
}

// begun is a connection of which something was read.
type begun struct {
	net.Conn
	first []byte
}

func (b *begun) Read(p []byte) (int, error) {
	if len(b.first) > 0 {
		n := copy(p, b.first)
		b.first = b.first[n:]
		return n, nil
	}
	return b.Conn.Read(p)
}
