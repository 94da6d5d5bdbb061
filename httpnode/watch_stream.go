package httpnode

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/watch"
)

// watchWriteTimeout is how long the client of a watch stream may take to read a write.
const watchWriteTimeout = time.Minute

// maxWriteBytes is the size of the pieces in which a large value is written to a watch stream. The write deadline is
// renewed for each piece, so only a client that has stopped reading times out.
const maxWriteBytes = 128 << 10

// eventStream writes watch events as server-sent events. It implements watch.Client.
type eventStream struct {
	*watchQuery
	quorums    *quorumCache
	allowed    context.Context // canceled when the stream must end; nothing is written afterwards
	w          http.ResponseWriter
	controller *http.ResponseController
	err        error // error of the first write that failed

	mu      sync.Mutex // guards wrote, aborted and the write deadline
	wrote   time.Time  // start of the last write; zero until the header is sent
	aborted bool

	opened time.Time
}

func newEventStream(allowed context.Context, w http.ResponseWriter, q *watchQuery, quorums *quorumCache) *eventStream {
	s := &eventStream{
		watchQuery: q,
		quorums:    quorums,
		allowed:    allowed,
		w:          w,
		controller: http.NewResponseController(w),
		opened:     time.Now(),
	}
	// The server's request timeout does not apply to a stream. An error only means that there is no deadline to
	// clear.
	_ = s.controller.SetReadDeadline(time.Time{})
	return s
}

// reject refuses a watch request, unless the stream has already begun. Most clients get an error response. A browser
// instead gets a 200 response that ends immediately, because its EventSource retries after that but gives up
// permanently on any other status.
func (s *eventStream) reject(r *http.Request, reason string) {
	if !s.wrote.IsZero() {
		return
	}
	if r.ProtoMajor == 1 || isEventSource(r) {
		s.w.Header().Set("Connection", "close") // lets a TCP load balancer choose another node
	}
	if isEventSource(r) {
		s.writeHeader()
		s.w.Write(append(appendJSONString([]byte(": "), reason), "\nretry: 1000\n"...))
	} else {
		writeUnavailable(s.w, r, reason)
	}
}

// Send sends e as one server-sent event. A heartbeat is only an SSE comment and the current event ID, unless the client
// has requested events.
func (s *eventStream) Send(e watch.Event) bool {
	buffer := getBuffer() // an idle stream holds none
	defer putBuffer(buffer)
	*buffer = s.appendEvent(*buffer, &e)
	_, err := s.Write(*buffer)
	return err == nil && s.controller.Flush() == nil
}

// appendEvent appends the text of e to out. It writes the beginning of a large event to the stream instead.
func (s *eventStream) appendEvent(out []byte, e *watch.Event) []byte {
	if e.Heartbeat && !s.heartbeatEvents {
		return fmt.Appendf(out, ": age-ms %d\nid: %s%s\n\n", time.Since(e.AsOf).Milliseconds(), s.idPrefix, e.ID)
	}
	if !e.More {
		out = append(append(out, "id: "...), s.idPrefix...)
		out = append(append(out, e.ID...), '\n')
	}
	out = append(out, `data: {`...)
	if e.All {
		out = append(out, `"all":true,`...)
	}
	out = append(out, `"entries":[`...)
	for i := range e.Entries {
		if i > 0 {
			out = append(out, ',')
		}
		out = bufferOrWriteValue(s, s.appendEntry(out, &e.Entries[i]), nil)
	}
	out = append(out, ']')
	if e.More {
		out = append(out, `,"more":true`...)
	} else {
		now := time.Now()
		out = strconv.AppendInt(append(out, `,"age-ms":`...), now.Sub(e.AsOf).Milliseconds(), 10)
		out = strconv.AppendInt(append(out, `,"elapsed-ms":`...), now.Sub(s.opened).Milliseconds(), 10)
		out = append(append(append(out, `,"causal-metadata":"`...), e.Token...), '"')
	}
	if lacking := s.quorums.shardsWithoutQuorum(s.Keys); len(lacking) > 0 {
		out = append(out, `,"no-quorum":[`...)
		for _, id := range lacking {
			out = append(appendJSONString(out, id.String()), ',')
		}
		out[len(out)-1] = ']'
	}
	return append(out, "}\n\n"...)
}

func (s *eventStream) appendEntry(out []byte, e *wire.Entry) []byte {
	switch {
	case e.Deleted:
		out = appendKey(append(out, `{"key":`...), e.Key)
		return s.fields.appendEnd(append(out, `,"deleted":true`...), e)
	case !s.Values:
		return s.fields.appendEnd(appendKey(append(out, `{"key":`...), e.Key), e)
	}
	return bufferOrWriteEntry(s, out, e, s.fields)
}

// writeHeader sends the response header.
func (s *eventStream) writeHeader() {
	header := s.w.Header()
	header.Set("Content-Type", "text/event-stream")
	header.Set("Cache-Control", "no-store, no-transform") // compressing proxies would delay events
	header.Set("X-Accel-Buffering", "no")                 // nginx would buffer events
	s.w.WriteHeader(http.StatusOK)
}

// Write sends a part of an event. Once it has failed, all later calls fail too.
func (s *eventStream) Write(p []byte) (n int, err error) {
	if s.err = cmp.Or(s.err, s.allowed.Err()); s.err != nil {
		return 0, s.err
	}
	if s.wrote.IsZero() {
		s.writeHeader()
	}
	for {
		s.extendDeadline()
		written, err := s.w.Write(p[n:min(n+maxWriteBytes, len(p))])
		if n, s.err = n+written, err; err != nil || n == len(p) {
			return n, err
		}
	}
}

// extendDeadline records the start of a write and sets its deadline.
func (s *eventStream) extendDeadline() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.wrote = time.Now(); !s.aborted {
		_ = s.controller.SetWriteDeadline(s.wrote.Add(watchWriteTimeout))
	}
}

// TimeSinceLastWrite returns the time since the last write began.
func (s *eventStream) TimeSinceLastWrite() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.wrote)
}

// Abort makes the current write and all later ones fail.
func (s *eventStream) Abort() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.aborted = true
	_ = s.controller.SetWriteDeadline(time.Unix(1, 0))
}
