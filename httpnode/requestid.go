package httpnode

import (
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"strconv"
	"sync/atomic"
)

// requestIDHeader is the header that identifies a request in logs and responses, in canonical spelling.
const requestIDHeader = "X-Request-Id"

// maxRequestID is the maximum length of a client's request id, in bytes.
const maxRequestID = 128

// requestIDGenerator generates ids that are unique across nodes and restarts.
type requestIDGenerator struct {
	prefix string
	last   atomic.Uint64
}

func newRequestIDGenerator() *requestIDGenerator {
	var random [6]byte
	rand.Read(random[:]) // never returns an error; it crashes the program instead
	return &requestIDGenerator{prefix: hex.EncodeToString(random[:]) + "-"}
}

// next generates a new request id, and returns it as a value for the X-Request-Id header.
func (ids *requestIDGenerator) next() []string {
	var text [32]byte
	return []string{string(strconv.AppendUint(append(text[:0], ids.prefix...), ids.last.Add(1), 10))}
}

// clientRequestID returns the client's request id as a header value, or nil if it is missing or unsafe to log.
func clientRequestID(r *http.Request) []string {
	if sent := r.Header[requestIDHeader]; len(sent) > 0 && isValidRequestID(sent[0]) {
		return sent[:1:1]
	}
	return nil
}

// isValidRequestID reports whether text can be used as a request id: it must be printable ASCII without spaces, quotes
// and backslashes.
func isValidRequestID(text string) bool {
	for i := range len(text) {
		if c := text[i]; c <= ' ' || c >= 0x7F || c == '"' || c == '\\' {
			return false
		}
	}
	return text != "" && len(text) <= maxRequestID
}
