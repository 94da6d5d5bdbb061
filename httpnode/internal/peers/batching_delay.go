package peers

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// Sending one body (an HTTP chunk of messages) has a fixed cost on both nodes that equals the cost of many replicated
// writes. So a busy sender waits for more messages before it sends the next body. Replicas therefore lag by up to
// batchWaitInterval while a node is busy, and only by the network latency otherwise.
const (
	batchWaitInterval = 3 * time.Millisecond // time between two sends of a busy sender
	busyBatch         = 16                   // a sender is busy if its last send had this many messages
)

// canDelaySending reports whether sending the message may be delayed. Only replication batches may, because a write is
// acknowledged to the client before other replicas receive it.
func canDelaySending(message *wire.Message) bool {
	_, ok := message.Body.(*wire.Batch)
	return ok
}

// waitToFillBatch delays the next send of a busy sender, so that more messages are sent in one HTTP chunk. It does
// nothing if the previous send had few messages. It returns after batchWaitInterval, when an urgent message is queued
// or the queue is full, or when the transport closes.
func (p *peer) waitToFillBatch(closing <-chan struct{}) {
	pause := batchWaitInterval - time.Since(p.takenAt)
	if len(p.batch) < busyBatch || pause <= 0 || !p.beginBatchWait() {
		return
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-p.wakeup:
	case <-closing:
	}
	p.clearSenderWaiting()
}

// idleWaitTime is how long an HTTP request to a peer stays open when there are no more messages to send.
const idleWaitTime = 100 * time.Millisecond

// promptResponseTime is the time from the start of a request within which a working link delivers the response. Until
// then the sender watches for new messages while it waits, or they would be delayed by up to a round trip.
const promptResponseTime = maxRequestAge + time.Second

// waitWhileIdle blocks the sender goroutine while it has nothing to send, and leaves its HTTP requests as they are. It
// returns when a message is queued, a response arrives, the idle timer expires or the transport closes, and reports
// whether the sender has more to do. While it waits, it unlocks linkMu so that other goroutines can write to the
// connection directly.
func (p *peer) waitWhileIdle(closing <-chan struct{}) (more bool) {
	if !p.beginIdleWait() {
		return true
	}
	defer p.timer.Stop()
	taken, results := p.takenAt, p.link.responses
	var result error
	answered := false
	p.linkMu.Unlock()
	select {
	case <-p.timer.C:
		more = p.stopHoldingReads()
	case <-p.wakeup:
		more = true
	case result = <-results:
		answered = true
	case <-closing:
	}
	p.linkMu.Lock()
	p.clearSenderWaiting()
	if answered {
		p.link.recordResponse(result)
	}
	return more || answered || !p.takenAt.Equal(taken) || p.link.unsent != nil
}

// beginIdleWait records that the sender is idle and waiting for messages, and starts the timer for that wait. It
// returns false instead if queued messages must be sent now.
func (p *peer) beginIdleWait() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	wait := idleWaitTime
	if p.isHoldingReadsLocked() {
		wait = readHoldTime
	} else if len(p.queue) > 0 {
		return false
	}
	p.waitingIdle = true
	p.timer.Reset(wait)
	return true
}

// readHoldTime is the longest time for which a client read that is forwarded to a peer is delayed for batching. While
// one forwarded read is in flight, further reads for that peer are queued. They are sent together when the peer's next
// message arrives, or after readHoldTime. So reads are batched under load, but a single read is sent immediately.
const readHoldTime = time.Millisecond

// isForwardedRead reports whether message forwards a client's GET to the node that owns the key. That node responds
// promptly. A relayed read does not count, because its response may return through another peer.
func isForwardedRead(message *wire.Message) bool {
	f, ok := message.Body.(*wire.Forward)
	return ok && f.Op == wire.OpGet && message.Route == nil
}

// isHoldingReadsLocked reports whether the queued reads are being held back until the peer responds to an earlier read;
// see readHoldTime. The caller holds p.mu.
func (p *peer) isHoldingReadsLocked() bool {
	return p.readInFlight && p.reads > 0 && p.reads == p.urgent
}

// isHoldingReads is isHoldingReadsLocked for callers that do not hold p.mu.
func (p *peer) isHoldingReads() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isHoldingReadsLocked()
}

// stopHoldingReads ends the batching delay of forwarded reads (see readHoldTime), and reports whether any message is
// queued.
func (p *peer) stopHoldingReads() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readInFlight = false
	return len(p.queue) > 0
}

// onMessageReceived is called when a message from the peer arrives, which ends the batching delay of forwarded reads
// (see readHoldTime). It reports whether the caller must call wakeSenderOrMarkRunning to get them sent.
func (p *peer) onMessageReceived() (mustWake bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	held := p.isHoldingReadsLocked()
	p.readInFlight = false
	return held && p.scheduleSenderWakeup()
}

// beginBatchWait records that the sender is waiting to batch more messages, and returns true. It returns false instead
// if the queue is empty or must be sent now.
func (p *peer) beginBatchWait() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waitingForBatch = len(p.queue) > 0 && !p.mustSendNow()
	return p.waitingForBatch
}

func (p *peer) clearSenderWaiting() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waitingForBatch, p.waitingIdle = false, false
	select {
	case <-p.wakeup: // discard a late wake-up
	default:
	}
}

// mustSendNow reports whether the queue holds a message that cannot be delayed, or enough bytes to fill an HTTP chunk.
// The caller holds p.mu.
func (p *peer) mustSendNow() bool { return p.urgent > 0 || p.bytes > maxBodyBytes }

// interruptBatchWait wakes a sender that waits in waitToFillBatch, if the queue must be sent now. The caller holds
// p.mu.
func (p *peer) interruptBatchWait() {
	if p.waitingForBatch && p.mustSendNow() {
		p.waitingForBatch = false
		p.wakeup <- struct{}{}
	}
}
