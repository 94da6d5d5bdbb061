package peers

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// A body costs both sides as much as many writes in it. So a sender that finds many lets more
// come before it sends the next one: replicas lag by up to gatherInterval while a node is busy, and by
// nothing more than the network otherwise.
const (
	gatherInterval = 3 * time.Millisecond // from one body to the next
	busyBatch      = 16                   // messages in a body from which on its sender is busy
)

// canWait tells whether nobody waits for the message: a write was answered before its siblings hear of it.
func canWait(message *wire.Message) bool {
	_, ok := message.Body.(*wire.Batch)
	return ok
}

// gather waits, if the last body was large, until another one is worth its cost, somebody waits for what is
// queued, or the transport ends.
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

// lingerTime is how long a request stays open for more.
const lingerTime = 100 * time.Millisecond

// linger waits until something is to be sent, or the other side says something, and tells whether that is so, or the time for
// it or the transport is over. Others may use the link meanwhile.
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

// startLinger tells whether nothing has to be sent now.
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

// A peer that has a read to answer gets the next ones together, as soon as it is heard again, or after
// readHoldTime. So bodies grow with the load, and a lone read goes at once.
const readHoldTime = time.Millisecond

// isRead tells whether a message asks for a key. Its owner says something to that at once.
func isRead(message *wire.Message) bool {
	f, ok := message.Body.(*wire.Forward)
	return ok && f.Op == wire.OpGet
}

// isHoldingReadsLocked tells whether the queue waits for the peer to be heard. The caller holds the mutex.
func (p *peer) isHoldingReadsLocked() bool {
	return p.readInFlight && p.reads > 0 && p.reads == p.urgent
}

// isHoldingReads is isHoldingReadsLocked for others.
func (p *peer) isHoldingReads() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isHoldingReadsLocked()
}

// releaseReads ends the wait for the peer, and tells whether anything is queued.
func (p *peer) releaseReads() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readInFlight = false
	return len(p.queue) > 0
}

// heard ends the wait for the peer. call is true when start has to be called.
func (p *peer) heard() (call bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	held := p.isHoldingReadsLocked()
	p.readInFlight = false
	return held && p.scheduleWake()
}

// startGather tells whether everything that is queued can wait.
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
	case <-p.wakeup: // it came too late
	default:
	}
}

// mustSendNow tells whether the queue must not wait. The caller holds the mutex.
func (p *peer) mustSendNow() bool { return p.urgent > 0 || p.bytes > batchBytes }

// interruptGather ends the pause of the sender if the queue must not wait. The caller holds the mutex.
func (p *peer) interruptGather() {
	if p.gathering && p.mustSendNow() {
		p.gathering = false
		p.wakeup <- struct{}{}
	}
}
