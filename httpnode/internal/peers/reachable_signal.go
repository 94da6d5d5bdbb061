package peers

import (
	"sync"
	"time"
)

// silenceThreshold is longer than a reachable peer ever stays silent: it sends a heartbeat every 500 ms.
const silenceThreshold = 600 * time.Millisecond

// returnSignal fires when a peer "returns": when a message from it arrives after a silence, or for the first time.
// The fault that blocked its messages may have blocked ours too, and is now over. Without this signal the sender
// would not notice soon, because both TCP and the sender back off after each failed attempt.
type returnSignal struct {
	mu        sync.Mutex
	lastHeard time.Time     // when the last message arrived
	next      chan struct{} // closed by broadcast
}

func newReturnSignal() *returnSignal { return &returnSignal{next: make(chan struct{})} }

// observe records the arrival of a message and reports whether it ended a silence.
func (r *returnSignal) observe() (returned bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	returned = now.Sub(r.lastHeard) >= silenceThreshold
	r.lastHeard = now
	return returned
}

// broadcast wakes everything that is waiting for the peer to return.
func (r *returnSignal) broadcast() {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.next)
	r.next = make(chan struct{})
}

// nextReturn returns a channel that is closed the next time the peer returns.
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
