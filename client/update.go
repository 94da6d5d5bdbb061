package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"reflect"
	"slices"
)

// IfAbsent has a value written only if the key has none. Else the error is NotMet. If it is Unknown, an Update that changes nothing finds
// out what the key has.
func IfAbsent() Option { return condition("If-None-Match", "*") }

// IfMatch has a key written or deleted only if its value has a tag: that of an Entry. Else the error is NotMet.
func IfMatch(tag string) Option { return condition("If-Match", tag) }

func condition(header, value string) Option {
	return Option{func(r *request, _ url.Values) { r.condition = [2]string{header, value} }}
}

// Update changes a key, if nobody else does at the same time: change gets the value that it has, nil for none, and returns the one that
// it is to have, nil for none. If somebody else was faster it is called again, with what that one wrote. An error of change ends the
// update, and nothing is written. It takes more than half of the replicas.
//
// Clients that keep colliding on a key get turns from the store. A turn lasts for 50 ms, so change should be quick.
//
// Options are for the new value: without TTL it stays for good. A value that is returned unchanged, without TTL, keeps its expiry.
//
// If the error is Unknown, nobody knows yet whether the update holds, and a Get may show it though it does not. Another Update that changes
// nothing finds that out.
func (s *Store) Update(ctx context.Context, key string, change func(old json.RawMessage) (any, error), options ...Option) error {
	asked := s.onKey(http.MethodPut, key, options)
	if asked.condition[0] != "" {
		return &Error{Code: Invalid, Key: key, Reason: "an update has a condition of its own; IfAbsent and IfMatch are for Put and Delete"}
	}
	options = slices.Clip(options)
	a, err := s.call(ctx, s.onKey(http.MethodGet, key, nil))
	for err == nil {
		old, when := a.Value, IfAbsent()
		if a.Exists {
			when = IfMatch(tagOf(old))
		}
		value, wrong := change(bytes.Clone(old))
		switch raw, isRaw := value.(json.RawMessage); {
		case wrong != nil:
			return wrong
		case value == nil, isRaw && raw == nil:
			a, err = s.call(ctx, s.onKey(http.MethodDelete, key, append(options, when)))
		case asked.ttl == "" && !a.Expires.IsZero() && isSame(value, old):
			// A condition that never holds writes nothing, and its answer has the value that does hold.
			a, err = s.put(ctx, key, old, append(options, IfMatch(tagOf(nil))))
			if errors.Is(err, NotMet) && bytes.Equal(a.Value, old) {
				return nil
			}
		default:
			a, err = s.put(ctx, key, value, append(options, when))
		}
		if !errors.Is(err, NotMet) {
			return err
		}
		err = nil
	}
	return err
}

// isSame tells whether two values are the same JSON, whatever the order of their fields.
func isSame(a, b any) bool {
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
		case isSame(&result, &before):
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
