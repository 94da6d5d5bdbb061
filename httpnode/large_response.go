package httpnode

import (
	"bytes"
	"io"
	"net/http"
	"strconv"

	"github.com/sequitur-kv/sequitur/core"
)

// A response stays in memory until the client has read it, and a small request can have a large response. Large
// values are therefore written directly, without a copy per client.

const (
	// maxBuffered is the size above which a value is not copied into a response, and a list of entries is sent in pieces.
	maxBuffered = connectionMemory
	// placeholder marks the place of a large value in a response. JSON text never contains this byte.
	placeholder = 0
)

// appendValueOrPlaceholder appends a key's current value to a response. For a large value it appends a placeholder,
// which writeValue replaces.
func appendValueOrPlaceholder(buf, value []byte) []byte {
	if len(value) > maxBuffered {
		return append(buf, placeholder)
	}
	return append(buf, value...)
}

// writeValue is like write, but replaces the placeholder in body, if any, with the response's value. If the value is
// a copy, as one from another shard always is, it is charged to the response budget. If that is exhausted the client
// gets a 503, which is safe because such a request has written nothing.
func (a *api) writeValue(w http.ResponseWriter, r *http.Request, status int, body []byte, response *core.Response, copied bool) {
	value := response.Value
	at := -1
	if len(value) > maxBuffered {
		at = bytes.IndexByte(body, placeholder)
	}
	if at < 0 {
		write(w, status, body)
		return
	}
	a.engine.inspect(func(m machine) { copied = copied || m.Shard() != response.Shard })
	memory := a.responses.Reserve()
	defer memory.Release()
	if copied && !memory.Try(charge(len(value))) {
		delete(w.Header(), "Etag")
		failBody(w, r, errBodyBusy)
		return
	}
	w.Header()["Content-Length"] = []string{strconv.Itoa(len(body) - 1 + len(value))}
	writeHeader(w, status)
	w.Write(body[:at]) // an error means that the client is gone
	w.Write(value)
	w.Write(body[at+1:])
}

// spill appends value to buf. If the two are too large together it writes them instead, and returns the empty buffer.
// The last write of the response reports any error.
func spill(w io.Writer, buf, value []byte) []byte {
	if len(buf)+len(value) <= maxBuffered {
		return append(buf, value...)
	}
	_, _ = w.Write(buf)
	if len(value) <= maxBuffered/2 {
		return append(buf[:0], value...)
	}
	_, _ = w.Write(value)
	return buf[:0]
}

// chunkedResponse writes a 200 response whose length is not known in advance.
type chunkedResponse struct {
	w     http.ResponseWriter
	begun bool
}

func (p *chunkedResponse) Write(text []byte) (int, error) {
	if !p.begun {
		p.begun = true
		writeHeader(p.w, http.StatusOK)
	}
	return p.w.Write(text)
}

// finish writes the last piece. If that is the only one, the response has a Content-Length.
func (p *chunkedResponse) finish(text []byte) {
	if p.begun {
		p.w.Write(text) // an error means that the client is gone
	} else {
		write(p.w, http.StatusOK, text)
	}
}
