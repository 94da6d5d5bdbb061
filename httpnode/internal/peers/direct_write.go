package peers

import (
	"bytes"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/httpnode/internal/socket"
)

// Waking a sender goroutine costs more than writing a small body: another thread starts, looks for work, and sleeps
// again. So while the sender lingers, the goroutine that received messages or synced the log writes the next messages
// itself. It never blocks on the network: bytes that the kernel does not accept immediately are left for the sender.

// maxDirectBytes is the largest estimated size of a queue that is written directly.
const maxDirectBytes = 64 << 10

// FlushDirectly is like Flush, but writes small queues from the calling goroutine if it can do so without blocking.
func (t *Transport) FlushDirectly() {
	for p := t.claimIdleLink(); p != nil; p = t.claimIdleLink() {
		n := t.encode(p, p.batch) // encodes the whole batch, which is far below batchBytes
		whole := p.link.offer(p.body, n)
		p.releaseBuffers()
		p.linkMu.Unlock()
		if !whole {
			p.wake()
		}
	}
	t.Flush()
}

// claimIdleLink takes the queue of a peer that can be written to directly, and returns the peer with linkMu locked.
// It returns nil if there is no such peer.
func (t *Transport) claimIdleLink() *peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, p := range t.waiting {
		if !p.linkMu.TryLock() {
			continue
		}
		if p.takeDirectly() {
			t.waiting = slices.Delete(t.waiting, i, i+1)
			return p
		}
		p.linkMu.Unlock()
	}
	return nil
}

// takeDirectly takes the queue on behalf of a lingering sender and reports whether it did. It leaves the queue alone
// if it is large, or if the sender would gather more messages first.
func (p *peer) takeDirectly() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.lingering || len(p.queue) == 0 || p.urgent == 0 && len(p.batch) >= busyBatch || p.bytes > maxDirectBytes || !p.link.canOffer() {
		return false
	}
	p.wakeScheduled = false
	p.takeQueue()
	return true
}

// canOffer reports whether a body can be written immediately, that is, ready would have nothing to do.
func (l *link) canOffer() bool {
	_, offerer := l.conn.(socket.Offerer)
	return offerer && l.open && l.unsent == nil && l.deferredErr == nil && len(l.responses) == 0 && !isClosed(l.overdue) &&
		l.size < maxRequestBytes && time.Since(l.begun) < maxRequestAge
}

// offer is a non-blocking transmit. It reports whether the whole body was written; any remainder is sent before the
// next write.
func (l *link) offer(body []byte, messages int) (whole bool) {
	chunk := l.chunk(body, messages)
	if n := l.conn.(socket.Offerer).Offer(chunk); n < len(chunk) {
		l.unsent = bytes.Clone(chunk[n:])
	}
	return l.unsent == nil
}
