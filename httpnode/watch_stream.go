package httpnode

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// Timeouts of a watch stream.
const (
	watchWriteTimeout = time.Minute      // for the client to read what is sent
	watchHeartbeat    = 15 * time.Second // default and maximum interval between heartbeats
)

// maxWriteBytes is the size of the pieces in which a large value is written to a watch stream. The write deadline is
// renewed for each piece, so only a client that has stopped reading times out.
const maxWriteBytes = 128 << 10

// isWatchRequest reports whether r requests an event stream.
func isWatchRequest(r *http.Request) bool {
	return strings.Contains(strings.ToLower(r.Header.Get("Accept")), "text/event-stream")
}

// isEventSource reports whether r has the headers that a browser's EventSource always sends.
func isEventSource(r *http.Request) bool {
	browser := strings.HasPrefix(r.UserAgent(), "Mozilla/") || r.Header.Get("Sec-Fetch-Mode") != ""
	return browser && r.Header.Get("Cache-Control") == "no-cache"
}

// watchQuery holds the parameters of a watch request.
type watchQuery struct {
	prefix          string
	values          bool
	tags            bool          // entries include their ETags
	heartbeat       time.Duration // time between heartbeats
	heartbeatEvents bool          // send heartbeats as events; a browser's EventSource hides SSE comments
	lastEventID     string        // resume after this event
	seen            string        // the causal-metadata parameter
}

func parseWatchQuery(r *http.Request) (q watchQuery, problem string) {
	given, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return q, fmt.Sprintf(malformedQueryFormat, err)
	}
	q.values, q.tags, q.heartbeat = true, prefersTags(r), watchHeartbeat
	for name, texts := range given {
		switch text := texts[0]; {
		case name == "causal-metadata":
			q.seen = strings.Join(texts, ",")
		case len(texts) > 1:
			return q, fmt.Sprintf("%.100s is given %d times", name, len(texts))
		case name == "prefix":
			q.prefix = text
		case name == "last-event-id":
			q.lastEventID = text
		case name == "values":
			if q.values = text == "true"; !q.values && text != "false" {
				return q, fmt.Sprintf("values is %.100q; true or false is expected", text)
			}
		case name == "pulse":
			seconds, err := strconv.ParseUint(text, 10, 8)
			if q.heartbeat, q.heartbeatEvents = time.Duration(seconds)*time.Second, true; err != nil || seconds == 0 || q.heartbeat > watchHeartbeat {
				return q, fmt.Sprintf("pulse is %.100q; a whole number of seconds from 1 to %d is expected", text, watchHeartbeat/time.Second)
			}
		default:
			return q, fmt.Sprintf("%.100q is not a parameter of a watch stream; the parameters are prefix, values, pulse, causal-metadata and last-event-id", name)
		}
	}
	q.lastEventID = cmp.Or(r.Header.Get("Last-Event-ID"), q.lastEventID) // a reconnecting browser reuses its URL, so the header wins
	return q, ""
}

// eventStream writes watch events as server-sent events.
type eventStream struct {
	watchQuery
	allowed    context.Context // canceled when the stream must end; nothing is written afterwards
	w          http.ResponseWriter
	controller *http.ResponseController
	buffer     []byte
	err        error // error of the first write that failed

	mu      sync.Mutex // guards wrote, aborted and the write deadline during sendOrAbortIfStalled
	wrote   time.Time  // start of the last write; zero until the header is sent
	aborted bool

	opened time.Time
	asOf   time.Time // the client has been sent all writes before this time
	all    bool      // the next event begins a snapshot of all watched keys
	more   bool      // the last event had "more":true
}

func newEventStream(allowed context.Context, w http.ResponseWriter, q watchQuery) *eventStream {
	now := time.Now()
	s := &eventStream{watchQuery: q, allowed: allowed, w: w, controller: http.NewResponseController(w), opened: now, asOf: now, all: true}
	// The server's request timeout does not apply to a stream. An error only means that there is no deadline to
	// clear.
	_ = s.controller.SetReadDeadline(time.Time{})
	return s
}

// reject refuses a watch request, unless the stream has already begun. Most clients get an error response. A browser
// instead gets a 200 response that ends immediately, because its EventSource retries after that but gives up
// permanently on any other status.
func (s *eventStream) reject(r *http.Request, reason string) {
	switch {
	case !s.wrote.IsZero():
	case isEventSource(r):
		s.w.Header().Set("Connection", "close") // lets a TCP load balancer choose another node
		s.writeHeader()
		s.w.Write(append(appendJSONString([]byte(": "), reason), "\nretry: 1000\n"...))
	default:
		writeUnavailable(s.w, r, reason)
	}
}

// sendEventOrKeepAlive sends an event with the given entries. If there is nothing to report, it sends only an SSE
// comment and the current event id.
func (s *eventStream) sendEventOrKeepAlive(entries []wire.Entry, id, token string) bool {
	if len(entries) > 0 || s.all || s.more || s.heartbeatEvents {
		return s.sendEvent(entries, id, token, false)
	}
	return s.writeAndFlush(fmt.Appendf(s.buffer[:0], ": age-ms %d\nid: %s\n\n", time.Since(s.asOf).Milliseconds(), id))
}

// sendEvent sends entries as one server-sent event. If more is true, the entries are only part of a batch, and may
// causally depend on entries in the next events. Such an event has no ID or causal token, because the client must not
// resume from it.
func (s *eventStream) sendEvent(entries []wire.Entry, id, token string, more bool) bool {
	out := s.buffer[:0]
	if s.more = more; !more {
		out = append(append(append(out, "id: "...), id...), '\n')
	}
	out = append(out, `data: {`...)
	if s.all {
		out = append(out, `"all":true,`...)
	}
	out = append(out, `"entries":[`...)
	for i := range entries {
		if i > 0 {
			out = append(out, ',')
		}
		out = bufferOrWriteValue(s, s.appendEntry(out, &entries[i]), nil)
	}
	if out = append(out, ']'); s.more {
		out = append(out, `,"more":true`...)
	} else {
		now := time.Now()
		out = strconv.AppendInt(append(out, `,"age-ms":`...), now.Sub(s.asOf).Milliseconds(), 10)
		out = strconv.AppendInt(append(out, `,"elapsed-ms":`...), now.Sub(s.opened).Milliseconds(), 10)
		out = append(append(append(out, `,"causal-metadata":"`...), token...), '"')
	}
	s.all = false
	return s.writeAndFlush(append(out, "}\n\n"...))
}

func (s *eventStream) appendEntry(out []byte, e *wire.Entry) []byte {
	switch {
	case e.Deleted:
		return append(appendKey(append(out, `{"key":`...), e.Key), `,"deleted":true}`...)
	case !s.values:
		return append(appendKey(append(out, `{"key":`...), e.Key), '}')
	}
	return bufferOrWriteEntry(s, out, e, s.tags)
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

// timeSinceLastWrite returns the time since the last write began.
func (s *eventStream) timeSinceLastWrite() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.wrote)
}

// abort makes the current write and all later ones fail.
func (s *eventStream) abort() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.aborted = true
	_ = s.controller.SetWriteDeadline(time.Unix(1, 0))
}

// writeAndFlush writes the bytes in out to the client and flushes them. It returns false if the client has
// disconnected, stopped reading or lost its permission.
func (s *eventStream) writeAndFlush(out []byte) bool {
	_, err := s.Write(out)
	if s.buffer = out[:0]; cap(out) > maxPooledBytes {
		s.buffer = nil
	}
	return err == nil && s.controller.Flush() == nil
}
