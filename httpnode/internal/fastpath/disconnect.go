package fastpath

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// watchDelay delays the goroutine that detects a disconnect. It starts once a handler has waited between one and two
// times this long. Most requests complete much sooner.
const watchDelay = 25 * time.Millisecond

// disconnectContext is the context of all requests on a connection. It is canceled when the connection is closed, or
// when the client disconnects while a handler is waiting.
type disconnectContext struct {
	context.Context
	cancel context.CancelFunc
	conn   net.Conn

	mu              sync.Mutex
	timer           *time.Timer
	armed           bool
	running         bool          // a handler is running
	startedAfterArm bool          // the handler started after the timer was set
	reading         chan struct{} // closed when the watching goroutine's read returns; nil if there is none
	read            []byte
}

func (h *disconnectContext) begin(ctx context.Context, conn net.Conn) {
	h.Context, h.cancel = context.WithCancel(ctx)
	h.conn = conn
}

// Done also starts the timer for disconnect detection, since only a handler that is about to wait calls it.
func (h *disconnectContext) Done() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.running && !h.armed && h.reading == nil {
		h.arm(watchDelay)
	}
	return h.Context.Done()
}

// WatchClient starts disconnect detection for a request's context immediately instead of after a delay. It is for a
// handler that is about to wait, and must not act once its client is gone.
func WatchClient(ctx context.Context) {
	if h, ok := ctx.(*disconnectContext); ok {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.arm(0)
	}
}

// arm sets the timer. Requests never stop it, so a busy connection sets it once for many requests.
func (h *disconnectContext) arm(after time.Duration) {
	h.armed, h.startedAfterArm = true, false
	if h.timer == nil {
		h.timer = time.AfterFunc(after, h.watch)
	} else {
		h.timer.Reset(after)
	}
}

// enter records that a handler has started.
func (h *disconnectContext) enter() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running, h.startedAfterArm = true, true
}

// leave records that the handler has returned. If watched is true, the read deadline has changed, and ahead holds any
// bytes read from the next request.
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

// watch runs when the timer fires. If the handler has waited long enough, it reads from the connection to detect a
// disconnect.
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
