package peers

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/base/errno"
)

// The path and headers of requests between peers.
const (
	Path       = "/sequitur/peer"
	FromHeader = "Sequitur-Node" // address of the sending node; see Transport.RecordMessageFrom

	// ReleaseHeader is the HTTP header that carries a node's software version in its requests and responses. Nodes send
	// it since release 0.4.0.
	ReleaseHeader = "Sequitur-Release"
)

const (
	dialTimeout     = time.Second
	deliverTimeout  = 3 * time.Second  // time limit for any Dialer, for a write, and for each wait for a response
	warningInterval = time.Minute      // minimum time between loss warnings for one peer
	localErrorGrace = 10 * time.Second // log local dial errors only after this; DNS names often appear late
	idleTimeout     = 90 * time.Second // an idle connection is closed after this time
	forgetTimeout   = 5 * time.Second  // an idle peer that is not a member is removed after this time
	maxPeers        = 1024             // addresses remembered; idle ones are evicted at this limit
)

// Transport delivers messages to peers, over one persistent HTTP connection each. Delivery is best effort: messages
// that fail are dropped, and the machine recovers.
type Transport struct {
	// OnClone is called once if the peer at an address rejects this process as a clone. The node must then stop. It may
	// be set before the first message.
	OnClone func(address string)

	// MaxBatchBytes limits the replication batches in each peer's queue, unless it is 0. They may hold values that the store
	// has ejected. It must be set before the first message is queued.
	MaxBatchBytes int

	self    string
	logger  *slog.Logger
	guard   *auth.Guard     // authenticates peers; nil if they need no credentials
	network Dialer          // nil means the system's network
	ctx     context.Context // canceling it aborts all deliveries
	cancel  context.CancelFunc

	minRelease   atomic.Uint32 // see SetMinRelease
	lossExpected atomic.Bool   // see ExpectLosses
	copied       atomic.Int64  // see CopiedBytes

	reversal atomic.Pointer[Reversal] // see EnableReversal

	process atomic.Pointer[processID] // see SetIncarnation
	isClone atomic.Bool               // OnClone has been called

	mu      sync.Mutex
	peers   map[string]*peer
	anyPeer reachableSignal     // detects the first message after all peers were silent
	members map[string]struct{} // nil until SetMembers is called; while nil, all peers count as members
	waiting []*peer             // peers with messages whose sender must be started or woken
	closed  bool
	closing chan struct{} // closed by Close
	senders sync.WaitGroup
	readers sync.WaitGroup // goroutines that read responses, or that handle reversed connections
}

// Dialer opens connections. *net.Dialer implements it.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// NewTransport returns a transport for the node at address self. guard and network may be nil.
func NewTransport(self string, logger *slog.Logger, guard *auth.Guard, network Dialer) *Transport {
	t := &Transport{self: self, logger: logger, guard: guard, network: network, peers: make(map[string]*peer), closing: make(chan struct{})}
	t.OnClone = func(string) {}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

// dialerFor returns the dialer to use for the peer at the given address.
func (t *Transport) dialerFor(to string) Dialer {
	if t.network != nil {
		return t.network
	}
	d := &net.Dialer{Timeout: dialTimeout}
	// Bind the source address, so that nodes on 127.x.y.z see each other under their own addresses. Such an address
	// cannot reach anything else, not even ::1. Binding takes a port for each connection, so omit it for the default.
	if own := loopbackIPv4(t.self); own != nil && loopbackIPv4(to) != nil && !own.Equal(net.IPv4(127, 0, 0, 1)) {
		d.LocalAddr = &net.TCPAddr{IP: own}
	}
	return d
}

// loopbackIPv4 returns the IP address of an address in 127.0.0.0/8, and nil for any other.
func loopbackIPv4(address string) net.IP {
	at, err := netip.ParseAddrPort(address)
	if err != nil || !at.Addr().Is4() || !at.Addr().IsLoopback() {
		return nil
	}
	return at.Addr().AsSlice()
}

// Queue queues a message and never blocks on the network. The message may wait until the next Flush, so that messages
// queued together are sent in one HTTP chunk.
func (t *Transport) Queue(to string, message *wire.Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[to]
	if p == nil {
		t.evictIdlePeersIfFull()
		if len(t.peers) >= maxPeers {
			return
		}
		p = newPeer(to, newPeerLink(t.ctx, t.dialerFor(to), &t.readers, t.self, to))
		p.link.guard = t.guard
		p.link.process = t.ownProcess
		p.copied = &t.copied
		p.maxBatchBytes = t.MaxBatchBytes
		p.onIdle = t.removeIdleNonMember
		p.setNonMember(t.isNonMember(to))
		t.peers[to] = p
	}
	if !t.closed && !t.isRejected(p) && p.enqueue(message) {
		t.waiting = append(t.waiting, p)
	}
}

// CopiedBytes returns the sum of wire.Message.CopiedBytes over the messages that are queued or being sent.
func (t *Transport) CopiedBytes() int { return int(t.copied.Load()) }

// RecordMessageFrom records that a message has arrived from the peer at address, which runs the software version
// peerVersion. If the peer was unreachable before, sending to it is retried immediately. If all peers were unreachable,
// this node was probably partitioned, so sending to all of them is retried. For a relayed message, the peer is the
// last relay, since the message shows nothing about the link from its origin.
func (t *Transport) RecordMessageFrom(address string, peerVersion release.Number) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[address]
	if p != nil {
		p.contacted, p.release = true, peerVersion
		p.silentDeliveries.Store(0)
		if p.onMessageReceived() {
			t.waiting = append(t.waiting, p)
		}
	}
	reachable := p != nil && p.link.reachable.recordMessage()
	if t.anyPeer.recordMessage() {
		for _, p := range t.peers {
			p.link.reachable.broadcast()
		}
	} else if reachable {
		p.link.reachable.broadcast()
	}
}

