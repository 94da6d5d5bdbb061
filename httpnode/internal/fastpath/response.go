package fastpath

import (
	"net"
	"net/http"
	"net/textproto"
	"strconv"
	"strings"
	"sync"
	"time"
)

// responseWriter is the ResponseWriter of a connection. It buffers a response and sends it with one write. A large body
// with a Content-Length is sent as it is written, so that a slow client does not pin a copy of it. The output is
// identical to that of net/http, except that it never uses chunked encoding.
type responseWriter struct {
	conn    net.Conn
	timeout time.Duration // time limit for writing a response; 0: none
	header  responseHeader
	storage headerStorage

	status             int // 0: the header is not written yet
	hasLength, hasType bool
	closes             bool
	sent               bool   // the status line and headers have been written
	err                error  // error of the first write that failed
	*responseBuffers          // nil between responses, so that an idle connection holds no buffers
	date               []byte // cached Date header line
	second             int64  // Unix time for which date was formatted
}

// responseBuffers holds the buffers of a response.
type responseBuffers struct{ head, body []byte }

const (
	maxCopied   = 8 << 10  // body bytes sent with the headers; the rest takes a second write
	maxBuffered = 32 << 10 // a larger body with a Content-Length is written without buffering
	maxPooled   = 2 << 20  // a larger body buffer is not reused
)

var responseBuffersPool = sync.Pool{New: func() any { return new(responseBuffers) }}

var newlineReplacer = strings.NewReplacer("\r", " ", "\n", " ")

func (w *responseWriter) init(conn net.Conn, timeout time.Duration) {
	w.conn = conn
	w.timeout = timeout
}

func (w *responseWriter) Header() http.Header { return w.header.asMap() }

// WriteHeader formats the status line and the headers into the buffer. It does not support informational (1xx)
// statuses.
func (w *responseWriter) WriteHeader(status int) {
	if w.status != 0 {
		return
	}
	w.status, w.responseBuffers = status, responseBuffersPool.Get().(*responseBuffers)
	w.hasLength = false
	w.hasType = false
	w.closes = false
	head := appendStatusLine(w.head[:0], status)
	for _, field := range w.header.sorted() {
		name, values := field.name, field.values
		switch name {
		case "Content-Length":
			w.hasLength = true
			if !w.hasBody() {
				continue
			}
		case "Content-Type":
			w.hasType = true
			if status == http.StatusNotModified {
				continue
			}
		case "Connection":
			w.closes = len(values) > 0 && values[0] == "close"
		}
		for _, value := range values {
			if strings.IndexByte(value, '\n') >= 0 || strings.IndexByte(value, '\r') >= 0 {
				value = newlineReplacer.Replace(value)
			}
			head = append(append(head, name...), ": "...)
			head = append(append(head, textproto.TrimString(value)...), "\r\n"...)
		}
	}
	w.head, w.body = head, w.body[:0]
}

func appendStatusLine(buf []byte, status int) []byte {
	if status == http.StatusOK {
		return append(buf, "HTTP/1.1 200 OK\r\n"...)
	}
	buf = append(buf, "HTTP/1.1 "...)
	buf = strconv.AppendInt(buf, int64(status), 10)
	buf = append(buf, ' ')
	buf = append(buf, http.StatusText(status)...)
	return append(buf, "\r\n"...)
}

func (w *responseWriter) hasBody() bool {
	return w.status != http.StatusNoContent && w.status != http.StatusNotModified
}

func (w *responseWriter) Write(p []byte) (int, error) {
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
		w.writeBuffered(now)
	}
	if w.err != nil {
		return 0, w.err
	}
	var n int
	n, w.err = w.conn.Write(p)
	return n, w.err
}

// finish sends the rest of the response, and reports whether the connection stays open.
func (w *responseWriter) finish(now time.Time) bool {
	w.WriteHeader(http.StatusOK)
	if !w.sent {
		w.writeBuffered(now)
	}
	if cap(w.body) <= maxPooled {
		responseBuffersPool.Put(w.responseBuffers)
	}
	w.status = 0
	w.responseBuffers = nil
	w.sent = false
	w.header.reset()
	w.storage.reset()
	return w.err == nil && !w.closes
}

// writeBuffered writes the status line, the headers and the buffered part of the body to the connection.
func (w *responseWriter) writeBuffered(now time.Time) {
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
