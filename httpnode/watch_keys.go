package httpnode

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// watchPath is the path of a watch that has its keys in its body, because they do not fit into a URL.
const watchPath = "/key-value-store-watch"

// watchedKeyBytes is the approximate memory that a stream needs for each named key, in addition to the key itself.
const watchedKeyBytes = 256

// readWatchBody parses the body of a POST to watchPath into q, and returns the request's tokens. If the request is
// invalid, it writes the error response and returns false.
func (h *listHandler) readWatchBody(w http.ResponseWriter, r *http.Request, q *watchQuery) (tokens string, ok bool) {
	decoded := h.decoded.NewReservation()
	defer decoded.Release()
	b := h.newBodyBuffer()
	defer b.release()
	opts := requestOptions{form: &watchKeysForm}
	var list jsonSpan
	err := b.readJSONObject(r, maxReadBodyBytes, &decoded, readEstimator, func(name []byte, value jsonSpan) {
		if string(name) == "keys" {
			list = value
		} else {
			opts.parseBodyField(name, value)
		}
	})
	if err != nil {
		writeBodyError(w, r, err)
		return "", false
	}
	tokens = opts.readTokens(h.engine, r, new(cookieSession))
	keys, problem := parseKeyList(list)
	opts.problem = cmp.Or(opts.problem, problem, q.setKeys(keys))
	return tokens, opts.validateOrSendError(w, r)
}

// setKeys makes q a watch of named keys, and returns the reason if they are invalid. Its event IDs begin with a hash of
// the keys, and it resumes from no others: their client may lack the entries of some keys.
func (q *watchQuery) setKeys(keys []string) (problem string) {
	switch {
	case slices.Contains(keys, ""):
		return "A watched key must not be empty"
	case slices.ContainsFunc(keys, shard.IsSystemKey[string]):
		return reservedKeyMessage
	}
	slices.Sort(keys)
	q.Keys = slices.Compact(keys)
	hash := fnv.New64a()
	for _, key := range q.Keys {
		fmt.Fprintf(hash, "%d:%s", len(key), key)
	}
	q.idPrefix = fmt.Sprintf("%016x.", hash.Sum64())
	id, matches := strings.CutPrefix(q.LastEventID, q.idPrefix)
	if !matches {
		id = ""
	}
	q.LastEventID = id
	return ""
}

// memoryOfWatchedKeys returns the bytes that a stream must reserve for its keys.
func memoryOfWatchedKeys(keys []string) int64 {
	size := 0
	for _, key := range keys {
		size += len(key) + watchedKeyBytes
	}
	return budget.BytesToReserve(size)
}
