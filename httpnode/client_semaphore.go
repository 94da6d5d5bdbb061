package httpnode

import (
	"net"
	"net/http"
	"sync"

	"github.com/sequitur-kv/sequitur/internal/auth"
)

// clientSemaphore limits the concurrent requests of a kind that lasts as long as its client takes to read. So that slow
// clients cannot lock out others, a client without such a request may exceed the limit, up to twice its value. An
// operator without one is always admitted.
type clientSemaphore struct {
	limit int
	guard *auth.Guard

	mu       sync.Mutex
	total    int
	byClient map[clientIdentity]int
}

// clientIdentity is the name of an authenticated client, or else the host from which it has connected.
type clientIdentity struct{ name, host string }

func newClientSemaphore(limit int, guard *auth.Guard) *clientSemaphore {
	return &clientSemaphore{limit: limit, guard: guard, byClient: make(map[clientIdentity]int)}
}

// tryAcquire reports whether r is admitted. If so, the caller must call release when it ends.
func (s *clientSemaphore) tryAcquire(r *http.Request) (release func(), ok bool) {
	client, isOperator := identifyClient(s.guard, r)
	s.mu.Lock()
	defer s.mu.Unlock()
	mayExceed := s.byClient[client] == 0 && (isOperator || s.total < 2*s.limit)
	if s.total >= s.limit && !mayExceed {
		return nil, false
	}
	s.total++
	s.byClient[client]++
	return func() { s.release(client) }, true
}

func (s *clientSemaphore) release(client clientIdentity) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total--
	s.byClient[client]--
	if s.byClient[client] == 0 {
		delete(s.byClient, client)
	}
}

// identifyClient returns the sender of r. An operator is an authenticated client with the permission to administer.
func identifyClient(guard *auth.Guard, r *http.Request) (_ clientIdentity, isOperator bool) {
	client, denied := guard.Authorize(r, auth.Administer, "")
	if client != nil && len(r.Header["Authorization"]) > 0 {
		return clientIdentity{name: client.Name}, denied == nil
	}
	host, _, _ := net.SplitHostPort(r.RemoteAddr) // all clients without a valid address count as one
	return clientIdentity{host: host}, false
}

func (n *Node) isOperator(r *http.Request) bool {
	_, isOperator := identifyClient(n.guard, r)
	return isOperator
}
