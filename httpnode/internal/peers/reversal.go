package peers

import (
	"context"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/internal/auth"
)

// A firewall or a wrong route can block the connections to a node, or those from it, and leave the others working. If
// that affects all of its peers, none can relay for it. The node would still acknowledge plain writes, and sessions
// would come to depend on writes that no single replica has.
//
// So a node whose messages reach a member that it considers down offers a connection to that member. The two then swap
// roles on it: the member sends its requests as if it had dialed, and authenticates in the same way. It returns to a
// connection of its own as soon as it can open one.
//
// A node without its data knows no members, and makes its offers to the peers that it tries to join. It would
// replace the member whose address it claims, so it needs evidence that the address is its own. The peers accept only if
// that member is down, and they cannot connect to its address.

const (
	queryReverse  = "reverse"        // the value of QueryHeader in an offer
	queryRejoin   = "reverse-rejoin" // the same from a node without a cluster; releases before 0.7.0 respond with 204
	offerAccepted = "HTTP/1.1 101 Switching Protocols\r\n\r\n"

	// deliveriesBeforeOffer is how many deliveries a peer must confirm without sending a message. A peer that has only
	// been paused or restarted sends one sooner.
	deliveriesBeforeOffer = 3

	directCheckInterval = time.Second // between attempts to reach the peer without the reversed connection

	offerLifetime = 2 * deliverTimeout // an unused offer is closed after this time, before the peer's server would close it
)

// Reversal holds the callbacks with which a Transport offers connections. All may be called concurrently.
type Reversal struct {
	HasCluster func() bool               // reports whether this node knows its members
	IsDown     func(address string) bool // reports whether the address is that of a member that is down
	IsNeeded   func(address string) bool // reports whether a member has no relay, or must not depend on one
	Serve      func(net.Conn)            // serves a connection as if the node had accepted it; must not block

	Hostname string // of this node's machine or pod; may be empty
}

// EnableReversal lets the transport offer connections. It accepts the offers of members in any case.
func (t *Transport) EnableReversal(r Reversal) { t.reversal.Store(&r) }

// offerConnIfSilent counts a delivery to p, and offers it a connection if it has long sent nothing. That includes a peer
// that has never reached this process, perhaps because it has cached the node's previous IP address.
func (t *Transport) offerConnIfSilent(p *peer) {
	r := t.reversal.Load()
	if r == nil {
		return
	}
	if p.silentDeliveries.Add(1) < deliveriesBeforeOffer {
		return
	}
	if r.HasCluster() && !r.IsNeeded(p.address) {
		return
	}
	p.silentDeliveries.Store(0)
	t.readers.Go(func() { t.offerAndRenew(p.address, r.Serve) })
}

// offerAndRenew offers a connection. If peers authenticate, it offers a replacement every auth.ConnLifetime until the
// peer closes the latest one, because the peer cannot dial to switch to new credentials.
func (t *Transport) offerAndRenew(to string, serve func(net.Conn)) {
	var current *reversedConn
	for {
		delay := renewRetryDelay
		if conn := t.offerConn(to); conn != nil {
			current, delay = newReversedConn(conn), auth.ConnLifetime
			serve(current)
		}
		if current == nil || t.guard == nil || !current.staysOpenFor(t.ctx, delay) {
			return
		}
	}
}

// offerConn returns a connection on which the peer will send requests, or nil if it does not accept one.
func (t *Transport) offerConn(to string) net.Conn {
	query := queryReverse
	r := t.reversal.Load()
	if r != nil && !r.HasCluster() {
		if !t.ownsAddress(r.Hostname) {
			return nil
		}
		query = queryRejoin
	}
	ctx, cancel := context.WithTimeout(t.ctx, deliverTimeout)
	defer cancel()
	conn, err := t.dialForQuery(ctx, to)
	if err != nil {
		return nil
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	response := make([]byte, len(offerAccepted)) // a buffered reader could consume the start of the first request
	if err = t.newQuery(to, query).Write(conn); err == nil {
		_, err = io.ReadFull(conn, response)
	}
	if !stop() || err != nil || string(response) != offerAccepted {
		conn.Close()
		return nil
	}
	return conn
}

// ownsAddress reports whether this node's address begins with its hostname, or leads to this process. A pod needs the
// first test, since it resolves its own name through the same cache as its peers.
func (t *Transport) ownsAddress(hostname string) bool {
	host, _, _ := net.SplitHostPort(t.self)
	if hostname != "" && strings.HasPrefix(host+".", hostname+".") {
		return true
	}
	process, ok := t.processAt(t.ctx, t.self, deliverTimeout)
	return ok && process == t.ownProcess()
}

// reversedConn is either end of a connection that the receiver of its messages has opened.
type reversedConn struct {
	net.Conn
	closed    chan struct{}
	closeOnce sync.Once

	// Only the sender's end uses these.
	plaintext bool        // the offer arrived without TLS
	needed    atomic.Bool // this node has failed to reach the peer by itself
	obsolete  atomic.Bool // it has succeeded
}

func newReversedConn(conn net.Conn) *reversedConn {
	return &reversedConn{Conn: conn, closed: make(chan struct{})}
}

// NetConn returns the underlying connection; see auth.NetConn.
func (c *reversedConn) NetConn() net.Conn { return c.Conn }

// isNeeded reports whether c is this node's only way to reach the peer. c may be nil.
func (c *reversedConn) isNeeded() bool {
	return c != nil && c.needed.Load() && !c.obsolete.Load() && !isClosed(c.closed)
}

// staysOpenFor waits for d. It returns false as soon as c is closed or ctx is done.
func (c *reversedConn) staysOpenFor(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-c.closed:
	case <-ctx.Done():
	}
	return false
}

