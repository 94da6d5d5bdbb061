package httpnode

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// Times of a stream.
const (
	watchWriteTimeout = time.Minute      // for a client to take what it is sent
	watchHeartbeat    = 15 * time.Second // after which a client is told where it stands, though nothing has happened
)

// isWatch tells whether a client wants to be told of changes.
func isWatch(r *http.Request) bool {
	return strings.Contains(strings.ToLower(r.Header.Get("Accept")), "text/event-stream")
}

// isEventSource tells whether a request is that of a browser's EventSource, by the headers that each one has.
func isEventSource(r *http.Request) bool {
	browser := strings.HasPrefix(r.UserAgent(), "Mozilla/") || r.Header.Get("Sec-Fetch-Mode") != ""
	return browser && r.Header.Get("Cache-Control") == "no-cache"
}

// streamQuery is what a client asks of a stream.
type streamQuery struct {
	prefix          string
	values          bool
	heartbeat       time.Duration // between two signs of life
	heartbeatEvents bool          // they are events, which an EventSource shows
	lastEventID     string        // id of the event behind which the stream goes on
	seen            string        // tokens
}

func parseStreamQuery(r *http.Request) (q streamQuery, problem string) {
	given, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return q, fmt.Sprintf(malformedQuery, err)
	}
	q.values, q.heartbeat = true, watchHeartbeat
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
			return q, fmt.Sprintf("%.100q is no parameter of a stream of changes: there are prefix, values, pulse, causal-metadata and last-event-id", name)
		}
	}
	q.lastEventID = cmp.Or(r.Header.Get("Last-Event-ID"), q.lastEventID) // a browser that connects again keeps its URL
	return q, ""
}

// stream writes changes as server-sent events.
type stream struct {
	streamQuery
	allowed    context.Context // nothing is written after its end
	w          http.ResponseWriter
	controller *http.ResponseController
	buffer     []byte
	err        error // of the first write that failed

	opened time.Time
	wrote  time.Time // zero: the answer can still be another one
	asOf   time.Time // the client is told of all that was written before
	all    bool      // the next event begins with everything
	more   bool      // the last event has announced another one
}

func newStream(allowed context.Context, w http.ResponseWriter, q streamQuery) *stream {
	now := time.Now()
	s := &stream{streamQuery: q, allowed: allowed, w: w, controller: http.NewResponseController(w), opened: now, asOf: now, all: true}
	// The time for a whole request and its answer does not count here. Where there are no deadlines, there is nothing to lift.
	_ = s.controller.SetReadDeadline(time.Time{})
	return s
}

// reject says why there is no stream, unless it has begun. Any status but 200 closes an EventSource for
// good, so a browser gets a stream that ends at once: then it tries again.
func (s *stream) reject(r *http.Request, reason string) {
	switch {
	case !s.wrote.IsZero():
	case isEventSource(r):
		s.w.Header().Set("Connection", "close") // a balancer of connections may choose another node
		s.begin()
		s.w.Write(append(appendQuoted([]byte(": "), reason), "\nretry: 1000\n"...))
	default:
		unavailable(s.w, r, reason)
	}
}

// sendOrKeepAlive sends an event, or a comment if there is nothing to tell but where the client stands.
func (s *stream) sendOrKeepAlive(entries []wire.Entry, token string) bool {
	if len(entries) > 0 || s.all || s.more || s.heartbeatEvents {
		return s.send(entries, token, false)
	}
	return s.write(fmt.Appendf(s.buffer[:0], ": age-ms %d\nid: %s\n\n", time.Since(s.asOf).Milliseconds(), token))
}

// send sends an event. Without a token there is more to come before what the client knows is closed.
func (s *stream) send(entries []wire.Entry, token string, more bool) bool {
	out := s.buffer[:0]
	if s.more = more; !more {
		out = append(append(append(out, "id: "...), token...), '\n')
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
		out = spill(s, s.appendEntry(out, &entries[i]), nil)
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
	return s.write(append(out, "}\n\n"...))
}

func (s *stream) appendEntry(out []byte, e *wire.Entry) []byte {
	switch {
	case e.Deleted:
		return append(appendKey(append(out, `{"key":`...), e.Key), `,"deleted":true}`...)
	case !s.values:
		return append(appendKey(append(out, `{"key":`...), e.Key), '}')
	}
	return spillEntry(s, out, e)
}

// begin sends the header of the answer.
func (s *stream) begin() {
	header := s.w.Header()
	header.Set("Content-Type", "text/event-stream")
	header.Set("Cache-Control", "no-store, no-transform") // a proxy that compresses keeps events back,
	header.Set("X-Accel-Buffering", "no")                 // and so does nginx
	s.w.WriteHeader(http.StatusOK)
}

// Write sends a part of an event. Once it has failed, all later calls fail too.
func (s *stream) Write(p []byte) (n int, err error) {
	if s.err = cmp.Or(s.err, s.allowed.Err()); s.err != nil {
		return 0, s.err
	}
	if s.wrote.IsZero() {
		s.begin()
	}
	s.wrote = time.Now()
	_ = s.controller.SetWriteDeadline(s.wrote.Add(watchWriteTimeout))
	n, s.err = s.w.Write(p)
	return n, s.err
}

// write sends some bytes at once; false: the client is gone, does not take them, or may not have them.
func (s *stream) write(out []byte) bool {
	_, err := s.Write(out)
	if s.buffer = out[:0]; cap(out) > maxPooled {
		s.buffer = nil
	}
	return err == nil && s.controller.Flush() == nil
}
