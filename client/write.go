package client

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// Result is what a Write has done to a key.
type Result struct {
	Existed bool      // before the write
	Count   int64     // the sum after Add
	Tag     string    // of the value after Put or Add, for IfMatch
	Expires time.Time // zero: never
}

// Write changes up to 128 keys of any shards as one: all changes are made, or none, and readers see all of them or none. It returns a
// result for each key.
//
// If a condition or a bound fails, the error is NotMet, and its Key is the one that failed. A write with a condition, a counter or a set
// needs a quorum in the shard of each key. Other writes go on without one.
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

// countOf is the value of a counter, 0 for none.
func countOf(value json.RawMessage) int64 {
	n, _ := strconv.ParseInt(string(value), 10, 64)
	return n
}

// write is all that a caller has asked of one write.
type write struct {
	changes    []change
	listed     bool   // it is sent as a write of several keys, even if it has only one
	replicas   string // the parameter w; "" for none
	repeatable bool
	idMode     idMode
	id         string // if naming is callerID
	err        *Error // why it cannot be asked for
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

// newKeyWrite is the write of one change, whose options are of both kinds.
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

// rejectCallerID is for calls that make several writes, or cannot use an old answer.
func (w *write) rejectCallerID(call string) {
	if w.idMode == callerID {
		w.reject("", call+" chooses its ids itself; ID is for single writes")
	}
}

// changeOf returns nil if the write does not name the key.
func (w *write) changeOf(key string) *change {
	if i := slices.IndexFunc(w.changes, func(c change) bool { return c.key == key }); i >= 0 {
		return &w.changes[i]
	}
	return nil
}

// write has a write made. The answer tells of the first key, or of the key that failed.
func (s *Store) write(ctx context.Context, w *write) (*nodeResponse, error) {
	if len(w.changes) == 0 {
		w.reject("", "the write has no key")
	}
	if w.idMode == callerID && !isValidID(w.id) {
		w.reject("", "an id has 1 to 255 printable ASCII characters, and neither a space nor a quote at its ends")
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
		return nil, &Error{Code: Unknown, Reason: "the answer is none of a store: it lacks results"}
	}
	a.Exists, a.Value = a.Results[0].Existed, a.Results[0].Value
	return a, nil
}

func isValidID(id string) bool {
	return id != "" && len(id) <= 255 && strings.Trim(id, ` "`) == id && !strings.ContainsFunc(id, func(r rune) bool { return r < ' ' || r > '~' })
}

// unmetKey is the key whose condition has failed, if that is the error.
func unmetKey(err error) (key string, failed bool) {
	if e, ok := errors.AsType[*Error](err); ok && e.Code == NotMet {
		return e.Key, true
	}
	return "", false
}

// request takes the route of one key where that can say it all.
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
		r.body, _ = marshalPlain(map[string]any{"changes": changes}) // its values are JSON already
		return r
	}
	switch r.condition = first.condition; {
	case first.Delete:
		r.method = http.MethodDelete
	case first.Value != nil && first.TTL == "": // the most frequent write spares the encoder a second pass over its value
		r.method, r.body = http.MethodPut, slices.Concat([]byte(`{"value":`), first.Value, []byte("}"))
	case first.Value != nil:
		r.method = http.MethodPut
		fallthrough
	default:
		r.body, _ = marshalPlain(first) // likewise
	}
	return r
}

func keyRequest(method, key string) *request {
	return &request{method: method, path: keyPath + escape(key), key: key, scope: key, slot: int(shard.SlotOf(key))}
}
