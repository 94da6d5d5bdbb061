package httpnode

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// Errors from reading a request body. writeBodyError maps them to responses.
var (
	errBodyTooLarge  = errors.New("httpnode: body is too large")
	errBodyBusy      = errors.New("httpnode: too many large requests are in progress; try again later")
	errBodyTruncated = errors.New("httpnode: body ended unexpectedly")
	errBodyEncoded   = errors.New("send it uncompressed, without Content-Encoding")
)

// bodyOverhead is the number of bytes that a request body may have in addition to its value, for white space,
// causal-metadata and options.
const bodyOverhead = 64 << 10

// maxDiscardedBytes limits how much of an oversized body is read and discarded. Without draining, a client that is
// still writing would see a connection reset instead of the error response. Nothing is read if the body exceeds this
// limit too, or if the client is waiting for 100 Continue.
const maxDiscardedBytes = 64 << 20

// firstReadBytes is how many bytes of a body must arrive before memory is reserved for the rest, so that a client
// cannot reserve memory merely by sending a large Content-Length.
const firstReadBytes = 4 << 10

// bodyBuffer holds the bytes of a request body. A jsonSpan that points into the buffer is valid until release is
// called.
type bodyBuffer struct {
	buf    *[]byte
	memory budget.Reservation // the share of the body budget that buf uses
}

func (a *clientAPI) newBodyBuffer() bodyBuffer {
	return bodyBuffer{buf: getBuffer(), memory: a.bodies.NewReservation()}
}

func (b *bodyBuffer) release() {
	putBuffer(b.buf)
	b.memory.Release()
}

// readAll reads the whole request body into the buffer. It returns errBodyTooLarge if the body exceeds limit bytes.
func (b *bodyBuffer) readAll(r *http.Request, limit int64) error {
	*b.buf = (*b.buf)[:0]
	if r.Body == nil || r.Body == http.NoBody || r.ContentLength == 0 {
		return nil
	}
	if r.ContentLength > limit {
		if r.ContentLength > maxDiscardedBytes || expectsContinue(r) {
			return errBodyTooLarge
		}
		return b.discardRest(r, errBodyTooLarge)
	}
	for {
		if len(*b.buf) == cap(*b.buf) && !b.grow(r, limit) {
			return b.discardRest(r, errBodyBusy)
		}
		n, err := r.Body.Read((*b.buf)[len(*b.buf):cap(*b.buf)])
		*b.buf = (*b.buf)[:len(*b.buf)+n]
		if int64(len(*b.buf)) > limit {
			return b.discardRest(r, errBodyTooLarge)
		}
		if err == io.EOF {
			return checkContentEncoding(r)
		}
		if err != nil {
			return errBodyTruncated
		}
	}
}

// checkContentEncoding returns an error if the body of r has a Content-Encoding. Nodes neither decode nor store one.
func checkContentEncoding(r *http.Request) error {
	for _, encoding := range r.Header["Content-Encoding"] {
		if encoding != "" && !strings.EqualFold(encoding, "identity") {
			return fmt.Errorf("httpnode: body has the encoding %.100q; %w", encoding, errBodyEncoded)
		}
	}
	return nil
}

// grow enlarges the buffer, which is full. It returns false if the memory budget does not allow that.
func (b *bodyBuffer) grow(r *http.Request, limit int64) bool {
	// Allocate one byte more than the expected size, so that readAll can detect EOF without growing the buffer again.
	have := int64(len(*b.buf))
	size := min(max(512, 2*have), limit+1)
	if r.ContentLength >= have {
		if size = r.ContentLength + 1; have < firstReadBytes {
			size = min(size, firstReadBytes)
		}
	}
	// HTTP/2 requests must not wait for memory. The streams of a connection share a flow-control window, so the unread
	// body of a waiting request would fill the window and stall the requests that hold the memory.
	timeout := memoryTimeout
	if r.ProtoMajor > 1 {
		timeout = 0
	}
	if !b.memory.GrowOrWait(r.Context(), size, timeout) {
		return false
	}
	*b.buf = append(make([]byte, 0, size), *b.buf...)
	return true
}

// expectsContinue reports whether the client waits for 100 Continue before it sends the body. net/http sends that on
// the first read of the body.
func expectsContinue(r *http.Request) bool {
	return r.ProtoAtLeast(1, 1) && strings.EqualFold(r.Header.Get("Expect"), "100-continue")
}

