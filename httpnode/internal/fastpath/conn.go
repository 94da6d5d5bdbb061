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
	fresh     = iota // nothing was read yet
	delegated        // net/http is handling one request
	idle             // net/http is waiting for the next request and has read none of it
	handedOff        // net/http gets all further bytes
)

const (
	// window is the number of bytes of a request that are examined. It equals the read size of net/http.
	window = 4 << 10
	// minRequestStart is the number of bytes that end a connection's idle state, as in net/http.
	minRequestStart = 4
)

// conn wraps a connection of the server. The server reads from it in one goroutine at a time.
type conn struct {
	net.Conn
	fast      *Server
	state     atomic.Int32 // atomic because HTTP/2 reports states during a Read
	remaining int64        // bytes of the delegated request that the server has yet to read
	ahead     []byte       // read from Conn, but not yet served or passed on
	ctx       disconnectContext
	exchange  *exchange // nil until the connection is idle

	posted, delegatedPost bool // whether the last request, and the last delegated one, was a POST
}

// exchange holds the buffers that are reused for all requests of a connection.
type exchange struct {
	request  request
	response response
	renewed  time.Time // when the deadlines were set; zero if they were changed elsewhere since
}

// onConnState handles a state change reported by the server.
func (c *conn) onConnState(state http.ConnState) {
	switch {
	case state == http.StateClosed:
		c.ctx.cancel()
	case state == http.StateHijacked:
		c.state.Store(handedOff)
	case state != http.StateIdle || c.state.Load() != delegated:
	case c.remaining == 0:
		c.state.Store(idle)
	default:
		c.state.Store(handedOff)
	}
}

// Read returns the bytes of the requests that the server must handle. It serves plain requests itself while it waits.
func (c *conn) Read(p []byte) (n int, err error) {
	if state := c.state.Load(); state == fresh || state == idle {
		if err = c.await(p, state == idle); err != nil {
			return 0, err
		}
	}
	switch {
	case c.state.Load() == handedOff:
		return c.pass(p)
	case c.remaining > 0:
		n, err = c.pass(p[:min(int64(len(p)), c.remaining)])
		c.remaining -= int64(n)
		return n, err
	case len(c.ahead) == 0: // the server's background read, which only detects a disconnect
		n, err = c.Conn.Read(p[:min(len(p), window)])
		c.ahead = bytes.Clone(p[:n])
	}
	return 0, err
}

// pass reads for the server, starting with any buffered bytes.
func (c *conn) pass(p []byte) (int, error) {
	if len(c.ahead) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.ahead)
	if c.ahead = c.ahead[n:]; len(c.ahead) == 0 {
		c.ahead = nil
	}
	return n, nil
}

// await returns when a request for the server has arrived, after moving the connection to the state delegated or
// handedOff. Until then it serves plain requests, if mayServe is set. It uses the server's read buffer.
func (c *conn) await(buf []byte, mayServe bool) error {
	if len(buf) < window {
		buf = make([]byte, window)
	}
	var r *request
	if mayServe {
		if c.exchange == nil {
			c.exchange = new(exchange)
			c.exchange.request.begin(&c.ctx, c.RemoteAddr().String())
			c.exchange.response.begin(c.Conn, c.fast.server.WriteTimeout)
		}
		r, c.exchange.renewed = &c.exchange.request, time.Time{}
	}
	for {
		n := copy(buf, c.ahead)
		for c.ahead = nil; n == 0 || mayServe && n < minRequestStart; {
			more, err := c.Conn.Read(buf[n:])
			if n += more; more == 0 && err != nil {
				return err
			}
		}
		length, plain := parse(buf[:n], c.fast.prefix, r)
		if length < int64(n) { // unknown length, or the client is pipelining
			c.handOff(buf[:n])
			return nil
		}
		if c.posted = bytes.HasPrefix(buf[:n], []byte("POST ")); !plain {
			c.remaining, c.ahead, c.delegatedPost = length, bytes.Clone(buf[:n]), c.posted
			c.state.Store(delegated)
			return nil
		}
		if !c.serve() {
			return io.EOF
		}
	}
}

// handOff passes the connection to the server permanently, starting with text. The server skips up to four CR or LF
// bytes after a POST, but it knows only the last delegated request. handOff adjusts the bytes to compensate.
func (c *conn) handOff(text []byte) {
	const skipped = "\r\n\r\n" // at most
	if c.posted {
		head := text[:min(len(text), len(skipped))]
		text = text[len(head)-len(bytes.TrimLeft(head, "\r\n")):]
	}
	if c.delegatedPost {
		c.ahead = []byte(skipped)
	}
	c.ahead = append(c.ahead, text...)
	c.state.Store(handedOff)
}

// serve calls the handler for the parsed request, sends the response, and reports whether the connection stays open.
func (c *conn) serve() bool {
	e, server := c.exchange, c.fast.server
	c.fast.busy.Add(1)
	defer c.fast.busy.Add(-1)
	c.handle()
	// Renewing the deadlines costs as much as parsing a request, so do it about once a second. They are minutes away,
	// and may expire a second early.
	now := time.Now()
	if now.Sub(e.renewed) >= min(time.Second, server.IdleTimeout/16) {
		e.renewed = now
		_ = c.SetReadDeadline(deadlineAfter(now, server.IdleTimeout)) // if the connection is closed, the write fails too
		_ = c.SetWriteDeadline(deadlineAfter(now, server.WriteTimeout))
	}
	return e.response.finish(now)
}

// handle calls the handler. A panic propagates through Read to the server, which closes the connection.
func (c *conn) handle() {
	e := c.exchange
	c.ctx.enter()
	defer func() {
		var watched bool
		if c.ahead, watched = c.ctx.leave(); watched {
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

// CloseWrite shuts down the writing side of the connection.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}
