package httpnode

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// maxAdminBody bounds the bodies of administrative requests, in bytes.
const maxAdminBody = 64 << 10

// serveClusterQuery submits a read-only query about the cluster, such as for its members, to the state machine and
// writes the HTTP response. On success the response is a JSON object with message and the additional fields that
// describe returns, each preceded by a comma.
func (a *clientAPI) serveClusterQuery(w http.ResponseWriter, r *http.Request, query core.Request, message string, describe func(*core.Response) []byte) {
	c := a.engine.submitWithMetrics(r.Context(), query)
	defer c.release()
	if c.response.Status == wire.StatusAnswered {
		writeSuccess(w, message, describe(&c.response))
	} else {
		a.writeRejection(w, r, query.Op, c)
	}
}

// submitClusterChange submits a membership or shard change and reports whether it completed. If not, it writes the
// error response.
func (a *clientAPI) submitClusterChange(w http.ResponseWriter, r *http.Request, request core.Request) (done bool) {
	c := a.engine.submitWithMetrics(r.Context(), request)
	defer c.release()
	// A membership change may have taken as long as copying a shard's data, so renew the write deadline. The error is
	// ignored, because it only means that w has no connection and therefore no deadline.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTimeout))
	if c.response.Status == wire.StatusAnswered {
		return true
	}
	a.writeRejection(w, r, request.Op, c)
	return false
}

// writeDeclinedChangeResponse writes the response to a membership change that the cluster declined. The change had no
// effect.
func writeDeclinedChangeResponse(w http.ResponseWriter, r *http.Request, response *core.Response) {
	text := cmp.Or(response.Reason, response.Outcome.Result.String())
	switch response.Outcome.Result {
	case view.Exists:
		writeErrorWithCode(w, r, http.StatusNotFound, codeInvalid, text)
	case view.NotFound, view.NoShard:
		writeError(w, r, http.StatusNotFound, text)
	case view.LastMember, view.Elsewhere, view.NotSeen, view.Down:
		writeError(w, r, http.StatusBadRequest, text)
	case view.TooFew:
		writeJSON(w, http.StatusBadRequest, append(appendJSONString([]byte(`{"message":`), text), `,"code":"invalid"}`...))
	case view.Busy, view.Leaving, view.Unsafe:
		writeError(w, r, http.StatusConflict, text)
	default: // a concurrent change was decided first
		writeUnavailable(w, r, text)
	}
}

// writeIncompleteChangeResponse writes the error response for a membership change that the cluster has not agreed on,
// or has agreed on but not completed.
func writeIncompleteChangeResponse(w http.ResponseWriter, r *http.Request, op wire.Op, response *core.Response) {
	switch response.Status {
	case wire.StatusUnknown:
		writeErrorWithCode(w, r, http.StatusServiceUnavailable, codeUnknown, joinMessageAndReason(unknownChangeMessage, response.Reason))
	case wire.StatusRolledBack:
		writeUnavailable(w, r, joinMessageAndReason(changeRolledBackMessage(op), response.Reason))
	case wire.StatusUnfinished:
		w.Header()["Retry-After"] = retryAfter
		writeErrorWithCode(w, r, http.StatusServiceUnavailable, codeTookEffect, joinMessageAndReason(changeInProgressMessage(op), response.Reason))
	default: // no majority
		writeUnavailable(w, r, response.Reason)
	}
}

const unknownChangeMessage = "Outcome unknown: the change may have taken effect, or may take effect later"

// joinMessageAndReason returns "text: reason", or text alone if reason is empty.
func joinMessageAndReason(text, reason string) string {
	if reason == "" {
		return text
	}
	return text + ": " + reason
}

// changeRolledBackMessage returns the error text for a cluster change that was committed but later undone.
func changeRolledBackMessage(op wire.Op) string {
	switch op {
	case wire.OpAddMember:
		return "The node did not join the shard: it was reassigned by a reshard, was removed, or lost its data"
	case wire.OpRemove:
		return "The node was not removed"
	default:
		return "Resharding made no progress or lost a required node, and was rolled back; the shards are unchanged"
	}
}

// changeInProgressMessage returns the error text for a cluster change that is committed but still in progress.
func changeInProgressMessage(op wire.Op) string {
	switch op {
	case wire.OpRemove:
		return "The node is leaving, and will be removed from the view once it has transferred its unreplicated writes"
	case wire.OpAddMember:
		return "The node is a member of the shard, and will serve it once it has copied the data"
	default:
		return "The change is committed, and continues in the background"
	}
}

// readSocketAddress parses the body {"socket-address":"host:port"}. If that is invalid, it writes the error response
// and returns false.
func (a *clientAPI) readSocketAddress(w http.ResponseWriter, r *http.Request) (address string, ok bool) {
	member, ok := a.readBodyField(w, r, maxAdminBody, "socket-address")
	switch {
	case !ok:
	case member.text == nil:
		writeError(w, r, http.StatusBadRequest, "Socket address is missing")
	case !member.isString():
		writeError(w, r, http.StatusBadRequest, "Socket address has the wrong type: a string host:port is expected")
	case CheckAddress(member.stringValue()) != nil:
		writeError(w, r, http.StatusBadRequest, "Socket address is not valid: host:port with a port from 1 to 65535 is expected")
	default:
		return a.canonicalAddress(member.stringValue()), true
	}
	return "", false
}

// canonicalAddress returns address as it is spelled in the cluster configuration, if it refers to a member, and
// otherwise returns it unchanged. This is needed because the configuration compares addresses as strings.
func (a *clientAPI) canonicalAddress(address string) string {
	if c := a.engine.currentConfiguration(); c != nil && c.MemberAt(address) < 0 {
		for _, member := range slices.Backward(c.Members) {
			if forming.SameAddress(address, member.Address) {
				return member.Address
			}
		}
	}
	return address
}
