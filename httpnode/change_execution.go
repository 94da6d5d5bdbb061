package httpnode

import (
	"net/http"
	"strconv"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// replayedHeader marks the response to a retry of an idempotent write.
const replayedHeader = "Idempotent-Replayed"

var replayed = []string{"true"}

// run submits o.Write to the machine. For a single key, it rewrites the call's response to look like that of a plain
// request on the key. The outcome has no effects if the write was rejected. The caller must release the call.
func (k *keyHandler) run(w http.ResponseWriter, r *http.Request, o *keyRequest) (c *call, outcome wire.Outcome) {
	begin := time.Now()
	text := make([]byte, 0, 32+len(o.ID)+len(o.request.Key)+sizeOf(o.Changes))
	c = k.engine.pool.take()
	k.engine.exchange(r.Context(), c, core.Request{Op: wire.OpChange, Value: wire.AppendWrite(text, &o.Write), Tokens: o.request.Tokens, Copies: o.request.Copies})
	response := &c.response
	if response.Status.RevealsState() {
		var err error
		if outcome, err = wire.ReadOutcome(response.Value); err != nil || !outcomeMatches(&outcome, o.Changes) {
			outcome, response.Status = wire.Outcome{}, wire.StatusUnknown
		}
	}
	if len(outcome.Effects) == 1 {
		effect := &outcome.Effects[0]
		if response.Value, response.Expires = effect.Value, effect.Expires; response.Status == wire.StatusAnswered && o.request.Key != "" {
			response.Status = effect.Status
		}
	}
	k.stats.end(o.request.Op, c, time.Since(begin))
	traceCall(w, &o.request, c)
	o.session.store(w, r, response.Token)
	if outcome.Repeated {
		w.Header()[replayedHeader] = replayed
	}
	return c, outcome
}

// outcomeMatches reports whether o can be the outcome of changes. It may belong to another write, because idempotency
// keys are compared by hash.
func outcomeMatches(o *wire.Outcome, changes []wire.Change) bool {
	if len(o.Effects) == 1 && o.Effects[0].Failed() {
		return o.Failed < len(changes)
	}
	return len(o.Effects) == len(changes)
}

// changeKey executes a change of one key and writes the response.
func (k *keyHandler) changeKey(w http.ResponseWriter, r *http.Request, o *keyRequest) {
	if o.oversized != nil {
		k.rejectOversized(w, r, o)
		return
	}
	c, outcome := k.run(w, r, o)
	defer c.release()
	if len(outcome.Effects) == 0 {
		k.writeRejection(w, r, o.request.Op, c)
		return
	}
	if outcome.Effects[0].Failed() {
		k.rejectChange(w, r, &o.Changes[0], &c.response, false)
		return
	}
	if value := written(&o.Changes[0], &outcome.Effects[0]); value != nil {
		setETag(w, value)
	}
	k.respond(w, r, o.request.Op, c)
}

// written returns the key's value after a change, or nil if there is none or it is unknown.
func written(change *wire.Change, effect *wire.Effect) []byte {
	if change.Action == wire.Put {
		return change.Value
	}
	return effect.Value
}

// runTransaction executes a transaction and writes the response.
func (k *keyHandler) runTransaction(w http.ResponseWriter, r *http.Request, o *keyRequest) {
	if o.oversized != nil {
		k.rejectOversized(w, r, o)
		return
	}
	c, outcome := k.run(w, r, o)
	defer c.release()
	response := &c.response
	if len(outcome.Effects) == 0 {
		k.writeRejection(w, r, o.request.Op, c)
		return
	}
	if outcome.Effects[0].Failed() {
		k.rejectChange(w, r, &o.Changes[outcome.Failed], response, true)
		return
	}
	buf := getBuffer()
	defer putBuffer(buf)
	status, out := http.StatusOK, append((*buf)[:0], `{"message":"Written successfully"`...)
	if response.Status == wire.StatusUnconfirmed {
		status, out = http.StatusServiceUnavailable, appendError(out[:0], r.Method, codeTookEffect, response.Reason)
	}
	out = append(out, `,"results":[`...)
	for i := range o.Changes {
		if i > 0 {
			out = append(out, ',')
		}
		out = appendResult(out, &o.Changes[i], &outcome.Effects[i])
	}
	*buf = append(appendToken(append(out, ']'), response), '}')
	setTokenHeader(w, response)
	write(w, status, *buf)
}

func appendResult(buf []byte, change *wire.Change, effect *wire.Effect) []byte {
	buf = appendKey(append(buf, `{"key":`...), []byte(change.Key))
	buf = strconv.AppendBool(append(buf, `,"existed":`...), effect.Status != wire.StatusCreated && effect.Status != wire.StatusNotFound)
	buf = appendValue(buf, effect.Value)
	if value := written(change, effect); value != nil {
		buf = appendQuoted(append(buf, `,"tag":`...), entityTag(value))
	}
	if effect.Expires != 0 {
		buf = appendExpires(buf, timeOf(effect.Expires))
	}
	return append(buf, '}')
}

// setTooLarge is the text with which the machine rejects a set that grows beyond its limit.
const setTooLarge = "Cannot change the set: the current value must be an array without a time to live, and the result must not exceed the size limit. Nothing was written"

// rejectOversized rejects an insertion that fits into no set, without sending it to the owner of its key. It reads the
// key instead, because the response shows the current value.
func (k *keyHandler) rejectOversized(w http.ResponseWriter, r *http.Request, o *keyRequest) {
	begin := time.Now()
	c := k.engine.pool.take()
	defer c.release()
	k.engine.exchange(r.Context(), c, core.Request{Op: wire.OpGet, Key: o.oversized.Key, Tokens: o.request.Tokens})
	response := &c.response
	exists := response.Status == wire.StatusFound
	read := exists || response.Status == wire.StatusNotFound
	if !exists {
		response.Value, response.Expires = nil, 0
	}
	if read && o.oversized.Holds(exists, response.Value) {
		response.Status, response.Reason = wire.StatusUnfit, setTooLarge
	} else if read {
		response.Status = wire.StatusUnmet
	}
	k.stats.end(o.request.Op, c, time.Since(begin))
	traceCall(w, &o.request, c)
	o.session.store(w, r, response.Token)
	if !read {
		k.writeRejection(w, r, wire.OpGet, c)
		return
	}
	k.rejectChange(w, r, o.oversized, response, o.request.Key == "")
}

// rejectChange writes the response to a failed change, including the key's current value. listed is true for a
// transaction.
func (k *keyHandler) rejectChange(w http.ResponseWriter, r *http.Request, change *wire.Change, response *core.Response, listed bool) {
	buf := getBuffer()
	defer putBuffer(buf)
	status, as, text := http.StatusConflict, codeInvalid, response.Reason
	if response.Status != wire.StatusUnfit {
		status, as, text = http.StatusPreconditionFailed, codeNotMet, whyUnmet(change, response.Value)
	}
	out := appendError((*buf)[:0], r.Method, as, text)
	if listed {
		out = appendKey(append(out, `,"key":`...), []byte(change.Key))
		if out = strconv.AppendBool(append(out, `,"doesExist":`...), response.Value != nil); len(response.Value) > 0 {
			out = appendValueOrPlaceholder(append(out, `,"value":`...), response.Value)
		}
		if response.Expires != 0 {
			out = appendExpires(out, timeOf(response.Expires))
		}
		out = appendToken(out, response)
	} else if out = appendUnmet(out, response); response.Value != nil {
		setETag(w, response.Value)
	}
	*buf = append(out, '}')
	setTokenHeader(w, response)
	k.writeValue(w, r, status, *buf, response, true)
}

// whyUnmet explains why a change failed on value, which is nil if the key does not exist.
func whyUnmet(change *wire.Change, value []byte) string {
	exists := value != nil
	switch {
	case change.If.Asked && !change.If.Holds(exists, value):
		return unmetText(&change.If, value)
	case change.Holds(exists, value) && change.Bounds != nil:
		return "Condition does not hold: the sum would be out of bounds"
	case change.Holds(exists, value): // a replayed failure, with the current value
		return "Condition did not hold when the write was first sent"
	case change.Action == wire.Acquire:
		return "Condition does not hold: the key exists"
	case exists:
		return "Condition does not hold: the key is not a lease with this fencing token"
	default:
		return "Condition does not hold: the lease has ended"
	}
}
