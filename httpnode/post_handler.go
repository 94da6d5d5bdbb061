package httpnode

import (
	"mime"
	"net/http"
	"strings"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// keyRequest is a parsed request on a key, or a transaction. If Write has changes, it is submitted to the machine
// instead of request.
type keyRequest struct {
	wire.Write
	request core.Request // Op follows the HTTP method; a transaction has no Key
	session cookieSession
	memory  budget.Reservation // for the decoded request

	oversized *wire.Change // the change whose insertion exceeds the set limit, if any; its elements are not decoded
}

// post changes a counter, a set or a lease.
func (k *keyHandler) post(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	o := keyRequest{request: core.Request{Op: wire.OpChange, Key: key(params)}, memory: k.decoded.Reserve()}
	defer o.memory.Release()
	if !checkKey(w, r, o.request.Key) || !checkOrigin(w, r) || !k.readPost(w, r, &o) {
		k.stats.invalid(wire.OpChange)
		return
	}
	k.changeKey(w, r, &o)
}

// postTransaction writes several keys atomically.
func (k *keyHandler) postTransaction(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	o := keyRequest{request: core.Request{Op: wire.OpChange}, memory: k.decoded.Reserve()}
	defer o.memory.Release()
	switch {
	case !checkOrigin(w, r) || !k.readTransaction(w, r, &o):
		k.stats.invalid(wire.OpChange)
	case k.authorizeChanges(w, r, o.Changes):
		k.runTransaction(w, r, &o)
	}
}

// readPost parses a POST on a key. If that is invalid, it writes the error response and returns false.
func (k *keyHandler) readPost(w http.ResponseWriter, r *http.Request, o *keyRequest) bool {
	b := k.takeBody()
	defer b.release()
	t := requestOptions{op: wire.OpChange}
	d := changeDraft{opts: &t, Change: wire.Change{Key: o.request.Key}}
	err := b.object(r, k.bodyLimit(), &o.memory, changeFootprint, func(name []byte, value span) {
		switch {
		case t.problem != "":
		case d.member(string(name), value):
		case optionKindOf(name) != optUnknown:
			t.member(name, value)
		default:
			t.reject("%.100q is not a field of a POST: "+keyActions, name)
		}
	})
	if err != nil {
		failBody(w, r, err)
		return false
	}
	t.complete(k.engine, r, &o.request, &o.session)
	if d.Action == 0 && d.Bounds == nil {
		t.reject("Action is missing: " + keyActions)
	}
	d.If = t.cond
	d.finish(t.ttl, k.maxKeyLength)
	return k.finishPost(w, r, &t, o, []changeDraft{d})
}

// readTransaction parses a transaction. If that is invalid, it writes the error response and returns false.
func (k *keyHandler) readTransaction(w http.ResponseWriter, r *http.Request, o *keyRequest) bool {
	b := k.takeBody()
	defer b.release()
	t := requestOptions{op: wire.OpChange}
	var list span
	keys := wire.MaxChanges * int64(len(`\u0000`)*k.maxKeyLength)
	limit := k.bodyLimit() + int64(k.maxValueSize) + keys // room for one more value, for if-value
	err := b.object(r, limit, &o.memory, changeFootprint, func(name []byte, value span) {
		switch m := optionKindOf(name); {
		case t.problem != "":
		case string(name) == "changes":
			list = value
		case m == optUnknown || m == optCondition:
			t.reject("%.100q is not a field of a transaction; the fields are changes, causal-metadata, w and until", name)
		default:
			t.member(name, value)
		}
	})
	if err != nil {
		failBody(w, r, err)
		return false
	}
	if isConditional(r.Header) {
		t.reject("The headers If-Match and If-None-Match do not apply to a transaction; set if-match or if-none-match on a change")
	}
	if t.complete(k.engine, r, &o.request, &o.session); t.ttl != 0 {
		t.reject("ttl does not apply to a whole transaction; set it on a change")
	}
	return k.finishPost(w, r, &t, o, readChanges(&t, list, k.maxKeyLength))
}

// finishPost checks the options and size of a POST and decodes the drafts into o. On failure it writes the error
// response and returns false.
func (k *keyHandler) finishPost(w http.ResponseWriter, r *http.Request, t *requestOptions, o *keyRequest, drafts []changeDraft) bool {
	size := 0
	o.Changes = make([]wire.Change, len(drafts))
	for i := range drafts {
		o.Changes[i] = drafts[i].Change
		size += drafts[i].size()
	}
	if t.apply(&o.Write); !t.check(w, r) {
		return false
	}
	switch {
	case size <= k.maxValueSize:
		for i := range drafts {
			if !drafts[i].decode(k.maxSetSize) {
				o.oversized = &o.Changes[i]
				break
			}
			o.Changes[i] = drafts[i].Change
		}
		o.memory.Shrink(changeFootprint.ofRequest(o))
		return true
	case len(o.Changes) == 1:
		fail(w, r, http.StatusRequestEntityTooLarge, "Value is too large")
	default:
		fail(w, r, http.StatusRequestEntityTooLarge, "Values are too large: their total size must not exceed the limit for one value")
	}
	return false
}

var sites = http.NewCrossOriginProtection()

// checkOrigin rejects a cross-site POST that a browser would send without a preflight request, and reports whether
// the request may proceed. Browsers do send a preflight for PUT, DELETE and a POST of JSON, so a proxy can allow
// those.
func checkOrigin(w http.ResponseWriter, r *http.Request) bool {
	if sites.Check(r) == nil {
		return true
	}
	if kind, _, _ := mime.ParseMediaType(strings.Join(r.Header["Content-Type"], ",")); kind == jsonType[0] {
		return true
	}
	fail(w, r, http.StatusForbidden, "A cross-site POST requires Content-Type: application/json. Nothing was written")
	return false
}
