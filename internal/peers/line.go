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
	"github.com/sequitur-kv/sequitur/internal/door"
)

// peerConn is a connection to a peer, and the requests on it.
type peerConn struct {
	peer *returnSignal

	conn          net.Conn        // nil: none
	stopAfterFunc func() bool     // stops closing conn with the transport
	peerRelease   *atomic.Uint32  // the release that the last answer on conn has named; nil: no conn
	responses     <-chan error    // to the requests on conn, in their order; then why there are no more
	responded     bool            // there was an answer on conn
	deferredErr   error           // what was heard and not told yet
	pending       []traffic       // requests without an answer
	overdue       <-chan struct{} // closed if the peer has returned since the last answer, or since the first request of sent
	open          bool            // the last request has no end yet
	begun         time.Time       // when it began
	size          int             // bytes in its chunks
	writeDeadline time.Time       // the write deadline
	dialled       time.Time       // when conn was made
	unsent        []byte          // the rest of a chunk that was offered; ready writes it

	deliveryCounts // since it was last counted
}

// traffic is what one request carries.
type traffic struct{ messages, bodies int }

func (s *traffic) add(more traffic) {
	s.messages += more.messages
	s.bodies += more.bodies
}

// deliveryCounts is what became of requests.
type deliveryCounts struct{ arrived, lost traffic }

func (t *deliveryCounts) add(more deliveryCounts) {
	t.arrived.add(more.arrived)
	t.lost.add(more.lost)
}

// rejection is what a peer says against a request. Temporary ones are not worth a warning.
type rejection struct {
	reason    string
	temporary bool
}

func (r *rejection) Error() string { return "peers: the peer answers: " + r.reason }

var (
	errNoResponse  = errors.New("peers: the peer does not answer")
	errUnsolicited = errors.New("peers: the peer answers what was not asked")
	errOverdue     = errors.New("peers: the peer is back, and has not answered")
)

const endOfRequest = "0\r\n\r\n"

// release is that of the process at the other end; zero until it has answered, and before 0.4.0.
// It counts for this connection only: the next one may reach a node that has gone back to an
// earlier release.
func (l *peerConn) release() release.Number {
	if l.peerRelease == nil {
		return 0
	}
	return release.Number(l.peerRelease.Load())
}

// finish ends the last request and waits until all are answered, for at most timeout each, whether the peer returns or not.
func (l *peerConn) finish(timeout time.Duration) (err error) {
	if l.open {
		err = l.endRequest(timeout)
	}
	if err == nil {
		err = l.awaitResponses(0, timeout, false)
	}
	return err
}

// endRequest ends the last request.
func (l *peerConn) endRequest(timeout time.Duration) error {
	l.open = false
	return l.write(timeout, []byte(endOfRequest))
}

// write writes a part of a request.
func (l *peerConn) write(timeout time.Duration, part []byte) error {
	var err error
	if by := time.Now().Add(timeout); by.Sub(l.writeDeadline) > timeout/4 { // to move it costs as much as a small body
		l.writeDeadline, err = by, l.conn.SetWriteDeadline(by)
	}
	if err == nil {
		_, err = l.conn.Write(part)
	}
	if err == nil {
		return nil
	}
	// Who refuses a request closes the connection while it is written, and has said why.
	if said := l.awaitResponses(0, rejectionWait, false); said != nil && !errors.Is(said, errNoResponse) {
		return said
	}
	return err
}

// rejectionWait is how long answers are waited for after a request that could not be written.
const rejectionWait = 50 * time.Millisecond

// recordResponse takes an answer; what is wrong with it is told by settle.
func (l *peerConn) recordResponse(answer error) {
	l.deferredErr = cmp.Or(l.deferredErr, l.handleResponse(answer))
}

// drainResponses takes the answers that have come.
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

// awaitResponses waits until at most so many requests have no answer. An eager caller gets errOverdue as soon as the peer
// returns, since a new connection is faster then.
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

// handleResponse takes the answer to the first request that has none.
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

// close gives the connection up; the next body dials anew.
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
	if conn, ok := door.Wire(l.conn).(interface{ SetLinger(int) error }); ok && unanswered {
		_ = conn.SetLinger(0) // what has not left yet never does: the system would try for minutes, and a write would be made late
	}
	l.conn.Close()
	l.conn, l.responses, l.stopAfterFunc, l.peerRelease = nil, nil, nil, nil
}

// parseRejection reads what a peer that is no 204 says.
func parseRejection(response *http.Response) *rejection {
	var said struct {
		Error string `json:"error"`
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, 4<<10)) // what was read up to an error may do
	if json.Unmarshal(bytes.TrimSpace(text), &said) != nil || said.Error == "" {
		said.Error = fmt.Sprintf("it answers with HTTP status %d, so it is no node of a store", response.StatusCode)
	}
	return &rejection{reason: said.Error, temporary: response.StatusCode == http.StatusServiceUnavailable}
}

// Bounds of what the other side says.
const (
	maxResponseBytes     = 16 << 10    // bytes
	rejectionBodyTimeout = time.Second // for the rest of a refusal
)

// readResponses reads what the other side says: nil for a 204, and why nothing more comes at the end.
func readResponses(conn net.Conn, answers chan<- error, theirs *atomic.Uint32) {
	defer conn.Close()
	bound := &io.LimitedReader{R: conn}
	reader := bufio.NewReader(bound)
	tell := func(err error) (heard bool) {
		select {
		case answers <- err:
			return true
		default: // it says more than it was asked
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

// readResponse reads one answer; last tells that the other side says no more.
func readResponse(conn net.Conn, reader *bufio.Reader, theirs *atomic.Uint32) (last bool, err error) {
	response, err := http.ReadResponse(reader, nil)
	if err != nil {
		return true, err
	}
	if response.StatusCode == http.StatusNoContent {
		theirs.Store(uint32(release.Parse(response.Header.Get(ReleaseHeader))))
		return response.Close, response.Body.Close()
	}
	// Its body is not closed, which would read all of it.
	if err := conn.SetReadDeadline(time.Now().Add(rejectionBodyTimeout)); err != nil {
		return true, err
	}
	return true, parseRejection(response)
}
