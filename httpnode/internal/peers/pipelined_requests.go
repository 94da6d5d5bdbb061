package peers

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// peerConn is one connection to a peer, with the state of its pipelined requests.
type peerConn struct {
	peer *returnSignal

	conn          net.Conn        // nil if not connected
	stopAfterFunc func() bool     // stops conn from being closed with the transport
	peerRelease   *atomic.Uint32  // release in the last response on conn; nil without conn
	responses     <-chan error    // one result per request, in order, then the error that ended conn
	responded     bool            // a response has arrived on conn
	deferredErr   error           // error from recordResponse, returned by drainResponses
	pending       []traffic       // requests awaiting a response
	overdue       <-chan struct{} // closed if the peer has returned since the last response or the oldest pending request
	open          bool            // the last request has not ended
	begun         time.Time       // when the last request began
	size          int             // body bytes in the last request
	writeDeadline time.Time       // current write deadline
	dialled       time.Time       // when conn was dialed
	unsent        []byte          // remainder of a partly offered chunk; ready writes it

	deliveryCounts // since the last takeCounts
}

// traffic counts messages and bodies, for example those of one request.
type traffic struct{ messages, bodies int }

func (s *traffic) add(more traffic) {
	s.messages += more.messages
	s.bodies += more.bodies
}

// deliveryCounts counts delivered and lost traffic.
type deliveryCounts struct{ arrived, lost traffic }

func (t *deliveryCounts) add(more deliveryCounts) {
	t.arrived.add(more.arrived)
	t.lost.add(more.lost)
}

// rejection is an error response from a peer. Temporary rejections are not logged as warnings.
type rejection struct {
	reason    string
	temporary bool
}

func (r *rejection) Error() string { return "peers: rejected by the peer: " + r.reason }

var (
	errNoResponse  = errors.New("peers: no response from the peer")
	errUnsolicited = errors.New("peers: unsolicited response from the peer")
	errOverdue     = errors.New("peers: the peer is reachable again, but has not responded on this connection")
)

const endOfRequest = "0\r\n\r\n"

// release returns the peer's release, or zero if it has not responded yet or is older than 0.4.0. The result holds
// for this connection only: the next one may reach a node that was downgraded.
func (l *peerConn) release() release.Number {
	if l.peerRelease == nil {
		return 0
	}
	return release.Number(l.peerRelease.Load())
}

// finish ends the last request and waits up to timeout for each outstanding response. Unlike link.finish, it keeps
// waiting when the peer returns.
func (l *peerConn) finish(timeout time.Duration) (err error) {
	if l.open {
		err = l.endRequest(timeout)
	}
	if err == nil {
		err = l.awaitResponses(0, timeout, false)
	}
	return err
}

// endRequest writes the final chunk of the last request.
func (l *peerConn) endRequest(timeout time.Duration) error {
	l.open = false
	return l.write(timeout, []byte(endOfRequest))
}

// write writes a part of a request.
func (l *peerConn) write(timeout time.Duration, part []byte) error {
	var err error
	if by := time.Now().Add(timeout); by.Sub(l.writeDeadline) > timeout/4 { // moving the deadline costs as much as a small body
		l.writeDeadline, err = by, l.conn.SetWriteDeadline(by)
	}
	if err == nil {
		_, err = l.conn.Write(part)
	}
	if err == nil {
		return nil
	}
	// A peer that rejects a request closes the connection during the write. Prefer its response, which has the
	// reason.
	if rejected := l.awaitResponses(0, rejectionWait, false); rejected != nil && !errors.Is(rejected, errNoResponse) {
		return rejected
	}
	return err
}

// rejectionWait is how long to wait for responses after a failed write.
const rejectionWait = 50 * time.Millisecond

// recordResponse handles a response, and saves any error for drainResponses to return.
func (l *peerConn) recordResponse(answer error) {
	l.deferredErr = cmp.Or(l.deferredErr, l.handleResponse(answer))
}

// drainResponses handles the responses that have arrived, without blocking.
func (l *peerConn) drainResponses() error {
	for l.deferredErr == nil {
		select {
		case err := <-l.responses:
			if err := l.handleResponse(err); err != nil {
				return err
			}
		default:
			return nil
		}
	}
	return l.deferredErr
}

