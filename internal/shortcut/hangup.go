package shortcut

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// watchDelay is how long a handler waits at least, and half of how long at most, before a goroutine
// looks whether its client is still there. Most requests that wait are answered much sooner.
const watchDelay = 25 * time.Millisecond

// disconnectContext is the context of the requests on a connection. It ends when the client goes while a
// handler waits, and with the connection.
type disconnectContext struct {
	context.Context
	cancel context.CancelFunc
	conn   net.Conn

	mu              sync.Mutex
	timer           *time.Timer
	armed           bool
	running         bool          // a handler, which may be watched
	startedAfterArm bool          // it has begun after the timer was set
	reading         chan struct{} // closed when the goroutine that watches has read; nil: none does
	read            []byte
}

func (h *disconnectContext) begin(ctx context.Context, conn net.Conn) {
	h.Context, h.cancel = context.WithCancel(ctx)
	h.conn = conn
}

// Done begins to watch the client: only a handler that is about to wait asks for it.
func (h *disconnectContext) Done() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.running && !h.armed && h.reading == nil {
		h.arm(watchDelay)
	}
	return h.Context.Done()
}

// WatchClient has the context of a request end as soon as its client goes, without patience. It is
// for a handler that is about to wait, and must not act for a client that is gone.
func WatchClient(ctx context.Context) {
	if h, ok := ctx.(*disconnectContext); ok {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.arm(0)
	}
}

// arm sets the timer. No request stops it, so a busy connection sets it once for many requests.
func (h *disconnectContext) arm(after time.Duration) {
	h.armed, h.startedAfterArm = true, false
	if h.timer == nil {
		h.timer = time.AfterFunc(after, h.watch)
	} else {
		h.timer.Reset(after)
	}
}

// enter says that a handler begins.
func (h *disconnectContext) enter() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running, h.startedAfterArm = true, true
}

// leave says that the handler has returned. If the client was watched, the read deadline has changed,
// and ahead is what has come of the next request.
func (h *disconnectContext) leave() (ahead []byte, watched bool) {
	h.mu.Lock()
	reading := h.reading
	h.running, h.reading = false, nil
	h.mu.Unlock()
	if reading == nil {
		return nil, false
	}
	_ = h.conn.SetReadDeadline(time.Unix(1, 0)) // it fails if the connection is closed, and then the read does too
	<-reading
	return h.read, true
}

// watch reads from the connection if the handler has waited long.
func (h *disconnectContext) watch() {
	reading := h.beginReading()
	if reading == nil {
		return
	}
	defer close(reading)
	buf := make([]byte, 1)
	n, err := h.conn.Read(buf)
	if h.read = buf[:n]; err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		h.cancel()
	}
}

func (h *disconnectContext) beginReading() chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.armed = false
	switch {
	case !h.running, h.reading != nil:
	case h.startedAfterArm:
		h.arm(watchDelay)
	default:
		_ = h.conn.SetReadDeadline(time.Time{}) // as in leave
		h.reading = make(chan struct{})
		return h.reading
	}
	return nil
}
