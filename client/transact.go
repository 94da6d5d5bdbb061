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
// With the setting [Default], it first confirms with a linearizable read that decide has seen the current values. The
// limit of [Store.Write] applies: at most 128 keys.
//
// The parts may also change other keys and place conditions on them. If such a condition or a bound fails, Transact
// fails with [NotMet].
func (s *Store) Transact(
	ctx context.Context, keys []string, decide func(read map[string]Entry) ([]Part, error),
) (map[string]Result, error) {
	read, current, err := s.read(ctx, keys, false)
	for pause := time.Millisecond; err == nil; pause = min(2*pause, policy.MinBackoff) {
		unchanged := make(map[string]keyChange, len(keys)) // built first, because decide may modify read
		for _, key := range keys {
			unchanged[key] = checkIfUnchanged(key, read)
		}
		parts, refusal := decide(read)
		if refusal != nil {
			if current || !s.verifiesRefusals(ctx) {
				return nil, refusal
			}
			read, current, err = s.read(ctx, keys, true)
			hasChanged := func(key string) bool { return checkIfUnchanged(key, read).condition != unchanged[key].condition }
			if err == nil && !slices.ContainsFunc(keys, hasChanged) {
				return nil, refusal
			}
			continue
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
		if key, failed := keyOfFailedCondition(err); !failed || !slices.Contains(keys, key) || !w.changeForKey(key).failedOnCondition(a) {
			break
		}
		sleepContext(ctx, rand.N(pause)) // jitter keeps two callers from conflicting forever
		read, current, err = s.read(ctx, keys, false)
	}
	return nil, err
}

// verifiesRefusals reports whether Update and Transact must confirm the values on which their callback has based an
// error. Only a write would otherwise reveal that the values were stale.
func (s *Store) verifiesRefusals(ctx context.Context) bool {
	return s.consistencyOf(ctx) == Default && ctx.Err() == nil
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
