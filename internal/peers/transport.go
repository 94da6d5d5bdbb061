package peers

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"syscall"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/door"
)

// What a request between peers looks like in HTTP.
const (
	Path       = "/sequitur/peer"
	FromHeader = "Sequitur-Node" // address of the sending node, for logs and for Transport.Heard

	// ReleaseHeader names the release of a node in its requests and answers, from 0.4.0 on.
	ReleaseHeader = "Sequitur-Release"
)

const (
	dialTimeout     = time.Second
	deliverTimeout  = 3 * time.Second  // for a body to be written, and for an answer
	reportInterval  = time.Minute      // lost messages are logged at most this often for each peer
	localErrorGrace = 10 * time.Second // for a reason on this side to pass: names are often known a little later
	idleTimeout     = 90 * time.Second // after which an idle connection is closed
	forgetTimeout   = 5 * time.Second  // the same for an address that is no member, which is forgotten then
	maxPeers        = 1024             // addresses remembered; idle ones are forgotten above
)

// Transport delivers messages to peers over one persistent HTTP connection each. Delivery is a try:
// what fails is lost, and the machine copes.
type Transport struct {
	self    string
	logger  *slog.Logger
	door    *door.Door      // to which peers have a proof, too; nil: none is needed
	network Dialer          // nil: that of the system
	ctx     context.Context // ends all deliveries
	cancel  context.CancelFunc

	mu      sync.Mutex
	peers   map[string]*peer
	anyPeer returnSignal        // of the first peer when all were silent
	members map[string]struct{} // of the configuration; nil until there is one: then nobody is a stranger
	waiting []*peer             // have messages, and no sender yet or one that lingers
	closed  bool
	closing chan struct{} // closed with closed
	senders sync.WaitGroup
	readers sync.WaitGroup // of answers
}

// Dialer makes connections, as a *net.Dialer does.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// NewTransport makes the transport of the node at the address self. door and network may be nil.
func NewTransport(self string, logger *slog.Logger, door *door.Door, network Dialer) *Transport {
	t := &Transport{self: self, logger: logger, door: door, network: network, peers: make(map[string]*peer), closing: make(chan struct{})}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

// dialer is for one peer.
func (t *Transport) dialer(to string) Dialer {
	if t.network != nil {
		return t.network
	}
	d := &net.Dialer{Timeout: dialTimeout}
	if own := loopback(t.self); own != nil && loopback(to) != nil { // from there nothing else is reached, ::1 neither
		// Nodes on 127.x.y.z then see each other under the addresses that they go by.
		d.LocalAddr = &net.TCPAddr{IP: own}
	}
	return d
}

// loopback returns the IP address of an address in 127.0.0.0/8, and nil for any other.
func loopback(address string) net.IP {
	at, err := netip.ParseAddrPort(address)
	if err != nil || !at.Addr().Is4() || !at.Addr().IsLoopback() {
		return nil
	}
	return at.Addr().AsSlice()
}

// Queue queues a message, and never blocks on the network. The message may rest until the next
// Flush, so that messages sent together travel together.
func (t *Transport) Queue(to string, message *wire.Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[to]
	if p == nil {
		t.forgetIdle()
		if len(t.peers) >= maxPeers {
			return
		}
		p = newPeer(to, newLink(t.ctx, t.dialer(to), &t.readers, t.self, to))
		p.link.door = t.door
		p.onIdle = t.forget
		p.setNonMember(t.isNonMember(to))
		t.peers[to] = p
	}
	if !t.closed && p.push(message) {
		t.waiting = append(t.waiting, p)
	}
}

// Heard says that a message of a peer has come, and which release the peer has named. What waits for
// the peer is tried at once if it was silent before. If all peers were, this node was cut off, and all are tried.
func (t *Transport) Heard(address string, peerVersion release.Number) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[address]
	if p != nil {
		p.contacted, p.release = true, peerVersion
		if p.heard() {
			t.waiting = append(t.waiting, p)
		}
	}
	returned := p != nil && p.link.returns.observe()
	if t.anyPeer.observe() {
		for _, p := range t.peers {
			p.link.returns.broadcast()
		}
	} else if returned {
		p.link.returns.broadcast()
	}
}

// Follow names the members from now on. The connections to all others are closed soon: not at once,
// because the last message to one of them tells it that it is no member any more.
func (t *Transport) Follow(members []string) {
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

// forget frees a stranger that has rested.
func (t *Transport) forget(p *peer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.peers[p.address] == p && t.isNonMember(p.address) && p.retire() {
		delete(t.peers, p.address)
	}
}

// Flush starts, or wakes up, the senders of what was queued.
func (t *Transport) Flush() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, p := range t.waiting {
		if p.start() {
			t.senders.Go(func() { t.deliver(p) })
		}
		t.waiting[i] = nil
	}
	t.waiting = t.waiting[:0]
}

