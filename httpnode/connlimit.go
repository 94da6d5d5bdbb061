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

	"github.com/sequitur-kv/sequitur/httpnode/internal/socket"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// limitListener is a listener that limits the number of open connections. A connection over the limit becomes a
// spare one, or gets a 503, so that the client learns the reason.
type limitListener struct {
	net.Listener
	limit   int64
	open    atomic.Int64 // number of open connections, including spare ones
	spares  spareConnections
	refused atomic.Uint64
	guard   *auth.Guard
	logger  *slog.Logger
	warned  time.Time // time of the last logged Accept error; only one goroutine calls Accept
}

// reservedDescriptors is the number of file descriptors that a node reserves for its data files (up to a thousand are
// open) and its outgoing peer connections. At most half of the process's limit is reserved.
const reservedDescriptors = 1280

// connectionLimit returns wanted, reduced so that the reserved descriptors stay free. descriptors is the process's
// limit, or 0 if unknown. A process that runs out of descriptors can neither accept connections nor write its data.
func connectionLimit(wanted int, descriptors uint64) int64 {
	if descriptors == 0 {
		return int64(wanted)
	}
	return int64(min(uint64(wanted), descriptors-min(descriptors/2, reservedDescriptors)))
}

// newLimitListener wraps listener, and logs a warning if the descriptor limit allows fewer connections than
// configured.
func (n *Node) newLimitListener(listener net.Listener) *limitListener {
	most := maxOpenFiles()
	l := &limitListener{Listener: listener, limit: connectionLimit(n.config.MaxConnections, most), guard: n.guard, logger: n.logger}
	l.spares.limit = int(min(l.limit/8, maxSpareConnections))
	if l.limit < int64(n.config.MaxConnections) {
		n.logger.Warn("the open file limit reduces the connection limit; raise it (ulimit -n) to serve more clients",
			"connections", l.limit, "wanted", n.config.MaxConnections, "open_files", most)
	}
	return l
}

// logAcceptError logs an Accept error at most once a minute, since the server keeps retrying.
func (l *limitListener) logAcceptError(err error) {
	if now := time.Now(); !errors.Is(err, net.ErrClosed) && now.Sub(l.warned) >= time.Minute {
		l.warned = now
		l.logger.Warn("cannot accept connections", "error", err, "open", l.open.Load())
	}
}

func (l *limitListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			l.logAcceptError(err)
			return nil, err
		}
		var spare *spareConn
		if l.open.Load()-l.spares.count.Load() >= l.limit {
			spare = l.spares.add(conn, l.refuse)
			if spare == nil {
				continue
			}
		}
		l.open.Add(1)
		return &limitedConn{Conn: l.guard.WrapConn(socket.WithRawSyscalls(conn)), listener: l, spare: spare}, nil
	}
}

func (l *limitListener) refuse(conn net.Conn) {
	l.refused.Add(1)
	rejectConn(conn)
}

const tooManyConnections = "Too many connections; try again later"

// rejectConn sends a 503 and closes conn. It never blocks, because the response fits into the send buffer of any new
// connection.
func rejectConn(conn net.Conn) {
	defer conn.Close()
	if conn.SetWriteDeadline(time.Now().Add(time.Second)) != nil {
		return
	}
	text := appendRawError(nil, "HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1", codeUnavailable, tooManyConnections)
	if _, err := conn.Write(text); err == nil {
		_ = closeWrite(conn) // conn is closed next anyway
	}
}

// limitedConn is a connection accepted by a limitListener. It also converts to JSON the plain-text errors with which
// net/http rejects requests that never reach a handler.
type limitedConn struct {
	net.Conn
	listener      *limitListener
	spare         *spareConn // nil if it was accepted within the limit
	closed        atomic.Bool
	isServed      atomic.Bool // its source is known to be in the servedNetworks
	writeDeadline time.Time   // the write deadline; zero: none
	// lastRead holds the bytes that the last Read returned, for explaining a malformed request. It points into the read
	// buffer of net/http, which stays unchanged while net/http writes its error response.
	lastRead []byte
}

