package auth

import (
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"time"
)

// Conn is an accepted connection. It switches to TLS if its first byte starts a TLS handshake.
type Conn struct {
	net.Conn
	guard    *Guard
	sniffed  bool // Read has inspected the first byte
	tlsConn  atomic.Pointer[tls.Conn]
	tlsState atomic.Pointer[tls.ConnectionState]

	// Peer authentication state. It needs no lock, because the first Read and the calls of AcceptsPeerMessages never
	// overlap.
	handshakeAt   time.Time     // time of the handshake
	checkedConfig *loadedConfig // configuration that the credential was last checked against
	valid         bool          // result of that check
	lastValid     time.Time     // when the credential was last found valid
}

// WrapConn wraps an accepted connection in a *Conn. A nil Guard returns conn unchanged.
func (g *Guard) WrapConn(conn net.Conn) net.Conn {
	if g == nil {
		return conn
	}
	c := &Conn{Conn: conn, guard: g}
	if g.current.Load().peers.open {
		c.lastValid = time.Now()
	}
	return c
}

// handshakeRecord is the first byte of every TLS connection. No HTTP request starts with it.
const handshakeRecord = 0x16

// Read reads from the connection, decrypting if it uses TLS.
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
	secured := tls.Server(&prefixedConn{Conn: c.Conn, prefix: append([]byte(nil), p[:n]...)}, &tls.Config{GetConfigForClient: c.selectTLSConfig})
	c.tlsConn.Store(secured)
	return secured.Read(p)
}

// Write writes to the connection, encrypting if it uses TLS.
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

// NetConn returns the underlying connection.
func (c *Conn) NetConn() net.Conn { return c.Conn }

// CloseWrite shuts down the writing side of the connection.
func (c *Conn) CloseWrite() error {
	if secured := c.tlsConn.Load(); secured != nil {
		return secured.CloseWrite()
	}
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// TLS returns the negotiated TLS state, or nil for a plain connection. It is valid once a request has arrived.
func (c *Conn) TLS() *tls.ConnectionState {
	if secured := c.tlsConn.Load(); secured != nil && c.tlsState.Load() == nil {
		c.tlsState.Store(new(secured.ConnectionState()))
	}
	return c.tlsState.Load()
}

// IsAuthenticatedPeer reports whether state, a result of Conn.TLS, belongs to a peer with a valid credential.
func IsAuthenticatedPeer(state *tls.ConnectionState) bool {
	return state != nil && strings.HasPrefix(state.NegotiatedProtocol, peerProtocol)
}

// AcceptsPeerMessages reports whether the other end of the connection is allowed to send peer messages. If a
// configuration reload has removed its credential, it remains allowed for gracePeriod, so that a peer that has not
// reloaded yet loses no messages. The credential is first checked during the TLS handshake, because the configuration
// may change before the first request.
func (c *Conn) AcceptsPeerMessages() bool {
	if s := c.guard.current.Load(); s != c.checkedConfig {
		c.checkedConfig, c.valid = s, s.peers.acceptsConnection(c.TLS(), c.handshakeAt)
	}
	now := time.Now()
	if c.valid {
		c.lastValid = now
	}
	return now.Sub(c.lastValid) < gracePeriod
}

// prefixedConn is a connection that first replays bytes already read from it.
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
