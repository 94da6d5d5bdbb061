package shortcut

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
)

// Shortcut answers some requests in place of a server. Make one with Attach.
type Shortcut struct {
	server *http.Server
	prefix string
	busy   atomic.Int64
}

// Attach prepares a server, whose ConnState must be unset. The shortcut takes GET, PUT, POST and
// DELETE of the paths that begin with prefix. Their handlers must keep neither the Request nor its
// Header, and get a ResponseWriter that can neither flush nor hijack.
func Attach(server *http.Server, prefix string) *Shortcut {
	s := &Shortcut{server: server, prefix: prefix}
	before := server.ConnContext
	server.ConnContext = func(ctx context.Context, accepted net.Conn) context.Context {
		c := accepted.(*conn)
		if before != nil {
			ctx = before(ctx, c.Conn)
		}
		c.ctx.begin(context.WithValue(ctx, http.LocalAddrContextKey, c.LocalAddr()), c.Conn)
		return ctx
	}
	server.ConnState = func(accepted net.Conn, state http.ConnState) { accepted.(*conn).onConnState(state) }
	return s
}

// Serve is the Serve of the server, and must be called in its place.
func (s *Shortcut) Serve(l net.Listener) error { return s.server.Serve(listener{l, s}) }

// Busy tells whether a request is being answered. The server takes its connection for idle, so
// Shutdown does not wait for it.
func (s *Shortcut) Busy() bool { return s.busy.Load() > 0 }

type listener struct {
	net.Listener
	shortcut *Shortcut
}

func (l listener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: accepted, shortcut: l.shortcut}, nil
}
