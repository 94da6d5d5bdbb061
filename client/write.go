package client

import (
	"cmp"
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

	// Committed reports whether a quorum committed the transaction, and is the same for all of its keys. If it is
	// false, the transaction is atomic but only as durable as a causal write.
	Committed bool

	// Removed is the number of distinct elements that Remove found in the set.
	Removed int
}

// Write runs a transaction that changes up to 128 keys in any shards, and returns a result for each key. It is
// atomic: either all changes are applied or none, and readers see either all of them or none.
//
// If a condition or a bound fails, Write fails with [NotMet], and the error's Key identifies the change. A
// transaction needs a quorum in the shard of every key. With the setting [Available], one that has only unconditional
// puts and deletions is causal instead.
func (s *Store) Write(ctx context.Context, parts ...Part) (map[string]Result, error) {
	w := newWrite(parts)
	w.asTransaction = true
	a, err := s.sendWrite(ctx, w)
	if err != nil {
		return nil, err
	}
	return w.resultsByKey(a), nil
}

// resultsByKey returns the result for each key of the write, from the response to a transaction.
func (w *writeBuilder) resultsByKey(resp *nodeResponse) map[string]Result {
	results := make(map[string]Result, len(w.changes))
	for i, got := range resp.Results {
		c, result := &w.changes[i], Result{Existed: got.Existed, Expires: got.Expires, Committed: resp.Committed, Removed: got.Removed}
		switch {
		case c.Add != nil:
			result.Count, result.Tag = parseCounter(got.Value), etagOf(got.Value)
		case c.Value != nil:
			result.Tag = etagOf(c.Value)
		}
		results[c.key] = result
	}
	return results
}

// parseCounter returns the value of a counter, or 0 if there is none.
func parseCounter(value json.RawMessage) int64 {
	n, _ := strconv.ParseInt(string(value), 10, 64)
	return n
}

// writeBuilder collects the changes and options of one write.
type writeBuilder struct {
	changes       []keyChange
	asTransaction bool   // send it as a transaction, even if it has only one key
	replicas      string // the query parameter w; "" if unset
	requireQuorum bool
	repeatable    bool
	committed     *bool  // set by the option Committed
	unresolvedID  string // set by sendWrite; see request
	idSource      idempotencyKeySource
	id            string // the idempotency key, if idSource is callerIdempotencyKey
	err           *Error // set if the write is invalid
}

// newWrite returns a write that consists of the given changes and options. It ignores nil parts.
func newWrite(parts []Part) *writeBuilder {
	w := new(writeBuilder)
	for _, part := range parts {
		if part != nil {
			part.addToWrite(w)
		}
	}
	return w
}

// newSingleKeyWrite returns a write of a single change. The options may apply to the key or to the whole write.
func newSingleKeyWrite(c keyChange, options []Option) *writeBuilder {
	for _, o := range options {
		if o.applyKey != nil {
			o.applyKey(&c)
		}
	}
	w := new(writeBuilder)
	c.addToWrite(w)
	for _, o := range options {
		if o.applyWrite != nil {
			o.applyWrite(w)
		}
	}
	return w
}

// markInvalid records the reason why the write is invalid, unless an earlier error is already recorded.
func (w *writeBuilder) markInvalid(key, reason string) {
	if w.err == nil {
		w.err = &Error{Code: Invalid, Key: key, Reason: reason}
	}
}

// rejectCallerIdempotencyKey marks the write as invalid if the caller passed the option IdempotencyKey. It is used by
// methods that cannot support the option, because they make several writes or cannot use a replayed response.
func (w *writeBuilder) rejectCallerIdempotencyKey(call string) {
	if w.idSource == callerIdempotencyKey {
		w.markInvalid("", call+" generates its own idempotency keys; use the option IdempotencyKey only with single writes")
	}
}

// changeForKey returns the operation that the write performs on key, or nil if the write does not involve that key.
func (w *writeBuilder) changeForKey(key string) *keyChange {
	if i := slices.IndexFunc(w.changes, func(c keyChange) bool { return c.key == key }); i >= 0 {
		return &w.changes[i]
	}
	return nil
}

// returnsToOptions reports whether a change has the option Previous or ReturnRevision.
func (w *writeBuilder) returnsToOptions() bool {
	return slices.ContainsFunc(w.changes, func(c keyChange) bool { return c.previousInto != nil || c.revisionInto != nil })
}

// sendWrite performs the write w, and sets the variables of its options. The response describes the first key of the
// write or, if a change failed, the key of that change.
func (s *Store) sendWrite(ctx context.Context, w *writeBuilder) (*nodeResponse, error) {
	resp, err := s.validateAndSend(ctx, w)
	w.storeRevisions(resp, err)
	return resp, cmp.Or(w.storePreviousValues(resp), err)
}

