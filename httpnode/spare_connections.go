package httpnode

import (
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
	"github.com/sequitur-kv/sequitur/internal/planapi"
)

// maxSpareConnections limits the spare connections, which are otherwise an eighth of the connection limit.
const maxSpareConnections = 64

// spareConnections holds the connections beyond the limit, which keep a node reachable for operators, probes and peers.
// Only a request shows who has connected, so anyone gets one. But clients' requests are rejected, and a connection that
// is not being served yields to a new one.
type spareConnections struct {
	limit     int
	count     atomic.Int64 // len(conns)
	everAdded atomic.Bool  // unlike count, it also covers the requests of a connection that has yielded

	mu    sync.Mutex
	conns []*spareConn // the least recently used first
}

// spareConn is the state of a connection that was accepted beyond the limit.
type spareConn struct {
	socket net.Conn
	isPeer atomic.Bool // it has become an ordinary connection

	// Guarded by spareConnections.mu.
	used    bool // a request has arrived
	serving int  // requests in progress
}

// add makes socket a spare connection, or returns nil if all are being served. It calls refuse for socket, or for an
// unused connection that yields to it.
func (s *spareConnections) add(socket net.Conn, refuse func(net.Conn)) *spareConn {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) == s.limit {
		i := slices.IndexFunc(s.conns, func(c *spareConn) bool { return c.serving == 0 })
		if i < 0 {
			refuse(socket)
			return nil
		}
		evicted := s.conns[i]
		s.removeLocked(evicted)
		if evicted.used {
			evicted.socket.Close()
		} else {
			refuse(evicted.socket)
		}
	}
	c := &spareConn{socket: socket}
	s.everAdded.Store(true)
	s.appendLocked(c)
	return c
}

func (s *spareConnections) appendLocked(c *spareConn) {
	s.conns = append(s.conns, c)
	s.count.Add(1)
}

// removeLocked removes c, and reports whether it was there.
func (s *spareConnections) removeLocked(c *spareConn) bool {
	i := slices.Index(s.conns, c)
	if i >= 0 {
		s.conns = slices.Delete(s.conns, i, i+1)
		s.count.Add(-1)
	}
	return i >= 0
}

func (s *spareConnections) remove(c *spareConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeLocked(c)
}

// addRequests changes the number of requests in progress on c, and reports whether c is still a spare connection.
func (s *spareConnections) addRequests(c *spareConn, delta int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.removeLocked(c) {
		return false
	}
	c.used = true
	c.serving += delta
	s.appendLocked(c)
	return true
}

// restrictSpareConnections is middleware that rejects the requests of ordinary clients on spare connections. It must
// run after the authentication of peers.
func (n *Node) restrictSpareConnections(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var conn *limitedConn
		if l := n.listener.Load(); l != nil && l.spares.everAdded.Load() { // connOf searches a chain of contexts
			conn = connOf(r)
		}
		if conn == nil || conn.spare == nil || conn.spare.isPeer.Load() {
			next.ServeHTTP(w, r)
			return
		}
		spares := &conn.listener.spares
		isOpen := spares.addRequests(conn.spare, 1)
		defer spares.addRequests(conn.spare, -1)
		switch {
		case !isOpen: // its client may have got a 503, so the request must not run
		case r.URL.Path == peers.Path:
			conn.spare.isPeer.Store(true)
			spares.remove(conn.spare)
			next.ServeHTTP(w, r)
		case isOperationalPath(r.URL.Path) || n.isOperator(r):
			w.Header().Set("Connection", "close")
			next.ServeHTTP(w, r)
		default:
			conn.listener.refused.Add(1)
			w.Header().Set("Connection", "close")
			writeUnavailable(w, r, tooManyConnections)
		}
	})
}

// isOperationalPath reports whether path is for monitoring, backing up or administering the cluster.
func isOperationalPath(path string) bool {
	return isPeerOrMonitoringPath(path) || path == verificationPath || path == planapi.PlanPath || path == planapi.ChangePath ||
		path == "/key-value-store-view" || strings.HasPrefix(path, "/key-value-store-shard/")
}
