package peers

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// A body costs both sides as much as many writes in it. So a sender that finds many lets more
// come before it sends the next one: replicas lag by up to gatherTime while a node is busy, and by
// nothing more than the network otherwise.
const (
	gatherTime = 3 * time.Millisecond // from one body to the next
	busyBatch  = 16                   // messages in a body from which on its sender is busy
)

// canWait tells whether nobody waits for the message: a write was answered before its siblings hear of it.
func canWait(message *wire.Message) bool {
	_, ok := message.Body.(*wire.Batch)
	return ok
}

// gather waits, if the last body was large, until another one is worth its cost, somebody waits for what is
// queued, or the transport ends.
func (p *peer) gather(closing <-chan struct{}) {
	pause := gatherTime - time.Since(p.taken)
	if len(p.batch) < busyBatch || pause <= 0 || !p.startPause() {
		return
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-p.hurry:
	case <-closing:
	}
	p.endPause()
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
	taken, answers := p.taken, p.link.answers
	var answer error
	answered := false
	p.using.Unlock()
	select {
	case <-p.timer.C:
		more = p.letGo()
	case <-p.hurry:
		more = true
	case answer = <-answers:
		answered = true
	case <-closing:
	}
	p.using.Lock()
	p.endPause()
	if answered {
		p.link.hear(answer)
	}
	return more || answered || !p.taken.Equal(taken) || p.link.unsent != nil
}

// startLinger tells whether nothing has to be sent now.
func (p *peer) startLinger() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	wait := lingerTime
	if p.holdsReads() {
		wait = holdTime
	} else if len(p.queue) > 0 {
		return false
	}
	p.lingering = true
	p.timer.Reset(wait)
	return true
}

// A peer that has a read to answer gets the next ones together, as soon as it is heard again, or after
// holdTime. So bodies grow with the load, and a lone read goes at once.
const holdTime = time.Millisecond

// isRead tells whether a message asks for a key. Its owner says something to that at once.
func isRead(message *wire.Message) bool {
	f, ok := message.Body.(*wire.Forward)
	return ok && f.Op == wire.OpGet
}

// holdsReads tells whether the queue waits for the peer to be heard. The caller holds the mutex.
func (p *peer) holdsReads() bool { return p.asked && p.reads > 0 && p.reads == p.urgent }

// holds is holdsReads for others.
func (p *peer) holds() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.holdsReads()
}

// letGo ends the wait for the peer, and tells whether anything is queued.
func (p *peer) letGo() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.asked = false
	return len(p.queue) > 0
}

// heard ends the wait for the peer. call is true when start has to be called.
func (p *peer) heard() (call bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	held := p.holdsReads()
	p.asked = false
	return held && p.call()
}

// startPause tells whether everything that is queued can wait.
func (p *peer) startPause() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pausing = len(p.queue) > 0 && !p.pressing()
	return p.pausing
}

func (p *peer) endPause() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pausing, p.lingering = false, false
	select {
	case <-p.hurry: // it came too late
	default:
	}
}

// pressing tells whether the queue must not wait. The caller holds the mutex.
func (p *peer) pressing() bool { return p.urgent > 0 || p.bytes > batchBytes }

// hasten ends the pause of the sender if the queue must not wait. The caller holds the mutex.
func (p *peer) hasten() {
	if p.pausing && p.pressing() {
		p.pausing = false
		p.hurry <- struct{}{}
	}
}
