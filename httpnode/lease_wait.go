package httpnode

import (
	"net/http"
	"strconv"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// parseQueueField parses the field "wait" or "leave" of a POST on a key. It returns false for any other field.
func (d *parsedChange) parseQueueField(name []byte, value jsonSpan) bool {
	switch string(name) {
	case "wait":
		d.setAction("wait", wire.Wait)
	case "leave":
		d.setAction("leave", wire.Leave)
	default:
		return false
	}
	valid := value.isString()
	if valid && value.stringValue() != "" {
		var err error
		d.Ticket, err = strconv.ParseUint(value.stringValue(), 10, 64)
		valid = err == nil && d.Ticket <= wire.MaxTicket
	}
	if !valid {
		d.opts.recordError(`%s is %.100s; it must be the string "ticket" of an earlier response, or "" in the first request`, d.action, value.text)
	}
	return true
}

// executeWait executes a request that waits in the queue of a lease or leaves it, and writes the response. Such a
// request reads and writes no data, so it ignores tokens, idempotency keys and the write concern.
func (k *keyHandler) executeWait(w http.ResponseWriter, r *http.Request, req *keyRequest) {
	req.memory.Release() // the wait is long, and holds only the key
	c := k.engine.pool.newCall()
	defer c.release()
	k.engine.submit(r.Context(), c, core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &wire.Write{Changes: req.Changes})})
	traceMachineCall(w, &req.request, c)
	outcome, _ := wire.ReadOutcome(c.response.Value)
	if len(outcome.Effects) != 1 {
		k.writeRejection(w, r, wire.OpGet, c)
		return
	}
	body := strconv.AppendBool([]byte(`{"ready":`), outcome.Effects[0].Status == wire.StatusNotFound)
	body = appendJSONString(append(body, `,"ticket":`...), string(outcome.Effects[0].Value))
	writeJSON(w, http.StatusOK, append(body, '}'))
}
