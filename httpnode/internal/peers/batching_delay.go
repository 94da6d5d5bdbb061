package peers

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// Sending a body costs both sides as much as many writes inside it. So a busy sender waits for more messages before
// it sends the next body. Replicas therefore lag by up to gatherInterval while a node is busy, and only by the
// network latency otherwise.
const (
	gatherInterval = 3 * time.Millisecond // between two bodies of a busy sender
	busyBatch      = 16                   // messages in a body that mark its sender as busy
)

// canWait reports whether the message may be delayed. Replication batches may: a write is acknowledged before
// siblings receive it.
func canWait(message *wire.Message) bool {
	_, ok := message.Body.(*wire.Batch)
	return ok
}

// gather delays the next body if the last one held many messages. It returns after gatherInterval, when the queue
// becomes urgent or full, or when the transport closes.
func (p *peer) gather(closing <-chan struct{}) {
	pause := gatherInterval - time.Since(p.takenAt)
	if len(p.batch) < busyBatch || pause <= 0 || !p.startGather() {
		return
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-p.wakeup:
	case <-closing:
	}
	p.endWait()
}

// lingerTime is how long an idle request stays open for more messages.
const lingerTime = 100 * time.Millisecond

// linger waits for something to send or for a response, and reports whether the sender has more to do. It also stops
// waiting when the timer expires or the transport closes. It unlocks linkMu while it waits, so that other goroutines
// can write directly.
func (p *peer) linger(closing <-chan struct{}) (more bool) {
	if !p.startLinger() {
		return true
	}
	defer p.timer.Stop()
	taken, answers := p.takenAt, p.link.responses
	var answer error
	answered := false
	p.linkMu.Unlock()
	select {
	case <-p.timer.C:
		more = p.releaseReads()
	case <-p.wakeup:
		more = true
	case answer = <-answers:
		answered = true
	case <-closing:
	}
	p.linkMu.Lock()
	p.endWait()
	if answered {
		p.link.recordResponse(answer)
	}
	return more || answered || !p.takenAt.Equal(taken) || p.link.unsent != nil
}

// startLinger marks the sender as lingering and starts the timer. It returns false instead if messages must be sent
// now.
func (p *peer) startLinger() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	wait := lingerTime
	if p.isHoldingReadsLocked() {
		wait = readHoldTime
	} else if len(p.queue) > 0 {
		return false
	}
	p.lingering = true
	p.timer.Reset(wait)
	return true
}

// readHoldTime bounds how long reads are held back. While a forwarded read is in flight, further reads for that peer
// are queued, and sent together when its next message arrives or after readHoldTime. So bodies grow with the load,
// and a single read is sent immediately.
const readHoldTime = time.Millisecond

// isRead reports whether a message is a forwarded read, which the key's owner responds to promptly.
func isRead(message *wire.Message) bool {
	f, ok := message.Body.(*wire.Forward)
	return ok && f.Op == wire.OpGet
}

// isHoldingReadsLocked reports whether the queue is held back until the peer sends a message. The caller holds p.mu.
func (p *peer) isHoldingReadsLocked() bool {
	return p.readInFlight && p.reads > 0 && p.reads == p.urgent
}

// isHoldingReads is isHoldingReadsLocked for callers that do not hold p.mu.
func (p *peer) isHoldingReads() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isHoldingReadsLocked()
}

// releaseReads stops holding reads back and reports whether anything is queued.
func (p *peer) releaseReads() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readInFlight = false
	return len(p.queue) > 0
}

// heard stops holding reads back because the peer has sent a message. It reports whether the caller must call start.
func (p *peer) heard() (call bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	held := p.isHoldingReadsLocked()
	p.readInFlight = false
	return held && p.scheduleWake()
}

// startGather marks the sender as gathering if messages are queued and all of them can wait, and reports whether it
// did.
func (p *peer) startGather() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gathering = len(p.queue) > 0 && !p.mustSendNow()
	return p.gathering
}

func (p *peer) endWait() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gathering, p.lingering = false, false
	select {
	case <-p.wakeup: // discard a late wake-up
	default:
	}
}

// mustSendNow reports whether the queue is urgent or full. The caller holds p.mu.
func (p *peer) mustSendNow() bool { return p.urgent > 0 || p.bytes > batchBytes }

// interruptGather wakes a gathering sender if the queue must be sent now. The caller holds p.mu.
func (p *peer) interruptGather() {
	if p.gathering && p.mustSendNow() {
		p.gathering = false
		p.wakeup <- struct{}{}
	}
}
