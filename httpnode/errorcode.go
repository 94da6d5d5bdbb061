package httpnode

import "net/http"

// errorCode is the machine-readable class of an error response. It indicates whether the request had an effect, and
// what the client can do next. The meaning of a released code never changes.
type errorCode string

const (
	codeInvalid      errorCode = "invalid"       // no effect; the request must be corrected
	codeDenied       errorCode = "denied"        // no effect; this client is not permitted
	codeNotFound     errorCode = "not-found"     // no such key, shard, member or path
	codeConflict     errorCode = "conflict"      // no effect; another operation must finish first
	codeNotMet       errorCode = "not-met"       // no effect; the condition does not hold
	codeDropMetadata errorCode = "drop-metadata" // no effect; the client must discard its causal-metadata
	codeUnavailable  errorCode = "unavailable"   // no effect; retry later or at another node
	codeTookEffect   errorCode = "took-effect"   // took effect, but is not yet as replicated or complete as requested
	codeUnknown      errorCode = "unknown"       // may have taken effect
)

// defaultErrorCode returns the default code for an HTTP status. A 503 for a request that may have had an effect must
// set its code explicitly, as writeRejection does.
func defaultErrorCode(status int) errorCode {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden:
		return codeDenied
	case http.StatusNotFound:
		return codeNotFound
	case http.StatusConflict:
		return codeConflict
	case http.StatusServiceUnavailable:
		return codeUnavailable
	default:
		return codeInvalid
	}
}