// awaitResponses waits until no more than most requests are pending. If eager is set, it returns errOverdue as soon
// as the peer returns after a silence, because a new connection is faster then.
func (l *peerConn) awaitResponses(most int, timeout time.Duration, eager bool) error {
	if len(l.pending) <= most {
		return nil
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for len(l.pending) > most {
		var overdue <-chan struct{}
		if eager {
			overdue = l.overdue
		}
		select {
		case <-overdue:
			return errOverdue
		case err := <-l.responses:
			if err := l.handleResponse(err); err != nil {
				return err
			}
			timer.Reset(timeout)
		case <-timer.C:
			if err := l.drainResponses(); err != nil || len(l.pending) <= most { // this process may have been paused
				return err
			}
			return errNoResponse
		}
	}
	return nil
}

// handleResponse matches a response to the oldest pending request.
func (l *peerConn) handleResponse(err error) error {
	switch ended := len(l.pending); {
	case err != nil:
		return err
	case ended == 0, ended == 1 && l.open:
		return errUnsolicited
	}
	l.responded = true
	l.arrived.add(l.pending[0])
	l.pending = append(l.pending[:0], l.pending[1:]...)
	l.overdue = l.peer.nextReturn()
	return nil
}

// close closes the connection and counts pending requests as lost. The next body dials again.
func (l *peerConn) close() {
	unanswered := len(l.pending) > 0
	for _, s := range l.pending {
		l.lost.add(s)
	}
	l.pending, l.open, l.deferredErr, l.unsent = l.pending[:0], false, nil, nil
	if l.conn == nil {
		return
	}
	l.stopAfterFunc()
	if conn, ok := auth.NetConn(l.conn).(interface{ SetLinger(int) error }); ok && unanswered {
		_ = conn.SetLinger(0) // discard unsent data: the kernel would retry for minutes and deliver a write late
	}
	l.conn.Close()
	l.conn, l.responses, l.stopAfterFunc, l.peerRelease = nil, nil, nil, nil
}

// parseRejection extracts the reason from a response whose status is not 204.
func parseRejection(response *http.Response) *rejection {
	var body struct {
		Error string `json:"error"`
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, 4<<10)) // a partial body may be enough
	if json.Unmarshal(bytes.TrimSpace(text), &body) != nil || body.Error == "" {
		body.Error = fmt.Sprintf("unexpected HTTP status %d; the server is not a Sequitur node", response.StatusCode)
	}
	return &rejection{reason: body.Error, temporary: response.StatusCode == http.StatusServiceUnavailable}
}

// Limits on a peer's responses.
const (
	maxResponseBytes     = 16 << 10    // bytes
	rejectionBodyTimeout = time.Second // for reading the body of a rejection
)

// readResponses reads responses from conn and sends nil for each 204. Its last value is the error that ended the
// connection.
func readResponses(conn net.Conn, answers chan<- error, theirs *atomic.Uint32) {
	defer conn.Close()
	bound := &io.LimitedReader{R: conn}
	reader := bufio.NewReader(bound)
	tell := func(err error) (heard bool) {
		select {
		case answers <- err:
			return true
		default: // more responses than requests
			return false
		}
	}
	for {
		bound.N = maxResponseBytes
		last, err := readResponse(conn, reader, theirs)
		if !tell(err) || err != nil {
			return
		}
		if last {
			tell(io.EOF)
			return
		}
	}
}

// readResponse reads one response. last is true if no more will follow.
func readResponse(conn net.Conn, reader *bufio.Reader, theirs *atomic.Uint32) (last bool, err error) {
	response, err := http.ReadResponse(reader, nil)
	if err != nil {
		return true, err
	}
	if response.StatusCode == http.StatusNoContent {
		theirs.Store(uint32(release.Parse(response.Header.Get(ReleaseHeader))))
		return response.Close, response.Body.Close()
	}
	// Do not close the body: that would read all of it.
	if err := conn.SetReadDeadline(time.Now().Add(rejectionBodyTimeout)); err != nil {
		return true, err
	}
	return true, parseRejection(response)
}
