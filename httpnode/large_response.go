package httpnode

import (
	"bytes"
	"io"
	"net/http"
	"strconv"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// A response stays in memory until the client has read it, and a small request can have a large response. Large
// values are therefore written directly, without a copy per client.

const (
	// maxBufferedBytes is the size above which a value is written directly instead of being copied into a response
	// buffer, and above which a list of entries is sent in pieces.
	maxBufferedBytes = budget.ConnectionMemory
	// valuePlaceholder marks the place of a large value in a response. JSON text never contains this byte.
	valuePlaceholder = 0
)

// appendValueOrPlaceholder appends a key's current value to a response. For a large value it appends a placeholder,
// which writeJSONWithValue replaces.
func appendValueOrPlaceholder(buf, value []byte) []byte {
	if len(value) > maxBufferedBytes {
		return append(buf, valuePlaceholder)
	}
	return append(buf, value...)
}

// writeJSONWithValue is like writeJSON, but sends response.Value in place of the valuePlaceholder byte in body, if
// there is one. A value that is not shared with the local store (copied is true, or it came from another shard) takes
// extra memory, which is reserved from the response budget. If the budget is exhausted the client gets a 503, which is
// safe because such a request has not modified any data.
func (a *clientAPI) writeJSONWithValue(
	w http.ResponseWriter, r *http.Request, status int, body []byte, response *core.Response, copied bool,
) {
	value := response.Value
	at := -1
	if len(value) > maxBufferedBytes {
		at = bytes.IndexByte(body, valuePlaceholder)
	}
	if at < 0 {
		writeJSON(w, status, body)
		return
	}
	memory := a.responses.NewReservation()
	defer memory.Release()
	if !a.reserveForValue(w, r, &memory, response, copied) {
		return
	}
	w.Header()["Content-Length"] = []string{strconv.Itoa(len(body) - 1 + len(value))}
	writeJSONHeader(w, status)
	w.Write(body[:at]) // an error means that the client is gone
	w.Write(value)
	w.Write(body[at+1:])
}

// reserveForValue reserves memory for response.Value, unless that is shared with the local store. If the budget is
// exhausted, it writes the error response and returns false.
func (a *clientAPI) reserveForValue(
	w http.ResponseWriter, r *http.Request, memory *budget.Reservation, response *core.Response, copied bool,
) bool {
	a.engine.inspectMachine(func(m stateMachine) { copied = copied || m.Shard() != response.Shard })
	memory.Request = r
	if copied && !memory.TryGrow(budget.BytesToReserve(len(response.Value))) {
		delete(w.Header(), "Etag")
		delete(w.Header(), revisionHeader)
		writeBodyError(w, r, errBodyBusy)
		return false
	}
	return true
}

// bufferOrWriteValue adds value to a response that is buffered in buf, and returns the buffer. If the buffer would grow
// too large, it is first flushed to w, and a large value is written directly to w as well. Write errors are ignored
// here, because the final write of the response will fail too.
func bufferOrWriteValue(w io.Writer, buf, value []byte) []byte {
	if len(buf)+len(value) <= maxBufferedBytes {
		return append(buf, value...)
	}
	_, _ = w.Write(buf)
	if len(value) <= maxBufferedBytes/2 {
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

func (w *chunkedResponse) Write(text []byte) (int, error) {
	if !w.begun {
		w.begun = true
		writeJSONHeader(w.w, http.StatusOK)
	}
	return w.w.Write(text)
}

// finish writes text as the end of the response. If nothing was written before, the response gets a Content-Length
// instead of being chunked.
func (w *chunkedResponse) finish(text []byte) {
	if w.begun {
		w.w.Write(text) // an error means that the client is gone
	} else {
		writeJSON(w.w, http.StatusOK, text)
	}
}
