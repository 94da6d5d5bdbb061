package peers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/httpnode/internal/socket"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// An HTTP request to a peer stays open while there are messages to send. Each group of messages, called a body, is one
// chunk of the request, which is cheaper for both nodes than a separate request. The request ends when it has been idle
// for a while or reaches these limits, so that its response confirms delivery. The next request starts without waiting
// for that response.
const (
	maxRequestAge   = 500 * time.Millisecond // longest time from a request's start to its last chunk
	maxRequestBytes = 1 << 20                // no more chunks are added beyond this

	// The sender waits for a response when maxPendingRequests await one. Full requests then cover the round trip of a
	// fast link between regions; their bytes are in the network, not in this process. It also waits when several
	// requests are pending and none has had a response for maxUnconfirmedTime, which detects a broken link.
	maxPendingRequests = 32
	maxUnconfirmedTime = 2 * maxRequestAge

	maxCopiedBytes = 256 << 10 // a larger body is written without a copy, separately from its chunk header

	renewRetryDelay = time.Second // wait after a failure to dial a replacement connection
)

// peerLink is the persistent connection to a peer, dialed on first use. It speaks plain HTTP/1.1, which any server
// understands. It does not use http.Client, which cannot pipeline requests, and whose per-connection goroutines would
// cost more than the rest of a message's path. A link is not safe for concurrent use.
type peerLink struct {
	address   string
	header    []byte // request line and headers of every request, except for the last ones
	dialer    Dialer
	ctx       context.Context  // canceling it aborts all deliveries
	readers   *sync.WaitGroup  // goroutines that read responses
	reachable *reachableSignal // fires when the peer is heard from after a silence
	guard     *auth.Guard      // nil if peers do not authenticate
	process   func() processID // nil if requests have no ProcessHeader

	offered atomic.Pointer[reversedConn] // the next connection to use, instead of a dialed one; any goroutine may set it

	buf []byte
	peerConn

	mu             sync.Mutex
	detachedCounts deliveryCounts // traffic of replaced connections that finished in the background
}

func newPeerLink(ctx context.Context, dialer Dialer, readers *sync.WaitGroup, self, address string) *peerLink {
	l := &peerLink{address: address, dialer: dialer, ctx: ctx, readers: readers, reachable: newReachableSignal()}
	l.peerReachable = l.reachable
	l.header = fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: %s\r\n%s: %s\r\n%s: %v\r\nTransfer-Encoding: chunked\r\n",
		Path, address, FromHeader, self, ReleaseHeader, release.Current)
	return l
}

// prepareToSend blocks until the link is ready to send another chunk of messages. While too many requests are pending,
// it waits up to timeout for each response. It is not an error if the peer has closed an idle connection.
//
// It returns a *rejectionError if the peer rejects a request, and another error if the peer does not respond. In both
// cases the connection is closed and all pending requests count as lost.
func (l *peerLink) prepareToSend(timeout time.Duration) error {
	err := l.drainResponses()
	if unsent := l.unsent; err == nil && unsent != nil {
		l.unsent = nil
		err = l.write(timeout, unsent)
	}
	if err == nil && (len(l.pending) > 0 && isClosed(l.overdue) || l.hasBetterConn()) {
		l.detachConn(timeout)
	}
	if err == nil && l.open && (time.Since(l.begun) >= maxRequestAge || l.size >= maxRequestBytes) {
		err = l.endRequest(timeout)
	}
	if err == nil && !l.open {
		err = l.awaitResponsesOrDetachConn(l.allowedPending(), timeout)
	}
	switch {
	case err == nil: // a reversed connection is renewed by the peer; see offerAndRenew
		if l.guard != nil && l.conn != nil && l.reversed == nil && !l.open && time.Since(l.dialled) >= auth.ConnLifetime {
			l.redialWithNewCredentials(timeout)
		}
		return nil
	case l.responded && !errors.As(err, new(*rejectionError)) && !errors.Is(err, errNoResponse) && !isTimeout(err):
		l.close() // the next body uses a new connection
		return nil
	default:
		l.close()
		return err
	}
}

// allowedPending returns how many requests may await a response when the next one begins.
func (l *peerLink) allowedPending() int {
	if len(l.pending) > 1 && time.Since(l.waitingSince) >= maxUnconfirmedTime {
		return len(l.pending) - 1
	}
	return maxPendingRequests - 1
}

// sendBody sends the parts of a body with the given number of messages as one HTTP chunk. prepareToSend must be
// called first. sendBody never replaces an existing connection. It returns the same errors as prepareToSend.
func (l *peerLink) sendBody(messages int, timeout time.Duration, parts ...[]byte) error {
	err := l.ensureConnected()
	if err != nil {
		l.lost.add(trafficCount{messages, 1})
		return err
	}
	if len(parts) == 1 && len(parts[0]) <= maxCopiedBytes {
		err = l.write(timeout, l.encodeChunk(parts[0], messages))
	} else {
		err = l.writeChunk(messages, timeout, parts)
	}
	if err != nil {
		l.close()
	}
	if cap(l.buf) > maxPooled {
		l.buf = nil
	}
	return err
}

// writeChunk writes parts as one chunk, without copying them.
func (l *peerLink) writeChunk(messages int, timeout time.Duration, parts [][]byte) error {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	if err := l.write(timeout, l.beginChunk(size, messages)); err != nil {
		return err
	}
	for _, part := range parts {
		if err := l.write(timeout, part); err != nil {
			return err
		}
	}
	return l.write(timeout, []byte(endOfChunk))
}

// encodeChunk begins a chunk, and returns all of it. It returns a single slice because with TLS each write becomes a
// separate record and packet.
func (l *peerLink) encodeChunk(body []byte, messages int) []byte {
	l.buf = append(append(l.beginChunk(len(body), messages), body...), endOfChunk...)
	return l.buf
}

