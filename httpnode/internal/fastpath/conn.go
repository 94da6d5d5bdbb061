package fastpath

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// States of a connection.
const (
	stateFresh     = iota // nothing was read yet
	stateDelegated        // net/http is handling one request
	stateIdle             // net/http is waiting for the next request and has read none of it
	stateHandedOff        // net/http gets all further bytes
)

const (
	// maxInspectedBytes is how much of a request the fast path examines to decide whether it can serve it. It equals
	// the read size of net/http.
	maxInspectedBytes = 4 << 10
	// minRequestStart is the number of bytes of a new request that must arrive before the connection counts as active
	// instead of idle. net/http uses the same number.
	minRequestStart = 4
)

// conn wraps a connection that the http.Server has accepted, and intercepts its reads. The server reads from it in one
// goroutine at a time.
type conn struct {
	net.Conn
	fast      *Server
	state     atomic.Int32 // atomic because HTTP/2 reports states during a Read
	remaining int64        // bytes of the delegated request that the server has yet to read
	ahead     []byte       // read from Conn, but not yet served or passed on
	ctx       disconnectContext
	buffers   *connBuffers // nil until the connection is idle

	posted, delegatedPost bool // whether the last request, and the last delegated one, was a POST
}

// connBuffers holds the buffers that are reused for all requests of a connection.
type connBuffers struct {
	request  reusableRequest
	response responseWriter
	renewed  time.Time // when the fast path last set the deadlines; zero if other code has changed them
}

// onConnState handles a change of the connection's state, which http.Server reports through its ConnState hook.
func (c *conn) onConnState(state http.ConnState) {
	switch {
	case state == http.StateClosed:
		c.ctx.cancel()
	case state == http.StateHijacked:
		c.state.Store(stateHandedOff)
	case state != http.StateIdle || c.state.Load() != stateDelegated:
	case c.remaining == 0:
		c.state.Store(stateIdle)
	default:
		c.state.Store(stateHandedOff)
	}
}

// Read implements net.Conn for net/http. When net/http calls it to wait for the next request, Read serves simple
// requests (see parseRequest) itself, and returns only with the bytes of a request that net/http must handle.
func (c *conn) Read(p []byte) (n int, err error) {
	if state := c.state.Load(); state == stateFresh || state == stateIdle {
		if err = c.serveUntilNetHTTPNeeded(p, state == stateIdle); err != nil {
			return 0, err
		}
	}
	switch {
	case c.state.Load() == stateHandedOff:
		return c.readForNetHTTP(p)
	case c.remaining > 0:
		n, err = c.readForNetHTTP(p[:min(int64(len(p)), c.remaining)])
		c.remaining -= int64(n)
		return n, err
	case len(c.ahead) == 0: // the server's background read, which only detects a disconnect
		n, err = c.Conn.Read(p[:min(len(p), maxInspectedBytes)])
		c.ahead = bytes.Clone(p[:n])
	}
	return 0, err
}

// readForNetHTTP reads on behalf of net/http. It first returns any bytes that the fast path has already read from the
// connection.
func (c *conn) readForNetHTTP(p []byte) (int, error) {
	if len(c.ahead) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.ahead)
	if c.ahead = c.ahead[n:]; len(c.ahead) == 0 {
		c.ahead = nil
	}
	return n, nil
}

// serveUntilNetHTTPNeeded reads requests until one arrives that net/http must handle, and then sets the connection's
// state to stateDelegated or stateHandedOff. If mayServe is set, it serves simple requests itself until then. buf is
// the read buffer of net/http.
func (c *conn) serveUntilNetHTTPNeeded(buf []byte, mayServe bool) error {
	if len(buf) < maxInspectedBytes {
		buf = make([]byte, maxInspectedBytes)
	}
	var r *reusableRequest
	if mayServe {
		if c.buffers == nil {
			c.buffers = new(connBuffers)
			c.buffers.request.init(&c.ctx, c.RemoteAddr().String())
			c.buffers.response.init(c.Conn, c.fast.server.WriteTimeout)
		}
		r, c.buffers.renewed = &c.buffers.request, time.Time{}
	}
	for {
		n := copy(buf, c.ahead)
		for c.ahead = nil; n == 0 || mayServe && n < minRequestStart; {
			more, err := c.Conn.Read(buf[n:])
			if n += more; more == 0 && err != nil {
				return err
			}
		}
		length, simple := parseRequest(buf[:n], c.fast.serves, r)
		if length < int64(n) { // unknown length, or the client is pipelining
			c.handOffToNetHTTP(buf[:n])
			return nil
		}
		if c.posted = bytes.HasPrefix(buf[:n], []byte("POST ")); !simple {
			c.remaining, c.ahead, c.delegatedPost = length, bytes.Clone(buf[:n]), c.posted
			c.state.Store(stateDelegated)
			return nil
		}
		if !c.serveRequest() {
			return io.EOF
		}
	}
}

// handOffToNetHTTP permanently turns the fast path off for this connection; text holds the bytes already read, which
// net/http gets next. After a POST, net/http skips up to four CR or LF bytes, but it does not know whether the fast
// path has served a POST since its own last request. handOffToNetHTTP therefore removes or adds such bytes, so that
// net/http parses the input as it would without the fast path.
func (c *conn) handOffToNetHTTP(text []byte) {
	const skipped = "\r\n\r\n" // at most
	if c.posted {
		head := text[:min(len(text), len(skipped))]
		text = text[len(head)-len(bytes.TrimLeft(head, "\r\n")):]
	}
	if c.delegatedPost {
		c.ahead = []byte(skipped)
	}
	c.ahead = append(c.ahead, text...)
	c.state.Store(stateHandedOff)
}

// serveRequest calls the handler for the parsed request, sends the response, and reports whether the connection stays
// open.
func (c *conn) serveRequest() bool {
	e, server := c.buffers, c.fast.server
	c.fast.busy.Add(1)
	defer c.fast.busy.Add(-1)
	c.callHandler()
	// Renewing the connection's deadlines costs as much as parsing a request, so do it only about once a second. The
	// timeouts are minutes long, so it does not matter if they expire a second early.
	now := time.Now()
	if now.Sub(e.renewed) >= min(time.Second, server.IdleTimeout/16) {
		e.renewed = now
		_ = c.SetReadDeadline(deadlineAfter(now, server.IdleTimeout)) // if the connection is closed, the write fails too
		_ = c.SetWriteDeadline(deadlineAfter(now, server.WriteTimeout))
	}
	return e.response.finish(now)
}

// callHandler calls the handler. A panic propagates through Read to the server, which closes the connection.
func (c *conn) callHandler() {
	e := c.buffers
	c.ctx.handlerStarted()
	defer func() {
		var detecting bool
		if c.ahead, detecting = c.ctx.handlerReturned(); detecting {
			e.renewed = time.Time{}
		}
	}()
	c.fast.server.Handler.ServeHTTP(&e.response, &e.request.Request)
}

// deadlineAfter returns the deadline for a timeout, or the zero time if the timeout is 0.
func deadlineAfter(now time.Time, timeout time.Duration) time.Time {
	if timeout <= 0 {
		return time.Time{}
	}
	return now.Add(timeout)
}

// NetConn returns the underlying connection.
func (c *conn) NetConn() net.Conn { return c.Conn }

// CloseWrite shuts down the writing side of the connection.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}