// Read reads from the connection and saves the bytes in c.lastRead. If net/http rejects the request without saying why,
// those bytes are used to build a more helpful error response.
func (c *limitedConn) Read(p []byte) (n int, err error) {
	n, err = c.Conn.Read(p)
	c.lastRead = p[:n]
	return n, err
}

// SetWriteDeadline sets the deadline for Write, but ignores a call that would extend it by less than a second. net/http
// extends the deadline, which is minutes away, on every request, and doing so costs as much as routing the request.
func (c *limitedConn) SetWriteDeadline(t time.Time) error {
	if later := t.Sub(c.writeDeadline); later >= 0 && later < time.Second {
		return nil
	}
	c.writeDeadline = t
	return c.Conn.SetWriteDeadline(t)
}

// Close closes the connection and removes it from the listener's count of open connections.
func (c *limitedConn) Close() error {
	if !c.closed.Swap(true) {
		if c.spare != nil {
			c.listener.spares.remove(c.spare)
		}
		c.listener.open.Add(-1)
	}
	return c.Conn.Close()
}

// NetConn returns the underlying connection.
func (c *limitedConn) NetConn() net.Conn { return c.Conn }

// CloseWrite shuts down the writing side of the connection.
func (c *limitedConn) CloseWrite() error { return closeWrite(c.Conn) }

func closeWrite(conn net.Conn) error {
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// Write writes p, or its JSON equivalent if p is an error response generated by net/http.
func (c *limitedConn) Write(p []byte) (int, error) {
	if raw := c.rewriteServerError(p); raw != nil {
		if _, err := c.Conn.Write(raw); err != nil {
			return 0, err
		}
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// These are fragments of the error responses that net/http sends for malformed requests. TestRefusedByServer fails if a
// new Go version changes them.
var (
	status4xxPrefix     = []byte("HTTP/1.1 4")
	status5xxPrefix     = []byte("HTTP/1.1 5")
	netHTTPErrorHeaders = []byte("\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n")
	status417Line       = []byte("HTTP/1.1 417 Expectation Failed\r\n")
)

// rewriteServerError returns p with a JSON body if p is an error response generated by net/http, and nil otherwise.
// Responses from handlers never match, because they are JSON.
func (c *limitedConn) rewriteServerError(p []byte) []byte {
	const longest = 1 << 10
	if len(p) > longest || !bytes.HasPrefix(p, status4xxPrefix) && !bytes.HasPrefix(p, status5xxPrefix) {
		return nil
	}
	if status, reason, found := bytes.Cut(p, netHTTPErrorHeaders); found {
		text := string(reason)
		if text == "400 Bad Request" { // lastRead is safe to use: net/http is not reading concurrently here
			text = cmp.Or(describePathError(c.lastRead), text)
		}
		return appendRawError(nil, string(status), codeInvalid, "Request is not valid HTTP: "+text)
	}
	if bytes.HasPrefix(p, status417Line) {
		return appendRawError(nil, "HTTP/1.1 417 Expectation Failed", codeInvalid, "Expectation is not supported; omit the Expect header")
	}
	return nil
}

// describePathError explains what is wrong with the path of a request that the server could not parse. It returns "" if
// it finds nothing.
func describePathError(request []byte) string {
	line, _, _ := bytes.Cut(request, []byte("\n"))
	_, rest, _ := bytes.Cut(line, []byte(" "))
	end := bytes.LastIndex(rest, []byte(" HTTP/"))
	if end < 0 {
		return ""
	}
	path, _, _ := bytes.Cut(rest[:end], []byte("?"))
	if bytes.IndexByte(path, ' ') >= 0 {
		return "the path contains a space; encode it as %20"
	}
	if _, err := url.PathUnescape(string(path)); err != nil {
		return "a percent sign in the path must be followed by two hexadecimal digits; encode a literal one as %25"
	}
	return ""
}

// appendRawError appends a complete HTTP error response with "Connection: close".
func appendRawError(buf []byte, status string, code errorCode, text string) []byte {
	body := append(appendError(nil, "request", code, text), '}')
	buf = append(buf, status...)
	buf = append(buf, "\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: "...)
	buf = strconv.AppendInt(buf, int64(len(body)), 10)
	return append(append(buf, "\r\n\r\n"...), body...)
}
