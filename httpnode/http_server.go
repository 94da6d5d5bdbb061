package httpnode

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/httpnode/internal/fastpath"
)

// Timeouts and size limits of the HTTP server. The read and write deadlines keep running while a handler works, so they
// are well above the longest time that a request can wait in the state machine.
const (
	readHeaderTimeout = 10 * time.Second
	readTimeout       = 2 * time.Minute
	writeTimeout      = 2 * time.Minute // from the end of the request's header
	idleTimeout       = 2 * time.Minute
	maxHeaderBytes    = 32 << 10 // net/http allows 4 KiB more

	// Per HTTP/2 connection.
	maxStreams         = 250
	maxUnreadBodyBytes = 256 << 10 // bytes of request bodies that no handler has read yet
	maxHTTP2Frame      = 16 << 10
)

// httpServer bundles an http.Server with its fast path and with the cancellation of its requests at shutdown.
type httpServer struct {
	*http.Server
	fast           *fastpath.Server   // the fast path for key requests and transactions
	cancelRequests context.CancelFunc // cancels the contexts of all requests
}

// serverLog handles the errors that net/http logs. Most are about misbehaving clients, so it lowers them to the debug
// level, except for the panic of a handler.
type serverLog struct{ slog.Handler }

func (h serverLog) Handle(ctx context.Context, r slog.Record) error {
	if !strings.HasPrefix(r.Message, "http: panic serving") && !strings.HasPrefix(r.Message, "http2: panic serving") {
		r.Level = slog.LevelDebug
	}
	if !h.Enabled(ctx, r.Level) {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

func (n *Node) newServer() httpServer {
	ctx, cancel := context.WithCancel(context.Background())
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(n.config.Doors.CertFile != "") // package auth terminates TLS, so the server sees plaintext
	s := httpServer{
		Server: &http.Server{
			Handler:                      n.handler,
			DisableGeneralOptionsHandler: true, // the router handles OPTIONS *
			ReadHeaderTimeout:            readHeaderTimeout,
			ReadTimeout:                  readTimeout,
			WriteTimeout:                 writeTimeout,
			IdleTimeout:                  idleTimeout,
			MaxHeaderBytes:               maxHeaderBytes,
			MaxHeaderValueCount:          maxHeaderBytes, // only their size limits the number of lines
			Protocols:                    protocols,
			HTTP2: &http.HTTP2Config{
				MaxConcurrentStreams: maxStreams, MaxReadFrameSize: maxHTTP2Frame, WriteByteTimeout: watchWriteTimeout,
				MaxReceiveBufferPerConnection: maxUnreadBodyBytes, MaxReceiveBufferPerStream: maxUnreadBodyBytes,
			},
			BaseContext: func(net.Listener) context.Context { return ctx },
			ConnContext: contextWithConn,
			ErrorLog:    slog.NewLogLogger(serverLog{n.logger.Handler()}, slog.LevelError),
		},
		cancelRequests: cancel,
	}
	s.fast = fastpath.Attach(s.Server, mayUseFastPath)
	return s
}

// mayUseFastPath reports whether a request is on a single key, or is a transaction. Listings and reads of several keys
// stream their responses, which the fast path would buffer.
func mayUseFastPath(method, target string) bool {
	path, _, _ := strings.Cut(target, "?")
	return strings.HasPrefix(path, keyPathPrefix) || method == http.MethodPost && path == listingPath
}

// Serve serves the connections of a listener.
func (s httpServer) Serve(listener net.Listener) error { return s.fast.Serve(listener) }

// shutdownServer shuts the HTTP server down in two phases. First it rejects new client requests but still accepts peer
// messages, which the requests in flight need in order to complete. Then it cancels the remaining requests and closes
// the server.
func (n *Node) shutdownServer(server httpServer) {
	n.startDraining()
	n.waitForRequests(server, drainTime)
	server.cancelRequests()
	n.waitForRequests(server, cancelTime)
	ctx, cancel := context.WithTimeout(context.Background(), cancelTime)
	defer cancel()
	if server.Shutdown(ctx) != nil {
		server.Close()
	}
}

// waitForRequests waits until no client request is in flight, or until the timeout.
func (n *Node) waitForRequests(server httpServer, timeout time.Duration) {
	const interval = 2 * time.Millisecond
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for deadline := time.Now().Add(timeout); (n.inFlight.Load() > 0 || server.fast.IsBusy()) && time.Now().Before(deadline); {
		<-ticker.C
	}
}
