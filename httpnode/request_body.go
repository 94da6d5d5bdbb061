package httpnode

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// Errors from reading a request body. failBody maps them to responses.
var (
	errBodyTooLarge   = errors.New("httpnode: body is too large")
	errBodyBusy       = errors.New("httpnode: too many large requests are under way; try again later")
	errBodyTruncated  = errors.New("httpnode: body ended before its announced length")
	errBodyCompressed = errors.New("httpnode: body is compressed; send it as it is, without Content-Encoding")
)

// bodySlack is the room in a body for everything but the value: white space, metadata and unknown members.
const bodySlack = 64 << 10

// maxDiscarded limits how much of an oversized body is read and discarded. Without draining, a client that is still
// writing would see a connection reset instead of the error response. Nothing is read if the body exceeds this limit
// too, or if the client is waiting for 100 Continue.
const maxDiscarded = 64 << 20

// firstRead is how many bytes of a body must arrive before memory is reserved for the rest. Content-Length alone
// reserves nothing.
const firstRead = 4 << 10

// body is the buffer for a request body. Spans that point into it are valid until release.
type body struct {
	buf    *[]byte
	memory budget.Reservation // for buf
}

func (a *api) takeBody() body { return body{buf: getBuffer(), memory: a.bodies.Reserve()} }

func (b *body) release() {
	putBuffer(b.buf)
	b.memory.Release()
}

// read reads the whole body.
func (b *body) read(r *http.Request, limit int64) error {
	*b.buf = (*b.buf)[:0]
	if r.Body == nil || r.Body == http.NoBody || r.ContentLength == 0 {
		return nil
	}
	if r.ContentLength > limit {
		if r.ContentLength > maxDiscarded || expectsContinue(r) {
			return errBodyTooLarge
		}
		return b.discard(r, errBodyTooLarge)
	}
	for {
		if len(*b.buf) == cap(*b.buf) && !b.grow(r, limit) {
			return b.discard(r, errBodyBusy)
		}
		n, err := r.Body.Read((*b.buf)[len(*b.buf):cap(*b.buf)])
		*b.buf = (*b.buf)[:len(*b.buf)+n]
		if int64(len(*b.buf)) > limit {
			return b.discard(r, errBodyTooLarge)
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return errBodyTruncated
		}
	}
}

// grow enlarges the full buffer, and reports whether there was memory for that.
func (b *body) grow(r *http.Request, limit int64) bool {
	// One extra byte lets read see EOF without another allocation.
	have := int64(len(*b.buf))
	size := min(max(512, 2*have), limit+1)
	if r.ContentLength >= have {
		if size = r.ContentLength + 1; have < firstRead {
			size = min(size, firstRead)
		}
	}
	// The streams of an HTTP/2 connection share a flow-control window. The unread body of a waiting request would fill
	// it, and stall the requests that hold the memory.
	timeout := memoryTimeout
	if r.ProtoMajor > 1 {
		timeout = 0
	}
	if !b.memory.Wait(r.Context(), size, timeout) {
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

// discard frees the buffer and skips the rest of a rejected body. It returns reason unless the body is broken.
func (b *body) discard(r *http.Request, reason error) error {
	*b.buf = nil
	b.memory.Release()
	if _, err := io.CopyN(io.Discard, r.Body, maxDiscarded); err != nil && !errors.Is(err, io.EOF) {
		return errBodyTruncated
	}
	return reason
}

// bodyMember reads a body that is a JSON object and returns a copy of the named member. An empty body has no members.
// If the body is invalid, bodyMember writes an error response and returns false.
func (a *api) bodyMember(w http.ResponseWriter, r *http.Request, limit int64, name string) (found span, ok bool) {
	decoded := a.decoded.Reserve()
	defer decoded.Release()
	b := a.takeBody()
	defer b.release()
	err := b.object(r, limit, &decoded, plainFootprint, finder(name, &found))
	if err != nil {
		failBody(w, r, err)
	}
	return span{text: found.compact()}, err == nil
}

// object reads a body that is a JSON object and calls visit for each member. An empty body has no members. Before
// scanning, it raises the reservation decoded to the most memory that a request with this body can need.
func (b *body) object(r *http.Request, limit int64, decoded *budget.Reservation, f footprint, visit func(name []byte, value span)) error {
	if err := b.read(r, limit); err != nil {
		return err
	}
	if len(bytes.TrimLeft(bytes.TrimPrefix(*b.buf, byteOrderMark), " \n\t\r")) == 0 {
		return nil
	}
	if !decoded.Wait(r.Context(), f.ofBody(*b.buf), memoryTimeout) {
		return errBodyBusy
	}
	if err := scanObject(*b.buf, visit); err != nil {
		if isCompressed(r, *b.buf) {
			return errBodyCompressed
		}
		return fmt.Errorf("httpnode: body is not a valid JSON object: %w", err)
	}
	return nil
}

// isCompressed reports whether a body that failed to parse as JSON is compressed. Content-Encoding is not trusted by
// itself, because some clients put a character set there.
func isCompressed(r *http.Request, body []byte) bool {
	switch strings.ToLower(r.Header.Get("Content-Encoding")) {
	case "gzip", "x-gzip", "compress", "x-compress", "deflate", "br", "zstd":
		return true
	}
	return bytes.HasPrefix(body, []byte("\x1f\x8b")) || bytes.HasPrefix(body, []byte("\x28\xb5\x2f\xfd")) // gzip, zstd
}

// failBody writes the response for an error returned by body.object.
func failBody(w http.ResponseWriter, r *http.Request, err error) {
	switch {
	case errors.Is(err, errBodyTooLarge):
		fail(w, r, http.StatusRequestEntityTooLarge, clientMessage(err))
	case errors.Is(err, errBodyCompressed):
		w.Header()["Accept-Encoding"] = []string{"identity"}
		fail(w, r, http.StatusUnsupportedMediaType, clientMessage(err))
	case errors.Is(err, errBodyBusy):
		unavailable(w, r, clientMessage(err))
	default:
		fail(w, r, http.StatusBadRequest, clientMessage(err))
	}
}

// requestTokens returns the causal-metadata of a request. The body member overrides the header, even if it is empty
// or null. ok is false if the member is neither a string nor null.
func requestTokens(r *http.Request, member span) (text string, ok bool) {
	switch {
	case member.isString():
		return member.str(), true
	case member.isNull():
		return "", true
	case member.text != nil:
		return "", false
	}
	return strings.Join(r.Header[tokenHeader], ","), true
}
