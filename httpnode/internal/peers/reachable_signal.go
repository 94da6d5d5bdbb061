package peers

import (
	"sync"
	"time"
)

// silenceThreshold is how long no message may arrive from a peer before it counts as unreachable. A reachable peer
// sends a heartbeat every 500 ms, or responds to a ping.
const silenceThreshold = 600 * time.Millisecond

// reachableSignal notifies the sender goroutine that a peer has become reachable: a message from the peer has arrived
// for the first time, or after a gap longer than silenceThreshold. The network fault that blocked its messages may have
// blocked ours too, and is now over. Without this signal the sender would be slow to notice, because both TCP and the
// sender back off after each failed attempt.
type reachableSignal struct {
	mu        sync.Mutex
	lastHeard time.Time     // when the last message arrived, or an idle sender started
	next      chan struct{} // closed by broadcast
}

func newReachableSignal() *reachableSignal { return &reachableSignal{next: make(chan struct{})} }

// recordMessage records the arrival of a message from the peer. It reports whether this is the first message, or the
// first after a gap longer than silenceThreshold.
func (r *reachableSignal) recordMessage() (reachable bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	reachable = now.Sub(r.lastHeard) >= silenceThreshold
	r.lastHeard = now
	return reachable
}

// broadcast wakes all goroutines that are waiting for the peer to become reachable.
func (r *reachableSignal) broadcast() {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.next)
	r.next = make(chan struct{})
}

// whenReachableAgain returns a channel that is closed the next time that the peer becomes reachable after a silence.
func (r *reachableSignal) whenReachableAgain() <-chan struct{} {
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
