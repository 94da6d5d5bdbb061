package peers

import (
	"sync"
	"time"
)

// silenceThreshold is longer than a peer in reach ever says nothing: it sends a heartbeat every half second.
const silenceThreshold = 600 * time.Millisecond

// returnSignal tells when a peer is heard again after a silence, or for the first time. What kept its messages away may
// have kept those to it away as well, and is gone. Whoever tries to reach the peer does not know: TCP waits longer after
// each vain attempt, and so does the sender.
type returnSignal struct {
	mu        sync.Mutex
	lastHeard time.Time     // when it was last
	next      chan struct{} // closed by tell
}

func newReturnSignal() *returnSignal { return &returnSignal{next: make(chan struct{})} }

// observe notes that a message of the peer has come, and tells whether it has returned with it.
func (r *returnSignal) observe() (returned bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	returned = now.Sub(r.lastHeard) >= silenceThreshold
	r.lastHeard = now
	return returned
}

// broadcast tells all who wait for the peer that it has returned.
func (r *returnSignal) broadcast() {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.next)
	r.next = make(chan struct{})
}

// nextReturn returns a channel that is closed as soon as the peer has returned after this call.
func (r *returnSignal) nextReturn() <-chan struct{} {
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
