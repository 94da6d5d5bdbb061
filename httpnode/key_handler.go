package httpnode

import (
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const keyPrefix = "/key-value-store/"

const wrongMetadata = "causal-metadata has the wrong type; send the string that a response gave, or null, or nothing"

// MaxTTL is the longest time to live of a key.
const MaxTTL = math.MaxUint32 * time.Second

// keyHandler serves /key-value-store/<key>.
type keyHandler struct {
	*api
	maxKeyLength     int
	maxValueSize     int
	maxSetSize       int                                                          // no owner of a key accepts a larger set
	authorizeChanges func(http.ResponseWriter, *http.Request, []wire.Change) bool // responds if the client lacks a permission
}

// key returns the decoded key: the rest of the path after the prefix, byte for byte.
func key(params httprouter.Params) string { return params[0].Value[1:] }

func (k *keyHandler) get(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	k.serve(w, r, core.Request{Op: wire.OpGet, Key: key(params)})
}

// Writes clone the key, because the machine retains it and a substring would keep the whole request line alive.

func (k *keyHandler) delete(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	k.serve(w, r, core.Request{Op: wire.OpDelete, Key: strings.Clone(key(params))})
}

func (k *keyHandler) put(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	k.serve(w, r, core.Request{Op: wire.OpPut, Key: strings.Clone(key(params))})
}

// serve validates the request, submits it to the machine and writes the response.
func (k *keyHandler) serve(w http.ResponseWriter, r *http.Request, request core.Request) {
	o := keyRequest{request: request, memory: k.decoded.Reserve()}
	defer o.memory.Release()
	if !checkKey(w, r, request.Key) || !k.validate(w, r, &o) {
		k.stats.invalid(request.Op)
		return
	}
	if o.ID != "" {
		k.changeKey(w, r, &o)
		return
	}
	c := k.engine.do(r.Context(), o.request) // may take long; the body buffer is already released
	defer c.release()
	traceCall(w, &o.request, c)
	o.session.store(w, r, c.response.Token)
	if s := c.response.Status; s == wire.StatusCreated || s == wire.StatusReplaced || s == wire.StatusUnconfirmed && request.Op == wire.OpPut {
		setETag(w, o.request.Value)
	}
	k.respond(w, r, request.Op, c)
}

// checkKey reports whether key is non-empty and not a system key. If not, it writes the error response.
func checkKey(w http.ResponseWriter, r *http.Request, key string) bool {
	switch {
	case key == "":
		fail(w, r, http.StatusNotFound, "Key is missing: name one after "+keyPrefix)
	case shard.IsHidden(key):
		fail(w, r, http.StatusBadRequest, reservedKey)
	default:
		return true
	}
	return false
}

// bodyLimit returns the size limit for a body with one value. It allows twice the value limit, because white space
// does not count toward the size of a value.
func (k *keyHandler) bodyLimit() int64 { return 2*int64(k.maxValueSize) + bodySlack }

// validate parses the body, query and headers into o. If they are invalid, it writes the error response and returns
// false.
func (k *keyHandler) validate(w http.ResponseWriter, r *http.Request, o *keyRequest) bool {
	b := k.takeBody()
	defer b.release()
	request := &o.request
	t := requestOptions{op: request.Op}
	f := plainFootprint
	if len(r.Header[idempotencyKey]) > 0 {
		f.perByte = changeFootprint.perByte
	}
	if err := b.object(r, k.bodyLimit(), &o.memory, f, t.member); err != nil {
		failBody(w, r, err)
		return false
	}
	t.complete(k.engine, r, request, &o.session)
	request.TTL, request.If = t.ttl, t.cond
	action := wire.Delete
	if request.Op == wire.OpPut {
		action, request.Value = wire.Put, t.value.compact()
	}
	if t.id != "" {
		o.Changes = []wire.Change{{Key: request.Key, Action: action, Value: request.Value, TTL: t.ttl, If: t.cond}}
		t.apply(&o.Write)
	}
	o.memory.Shrink(f.ofRequest(o))
	switch {
	case !t.check(w, r):
	case request.Op != wire.OpPut:
		return true
	case len(request.Key) > k.maxKeyLength:
		fail(w, r, http.StatusBadRequest, "Key is too long")
	case t.value.text == nil:
		fail(w, r, http.StatusBadRequest, "Value is missing")
	case len(request.Value) > k.maxValueSize:
		fail(w, r, http.StatusRequestEntityTooLarge, "Value is too large")
	default:
		return true
	}
	return false
}

// timeOf converts a hybrid time to a time.Time with millisecond precision. Zero maps to the zero time.
func timeOf(t hlc.Time) time.Time {
	if t == 0 {
		return time.Time{}
	}
	return time.UnixMilli(t.Millis())
}

// respond writes the response to a request on one key, for any status.
func (k *keyHandler) respond(w http.ResponseWriter, r *http.Request, op wire.Op, c *call) {
	response := &c.response
	buf := getBuffer()
	defer putBuffer(buf)
	setTokenHeader(w, response)
	var made []byte // the value of a counter or a lease
	if op == wire.OpChange {
		made = response.Value
	}
	status := http.StatusOK
	out := (*buf)[:0]
	switch response.Status {
	case wire.StatusFound:
		setETag(w, response.Value)
		if status, ok := readPreconditionStatus(r, response.Value); ok {
			k.writeUnmetRead(w, r, status, response)
			return
		}
		out = append(out, `{"message":"Retrieved successfully","doesExist":true,"value":`...)
		out = appendValueOrPlaceholder(out, response.Value)
		out = appendVersion(out, response)
	case wire.StatusCreated:
		status = http.StatusCreated
		out = append(out, `{"message":"Added successfully","replaced":false`...)
		out = appendVersion(appendValue(out, made), response)
	case wire.StatusReplaced:
		out = append(out, `{"message":"Updated successfully","replaced":true`...)
		out = appendVersion(appendValue(out, made), response)
	case wire.StatusDeleted:
		out = append(out, `{"message":"Deleted successfully","doesExist":true`...)
		out = appendVersion(out, response)
	case wire.StatusNotFound:
		status = http.StatusNotFound
		out = append(appendError(out, r.Method, codeNotFound, "Key does not exist"), `,"doesExist":false`...)
		out = appendToken(out, response)
	case wire.StatusUnmet:
		status = http.StatusPreconditionFailed
		out = appendUnmet(appendError(out, r.Method, codeNotMet, headerUnmet(r, response)), response)
		if len(response.Value) > 0 {
			setETag(w, response.Value)
		}
	case wire.StatusUnconfirmed:
		status = http.StatusServiceUnavailable
		out = appendVersion(appendValue(appendError(out, r.Method, codeTookEffect, response.Reason), made), response)
	default:
		k.writeRejection(w, r, op, c)
		return
	}
	out = append(out, '}')
	k.writeValue(w, r, status, out, response, false)
	*buf = out
}

func setTokenHeader(w http.ResponseWriter, response *core.Response) {
	if len(response.Token) > 0 {
		w.Header()[tokenHeader] = []string{string(response.Token)}
	}
}

// appendValue appends the "value" member, unless value is empty.
func appendValue(buf, value []byte) []byte {
	if len(value) == 0 {
		return buf
	}
	return append(append(buf, `,"value":`...), value...)
}

func appendVersion(buf []byte, response *core.Response) []byte {
	buf = append(buf, `,"shard-id":`...)
	buf = appendQuoted(buf, response.Shard.String())
	if response.Expires != 0 {
		buf = appendExpires(buf, timeOf(response.Expires))
	}
	return appendToken(buf, response)
}

func appendToken(buf []byte, response *core.Response) []byte {
	buf = append(buf, `,"causal-metadata":"`...)
	buf = append(buf, response.Token...) // base64: nothing to escape
	return append(buf, '"')
}
