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
	requestTime  = 500 * time.Millisecond // from its beginning to its last chunk
	requestBytes = 1 << 20                // after which no more chunks follow
	requestsOpen = 2                      // not answered yet; with so many the sender waits

	renewAgain = time.Second // after a connection that was to take the place of another one was not to be had
)

// link is one persistent connection to a peer, dialled when it is first needed. What travels on it is
// plain HTTP/1.1 that any server understands; http.Client could not pipeline it, and its goroutines for each
// connection would cost more than everything else on the way of a message.
// It has one user at a time.
type link struct {
	address string
	head    []byte // of every request
	dialer  Dialer
	alive   context.Context // its end breaks every delivery off
	readers *sync.WaitGroup // of answers
	returns *returns        // of the peer
	door    *door.Door      // nil: no proof is needed

	buf []byte
	line

	mu   sync.Mutex
	left tally // of connections that were left
}

func newLink(alive context.Context, dialer Dialer, readers *sync.WaitGroup, self, address string) *link {
	l := &link{address: address, dialer: dialer, alive: alive, readers: readers, returns: newReturns()}
	l.peer = l.returns
	l.head = fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: %s\r\n%s: %s\r\n%s: %v\r\nTransfer-Encoding: chunked\r\n\r\n",
		Path, address, FromHeader, self, ReleaseHeader, release.Current)
	return l
}

// ready waits until a body may be sent: while too many requests have no answer, for at most timeout each. A connection
// that the other side has closed while it rested is no trouble. Errors: *refusal when the peer refuses a request, any other
// when it does not answer; the connection is closed then, and all that was not answered counts as lost.
func (l *link) ready(timeout time.Duration) error {
	err := l.settle()
	if unsent := l.unsent; err == nil && unsent != nil {
		l.unsent = nil
		err = l.write(timeout, unsent)
	}
	if err == nil && len(l.sent) > 0 && isClosed(l.owing) {
		l.leave(timeout)
	}
	if err == nil && l.open && (time.Since(l.begun) >= requestTime || l.size >= requestBytes) {
		err = l.end(timeout)
	}
	if err == nil && !l.open {
		err = l.clear(requestsOpen-1, timeout)
	}
	switch {
	case err == nil:
		if l.door != nil && l.conn != nil && !l.open && time.Since(l.dialled) >= door.Lifetime {
			l.renew(timeout)
		}
		return nil
	case l.proven && !errors.As(err, new(*refusal)) && !errors.Is(err, errSilent) && !isTimeout(err):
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
		l.lost.add(shipment{messages, 1})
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
		l.buf = append(l.buf, l.head...)
		l.open, l.begun, l.size = true, time.Now(), 0
		if len(l.sent) == 0 {
			l.owing = l.peer.since()
		}
		l.sent = append(l.sent, shipment{})
	}
	l.size += len(body)
	l.sent[len(l.sent)-1].add(shipment{messages, 1})
	l.buf = append(strconv.AppendInt(l.buf, int64(len(body)), 16), "\r\n"...)
	l.buf = append(append(l.buf, body...), "\r\n"...)
	return l.buf
}

// finish ends the last request and waits until all are answered, for at most timeout each. Errors are as of ready.
func (l *link) finish(timeout time.Duration) (err error) {
	if l.open {
		err = l.end(timeout)
	}
	if err == nil {
		err = l.clear(0, timeout)
	}
	if err != nil {
		l.close()
	}
	return err
}

// clear waits until at most so many requests have no answer, or the peer returns: then the connection is left.
func (l *link) clear(most int, timeout time.Duration) error {
	begin := time.Now()
	err := l.await(most, timeout, true)
	if errors.Is(err, errOverdue) {
		l.leave(timeout - time.Since(begin))
		return nil
	}
	return err
}

// leave has the next body go over a new connection. What is under way on the old one still gets timeout to arrive: it
// may be a moment from it, and nothing is sent again.
func (l *link) leave(timeout time.Duration) {
	old := l.line
	old.tally = tally{}
	l.line = line{peer: l.returns, tally: l.tally}
	l.readers.Go(func() {
		_ = old.finish(timeout) // close counts what was not answered
		old.close()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.left.add(old.tally)
	})
}

// count returns what arrived and what was lost since it was last called.
func (l *link) count() (arrived, lost shipment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.add(l.left)
	arrived, lost = l.arrived, l.lost
	l.left, l.tally = tally{}, tally{}
	return arrived, lost
}

// renew has the next body go over a connection with the newest proof. If there is none to be had, the old one does for a while.
func (l *link) renew(timeout time.Duration) {
	conn, err := l.connect(nil)
	if err != nil {
		l.dialled = l.dialled.Add(renewAgain)
		return
	}
	l.leave(timeout)
	l.take(conn)
}

func (l *link) dial() error {
	if l.conn != nil {
		return nil
	}
	returned := l.returns.since()
	conn, err := l.connect(returned)
	if err != nil && isClosed(returned) {
		conn, err = l.connect(nil)
	}
	if err != nil {
		return err
	}
	l.take(conn)
	return nil
}

// take goes on with a new connection.
func (l *link) take(conn net.Conn) {
	answers, theirs := make(chan error, requestsOpen+1), new(atomic.Uint32)
	l.conn, l.answers, l.theirs, l.writeBy, l.proven, l.dialled = conn, answers, theirs, time.Time{}, false, time.Now()
	l.unbind = context.AfterFunc(l.alive, func() { conn.Close() })
	l.readers.Go(func() { readAnswers(conn, answers, theirs) })
}

// connect makes a connection, unless it is given up before.
func (l *link) connect(giveUp <-chan struct{}) (net.Conn, error) {
	ctx, cancel := context.WithCancel(l.alive)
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
