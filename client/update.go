package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"time"
)

// Update atomically replaces the value of a key, using compare-and-swap. It needs a quorum.
//
// change receives the current value, or nil if the key does not exist. It returns the new value, or nil to delete the
// key. If another client writes the key first, change is called again with that client's value. If change returns an
// error, Update returns that error and writes nothing. With the setting [Available], that error may be based on a
// stale value. If the conflicts last for [Config].Patience, Update fails with [Unavailable].
//
// When clients keep conflicting on a key, the cluster queues them and reserves the key for each in turn for 50 ms, so
// change should be fast.
//
// The options apply to the new value. Without [TTL] or [KeepTTL] the new value does not expire, except that an
// unchanged value keeps its expiry time.
func (s *Store) Update(ctx context.Context, key string, change func(old json.RawMessage) (any, error), options ...Option) error {
	template := newSingleKeyWrite(newPutChange(key, nil), options)
	template.rejectCallerIdempotencyKey("Update")
	if template.changes[0].hasCondition() {
		template.markInvalid(key, "Update sets its own condition; use IfAbsent, IfExists and IfMatch with Put or Delete instead")
	}
	if template.changes[0].previousInto != nil {
		template.markInvalid(key, "Update passes the previous value to its function; use Previous with Put or Delete instead")
	}
	if template.err != nil {
		return template.err
	}
	options = slices.Clip(options)
	begin := time.Now()
	a, err := s.get(ctx, key, true)
	for err == nil { // a rejected write returns the committed value
		old := a.Value
		when := conditionIfUnchanged(a.Value, a.Exists)
		value, changeErr := change(bytes.Clone(old))
		if changeErr != nil {
			return changeErr
		}
		next := newPutChange(key, value)
		readOnly := false
		switch raw, isRaw := value.(json.RawMessage); {
		case value == nil, isRaw && raw == nil:
			next = newDeleteChange(key)
		case template.changes[0].TTL == "" && !a.Expires.IsZero() && equalJSON(value, old):
			// The new value equals the old one, and writing it again would remove its expiry time. Send the write with
			// a condition that is always false instead: nothing is written, and the response still contains the
			// committed value.
			when = IfMatch(etagOf(nil))
			readOnly = true
		}
		w := newSingleKeyWrite(next, append(options, when))
		a, err = s.sendWrite(ctx, w)
		if failed, _ := keyOfFailedCondition(err); failed != key || !w.changes[0].failedOnCondition(a) {
			return err
		}
		if readOnly && bytes.Equal(a.Value, old) {
			return nil
		}
		err = s.checkRetry(begin, key)
	}
	return err
}

// checkRetry returns an error if a call that started at begin is too old to retry after a conflict on key.
func (s *Store) checkRetry(begin time.Time, key string) error {
	if time.Since(begin) < s.timeout {
		return nil
	}
	return &Error{Code: Unavailable, Key: key, Reason: "other clients kept changing the key until the timeout; nothing was written"}
}

// conditionIfUnchanged returns an Option that makes a write succeed only if the key still has the given value or, if
// exists is false, is still absent.
func conditionIfUnchanged(value json.RawMessage, exists bool) Option {
	if exists {
		return IfMatch(etagOf(value))
	}
	return IfAbsent()
}

// equalJSON reports whether a and b encode to the same JSON, ignoring the order of object fields.
func equalJSON(a, b any) bool {
	var trees [2]any
	for i, value := range []any{a, b} {
		text, err := marshalValue(value)
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber()
		if err != nil || decoder.Decode(&trees[i]) != nil {
			return false
		}
		if text[0] == '"' {
			trees[i] = unmarshalBinaryString(text)
		}
	}
	return reflect.DeepEqual(trees[0], trees[1])
}

// ErrDelete can be returned by the function passed to the generic [Update] to delete the key.
var ErrDelete = errors.New("client: delete the key")

// Update is a typed version of [Store.Update]. It returns the committed value.
//
// If the key does not exist, change receives the zero value and false. If change returns its input unchanged, the key
// is left as it is, and a missing key stays missing. If change returns [ErrDelete], the key is deleted.
func Update[T any](ctx context.Context, s *Store, key string, change func(old T, exists bool) (T, error), options ...Option) (T, error) {
	var result, none T
	err := s.Update(ctx, key, func(text json.RawMessage) (value any, err error) {
		var old, before T // two copies, because change may modify its argument
		if text != nil {
			if err := cmp.Or(decodeValue(key, text, &old), decodeValue(key, text, &before)); err != nil {
				return nil, err
			}
		}
		switch result, err = change(old, text != nil); {
		case errors.Is(err, ErrDelete):
			result = none
			return nil, nil
		case equalJSON(&result, &before):
			return text, err // keeps a missing key missing, and preserves fields that T lacks
		default:
			return &result, err
		}
	}, options...)
	if err != nil {
		return none, err
	}
	return result, nil
}
