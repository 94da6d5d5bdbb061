package client

import (
	"context"
	"crypto/rand"
	"net/http"
	"strings"
	"time"
)

// A write carries an idempotency key, and the cluster replays the original response to every retry. A write with an
// unknown outcome can therefore be retried, but only at nodes that have reported how long they keep idempotency keys.
// Older releases ignore the header.

// idempotencyKeyHeader is deliberately in lower case. With the canonical spelling, Idempotency-Key, net/http would
// retry the request itself, and hide that an attempt may have been applied.
const idempotencyKeyHeader = "idempotency-key"

// generatedKeyPrefix marks a random idempotency key, so that nodes keep it only for generatedKeyWindow.
const generatedKeyPrefix = "sequitur-auto-"

const (
	generatedKeyWindow  = 5 * time.Minute  // how long, at most, nodes keep a key with generatedKeyPrefix
	singleReplicaWindow = time.Minute      // how long, at most, nodes keep the idempotency key of a write with w=1
	quorumLossTimeout   = 10 * time.Second // retries stop after this long without a quorum; elections take less
	mixedVersionPeriod  = 5 * time.Second  // how long writes omit idempotency keys after a node reports an old release
)

// idempotencyKeySource says whether a write's idempotency key is generated at random, supplied by the caller, or
// omitted.
type idempotencyKeySource uint8

const (
	randomIdempotencyKey idempotencyKeySource = iota
	callerIdempotencyKey
	noIdempotencyKey
)

// writeAttempt holds the parameters of one attempt to send a write to a node, such as its idempotency key.
type writeAttempt struct {
	id            string        // the idempotency key; "" if none
	requireID     bool          // skip nodes that would ignore the idempotency key
	singleReplica bool          // one replica applies the write despite its idempotency key: w=1 or w=local
	window        time.Duration // how long the idempotency key is kept; set by adaptToNode
	upload        time.Duration // the time allowed for sending the body, in addition to maxWriteDelay
}

// retryState tracks the attempts of one write.
type retryState struct {
	id            string    // the idempotency key of the next attempt; "" if none
	maybeApplied  bool      // an earlier attempt may have been applied
	settledAt     time.Time // after this time, no earlier attempt can still be applied
	retryDeadline time.Time // the end of retries with the idempotency key; zero if unlimited

	noQuorumSince time.Time // since when every round of retries has found no quorum; zero if the last one did not
	missedQuorum  bool      // the current round has found no quorum
}

// newRetryState returns the retry state for the first attempt of r. It generates a random idempotency key if r should
// have one.
func (s *Store) newRetryState(r *request) retryState {
	if r.isWrite() && r.idSource == randomIdempotencyKey && (r.isUnsupportedByOldNodes() || !s.nodes.hasMixedVersions()) {
		return retryState{id: generatedKeyPrefix + rand.Text()}
	}
	return retryState{id: r.id}
}

// isUnsupportedByOldNodes reports whether r is a kind of request that releases before 0.4.0 do not support.
func (r *request) isUnsupportedByOldNodes() bool {
	return r.method == http.MethodPost || r.requireQuorum
}

// nextAttempt returns the parameters for the next attempt of a write. An unconditional Put or Delete asks for the
// acknowledgment of a single replica (w=1) or region (w=local), and so needs no quorum, as long as no earlier attempt
// has had an unknown outcome. A quorum is always required if the caller supplied the idempotency key, because even the
// first attempt may then repeat an earlier call.
func (c *callState) nextAttempt() writeAttempt {
	r := c.request
	return writeAttempt{
		id: c.id, requireID: r.idSource == callerIdempotencyKey || c.maybeApplied && !r.repeatable,
		singleReplica: !r.isUnsupportedByOldNodes() && !r.needsQuorum && (r.replicas == "" || r.replicas == localReplicas) &&
			r.idSource == randomIdempotencyKey && !c.maybeApplied,
	}
}

// adaptToNode adjusts the attempt to what its node supports. window is how long the node keeps idempotency keys, and
// oldRelease is true if the node predates 0.4.0. It returns the reason why the node must be skipped, or "" if the node
// can be used.
func (a *writeAttempt) adaptToNode(r *request, window time.Duration, oldRelease bool) string {
	switch {
	case oldRelease && (a.requireID || r.isUnsupportedByOldNodes()):
		return "the node runs a release before 0.4.0, which does not support this write; upgrade the node"
	case window == 0 && a.requireID:
		return "the node reports no idempotency window; check that /sequitur/nodes is reachable"
	case window == 0 || a.id == "":
		*a = writeAttempt{}
	case a.singleReplica:
		a.window = min(window, singleReplicaWindow)
	case strings.HasPrefix(a.id, generatedKeyPrefix):
		a.window = min(window, generatedKeyWindow)
	default:
		a.window = window
	}
	return ""
}

