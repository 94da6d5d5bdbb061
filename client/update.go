package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"slices"
)

// Update changes a key, if nobody else does at the same time: change gets the value that it has, nil for none, and returns the one that
// it is to have, nil for none. If somebody else was faster it is called again, with what that one wrote. An error of change ends the
// update, and nothing is written. It takes more than half of the replicas.
//
// Clients that keep colliding on a key get turns from the store. A turn lasts for 50 ms, so change should be quick.
//
// Options are for the new value: without TTL it stays for good. A value that is returned unchanged, without TTL, keeps its expiry.
//
// If the error is Unknown, a Get may show the update though it does not hold. Another Update that changes nothing finds that out.
func (s *Store) Update(ctx context.Context, key string, change func(old json.RawMessage) (any, error), options ...Option) error {
	template := newKeyWrite(putChange(key, nil), options)
	if template.rejectCallerID("an update"); template.changes[0].condition[0] != "" {
		template.reject(key, "an update has a condition of its own; IfAbsent and IfMatch are for Put and Delete")
	}
	if template.err != nil {
		return template.err
	}
	options = slices.Clip(options)
	a, err := s.get(ctx, key)
	for err == nil {
		old, when := a.Value, ifUnchanged(a.Value, a.Exists)
		value, changeErr := change(bytes.Clone(old))
		if changeErr != nil {
			return changeErr
		}
		next, readOnly := putChange(key, value), false
		switch raw, isRaw := value.(json.RawMessage); {
		case value == nil, isRaw && raw == nil:
			next = deleteChange(key)
		case template.changes[0].TTL == "" && !a.Expires.IsZero() && equalJSON(value, old):
			// A condition that never holds writes nothing, and its answer has the value that does hold.
			when, readOnly = IfMatch(tagOf(nil)), true
		}
		w := newKeyWrite(next, append(options, when))
		a, err = s.write(ctx, w)
		if failed, _ := unmetKey(err); failed != key || !w.changes[0].failedOnCondition(a) {
			return err
		}
		if err = nil; readOnly && bytes.Equal(a.Value, old) {
			break
		}
	}
	return err
}

// ifUnchanged is the condition that a key is as it was read.
func ifUnchanged(value json.RawMessage, exists bool) Option {
	if exists {
		return IfMatch(tagOf(value))
	}
	return IfAbsent()
}

// equalJSON tells whether two values are the same JSON, whatever the order of their fields.
func equalJSON(a, b any) bool {
	var trees [2]any
	for i, value := range []any{a, b} {
		text, err := json.Marshal(value)
		decoder := json.NewDecoder(bytes.NewReader(text))
		if decoder.UseNumber(); err != nil || decoder.Decode(&trees[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(trees[0], trees[1])
}

// ErrDelete has the key deleted, if the function of a typed Update returns it.
var ErrDelete = errors.New("client: delete the key")

// Update is Store.Update for values of one type. change gets the zero value for a key that does not
// exist. If it returns what it gets, the key stays as it is, also an absent one. If it returns ErrDelete,
// the key has no value afterwards. The result is the value that holds.
func Update[T any](ctx context.Context, s *Store, key string, change func(old T, exists bool) (T, error), options ...Option) (T, error) {
	var result, none T
	err := s.Update(ctx, key, func(text json.RawMessage) (value any, err error) {
		var old, before T // change may write to the one that it gets
		if text != nil {
			if err := cmp.Or(decode(key, text, &old), decode(key, text, &before)); err != nil {
				return nil, err
			}
		}
		switch result, err = change(old, text != nil); {
		case errors.Is(err, ErrDelete):
			result = none
			return nil, nil
		case equalJSON(&result, &before):
			return text, err // absent, or with the fields that T does not have
		default:
			return &result, err
		}
	}, options...)
	if err != nil {
		return none, err
	}
	return result, nil
}
