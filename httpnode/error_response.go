package httpnode

import (
	"errors"
	"net/http"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// api holds the state shared by all client handlers.
type api struct {
	engine *engine
	stats  *requestStats
	budgets
}

// writeRejection writes the error response for a call that did not succeed.
func (a *api) writeRejection(w http.ResponseWriter, r *http.Request, op wire.Op, c *call) {
	switch response := &c.response; response.Status {
	case wire.StatusBadToken:
		failAs(w, r, http.StatusBadRequest, codeDropMetadata, response.Reason)
	case wire.StatusNoShard:
		fail(w, r, http.StatusNotFound, noShard(op))
	case wire.StatusUnsatisfied:
		unavailable(w, r, "Causal dependencies not satisfied; try again later")
	case wire.StatusOverloaded:
		unavailable(w, r, tooManyWait(op))
	case wire.StatusNoAnswer:
		unavailable(w, r, "Shard does not answer; try again later")
	case wire.StatusShardDown:
		unavailable(w, r, "Shard is down")
	case wire.StatusForming, wire.StatusFull, wire.StatusBusy:
		unavailable(w, r, response.Reason)
	case wire.StatusRefused:
		fail(w, r, http.StatusServiceUnavailable, response.Reason)
	case wire.StatusDeclined:
		writeDeclined(w, r, response)
	case wire.StatusNoMajority, wire.StatusRolledBack, wire.StatusUnfinished:
		if !op.Administers() {
			unavailableNeeds(w, r, "quorum", response.Reason)
			return
		}
		writeIncomplete(w, r, op, response)
	case wire.StatusTooOld:
		unavailableNeeds(w, r, "release", response.Reason)
	case wire.StatusReused:
		fail(w, r, http.StatusUnprocessableEntity, response.Reason)
	case wire.StatusInvalid:
		fail(w, r, http.StatusBadRequest, response.Reason)
	case wire.StatusUnknown:
		if op.Administers() {
			writeIncomplete(w, r, op, response)
			return
		}
		failAs(w, r, http.StatusServiceUnavailable, codeUnknown, unknownOutcome)
	default:
		a.writeNoResponse(w, r, op, c)
	}
}

// unavailableNeeds is like unavailable, but adds a "needs" field that names what the write lacked. The client may be
// able to fall back to a write that does not need it.
func unavailableNeeds(w http.ResponseWriter, r *http.Request, needs, text string) {
	w.Header()["Retry-After"] = retryAfter
	body := append(appendError(nil, r.Method, codeUnavailable, text), `,"needs":`...)
	write(w, http.StatusServiceUnavailable, append(appendQuoted(body, needs), '}'))
}

const unknownOutcome = "Outcome unknown: the write may have taken effect"

func tooManyWait(op wire.Op) string {
	if op.Administers() {
		return "Too many changes wait to be decided; try again later"
	}
	return "Too many requests wait for their dependencies; try again later"
}

func noShard(op wire.Op) string {
	if op == wire.OpNodeShard {
		return "Node is not assigned to a shard"
	}
	return "Shard ID does not exist"
}

// writeNoResponse handles a request to which the machine did not respond, because the node is not running or is
// stopping, or because the client disconnected.
func (a *api) writeNoResponse(w http.ResponseWriter, r *http.Request, op wire.Op, c *call) {
	switch {
	case c.accepted && op.Writes():
		failAs(w, r, http.StatusServiceUnavailable, codeUnknown, unknownOutcome)
		return
	case c.accepted && op.Administers():
		failAs(w, r, http.StatusServiceUnavailable, codeUnknown, unknownChange)
		return
	}
	if err := a.engine.err(); err != nil {
		rejectStopped(w, r, err)
		return
	}
	unavailable(w, r, "Node gave up the request; try again later")
}

const panicked = "This node has failed and serves nothing more; its log says why; use another node"

// stoppedReason returns the client-facing reason why the engine is not running. The details of a panic go only to the
// log.
func stoppedReason(err error) string {
	if errors.Is(err, ErrPanic) {
		return panicked
	}
	return clientMessage(err)
}

// rejectStopped rejects a request because the node is not running. After a permanent failure it omits Retry-After.
func rejectStopped(w http.ResponseWriter, r *http.Request, err error) {
	if errors.Is(err, errNotStarted) || errors.Is(err, errClosed) {
		unavailable(w, r, clientMessage(err))
		return
	}
	fail(w, r, http.StatusServiceUnavailable, stoppedReason(err))
}
