package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// Result describes the effect of [Store.Write] on one key.
type Result struct {
	Existed bool      // whether the key existed before the write
	Count   int64     // after Add, the new value of the counter
	Tag     string    // after Put or Add, the ETag of the new value, for IfMatch
	Expires time.Time // zero if the key does not expire
}

// Write runs a transaction that changes up to 128 keys in any shards, and returns a result for each key. It is
// atomic: either all changes are applied or none, and readers see either all of them or none.
//
// If a condition or a bound fails, Write fails with [NotMet], and the error's Key identifies the change. A
// transaction with a condition, a counter or a set needs a quorum in the shard of every key. Other transactions
// proceed without a quorum.
func (s *Store) Write(ctx context.Context, parts ...Part) (map[string]Result, error) {
	w := newWrite(parts)
	w.listed = true
	a, err := s.write(ctx, w)
	if err != nil {
		return nil, err
	}
	return w.results(a), nil
}

func (w *write) results(a *nodeResponse) map[string]Result {
	results := make(map[string]Result, len(w.changes))
	for i, got := range a.Results {
		c, result := &w.changes[i], Result{Existed: got.Existed, Expires: got.Expires}
		switch {
		case c.Add != nil:
			result.Count, result.Tag = countOf(got.Value), tagOf(got.Value)
		case c.Value != nil:
			result.Tag = tagOf(c.Value)
		}
		results[c.key] = result
	}
	return results
}

// countOf returns the value of a counter, or 0 if there is none.
func countOf(value json.RawMessage) int64 {
	n, _ := strconv.ParseInt(string(value), 10, 64)
	return n
}

// write collects the changes and options of one write.
type write struct {
	changes    []change
	listed     bool   // send it as a transaction, even if it has only one key
	replicas   string // the query parameter w; "" if unset
	repeatable bool
	idMode     idMode
	id         string // the idempotency key, if idMode is callerID
	err        *Error // set if the write is invalid
}

func newWrite(parts []Part) *write {
	w := new(write)
	for _, part := range parts {
		if part != nil {
			part.addTo(w)
		}
	}
	return w
}

// newKeyWrite returns a write of a single change. The options may apply to the key or to the whole write.
func newKeyWrite(c change, options []Option) *write {
	for _, o := range options {
		if o.applyKey != nil {
			o.applyKey(&c)
		}
	}
	w := new(write)
	c.addTo(w)
	for _, o := range options {
		if o.applyWrite != nil {
			o.applyWrite(w)
		}
	}
	return w
}

func (w *write) reject(key, reason string) {
	if w.err == nil {
		w.err = &Error{Code: Invalid, Key: key, Reason: reason}
	}
}

// rejectCallerID marks the write as invalid if it has the option IdempotencyKey. It is for calls that make several
// writes or cannot use a replayed response.
func (w *write) rejectCallerID(call string) {
	if w.idMode == callerID {
		w.reject("", call+" generates its own idempotency keys; use the option IdempotencyKey only with single writes")
	}
}

// changeOf returns the change to key, or nil if the write has none.
func (w *write) changeOf(key string) *change {
	if i := slices.IndexFunc(w.changes, func(c change) bool { return c.key == key }); i >= 0 {
		return &w.changes[i]
	}
	return nil
}

// write validates and sends w. The response describes the first key, or the key whose change failed.
func (s *Store) write(ctx context.Context, w *write) (*nodeResponse, error) {
	if len(w.changes) == 0 {
		w.reject("", "a write must have at least one change")
	}
	if w.idMode == callerID && !isValidID(w.id) {
		w.reject("", fmt.Sprintf("the id must have 1 to 255 printable ASCII characters and not start or end with a space or quote, got %.100q (%d bytes)", w.id, len(w.id)))
	}
	if w.err != nil {
		return nil, w.err
	}
	r := w.request()
	a, err := s.call(ctx, r)
	if key, failed := unmetKey(err); failed {
		if c := w.changeOf(key); c != nil && c.lease != nil && (!a.Exists || tagOf(a.Value) != tagOf(c.lease.value)) {
			c.lease.cancel(ErrLeaseLost)
		}
	}
	if err != nil || r.path != listPath {
		return a, err
	}
	if len(a.Results) != len(w.changes) {
		return nil, &Error{Code: Unknown, Reason: "the response is not from a Sequitur node: it does not have one result per change"}
	}
	a.Exists, a.Value = a.Results[0].Existed, a.Results[0].Value
	return a, nil
}

func isValidID(id string) bool {
	return id != "" && len(id) <= 255 && strings.Trim(id, ` "`) == id && !strings.ContainsFunc(id, func(r rune) bool { return r < ' ' || r > '~' })
}

// unmetKey reports whether err is a NotMet error, and returns the key whose condition failed.
func unmetKey(err error) (key string, failed bool) {
	if e, ok := errors.AsType[*Error](err); ok && e.Code == NotMet {
		return e.Key, true
	}
	return "", false
}

// request encodes the write. It uses the single-key endpoint if that can express the write, and a transaction
// otherwise.
func (w *write) request() *request {
	first := &w.changes[0]
	r := keyRequest(http.MethodPost, first.key)
	r.replicas, r.repeatable, r.idMode, r.id = w.replicas, w.repeatable, w.idMode, w.id
	r.needsQuorum = slices.ContainsFunc(w.changes, func(c change) bool { return c.isConditional() || len(w.changes) > 1 && !c.overwrites() })
	if w.listed || len(w.changes) > 1 || first.lease != nil {
		changes := make([]listedChange, len(w.changes))
		for i := range changes {
			changes[i] = w.changes[i].listed()
		}
		r.path, r.key = listPath, ""
		r.body, _ = marshalPlain(map[string]any{"changes": changes}) // cannot fail: the values are already JSON
		return r
	}
	switch r.condition = first.condition; {
	case first.Delete:
		r.method = http.MethodDelete
	case first.Value != nil && first.TTL == "": // fast path for the most common write: skip re-encoding the value
		r.method, r.body = http.MethodPut, slices.Concat([]byte(`{"value":`), first.Value, []byte("}"))
	case first.Value != nil:
		r.method = http.MethodPut
		fallthrough
	default:
		r.body, _ = marshalPlain(first) // cannot fail: the values are already JSON
	}
	return r
}

func keyRequest(method, key string) *request {
	return &request{method: method, path: keyPath + escape(key), key: key, scope: key, slot: int(shard.SlotOf(key))}
}
