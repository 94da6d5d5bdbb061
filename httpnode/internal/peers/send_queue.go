package peers

import (
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Limits of a peer's queue and buffers.
const (
	maxQueued      = 4096
	maxQueuedBytes = 64 << 20
	maxPooled      = 64 << 10 // largest buffer that is reused for the next body
)

// The range of a sender's exponential backoff after failures.
const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second
)

// peer holds the outgoing state for one other node: a bounded queue, and a sender goroutine that runs while there are
// messages and for a short time afterwards.
type peer struct {
	address string

	onIdle func(*peer) // called after the idle timeout; may be nil

	// Guarded by Transport.mu.
	contacted bool           // a message from the peer has arrived
	release   release.Number // the peer's release, as of its last message

	mu            sync.Mutex
	queue         []queued
	bytes         int  // estimated size of the queue
	urgent        int  // queued messages that cannot wait
	reads         int  // urgent messages that are reads
	readInFlight  bool // a read was sent since the peer's last message
	sending       bool
	wakeScheduled bool   // the sender is about to be started or woken
	gathering     bool   // the sender is waiting in gather
	lingering     bool   // the sender is waiting in linger
	nonMember     bool   // not a cluster member, so the idle timeout is short
	dropped       uint64 // total messages dropped
	droppedLogged uint64 // dropped messages already logged
	sent          uint64 // messages delivered
	bodies        uint64 // bodies delivered
	rejectReason  string // why the last attempt was rejected, by either side
	idleTimer     *time.Timer

	wakeup chan struct{} // wakes a waiting sender; capacity 1
	timer  *time.Timer   // ends lingering

	// Owned by the sender, which holds linkMu except while it lingers. Guarded by mu while there is no sender.
	linkMu            sync.Mutex
	link              *link
	rejectLoggedAt    time.Time // last logged rejection; zero after a delivery
	failingSince      time.Time // first of the current failures; zero after a delivery
	unreachableLogged bool      // the peer was logged as unreachable
	lossLoggedAt      time.Time // when losses were last logged
	takenAt           time.Time // when the queue was last taken
	batch             []queued  // messages taken from the queue
	merger            batchMerger
	body              []byte
}

type queued struct {
	message *wire.Message
	size    int
}

func newPeer(address string, link *link) *peer {
	return &peer{address: address, link: link, wakeup: make(chan struct{}, 1), timer: time.NewTimer(lingerTime)}
}

// push queues a message and drops the oldest ones if the queue exceeds its limits. Recent messages are worth more
// than old ones, and the machine recovers from every loss. push reports whether the caller must call start.
func (p *peer) push(message *wire.Message) (call bool) {
	q := queued{message, estimateSize(message)}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue = append(p.queue, q)
	p.bytes += q.size
	if !canWait(message) {
		p.urgent++
	}
	if isRead(message) {
		p.reads++
	}
	p.interruptGather()
	drop := 0
	for len(p.queue)-drop > 1 && (len(p.queue)-drop > maxQueued || p.bytes > maxQueuedBytes) {
		p.bytes -= p.queue[drop].size
		drop++
	}
	if drop > 0 {
		p.dropped += uint64(drop)
		clear(p.queue[:drop])
		p.queue = p.queue[drop:]
	}
	if p.lingering && p.isHoldingReadsLocked() {
		if p.reads == 1 && isRead(message) {
			p.timer.Reset(readHoldTime)
		}
		return false
	}
	return p.scheduleWake()
}

// scheduleWake reports whether the caller must call start, and if so records that the call is pending. The caller
// holds p.mu.
func (p *peer) scheduleWake() bool {
	call := !p.wakeScheduled && (!p.sending || p.lingering)
	p.wakeScheduled = p.wakeScheduled || call
	return call
}

// start wakes a lingering sender. It returns true if there is no sender, in which case the caller must start one.
func (p *peer) start() (none bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	none = !p.sending
	p.wakeScheduled, p.sending = false, true
	p.endLinger()
	return none
}

// wake wakes the sender if it is lingering.
func (p *peer) wake() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endLinger()
}

