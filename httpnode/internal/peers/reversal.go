package peers

import (
	"context"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A firewall or a wrong route can block the connections to a node, or those from it, and leave the others working. If
// that affects all of its peers, none can relay for it. The node would still acknowledge plain writes, and sessions
// would come to depend on writes that no single replica has.
//
// So a node whose messages reach a member that it considers down offers a connection to that member. The two then swap
// roles on it: the member sends its requests as if it had dialed, and authenticates in the same way. It returns to a
// connection of its own as soon as it can open one.

const (
	queryReverse  = "reverse" // the value of QueryHeader in an offer; releases before 0.6.0 respond with 204
	offerAccepted = "HTTP/1.1 101 Switching Protocols\r\n\r\n"

	// deliveriesBeforeOffer is how many deliveries a peer must confirm without sending a message. A peer that has only
	// been paused or restarted sends one sooner.
	deliveriesBeforeOffer = 3

	directCheckInterval = time.Second // between attempts to reach the peer without the reversed connection
)

// Reversal holds the callbacks with which a Transport offers connections. Both may be called concurrently.
type Reversal struct {
	IsDown func(address string) bool // reports whether a member is considered down, so that no relay helps
	Serve  func(net.Conn)            // serves a connection as if the node had accepted it; must not block
}

// EnableReversal lets the transport offer connections. It accepts the offers of its peers in any case.
func (t *Transport) EnableReversal(r Reversal) { t.reversal.Store(&r) }

// offerConnIfSilent counts a delivery to p, and offers it a connection if it has long sent nothing. A peer that has never
// reached this process gets no offer, because the address of this node is then probably wrong.
func (t *Transport) offerConnIfSilent(p *peer) {
	r := t.reversal.Load()
	if r == nil || p.silentDeliveries.Add(1) < deliveriesBeforeOffer {
		return
	}
	t.mu.Lock()
	contacted := p.contacted
	t.mu.Unlock()
	if !contacted || !r.IsDown(p.address) {
		return
	}
	p.silentDeliveries.Store(0)
	t.readers.Go(func() {
		if conn := t.offerConn(p.address); conn != nil {
			r.Serve(conn)
		}
	})
}

// offerConn returns a connection on which the peer will send requests, or nil if it does not accept one.
func (t *Transport) offerConn(to string) net.Conn {
	ctx, cancel := context.WithTimeout(t.ctx, deliverTimeout)
	defer cancel()
	conn, err := t.dialForQuery(ctx, to)
	if err != nil {
		return nil
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	response := make([]byte, len(offerAccepted)) // a buffered reader could consume the start of the first request
	if err = t.newQuery(to, queryReverse).Write(conn); err == nil {
		_, err = io.ReadFull(conn, response)
	}
	if !stop() || err != nil || string(response) != offerAccepted {
		conn.Close()
		return nil
	}
	return conn
}

// reversedConn is a connection that a peer has opened for this node's messages.
type reversedConn struct {
	net.Conn
	closed    chan struct{}
	closeOnce sync.Once
	needed    atomic.Bool // this node has failed to reach the peer by itself
	obsolete  atomic.Bool // it has succeeded
}

func (c *reversedConn) Close() error {
	c.closeOnce.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// AcceptOffer takes over the connection of r if r is an offer from a known peer, and reports whether it did.
func (t *Transport) AcceptOffer(w http.ResponseWriter, r *http.Request) bool {
	if r.Header.Get(QueryHeader) != queryReverse {
		return false
	}
	t.mu.Lock()
	p := t.peers[r.Header.Get(FromHeader)]
	t.mu.Unlock()
	if p == nil {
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
	offer := &reversedConn{Conn: conn, closed: make(chan struct{})}
	if unused := p.link.offered.Swap(offer); unused != nil {
		t.readers.Go(func() { _ = unused.Close() }) // with TLS, closing can block
	}
	p.lastOffer = offer
	p.link.reachable.broadcast() // the sender may be waiting for a dial or a response
	t.readers.Go(func() { t.awaitDirectConn(p, offer) })
	return true
}

// awaitDirectConn marks offer as obsolete once this node can reach p without it. It also returns if offer is closed.
func (t *Transport) awaitDirectConn(p *peer, offer *reversedConn) {
	defer func() {
		if p.link.offered.CompareAndSwap(offer, nil) {
			_ = offer.Close() // it was never used
		}
	}()
	for {
		ctx, cancel := context.WithTimeout(t.ctx, deliverTimeout)
		response, _, err := t.query(ctx, p.address, queryProcess)
		cancel()
		if err == nil && response.StatusCode == http.StatusNoContent {
			offer.obsolete.Store(true)
			return
		}
		offer.needed.Store(true)
		select {
		case <-time.After(directCheckInterval):
		case <-offer.closed:
			return
		case <-t.ctx.Done():
			return
		}
	}
}

// ReversedLinks returns the peers that this node reaches only over a connection that they have opened.
func (t *Transport) ReversedLinks() (addresses []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for address, p := range t.peers {
		if c := p.lastOffer; c != nil && c.needed.Load() && !c.obsolete.Load() && !isClosed(c.closed) {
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
	conn, err := l.guard.DialPeer(l.ctx, func(context.Context) (net.Conn, error) { return offer, nil })
	if err != nil {
		return err
	}
	l.useConn(conn)
	l.reversed, l.peerReachable = offer, newReachableSignal() // it must never be overdue, since a dial cannot replace it
	return nil
}
