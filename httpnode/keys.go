package httpnode

import (
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const keyPrefix = "/key-value-store/"

const wrongMetadata = "causal-metadata has the wrong type; send the string that a response gave, or null, or nothing"

// MaxTTL is the longest time that a key can be written for.
const MaxTTL = math.MaxUint32 * time.Second

// keys serves /key-value-store/<key>.
type keys struct {
	*api
	maxKeyLength int
	maxValueSize int
}

// key is the decoded key: whatever follows the prefix, byte for byte.
func key(params httprouter.Params) string { return params[0].Value[1:] }

func (k *keys) get(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	k.serve(w, r, core.Request{Op: wire.OpGet, Key: key(params)})
}

// Writes give the machine a key of its own: it is kept, and must not keep the whole request line with it.

func (k *keys) delete(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	k.serve(w, r, core.Request{Op: wire.OpDelete, Key: strings.Clone(key(params))})
}

func (k *keys) put(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	k.serve(w, r, core.Request{Op: wire.OpPut, Key: strings.Clone(key(params))})
}

// serve validates the request, asks the machine, and answers.
func (k *keys) serve(w http.ResponseWriter, r *http.Request, request core.Request) {
	if request.Key == "" {
		k.figures.invalid(request.Op)
		fail(w, r, http.StatusNotFound, "Key is missing: name one after "+keyPrefix)
		return
	}
	var session cookies
	if !k.validate(w, r, &request, &session) {
		k.figures.invalid(request.Op)
		return
	}
	c := k.engine.ask(r.Context(), request) // the body's memory is free again: this may take long
	defer c.release()
	note(w, &request, c)
	session.keep(w, r, c.response.Token)
	if s := c.response.Status; s == wire.StatusCreated || s == wire.StatusReplaced || s == wire.StatusUnconfirmed && request.Op == wire.OpPut {
		showTag(w, request.Value)
	}
	k.respond(w, r, request.Op, c)
}

// validate fills in what the body and the header say; when they are wrong it answers and returns false.
func (k *keys) validate(w http.ResponseWriter, r *http.Request, request *core.Request, session *cookies) bool {
	b := k.takeBody()
	defer b.release()
	t := terms{op: request.Op}
	limit := 2*int64(k.maxValueSize) + bodySlack // twice: white space does not count
	if err := b.object(r, limit, t.member); err != nil {
		failBody(w, r, err)
		return false
	}
	if r.URL.RawQuery != "" {
		t.query(r.URL.RawQuery)
	}
	t.headers(r.Header)
	var ok bool
	if request.Tokens, ok = tokens(r, t.token); !ok {
		t.refuse(wrongMetadata)
	}
	session.wanted = t.cookie
	session.take(k.engine, r, t.token.text != nil)
	if t.token.text == nil {
		request.Tokens += t.tokens + session.tokens()
	}
	if t.problem != "" {
		fail(w, r, http.StatusBadRequest, t.problem)
		return false
	}
	if t.late {
		unavailable(w, r, "It is later than until, by the clock of this node; nothing was written")
		return false
	}
	request.Copies, request.TTL, request.If = t.copies, t.ttl, t.when
	if request.Op != wire.OpPut {
		return true
	}
	switch {
	case len(request.Key) > k.maxKeyLength:
		fail(w, r, http.StatusBadRequest, "Key is too long")
	case t.value.text == nil:
		fail(w, r, http.StatusBadRequest, "Value is missing")
	default:
		if request.Value = t.value.compact(); len(request.Value) <= k.maxValueSize {
			return true
		}
		fail(w, r, http.StatusRequestEntityTooLarge, "Value is too large")
	}
	return false
}

// timeOf is a hybrid time as people write it, to the millisecond; the zero value stays that.
func timeOf(t hlc.Time) time.Time {
	if t == 0 {
		return time.Time{}
	}
	return time.UnixMilli(t.Millis())
}

// respond answers for every status that a request on a key can end with.
func (k *keys) respond(w http.ResponseWriter, r *http.Request, op wire.Op, c *call) {
	response := &c.response
	buf := takeBuffer()
	defer giveBuffer(buf)
	if len(response.Token) > 0 {
		w.Header()[tokenHeader] = []string{string(response.Token)}
	}
	status := http.StatusOK
	out := (*buf)[:0]
	switch response.Status {
	case wire.StatusFound:
		showTag(w, response.Value)
		if status, ok := isNotWanted(r, response.Value); ok {
			k.withhold(w, r, status, response)
			return
		}
		out = append(out, `{"message":"Retrieved successfully","doesExist":true,"value":`...)
		out = append(out, response.Value...)
		out = appendVersion(out, response)
	case wire.StatusCreated:
		status = http.StatusCreated
		out = append(out, `{"message":"Added successfully","replaced":false`...)
		out = appendVersion(out, response)
	case wire.StatusReplaced:
		out = append(out, `{"message":"Updated successfully","replaced":true`...)
		out = appendVersion(out, response)
	case wire.StatusDeleted:
		out = append(out, `{"message":"Deleted successfully","doesExist":true`...)
		out = appendVersion(out, response)
	case wire.StatusNotFound:
		status = http.StatusNotFound
		out = append(appendError(out, r.Method, codeNotFound, "Key does not exist"), `,"doesExist":false`...)
		out = appendToken(out, response)
	case wire.StatusUnmet:
		status = http.StatusPreconditionFailed
		out = appendUnmet(appendError(out, r.Method, codeNotMet, unmetText(r, response)), response)
		if len(response.Value) > 0 {
			showTag(w, response.Value)
		}
	case wire.StatusUnconfirmed:
		status = http.StatusServiceUnavailable
		out = appendVersion(appendError(out, r.Method, codeTookEffect, response.Reason), response)
	default:
		k.refuse(w, r, op, c)
		return
	}
	out = append(out, '}')
	write(w, status, out)
	*buf = out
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