func (c *reversedConn) Close() error {
	c.closeOnce.Do(func() { close(c.closed) })
	err := auth.NetConn(c.Conn).Close() // first, because closing TLS waits for room in the send buffer
	_ = c.Conn.Close()
	return err
}

// AcceptOffer takes over the connection of r if r is an offer from a known peer, and reports whether it did.
func (t *Transport) AcceptOffer(w http.ResponseWriter, r *http.Request) bool {
	query := r.Header.Get(QueryHeader)
	if query != queryReverse && query != queryRejoin {
		return false
	}
	t.mu.Lock()
	p := t.peers[r.Header.Get(FromHeader)]
	t.mu.Unlock()
	if p == nil {
		return false
	}
	if query == queryRejoin && !t.isMemberUnreachable(p.address) {
		return false
	}
	conn, _, err := http.NewResponseController(w).Hijack() // the peer sends nothing until it has a request
	if err != nil {
		return false
	}
	_, err = io.WriteString(conn, offerAccepted)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil || t.closed {
		conn.Close()
		return true
	}
	offer := newReversedConn(conn)
	offer.plaintext = r.TLS == nil
	offer.needed.Store(p.lastOffer.isNeeded()) // a renewal does not interrupt the report of the link
	if unused := p.link.offered.Swap(offer); unused != nil {
		_ = unused.Close()
	}
	p.lastOffer = offer
	p.link.reachable.broadcast() // the sender may be waiting for a dial or a response
	t.readers.Go(func() { t.awaitDirectConn(p, offer) })
	return true
}

// isMemberUnreachable reports whether address is that of a member that is down, and accepts no connection. It sends no
// request, since the kernel accepts connections even for a process that is paused.
func (t *Transport) isMemberUnreachable(address string) bool {
	r := t.reversal.Load()
	if r == nil || !r.IsDown(address) {
		return false
	}
	ctx, cancel := context.WithTimeout(t.ctx, dialTimeout)
	defer cancel()
	conn, err := t.dialerFor(address).DialContext(ctx, "tcp", address)
	if err != nil {
		return true
	}
	conn.Close()
	return false
}

// processAt returns the process that responds in time on a new connection to address, and reports whether one does.
// A process that has stopped may still respond, with 503, which does not count.
func (t *Transport) processAt(ctx context.Context, address string, timeout time.Duration) (processID, bool) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	response, _, err := t.query(ctx, address, queryProcess)
	if err != nil || response.StatusCode != http.StatusNoContent {
		return "", false
	}
	return processOf(response.Header), true
}

// awaitDirectConn marks offer as obsolete once this node can reach p without it. It also returns if offer is closed
// or stays unused.
func (t *Transport) awaitDirectConn(p *peer, offer *reversedConn) {
	defer func() {
		if p.link.offered.CompareAndSwap(offer, nil) {
			_ = offer.Close() // it was never used
		}
	}()
	for begin := time.Now(); p.link.offered.Load() != offer || time.Since(begin) < offerLifetime; {
		if _, ok := t.processAt(t.ctx, p.address, deliverTimeout); ok {
			offer.obsolete.Store(true)
			return
		}
		offer.needed.Store(true)
		if !offer.staysOpenFor(t.ctx, directCheckInterval) {
			return
		}
	}
}

// ReversedLinks returns the peers that this node reaches only over a connection that they have opened.
func (t *Transport) ReversedLinks() (addresses []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for address, p := range t.peers {
		if p.lastOffer.isNeeded() {
			addresses = append(addresses, address)
		}
	}
	slices.Sort(addresses)
	return addresses
}

// hasBetterConn reports whether the current connection should be replaced by an offered or a direct one.
func (l *peerLink) hasBetterConn() bool {
	return l.conn != nil && (l.offered.Load() != nil || l.reversed != nil && l.reversed.obsolete.Load())
}

// useOffer authenticates an offered connection, and starts using it.
func (l *peerLink) useOffer(offer *reversedConn) error {
	guard := l.guard
	if offer.plaintext && guard.AcceptsUnauthenticatedPeers() {
		guard = nil // the peer has no credential in common with this node, and a failed handshake would end the connection
	}
	conn, err := guard.DialPeer(l.ctx, func(context.Context) (net.Conn, error) { return offer, nil })
	if err != nil {
		return err
	}
	l.useConn(conn)
	l.reversed, l.peerReachable = offer, newReachableSignal() // it must never be overdue, since a dial cannot replace it
	return nil
}
