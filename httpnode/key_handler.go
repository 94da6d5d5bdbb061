package httpnode

import (
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fastpath"
	"github.com/sequitur-kv/sequitur/internal/base/bytesvalue"
)

const keyPathPrefix = "/key-value-store/"

const wrongMetadataMessage = "causal-metadata has the wrong type; send the string that a response gave, or null, or nothing"

// MaxTTL is the longest time to live of a key.
const MaxTTL = math.MaxUint32 * time.Second

// keyHandler serves /key-value-store/<key> and /key-value-store-bytes/<key>.
type keyHandler struct {
	*clientAPI
	maxKeyLength int
	maxValueSize int
	maxSetSize   int // in bytes
	// authorizeChanges reports whether the client has the permissions for every key that a request changes. If not, it
	// writes the error response.
	authorizeChanges func(http.ResponseWriter, *http.Request, []wire.Change) bool
}

// keyFromPath returns the key that a request names: the rest of its URL-decoded path after the route's prefix.
func keyFromPath(r *http.Request) string {
	if key, ok := strings.CutPrefix(r.URL.Path, keyPathPrefix); ok {
		return key
	}
	return strings.TrimPrefix(r.URL.Path, bytesPathPrefix)
}

func (k *keyHandler) serveGet(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	k.serveKeyRequest(w, r, core.Request{Op: wire.OpGet, Key: keyFromPath(r)})
}

// serveDelete and servePut clone the key, because the state machine retains it, and a substring would keep the whole
// request line in memory.

func (k *keyHandler) serveDelete(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	k.serveKeyRequest(w, r, core.Request{Op: wire.OpDelete, Key: strings.Clone(keyFromPath(r))})
}

func (k *keyHandler) servePut(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	k.serveKeyRequest(w, r, core.Request{Op: wire.OpPut, Key: strings.Clone(keyFromPath(r))})
}

// serveKeyRequest validates the request, submits it to the machine and writes the response.
func (k *keyHandler) serveKeyRequest(w http.ResponseWriter, r *http.Request, request core.Request) {
	req := keyRequest{request: request, memory: k.decoded.NewReservation()}
	defer req.memory.Release()
	if !checkKey(w, r, request.Key) || !k.parseKeyRequest(w, r, &req) {
		k.stats.recordInvalid(request.Op)
		return
	}
	if len(req.Changes) > 0 {
		if !req.Changes[0].NeedsQuorum() || k.authorizeChanges(w, r, req.Changes) { // the response reveals the key's state
			k.executeChange(w, r, &req)
		}
		return
	}
	c := k.engine.submitWithMetrics(r.Context(), req.request) // may take long; the body buffer is already released
	defer c.release()
	traceMachineCall(w, &req.request, c)
	setLeaderHeader(w, c)
	req.session.setResponseCookie(w, r, c.response.Token)
	status := c.response.Status
	isUnconfirmedPut := status == wire.StatusUnconfirmed && request.Op == wire.OpPut
	if status == wire.StatusCreated || status == wire.StatusReplaced || isUnconfirmedPut {
		setETag(w, req.request.Value)
	}
	k.writeKeyResponse(w, r, &req.request, c, nil, nil)
}

// checkKey reports whether key is non-empty and not a system key. If not, it writes the error response.
func checkKey(w http.ResponseWriter, r *http.Request, key string) bool {
	switch {
	case key == "":
		writeError(w, r, http.StatusNotFound, "Key is missing: name one after "+r.URL.Path)
	case shard.IsSystemKey(key):
		writeError(w, r, http.StatusBadRequest, reservedKeyMessage)
	default:
		return true
	}
	return false
}

// bodyLimit returns the size limit in bytes for a request body that holds one value. It allows twice the value limit,
// because white space does not count toward the size of a value.
func (k *keyHandler) bodyLimit() int64 { return 2*int64(k.maxValueSize) + bodyOverhead }

