package client

import (
	"context"
)

// Add adds n to a counter and returns the new value. A counter is a key whose value is an integer, and a missing key
// counts as 0. Add fails with [Invalid] if the key has any other value.
//
// If the addition fails with [NotMet], Add returns the current value of the counter.
//
// With the setting [Available], an addition without a bound, a condition or a time to live is causal, unless the key is
// guarded: during a partition both sides accept it, each side returns its own sum, and the additions are merged later.
//
// Add(ctx, key, 1, AtMost(100), TTL(time.Minute)) is a rate limiter that admits 100 calls per window.
func (s *Store) Add(ctx context.Context, key string, n int64, options ...Option) (sum int64, err error) {
	a, err := s.sendWrite(ctx, newSingleKeyWrite(keyChange{key: key, Add: &n}, options))
	if failed, _ := keyOfFailedCondition(err); err == nil || failed == key && a != nil {
		sum = parseCounter(a.Value)
	}
	return sum, err
}

// Insert adds an element to a set. A set is a key whose value is a JSON array, so [Store.Get] can read it into a
// slice. A missing key counts as an empty set. Concurrent causal changes are merged.
//
// Elements are compared as JSON values, so escapes, the notation of numbers and the order of fields do not matter.
//
// Every change stores the whole set, so limit sets to a few thousand elements. Use [Store.Write] to change many
// elements at once.
func (s *Store) Insert(ctx context.Context, key string, element any, options ...Option) error {
	_, err := s.sendWrite(ctx, newSingleKeyWrite(newSetInsertChange(key, element), options))
	return err
}

// Remove removes an element from a set, if it is present. A concurrent insertion of the same element wins over the
// removal. To learn whether the element was present, pass [Remove] to [Store.Write], and read [Result].Removed.
func (s *Store) Remove(ctx context.Context, key string, element any, options ...Option) error {
	_, err := s.sendWrite(ctx, newSingleKeyWrite(newSetRemoveChange(key, element), options))
	return err
}