// SetMembers sets the current members of the cluster. Connections to other addresses are closed soon, but not
// immediately, because a removed node learns of its removal from a final message.
func (t *Transport) SetMembers(members []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.members = make(map[string]struct{}, len(members))
	for _, address := range members {
		t.members[address] = struct{}{}
	}
	for address, p := range t.peers {
		p.setNonMember(t.isNonMember(address))
	}
}

func (t *Transport) isNonMember(address string) bool {
	_, member := t.members[address]
	return t.members != nil && !member
}

// removeIdleNonMember removes a peer that is idle and not a member.
func (t *Transport) removeIdleNonMember(p *peer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.peers[p.address] == p && t.isNonMember(p.address) && p.releaseIfIdle() {
		delete(t.peers, p.address)
	}
}

// Flush starts or wakes the sender goroutine of every peer that has queued messages.
func (t *Transport) Flush() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, p := range t.waiting {
		if p.wakeSenderOrMarkRunning() {
			t.senders.Go(func() { t.runSender(p) })
		}
		t.waiting[i] = nil
	}
	t.waiting = t.waiting[:0]
}

// evictIdlePeersIfFull removes idle peers if t.peers has reached its size limit. The limit is needed because incoming
// messages can add arbitrary addresses.
func (t *Transport) evictIdlePeersIfFull() {
	if len(t.peers) < maxPeers {
		return
	}
	for address, p := range t.peers {
		if p.releaseIfIdle() {
			delete(t.peers, address)
		}
	}
}

// Close delivers queued messages for at most timeout, then releases all resources.
func (t *Transport) Close(timeout time.Duration) {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	t.Flush()
	close(t.closing)
	give := time.AfterFunc(timeout, t.cancel)
	t.senders.Wait()
	give.Stop()
	t.cancel()
	t.readers.Wait()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.peers {
		p.releaseIfIdle()
	}
}

// runSender is the sender goroutine of a peer. It sends queued messages until the queue has been empty for a while.
func (t *Transport) runSender(p *peer) {
	p.linkMu.Lock()
	defer p.linkMu.Unlock()
	if p.failingSince.IsZero() { // a peer may be silent while it is sent nothing, so its response must not replace the connection
		p.link.reachable.recordMessage()
	}
	for delay := minBackoff; ; {
		// Yield to goroutines that are about to queue messages, so that under load more messages are sent in one HTTP
		// chunk.
		runtime.Gosched()
		p.waitToFillBatch(t.closing)
		unsent := 0
		err := p.link.prepareToSend(deliverTimeout) // on error, the messages stay queued
		switch {
		case err != nil:
		case p.link.open && p.isHoldingReads() && p.waitWhileIdle(t.closing):
			continue
		case p.takeQueue():
			unsent, err = t.sendBatch(p)
			p.releaseBuffers()
			p.connected.Store(err == nil)
		case p.link.open && p.waitWhileIdle(t.closing):
			continue
		case p.link.open:
			err = p.link.endIdleRequest(deliverTimeout)
		case len(p.link.pending) > 0 && time.Since(p.link.begun) < promptResponseTime && !isClosed(t.closing):
			p.waitWhileIdle(t.closing)
		case len(p.link.pending) > 0:
			err = p.link.finishRequests(deliverTimeout)
		case p.link.deliveryCounts != deliveryCounts{}: // prepareToSend has handled the last response
		case p.stopSenderIfQueueEmpty():
			return
		}
		if p.updateStats(unsent) {
			delay = minBackoff
			p.reached.Store(true)
			t.offerConnIfSilent(p)
		}
		t.logDroppedMessages(p)
		if err != nil {
			p.connected.Store(false)
			p.reached.Store(false)
			p.silentDeliveries.Store(0)
			t.logFailure(p, err)
			t.sleepBeforeRetry(delay, p.link.reachable.whenReachableAgain())
			delay = min(2*delay, maxBackoff)
		}
	}
}

