package peers

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Limits of a peer's queue and buffers.
const (
	maxQueued      = 16384 // several seconds of writes, which may wait behind the parts of a state transfer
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

	onIdle func(*peer)   // called after the idle timeout; may be nil
	copied *atomic.Int64 // see Transport.CopiedBytes

	maxBatchBytes int // see Transport.MaxBatchBytes

	// Guarded by Transport.mu.
	contacted bool           // a message from the peer has arrived
	release   release.Number // the peer's release, as of its last message
	lastOffer *reversedConn  // the last connection that the peer has offered; nil if none

	silentDeliveries atomic.Int32 // deliveries since the last message from the peer, failure or offer
	connected        atomic.Bool  // messages were written to a connection since the last failure
	reached          atomic.Bool  // the peer has confirmed a delivery since the last failure
	heard            atomic.Bool  // the state machine has handled a message from the peer

	mu              sync.Mutex
	queue           []queuedMessage
	bytes           int  // estimated size of the queue
	batchBytes      int  // the part of bytes in replication batches
	urgent          int  // queued messages that cannot wait
	reads           int  // urgent messages that are reads
	readInFlight    bool // a read was sent since the peer's last message
	sending         bool
	wakeScheduled   bool   // the sender is about to be started or woken
	waitingForBatch bool   // the sender is waiting in waitToFillBatch
	waitingIdle     bool   // the sender is waiting in waitWhileIdle
	nonMember       bool   // not a cluster member, so the idle timeout is short
	dropped         uint64 // total messages dropped
	droppedLogged   uint64 // dropped messages already logged
	sent            uint64 // messages delivered
	bodies          uint64 // bodies delivered
	rejectReason    string // why the peer or this node rejected the last attempt to connect or send
	idleTimer       *time.Timer

	wakeup chan struct{} // wakes a waiting sender; capacity 1
	timer  *time.Timer   // ends the wait in waitWhileIdle

	// The sender goroutine owns the following fields, and holds linkMu except while it waits in waitWhileIdle.
	// While there is no sender, mu guards them.
	linkMu            sync.Mutex
	link              *peerLink
	rejectLoggedAt    time.Time       // last logged rejection; zero after a delivery
	failingSince      time.Time       // first of the current failures; zero after a delivery
	unreachableLogged bool            // the peer was logged as unreachable
	lossLoggedAt      time.Time       // when losses were last logged
	takenAt           time.Time       // when the queue was last taken
	batch             []queuedMessage // messages taken from the queue
	merger            batchMerger
	body              []byte
}

type queuedMessage struct {
	message *wire.Message
	size    int
}

// batchSize returns the size of a replication batch, and 0 for other messages.
func (q queuedMessage) batchSize() int {
	if _, ok := q.message.Body.(*wire.Batch); ok {
		return q.size
	}
	return 0
}

func newPeer(address string, link *peerLink) *peer {
	return &peer{address: address, link: link, wakeup: make(chan struct{}, 1), timer: time.NewTimer(idleWaitTime)}
}

// enqueue queues a message and drops the oldest ones if the queue exceeds its limits. Recent messages are worth more
// than old ones, and the state machine recovers from every loss. It reports whether the caller must call
// wakeSenderOrMarkRunning.
func (p *peer) enqueue(message *wire.Message) (mustWake bool) {
	q := queuedMessage{message, estimateSize(message)}
	p.mu.Lock()
	defer p.mu.Unlock()
	batchesExceedLimit := p.maxBatchBytes > 0 && p.batchBytes > p.maxBatchBytes
	if batchesExceedLimit && q.batchSize() > 0 {
		p.dropOldBatches()
	}
	p.queue = append(p.queue, q)
	p.batchBytes += q.batchSize()
	p.bytes += q.size
	p.countCopies(1, q)
	if !canDelaySending(message) {
		p.urgent++
	}
	if isForwardedRead(message) {
		p.reads++
	}
	p.interruptBatchWait()
	drop := 0
	for len(p.queue)-drop > 1 && (len(p.queue)-drop > maxQueued || p.bytes > maxQueuedBytes) {
		p.bytes -= p.queue[drop].size
		p.batchBytes -= p.queue[drop].batchSize()
		drop++
	}
	if drop > 0 {
		p.dropped += uint64(drop)
		p.countCopies(-1, p.queue[:drop]...)
		clear(p.queue[:drop])
		p.queue = p.queue[drop:]
	}
	if p.waitingIdle && p.isHoldingReadsLocked() {
		if p.reads == 1 && isForwardedRead(message) {
			p.timer.Reset(readHoldTime)
		}
		return false
	}
	return p.scheduleSenderWakeup()
}

// dropOldBatches drops the oldest replication batches, until the rest takes half of their limit. The caller holds p.mu.
func (p *peer) dropOldBatches() {
	p.queue = slices.DeleteFunc(p.queue, func(q queuedMessage) bool {
		if q.batchSize() == 0 || p.batchBytes <= p.maxBatchBytes/2 {
			return false
		}
		p.bytes -= q.size
		p.batchBytes -= q.size
		p.dropped++
		p.countCopies(-1, q)
		return true
	})
}

// countCopies adds the copied bytes of messages to the transport's total, or subtracts them if sign is -1.
func (p *peer) countCopies(sign int, messages ...queuedMessage) {
	for _, q := range messages {
		if size := q.message.CopiedBytes(); size > 0 {
			p.copied.Add(int64(sign * size))
		}
	}
}

