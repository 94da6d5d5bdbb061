package client

import (
	"context"
	"errors"
	"time"

	"github.com/sequitur-kv/sequitur/client/internal/policy"
)

// writeCall is a write in progress. It is in flight at only one node at a time, and moves to another node only if it
// was not applied, has an idempotency key, or is a repeatable command.
type writeCall struct {
	*callState
	retryState
	resendTo *node // if set, the next attempt goes there
	leftSlow bool  // an attempt was abandoned for being slow; see mayLeaveSlowNode
}

// run sends the write, and reports the outcome to the pool of idempotency keys and to the caller's options.
func (c *writeCall) run(ctx context.Context) (*nodeResponse, error) {
	r := c.request
	c.id = r.id
	c.needsStream = r.idSource == randomIdempotencyKey && c.isCommand()
	resp, err := c.tryNodes(ctx)
	mayReuseStream := err == nil || ctx.Err() == nil && !errors.Is(err, Invalid) // Invalid may be a rejection of the key
	if errors.Is(err, Unknown) {
		r.unresolvedID = c.id
	} else if c.stream != nil && mayReuseStream {
		c.store.streams.put(c.stream)
	}
	if r.committed != nil {
		applied := err == nil || errors.Is(err, TookEffect)
		*r.committed = applied && (c.isCommand() || resp.Committed && !c.maybeApplied) // its key may be guarded
	}
	return resp, err
}

func (c *writeCall) tryNodes(ctx context.Context) (*nodeResponse, error) {
	c.startRound()
	for {
		if reason := c.giveUpReason(); reason != "" {
			return nil, c.unknownOutcomeError(ctx, reason)
		}
		n := c.nextNode()
		if n == nil {
			c.endTurn()
			if !sleepContext(ctx, c.route.Backoff()) {
				return nil, c.timeoutError(ctx)
			}
			if c.mayRetry() {
				c.startRound()
			}
			continue
		}
		o := c.attemptAtNode(ctx, n)
		o.seen = c.roundTokens
		c.handleLateAttempt(&o)
		if resp, done, err := c.handleOutcome(ctx, &o); done {
			return resp, err
		}
	}
}

// nextNode returns the node for the next attempt, or nil at the end of the round.
func (c *writeCall) nextNode() *node {
	if n := c.resendTo; n != nil {
		c.resendTo = nil
		return n
	}
	return c.route.next()
}

func (c *writeCall) startRound() {
	c.resetNoQuorumTimer()
	if c.isCommand() {
		c.callState.startRound(policy.Leader)
	} else {
		c.callState.startRound(policy.AnyNode)
	}
}

// attemptAtNode sends the write to the node n once, and returns the outcome. Only the outcome shows whether the write
// was sent, so it always waits for one.
func (c *writeCall) attemptAtNode(ctx context.Context, n *node) attemptOutcome {
	s := c.store
	r := c.request
	tokens := c.roundTokens
	if countTokensWithinByteLimit(tokens, maxHeaderTokenBytes) < len(tokens) {
		r = r.withTokensInBody(tokens)
		tokens = nil
	}
	if !c.retryDeadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, c.retryDeadline)
		defer cancel()
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	if !s.nodes.isProbedAndResponsive(n) { // learn the clock, window and regions first; the write reuses the connection
		began := time.Now()
		if err := s.awaitStatus(ctx, n, abort); err != nil {
			return attemptOutcome{node: n, sent: began, err: noResponseError(ctx, n, r.key, err)}
		}
	}
	c.takeStream()
	attempt, reason := c.planAttempt(s.nodes.windowOf(n))
	if reason != "" {
		return skippedNode(n, r, reason)
	}
	if err := ctx.Err(); err != nil {
		return attemptOutcome{node: n, sent: time.Now(), err: noResponseError(ctx, n, r.key, err)}
	}
	attempt.upload = s.uploads.allowance(ctx, len(r.body))
	if !c.maybeApplied || c.cluster == "" {
		c.cluster = s.identity.current()
	}
	headers := c.appendHeaders(make([][2]string, 0, 4), r, &attempt)
	begin := time.Now()
	wait := policy.Wait{At: &n.Endpoint, Since: begin.Add(attempt.upload)} // an earlier probe would queue behind the body
	wait.Keyed = attempt.id != ""
	wait.Urgent = c.session.skipsQueue
	if c.mayLeaveSlowNode(&attempt) {
		wait.Patience = s.nodes.commandPatience()
	}
	defer s.supervise(ctx, wait, abort).Stop()
	o := s.roundTrip(ctx, n, r, c.pathWithQuery(s.nodes.writeDeadline(n, attempt.upload)), tokens, headers...)
	s.uploads.record(len(r.body), time.Since(begin), o.err == nil)
	o.writeAttempt = attempt
	c.leftSlow = c.leftSlow || errors.Is(context.Cause(ctx), errSlowNode)
	return o
}

