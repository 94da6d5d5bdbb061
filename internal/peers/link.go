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
	"github.com/sequitur-kv/sequitur/internal/door"
	"github.com/sequitur-kv/sequitur/internal/socket"
)

// A request has no end while bodies keep coming: each is a chunk of it, and costs both sides less than a
// request of its own. It ends, so that its answer tells what arrived, when nothing came for a while or when
// it has had its time; the next one follows at once, without the answer.
const (
	maxRequestAge      = 500 * time.Millisecond // from its beginning to its last chunk
	maxRequestBytes    = 1 << 20                // after which no more chunks follow
	maxPendingRequests = 2                      // not answered yet; with so many the sender waits

	renewRetryDelay = time.Second // after a connection that was to take the place of another one was not to be had
)

// link is one persistent connection to a peer, dialled when it is first needed. What travels on it is
// plain HTTP/1.1 that any server understands; http.Client could not pipeline it, and its goroutines for each
// connection would cost more than everything else on the way of a message.
// It has one user at a time.
type link struct {
	address string
	header  []byte // of every request
	dialer  Dialer
	ctx     context.Context // its end breaks every delivery off
	readers *sync.WaitGroup // of answers
	returns *returnSignal   // of the peer
	door    *door.Door      // nil: no proof is needed

	buf []byte
	peerConn

	mu             sync.Mutex
	detachedCounts deliveryCounts // of connections that were left
}

func newLink(alive context.Context, dialer Dialer, readers *sync.WaitGroup, self, address string) *link {
	l := &link{address: address, dialer: dialer, ctx: alive, readers: readers, returns: newReturnSignal()}
	l.peer = l.returns
	l.header = fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: %s\r\n%s: %s\r\n%s: %v\r\nTransfer-Encoding: chunked\r\n\r\n",
		Path, address, FromHeader, self, ReleaseHeader, release.Current)
	return l
}

// ready waits until a body may be sent: while too many requests have no answer, for at most timeout each. A connection
// that the other side has closed while it rested is no trouble. Errors: *refusal when the peer refuses a request, any other
// when it does not answer; the connection is closed then, and all that was not answered counts as lost.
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
		if l.door != nil && l.conn != nil && !l.open && time.Since(l.dialled) >= door.Lifetime {
			l.renew(timeout)
		}
		return nil
	case l.responded && !errors.As(err, new(*rejection)) && !errors.Is(err, errNoResponse) && !isTimeout(err):
		l.close() // the next body goes over a new one
		return nil
	default:
		l.close()
		return err
	}
}

// transmit sends one body of so many messages, after ready. It keeps the connection that ready has
// left, so the body can be encoded for the release at its other end. Errors are as of ready.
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

// chunk counts a body as sent, and returns its bytes, behind the head of a request if none is open. They
// are one piece: where there is TLS, each write is a record of its own and a packet.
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

// finish ends the last request and waits until all are answered, for at most timeout each. Errors are as of ready.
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

// awaitOrDetach waits until at most so many requests have no answer, or the peer returns: then the connection is left.
func (l *link) awaitOrDetach(most int, timeout time.Duration) error {
	begin := time.Now()
	err := l.awaitResponses(most, timeout, true)
	if errors.Is(err, errOverdue) {
		l.detach(timeout - time.Since(begin))
		return nil
	}
	return err
}

// detach has the next body go over a new connection. What is under way on the old one still gets timeout to arrive: it
// may be a moment from it, and nothing is sent again.
func (l *link) detach(timeout time.Duration) {
	old := l.peerConn
	old.deliveryCounts = deliveryCounts{}
	l.peerConn = peerConn{peer: l.returns, deliveryCounts: l.deliveryCounts}
	l.readers.Go(func() {
		_ = old.finish(timeout) // close counts what was not answered
		old.close()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.detachedCounts.add(old.deliveryCounts)
	})
}

// takeCounts returns what arrived and what was lost since it was last called.
func (l *link) takeCounts() (arrived, lost traffic) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.add(l.detachedCounts)
	arrived, lost = l.arrived, l.lost
	l.detachedCounts, l.deliveryCounts = deliveryCounts{}, deliveryCounts{}
	return arrived, lost
}

// renew has the next body go over a connection with the newest proof. If there is none to be had, the old one does for a while.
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

// adopt goes on with a new connection.
func (l *link) adopt(conn net.Conn) {
	answers, theirs := make(chan error, maxPendingRequests+1), new(atomic.Uint32)
	l.conn, l.responses, l.peerRelease, l.writeDeadline, l.responded, l.dialled = conn, answers, theirs, time.Time{}, false, time.Now()
	l.stopAfterFunc = context.AfterFunc(l.ctx, func() { conn.Close() })
	l.readers.Go(func() { readResponses(conn, answers, theirs) })
}

// connect makes a connection, unless it is given up before.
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
	return l.door.Dial(ctx, func(ctx context.Context) (net.Conn, error) {
		conn, err := l.dialer.DialContext(ctx, "tcp", l.address)
		return socket.Quick(conn), err
	})
}
