package client

import (
	"context"
	"errors"
	"time"

	"github.com/sequitur-kv/sequitur/client/internal/policy"
)

// An acquisition with an unknown outcome may have left a lease that is never released. The holder's name does not
// identify that lease, because other clients may use the same name. So the client retries the acquisition with its
// idempotency key, which returns the original response, and releases the lease in that response.

const (
	abandonedLeaseTimeout = time.Minute     // well within generatedKeyWindow
	abandonedLeaseGrace   = 2 * time.Second // how long Close waits for the release

	// lateWriteTime is how long after its call a write can still take effect: its deadline has a margin of a second for
	// the node's clock, and forwarding takes up to another.
	lateWriteTime = maxWriteDelay + 2*time.Second
)

// releaseAbandoned releases the lease, if any, that the acquisition w has acquired although its outcome was unknown.
func (s *Store) releaseAbandoned(w *writeBuilder, ttl time.Duration) {
	ctx, cancel := context.WithTimeout(withLeaseSession(context.Background()), min(ttl+lateWriteTime, abandonedLeaseTimeout))
	defer cancel()
	defer context.AfterFunc(s.ctx, func() {
		sleepContext(ctx, abandonedLeaseGrace)
		cancel()
	})()
	take := &w.changes[0]
	if len(w.changes) > 1 && !s.reachedCluster(ctx, w) {
		return // a retry would apply the other changes, long after the caller has given up
	}
	w.id, w.idSource, w.committed = w.unresolvedID, callerIdempotencyKey, nil
	if acquired, err := s.sendUntilDefinite(ctx, w); err == nil {
		release := newSingleKeyWrite(newDeleteChange(take.key), []Option{IfMatch(etagOf(acquired.Value))})
		_, _ = s.sendUntilDefinite(ctx, release) // if this fails, the lease expires
	}
}

// reachedCluster reports whether the cluster has a result for the acquisition w. It uses the idempotency key of w for a
// write that always fails. That write is invalid if w has used the key, and otherwise keeps w from being applied later.
func (s *Store) reachedCluster(ctx context.Context, w *writeBuilder) bool {
	parts := []Part{IdempotencyKey(w.unresolvedID)}
	never := IfMatch(etagOf(nil))
	for i := range w.changes { // the keys, and which of them are counters, determine where the record is kept
		if change := &w.changes[i]; change.Add != nil {
			parts = append(parts, Add(change.key, 1, never))
		} else {
			parts = append(parts, Delete(change.key, never))
		}
	}
	_, err := s.sendUntilDefinite(ctx, newWrite(parts))
	return errors.Is(err, Invalid)
}

// sendUntilDefinite sends w until it has a definite result, or ctx ends. Config.Patience may be too short for that.
func (s *Store) sendUntilDefinite(ctx context.Context, w *writeBuilder) (*nodeResponse, error) {
	for {
		a, err := s.validateAndSend(ctx, w) // sendWrite would set the caller's variables after its call has returned
		if !errors.Is(err, Unknown) && !errors.Is(err, Unavailable) || !sleepContext(ctx, policy.MinBackoff) {
			return a, err
		}
	}
}