// valuesFit reports whether the values of a request, whose JSON text has textSize bytes, are within the limit. decodedSize
// returns their size with bytes counted before encoding, and is called only if that matters.
func (k *keyHandler) valuesFit(textSize int, decodedSize func() int) bool {
	return textSize <= k.maxValueSize || textSize <= LargestMaxValueSize && decodedSize() <= k.maxValueSize
}

// formOf returns the form of a GET, PUT or DELETE of a key.
func formOf(op wire.Op) *requestForm {
	switch op {
	case wire.OpPut:
		return &putForm
	case wire.OpDelete:
		return &deleteForm
	default:
		return &getForm
	}
}

// parseKeyRequest parses the body, query and headers into req. If they are invalid, it writes the error response and
// returns false.
func (k *keyHandler) parseKeyRequest(w http.ResponseWriter, r *http.Request, req *keyRequest) bool {
	request := &req.request
	opts := requestOptions{op: request.Op, form: formOf(request.Op)}
	f := plainRequestEstimator
	if len(r.Header[idempotencyKeyHeader]) > 0 {
		f.perByte = changeEstimator.perByte
	}
	var err error
	req.memory.Request = r
	needsBuffer := request.Op == wire.OpPut || r.ContentLength != 0
	if needsBuffer {
		b := k.newBodyBuffer()
		defer b.release()
		if request.Op == wire.OpPut && isBytesRequest(r) {
			request.Value, err = b.readBytes(r, k.maxValueSize, &req.memory, f)
		} else {
			err = b.readJSONObject(r, k.bodyLimit(), &req.memory, f, opts.parseBodyField)
		}
	}
	if err != nil {
		writeBodyError(w, r, err)
		return false
	}
	opts.parseQueryAndHeaders(k.engine, r, request, &req.session)
	request.TTL = opts.ttl
	request.If = opts.cond
	action := wire.Delete
	if request.Op == wire.OpPut {
		action = wire.Put
		if opts.value.text != nil {
			request.Value = opts.value.compactCopy()
		}
	}
	isCommand := opts.quorum && !request.Quorum || opts.readsKey()
	if opts.id != "" || isCommand {
		req.Changes = []wire.Change{{
			Key:      request.Key,
			Action:   action,
			Value:    request.Value,
			TTL:      opts.ttl,
			KeepTTL:  opts.keepTTL,
			If:       opts.cond,
			Revision: opts.revision,
			Previous: opts.previous,
		}}
		opts.applyToWrite(&req.Write)
	}
	if isCommand { // unlike an idempotency key, these options are not known before the body is read
		f = changeEstimator
		if !req.memory.TryGrow(f.estimateRequest(req)) {
			writeBodyError(w, r, errBodyBusy)
			return false
		}
	}
	req.memory.Shrink(f.estimateRequest(req))
	switch {
	case !opts.validateOrSendError(w, r):
	case request.Op != wire.OpPut:
		return true
	case len(request.Key) > k.maxKeyLength:
		writeError(w, r, http.StatusBadRequest, "Key is too long")
	case request.Value == nil:
		writeError(w, r, http.StatusBadRequest, "Value is missing")
	case !k.valuesFit(len(request.Value), func() int { return bytesvalue.Size(request.Value) }):
		writeError(w, r, http.StatusRequestEntityTooLarge, k.explainTooLarge(request.Value))
	default:
		return true
	}
	return false
}

// explainTooLarge names the limit only for bytes, since the original API specifies the message for other values.
func (k *keyHandler) explainTooLarge(value []byte) string {
	if _, ok := bytesvalue.Parse(value); ok {
		return "Value is too large; the limit is " + strconv.Itoa(k.maxValueSize) + " bytes"
	}
	return "Value is too large"
}

// hybridToWallTime converts a hybrid logical clock timestamp to a time.Time with millisecond precision. Zero maps to
// the zero time.
func hybridToWallTime(t hlc.Time) time.Time {
	if t == 0 {
		return time.Time{}
	}
	return time.UnixMilli(t.Millis())
}

