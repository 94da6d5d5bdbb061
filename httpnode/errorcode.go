package httpnode

import "net/http"

// code is the machine-readable class of an error response. It indicates whether the request had an effect, and what
// the client can do next. The meaning of a released code never changes.
type code string

const (
	codeInvalid      code = "invalid"       // no effect; the request must be corrected
	codeDenied       code = "denied"        // no effect; this client is not permitted
	codeNotFound     code = "not-found"     // no such key, shard, member or path
	codeConflict     code = "conflict"      // no effect; another operation must finish first
	codeNotMet       code = "not-met"       // no effect; the condition does not hold
	codeDropMetadata code = "drop-metadata" // no effect; this cluster can never read the metadata
	codeUnavailable  code = "unavailable"   // no effect; retry later or at another node
	codeTookEffect   code = "took-effect"   // took effect, but is not yet as replicated or complete as requested
	codeUnknown      code = "unknown"       // may have taken effect
)

// codeOf returns the default code for an HTTP status. A 503 for a request that may have had an effect must set its
// code explicitly, as writeRejection does.
func codeOf(status int) code {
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
