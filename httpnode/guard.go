package httpnode

import (
	"bytes"
	"cmp"
	"errors"
	"log/slog"
	"net"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/internal/door"
	"github.com/sequitur-kv/sequitur/internal/socket"
)

// limitListener is a listener with a bound on its connections. One more is answered with a 503 at once, so
// that its client learns why.
type limitListener struct {
	net.Listener
	limit   int64
	open    atomic.Int64 // connections
	refused atomic.Uint64
	door    *door.Door
	logger  *slog.Logger
	warned  time.Time // of a connection that could not be accepted; Accept has one caller
}

// reservedDescriptors is how many file descriptors a node keeps for itself: for its data, of which up to a thousand files are
// open, and for its connections to peers. It takes no more than half of them all.
const reservedDescriptors = 1280

// connectionLimit is how many connections a process may accept that is to have this many, and whose file descriptors
// are so many; 0: not known. Without one it could neither accept a connection nor write its data.
func connectionLimit(wanted int, descriptors uint64) int64 {
	if descriptors == 0 {
		return int64(wanted)
	}
	return int64(min(uint64(wanted), descriptors-min(descriptors/2, reservedDescriptors)))
}

// newLimitListener guards a listener, and says so if fewer connections fit than were asked for.
func (n *Node) newLimitListener(listener net.Listener) *limitListener {
	most := maxOpenFiles()
	g := &limitListener{Listener: listener, limit: connectionLimit(n.config.MaxConnections, most), door: n.door, logger: n.logger}
	if g.limit < int64(n.config.MaxConnections) {
		n.logger.Warn("the limit of open files leaves room for fewer connections; raise it (ulimit -n) if more clients come",
			"connections", g.limit, "wanted", n.config.MaxConnections, "open_files", most)
	}
	return g
}

// logAcceptError says that connections cannot be accepted, at most once a minute: the server tries again and again.
func (g *limitListener) logAcceptError(err error) {
	if now := time.Now(); !errors.Is(err, net.ErrClosed) && now.Sub(g.warned) >= time.Minute {
		g.warned = now
		g.logger.Warn("connections cannot be accepted", "error", err, "open", g.open.Load())
	}
}

func (g *limitListener) Accept() (net.Conn, error) {
	for {
		conn, err := g.Listener.Accept()
		if err != nil {
			g.logAcceptError(err)
			return nil, err
		}
		if g.open.Add(1) <= g.limit {
			return &limitedConn{Conn: g.door.Accept(socket.Quick(conn)), listener: g}, nil
		}
		g.open.Add(-1)
		g.refused.Add(1)
		rejectConn(conn)
	}
}

// rejectConn never blocks: what it writes fits into the buffer of any new connection.
func rejectConn(conn net.Conn) {
	defer conn.Close()
	if conn.SetWriteDeadline(time.Now().Add(time.Second)) != nil {
		return
	}
	text := appendRawError(nil, "HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1", codeUnavailable, "Too many connections; try again later")
	if _, err := conn.Write(text); err == nil {
		_ = closeWrite(conn) // it is closed right after
	}
}

// limitedConn is a connection of an http.Server. It makes JSON of the texts with which net/http
// refuses requests that never reach a handler.
type limitedConn struct {
	net.Conn
	listener *limitListener
	closed   atomic.Bool
	writeBy  time.Time // the write deadline; zero: none
	lastRead []byte    // what was read last; it belongs to the server, which leaves it alone while it refuses a request
}

// Read notes what the server gets to see: its refusals do not say what is wrong.
func (c *limitedConn) Read(p []byte) (n int, err error) {
	n, err = c.Conn.Read(p)
	c.lastRead = p[:n]
	return n, err
}

// SetWriteDeadline bounds Write. The server moves its deadline of minutes with each request: by less than a
// second, it stays where it is, because a move costs as much as routing the request.
func (c *limitedConn) SetWriteDeadline(t time.Time) error {
	if later := t.Sub(c.writeBy); later >= 0 && later < time.Second {
		return nil
	}
	c.writeBy = t
	return c.Conn.SetWriteDeadline(t)
}

// Close closes the connection and makes room for another one.
func (c *limitedConn) Close() error {
	if !c.closed.Swap(true) {
		c.listener.open.Add(-1)
	}
	return c.Conn.Close()
}

// CloseWrite tells the other side that nothing more comes.
func (c *limitedConn) CloseWrite() error { return closeWrite(c.Conn) }

func closeWrite(conn net.Conn) error {
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// Write writes p, or a JSON text in place of it if net/http refuses a request by it.
func (c *limitedConn) Write(p []byte) (int, error) {
	if raw := c.rewriteServerError(p); raw != nil {
		if _, err := c.Conn.Write(raw); err != nil {
			return 0, err
		}
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// How net/http answers what is no request. TestRefusedByServer finds out when that changes.
var (
	clientError      = []byte("HTTP/1.1 4")
	serverError      = []byte("HTTP/1.1 5")
	serversHeaders   = []byte("\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n")
	unmetExpectation = []byte("HTTP/1.1 417 Expectation Failed\r\n")
)

// rewriteServerError returns the same refusal with a JSON body, nil if p is something else. No response of a
// handler looks like it: they are JSON.
func (c *limitedConn) rewriteServerError(p []byte) []byte {
	const longest = 1 << 10
	if len(p) > longest || !bytes.HasPrefix(p, clientError) && !bytes.HasPrefix(p, serverError) {
		return nil
	}
	if status, reason, found := bytes.Cut(p, serversHeaders); found {
		text := string(reason)
		if text == "400 Bad Request" { // nobody reads meanwhile, as somebody may while a handler writes
			text = cmp.Or(pathProblem(c.lastRead), text)
		}
		return appendRawError(nil, string(status), codeInvalid, "Request is not valid HTTP: "+text)
	}
	if bytes.HasPrefix(p, unmetExpectation) {
		return appendRawError(nil, "HTTP/1.1 417 Expectation Failed", codeInvalid, "Expectation is not known: leave the Expect header out")
	}
	return nil
}

// pathProblem says what is wrong with the path of a request that the server could not read, "" for nothing.
func pathProblem(request []byte) string {
	line, _, _ := bytes.Cut(request, []byte("\n"))
	_, rest, _ := bytes.Cut(line, []byte(" "))
	end := bytes.LastIndex(rest, []byte(" HTTP/"))
	if end < 0 {
		return ""
	}
	path, _, _ := bytes.Cut(rest[:end], []byte("?"))
	if bytes.IndexByte(path, ' ') >= 0 {
		return "a space ends the path; write %20 for a space in it"
	}
	if _, err := url.PathUnescape(string(path)); err != nil {
		return "a percent sign in the path begins two hexadecimal digits; write %25 for the percent sign itself"
	}
	return ""
}

// appendRawError appends a whole response, after which the connection is closed.
func appendRawError(buf []byte, status string, as code, text string) []byte {
	body := append(appendError(nil, "request", as, text), '}')
	buf = append(buf, status...)
	buf = append(buf, "\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: "...)
	buf = strconv.AppendInt(buf, int64(len(body)), 10)
	return append(append(buf, "\r\n\r\n"...), body...)
}
