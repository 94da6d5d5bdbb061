package client

import (
	"context"
	"fmt"
	"reflect"
)

// Previous makes a Put or a Delete decode the value that it replaces, as [Store.Get] does. If the key did not exist,
// the variable is unchanged. A retry receives the same value.
//
// The write needs a quorum and permission to read. If the previous value has more than 4 KiB of JSON, the write fails
// with [Invalid]. If it cannot be decoded, the error is [TookEffect], and its Value holds the text.
func Previous(into any) Option {
	return Option{applyKey: func(c *keyChange) {
		c.previousInto = into
		if v := reflect.ValueOf(into); v.Kind() != reflect.Pointer || v.IsNil() {
			c.err = &Error{Code: Invalid, Key: c.key, Reason: fmt.Sprintf("the previous value needs a non-nil pointer, got %T", into)}
		}
	}}
}

// Take deletes a key, decodes the value that it had, and reports whether it existed. Of several concurrent calls, only
// one finds the key. Take is [Store.Delete] with the option [Previous].
func (s *Store) Take(ctx context.Context, key string, into any, options ...Option) (found bool, err error) {
	return s.Delete(ctx, key, append([]Option{Previous(into)}, options...)...)
}

// storePreviousValues sets the variables of the option Previous, if resp has the results of the write. It returns the
// error for the first value that it cannot decode.
func (w *writeBuilder) storePreviousValues(resp *nodeResponse) (failure error) {
	if resp == nil || len(resp.Results) != len(w.changes) {
		return nil
	}
	for i, result := range resp.Results {
		c := &w.changes[i]
		if c.previousInto == nil || result.Previous == nil {
			continue
		}
		if err := unmarshalValue(result.Previous, c.previousInto); err != nil && failure == nil {
			reason := fmt.Sprintf("the write was applied, but its previous value cannot be decoded into %T: %v", c.previousInto, err)
			failure = &Error{Code: TookEffect, Key: c.key, Reason: reason, Cause: err, Value: string(result.Previous)}
		}
	}
	return failure
}