// appendHeaders appends the headers of an attempt to send r: its cluster, condition, idempotency key and deadline.
func (c *writeCall) appendHeaders(headers [][2]string, r *request, attempt *writeAttempt) [][2]string {
	if c.cluster != "" {
		headers = append(headers, [2]string{clusterHeader, c.cluster})
	}
	if r.condition[0] != "" {
		headers = append(headers, r.condition)
	}
	if attempt.id != "" {
		headers = append(headers, [2]string{idempotencyKeyHeader, attempt.id})
		headers = c.appendDeadline(headers, attempt.upload)
	}
	return headers
}

// awaitStatus fetches the status of n for as long as the policy waits for it. abort cancels ctx.
func (s *Store) awaitStatus(ctx context.Context, n *node, abort context.CancelCauseFunc) error {
	ctx, done := context.WithCancel(ctx)
	defer done()
	wait := policy.Wait{At: &n.Endpoint, Since: time.Now(), Patience: s.nodes.commandPatience()}
	defer s.supervise(ctx, wait, abort).Stop()
	_, err := s.fetchStatus(ctx, n)
	return err
}

// mayLeaveSlowNode reports whether a slow attempt is abandoned for the next node. A node whose links to the others lose
// packets passes its probes, and may believe that it has a quorum. A call does this only once, since its write may be
// slow at any node, and never if the write waits for further replicas.
func (c *writeCall) mayLeaveSlowNode(a *writeAttempt) bool {
	return a.id != "" && c.request.replicas == "" && !c.leftSlow
}

// handleOutcome processes the result of sending the write to one node, and reports whether the call is done.
func (c *writeCall) handleOutcome(ctx context.Context, o *attemptOutcome) (resp *nodeResponse, done bool, err error) {
	c.acceptToken(o)
	if o.err == nil {
		return o.response, true, nil
	}
	if !c.maybeApplied && (o.response != nil || o.err.Code == Unknown || !c.refused) {
		c.lastErr = o.err // an error stays Unknown, and a missing quorum is a more useful error than a refused connection
	}
	if o.isTransient() {
		c.recordFailure(ctx, o)
		c.recordMissingQuorum(o)
	}
	if c.leaveSharedStream(o) {
		c.resendTo = o.node
		return nil, false, nil
	}
	switch {
	case o.err.Code == codeDropMetadata:
		c.dropRejectedTokens(o.seen)
		c.startRound()
		return nil, false, nil
	case !o.isTransient():
		return c.finishWithError(ctx, o)
	case o.err.Code == Unknown && !c.recordUnknownOutcome(ctx, o):
		return nil, true, c.unknownOutcomeError(ctx, "")
	case isUntrusted(o.err.Cause) && c.route.peek() == nil: // the last node is untrusted too, so retrying cannot help
		return c.finishWithError(ctx, o)
	case ctx.Err() != nil:
		return nil, true, c.timeoutError(ctx)
	}
	return nil, false, nil
}

// finishWithError ends the call with the error of the failed attempt o. If a condition failed, the returned response
// holds the current value of the key.
func (c *writeCall) finishWithError(ctx context.Context, o *attemptOutcome) (resp *nodeResponse, done bool, err error) {
	if !c.isFinalWriteFailure(o) {
		return nil, true, c.unknownOutcomeError(ctx, "the retry was rejected: "+o.err.Reason)
	}
	return o.response, true, o.finalError()
}
