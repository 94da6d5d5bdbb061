package client

import (
	"context"
	"crypto/rand"
	"net/http"
	"time"
)

// A write carries an id, and the store gives each repetition the first answer. So a write whose outcome is unknown is sent again, but
// only to nodes that have told for how long they keep ids: earlier releases ignore the header.

// idHeader is not in canonical form. Else net/http would repeat the request by itself, and hide that an attempt may have been made.
const idHeader = "idempotency-key"

const (
	singleReplicaWindow = time.Minute      // the longest time for which the id of a write without a quorum is kept
	quorumLossTimeout   = 10 * time.Second // nodes have missed a quorum for so long: it is no change of leaders or shards
	mixedVersionPeriod  = 5 * time.Second  // writes go without ids after a member was of an earlier release
)

// idMode says where the id of a write comes from.
type idMode uint8

const (
	randomID idMode = iota
	callerID
	noID
)

// attempt is how a write is sent to one node.
type attempt struct {
	id            string        // "" for none
	requireID     bool          // a node that would ignore the id is not asked
	singleReplica bool          // with the id, one replica makes the write
	window        time.Duration // for which the id is kept, once the node is known
}

// retryState is what a call knows of the attempts of its write.
type retryState struct {
	id            string    // of the next attempt; "" for none
	maybeApplied  bool      // an attempt may have been made
	settledAt     time.Time // from when on no attempt so far can be made any more
	retryDeadline time.Time // of repetitions with the id; zero: none

	noQuorumSince time.Time // since when each round of repetitions has missed a quorum; zero: the last one has not
	missedQuorum  bool      // this round has
}

func (s *Store) newRetryState(r *request) retryState {
	if r.writes() && r.idMode == randomID && (r.needsRelease040() || !s.nodes.hasMixedVersions()) {
		return retryState{id: rand.Text()}
	}
	return retryState{id: r.id}
}

// needsRelease040 tells whether releases before 0.4.0 lack the request.
func (r *request) needsRelease040() bool { return r.method == http.MethodPost }

// nextAttempt says how the next attempt is sent. A plain write needs no quorum until it has to be repeated. An id of the caller may be a
// repetition from the start.
func (c *callState) nextAttempt() attempt {
	r := c.request
	return attempt{
		id: c.id, requireID: r.idMode == callerID || c.maybeApplied && !r.repeatable,
		singleReplica: !r.needsRelease040() && !r.needsQuorum && r.replicas == "" && r.idMode == randomID && !c.maybeApplied,
	}
}

// adapt adapts an attempt to what its node has told. It says why the node must not be asked, "" if it may.
func (a *attempt) adapt(r *request, window time.Duration, oldRelease bool) string {
	switch {
	case oldRelease && (a.requireID || r.needsRelease040()):
		return "it runs a release before 0.4.0, which knows no such write; update it"
	case window == 0 && a.requireID:
		return "it does not tell at /sequitur/nodes for how long it keeps the id of a write"
	case window == 0 || a.id == "":
		*a = attempt{}
	case a.singleReplica:
		a.window = min(window, singleReplicaWindow)
	default:
		a.window = window
	}
	return ""
}

// recordUnknown notes an attempt whose outcome is unknown, and tells whether the write goes on.
func (c *callState) recordUnknown(ctx context.Context, o *outcome) bool {
	settled := time.Now().Add(time.Second) // as nodes promise
	if o.isUnresponsive() {                // it may be on its way still
		settled = o.sent.Add(maxWriteDelay + time.Second)
	}
	if settled.After(c.settledAt) {
		c.settledAt = settled
	}
	if limit := o.sent.Add(o.window / 2); o.id != "" && (c.retryDeadline.IsZero() || limit.Before(c.retryDeadline)) {
		c.retryDeadline = limit // the other half is for a repetition that waits in the store, and for clocks that differ
	}
	if c.maybeApplied = true; o.id == "" {
		c.id, c.retryDeadline = "", time.Time{}
	}
	if o.id == "" || o.singleReplica { // it would not learn of its repetition in time
		c.waitSettled(ctx)
	}
	return o.id != "" || c.request.repeatable
}

// waitSettled waits until each attempt has been made, or never will be: then none can undo what comes after it.
func (c *callState) waitSettled(ctx context.Context) { sleep(ctx, time.Until(c.settledAt)) }

// retryWithoutID tells whether a write that was refused goes to the same node again without its id, since only the id is in its way.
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

// tryDropID drops the id if the write may go without it.
func (c *callState) tryDropID(ctx context.Context) bool {
	if c.request.idMode == callerID || c.maybeApplied && !c.request.repeatable {
		return false
	}
	c.id, c.retryDeadline = "", time.Time{}
	c.waitSettled(ctx)
	return true
}

// resetRound forgets that the quorum was missed, unless the last round has missed it too.
func (o *retryState) resetRound() {
	if !o.missedQuorum {
		o.noQuorumSince = time.Time{}
	}
	o.missedQuorum = false
}

// giveUpReason says why a write that may have been made is repeated no more, "" if it is.
func (c *callState) giveUpReason(ctx context.Context) string {
	switch {
	case !c.retryDeadline.IsZero() && !time.Now().Before(c.retryDeadline) && !c.tryDropID(ctx):
		return "the store may have forgotten its id by now"
	case c.missedQuorum && c.tried == len(c.nodes) && time.Since(c.noQuorumSince) >= quorumLossTimeout && !c.request.repeatable:
		return "no quorum is up that could tell"
	}
	return ""
}

// isFinal tells whether a failure is the answer to the write, and not only to one attempt.
func (c *callState) isFinal(o *outcome) bool {
	if !c.maybeApplied || o.err.Code == TookEffect {
		return true
	}
	return o.id != "" && o.response != nil && (o.err.Code == NotMet || o.response.status == http.StatusConflict)
}

// unknownError ends a write that may have been made.
func (c *callState) unknownError(ctx context.Context, reason string) error {
	c.waitSettled(ctx)
	err := *c.lastErr
	if reason != "" {
		err.Reason += "; " + reason
	}
	return &err
}

// sleep tells whether the time has passed before the context has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
