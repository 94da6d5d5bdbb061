package httpnode

import (
	"net/http"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// tokenHeader carries causal-metadata beside the body. The spelling is the canonical one.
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

// setNoStore forbids browsers and caches to keep an answer. A kept one would come back with its old
// token, and in place of the newer value that the client has seen.
func setNoStore(header http.Header) { header["Cache-Control"] = noStore }

// write sends body, a JSON text.
func write(w http.ResponseWriter, status int, body []byte) {
	if len(body) > 1024 { // net/http counts short bodies itself, without an allocation here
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

// fail answers {"error":…,"code":…,"message":"Error in METHOD"}.
func fail(w http.ResponseWriter, r *http.Request, status int, text string) {
	failAs(w, r, status, codeOf(status), text)
}

// failAs is fail with another code than that of the status.
func failAs(w http.ResponseWriter, r *http.Request, status int, as code, text string) {
	buf := getBuffer()
	*buf = appendError((*buf)[:0], r.Method, as, text)
	*buf = append(*buf, '}')
	write(w, status, *buf)
	putBuffer(buf)
}

// unavailable is fail with 503, for what the client may try again.
func unavailable(w http.ResponseWriter, r *http.Request, text string) {
	w.Header()["Retry-After"] = retryAfter
	fail(w, r, http.StatusServiceUnavailable, text)
}

// appendError appends an object without its closing brace.
func appendError(buf []byte, method string, as code, text string) []byte {
	buf = append(buf, `{"error":`...)
	buf = appendQuoted(buf, text)
	buf = append(buf, `,"code":"`...)
	buf = append(buf, as...)
	buf = append(buf, `","message":`...)
	return appendQuoted(buf, "Error in "+method)
}

// succeed answers 200 {"message":…} with further members, which begin with a comma.
func succeed(w http.ResponseWriter, message string, members []byte) {
	buf := getBuffer()
	*buf = append((*buf)[:0], `{"message":`...)
	*buf = appendQuoted(*buf, message)
	*buf = append(*buf, members...)
	*buf = append(*buf, '}')
	write(w, http.StatusOK, *buf)
	putBuffer(buf)
}

// clientMessage makes an error text fit for a client: without the package prefix, with a capital letter.
func clientMessage(err error) string {
	text := err.Error()
	for _, prefix := range []string{"httpnode: ", "peers: ", "wire: ", "codec: "} {
		text = strings.TrimPrefix(text, prefix)
	}
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:]
}
