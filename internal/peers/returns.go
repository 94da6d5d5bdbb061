package peers

import (
	"sync"
	"time"
)

// silence is longer than a peer in reach ever says nothing: it sends a heartbeat every half second.
const silence = 600 * time.Millisecond

// returns tells when a peer is heard again after a silence, or for the first time. What kept its messages away may
// have kept those to it away as well, and is gone. Whoever tries to reach the peer does not know: TCP waits longer after
// each vain attempt, and so does the sender.
type returns struct {
	mu    sync.Mutex
	heard time.Time     // when it was last
	next  chan struct{} // closed by tell
}

func newReturns() *returns { return &returns{next: make(chan struct{})} }

// hear notes that a message of the peer has come, and tells whether it has returned with it.
func (r *returns) hear() (returned bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	returned = now.Sub(r.heard) >= silence
	r.heard = now
	return returned
}

// tell tells all who wait for the peer that it has returned.
func (r *returns) tell() {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.next)
	r.next = make(chan struct{})
}

// since returns a channel that is closed as soon as the peer has returned after this call.
func (r *returns) since() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.next
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
