package client

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/client/internal/policy"
)

// Transact runs an optimistic read-modify-write transaction; it is [Store.Update] for several keys.
//
// It reads the keys from one snapshot and passes those that exist to decide. It then writes the parts that decide
// returns, provided that none of the keys has changed since. Otherwise it reads the keys and calls decide again, so
// decide must be safe to call repeatedly. If decide returns an error, Transact returns that error and writes nothing.
// With the setting [Available], that error may be based on stale values. The limit of [Store.Write] applies: at most
// 128 keys.
//
// The parts may also change other keys and place conditions on them. If such a condition or a bound fails, Transact
// fails with [NotMet]. If the conflicts last for [Config].Patience, it fails with [Unavailable].
func (s *Store) Transact(
	ctx context.Context, keys []string, decide func(read map[string]Entry) ([]Part, error),
) (map[string]Result, error) {
	begin := time.Now()
	read, err := s.read(ctx, request{needsQuorum: true}, keys)
	for pause := time.Millisecond; err == nil; pause = min(2*pause, policy.MinBackoff) {
		unchanged := make(map[string]keyChange, len(keys)) // built first, because decide may modify read
		for _, key := range keys {
			unchanged[key] = checkIfUnchanged(key, read)
		}
		parts, refusal := decide(read)
		if refusal != nil {
			return nil, refusal
		}
		w := newWrite(parts)
		for _, key := range keys {
			if c := w.changeForKey(key); c != nil && c.revision != "" {
				w.markInvalid(key, "Transact sets its own condition on the keys that it reads; use IfRevision with Write instead")
			}
			unchanged[key].addToWrite(w)
		}
		w.rejectCallerIdempotencyKey("Transact")
		w.asTransaction = true
		var a *nodeResponse
		if a, err = s.sendWrite(ctx, w); err == nil {
			return w.resultsByKey(a), nil
		}
		key, failed := keyOfFailedCondition(err)
		if !failed || !slices.Contains(keys, key) || !w.changeForKey(key).failedOnCondition(a) {
			break
		}
		if err = s.checkRetry(begin, key); err != nil {
			break
		}
		sleepContext(ctx, rand.N(pause)) // jitter keeps two callers from conflicting forever
		read, err = s.read(ctx, request{needsQuorum: true}, keys)
	}
	return nil, err
}

// checkIfUnchanged returns a change that only requires key to be as it is in read.
func checkIfUnchanged(key string, read map[string]Entry) keyChange {
	entry, exists := read[key]
	return keyChange{key: key}.withOptions([]Option{conditionIfUnchanged(entry.Value, exists)})
}

// failedOnCondition reports whether a rejected change failed because of its If-Match or If-None-Match condition, rather
// than because of a counter bound or a lease that is no longer held.
func (c *keyChange) failedOnCondition(resp *nodeResponse) bool {
	now := keyChange{}.withOptions([]Option{conditionIfUnchanged(resp.Value, resp.Exists)})
	return now.condition != c.condition || !c.hasBounds() && c.lease == nil
}
