package peers

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// Sending one body (an HTTP chunk of messages) has a fixed cost on both nodes that equals the cost of many replicated
// writes. So a busy sender waits for more messages before it sends the next body. Replicas therefore lag by up to
// gatherInterval while a node is busy, and only by the network latency otherwise.
const (
	gatherInterval = 3 * time.Millisecond // time between two sends of a busy sender
	busyBatch      = 16                   // a sender is busy if its last send had this many messages
)

// canDelay reports whether sending the message may be delayed. Only replication batches may, because a write is
// acknowledged to the client before other replicas receive it.
func canDelay(message *wire.Message) bool {
	_, ok := message.Body.(*wire.Batch)
	return ok
}

// gatherMessages waits for more messages to be queued if the last send had many, so that they share one body. It
// returns after gatherInterval, when an urgent message is queued or the queue is full, or when the transport closes.
func (p *peer) gatherMessages(closing <-chan struct{}) {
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
	p.clearSenderWaiting()
}

// lingerTime is how long an idle request stays open for more messages.
const lingerTime = 100 * time.Millisecond

// lingerForMessages keeps the current request open, and waits for a message to send or for a response. It also stops
// waiting when the timer expires or the transport closes. It reports whether the sender has more to do. While it waits,
// it unlocks linkMu so that other goroutines can write to the connection directly.
func (p *peer) lingerForMessages(closing <-chan struct{}) (more bool) {
	if !p.startLinger() {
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

// startLinger records that the sender is idle and waiting for messages, and starts the timer for that wait. It returns
// false instead if queued messages must be sent now.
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

// readHoldTime is the longest time for which forwarded reads are held back. While one forwarded read is in flight,
// further reads for that peer are queued. They are sent together when the peer's next message arrives, or after
// readHoldTime. So reads are batched under load, but a single read is sent immediately.
const readHoldTime = time.Millisecond

// isForwardedRead reports whether a message is a forwarded read, which the key's owner responds to promptly.
func isForwardedRead(message *wire.Message) bool {
	f, ok := message.Body.(*wire.Forward)
	return ok && f.Op == wire.OpGet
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

// stopHoldingReads stops holding reads back and reports whether anything is queued.
func (p *peer) stopHoldingReads() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readInFlight = false
	return len(p.queue) > 0
}

// onMessageReceived stops holding back reads, because the peer has sent a message. It reports whether the caller must
// call wakeOrClaimSender.
func (p *peer) onMessageReceived() (mustWake bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	held := p.isHoldingReadsLocked()
	p.readInFlight = false
	return held && p.scheduleWake()
}

// startGather records that the sender is waiting to batch more messages, and returns true. It returns false instead if
// the queue is empty or must be sent now.
func (p *peer) startGather() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gathering = len(p.queue) > 0 && !p.mustSendNow()
	return p.gathering
}

func (p *peer) clearSenderWaiting() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gathering, p.lingering = false, false
	select {
	case <-p.wakeup: // discard a late wake-up
	default:
	}
}

// mustSendNow reports whether the queue holds a message that cannot be delayed, or enough bytes for a full body. The
// caller holds p.mu.
func (p *peer) mustSendNow() bool { return p.urgent > 0 || p.bytes > maxBodyBytes }

// interruptGather wakes a sender that waits in gatherMessages, if the queue must be sent now. The caller holds p.mu.
func (p *peer) interruptGather() {
	if p.gathering && p.mustSendNow() {
		p.gathering = false
		p.wakeup <- struct{}{}
	}
}
