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
	"time"

	"github.com/sequitur-kv/sequitur/internal/auth"
)

// peerConn is one connection to a peer, with the state of its pipelined requests.
type peerConn struct {
	peerReachable *reachableSignal

	conn          net.Conn       // nil if not connected
	reversed      *reversedConn  // the connection below conn, if the peer has opened it
	stopAfterFunc func() bool    // cancels the callback that closes conn when the transport closes
	responses     <-chan error   // one result per request, in order, then the error that ended conn
	responded     bool           // a response has arrived on conn
	deferredErr   error          // error from recordResponse, returned by drainResponses
	pending       []trafficCount // requests awaiting a response
	waitingSince  time.Time      // when the last response arrived, or a request began while none was pending
	// overdue signals that this connection should be replaced. It is closed if the peer becomes reachable after an
	// outage while requests on the connection still await a response. It is renewed at each response, and when a
	// request starts while no other is pending.
	overdue       <-chan struct{}
	open          bool      // the body of the last request is still open for more chunks
	begun         time.Time // when the last request began
	size          int       // body bytes in the last request
	writeDeadline time.Time // current write deadline
	dialled       time.Time // when conn was dialed
	unsent        []byte    // bytes left over from a non-blocking write; prepareToSend writes them

	deliveryCounts // counted since the last call of takeDeliveryCounts
}

// trafficCount counts peer messages, and the bodies (HTTP chunks) that carry them.
type trafficCount struct{ messages, bodies int }

func (s *trafficCount) add(more trafficCount) {
	s.messages += more.messages
	s.bodies += more.bodies
}

// deliveryCounts counts delivered and lost traffic.
type deliveryCounts struct{ arrived, lost trafficCount }

func (t *deliveryCounts) add(more deliveryCounts) {
	t.arrived.add(more.arrived)
	t.lost.add(more.lost)
}

// rejectionError is an error response from a peer. Temporary rejections are not logged as warnings.
type rejectionError struct {
	reason    string
	temporary bool
	isClone   bool // see ErrClone
}

func (r *rejectionError) Error() string { return "peers: rejected by the peer: " + r.reason }

var (
	errNoResponse  = errors.New("peers: no response from the peer")
	errUnsolicited = errors.New("peers: unsolicited response from the peer")
	errOverdue     = errors.New("peers: the peer is reachable again, but has not responded on this connection")
)

const (
	endOfChunk   = "\r\n"
	endOfRequest = "0\r\n\r\n"
)

// finishRequests ends the last request and waits up to timeout for each outstanding response. Unlike
// peerLink.finishRequests, it keeps waiting on this connection when the peer becomes reachable again.
func (c *peerConn) finishRequests(timeout time.Duration) (err error) {
	if c.open {
		err = c.endRequest(timeout)
	}
	if err == nil {
		err = c.awaitResponses(0, timeout, false)
	}
	return err
}

// endRequest ends the open HTTP request by writing the final chunk of its body.
func (c *peerConn) endRequest(timeout time.Duration) error {
	c.open = false
	return c.write(timeout, []byte(endOfRequest))
}

// write writes some bytes of a request to the connection. If that fails because the peer has rejected the request, it
// returns the rejection.
func (c *peerConn) write(timeout time.Duration, part []byte) error {
	var err error
	// Extend the deadline only occasionally, because doing so costs as much as a small write.
	if by := time.Now().Add(timeout); by.Sub(c.writeDeadline) > timeout/4 {
		c.writeDeadline, err = by, c.conn.SetWriteDeadline(by)
	}
	if err == nil {
		_, err = c.conn.Write(part)
	}
	if err == nil {
		return nil
	}
	// A peer that rejects a request closes the connection, which makes the write fail. Return the peer's error
	// response, if there is one, instead of the write error, because it gives the reason.
	if rejected := c.awaitResponses(0, rejectionWait, false); rejected != nil && !errors.Is(rejected, errNoResponse) {
		return rejected
	}
	return err
}

// rejectionWait is how long to wait for responses after a failed write.
const rejectionWait = 50 * time.Millisecond

// recordResponse handles a response, and saves any error for drainResponses to return.
func (c *peerConn) recordResponse(result error) {
	c.deferredErr = cmp.Or(c.deferredErr, c.handleResponse(result))
}

