package httpnode

import (
	"cmp"
	"errors"
	"net/http"
	"strconv"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// writeRejection writes the HTTP error response for a call to the state machine that did not succeed. It maps the
// status of the call to an HTTP status, an error code and a message.
func (a *clientAPI) writeRejection(w http.ResponseWriter, r *http.Request, op wire.Op, c *machineCall) {
	if suggestsIsolation(c.response.Status) && r.Host != a.engine.address { // another host may be a load balancer
		w.Header().Set("Connection", "close") // lets a TCP load balancer choose another node for the retry
	}
	switch response := &c.response; response.Status {
	case wire.StatusBadToken:
		writeErrorWithCode(w, r, http.StatusBadRequest, codeDropMetadata, response.Reason)
	case wire.StatusNoShard:
		writeError(w, r, http.StatusNotFound, shardNotFoundMessage(op))
	case wire.StatusUnsatisfied:
		writeUnavailable(w, r, "Causal dependencies not satisfied; try again later")
	case wire.StatusOverloaded:
		writeUnavailable(w, r, cmp.Or(response.Reason, overloadedMessage(op)))
	case wire.StatusNoAnswer:
		writeUnavailable(w, r, "Shard is not responding; try again later")
	case wire.StatusShardDown:
		writeUnavailable(w, r, "Shard is down")
	case wire.StatusForming, wire.StatusFull, wire.StatusBusy:
		writeUnavailable(w, r, response.Reason)
	case wire.StatusRefused:
		writeError(w, r, http.StatusServiceUnavailable, response.Reason)
	case wire.StatusDeclined:
		writeDeclinedChangeResponse(w, r, response)
	case wire.StatusNoMajority, wire.StatusRolledBack, wire.StatusUnfinished:
		if !op.IsAdministrative() {
			writeUnmetRequirementError(w, r, "quorum", response)
			return
		}
		writeIncompleteChangeResponse(w, r, op, response)
	case wire.StatusTooOld:
		writeUnmetRequirementError(w, r, "release", response)
	case wire.StatusReused:
		writeError(w, r, http.StatusUnprocessableEntity, response.Reason)
	case wire.StatusLate:
		w.Header().Set(timeHeader, strconv.FormatInt(response.Clock.Millis(), 10))
		writeErrorWithCode(w, r, http.StatusServiceUnavailable, codeUnknown, response.Reason)
	case wire.StatusInvalid:
		writeError(w, r, http.StatusBadRequest, response.Reason)
	case wire.StatusUnknown:
		if op.IsAdministrative() {
			writeIncompleteChangeResponse(w, r, op, response)
			return
		}
		writeErrorWithCode(w, r, http.StatusServiceUnavailable, codeUnknown, unknownOutcomeMessage)
	default:
		a.writeNoResultError(w, r, op, c)
	}
}

// suggestsIsolation reports whether a request may have failed only because this node is cut off from others.
func suggestsIsolation(status wire.Status) bool {
	return status == wire.StatusNoMajority || status == wire.StatusShardDown ||
		status == wire.StatusNoAnswer || status == wire.StatusUnsatisfied
}

// writeUnmetRequirementError writes a 503 response for a request whose requirement the cluster cannot meet: a quorum, or
// a newer software release. The JSON field "needs" names that requirement.
func writeUnmetRequirementError(w http.ResponseWriter, r *http.Request, needs string, response *core.Response) {
	w.Header()["Retry-After"] = retryAfter
	body := append(appendError(nil, r.Method, codeUnavailable, response.Reason), `,"needs":`...)
	if body = appendJSONString(body, needs); response.Shard != 0 {
		body = appendJSONString(append(body, `,"shard-id":`...), response.Shard.String())
	}
	writeJSON(w, http.StatusServiceUnavailable, append(body, '}'))
}

const unknownOutcomeMessage = "Outcome unknown: the write may have taken effect"

func overloadedMessage(op wire.Op) string {
	if op.IsAdministrative() {
		return "Too many cluster changes are pending; try again later"
	}
	return "Too many requests are waiting for their dependencies; try again later"
}

func shardNotFoundMessage(op wire.Op) string {
	if op == wire.OpNodeShard {
		return "Node is not assigned to a shard"
	}
	return "Shard ID does not exist"
}

// writeNoResultError writes the HTTP error response for a request that got no result from the state machine. That
// happens if the node is not running or is stopping, or if the client disconnected.
func (a *clientAPI) writeNoResultError(w http.ResponseWriter, r *http.Request, op wire.Op, c *machineCall) {
	switch {
	case c.accepted && op.Writes():
		writeErrorWithCode(w, r, http.StatusServiceUnavailable, codeUnknown, unknownOutcomeMessage)
		return
	case c.accepted && op.IsAdministrative():
		writeErrorWithCode(w, r, http.StatusServiceUnavailable, codeUnknown, unknownChangeMessage)
		return
	}
	if err := a.engine.err(); err != nil {
		rejectWhileNotRunning(w, r, err)
		return
	}
	writeUnavailable(w, r, "The request was canceled; try again later")
}

const panickedMessage = "This node has stopped after an internal error; see its log, and use another node"

// notRunningMessage returns the client-facing reason why the engine is not running. The details of a panic go only to
// the log.
func notRunningMessage(err error) string {
	if errors.Is(err, ErrPanic) {
		return panickedMessage
	}
	return errorTextForClient(err)
}

// rejectWhileNotRunning writes the error response for a request that arrives while the node is not running. If the node
// has failed permanently, the response has no Retry-After header.
func rejectWhileNotRunning(w http.ResponseWriter, r *http.Request, err error) {
	if errors.Is(err, errNotStarted) || errors.Is(err, errClosed) {
		writeUnavailable(w, r, errorTextForClient(err))
		return
	}
	writeError(w, r, http.StatusServiceUnavailable, notRunningMessage(err))
}
