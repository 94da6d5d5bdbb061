package httpnode

import (
	"net/http"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/httpnode/internal/fastpath"
)

// tokenHeader is the HTTP header that carries causal consistency tokens, spelled as net/http canonicalizes it.
const tokenHeader = "X-Causal-Metadata"

// Header values that many responses share; net/http does not modify them.
var (
	jsonType   = []string{"application/json"}
	noStore    = []string{"no-store"}
	retryAfter = []string{"1"} // seconds
)

// maxPooledBytes is the size up to which a buffer is kept for the next request.
const maxPooledBytes = 64 << 10

var bufferPool = sync.Pool{New: func() any { return new([]byte) }}

func getBuffer() *[]byte { return bufferPool.Get().(*[]byte) }

func putBuffer(buf *[]byte) {
	if cap(*buf) <= maxPooledBytes {
		*buf = (*buf)[:0]
		bufferPool.Put(buf)
	}
}

// setNoStore forbids caching of a response. A cached response would carry a stale causal token, and could show the
// client an older value than one that it has already seen.
func setNoStore(w http.ResponseWriter) { fastpath.SetHeaderValues(w, "Cache-Control", noStore) }

// writeJSON writes a response with the given status and JSON body.
func writeJSON(w http.ResponseWriter, status int, body []byte) {
	if len(body) > 1024 { // for short bodies, let net/http set Content-Length, which saves an allocation
		fastpath.SetHeaderValues(w, "Content-Length", []string{strconv.Itoa(len(body))})
	}
	writeJSONHeader(w, status)
	w.Write(body) // an error means that the client is gone
}

// writeJSONHeader sends the header of a JSON response.
func writeJSONHeader(w http.ResponseWriter, status int) {
	fastpath.SetHeaderValues(w, "Content-Type", jsonType)
	setNoStore(w)
	w.WriteHeader(status)
}

// writeError writes the error response {"error":…,"code":…,"message":"Error in METHOD"}.
func writeError(w http.ResponseWriter, r *http.Request, status int, text string) {
	writeErrorWithCode(w, r, status, defaultErrorCode(status), text)
}

// writeErrorWithCode is like writeError, with an explicit error code.
func writeErrorWithCode(w http.ResponseWriter, r *http.Request, status int, code errorCode, text string) {
	buf := getBuffer()
	*buf = appendError((*buf)[:0], r.Method, code, text)
	*buf = append(*buf, '}')
	writeJSON(w, status, *buf)
	putBuffer(buf)
}

// writeUnavailable writes a 503 with Retry-After, for a request that the client may retry.
func writeUnavailable(w http.ResponseWriter, r *http.Request, text string) {
	w.Header()["Retry-After"] = retryAfter
	writeError(w, r, http.StatusServiceUnavailable, text)
}

// appendError appends the JSON object of an error response without its closing brace, so that the caller can add
// fields.
func appendError(buf []byte, method string, code errorCode, text string) []byte {
	buf = append(buf, `{"error":`...)
	buf = appendJSONString(buf, text)
	buf = append(buf, `,"code":"`...)
	buf = append(buf, code...)
	buf = append(buf, `","message":`...)
	return appendJSONString(buf, "Error in "+method)
}

// writeSuccess writes a 200 response with a JSON object that has message and the given additional fields. fields must
// be empty or begin with a comma.
func writeSuccess(w http.ResponseWriter, message string, fields []byte) {
	buf := getBuffer()
	*buf = append((*buf)[:0], `{"message":`...)
	*buf = appendJSONString(*buf, message)
	*buf = append(*buf, fields...)
	*buf = append(*buf, '}')
	writeJSON(w, http.StatusOK, *buf)
	putBuffer(buf)
}

// errorTextForClient formats an error for a client: it removes the package prefix and capitalizes the first letter.
func errorTextForClient(err error) string {
	text := err.Error()
	for _, prefix := range []string{"httpnode: ", "peers: ", "wire: ", "codec: "} {
		text = strings.TrimPrefix(text, prefix)
	}
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:]
}
