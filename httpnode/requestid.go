package httpnode

import (
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"strconv"
	"sync/atomic"
)

// idHeader is the header that identifies a request in logs and responses, in canonical spelling.
const idHeader = "X-Request-Id"

// maxRequestID is the maximum length of a client's request id, in bytes.
const maxRequestID = 128

// requestIDs generates ids that are unique across nodes and restarts.
type requestIDs struct {
	prefix string
	last   atomic.Uint64
}

func newRequestIDs() *requestIDs {
	var random [6]byte
	rand.Read(random[:]) // never returns an error; it crashes the program instead
	return &requestIDs{prefix: hex.EncodeToString(random[:]) + "-"}
}

// next returns the header value for a request that has no id.
func (ids *requestIDs) next() []string {
	var text [32]byte
	return []string{string(strconv.AppendUint(append(text[:0], ids.prefix...), ids.last.Add(1), 10))}
}

// sentRequestID returns the client's request id as a header value, or nil if it is missing or unsafe to log.
func sentRequestID(r *http.Request) []string {
	if sent := r.Header[idHeader]; len(sent) > 0 && isRequestID(sent[0]) {
		return sent[:1:1]
	}
	return nil
}

// isRequestID accepts printable ASCII without spaces, quotes and backslashes.
func isRequestID(text string) bool {
	for i := range len(text) {
		if c := text[i]; c <= ' ' || c >= 0x7F || c == '"' || c == '\\' {
			return false
		}
	}
	return text != "" && len(text) <= maxRequestID
}
