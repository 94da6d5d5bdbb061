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

// A request stays open while bodies keep coming. Each body is one chunk, which is cheaper for both sides than a
// request of its own. The request ends when it has been idle for a while or reaches these limits, so that its
// response confirms delivery. The next request starts without waiting for that response.
const (
	maxRequestAge      = 500 * time.Millisecond // from its start to its last chunk
	maxRequestBytes    = 1 << 20                // no more chunks are added beyond this
	maxPendingRequests = 2                      // the sender waits when this many await a response

	renewRetryDelay = time.Second // after a replacement connection could not be dialed
)

// link is the persistent connection to a peer, dialed on first use. It speaks plain HTTP/1.1, which any server
// understands. It does not use http.Client, which cannot pipeline requests, and whose per-connection goroutines would
// cost more than the rest of a message's path. A link is not safe for concurrent use.
type link struct {
	address string
	header  []byte // request line and headers of every request
	dialer  Dialer
	ctx     context.Context // canceling it aborts all deliveries
	readers *sync.WaitGroup // goroutines that read responses
	returns *returnSignal   // fires when the peer returns after a silence
	guard   *auth.Guard     // nil if peers do not authenticate

	buf []byte
	peerConn

	mu             sync.Mutex
	detachedCounts deliveryCounts // from detached connections
}

func newLink(alive context.Context, dialer Dialer, readers *sync.WaitGroup, self, address string) *link {
	l := &link{address: address, dialer: dialer, ctx: alive, readers: readers, returns: newReturnSignal()}
	l.peer = l.returns
	l.header = fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: %s\r\n%s: %s\r\n%s: %v\r\nTransfer-Encoding: chunked\r\n\r\n",
		Path, address, FromHeader, self, ReleaseHeader, release.Current)
	return l
}

// ready blocks until a body may be sent. While too many requests are pending, it waits up to timeout for each
// response. It is not an error if the peer has closed an idle connection.
//
// It returns a *rejection if the peer rejects a request, and another error if the peer does not respond. In both
// cases the connection is closed and all pending requests count as lost.
func (l *link) ready(timeout time.Duration) error {
	err := l.drainResponses()
	if unsent := l.unsent; err == nil && unsent != nil {
		l.unsent = nil
		err = l.write(timeout, unsent)
	}
	if err == nil && len(l.pending) > 0 && isClosed(l.overdue) {
		l.detach(timeout)
	}
	if err == nil && l.open && (time.Since(l.begun) >= maxRequestAge || l.size >= maxRequestBytes) {
		err = l.endRequest(timeout)
	}
	if err == nil && !l.open {
		err = l.awaitOrDetach(maxPendingRequests-1, timeout)
	}
	switch {
	case err == nil:
		if l.guard != nil && l.conn != nil && !l.open && time.Since(l.dialled) >= auth.ConnLifetime {
			l.renew(timeout)
		}
		return nil
	case l.responded && !errors.As(err, new(*rejection)) && !errors.Is(err, errNoResponse) && !isTimeout(err):
		l.close() // the next body uses a new connection
		return nil
	default:
		l.close()
		return err
	}
}

// transmit sends one body that holds the given number of messages. It must follow ready, and does not replace the
// connection that ready left, so the body can be encoded for the release at the other end. It returns the same errors
// as ready.
func (l *link) transmit(body []byte, messages int, timeout time.Duration) error {
	err := l.dial()
	if err != nil {
		l.lost.add(traffic{messages, 1})
		return err
	}
	if err = l.write(timeout, l.chunk(body, messages)); err != nil {
		l.close()
	}
	if cap(l.buf) > maxPooled {
		l.buf = nil
	}
	return err
}

