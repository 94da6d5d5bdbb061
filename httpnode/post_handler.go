package httpnode

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// keyRequest is a parsed HTTP request on one key, or a parsed transaction. The embedded Write holds the changes of a
// POST, a transaction, or a write with an idempotency key, quorum=true, keep-ttl, if-revision or previous. Any other
// request is held in the request field.
type keyRequest struct {
	wire.Write
	request core.Request // Op follows the HTTP method; a transaction has no Key
	session cookieSession
	memory  budget.Reservation // the memory reserved for this decoded request

	// oversized is the change, if any, that inserts more elements than a set can hold. Its elements are not decoded.
	oversized *wire.Change
}

func (r *keyRequest) isTransaction() bool { return r.request.Key == "" }

// servePost handles a POST on a key, which changes a counter, a set, a lease or a time to live.
func (k *keyHandler) servePost(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	req := keyRequest{request: core.Request{Op: wire.OpChange, Key: keyFromPath(r)}, memory: k.decoded.NewReservation()}
	defer req.memory.Release()
	switch {
	case !checkKey(w, r, req.request.Key) || !k.parsePost(w, r, &req):
		k.stats.recordInvalid(wire.OpChange)
	case req.Changes[0].IsQueueing():
		k.executeWait(w, r, &req)
	default:
		k.executeChange(w, r, &req)
	}
}

// serveTransaction handles a POST that writes several keys atomically.
func (k *keyHandler) serveTransaction(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	req := keyRequest{request: core.Request{Op: wire.OpChange}, memory: k.decoded.NewReservation()}
	defer req.memory.Release()
	switch {
	case !k.parseTransaction(w, r, &req):
		k.stats.recordInvalid(wire.OpChange)
	case k.authorizeChanges(w, r, req.Changes):
		k.executeChange(w, r, &req)
	}
}

// parsePost parses a POST on a key. If that is invalid, it writes the error response and returns false.
func (k *keyHandler) parsePost(w http.ResponseWriter, r *http.Request, req *keyRequest) bool {
	b := k.newBodyBuffer()
	defer b.release()
	opts := requestOptions{op: wire.OpChange, form: &postForm}
	d := parsedChange{opts: &opts, Change: wire.Change{Key: req.request.Key}}
	err := b.readJSONObject(r, k.bodyLimit(), &req.memory, changeEstimator, func(name []byte, value jsonSpan) {
		switch {
		case opts.problem != "":
		case d.parseOperationField(string(name), value), d.parseQueueField(name, value):
		case string(name) == "value":
			opts.recordError(`"value" is not a field of a POST: ` + keyActionsHint)
		default:
			opts.parseBodyField(name, value)
		}
	})
	if err != nil {
		writeBodyError(w, r, err)
		return false
	}
	opts.parseQueryAndHeaders(k.engine, r, &req.request, &req.session)
	if d.Action == 0 && d.Bounds == nil {
		opts.recordError("Action is missing: " + keyActionsHint)
	}
	d.If = opts.cond
	d.validate(opts.ttl, k.maxKeyLength)
	return k.validateAndCopyChanges(w, r, &opts, req, []parsedChange{d})
}

// parseTransaction parses a transaction. If that is invalid, it writes the error response and returns false.
func (k *keyHandler) parseTransaction(w http.ResponseWriter, r *http.Request, req *keyRequest) bool {
	b := k.newBodyBuffer()
	defer b.release()
	opts := requestOptions{op: wire.OpChange, form: &transactionForm}
	var list jsonSpan
	keys := wire.MaxChanges * int64(len(`\u0000`)*k.maxKeyLength)
	limit := k.bodyLimit() + int64(k.maxValueSize) + keys // room for one more value, for if-value
	err := b.readJSONObject(r, limit, &req.memory, changeEstimator, func(name []byte, value jsonSpan) {
		if string(name) == "changes" {
			list = value
		} else {
			opts.parseBodyField(name, value)
		}
	})
	if err != nil {
		writeBodyError(w, r, err)
		return false
	}
	if isConditional(r.Header) {
		opts.recordError("The headers If-Match and If-None-Match do not apply to a transaction; set if-match or if-none-match on a change")
	}
	opts.parseQueryAndHeaders(k.engine, r, &req.request, &req.session)
	return k.validateAndCopyChanges(w, r, &opts, req, parseChanges(&opts, list, k.maxKeyLength))
}

// validateAndCopyChanges checks the options and the total size of a POST, and copies the parsed changes out of the body
// into req. On failure it writes the error response and returns false.
func (k *keyHandler) validateAndCopyChanges(
	w http.ResponseWriter, r *http.Request, opts *requestOptions, req *keyRequest, drafts []parsedChange,
) bool {
	size := 0
	req.Changes = make([]wire.Change, len(drafts))
	for i := range drafts {
		req.Changes[i] = drafts[i].Change
		size += drafts[i].valueSize()
	}
	if len(drafts) == 1 && drafts[0].IsUpdate() && opts.impliesPlainChange(r) {
		opts.hasCopies, opts.hasQuorum = true, true
	}
	opts.applyToWrite(&req.Write)
	if !opts.validateOrSendError(w, r) {
		return false
	}
	switch {
	case k.valuesFit(size, func() int { return decodedSize(drafts) }):
		for i := range drafts {
			if !drafts[i].copyValues(max(k.maxSetSize, maxSetBytes)) {
				req.oversized = &req.Changes[i]
				break
			}
			req.Changes[i] = drafts[i].Change
		}
		req.memory.Shrink(changeEstimator.estimateRequest(req))
		return true
	case len(req.Changes) == 1:
		writeError(w, r, http.StatusRequestEntityTooLarge, "Value is too large")
	default:
		writeError(w, r, http.StatusRequestEntityTooLarge, "Values are too large: their total size must not exceed the limit for one value")
	}
	return false
}
