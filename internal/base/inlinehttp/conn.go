package inlinehttp

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"math"
	"net"
	"net/http"
	"strings"
	"time"
)

// maxHeadBytes limits the header of a response, as net/http does.
const maxHeadBytes = 10 << 20

// conn is a connection. It belongs either to its pool or to one request.
type conn struct {
	pool    *pool
	origin  origin
	socket  *socket
	stream  net.Conn         // the socket, or TLS over it
	limited io.LimitedReader // reads stream
	reader  *bufio.Reader    // reads limited
	reused  bool             // it has been in the pool
	expiry  *time.Timer      // runs while it is idle
}

// isQuiet reports whether the server has neither closed c nor sent data since the last response. It does not block.
func (c *conn) isQuiet() bool {
	c.socket.polling = true
	_, err := c.reader.Peek(1) // through TLS, which consumes session tickets, and may have buffered an alert
	c.socket.polling = false
	return errors.Is(err, errNoData)
}

// errStale is the error for an idle connection that is not quiet.
var errStale = errors.New("the server has closed the idle connection")

// send writes message unless c is stale, and waits until the socket is readable. It runs inside a raw read, so that the
// check of the socket replaces the futile read that would otherwise precede the wait.
func (c *conn) send(message []byte) (written int, err error) {
	closed := c.socket.raw.Read(func(uintptr) (done bool) {
		if written > 0 {
			return true
		}
		quiet := c.isQuiet()
		if !quiet && c.reused {
			err = errStale
			return true
		}
		written, err = c.stream.Write(message)
		return !quiet || err != nil
	})
	return written, cmp.Or(err, closed)
}

// exchange sends message, which encodes r, and returns the response, whose body then owns c. After an error, c is
// closed, and repeatable reports whether the request may be sent again.
func (c *conn) exchange(r *http.Request, message []byte) (response *http.Response, repeatable bool, err error) {
	b := &body{ctx: r.Context(), conn: c}
	b.detach = context.AfterFunc(b.ctx, func() { c.socket.Close() })
	written, writeErr := c.send(message)
	if written == 0 {
		return nil, true, b.end(writeErr)
	}
	c.limited.N = maxHeadBytes
	if _, err := c.reader.Peek(1); err != nil { // a response may have arrived although the write has failed
		return nil, r.Method == http.MethodGet, b.end(err)
	}
	for response == nil || response.StatusCode < http.StatusOK {
		if response, err = http.ReadResponse(c.reader, r); err != nil {
			return nil, false, b.end(err)
		}
	}
	c.limited.N = math.MaxInt64
	b.keepAlive = !response.Close && writeErr == nil
	if response.Body == http.NoBody {
		_ = b.end(io.EOF)
		return response, false, nil
	}
	b.source = response.Body
	response.Body = b
	if strings.EqualFold(response.Header.Get("Content-Encoding"), "gzip") {
		response.Body = &gzipBody{body: b}
		response.ContentLength = -1
		response.Uncompressed = true
		response.Header.Del("Content-Encoding")
		response.Header.Del("Content-Length")
	}
	return response, false, nil
}

// body is the body of a response. It gives up the connection when it ends.
type body struct {
	ctx       context.Context
	conn      *conn
	detach    func() bool // keeps ctx from closing conn, and reports whether it was in time
	keepAlive bool
	source    io.Reader
	err       error // why it has ended
}

func (b *body) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	n, err := b.source.Read(p)
	if err != nil {
		err = b.end(err)
	}
	return n, err
}

func (b *body) Close() error {
	if b.err == nil {
		_ = b.end(http.ErrBodyReadAfterClose)
	}
	return nil
}

// end gives up the connection, and returns the error for the caller. err is io.EOF if the response is complete.
func (b *body) end(err error) error {
	complete := errors.Is(err, io.EOF)
	if b.detach() && complete && b.keepAlive {
		b.conn.pool.put(b.conn)
	} else {
		b.conn.stream.Close()
	}
	if !complete {
		err = cmp.Or(context.Cause(b.ctx), err)
	}
	b.err = err
	return err
}

// gzipBody decompresses a body.
type gzipBody struct {
	*body
	plain *gzip.Reader // nil until its header has been read
}

func (g *gzipBody) Read(p []byte) (n int, err error) {
	if g.plain == nil {
		if g.plain, err = gzip.NewReader(g.body); err != nil {
			return 0, err
		}
	}
	return g.plain.Read(p)
}