// sendBatch sends p.batch and returns the number of messages that it did not send. After an error it drops the rest:
// they would arrive late, and the machine resends those that still matter.
func (t *Transport) sendBatch(p *peer) (unsent int, err error) {
	rest := p.batch
	for len(rest) > 0 && err == nil {
		if err = p.link.prepareToSend(deliverTimeout); err != nil {
			break
		}
		if rest[0].isLargeReply() {
			err = p.link.sendBody(1, deliverTimeout, frameInParts(rest[0].message)...)
			rest = rest[1:]
			continue
		}
		n := t.encodeBody(p, rest)
		if len(p.body) > 0 {
			err = p.link.sendBody(n, deliverTimeout, p.body)
		} else { // an empty chunk would end the request
			unsent += n
		}
		rest = rest[n:]
	}
	return unsent + len(rest), err
}

// encodeBody encodes as many messages as fit into one HTTP chunk, stores the result in p.body, and returns their
// number. It stops before a large reply.
func (t *Transport) encodeBody(p *peer, messages []queuedMessage) (n int) {
	p.body = p.body[:0]
	for n < len(messages) && len(p.body) < maxBodyBytes && !messages[n].isLargeReply() {
		message, joined := p.merger.merge(messages[n:])
		p.body = slices.Grow(p.body, min(messages[n].size, maxFrame)) // append would copy a large message many times
		var ok bool
		if p.body, ok = AppendFrame(p.body, message); !ok {
			t.logger.Error("a message is too large for the peer protocol", "bytes", estimateSize(message))
		}
		n += joined
	}
	return n
}

// logFailure logs a failed delivery at debug level. It also warns, without repeating itself, about rejections and
// persistent local dial errors.
func (t *Transport) logFailure(p *peer, err error) {
	if p.failingSince.IsZero() {
		p.failingSince = time.Now()
	}
	if isLocalDialError(err) && !p.unreachableLogged && time.Since(p.failingSince) >= localErrorGrace {
		p.unreachableLogged = true
		t.logger.Warn("peer is unreachable", "peer", p.address, "reason", err)
	}
	t.recordRejection(p, err)
	t.logger.Debug("cannot send to a peer", "peer", p.address, "error", err)
}

// isLocalDialError reports whether dialing failed for a local reason, such as a name that does not resolve or an
// address family without a route. It excludes peers that are down or not yet started, because the state machine reports
// those.
func isLocalDialError(err error) bool {
	dial := (*net.OpError)(nil)
	return errors.As(err, &dial) && dial.Op == "dial" && !dial.Timeout() && !errors.Is(err, context.Canceled) &&
		!errno.Is(err, errno.ConnectionRefused, errno.HostUnreachable, errno.ConnectionReset)
}

// sleepBeforeRetry sleeps for pause, or until reachable is closed because the peer was heard from again. It does not
// sleep once the transport is closing, so that queued messages get one last attempt.
func (t *Transport) sleepBeforeRetry(pause time.Duration, reachable <-chan struct{}) {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-reachable:
	case <-t.closing:
	}
}

// ExpectLosses ends the warnings about lost messages. Stats still counts them.
func (t *Transport) ExpectLosses() { t.lossExpected.Store(true) }

// logDroppedMessages logs how many messages to a peer were dropped, at most once per warningInterval. It logs nothing
// for a peer that was never reached: that peer has not started yet, which the state machine reports more clearly.
func (t *Transport) logDroppedMessages(p *peer) {
	if t.lossExpected.Load() || !p.wasEverReached() {
		return
	}
	if now := time.Now(); now.Sub(p.lossLoggedAt) >= warningInterval {
		if n := p.takeDroppedCount(); n > 0 {
			p.lossLoggedAt = now
			t.logger.Warn("messages to a peer were lost", "peer", p.address, "messages", n)
		}
	}
}

// PeerRelease returns the software release that the peer reported with its last message, or zero for a release before
// 0.4.0. heard is false if no message has arrived from the peer.
func (t *Transport) PeerRelease(address string) (peerVersion release.Number, heard bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.peers[address]; p != nil {
		return p.release, p.contacted
	}
	return 0, false
}

// Stats returns the statistics of all peers.
func (t *Transport) Stats() []PeerStats {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make([]PeerStats, 0, len(t.peers))
	for _, p := range t.peers {
		all = append(all, p.stats())
	}
	return all
}
