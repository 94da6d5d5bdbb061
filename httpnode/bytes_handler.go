package httpnode

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
	"github.com/sequitur-kv/sequitur/internal/base/bytesvalue"
)

// bytesPathPrefix is like keyPathPrefix, except that the body of a write, and of the response to a read, is the value.
const bytesPathPrefix = "/key-value-store-bytes/"

// formType is the content type that curl sends unless it is given another.
const formType = "application/x-www-form-urlencoded"

var errBodyPartial = errors.New("httpnode: Content-Range is not supported; send the whole value. Nothing was written")

func isBytesRequest(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, bytesPathPrefix) }

// forBytes returns the handler of a route under bytesPathPrefix.
func (k *keyHandler) forBytes(handle httprouter.Handle) httprouter.Handle {
	return func(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
		if loadsScript(r) {
			writeError(w, r, http.StatusForbidden, "A stored value cannot be loaded as a script or a worker")
			return
		}
		handle(w, r, params)
	}
}

// loadsScript reports whether a browser would execute the response in the page that requests it, where the response's
// sandbox does not apply. Not every browser says so, but the node's own page also admits no script from a URL.
func loadsScript(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Dest") {
	case "script", "worker", "sharedworker", "serviceworker", "audioworklet", "paintworklet", "xslt":
		return true
	default:
		return r.Header.Get("Service-Worker") != ""
	}
}

// readBytes reads a body of at most limit bytes, and returns the JSON value that holds it. It first reserves in decoded
// the memory that a request with this value needs.
func (b *bodyBuffer) readBytes(r *http.Request, limit int, decoded *budget.Reservation, estimator memoryEstimator) ([]byte, error) {
	b.memory.Request = r
	decoded.Request = r
	if err := b.readAll(r, int64(limit)); errors.Is(err, errBodyTooLarge) {
		return nil, fmt.Errorf("%w; the limit of a value is %d bytes", err, limit)
	} else if err != nil {
		return nil, err
	}
	if r.Header.Get("Content-Range") != "" {
		return nil, errBodyPartial
	}
	if name := findChangeField(*b.buf); name != "" && r.Method == http.MethodPost {
		return nil, fmt.Errorf("httpnode: body has the field %q of a change, but this URL would store it as the value; "+
			"POST it to %s<key>, or use PUT to store it. Nothing was written", name, keyPathPrefix)
	}
	size := estimator.perByte * bytesvalue.MaxEncodedLen(len(*b.buf))
	if !decoded.GrowOrWait(r.Context(), budget.BytesToReserve(size), memoryTimeout) {
		return nil, errBodyBusy
	}
	contentType := r.Header.Get("Content-Type")
	if contentType == formType {
		contentType = bytesvalue.DefaultType
	}
	return bytesvalue.Encode(*b.buf, contentType)
}

// findChangeField returns the first field of body that marks it as a POST for the key's other URL, or "". Storing such a
// body would destroy the value that it was meant to change, and its content type may be that of an upload. Unlike
// scanJSONObject, it needs no memory, and tolerates syntax errors.
func findChangeField(body []byte) string {
	rest, isObject := bytes.CutPrefix(trimBodyStart(body), []byte("{"))
	start := -1 // of the string that is open
	for i, depth := 0, 1; isObject && depth > 0 && i < len(rest); i++ {
		switch c := rest[i]; {
		case c == '\\':
			i++
		case c == '"' && start < 0:
			start = i + 1
		case c == '"':
			isField := depth == 1 && bytes.HasPrefix(trimBodyStart(rest[i+1:]), []byte(":"))
			if name := rest[start:i]; isField && marksChange(name) {
				return string(name)
			}
			start = -1
		case start >= 0:
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		}
	}
	return ""
}

func marksChange(field []byte) bool {
	switch string(field) {
	case "touch", "ttl", "add", "insert", "remove", "lease", "wait", "leave":
		return true
	default:
		return false
	}
}

// writeBytes responds with the bytes that a value holds, or else with its JSON text.
func (k *keyHandler) writeBytes(w http.ResponseWriter, r *http.Request, response *core.Response) {
	value, isBytes := bytesvalue.Parse(response.Value)
	memory := k.responses.NewReservation()
	defer memory.Release()
	if len(response.Value) > maxBufferedBytes && !k.reserveForValue(w, r, &memory, response, value.IsCopy) {
		return
	}
	if !isBytes {
		writeStoredContent(w, r, jsonType[0], len(response.Value), bytes.NewReader(response.Value))
		return
	}
	writeStoredContent(w, r, value.ContentType, value.Len(), base64.NewDecoder(base64.StdEncoding, bytes.NewReader(value.Base64)))
}

// writeStoredContent sends content that a client has chosen. A browser saves it instead of opening it, gives it neither
// scripts nor the node's origin if it opens it anyway, and does not let other origins embed it.
func writeStoredContent(w http.ResponseWriter, r *http.Request, contentType string, size int, content io.Reader) {
	header := w.Header()
	header.Set("Content-Type", contentType)
	header.Set("Content-Length", strconv.Itoa(size))
	header.Set("Content-Disposition", "attachment")
	header.Set("Content-Security-Policy", "sandbox; default-src 'none'")
	header.Set("Cross-Origin-Resource-Policy", "same-origin")
	header.Set("X-Content-Type-Options", "nosniff")
	setNoStore(w)
	w.WriteHeader(http.StatusOK)
	if r.Method != http.MethodHead {
		// The wrapper hides ReadFrom, which would write each small piece to the socket. An error means that the client is gone.
		_, _ = io.Copy(struct{ io.Writer }{w}, content)
	}
}
