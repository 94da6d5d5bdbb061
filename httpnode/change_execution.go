package httpnode

import (
	"net/http"
	"strconv"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// replayedHeader is the HTTP header that marks a response as the stored result of an earlier request with the same
// idempotency key.
const replayedHeader = "Idempotent-Replayed"

var replayedHeaderValue = []string{"true"}

// submitWrite submits req.Write to the state machine, and returns the call and the decoded outcome. For a write on a
// single key, it also copies that key's status, value, expiry and revision into c, so that the caller can treat it like
// the response to a PUT or DELETE. outcome.Effects is empty if the write was rejected. The caller must release the
// call.
func (k *keyHandler) submitWrite(w http.ResponseWriter, r *http.Request, req *keyRequest) (c *machineCall, outcome wire.Outcome) {
	begin := time.Now()
	req.Client, _ = r.Context().Value(clientNameKey{}).(string)
	if req.ID != "" {
		req.Credential = auth.Credential(r.Header)
	}
	text := make([]byte, 0, 40+len(req.ID)+len(req.Client)+len(req.request.Key)+changesSize(req.Changes))
	c = k.engine.pool.newCall()
	k.engine.submit(r.Context(), c, core.Request{
		Op:     wire.OpChange,
		Value:  wire.AppendWrite(text, &req.Write),
		Tokens: req.request.Tokens,
		Copies: req.request.Copies,
	})
	response := &c.response
	if response.Status.RevealsState() {
		var err error
		if outcome, err = wire.ReadOutcome(response.Value); err != nil || !hasExpectedResultCount(&outcome, req.Changes) {
			outcome = wire.Outcome{}
			response.Status = wire.StatusUnknown
		}
	}
	if len(outcome.Effects) == 1 {
		effect := &outcome.Effects[0]
		c.revision = effect.Revision
		response.Value = effect.Value
		response.Expires = effect.Expires
		if response.Status == wire.StatusAnswered && !req.isTransaction() {
			response.Status = effect.Status
		}
	}
	k.stats.recordCompleted(req.request.Op, c, time.Since(begin))
	traceMachineCall(w, &req.request, c)
	setLeaderHeader(w, c)
	req.session.setResponseCookie(w, r, response.Token)
	if outcome.Repeated {
		w.Header()[replayedHeader] = replayedHeaderValue
	}
	return c, outcome
}

// hasExpectedResultCount reports whether the write outcome o has the right number of results for changes. A mismatch is
// possible because idempotency keys are compared by hash: after a collision, o is the stored outcome of a different
// write.
func hasExpectedResultCount(o *wire.Outcome, changes []wire.Change) bool {
	if len(o.Effects) == 1 && o.Effects[0].Failed() {
		return o.Failed < len(changes)
	}
	return len(o.Effects) == len(changes)
}

// executeChange executes req.Write, which is a transaction or changes a single key, and writes the HTTP response.
func (k *keyHandler) executeChange(w http.ResponseWriter, r *http.Request, req *keyRequest) {
	if req.oversized != nil {
		k.rejectOversizedInsert(w, r, req)
		return
	}
	c, outcome := k.submitWrite(w, r, req)
	defer c.release()
	switch {
	case len(outcome.Effects) == 0:
		k.writeRejection(w, r, req.request.Op, c)
	case outcome.Effects[0].Failed():
		k.writeFailedChangeResponse(w, r, &req.Changes[outcome.Failed], c, req.isTransaction())
	case req.isTransaction():
		writeTransactionResponse(w, r, req.Changes, &c.response, &outcome)
	default:
		if value := valueAfterChange(&req.Changes[0], &outcome.Effects[0]); value != nil {
			setETag(w, value)
		}
		k.writeKeyResponse(w, r, &req.request, c, &req.Changes[0], &outcome)
	}
}

// valueAfterChange returns the key's value after a change, or nil if there is none or it is unknown.
func valueAfterChange(change *wire.Change, effect *wire.Effect) []byte {
	switch change.Action {
	case wire.Put:
		return change.Value
	case wire.Amend, wire.Delete:
		return nil
	default:
		return effect.Value
	}
}

// appendResultField appends the JSON field for the value in the effect of a successful change, if it has one.
func appendResultField(buf []byte, change *wire.Change, value []byte) []byte {
	switch {
	case value == nil:
		return buf
	case change.Previous:
		return append(append(buf, `,"previous":`...), value...)
	case change.Action == wire.Amend:
		return append(append(buf, `,"removed":`...), value...)
	default:
		return append(append(buf, `,"value":`...), value...)
	}
}

// writeTransactionResponse writes the response to a transaction that took effect.
func writeTransactionResponse(
	w http.ResponseWriter, r *http.Request, changes []wire.Change, response *core.Response, outcome *wire.Outcome,
) {
	buf := getBuffer()
	defer putBuffer(buf)
	status := http.StatusOK
	out := append((*buf)[:0], `{"message":"Written successfully"`...)
	if response.Status == wire.StatusUnconfirmed {
		status = http.StatusServiceUnavailable
		out = appendError(out[:0], r.Method, codeTookEffect, response.Reason)
	}
	out = append(appendCommittedField(out, outcome), `,"results":[`...)
	withRevisions := prefersRevisions(r)
	for i := range changes {
		if i > 0 {
			out = append(out, ',')
		}
		out = appendChangeResult(out, &changes[i], &outcome.Effects[i], withRevisions)
	}
	*buf = append(appendCausalTokenField(append(out, ']'), response), '}')
	setCausalTokenHeader(w, response)
	writeJSON(w, status, *buf)
}

func appendChangeResult(buf []byte, change *wire.Change, effect *wire.Effect, withRevision bool) []byte {
	buf = appendKey(append(buf, `{"key":`...), []byte(change.Key))
	buf = strconv.AppendBool(append(buf, `,"existed":`...), effect.Status != wire.StatusCreated && effect.Status != wire.StatusNotFound)
	buf = appendResultField(buf, change, effect.Value)
	if value := valueAfterChange(change, effect); value != nil {
		buf = appendJSONString(append(buf, `,"tag":`...), entityTag(value))
	}
	if effect.Expires != 0 {
		buf = appendExpires(buf, hybridToWallTime(effect.Expires))
	}
	if withRevision {
		buf = appendRevisionField(buf, effect.Revision)
	}
	return append(buf, '}')
}

// rejectOversizedInsert rejects a request that inserts more elements into a set than any set can hold. The write is
// never sent to the node that owns the key. The key is only read, because the error response includes its current
// value.
func (k *keyHandler) rejectOversizedInsert(w http.ResponseWriter, r *http.Request, req *keyRequest) {
	begin := time.Now()
	c := k.engine.pool.newCall()
	defer c.release()
	k.engine.submit(r.Context(), c, core.Request{Op: wire.OpGet, Key: req.oversized.Key, Tokens: req.request.Tokens})
	response := &c.response
	exists := response.Status == wire.StatusFound
	read := exists || response.Status == wire.StatusNotFound
	if !exists {
		response.Value = nil
		response.Expires = 0
	}
	if read && req.oversized.ConditionsHold(exists, response.Value) && req.oversized.AcceptsRevision(c.revision) {
		response.Status = wire.StatusUnfit
		response.Reason = req.oversized.UnfitReason(response.Value, k.maxSetSize) + ". Nothing was written"
	} else if read {
		response.Status = wire.StatusUnmet
	}
	k.stats.recordCompleted(req.request.Op, c, time.Since(begin))
	traceMachineCall(w, &req.request, c)
	req.session.setResponseCookie(w, r, response.Token)
	if !read {
		k.writeRejection(w, r, wire.OpGet, c)
		return
	}
	k.writeFailedChangeResponse(w, r, req.oversized, c, req.isTransaction())
}

// writeFailedChangeResponse writes the 409 or 412 response to a change that could not be applied, including the key's
// current value.
func (k *keyHandler) writeFailedChangeResponse(
	w http.ResponseWriter, r *http.Request, change *wire.Change, c *machineCall, inTransaction bool,
) {
	response := &c.response
	buf := getBuffer()
	defer putBuffer(buf)
	status := http.StatusConflict
	code := codeInvalid
	text := response.Reason
	if response.Status != wire.StatusUnfit {
		status = http.StatusPreconditionFailed
		code = codeNotMet
		text = explainFailedChange(change, response.Value, c.revision)
	}
	out := appendError((*buf)[:0], r.Method, code, text)
	if inTransaction {
		out = appendKey(append(out, `,"key":`...), []byte(change.Key))
		out = strconv.AppendBool(append(out, `,"doesExist":`...), response.Value != nil)
		if len(response.Value) > 0 {
			out = appendValueOrPlaceholder(append(out, `,"value":`...), response.Value)
		}
		if response.Expires != 0 {
			out = appendExpires(out, hybridToWallTime(response.Expires))
		}
		if prefersRevisions(r) {
			out = appendRevisionField(out, c.revision)
		}
		out = appendCausalTokenField(out, response)
	} else {
		out = appendCurrentKeyState(out, response)
		if response.Value != nil {
			setETag(w, response.Value)
			setRevisionHeader(w, c.revision)
		}
	}
	*buf = append(out, '}')
	setCausalTokenHeader(w, response)
	k.writeJSONWithValue(w, r, status, *buf, response, true)
}

// explainFailedChange explains why a change failed on a value and its revision. value is nil if the key does not exist.
func explainFailedChange(change *wire.Change, value []byte, revision hlc.Time) string {
	exists := value != nil
	switch {
	case change.If.Asked && !change.If.Holds(exists, value):
		return explainFailedCondition(&change.If, value)
	case change.Revision != 0 && !exists:
		return "Condition does not hold: the key does not exist"
	case !change.AcceptsRevision(revision):
		return "Condition does not hold: the key has another revision"
	case change.ConditionsHold(exists, value) && change.Bounds != nil:
		return "Condition does not hold: the sum would be out of bounds"
	case change.ConditionsHold(exists, value): // a retry gets the stored failure, although the condition holds now
		return "Condition did not hold when the write was first sent"
	case change.Action == wire.Acquire:
		return "Condition does not hold: the key exists"
	case exists:
		return "Condition does not hold: the key is not a lease with this fencing token"
	default:
		return "Condition does not hold: the lease has ended"
	}
}