// scheduleSenderWakeup reports whether the sender goroutine must be started or woken. If so, it records that the caller
// will do that with wakeSenderOrMarkRunning. The caller holds p.mu.
func (p *peer) scheduleSenderWakeup() bool {
	mustWake := !p.wakeScheduled && (!p.sending || p.waitingIdle)
	p.wakeScheduled = p.wakeScheduled || mustWake
	return mustWake
}

// wakeSenderOrMarkRunning wakes the peer's sender goroutine if it is idle. If no sender goroutine exists, it marks one
// as running and returns true; the caller must then start it.
func (p *peer) wakeSenderOrMarkRunning() (mustStart bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	mustStart = !p.sending
	p.wakeScheduled, p.sending = false, true
	p.wakeSenderLocked()
	return mustStart
}

// wakeSender wakes the sender goroutine if it is waiting in waitWhileIdle.
func (p *peer) wakeSender() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wakeSenderLocked()
}

// wakeSenderLocked is wakeSender for callers that hold p.mu.
func (p *peer) wakeSenderLocked() {
	if p.waitingIdle {
		p.waitingIdle = false
		p.wakeup <- struct{}{}
	}
}

// stopSenderIfQueueEmpty reports whether the queue is empty. If so, it marks the sender as stopped, and the sender must
// return.
func (p *peer) stopSenderIfQueueEmpty() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) > 0 {
		return false
	}
	p.sending = false
	p.startIdleTimer()
	return true
}

// takeQueue moves all queued messages into p.batch, from which they are sent. It returns false if the queue is empty.
func (p *peer) takeQueue() (ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) == 0 {
		return false
	}
	p.takeQueueLocked()
	return true
}

// takeQueueLocked is takeQueue for callers that hold p.mu.
func (p *peer) takeQueueLocked() {
	p.takenAt = time.Now()
	p.batch, p.queue = p.queue, p.batch[:0]
	p.readInFlight = p.readInFlight || p.reads > 0
	p.batchBytes = 0
	p.bytes = 0
	p.urgent = 0
	p.reads = 0
}

// releaseBuffers lets the garbage collector free the messages in p.batch, and the encoding buffer if it has grown too
// large to reuse.
func (p *peer) releaseBuffers() {
	p.countCopies(-1, p.batch...)
	clear(p.batch) // keep the length, which waitToFillBatch uses to detect load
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
		p.idleTimer = time.AfterFunc(timeout, p.onIdleTimeout)
	} else {
		p.idleTimer.Reset(timeout)
	}
}

func (p *peer) onIdleTimeout() {
	if p.closeConnIfIdle() && p.onIdle != nil {
		p.onIdle(p)
	}
}

// setNonMember records whether the peer is outside the cluster, and adjusts its idle timer.
func (p *peer) setNonMember(nonMember bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.nonMember != nonMember {
		p.nonMember = nonMember
		if !p.sending && p.idleTimer != nil {
			p.startIdleTimer()
		}
	}
}

// closeConnIfIdle closes the connection unless a sender is active or scheduled, and reports whether the peer was idle.
func (p *peer) closeConnIfIdle() bool {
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

// releaseIfIdle releases the resources of an idle peer and reports whether it was idle.
func (p *peer) releaseIfIdle() bool {
	if !p.closeConnIfIdle() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.idleTimer != nil {
		p.idleTimer.Stop()
	}
	return true
}

// updateStats adds the link's delivery counts to the peer's statistics. unsent is the number of additional messages
// that were dropped without being written. It reports whether anything was delivered.
func (p *peer) updateStats(unsent int) (delivered bool) {
	arrived, lost := p.link.takeDeliveryCounts()
	if arrived == (trafficCount{}) && lost.messages+unsent == 0 { // the common case: responses are infrequent
		return false
	}
	if delivered = arrived.bodies > 0; delivered {
		p.setRejectReason("")
		p.rejectLoggedAt, p.failingSince, p.unreachableLogged = time.Time{}, time.Time{}, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sent += uint64(arrived.messages)
	p.bodies += uint64(arrived.bodies)
	p.dropped += uint64(lost.messages + unsent)
	return delivered
}

// wasEverReached reports whether any message has ever been delivered to the peer. If not, it marks the messages dropped
// so far as logged, so that they never cause a warning.
func (p *peer) wasEverReached() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bodies == 0 {
		p.droppedLogged = p.dropped
	}
	return p.bodies > 0
}

// takeDroppedCount returns how many messages were dropped since the last call.
func (p *peer) takeDroppedCount() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := p.dropped - p.droppedLogged
	p.droppedLogged = p.dropped
	return n
}

// PeerStats holds the statistics of the traffic to one peer.
type PeerStats struct {
	Address             string
	Queued, QueuedBytes int
	Sent, Bodies        uint64 // messages and bodies delivered
	Dropped             uint64
	NonMember           bool // the peer is not a cluster member
}

func (p *peer) stats() PeerStats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return PeerStats{
		Address: p.address, Queued: len(p.queue), QueuedBytes: p.bytes, Sent: p.sent, Bodies: p.bodies, Dropped: p.dropped,
		NonMember: p.nonMember,
	}
}