// drainResponses handles the responses that have arrived, without blocking.
func (c *peerConn) drainResponses() error {
	for c.deferredErr == nil {
		select {
		case err := <-c.responses:
			if err := c.handleResponse(err); err != nil {
				return err
			}
		default:
			return nil
		}
	}
	return c.deferredErr
}

// awaitResponses waits until at most maxPending requests await a response. If stopIfReachable is set, it returns
// errOverdue as soon as the peer becomes reachable again after an outage, because a new connection is then faster than
// waiting for TCP to retransmit.
func (c *peerConn) awaitResponses(maxPending int, timeout time.Duration, stopIfReachable bool) error {
	if len(c.pending) <= maxPending {
		return nil
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for len(c.pending) > maxPending {
		var overdue <-chan struct{}
		if stopIfReachable {
			overdue = c.overdue
		}
		select {
		case <-overdue:
			return errOverdue
		case err := <-c.responses:
			if err := c.handleResponse(err); err != nil {
				return err
			}
			timer.Reset(timeout)
		case <-timer.C:
			if err := c.drainResponses(); err != nil || len(c.pending) <= maxPending { // this process may have been paused
				return err
			}
			return errNoResponse
		}
	}
	return nil
}

// handleResponse matches a response to the oldest pending request.
func (c *peerConn) handleResponse(err error) error {
	switch ended := len(c.pending); {
	case err != nil:
		return err
	case ended == 0, ended == 1 && c.open:
		return errUnsolicited
	}
	c.responded = true
	c.arrived.add(c.pending[0])
	c.pending = append(c.pending[:0], c.pending[1:]...)
	c.overdue, c.waitingSince = c.peerReachable.whenReachableAgain(), time.Now()
	return nil
}

// close closes the connection and counts the messages of pending requests as lost. The next send dials a new
// connection.
func (c *peerConn) close() {
	unanswered := len(c.pending) > 0
	for _, s := range c.pending {
		c.lost.add(s)
	}
	c.pending, c.open, c.deferredErr, c.unsent = c.pending[:0], false, nil, nil
	if c.conn == nil {
		return
	}
	c.stopAfterFunc()
	if conn, ok := auth.NetConn(c.conn).(interface{ SetLinger(int) error }); ok && unanswered {
		_ = conn.SetLinger(0) // discard unsent data: the kernel would retry for minutes and deliver a write late
	}
	c.conn.Close()
	c.conn, c.responses, c.stopAfterFunc = nil, nil, nil
}

// parseRejection extracts the reason from a response whose status is not 204.
func parseRejection(response *http.Response) *rejectionError {
	var body struct {
		Error string `json:"error"`
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, 4<<10)) // a partial body may be enough
	if json.Unmarshal(bytes.TrimSpace(text), &body) != nil || body.Error == "" {
		body.Error = fmt.Sprintf("unexpected HTTP status %d; the server is not a Sequitur node", response.StatusCode)
	}
	isClone := response.StatusCode == http.StatusConflict && processOf(response.Header) != ""
	return &rejectionError{reason: body.Error, temporary: response.StatusCode == http.StatusServiceUnavailable, isClone: isClone}
}

// Limits on a peer's responses.
const (
	maxResponseBytes     = 16 << 10    // bytes
	rejectionBodyTimeout = time.Second // for reading the body of a rejection
)

// readResponses reads HTTP responses from conn, and sends nil to results for each 204. The last value that it sends is
// the error that ended the connection.
func readResponses(conn net.Conn, results chan<- error) {
	defer conn.Close()
	bound := &io.LimitedReader{R: conn}
	reader := bufio.NewReader(bound)
	report := func(err error) (heard bool) {
		select {
		case results <- err:
			return true
		default: // more responses than requests
			return false
		}
	}
	for {
		bound.N = maxResponseBytes
		last, err := readResponse(conn, reader)
		if !report(err) || err != nil {
			return
		}
		if last {
			report(io.EOF)
			return
		}
	}
}

// readResponse reads one response. last is true if no more will follow.
func readResponse(conn net.Conn, reader *bufio.Reader) (last bool, err error) {
	response, err := http.ReadResponse(reader, nil)
	if err != nil {
		return true, err
	}
	if response.StatusCode == http.StatusNoContent {
		return response.Close, response.Body.Close()
	}
	// The response body is not closed, because Close would read all of it, however long it is.
	if err := conn.SetReadDeadline(time.Now().Add(rejectionBodyTimeout)); err != nil {
		return true, err
	}
	return true, parseRejection(response)
}
