package client

import (
	"context"
)

// Add adds n to a counter, and returns the sum. A counter is a key whose value is a whole number; a missing key counts as 0. A key with
// another value or with a time to live makes the call Invalid.
//
// With AtLeast, AtMost or a condition the addition needs a quorum. If it is NotMet, Add returns the number that the key has.
// Other additions go on without a quorum: both sides of a partition add, each side returns its own sum, and no addition is lost.
func (s *Store) Add(ctx context.Context, key string, n int64, options ...Option) (sum int64, err error) {
	a, err := s.write(ctx, newKeyWrite(change{key: key, Add: &n}, options))
	if failed, _ := unmetKey(err); err == nil || failed == key && a != nil {
		sum = countOf(a.Value)
	}
	return sum, err
}

// Insert inserts an element into a set. A set is a key whose value is an array, and Get reads it into a slice; a missing key counts as
// empty. Changes on both sides of a partition merge.
//
// Elements are equal if their JSON text is. Insert leaves <, >, &, U+2028 and U+2029 unescaped, as the clients for Python and
// TypeScript do. Put escapes them, so Insert takes such an element of a Put for another one. Remove removes both.
//
// Each change stores the whole set, so keep sets to some thousand elements. Write changes many elements at once.
func (s *Store) Insert(ctx context.Context, key string, element any, options ...Option) error {
	_, err := s.write(ctx, newKeyWrite(insertChange(key, element), options))
	return err
}

// Remove removes an element from a set, if it is there. A concurrent insertion of the element stays.
func (s *Store) Remove(ctx context.Context, key string, element any, options ...Option) error {
	_, err := s.write(ctx, newKeyWrite(removeChange(key, element), options))
	return err
}