// recordUnknownOutcome records an attempt with an unknown outcome and reports whether the write may be retried.
func (c *callState) recordUnknownOutcome(ctx context.Context, o *attemptOutcome) bool {
	wait := time.Second     // a write that the node has forwarded is applied within a second, or never
	if o.isUnresponsive() { // the request may still be in transit
		wait += max(0, maxWriteDelay+o.upload-time.Since(o.sent))
	}
	if settled := time.Now().Add(wait); settled.After(c.settledAt) {
		c.settledAt = settled
	}
	if limit := o.sent.Add(o.window / 2); o.id != "" && (c.retryDeadline.IsZero() || limit.Before(c.retryDeadline)) {
		c.retryDeadline = limit // half of the window is a margin for clock skew and for delays in the cluster
	}
	if c.maybeApplied = true; o.id == "" {
		c.id, c.retryDeadline = "", time.Time{}
	}
	if o.id == "" || o.singleReplica { // the cluster might not recognize an immediate retry as a duplicate
		c.waitForEarlierAttempts(ctx)
	}
	return o.id != "" || c.request.repeatable
}

// waitForEarlierAttempts waits until every earlier attempt of this write has either been applied or expired, so that a
// delayed attempt cannot overwrite a later write.
func (c *callState) waitForEarlierAttempts(ctx context.Context) {
	sleepContext(ctx, time.Until(c.settledAt))
}

// prepareRetryWithoutIdempotencyKey handles a write that a node rejected only because it could not honor the
// idempotency key. If it is safe, it drops the key and returns true, and the caller resends the write to the same node.
func (c *callState) prepareRetryWithoutIdempotencyKey(ctx context.Context, o *attemptOutcome) bool {
	if o.id == "" || o.response == nil || o.err.Code != Unavailable {
		return false
	}
	r, needs := c.request, o.response.Needs
	if needs == "release" {
		c.store.nodes.recordMixedVersions()
	}
	if needs == "quorum" && c.maybeApplied {
		if c.missedQuorum = true; c.noQuorumSince.IsZero() {
			c.noQuorumSince = time.Now()
		}
	}
	return (needs == "quorum" && !r.needsQuorum || needs == "release" && !r.isUnsupportedByOldNodes()) && c.tryDropIdempotencyKey(ctx)
}

// tryDropIdempotencyKey drops the idempotency key if that is safe, and reports whether it did.
func (c *callState) tryDropIdempotencyKey(ctx context.Context) bool {
	if c.request.idSource == callerIdempotencyKey || c.maybeApplied && !c.request.repeatable {
		return false
	}
	c.id, c.retryDeadline = "", time.Time{}
	c.waitForEarlierAttempts(ctx)
	return true
}

// resetNoQuorumTimer is called before the client tries all nodes again. It resets the timer that measures how long the
// write has been failing for lack of a quorum, unless the previous pass over the nodes also failed for that reason.
func (o *retryState) resetNoQuorumTimer() {
	if !o.missedQuorum {
		o.noQuorumSince = time.Time{}
	}
	o.missedQuorum = false
}

// giveUpReason returns why a write that may have been applied cannot be retried any longer, or "" if it can.
func (c *callState) giveUpReason(ctx context.Context) string {
	switch {
	case !c.retryDeadline.IsZero() && !time.Now().Before(c.retryDeadline) && !c.tryDropIdempotencyKey(ctx):
		return "stopped retrying because the idempotency key may have expired"
	case c.missedQuorum && c.tried == len(c.nodes) && time.Since(c.noQuorumSince) >= quorumLossTimeout && !c.request.repeatable:
		return "stopped retrying because no quorum is available to determine the outcome"
	}
	return ""
}

// isFinalWriteFailure reports whether the failed attempt o determines the result of the whole write. If an earlier
// attempt could have been applied, most failures leave the result unknown.
func (c *callState) isFinalWriteFailure(o *attemptOutcome) bool {
	if !c.maybeApplied || o.err.Code == TookEffect {
		return true
	}
	return o.id != "" && o.response != nil && (o.err.Code == NotMet || o.response.status == http.StatusConflict)
}

// unknownOutcomeError returns the error of a write that may have been applied. It first waits until no earlier attempt
// can still take effect.
func (c *callState) unknownOutcomeError(ctx context.Context, reason string) error {
	c.waitForEarlierAttempts(ctx)
	err := *c.lastErr
	if reason != "" {
		err.Reason += "; " + reason
	}
	return &err
}

// sleepContext waits for d or until ctx ends, and reports whether ctx is still active.
func sleepContext(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
