package shortcut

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
	delegated        // net/http reads or answers one request
	idle             // net/http waits for the next request, and has no byte of it
	handedOff        // net/http has all further bytes
)

const (
	// window is how many bytes of a request are looked at. net/http reads as many at a time.
	window = 4 << 10
	// minRequestStart is how many bytes end the idle time of a connection, as in net/http.
	minRequestStart = 4
)

// conn is a connection of the server. The server reads from one goroutine at a time.
type conn struct {
	net.Conn
	shortcut  *Shortcut
	state     atomic.Int32 // HTTP/2 tells of its states while it reads
	remaining int64        // bytes of the lent request that the server has not read yet
	ahead     []byte       // read from Conn, and neither answered nor passed on
	ctx       disconnectContext
	exchange  *exchange // nil until the connection is idle

	posted, delegatedPost bool // the last request was a POST; the last one that the server has seen was
}

// exchange is the memory that the requests of a connection share.
type exchange struct {
	request  request
	response response
	renewed  time.Time // when the deadlines were set; zero: the server has set others since
}

// onConnState takes note of what the server says of the connection.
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

// Read returns the bytes of requests that the server has to answer.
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
	case len(c.ahead) == 0: // the server only wants to know when the client goes
		n, err = c.Conn.Read(p[:min(len(p), window)])
		c.ahead = bytes.Clone(p[:n])
	}
	return 0, err
}

// pass reads on behalf of the server.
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

// await returns when a request for the server has begun, and lends or gives the connection. Until
// then it answers plain requests, if it may. It works in the server's buffer.
func (c *conn) await(buf []byte, mayServe bool) error {
	if len(buf) < window {
		buf = make([]byte, window)
	}
	var r *request
	if mayServe {
		if c.exchange == nil {
			c.exchange = new(exchange)
			c.exchange.request.begin(&c.ctx, c.RemoteAddr().String())
			c.exchange.response.begin(c.Conn, c.shortcut.server.WriteTimeout)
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
		length, plain := parse(buf[:n], c.shortcut.prefix, r)
		if length < int64(n) { // its end is not known, or the client does not wait for answers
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

// handOff leaves the connection to the server, from text on. The server skips some line ends after a POST, and goes by the last
// request that it has seen itself.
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

// serve has the handler answer the request that was parsed, and tells whether the connection goes on.
func (c *conn) serve() bool {
	e, server := c.exchange, c.shortcut.server
	c.shortcut.busy.Add(1)
	defer c.shortcut.busy.Add(-1)
	c.handle()
	// A deadline of minutes may be a second early: to move it costs as much as parsing a request.
	now := time.Now()
	if now.Sub(e.renewed) >= min(time.Second, server.IdleTimeout/16) {
		e.renewed = now
		_ = c.SetReadDeadline(deadlineAfter(now, server.IdleTimeout)) // if the connection is closed, the write says so
		_ = c.SetWriteDeadline(deadlineAfter(now, server.WriteTimeout))
	}
	return e.response.finish(now)
}

// handle calls the handler. A panic goes through Read to the server, which closes the connection.
func (c *conn) handle() {
	e := c.exchange
	c.ctx.enter()
	defer func() {
		var watched bool
		if c.ahead, watched = c.ctx.leave(); watched {
			e.renewed = time.Time{}
		}
	}()
	c.shortcut.server.Handler.ServeHTTP(&e.response, &e.request.Request)
}

// deadlineAfter is the deadline for a time-out, of which 0 stands for none.
func deadlineAfter(now time.Time, timeout time.Duration) time.Time {
	if timeout <= 0 {
		return time.Time{}
	}
	return now.Add(timeout)
}

// CloseWrite tells the other side that nothing more comes.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}