// writeKeyResponse writes the HTTP response to a request on one key, whether the request succeeded or failed. change
// and outcome are nil unless the request was submitted as a wire.Write.
func (k *keyHandler) writeKeyResponse(
	w http.ResponseWriter, r *http.Request, request *core.Request, c *machineCall, change *wire.Change, outcome *wire.Outcome,
) {
	response := &c.response
	buf := getBuffer()
	defer putBuffer(buf)
	setCausalTokenHeader(w, response)
	setNoQuorumHeader(w, response.NoQuorum || response.Unconfirmed)
	setRevisionHeader(w, c.revision)
	status := http.StatusOK
	out := (*buf)[:0]
	switch response.Status {
	case wire.StatusFound:
		setETag(w, response.Value)
		if status, ok := evaluateReadPreconditions(r, response.Value); ok {
			k.writeFailedReadConditionResponse(w, r, status, response)
			return
		}
		if isBytesRequest(r) {
			k.writeBytes(w, r, response)
			return
		}
		out = append(out, `{"message":"Retrieved successfully","doesExist":true,"value":`...)
		out = appendValueOrPlaceholder(out, response.Value)
		out = appendVersionFields(out, response)
	case wire.StatusCreated:
		status = http.StatusCreated
		out = append(out, `{"message":"Added successfully","replaced":false`...)
		out = appendVersionFields(appendOutcomeFields(out, change, outcome), response)
	case wire.StatusReplaced:
		out = append(out, `{"message":"Updated successfully","replaced":true`...)
		out = appendVersionFields(appendOutcomeFields(out, change, outcome), response)
	case wire.StatusDeleted:
		out = append(out, `{"message":"Deleted successfully","doesExist":true`...)
		out = appendVersionFields(appendOutcomeFields(out, change, outcome), response)
	case wire.StatusNotFound:
		status = http.StatusNotFound
		out = append(appendError(out, r.Method, codeNotFound, "Key does not exist"), `,"doesExist":false`...)
		out = appendCausalTokenField(out, response)
	case wire.StatusUnmet:
		status = http.StatusPreconditionFailed
		out = appendCurrentKeyState(appendError(out, r.Method, codeNotMet, explainFailedHeaderCondition(r, response)), response)
		if len(response.Value) > 0 {
			setETag(w, response.Value)
		}
	case wire.StatusUnconfirmed:
		status = http.StatusServiceUnavailable
		out = appendError(out, r.Method, codeTookEffect, response.Reason)
		out = appendVersionFields(appendOutcomeFields(out, change, outcome), response)
	default:
		k.writeRejection(w, r, request.Op, c)
		return
	}
	hasWritten := status != http.StatusNotFound && status != http.StatusPreconditionFailed
	if request.Quorum || response.Committed && hasWritten {
		out = append(out, committedField...)
	}
	if response.Unconfirmed {
		out = append(out, `,"confirmed":false`...)
	}
	out = append(out, '}')
	k.writeJSONWithValue(w, r, status, out, response, false)
	*buf = out
}

func setCausalTokenHeader(w http.ResponseWriter, response *core.Response) {
	if len(response.Token) > 0 {
		fastpath.SetHeader(w, tokenHeader, response.Token)
	}
}

// appendOutcomeFields appends the JSON fields for the outcome of a successful change, unless outcome is nil.
func appendOutcomeFields(buf []byte, change *wire.Change, outcome *wire.Outcome) []byte {
	if outcome == nil {
		return buf
	}
	return appendCommittedField(appendResultField(buf, change, outcome.Effects[0].Value), outcome)
}

func appendCommittedField(buf []byte, outcome *wire.Outcome) []byte {
	return strconv.AppendBool(append(buf, `,"committed":`...), outcome.Committed)
}

func appendVersionFields(buf []byte, response *core.Response) []byte {
	buf = append(buf, `,"shard-id":`...)
	buf = appendJSONString(buf, response.Shard.String())
	if response.Expires != 0 {
		buf = appendExpires(buf, hybridToWallTime(response.Expires))
	}
	return appendCausalTokenField(buf, response)
}

func appendCausalTokenField(buf []byte, response *core.Response) []byte {
	buf = append(buf, `,"causal-metadata":"`...)
	buf = append(buf, response.Token...) // base64: nothing to escape
	return append(buf, '"')
}
