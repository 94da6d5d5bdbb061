package peers

import (
	"bytes"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/httpnode/internal/socket"
)

// Waking a peer's sender goroutine costs more than writing a few messages: another thread starts, looks for work, and
// sleeps again. So while the sender is idle, the goroutine that has just received messages, synced the log or
// submitted an occasional request writes the next messages itself. It never blocks on the network: bytes that the
// kernel does not accept immediately are left for the sender.

// maxDirectBytes is the largest estimated size, in bytes, of the queued messages that a goroutine writes to a peer
// itself instead of waking the sender goroutine.
const maxDirectBytes = 64 << 10

// FlushDirectly sends the queued messages, like Flush. If few bytes are queued for a peer, it writes them from the
// calling goroutine, provided that this does not block.
func (t *Transport) FlushDirectly() {
	for p := t.claimPeerForDirectWrite(); p != nil; p = t.claimPeerForDirectWrite() {
		n := t.encodeBody(p, p.batch) // encodes the whole batch, which is far below maxBodyBytes
		whole := p.link.sendWithoutBlocking(p.body, n)
		p.releaseBuffers()
		p.linkMu.Unlock()
		if !whole {
			p.wakeSender()
		}
	}
	t.Flush()
}

// claimPeerForDirectWrite finds a peer whose sender goroutine is idle and whose queued messages the caller can write
// directly, and moves those messages to the peer's batch field. It returns that peer with linkMu locked, or nil if
// there is no such peer.
func (t *Transport) claimPeerForDirectWrite() *peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, p := range t.waiting {
		if !p.linkMu.TryLock() {
			continue
		}
		if p.tryTakeQueueForDirectWrite() {
			t.waiting = slices.Delete(t.waiting, i, i+1)
			return p
		}
		p.linkMu.Unlock()
	}
	return nil
}

// tryTakeQueueForDirectWrite moves the queued messages to p.batch if the sender goroutine is idle, and reports whether
// it did. It leaves the queue alone if it is large, or if the sender would wait to batch more messages.
func (p *peer) tryTakeQueueForDirectWrite() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.waitingIdle || len(p.queue) == 0 || p.urgent == 0 && len(p.batch) >= busyBatch || p.bytes > maxDirectBytes || !p.link.canWriteNow() {
		return false
	}
	p.wakeScheduled = false
	p.takeQueueLocked()
	return true
}

// canWriteNow reports whether a chunk of messages can be written without blocking: an HTTP request is open, and
// prepareToSend would have nothing to do.
func (l *peerLink) canWriteNow() bool {
	_, nonBlocking := l.conn.(socket.NonBlockingWriter)
	return nonBlocking && l.open && l.unsent == nil && l.deferredErr == nil && len(l.responses) == 0 && !isClosed(l.overdue) &&
		l.size < maxRequestBytes && time.Since(l.begun) < maxRequestAge
}

// sendWithoutBlocking is like sendBody, but writes only what the kernel accepts immediately. It reports whether the
// whole body was written. Any remainder is sent before the next write.
func (l *peerLink) sendWithoutBlocking(body []byte, messages int) (whole bool) {
	chunk := l.encodeChunk(body, messages)
	if n := l.conn.(socket.NonBlockingWriter).TryWrite(chunk); n < len(chunk) {
		l.unsent = bytes.Clone(chunk[n:])
	}
	return l.unsent == nil
}
