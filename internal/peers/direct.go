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

// maxDirect is the greatest weight of a queue that is written so.
const maxDirect = 64 << 10

// FlushDirectly is Flush for a caller that has time to write.
func (t *Transport) FlushDirectly() {
	for p := t.borrow(); p != nil; p = t.borrow() {
		n := t.encode(p, p.batch) // all of them: they are far less than a body may be
		whole := p.link.offer(p.body, n)
		p.tidy()
		p.using.Unlock()
		if !whole {
			p.wake()
		}
	}
	t.Flush()
}

// borrow returns a peer whose queue it has taken, and whose link the caller uses; nil: there is none.
func (t *Transport) borrow() *peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, p := range t.waiting {
		if !p.using.TryLock() {
			continue
		}
		if p.takeDirectly() {
			t.waiting = slices.Delete(t.waiting, i, i+1)
			return p
		}
		p.using.Unlock()
	}
	return nil
}

// takeDirectly is take in place of a sender that lingers, if the queue is small and would not gather.
func (p *peer) takeDirectly() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.lingering || len(p.queue) == 0 || p.urgent == 0 && len(p.batch) >= busyBatch || p.bytes > maxDirect || !p.link.takesOffer() {
		return false
	}
	p.called = false
	p.takeQueue()
	return true
}

// takesOffer tells whether a body can follow at once: ready would have nothing to do.
func (l *link) takesOffer() bool {
	_, offerer := l.conn.(socket.Offerer)
	return offerer && l.open && l.unsent == nil && l.trouble == nil && len(l.answers) == 0 && !isClosed(l.owing) &&
		l.size < requestBytes && time.Since(l.begun) < requestTime
}

// offer is transmit without waiting. It tells whether all has left; the rest goes before the next write.
func (l *link) offer(body []byte, messages int) (whole bool) {
	chunk := l.chunk(body, messages)
	if n := l.conn.(socket.Offerer).Offer(chunk); n < len(chunk) {
		l.unsent = bytes.Clone(chunk[n:])
	}
	return l.unsent == nil
}