// chunk records a body as pending and returns its chunked encoding, preceded by the request header if no request is
// open. It returns a single slice because with TLS each write becomes a separate record and packet.
func (l *link) chunk(body []byte, messages int) []byte {
	l.buf = l.buf[:0]
	if !l.open {
		l.buf = append(l.buf, l.header...)
		l.open, l.begun, l.size = true, time.Now(), 0
		if len(l.pending) == 0 {
			l.overdue = l.peer.nextReturn()
		}
		l.pending = append(l.pending, traffic{})
	}
	l.size += len(body)
	l.pending[len(l.pending)-1].add(traffic{messages, 1})
	l.buf = append(strconv.AppendInt(l.buf, int64(len(body)), 16), "\r\n"...)
	l.buf = append(append(l.buf, body...), "\r\n"...)
	return l.buf
}

// finish ends the last request and waits up to timeout for each outstanding response. It returns the same errors as
// ready.
func (l *link) finish(timeout time.Duration) (err error) {
	if l.open {
		err = l.endRequest(timeout)
	}
	if err == nil {
		err = l.awaitOrDetach(0, timeout)
	}
	if err != nil {
		l.close()
	}
	return err
}

// awaitOrDetach waits until no more than most requests are pending. If the peer returns after a silence first, it
// detaches the connection instead.
func (l *link) awaitOrDetach(most int, timeout time.Duration) error {
	begin := time.Now()
	err := l.awaitResponses(most, timeout, true)
	if errors.Is(err, errOverdue) {
		l.detach(timeout - time.Since(begin))
		return nil
	}
	return err
}

// detach makes the next body use a new connection. Requests in flight on the old one get up to timeout to complete in
// the background, because they may be about to arrive and are never resent.
func (l *link) detach(timeout time.Duration) {
	old := l.peerConn
	old.deliveryCounts = deliveryCounts{}
	l.peerConn = peerConn{peer: l.returns, deliveryCounts: l.deliveryCounts}
	l.readers.Go(func() {
		_ = old.finish(timeout) // close counts the pending requests as lost
		old.close()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.detachedCounts.add(old.deliveryCounts)
	})
}

// takeCounts returns the traffic that was delivered and lost since the last call.
func (l *link) takeCounts() (arrived, lost traffic) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.add(l.detachedCounts)
	arrived, lost = l.arrived, l.lost
	l.detachedCounts, l.deliveryCounts = deliveryCounts{}, deliveryCounts{}
	return arrived, lost
}

// renew switches to a new connection, which is authenticated with the newest credentials. If dialing fails, the old
// connection is used for another renewRetryDelay.
func (l *link) renew(timeout time.Duration) {
	conn, err := l.connect(nil)
	if err != nil {
		l.dialled = l.dialled.Add(renewRetryDelay)
		return
	}
	l.detach(timeout)
	l.adopt(conn)
}

func (l *link) dial() error {
	if l.conn != nil {
		return nil
	}
	returned := l.returns.nextReturn()
	conn, err := l.connect(returned)
	if err != nil && isClosed(returned) {
		conn, err = l.connect(nil)
	}
	if err != nil {
		return err
	}
	l.adopt(conn)
	return nil
}

// adopt starts using a new connection.
func (l *link) adopt(conn net.Conn) {
	answers, theirs := make(chan error, maxPendingRequests+1), new(atomic.Uint32)
	l.conn, l.responses, l.peerRelease, l.writeDeadline, l.responded, l.dialled = conn, answers, theirs, time.Time{}, false, time.Now()
	l.stopAfterFunc = context.AfterFunc(l.ctx, func() { conn.Close() })
	l.readers.Go(func() { readResponses(conn, answers, theirs) })
}

// connect dials and authenticates a connection. Closing giveUp aborts it.
func (l *link) connect(giveUp <-chan struct{}) (net.Conn, error) {
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	go func() {
		select {
		case <-giveUp:
			cancel()
		case <-ctx.Done():
		}
	}()
	return l.guard.Dial(ctx, func(ctx context.Context) (net.Conn, error) {
		conn, err := l.dialer.DialContext(ctx, "tcp", l.address)
		return socket.Quick(conn), err
	})
}