// forgetIdle makes room when there are too many peers: addresses come from messages, too.
func (t *Transport) forgetIdle() {
	if len(t.peers) < maxPeers {
		return
	}
	for address, p := range t.peers {
		if p.retire() {
			delete(t.peers, address)
		}
	}
}

// Close delivers what is queued, for at most the given time, and frees everything.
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
		p.retire()
	}
}

// deliver sends what is queued for a peer until nothing has been for a while.
func (t *Transport) deliver(p *peer) {
	p.linkMu.Lock()
	defer p.linkMu.Unlock()
	for delay := minBackoff; ; {
		// Whoever is about to send something does it first, if anybody is: bodies grow with the load.
		runtime.Gosched()
		p.gather(t.closing)
		unsent := 0
		err := p.link.ready(deliverTimeout) // else what is queued stays so
		switch {
		case err != nil:
		case p.link.open && p.isHoldingReads() && p.linger(t.closing):
			continue
		case p.take():
			unsent, err = t.sendBatch(p)
			p.releaseBuffers()
		case p.link.open && p.linger(t.closing):
			continue
		case len(p.link.pending) > 0:
			err = p.link.finish(deliverTimeout)
		case p.stopIfEmpty():
			return
		}
		if p.updateStats(unsent) {
			delay = minBackoff
		}
		t.logLosses(p)
		if err != nil {
			t.logFailure(p, err)
			t.backoff(delay, p.link.returns.nextReturn())
			delay = min(2*delay, maxBackoff)
		}
	}
}

// sendBatch sends what was taken. So many messages are not sent: after an error the rest would arrive late, and the machine
// sends again what still matters.
func (t *Transport) sendBatch(p *peer) (unsent int, err error) {
	rest := p.batch
	for len(rest) > 0 && err == nil {
		if err = p.link.ready(deliverTimeout); err != nil {
			break
		}
		n := t.encode(p, rest)
		if len(p.body) > 0 {
			err = p.link.transmit(p.body, n, deliverTimeout)
		} else { // it would end the request
			unsent += n
		}
		rest = rest[n:]
	}
	return unsent + len(rest), err
}

// encode makes one body of the first n messages.
func (t *Transport) encode(p *peer, messages []queued) (n int) {
	p.body = p.body[:0]
	for n < len(messages) && len(p.body) < batchBytes {
		message, joined := p.merger.merge(messages[n:])
		var ok bool
		if p.body, ok = AppendFrame(p.body, message, p.link.release()); !ok {
			t.logger.Error("a message is too large for the peer protocol", "bytes", estimateSize(message))
		}
		n += joined
	}
	return n
}

// logFailure logs what went wrong; once what the peer says against this node, or why it cannot be reached from here.
func (t *Transport) logFailure(p *peer, err error) {
	if p.failingSince.IsZero() {
		p.failingSince = time.Now()
	}
	if isLocalDialError(err) && !p.unreachableLogged && time.Since(p.failingSince) >= localErrorGrace {
		p.unreachableLogged = true
		t.logger.Warn("a peer cannot be reached from here", "peer", p.address, "reason", err)
	}
	t.recordRejection(p, err)
	t.logger.Debug("peer not reached", "peer", p.address, "error", err)
}

// isLocalDialError tells whether a peer was not dialled for a reason that lies here: nobody knows its name, or this machine has no
// way to addresses like that. Whoever is down, or starts later, is named by the machine.
func isLocalDialError(err error) bool {
	dial := (*net.OpError)(nil)
	return errors.As(err, &dial) && dial.Op == "dial" && !dial.Timeout() && !errors.Is(err, context.Canceled) &&
		!errors.Is(err, syscall.ECONNREFUSED) && !errors.Is(err, syscall.EHOSTUNREACH) && !errors.Is(err, syscall.ECONNRESET)
}

// backoff pauses until the peer returns. It does not when the transport ends: what is queued then gets one try.
func (t *Transport) backoff(pause time.Duration, returned <-chan struct{}) {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-returned:
	case <-t.closing:
	}
}

// logLosses logs losses, at most once in reportInterval. Those of a peer that was never reached are none: it
// has not started yet, which the machine says better.
func (t *Transport) logLosses(p *peer) {
	if !p.reached() {
		return
	}
	if now := time.Now(); now.Sub(p.lossLoggedAt) >= reportInterval {
		if n := p.takeDropped(); n > 0 {
			p.lossLoggedAt = now
			t.logger.Warn("messages to a peer were lost", "peer", p.address, "messages", n)
		}
	}
}

// Release is what the last message of a peer has named, zero before 0.4.0; false: none has come.
func (t *Transport) Release(address string) (peerVersion release.Number, heard bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.peers[address]; p != nil {
		return p.release, p.contacted
	}
	return 0, false
}

// Figures are those of all peers.
func (t *Transport) Figures() []Figures {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make([]Figures, 0, len(t.peers))
	for _, p := range t.peers {
		all = append(all, p.stats())
	}
	return all
}
