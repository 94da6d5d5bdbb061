package httpnode

import (
	"net/http"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// tokenHeader is the header for causal-metadata, in canonical spelling.
const tokenHeader = "X-Causal-Metadata"

// Header values that many responses share; net/http does not modify them.
var (
	jsonType   = []string{"application/json"}
	noStore    = []string{"no-store"}
	retryAfter = []string{"1"} // seconds
)

// maxPooled is the size up to which a buffer is kept for the next request.
const maxPooled = 64 << 10

var bufferPool = sync.Pool{New: func() any { return new([]byte) }}

func getBuffer() *[]byte { return bufferPool.Get().(*[]byte) }

func putBuffer(buf *[]byte) {
	if cap(*buf) <= maxPooled {
		*buf = (*buf)[:0]
		bufferPool.Put(buf)
	}
}

// setNoStore forbids caching of a response. A cached response would carry a stale token, and could replace a newer
// value that the client has seen.
func setNoStore(header http.Header) { header["Cache-Control"] = noStore }

// write sends body, a JSON text.
func write(w http.ResponseWriter, status int, body []byte) {
	if len(body) > 1024 { // net/http sets it for short bodies, which saves an allocation
		w.Header()["Content-Length"] = []string{strconv.Itoa(len(body))}
	}
	writeHeader(w, status)
	w.Write(body) // an error means that the client is gone
}

// writeHeader sends the header of a JSON response.
func writeHeader(w http.ResponseWriter, status int) {
	header := w.Header()
	header["Content-Type"] = jsonType
	setNoStore(header)
	w.WriteHeader(status)
}

// fail writes the error response {"error":…,"code":…,"message":"Error in METHOD"}.
func fail(w http.ResponseWriter, r *http.Request, status int, text string) {
	failAs(w, r, status, codeOf(status), text)
}

// failAs is like fail, with an explicit error code.
func failAs(w http.ResponseWriter, r *http.Request, status int, as code, text string) {
	buf := getBuffer()
	*buf = appendError((*buf)[:0], r.Method, as, text)
	*buf = append(*buf, '}')
	write(w, status, *buf)
	putBuffer(buf)
}

// unavailable writes a 503 with Retry-After, for a request that the client may retry.
func unavailable(w http.ResponseWriter, r *http.Request, text string) {
	w.Header()["Retry-After"] = retryAfter
	fail(w, r, http.StatusServiceUnavailable, text)
}

// appendError appends an error object without its closing brace.
func appendError(buf []byte, method string, as code, text string) []byte {
	buf = append(buf, `{"error":`...)
	buf = appendQuoted(buf, text)
	buf = append(buf, `,"code":"`...)
	buf = append(buf, as...)
	buf = append(buf, `","message":`...)
	return appendQuoted(buf, "Error in "+method)
}

// succeed writes a 200 with {"message":…} and further members, which must begin with a comma.
func succeed(w http.ResponseWriter, message string, members []byte) {
	buf := getBuffer()
	*buf = append((*buf)[:0], `{"message":`...)
	*buf = appendQuoted(*buf, message)
	*buf = append(*buf, members...)
	*buf = append(*buf, '}')
	write(w, http.StatusOK, *buf)
	putBuffer(buf)
}

// clientMessage formats an error for a client: it removes the package prefix and capitalizes the first letter.
func clientMessage(err error) string {
	text := err.Error()
	for _, prefix := range []string{"httpnode: ", "peers: ", "wire: ", "codec: "} {
		text = strings.TrimPrefix(text, prefix)
	}
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:]
}
