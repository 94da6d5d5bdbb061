package client

import (
	"context"
	"crypto/rand"
	"net/http"
	"time"
)

// A write carries an idempotency key, and the cluster replays the original response to every retry. A write with an
// unknown outcome can therefore be retried, but only at nodes that have reported how long they keep idempotency keys.
// Older releases ignore the header.

// idHeader is deliberately not in canonical form. Otherwise net/http would retry the request itself, and hide that an
// attempt may have been applied.
const idHeader = "idempotency-key"

const (
	singleReplicaWindow = time.Minute      // the longest that the idempotency key of a write with w=1 is kept
	quorumLossTimeout   = 10 * time.Second // a quorum missing for this long is not just an election or a reshard
	mixedVersionPeriod  = 5 * time.Second  // how long writes omit idempotency keys after an old member was reported
)

// idMode is the source of a write's idempotency key.
type idMode uint8

const (
	randomID idMode = iota
	callerID
	noID
)

// attempt describes how a write is sent to one node.
type attempt struct {
	id            string        // the idempotency key; "" if none
	requireID     bool          // skip nodes that would ignore the idempotency key
	singleReplica bool          // send w=1, so that the write needs no quorum despite its idempotency key
	window        time.Duration // how long the idempotency key is kept; set by adapt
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

func (s *Store) newRetryState(r *request) retryState {
	if r.writes() && r.idMode == randomID && (r.needsRelease040() || !s.nodes.hasMixedVersions()) {
		return retryState{id: rand.Text()}
	}
	return retryState{id: r.id}
}

// needsRelease040 reports whether r is a kind of request that releases before 0.4.0 do not support.
func (r *request) needsRelease040() bool { return r.method == http.MethodPost }

// nextAttempt returns how to send the next attempt. A plain write needs no quorum until it has to be retried. A write
// with the caller's idempotency key may be a retry from its first attempt on.
func (c *callState) nextAttempt() attempt {
	r := c.request
	return attempt{
		id: c.id, requireID: r.idMode == callerID || c.maybeApplied && !r.repeatable,
		singleReplica: !r.needsRelease040() && !r.needsQuorum && r.replicas == "" && r.idMode == randomID && !c.maybeApplied,
	}
}

// adapt adjusts the attempt to the window and release that its node has reported. It returns the reason why the node
// must be skipped, or "" if the node can be used.
func (a *attempt) adapt(r *request, window time.Duration, oldRelease bool) string {
	switch {
	case oldRelease && (a.requireID || r.needsRelease040()):
		return "the node runs a release before 0.4.0, which does not support this write; upgrade the node"
	case window == 0 && a.requireID:
		return "the node reports no repeat window for idempotency keys; check that /sequitur/nodes is reachable"
	case window == 0 || a.id == "":
		*a = attempt{}
	case a.singleReplica:
		a.window = min(window, singleReplicaWindow)
	default:
		a.window = window
	}
	return ""
}

// recordUnknown records an attempt with an unknown outcome and reports whether the write may be retried.
func (c *callState) recordUnknown(ctx context.Context, o *outcome) bool {
	settled := time.Now().Add(time.Second) // a node applies a write within a second of its response, or never
	if o.isUnresponsive() {                // the request may still be in transit
		settled = o.sent.Add(maxWriteDelay + time.Second)
	}
	if settled.After(c.settledAt) {
		c.settledAt = settled
	}
	if limit := o.sent.Add(o.window / 2); o.id != "" && (c.retryDeadline.IsZero() || limit.Before(c.retryDeadline)) {
		c.retryDeadline = limit // the other half allows for clock skew and for a retry that waits in the cluster
	}
	if c.maybeApplied = true; o.id == "" {
		c.id, c.retryDeadline = "", time.Time{}
	}
	if o.id == "" || o.singleReplica { // the cluster could not detect the duplicate in time
		c.waitSettled(ctx)
	}
	return o.id != "" || c.request.repeatable
}

// waitSettled waits until every attempt so far has been applied or can no longer be, so that none can overwrite a
// later write.
func (c *callState) waitSettled(ctx context.Context) { sleep(ctx, time.Until(c.settledAt)) }

// retryWithoutID reports whether a rejected write should be resent to the same node without its idempotency key,
// because the idempotency key was the only obstacle.
func (c *callState) retryWithoutID(ctx context.Context, o *outcome) bool {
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
	return (needs == "quorum" && !r.needsQuorum || needs == "release" && !r.needsRelease040()) && c.tryDropID(ctx)
}

// tryDropID drops the idempotency key if that is safe, and reports whether it did.
func (c *callState) tryDropID(ctx context.Context) bool {
	if c.request.idMode == callerID || c.maybeApplied && !c.request.repeatable {
		return false
	}
	c.id, c.retryDeadline = "", time.Time{}
	c.waitSettled(ctx)
	return true
}

// resetRound prepares for a new round. It clears noQuorumSince unless the previous round also found no quorum.
func (o *retryState) resetRound() {
	if !o.missedQuorum {
		o.noQuorumSince = time.Time{}
	}
	o.missedQuorum = false
}

// giveUpReason returns why a write that may have been applied cannot be retried any longer, or "" if it can.
func (c *callState) giveUpReason(ctx context.Context) string {
	switch {
	case !c.retryDeadline.IsZero() && !time.Now().Before(c.retryDeadline) && !c.tryDropID(ctx):
		return "stopped retrying because the idempotency key may have expired"
	case c.missedQuorum && c.tried == len(c.nodes) && time.Since(c.noQuorumSince) >= quorumLossTimeout && !c.request.repeatable:
		return "stopped retrying because no quorum is available to determine the outcome"
	}
	return ""
}

// isFinal reports whether a failure is the result of the whole write rather than of one attempt.
func (c *callState) isFinal(o *outcome) bool {
	if !c.maybeApplied || o.err.Code == TookEffect {
		return true
	}
	return o.id != "" && o.response != nil && (o.err.Code == NotMet || o.response.status == http.StatusConflict)
}

// unknownError waits for the attempts to settle and returns the error of a write that may have been applied.
func (c *callState) unknownError(ctx context.Context, reason string) error {
	c.waitSettled(ctx)
	err := *c.lastErr
	if reason != "" {
		err.Reason += "; " + reason
	}
	return &err
}

// sleep waits for d or until ctx ends, and reports whether ctx is still active.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
