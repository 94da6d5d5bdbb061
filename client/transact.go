package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"time"
)

// maxQueryBytes is the maximum length of the query string of a read. It is 4 KiB less than a node's limit for the
// request line and headers together, to leave room for the headers.
const maxQueryBytes = 32 << 10

// Read reads several keys from one consistent snapshot, which contains either all or none of the changes of any
// [Store.Write]. Missing keys are omitted from the result.
//
// The keys are sent in the URL, where they may occupy at most 32 KiB; beyond that, Read fails with [Invalid]. Each
// key needs 5 bytes plus its length, and a byte that is not an ASCII letter or digit may count as 3. A proxy may
// impose a lower limit.
func (s *Store) Read(ctx context.Context, keys ...string) (map[string]Entry, error) {
	entries := make(map[string]Entry, len(keys))
	if len(keys) == 0 {
		return entries, nil
	}
	if slices.Contains(keys, "") {
		return nil, &Error{Code: Invalid, Reason: emptyKeyReason}
	}
	query := url.Values{"key": slices.Compact(slices.Sorted(slices.Values(keys)))}.Encode()
	if len(query) > maxQueryBytes {
		return nil, &Error{Code: Invalid, Reason: fmt.Sprintf("the keys must fit in %d KiB of URL, got %d bytes; read fewer keys at once", maxQueryBytes>>10, len(query))}
	}
	a, err := s.callWithFailover(ctx, &request{method: http.MethodGet, path: listPath + "?" + query, scope: keys[0], slot: -1})
	if err != nil {
		return nil, err
	}
	for _, entry := range a.Entries {
		entries[entry.Key] = entry
	}
	return entries, nil
}

// Transact runs an optimistic read-modify-write transaction; it is [Store.Update] for several keys.
//
// It reads the keys from one snapshot and passes those that exist to decide. It then writes the parts that decide
// returns, provided that none of the keys has changed since. Otherwise it reads the keys and calls decide again, so
// decide must be safe to call repeatedly. If decide returns an error, Transact returns that error and writes nothing.
// The limits of [Store.Read] and [Store.Write] apply: at most 128 keys, and at most 32 KiB of keys in the URL.
//
// The parts may also change other keys and place conditions on them. If such a condition or a bound fails, Transact
// fails with [NotMet].
func (s *Store) Transact(ctx context.Context, keys []string, decide func(read map[string]Entry) ([]Part, error)) (map[string]Result, error) {
	for pause := time.Millisecond; ; pause = min(2*pause, minBackoff) {
		read, err := s.Read(ctx, keys...)
		if err != nil {
			return nil, err
		}
		unchanged := make(map[string]keyChange, len(keys)) // built first, because decide may modify read
		for _, key := range keys {
			entry, exists := read[key]
			unchanged[key] = keyChange{key: key}.withOptions([]Option{conditionIfUnchanged(entry.Value, exists)})
		}
		parts, err := decide(read)
		if err != nil {
			return nil, err
		}
		w := newWrite(parts)
		for _, key := range keys {
			unchanged[key].addToWrite(w)
		}
		w.rejectCallerIdempotencyKey("Transact")
		w.asTransaction = true
		a, err := s.sendWrite(ctx, w)
		if err == nil {
			return w.resultsByKey(a), nil
		}
		if key, failed := keyOfFailedCondition(err); !failed || !slices.Contains(keys, key) || !w.changeForKey(key).failedOnCondition(a) {
			return nil, err
		}
		sleepContext(ctx, rand.N(pause)) // jitter keeps two callers from conflicting forever
	}
}

// failedOnCondition reports whether a rejected change failed because of its If-Match or If-None-Match condition, rather
// than because of a counter bound or a lease that is no longer held.
func (c *keyChange) failedOnCondition(resp *nodeResponse) bool {
	now := keyChange{}.withOptions([]Option{conditionIfUnchanged(resp.Value, resp.Exists)})
	return now.condition != c.condition || !c.hasBounds() && c.lease == nil
}
