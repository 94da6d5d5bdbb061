package peers

import (
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Bounds of what waits for one peer.
const (
	maxQueued      = 4096
	maxQueuedBytes = 64 << 20
	maxPooled      = 64 << 10 // of a buffer that is kept for the next body
)

// How long a sender pauses after its first failure in a row, and at most.
const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second
)

// peer is the way to one other node: a bounded queue, and a sender that exists while there is something to send, or
// was a moment ago.
type peer struct {
	address string

	onIdle func(*peer) // called when a stranger has rested; nil: nothing more happens

	// Under the mutex of the transport.
	contacted bool           // a message of it has come
	release   release.Number // that the last one has named

	mu            sync.Mutex
	queue         []queued
	bytes         int  // weight of the queue
	urgent        int  // messages queued that somebody waits for
	reads         int  // of these, the reads of keys
	readInFlight  bool // a read was sent since the peer was last heard
	sending       bool
	wakeScheduled bool   // its sender is about to be started or woken up
	gathering     bool   // the sender gathers
	lingering     bool   // the sender waits for whatever comes
	nonMember     bool   // no member: it rests for a short time only
	dropped       uint64 // ever
	droppedLogged uint64 // of these, what was logged
	sent          uint64 // messages delivered
	bodies        uint64 // in so many bodies
	rejectReason  string // why the peer and this node did not accept each other at the last try
	idleTimer     *time.Timer

	wakeup chan struct{} // ends the pause of the sender; capacity 1
	timer  *time.Timer   // ends its lingering

	// Used by the sender, which holds using unless it lingers; while there is no sender, under the mutex.
	linkMu            sync.Mutex
	link              *link
	rejectLoggedAt    time.Time // when a refusal was last logged; zero: something has arrived since
	failingSince      time.Time // since when nothing has arrived; zero: the last try was no failure
	unreachableLogged bool      // it was logged that the peer cannot be reached
	lossLoggedAt      time.Time // when losses were last logged
	takenAt           time.Time // when the queue was last taken
	batch             []queued  // what was taken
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

// push queues a message and drops the oldest ones that exceed the bounds: what the machine sent
// last is worth more than what it sent before, and it repairs every loss. call is true when start has to be called.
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

// scheduleWake tells whether start has to be called for what is queued. The caller holds the mutex.
func (p *peer) scheduleWake() bool {
	call := !p.wakeScheduled && (!p.sending || p.lingering)
	p.wakeScheduled = p.wakeScheduled || call
	return call
}

// start wakes the sender up if it lingers; it tells whether there is none, and it has to be started.
func (p *peer) start() (none bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	none = !p.sending
	p.wakeScheduled, p.sending = false, true
	p.endLinger()
	return none
}

// wake wakes the sender up if it lingers.
func (p *peer) wake() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endLinger()
}

// endLinger is wake for a caller that holds the mutex.
func (p *peer) endLinger() {
	if p.lingering {
		p.lingering = false
		p.wakeup <- struct{}{}
	}
}

// stopIfEmpty tells whether nothing is queued, and then the sender has to end.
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

// take moves everything queued into p.batch; ok is false when there is nothing.
func (p *peer) take() (ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) == 0 {
		return false
	}
	p.takeQueue()
	return true
}

// takeQueue is take for a caller that holds the mutex.
func (p *peer) takeQueue() {
	p.takenAt = time.Now()
	p.batch, p.queue = p.queue, p.batch[:0]
	p.readInFlight = p.readInFlight || p.reads > 0
	p.bytes, p.urgent, p.reads = 0, 0, 0
}

// releaseBuffers lets go of what was taken.
func (p *peer) releaseBuffers() {
	clear(p.batch) // its length tells how busy the sender is
	p.merger.releaseBuffers()
	if cap(p.body) > maxPooled {
		p.body = nil
	}
}

// startIdleTimer has the connection closed if nobody uses it for long. The caller holds the mutex.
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

// setNonMember says whether the peer is no member.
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

// closeIdle closes the connection unless something is under way.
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

// retire frees a peer that is idle; it tells whether it was.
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

// updateStats counts what the link knows of by now, and messages that it did not even get. It tells whether anything has arrived.
func (p *peer) updateStats(unsent int) (arrives bool) {
	arrived, lost := p.link.takeCounts()
	if arrived == (traffic{}) && lost.messages+unsent == 0 { // mostly: answers come once in a while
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

// reached tells whether anything was ever delivered; what was lost before does not count then.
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

// Figures are the counts of the way to one peer.
type Figures struct {
	Address             string
	Queued, QueuedBytes int
	Sent, Bodies        uint64 // messages that were delivered, in so many bodies
	Dropped             uint64
	Stranger            bool // the peer is no member
}

func (p *peer) stats() Figures {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Figures{
		Address: p.address, Queued: len(p.queue), QueuedBytes: p.bytes, Sent: p.sent, Bodies: p.bodies, Dropped: p.dropped,
		Stranger: p.nonMember,
	}
}