func (s *Store) validateAndSend(ctx context.Context, w *writeBuilder) (*nodeResponse, error) {
	if len(w.changes) == 0 {
		w.markInvalid("", "a write must have at least one change")
	}
	if w.idSource == callerIdempotencyKey && !isValidIdempotencyKey(w.id) {
		w.markInvalid("", fmt.Sprintf("the idempotency key must have 1 to 255 printable ASCII characters and not start or end with a space or quote, got %.100q (%d bytes)", w.id, len(w.id)))
	}
	if w.committed != nil {
		*w.committed = false
	}
	if w.err != nil {
		return nil, w.err
	}
	r, err := w.buildRequest()
	if err != nil { // the values are already JSON, but the request nests them deeper
		return nil, &Error{Code: Invalid, Key: r.key, Reason: "cannot encode the request as JSON: " + err.Error(), Cause: err}
	}
	resp, err := s.callWithFailover(ctx, r)
	w.unresolvedID = r.unresolvedID
	if key, failed := keyOfFailedCondition(err); failed {
		if c := w.changeForKey(key); c != nil && c.lease != nil && (!resp.Exists || etagOf(resp.Value) != etagOf(c.lease.value)) {
			c.lease.cancel(ErrLeaseLost)
		}
	}
	if err != nil || r.path != listPath {
		return resp, err
	}
	if len(resp.Results) != len(w.changes) {
		return nil, &Error{Code: Unknown, Reason: "the response is not from a Sequitur node: it does not have one result per change"}
	}
	resp.Exists = resp.Results[0].Existed
	resp.Value = resp.Results[0].Value
	return resp, nil
}

// isValidIdempotencyKey reports whether id has 1 to 255 printable ASCII characters, and no space or quote at either
// end.
func isValidIdempotencyKey(id string) bool {
	return id != "" && len(id) <= 255 && strings.Trim(id, ` "`) == id && !strings.ContainsFunc(id, func(r rune) bool { return r < ' ' || r > '~' })
}

// keyOfFailedCondition reports whether err is a NotMet error, and returns the key whose condition failed.
func keyOfFailedCondition(err error) (key string, failed bool) {
	if e, ok := errors.AsType[*Error](err); ok && e.Code == NotMet {
		return e.Key, true
	}
	return "", false
}

// buildRequest encodes the write. It uses the single-key endpoint if that can express the write, and a transaction
// otherwise.
func (w *writeBuilder) buildRequest() (r *request, err error) {
	first := &w.changes[0]
	r = newSingleKeyRequest(http.MethodPost, first.key)
	r.replicas = w.replicas
	r.repeatable = w.repeatable
	r.idSource = w.idSource
	r.id = w.id
	r.committed = w.committed
	r.acquires = w.changes[0].Holder != nil
	r.recordSlot = shard.SlotOf(slices.MinFunc(w.changes, func(a, b keyChange) int { return strings.Compare(a.key, b.key) }).key)
	r.homeSlot = shard.SlotOf(slices.MinFunc(w.changes, compareCountersFirst).key)
	r.needsQuorum = w.needsQuorum()
	if w.asTransaction || len(w.changes) > 1 || first.needsTransaction() {
		changes := make([]transactionChange, len(w.changes))
		for i := range changes {
			changes[i] = w.changes[i].toTransactionChange()
			r.revisions = r.revisions || w.changes[i].revisionInto != nil
		}
		r.path = listPath
		r.key = ""
		r.body, err = marshalUnescaped(map[string]any{"changes": changes})
		return r, err
	}
	switch r.condition = first.condition; {
	case first.Delete:
		r.method = http.MethodDelete
	case first.Value != nil && first.TTL == "": // fast path for the most common write: skip re-encoding the value
		r.method = http.MethodPut
		r.body = slices.Concat([]byte(`{"value":`), first.Value, []byte("}"))
	case first.Value != nil:
		r.method = http.MethodPut
		fallthrough
	default:
		r.body, err = marshalUnescaped(first)
	}
	return r, err
}

// needsQuorum reports whether the write is a command with every setting.
func (w *writeBuilder) needsQuorum() bool {
	return w.requireQuorum || w.idSource == callerIdempotencyKey || slices.ContainsFunc(w.changes, func(c keyChange) bool {
		return c.isConditional() || c.dependsOnExpiry() || c.previousInto != nil || len(w.changes) > 1 && !c.isPutOrDelete()
	})
}

// newSingleKeyRequest returns an HTTP request with the given method for a single key.
func newSingleKeyRequest(method, key string) *request {
	return &request{method: method, path: keyPath + escapeKeyPath(key), key: key, scope: key, slot: int(shard.SlotOf(key))}
}

// compareCountersFirst orders additions before other changes, and otherwise by key.
func compareCountersFirst(a, b keyChange) int {
	switch {
	case a.Add != nil && b.Add == nil:
		return -1
	case a.Add == nil && b.Add != nil:
		return 1
	}
	return strings.Compare(a.key, b.key)
}
