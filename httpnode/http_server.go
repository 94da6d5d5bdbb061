package httpnode

import (
	"context"
	"log"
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
	fast           *fastpath.Server   // the fast path for key requests
	cancelRequests context.CancelFunc // cancels the contexts of all requests
}

// serverLog receives the messages of net/http. Most are about misbehaving clients, but a handler's panic is an error.
type serverLog struct{ logger *slog.Logger }

func (l serverLog) Write(p []byte) (int, error) {
	message, level := strings.TrimSuffix(string(p), "\n"), slog.LevelDebug
	if strings.HasPrefix(message, "http: panic serving") || strings.HasPrefix(message, "http2: panic serving") {
		level = slog.LevelError
	}
	l.logger.Log(context.Background(), level, message)
	return len(p), nil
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
			Protocols:                    protocols,
			HTTP2: &http.HTTP2Config{
				MaxConcurrentStreams: maxStreams, MaxReadFrameSize: maxHTTP2Frame, WriteByteTimeout: watchWriteTimeout,
				MaxReceiveBufferPerConnection: maxUnreadBodyBytes, MaxReceiveBufferPerStream: maxUnreadBodyBytes,
			},
			BaseContext: func(net.Listener) context.Context { return ctx },
			ConnContext: n.connContext(),
			ErrorLog:    log.New(serverLog{n.logger}, "", 0),
		},
		cancelRequests: cancel,
	}
	s.fast = fastpath.Attach(s.Server, keyPathPrefix)
	return s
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