// discardRest frees the buffer, and reads and discards the rest of a rejected body. It returns reason, or
// errBodyTruncated if reading fails.
func (b *bodyBuffer) discardRest(r *http.Request, reason error) error {
	*b.buf = nil
	b.memory.Release()
	if _, err := io.CopyN(io.Discard, r.Body, maxDiscardedBytes); err != nil && !errors.Is(err, io.EOF) {
		return errBodyTruncated
	}
	return reason
}

// readBodyField reads a body that is a JSON object and returns a copy of the named field. An empty body has no
// fields. The only other field may be causal-metadata, which clients of the original API send with every request. If the
// body is invalid, readBodyField writes an error response and returns false.
func (a *clientAPI) readBodyField(w http.ResponseWriter, r *http.Request, limit int64, name string) (found jsonSpan, ok bool) {
	decoded := a.decoded.NewReservation()
	defer decoded.Release()
	b := a.newBodyBuffer()
	defer b.release()
	var unknown error
	err := b.readJSONObject(r, limit, &decoded, plainRequestEstimator, func(field []byte, value jsonSpan) {
		if string(field) == name {
			found = value
		} else if unknown == nil && !strings.EqualFold(string(field), tokenOption) {
			unknown = errors.New(explainUnknownName("field", string(field), []string{name}))
		}
	})
	if err = cmp.Or(err, unknown); err != nil {
		writeBodyError(w, r, err)
	}
	return jsonSpan{text: found.compactCopy()}, err == nil
}

// readJSONObject reads a request body that is a JSON object, and calls visit for each field. An empty body has no
// fields. Before parsing, it reserves in decoded the most memory that decoding this body can need.
func (b *bodyBuffer) readJSONObject(
	r *http.Request, limit int64, decoded *budget.Reservation, estimator memoryEstimator,
	visit func(name []byte, value jsonSpan),
) error {
	b.memory.Request = r
	decoded.Request = r
	if err := b.readAll(r, limit); err != nil {
		return err
	}
	if len(trimBodyStart(*b.buf)) == 0 {
		return nil
	}
	if !decoded.GrowOrWait(r.Context(), estimator.estimateBody(*b.buf), memoryTimeout) {
		return errBodyBusy
	}
	if err := scanJSONObject(*b.buf, visit); err != nil {
		if isCompressed(*b.buf) {
			return fmt.Errorf("httpnode: body is compressed; %w", errBodyEncoded)
		}
		return fmt.Errorf("httpnode: body is not a valid JSON object: %w", err)
	}
	return nil
}

// trimBodyStart returns body without a leading byte order mark and white space.
func trimBodyStart(body []byte) []byte {
	return bytes.TrimLeft(bytes.TrimPrefix(body, byteOrderMark), " \n\t\r")
}

// isCompressed reports whether a body that failed to parse as JSON is compressed.
func isCompressed(body []byte) bool {
	return bytes.HasPrefix(body, []byte("\x1f\x8b")) || bytes.HasPrefix(body, []byte("\x28\xb5\x2f\xfd")) // gzip, zstd
}

// writeBodyError writes the HTTP response for an error from bodyBuffer.readJSONObject.
func writeBodyError(w http.ResponseWriter, r *http.Request, err error) {
	switch {
	case errors.Is(err, errBodyTooLarge):
		writeError(w, r, http.StatusRequestEntityTooLarge, errorTextForClient(err))
	case errors.Is(err, errBodyEncoded):
		w.Header()["Accept-Encoding"] = []string{"identity"}
		writeError(w, r, http.StatusUnsupportedMediaType, errorTextForClient(err))
	case errors.Is(err, errBodyBusy):
		writeUnavailable(w, r, errorTextForClient(err))
	default:
		writeError(w, r, http.StatusBadRequest, errorTextForClient(err))
	}
}

// causalTokensOfRequest returns the causal consistency tokens that a client sent with a request. field is the
// "causal-metadata" field of the JSON body. If it is a string, even "", it overrides the X-Causal-Metadata header. Null
// counts as absent, because generated clients send it for a field that is not set. ok is false for any other type.
func causalTokensOfRequest(r *http.Request, field jsonSpan) (text string, ok bool) {
	switch {
	case field.isString():
		return field.stringValue(), true
	case field.text != nil && !field.isNull():
		return "", false
	}
	return strings.Join(r.Header[tokenHeader], ","), true
}
