package fastpath

import (
	"net"
	"net/http"
	"net/textproto"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// response is the ResponseWriter of a connection. It buffers a response and sends it with one write. A large body
// with a Content-Length is sent as it is written, so that a slow client does not pin a copy of it. The output is
// identical to that of net/http, except that it never uses chunked encoding.
type response struct {
	conn    net.Conn
	timeout time.Duration // for writing a response; 0: none
	header  http.Header
	names   []string // of the header, sorted

	status             int // 0: the header is not written yet
	hasLength, hasType bool
	closes             bool
	sent               bool   // the head has been written
	err                error  // of the first write that failed
	*parts                    // nil between responses, so that an idle connection holds no buffers
	date               []byte // the cached Date header line,
	second             int64  // for this Unix time
}

// parts holds the buffers of a response.
type parts struct{ head, body []byte }

const (
	maxCopied   = 8 << 10  // the rest of a larger body is sent with a second write
	maxBuffered = 32 << 10 // bytes of a body with a Content-Length
	maxPooled   = 2 << 20  // a larger body buffer is not reused
)

var partsPool = sync.Pool{New: func() any { return new(parts) }}

var lineEnds = strings.NewReplacer("\r", " ", "\n", " ")

func (w *response) begin(conn net.Conn, timeout time.Duration) {
	w.conn, w.timeout, w.header = conn, timeout, http.Header{}
}

func (w *response) Header() http.Header { return w.header }

// WriteHeader formats the head. It does not support informational (1xx) statuses.
func (w *response) WriteHeader(status int) {
	if w.status != 0 {
		return
	}
	w.status, w.parts = status, partsPool.Get().(*parts)
	w.hasLength, w.hasType, w.closes = false, false, false
	w.names = w.names[:0]
	for name := range w.header {
		w.names = append(w.names, name)
	}
	slices.Sort(w.names)
	head := strconv.AppendInt(append(w.head[:0], "HTTP/1.1 "...), int64(status), 10)
	head = append(append(append(head, ' '), http.StatusText(status)...), "\r\n"...)
	for _, name := range w.names {
		values := w.header[name]
		switch name {
		case "Content-Length":
			if w.hasLength = true; !w.hasBody() {
				continue
			}
		case "Content-Type":
			if w.hasType = true; status == http.StatusNotModified {
				continue
			}
		case "Connection":
			w.closes = len(values) > 0 && values[0] == "close"
		}
		for _, value := range values {
			if !allInClass(value, inValue) {
				value = lineEnds.Replace(value)
			}
			head = append(append(head, name...), ": "...)
			head = append(append(head, textproto.TrimString(value)...), "\r\n"...)
		}
	}
	w.head, w.body = head, w.body[:0]
}

func (w *response) hasBody() bool {
	return w.status != http.StatusNoContent && w.status != http.StatusNotModified
}

func (w *response) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if !w.hasBody() {
		return 0, http.ErrBodyNotAllowed
	}
	if !w.sent && (!w.hasLength || !w.hasType || len(w.body)+len(p) <= maxBuffered) {
		w.body = append(w.body, p...)
		return len(p), nil
	}
	if !w.sent {
		now := time.Now()
		_ = w.conn.SetWriteDeadline(deadlineAfter(now, w.timeout)) // on a closed connection the write fails too
		w.send(now)
	}
	if w.err != nil {
		return 0, w.err
	}
	var n int
	n, w.err = w.conn.Write(p)
	return n, w.err
}

// finish sends the rest of the response, and reports whether the connection stays open.
func (w *response) finish(now time.Time) bool {
	if w.WriteHeader(http.StatusOK); !w.sent {
		w.send(now)
	}
	if cap(w.body) <= maxPooled {
		partsPool.Put(w.parts)
	}
	w.status, w.parts, w.sent = 0, nil, false
	clear(w.header)
	return w.err == nil && !w.closes
}

// send writes the head and the buffered part of the body.
func (w *response) send(now time.Time) {
	w.sent = true
	if second := now.Unix(); second != w.second {
		w.second, w.date = second, append(now.UTC().AppendFormat(append(w.date[:0], "Date: "...), http.TimeFormat), "\r\n"...)
	}
	head, body := append(w.head, w.date...), w.body
	if !w.hasLength && w.hasBody() {
		head = append(strconv.AppendInt(append(head, "Content-Length: "...), int64(len(body)), 10), "\r\n"...)
	}
	if !w.hasType && len(body) > 0 {
		head = append(append(append(head, "Content-Type: "...), http.DetectContentType(body)...), "\r\n"...)
	}
	copied := min(len(body), maxCopied)
	w.head = append(append(head, "\r\n"...), body[:copied]...)
	if _, w.err = w.conn.Write(w.head); w.err == nil && copied < len(body) {
		_, w.err = w.conn.Write(body[copied:])
	}
}
