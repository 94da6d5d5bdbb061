package httpnode

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// readPath is the path of a read of several keys that has them in its body, because they do not fit into a URL.
const readPath = "/key-value-store-read"

// maxReadBodyBytes limits the body of such a read.
const maxReadBodyBytes = 2 << 20

// Each key of a read is decoded, encoded for its shard, and decoded by the state machine.
var readEstimator = memoryEstimator{perByte: 3, perElement: 64}

// readRequest is a parsed POST to readPath.
type readRequest struct {
	query   pageQuery
	tokens  string
	session cookieSession
	memory  budget.Reservation // the memory reserved for the keys
}

// serveRead handles a read of several keys that has them in its body.
func (h *listHandler) serveRead(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	req := readRequest{memory: h.decoded.NewReservation()}
	defer req.memory.Release()
	if h.parseRead(w, r, &req) && h.authorizeKeys(w, r, req.query.Keys) {
		h.servePage(w, r, req.query, req.tokens, &req.session)
	}
}

// parseRead parses the body, query and headers into req. If they are invalid, it writes the error response and returns
// false.
func (h *listHandler) parseRead(w http.ResponseWriter, r *http.Request, req *readRequest) bool {
	b := h.newBodyBuffer()
	defer b.release()
	opts := requestOptions{form: &readForm}
	var list jsonSpan
	err := b.readJSONObject(r, maxReadBodyBytes, &req.memory, readEstimator, func(name []byte, value jsonSpan) {
		if string(name) == "keys" {
			list = value
		} else {
			opts.parseBodyField(name, value)
		}
	})
	if err != nil {
		writeBodyError(w, r, err)
		return false
	}
	opts.parseQuery(r)
	req.tokens, req.query.quorum = opts.readTokens(h.engine, r, &req.session), opts.quorum
	if opts.problem == "" {
		req.query.Keys, opts.problem = parseKeyList(list)
	}
	if opts.problem == "" {
		opts.problem = req.query.prepareKeys()
	}
	return opts.validateOrSendError(w, r)
}

// parseKeyList parses the field "keys" of a read.
func parseKeyList(list jsonSpan) (keys []string, problem string) {
	if !list.isArray() {
		return nil, `keys is missing or not an array; for example, {"keys":["a","b"]} reads two keys`
	}
	texts := list.asArray()
	n := texts.count()
	if n == 0 || n > maxPageKeys {
		return nil, fmt.Sprintf("keys has %d elements; it must have 1 to %d", n, maxPageKeys)
	}
	keys = make([]string, 0, n)
	for _, text := range texts.all() {
		var e Entry
		if err := e.parseKey(jsonSpan{text: text}); err != nil && !errors.Is(err, errNoKey) { // the empty key is merely missing
			return nil, fmt.Sprintf(`keys[%d] is %.100s; it must be a valid Unicode string, or {"url":"%%FF"} for arbitrary bytes`, len(keys), text)
		}
		keys = append(keys, e.Key)
	}
	return keys, ""
}

// authorizeKeys reports whether the client may read all keys. If not, it writes the error response.
func (h *listHandler) authorizeKeys(w http.ResponseWriter, r *http.Request, keys []string) bool {
	if _, denied := h.guard.Authorize(r, auth.Read, commonPrefix(keys)); denied == nil {
		return true
	}
	for _, key := range keys {
		if _, denied := h.guard.Authorize(r, auth.Read, key); denied != nil {
			h.deny(w, r, denied)
			return false
		}
	}
	return true
}

// commonPrefix returns the longest prefix of all keys, of which there must be at least one.
func commonPrefix(keys []string) string {
	least, greatest := slices.Min(keys), slices.Max(keys)
	n := 0
	for n < len(least) && n < len(greatest) && least[n] == greatest[n] {
		n++
	}
	return least[:n]
}
