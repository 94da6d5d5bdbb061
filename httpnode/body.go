package httpnode

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/budget"
)

// Errors of reading a body; each becomes a response.
var (
	errBodyTooLarge = errors.New("httpnode: body is too large")
	errBodyBusy     = errors.New("httpnode: too many large requests are under way; try again later")
	errBodyBroken   = errors.New("httpnode: body ended before its announced length")
	errBodyPacked   = errors.New("httpnode: body is compressed; send it as it is, without Content-Encoding")
)

// bodySlack is what a body may have beside the value: white space, metadata, unknown members.
const bodySlack = 64 << 10

// maxBodies bounds the memory of all bodies that are being read, in bytes.
const maxBodies = 256 << 20

// maxDiscarded bounds what is read and thrown away of a body that is too large. A client that still
// writes would see a broken connection in place of the response that explains it. Nothing is read if that would not
// help, or if the client waits for leave to send.
const maxDiscarded = 64 << 20

// body is the memory that a request's body is read into. Spans of it are valid until release.
type body struct {
	buf    *[]byte
	budget *budget.Budget
	held   int64 // of the budget
}

func (a *api) takeBody() body { return body{buf: takeBuffer(), budget: &a.bodies} }

func (b *body) release() {
	giveBuffer(b.buf)
	b.budget.Give(&b.held)
}

// read reads the whole body.
func (b *body) read(r *http.Request, limit int64) error {
	*b.buf = (*b.buf)[:0]
	if r.Body == nil || r.Body == http.NoBody || r.ContentLength == 0 {
		return nil
	}
	if r.ContentLength > limit {
		if r.ContentLength > maxDiscarded || asksFirst(r) {
			return errBodyTooLarge
		}
		return discard(r.Body)
	}
	if n := r.ContentLength; n > int64(cap(*b.buf)) && n <= maxPooled {
		if !b.grow(n + 1) { // one more to see the end without growing
			return errBodyBusy
		}
	}
	source := io.LimitReader(r.Body, limit+1)
	for {
		if len(*b.buf) == cap(*b.buf) && !b.grow(max(512, 2*int64(cap(*b.buf)))) {
			return errBodyBusy
		}
		n, err := source.Read((*b.buf)[len(*b.buf):cap(*b.buf)])
		*b.buf = (*b.buf)[:len(*b.buf)+n]
		if int64(len(*b.buf)) > limit {
			return discard(r.Body)
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return errBodyBroken
		}
	}
}

// grow makes room for size bytes in all; false when too much is in use already.
func (b *body) grow(size int64) bool {
	if !b.budget.Take(&b.held, size) {
		return false
	}
	*b.buf = append(make([]byte, 0, size), *b.buf...)
	return true
}

// asksFirst tells whether a client sends its body only when the server has said that it may, as net/http does at the first
// attempt to read it.
func asksFirst(r *http.Request) bool {
	return r.ProtoAtLeast(1, 1) && strings.EqualFold(r.Header.Get("Expect"), "100-continue")
}

func discard(body io.Reader) error {
	if _, err := io.CopyN(io.Discard, body, maxDiscarded); err != nil && !errors.Is(err, io.EOF) {
		return errBodyBroken
	}
	return errBodyTooLarge
}

// bodyMember reads a body that is one object, and returns a copy of one member of it; an empty body
// has none. If the body is wrong it answers, and returns false.
func (a *api) bodyMember(w http.ResponseWriter, r *http.Request, limit int64, name string) (found span, ok bool) {
	b := a.takeBody()
	defer b.release()
	err := b.object(r, limit, finder(name, &found))
	if err != nil {
		failBody(w, r, err)
	}
	return span{text: found.compact()}, err == nil
}

// object reads a body that is one object, and shows its members to visit; an empty body has none.
func (b *body) object(r *http.Request, limit int64, visit func(name []byte, value span)) error {
	if err := b.read(r, limit); err != nil {
		return err
	}
	if len(bytes.TrimLeft(bytes.TrimPrefix(*b.buf, byteOrderMark), " \n\t\r")) == 0 {
		return nil
	}
	if err := scanObject(*b.buf, visit); err != nil {
		if packed(r, *b.buf) {
			return errBodyPacked
		}
		return fmt.Errorf("httpnode: body is not a valid JSON object: %w", err)
	}
	return nil
}

// packed tells whether a body that is no JSON is compressed. The header alone proves nothing: some clients name a
// character set there.
func packed(r *http.Request, body []byte) bool {
	switch strings.ToLower(r.Header.Get("Content-Encoding")) {
	case "gzip", "x-gzip", "compress", "x-compress", "deflate", "br", "zstd":
		return true
	}
	return bytes.HasPrefix(body, []byte("\x1f\x8b")) || bytes.HasPrefix(body, []byte("\x28\xb5\x2f\xfd")) // gzip, zstd
}

// failBody answers for an error of object.
func failBody(w http.ResponseWriter, r *http.Request, err error) {
	switch {
	case errors.Is(err, errBodyTooLarge):
		fail(w, r, http.StatusRequestEntityTooLarge, sentence(err))
	case errors.Is(err, errBodyPacked):
		w.Header()["Accept-Encoding"] = []string{"identity"}
		fail(w, r, http.StatusUnsupportedMediaType, sentence(err))
	case errors.Is(err, errBodyBusy):
		unavailable(w, r, sentence(err))
	default:
		fail(w, r, http.StatusBadRequest, sentence(err))
	}
}

// tokens returns the causal-metadata of a request. A member of the body, empty or null too, beats
// the header. ok is false when the member has a type that no token has.
func tokens(r *http.Request, member span) (text string, ok bool) {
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
