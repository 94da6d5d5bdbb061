package client

import (
	"context"
	"net/http"
	"time"
)

// A command carries an idempotency key, and the cluster replays the original response to every retry. One with an
// unknown outcome can therefore be retried, but only at nodes that have reported how long they keep idempotency keys.

// idempotencyKeyHeader is deliberately in lower case. With the canonical spelling, Idempotency-Key, net/http would
// retry the request itself, and hide that an attempt may have been applied.
const idempotencyKeyHeader = "idempotency-key"

// generatedKeyPrefix marks a random idempotency key, so that nodes keep it only for generatedKeyWindow.
const generatedKeyPrefix = "sequitur-auto-"

const (
	generatedKeyWindow = 5 * time.Minute  // how long, at most, nodes keep a key with generatedKeyPrefix
	quorumLossTimeout  = 10 * time.Second // retries stop after this long without a quorum; elections take less
)

// idempotencyKeySource says whether a write's idempotency key is generated at random, supplied by the caller, or
// omitted.
type idempotencyKeySource uint8

const (
	randomIdempotencyKey idempotencyKeySource = iota
	callerIdempotencyKey
	noIdempotencyKey
)

// retryState tracks the attempts of one write.
type retryState struct {
	stream        *keyStream    // the source of a generated idempotency key; nil if there is none
	needsStream   bool          // the next attempt takes one; only then is the time of the cluster known
	extraLifetime time.Duration // added to attemptLifetime

	id            string    // the idempotency key of the next attempt; "" if none
	maybeApplied  bool      // an earlier attempt may have been applied
	cluster       string    // the cluster of the last attempt; it is fixed once maybeApplied is set
	settledAt     time.Time // after this time, no earlier attempt can still be applied
	retryDeadline time.Time // the end of retries with the idempotency key; zero if unlimited

	noQuorumSince time.Time // since when every round of retries has found no quorum; zero if the last one did not
	missedQuorum  bool      // the current round has found no quorum
}

// recordUnknownOutcome records an attempt with an unknown outcome and reports whether the write may be retried.
func (c *writeCall) recordUnknownOutcome(ctx context.Context, o *attemptOutcome) bool {
	wait := time.Second     // a causal write that the node has forwarded is applied within a second, or never
	if o.isUnresponsive() { // the request may still be in transit
		wait += max(0, maxWriteDelay+o.upload-time.Since(o.sent))
	}
	if settled := time.Now().Add(wait); settled.After(c.settledAt) {
		c.settledAt = settled
	}
	if limit := o.sent.Add(o.window / 2); o.id != "" && (c.retryDeadline.IsZero() || limit.Before(c.retryDeadline)) {
		c.retryDeadline = limit // half of the window is a margin for clock skew and for delays in the cluster
	}
	c.maybeApplied = true
	if o.id == "" { // the cluster cannot recognize a retry
		c.id = ""
		c.retryDeadline = time.Time{}
		c.waitForEarlierAttempts(ctx)
	}
	return o.id != "" || c.request.repeatable && c.isCommand()
}

// waitForEarlierAttempts waits until every earlier attempt of this write has either been applied or expired, so that a
// delayed attempt cannot overwrite a later write.
func (c *writeCall) waitForEarlierAttempts(ctx context.Context) {
	sleepContext(ctx, time.Until(c.settledAt))
}

// leaveSharedStream handles a write that a node rejected because a copy of this process is ahead on its stream. If no
// earlier attempt may have been applied, it moves the write to a new stream and returns true, and the caller resends
// the write to the same node.
func (c *writeCall) leaveSharedStream(o *attemptOutcome) bool {
	rejected := o.id != "" && o.response != nil && o.response.status == http.StatusUnprocessableEntity
	if !rejected || c.stream == nil || !c.stream.mayBeShared() {
		return false
	}
	c.store.streams.removeAll() // the copy has those too
	if c.maybeApplied {
		return false
	}
	c.leaveStream()
	return true
}

// recordMissingQuorum starts the time for quorumLossTimeout if the retry o was rejected because there is no quorum.
func (c *writeCall) recordMissingQuorum(o *attemptOutcome) {
	if !c.maybeApplied || o.id == "" || o.needs() != needsQuorum {
		return
	}
	c.missedQuorum = true
	if c.noQuorumSince.IsZero() {
		c.noQuorumSince = time.Now()
	}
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
func (c *writeCall) giveUpReason() string {
	switch {
	case c.maybeApplied && c.cluster != "" && c.cluster != c.store.identity.current():
		return "stopped retrying because the cluster was replaced"
	case !c.retryDeadline.IsZero() && hasPassed(c.retryDeadline):
		return "stopped retrying because the idempotency key may have expired"
	case c.missedQuorum && c.route.peek() == nil && time.Since(c.noQuorumSince) >= quorumLossTimeout:
		return "stopped retrying because no quorum is available to determine the outcome"
	}
	return ""
}

// hasPassed reports whether the monotonic clock or the wall clock has reached t. Only the latter counts the time for which
// the machine was suspended.
func hasPassed(t time.Time) bool {
	now := time.Now()
	return !now.Before(t) || !now.Round(0).Before(t)
}

// isFinalWriteFailure reports whether the failed attempt o determines the result of the whole write. If an earlier
// attempt could have been applied, most failures leave the result unknown.
func (c *writeCall) isFinalWriteFailure(o *attemptOutcome) bool {
	if !c.maybeApplied || o.err.Code == TookEffect {
		return true
	}
	return o.id != "" && o.response != nil && (o.err.Code == NotMet || o.response.status == http.StatusConflict)
}

// unknownOutcomeError returns the error of a write that may have been applied. It first waits until no earlier attempt
// can still begin. A command that is already in a log may commit later.
func (c *writeCall) unknownOutcomeError(ctx context.Context, reason string) error {
	c.waitForEarlierAttempts(ctx)
	err := *c.lastErr
	if reason != "" {
		err.Reason += "; " + reason
	}
	return c.withAdvice(err)
}

// sleepContext waits for d or until ctx ends, and reports whether ctx is still active.
func sleepContext(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