// beginChunk returns the header of an HTTP chunk of the given size, preceded by the request header if no request is
// open, and counts the chunk's messages as awaiting a response.
func (l *peerLink) beginChunk(size, messages int) []byte {
	l.buf = l.buf[:0]
	if !l.open {
		if l.buf = append(l.buf, l.header...); l.process != nil {
			l.buf = append(append(append(l.buf, ProcessHeader+": "...), l.process()...), "\r\n"...)
		}
		l.buf = append(l.buf, "\r\n"...)
		l.open, l.begun, l.size = true, time.Now(), 0
		if len(l.pending) == 0 {
			l.overdue, l.waitingSince = l.peerReachable.whenReachableAgain(), l.begun
		}
		l.pending = append(l.pending, trafficCount{})
	}
	l.size += size
	l.pending[len(l.pending)-1].add(trafficCount{messages, 1})
	l.buf = append(strconv.AppendInt(l.buf, int64(size), 16), "\r\n"...)
	return l.buf
}

// endIdleRequest ends the open request without waiting for its response. It returns the same errors as prepareToSend.
func (l *peerLink) endIdleRequest(timeout time.Duration) error {
	err := l.endRequest(timeout)
	if err != nil {
		l.close()
	}
	return err
}

// finishRequests ends the last request and waits up to timeout for each outstanding response. It returns the same
// errors as prepareToSend.
func (l *peerLink) finishRequests(timeout time.Duration) (err error) {
	if l.open {
		err = l.endRequest(timeout)
	}
	if err == nil {
		err = l.awaitResponsesOrDetachConn(0, timeout)
	}
	if err != nil {
		l.close()
	}
	return err
}

// awaitResponsesOrDetachConn waits until at most maxPending requests await a response. If the peer becomes reachable
// again after an outage, it stops waiting and calls detachConn, because a new connection is faster than TCP
// retransmission.
func (l *peerLink) awaitResponsesOrDetachConn(maxPending int, timeout time.Duration) error {
	begin := time.Now()
	err := l.awaitResponses(maxPending, timeout, true)
	if errors.Is(err, errOverdue) {
		l.detachConn(timeout - time.Since(begin))
		return nil
	}
	return err
}

// detachConn makes the next send use a new connection. Requests in flight on the old connection get up to timeout to
// complete in the background, because they may be about to arrive and are never resent.
func (l *peerLink) detachConn(timeout time.Duration) {
	old := l.peerConn
	old.deliveryCounts = deliveryCounts{}
	l.peerConn = peerConn{peerReachable: l.reachable, deliveryCounts: l.deliveryCounts}
	l.readers.Go(func() {
		_ = old.finishRequests(timeout) // close counts the pending requests as lost
		old.close()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.detachedCounts.add(old.deliveryCounts)
	})
}

// takeDeliveryCounts returns the traffic that was delivered and lost since the last call.
func (l *peerLink) takeDeliveryCounts() (arrived, lost trafficCount) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.add(l.detachedCounts)
	arrived, lost = l.arrived, l.lost
	l.detachedCounts, l.deliveryCounts = deliveryCounts{}, deliveryCounts{}
	return arrived, lost
}

// redialWithNewCredentials switches to a new connection, which is authenticated with the newest credentials. If dialing
// fails, the old connection is used for another renewRetryDelay.
func (l *peerLink) redialWithNewCredentials(timeout time.Duration) {
	conn, err := l.dialAndAuthenticate(nil)
	if err != nil {
		l.dialled = l.dialled.Add(renewRetryDelay)
		return
	}
	l.detachConn(timeout)
	l.useConn(conn)
}

// ensureConnected dials the peer unless there is a connection. If the peer becomes reachable again after an outage
// while the dial is pending, it aborts that dial and tries once more.
func (l *peerLink) ensureConnected() error {
	if l.conn != nil {
		return nil
	}
	reachable := l.reachable.whenReachableAgain()
	err := l.connect(reachable)
	if err != nil && isClosed(reachable) {
		err = l.connect(nil)
	}
	return err
}

// connect starts using the offered connection, or else dials one. Closing the channel giveUp aborts the dial.
func (l *peerLink) connect(giveUp <-chan struct{}) error {
	if offer := l.offered.Swap(nil); offer != nil {
		return l.useOffer(offer)
	}
	conn, err := l.dialAndAuthenticate(giveUp)
	if err != nil {
		return err
	}
	l.useConn(conn)
	return nil
}

// useConn starts using a new connection.
func (l *peerLink) useConn(conn net.Conn) {
	results := make(chan error, maxPendingRequests+1)
	l.conn, l.responses, l.writeDeadline, l.responded, l.dialled = conn, results, time.Time{}, false, time.Now()
	l.reversed, l.peerReachable = nil, l.reachable
	l.stopAfterFunc = context.AfterFunc(l.ctx, func() { conn.Close() })
	l.readers.Go(func() { readResponses(conn, results) })
}

// dialAndAuthenticate opens a connection to the peer and authenticates it. Closing the channel giveUp aborts the
// attempt.
func (l *peerLink) dialAndAuthenticate(giveUp <-chan struct{}) (net.Conn, error) {
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	go func() {
		select {
		case <-giveUp:
			cancel()
		case <-ctx.Done():
		}
	}()
	return l.guard.DialPeer(ctx, func(ctx context.Context) (net.Conn, error) {
		// A Dialer may have no timeout, and while only the opposite direction works, giveUp is never closed.
		ctx, cancel := context.WithTimeout(ctx, deliverTimeout)
		defer cancel()
		conn, err := l.dialer.DialContext(ctx, "tcp", l.address)
		return socket.WithRawSyscalls(conn), err
	})
}
