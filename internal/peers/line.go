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

// line is a connection to a peer, and the requests on it.
type line struct {
	peer *returns

	conn    net.Conn        // nil: none
	unbind  func() bool     // stops closing conn with the transport
	theirs  *atomic.Uint32  // the release that the last answer on conn has named; nil: no conn
	answers <-chan error    // to the requests on conn, in their order; then why there are no more
	proven  bool            // there was an answer on conn
	trouble error           // what was heard and not told yet
	sent    []shipment      // requests without an answer
	owing   <-chan struct{} // closed if the peer has returned since the last answer, or since the first request of sent
	open    bool            // the last request has no end yet
	begun   time.Time       // when it began
	size    int             // bytes in its chunks
	writeBy time.Time       // the write deadline
	dialled time.Time       // when conn was made
	unsent  []byte          // the rest of a chunk that was offered; ready writes it

	tally // since it was last counted
}

// shipment is what one request carries.
type shipment struct{ messages, bodies int }

func (s *shipment) add(more shipment) {
	s.messages += more.messages
	s.bodies += more.bodies
}

// tally is what became of requests.
type tally struct{ arrived, lost shipment }

func (t *tally) add(more tally) {
	t.arrived.add(more.arrived)
	t.lost.add(more.lost)
}

// refusal is what a peer says against a request. Temporary ones are not worth a warning.
type refusal struct {
	reason    string
	temporary bool
}

func (r *refusal) Error() string { return "peers: the peer answers: " + r.reason }

var (
	errSilent  = errors.New("peers: the peer does not answer")
	errUnasked = errors.New("peers: the peer answers what was not asked")
	errOverdue = errors.New("peers: the peer is back, and has not answered")
)

const endOfRequest = "0\r\n\r\n"

// release is that of the process at the other end; zero until it has answered, and before 0.4.0.
// It counts for this connection only: the next one may reach a node that has gone back to an
// earlier release.
func (l *line) release() release.Number {
	if l.theirs == nil {
		return 0
	}
	return release.Number(l.theirs.Load())
}

// finish ends the last request and waits until all are answered, for at most timeout each, whether the peer returns or not.
func (l *line) finish(timeout time.Duration) (err error) {
	if l.open {
		err = l.end(timeout)
	}
	if err == nil {
		err = l.await(0, timeout, false)
	}
	return err
}

// end ends the last request.
func (l *line) end(timeout time.Duration) error {
	l.open = false
	return l.write(timeout, []byte(endOfRequest))
}

// write writes a part of a request.
func (l *line) write(timeout time.Duration, part []byte) error {
	var err error
	if by := time.Now().Add(timeout); by.Sub(l.writeBy) > timeout/4 { // to move it costs as much as a small body
		l.writeBy, err = by, l.conn.SetWriteDeadline(by)
	}
	if err == nil {
		_, err = l.conn.Write(part)
	}
	if err == nil {
		return nil
	}
	// Who refuses a request closes the connection while it is written, and has said why.
	if said := l.await(0, lastWords, false); said != nil && !errors.Is(said, errSilent) {
		return said
	}
	return err
}

// lastWords is how long answers are waited for after a request that could not be written.
const lastWords = 50 * time.Millisecond

// hear takes an answer; what is wrong with it is told by settle.
func (l *line) hear(answer error) { l.trouble = cmp.Or(l.trouble, l.answered(answer)) }

// settle takes the answers that have come.
func (l *line) settle() error {
	for l.trouble == nil {
		select {
		case err := <-l.answers:
			if err := l.answered(err); err != nil {
				return err
			}
		default:
			return nil
		}
	}
	return l.trouble
}

// await waits until at most so many requests have no answer. An eager caller gets errOverdue as soon as the peer
// returns, since a new connection is faster then.
func (l *line) await(most int, timeout time.Duration, eager bool) error {
	if len(l.sent) <= most {
		return nil
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for len(l.sent) > most {
		var overdue <-chan struct{}
		if eager {
			overdue = l.owing
		}
		select {
		case <-overdue:
			return errOverdue
		case err := <-l.answers:
			if err := l.answered(err); err != nil {
				return err
			}
			timer.Reset(timeout)
		case <-timer.C:
			if err := l.settle(); err != nil || len(l.sent) <= most { // this process may have been paused
				return err
			}
			return errSilent
		}
	}
	return nil
}

// answered takes the answer to the first request that has none.
func (l *line) answered(err error) error {
	switch ended := len(l.sent); {
	case err != nil:
		return err
	case ended == 0, ended == 1 && l.open:
		return errUnasked
	}
	l.proven = true
	l.arrived.add(l.sent[0])
	l.sent = append(l.sent[:0], l.sent[1:]...)
	l.owing = l.peer.since()
	return nil
}

// close gives the connection up; the next body dials anew.
func (l *line) close() {
	unanswered := len(l.sent) > 0
	for _, s := range l.sent {
		l.lost.add(s)
	}
	l.sent, l.open, l.trouble, l.unsent = l.sent[:0], false, nil, nil
	if l.conn == nil {
		return
	}
	l.unbind()
	if conn, ok := door.Wire(l.conn).(interface{ SetLinger(int) error }); ok && unanswered {
		_ = conn.SetLinger(0) // what has not left yet never does: the system would try for minutes, and a write would be made late
	}
	l.conn.Close()
	l.conn, l.answers, l.unbind, l.theirs = nil, nil, nil, nil
}

// refusalOf reads what a peer that is no 204 says.
func refusalOf(response *http.Response) *refusal {
	var said struct {
		Error string `json:"error"`
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, 4<<10)) // what was read up to an error may do
	if json.Unmarshal(bytes.TrimSpace(text), &said) != nil || said.Error == "" {
		said.Error = fmt.Sprintf("it answers with HTTP status %d, so it is no node of a store", response.StatusCode)
	}
	return &refusal{reason: said.Error, temporary: response.StatusCode == http.StatusServiceUnavailable}
}

// Bounds of what the other side says.
const (
	maxAnswer  = 16 << 10    // bytes
	answerTime = time.Second // for the rest of a refusal
)

// readAnswers reads what the other side says: nil for a 204, and why nothing more comes at the end.
func readAnswers(conn net.Conn, answers chan<- error, theirs *atomic.Uint32) {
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
		bound.N = maxAnswer
		last, err := readAnswer(conn, reader, theirs)
		if !tell(err) || err != nil {
			return
		}
		if last {
			tell(io.EOF)
			return
		}
	}
}

// readAnswer reads one answer; last tells that the other side says no more.
func readAnswer(conn net.Conn, reader *bufio.Reader, theirs *atomic.Uint32) (last bool, err error) {
	response, err := http.ReadResponse(reader, nil)
	if err != nil {
		return true, err
	}
	if response.StatusCode == http.StatusNoContent {
		theirs.Store(uint32(release.Parse(response.Header.Get(ReleaseHeader))))
		return response.Close, response.Body.Close()
	}
	// Its body is not closed, which would read all of it.
	if err := conn.SetReadDeadline(time.Now().Add(answerTime)); err != nil {
		return true, err
	}
	return true, refusalOf(response)
}