// endLinger is wake for callers that hold p.mu.
func (p *peer) endLinger() {
	if p.lingering {
		p.lingering = false
		p.wakeup <- struct{}{}
	}
}

// stopIfEmpty reports whether the queue is empty. If so, it marks the sender as stopped, and the sender must return.
func (p *peer) stopIfEmpty() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) > 0 {
		return false
	}
	p.sending = false
	p.startIdleTimer()
	return true
}

// take moves the queue into p.batch. It returns false if the queue is empty.
func (p *peer) take() (ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) == 0 {
		return false
	}
	p.takeQueue()
	return true
}

// takeQueue is take for callers that hold p.mu.
func (p *peer) takeQueue() {
	p.takenAt = time.Now()
	p.batch, p.queue = p.queue, p.batch[:0]
	p.readInFlight = p.readInFlight || p.reads > 0
	p.bytes, p.urgent, p.reads = 0, 0, 0
}

// releaseBuffers drops the references to the taken messages, and any oversized body buffer.
func (p *peer) releaseBuffers() {
	clear(p.batch) // keep the length, which shows how busy the sender is
	p.merger.releaseBuffers()
	if cap(p.body) > maxPooled {
		p.body = nil
	}
}

// startIdleTimer schedules the connection to be closed if it stays unused. The caller holds p.mu.
func (p *peer) startIdleTimer() {
	timeout := idleTimeout
	if p.nonMember {
		timeout = forgetTimeout
	}
	if p.idleTimer == nil {
		p.idleTimer = time.AfterFunc(timeout, p.idleExpired)
	} else {
		p.idleTimer.Reset(timeout)
	}
}

func (p *peer) idleExpired() {
	if p.closeIdle() && p.onIdle != nil {
		p.onIdle(p)
	}
}

// setNonMember records whether the peer is outside the cluster, and adjusts its idle timer.
func (p *peer) setNonMember(stranger bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.nonMember != stranger {
		p.nonMember = stranger
		if !p.sending && p.idleTimer != nil {
			p.startIdleTimer()
		}
	}
}

// closeIdle closes the connection unless a sender is active or scheduled, and reports whether the peer was idle.
func (p *peer) closeIdle() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sending || p.wakeScheduled {
		return false
	}
	if p.link != nil {
		p.link.close()
	}
	return true
}

// retire releases the resources of an idle peer and reports whether it was idle.
func (p *peer) retire() bool {
	if !p.closeIdle() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.idleTimer != nil {
		p.idleTimer.Stop()
	}
	return true
}

// updateStats adds the link's counts to the peer's stats, plus unsent messages that never reached the link. It
// reports whether anything was delivered.
func (p *peer) updateStats(unsent int) (arrives bool) {
	arrived, lost := p.link.takeCounts()
	if arrived == (traffic{}) && lost.messages+unsent == 0 { // the common case: responses are infrequent
		return false
	}
	if arrives = arrived.bodies > 0; arrives {
		p.setRejectReason("")
		p.rejectLoggedAt, p.failingSince, p.unreachableLogged = time.Time{}, time.Time{}, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sent += uint64(arrived.messages)
	p.bodies += uint64(arrived.bodies)
	p.dropped += uint64(lost.messages + unsent)
	return arrives
}

// reached reports whether anything was ever delivered. Until then, it marks all losses as already logged.
func (p *peer) reached() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bodies == 0 {
		p.droppedLogged = p.dropped
	}
	return p.bodies > 0
}

// takeDropped returns how many messages were dropped since the last call.
func (p *peer) takeDropped() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := p.dropped - p.droppedLogged
	p.droppedLogged = p.dropped
	return n
}

// Figures holds the statistics of the traffic to one peer.
type Figures struct {
	Address             string
	Queued, QueuedBytes int
	Sent, Bodies        uint64 // messages and bodies delivered
	Dropped             uint64
	Stranger            bool // the peer is not a cluster member
}

func (p *peer) stats() Figures {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Figures{
		Address: p.address, Queued: len(p.queue), QueuedBytes: p.bytes, Sent: p.sent, Bodies: p.bodies, Dropped: p.dropped,
		Stranger: p.nonMember,
	}
}
