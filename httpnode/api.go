package httpnode

import (
	"errors"
	"net/http"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// api is what the handlers of all resources share.
type api struct {
	engine *engine
	stats  *requestStats
	budgets
}

// writeRejection answers for every status that is not a success of its operation.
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

// unavailableNeeds is unavailable with a word for what the write needs: a client may know one that does without it.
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

// writeNoResponse answers a request to which the machine gave no answer, because the node does not run, stops, or
// the client went away.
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

// stoppedReason is what others are told of why the engine does not run. What went wrong inside the machine
// is for the log.
func stoppedReason(err error) string {
	if errors.Is(err, ErrPanic) {
		return panicked
	}
	return clientMessage(err)
}

// rejectStopped answers for a node that does not run. After a failure it is in vain to try it again.
func rejectStopped(w http.ResponseWriter, r *http.Request, err error) {
	if errors.Is(err, errNotStarted) || errors.Is(err, errClosed) {
		unavailable(w, r, clientMessage(err))
		return
	}
	fail(w, r, http.StatusServiceUnavailable, stoppedReason(err))
}
