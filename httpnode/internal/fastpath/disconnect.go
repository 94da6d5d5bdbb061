package fastpath

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// detectionDelay is how long a handler must have waited before a goroutine starts to check whether its client has
// disconnected. The actual delay is between one and two times this value. Most requests complete much sooner.
const detectionDelay = 25 * time.Millisecond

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

func (d *disconnectContext) init(ctx context.Context, conn net.Conn) {
	d.Context, d.cancel = context.WithCancel(ctx)
	d.conn = conn
}

// Done implements context.Context. It also starts the timer that triggers a check for a client disconnect, because a
// call to Done shows that the handler is about to block.
func (d *disconnectContext) Done() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.running && !d.armed && d.reading == nil {
		d.armTimer(detectionDelay)
	}
	return d.Context.Done()
}

type disconnectKey struct{}

// Value implements context.Context. It returns d for disconnectKey, so that d can be found from a derived context.
func (d *disconnectContext) Value(key any) any {
	if key == (disconnectKey{}) {
		return d
	}
	return d.Context.Value(key)
}

// DetectDisconnectNow starts watching for a client disconnect, which cancels ctx, immediately instead of after the
// usual delay. Call it in a handler that is about to block, and must not continue if its client disconnects meanwhile.
func DetectDisconnectNow(ctx context.Context) {
	if h, ok := ctx.Value(disconnectKey{}).(*disconnectContext); ok {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.armTimer(0)
	}
}

// armTimer schedules disconnect detection after the given delay. The timer is not stopped when a request completes, so
// a busy connection sets it only once for many requests.
func (d *disconnectContext) armTimer(after time.Duration) {
	d.armed, d.startedAfterArm = true, false
	if d.timer == nil {
		d.timer = time.AfterFunc(after, d.detectDisconnect)
	} else {
		d.timer.Reset(after)
	}
}

// handlerStarted records that a handler has started.
func (d *disconnectContext) handlerStarted() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.running, d.startedAfterArm = true, true
}

// handlerReturned records that the HTTP handler has returned, and stops the background read that detects a client
// disconnect. detecting is true if that read had started. In that case the connection's read deadline has changed, and
// ahead holds any bytes of the next request that it consumed.
func (d *disconnectContext) handlerReturned() (ahead []byte, detecting bool) {
	d.mu.Lock()
	reading := d.reading
	d.running, d.reading = false, nil
	d.mu.Unlock()
	if reading == nil {
		return nil, false
	}
	_ = d.conn.SetReadDeadline(time.Unix(1, 0)) // it fails if the connection is closed, and then the read does too
	<-reading
	return d.read, true
}

// detectDisconnect runs when the timer fires. If the handler has waited long enough, it reads from the connection to
// detect a disconnect.
func (d *disconnectContext) detectDisconnect() {
	reading := d.tryStartDetection()
	if reading == nil {
		return
	}
	defer close(reading)
	buf := make([]byte, 1)
	n, err := d.conn.Read(buf)
	if d.read = buf[:n]; err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		d.cancel()
	}
}

func (d *disconnectContext) tryStartDetection() chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.armed = false
	switch {
	case !d.running, d.reading != nil:
	case d.startedAfterArm:
		d.armTimer(detectionDelay)
	default:
		_ = d.conn.SetReadDeadline(time.Time{}) // on a closed connection the read fails too
		d.reading = make(chan struct{})
		return d.reading
	}
	return nil
}
