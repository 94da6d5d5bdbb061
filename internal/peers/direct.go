package peers

import (
	"bytes"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/internal/socket"
)

// To wake a sender costs more than a small body: another thread starts, looks for work, and sleeps
// again. So the goroutine that has received messages, or has synced the log, writes the next ones itself
// while the sender lingers. It never waits for the network: what the system does not take at once is
// left to the sender.

// maxDirectBytes is the greatest weight of a queue that is written so.
const maxDirectBytes = 64 << 10

// FlushDirectly is Flush for a caller that has time to write.
func (t *Transport) FlushDirectly() {
	for p := t.claimIdleLink(); p != nil; p = t.claimIdleLink() {
		n := t.encode(p, p.batch) // all of them: they are far less than a body may be
		whole := p.link.offer(p.body, n)
		p.releaseBuffers()
		p.linkMu.Unlock()
		if !whole {
			p.wake()
		}
	}
	t.Flush()
}

// claimIdleLink returns a peer whose queue it has taken, and whose link the caller uses; nil: there is none.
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

// takeDirectly is take in place of a sender that lingers, if the queue is small and would not gather.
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

// canOffer tells whether a body can follow at once: ready would have nothing to do.
func (l *link) canOffer() bool {
	_, offerer := l.conn.(socket.Offerer)
	return offerer && l.open && l.unsent == nil && l.deferredErr == nil && len(l.responses) == 0 && !isClosed(l.overdue) &&
		l.size < maxRequestBytes && time.Since(l.begun) < maxRequestAge
}

// offer is transmit without waiting. It tells whether all has left; the rest goes before the next write.
func (l *link) offer(body []byte, messages int) (whole bool) {
	chunk := l.chunk(body, messages)
	if n := l.conn.(socket.Offerer).Offer(chunk); n < len(chunk) {
		l.unsent = bytes.Clone(chunk[n:])
	}
	return l.unsent == nil
}
