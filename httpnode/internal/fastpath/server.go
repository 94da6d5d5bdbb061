package fastpath

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
)

// Server serves simple HTTP/1.1 requests on behalf of an http.Server, with less overhead than net/http. Create one with
// Attach.
type Server struct {
	server *http.Server
	serves Filter
	busy   atomic.Int64
}

// Filter reports whether the fast path may serve a request. target is the undecoded path with its query.
type Filter func(method, target string) bool

// Attach adds a fast path to server, whose ConnState must be nil. The fast path serves the GET, PUT, POST and DELETE
// requests that pass the filter. Their handlers must not retain the Request or its Header, and their ResponseWriter
// supports neither flushing nor hijacking.
func Attach(server *http.Server, serves Filter) *Server {
	s := &Server{server: server, serves: serves}
	before := server.ConnContext
	server.ConnContext = func(ctx context.Context, accepted net.Conn) context.Context {
		c := accepted.(*conn)
		if before != nil {
			ctx = before(ctx, c.Conn)
		}
		c.ctx.init(context.WithValue(ctx, http.LocalAddrContextKey, c.LocalAddr()), c.Conn)
		return ctx
	}
	server.ConnState = func(accepted net.Conn, state http.ConnState) { accepted.(*conn).onConnState(state) }
	return s
}

// Serve accepts connections on l and serves them with the fast path. It must be called instead of http.Server.Serve.
func (s *Server) Serve(l net.Listener) error { return s.server.Serve(listener{l, s}) }

// IsBusy reports whether the fast path is serving a request. The server considers such a connection idle, so Shutdown
// does not wait for it.
func (s *Server) IsBusy() bool { return s.busy.Load() > 0 }

type listener struct {
	net.Listener
	fast *Server
}

func (l listener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: accepted, fast: l.fast}, nil
}
