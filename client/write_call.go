package client

import (
	"context"
	"errors"
	"time"
)

// writeCall is a write in progress. It is in flight at only one node at a time, and moves to another node only if it
// was not applied, has an idempotency key, or is repeatable.
type writeCall struct {
	*callState
	retryState
	fellBack   bool // no reachable node had a quorum, so the attempts of this round are plain
	oldCluster bool // the cluster's release cannot make the write a command
	maybePlain bool // a plain attempt was or may have been applied
	degraded   bool // that attempt would have been a command if there had been a quorum
	leftSlow   bool // an attempt was abandoned for being slow; see mayLeaveSlowNode

	// A command without an idempotency key cannot be retried after an unknown outcome. If the cause is that the quorum is
	// gone, however, the write must still fall back. To find that out, the next attempts are probes: they have a
	// condition that is always false.
	probing bool
}

// run sends the write, and reports the outcome to the pool of idempotency keys and to the caller's callbacks.
func (c *writeCall) run(ctx context.Context) (*nodeResponse, error) {
	r := c.request
	if c.id = r.id; c.generatesKey() {
		c.stream = c.store.streams.take(r.recordSlot)
		c.id = c.stream.nextKey()
	}
	resp, err := c.tryNodes(ctx)
	if errors.Is(err, Unknown) {
		r.unresolvedID = c.id
	} else if c.stream != nil && (err == nil || ctx.Err() == nil && !errors.Is(err, Invalid)) { // the cluster may have rejected the key
		c.store.streams.put(c.stream)
	}
	if r.committed != nil {
		*r.committed = (err == nil || errors.Is(err, TookEffect)) && !c.maybePlain
	}
	if c.degraded && c.store.onFallback != nil {
		c.endTurn() // the callback may call the Store
		c.store.onFallback(r.scope)
	}
	return resp, err
}

func (c *writeCall) tryNodes(ctx context.Context) (*nodeResponse, error) {
	c.startRound()
	for c.takeDetour(ctx, c.nodes[0]); ; {
		if reason := c.giveUpReason(ctx); reason != "" {
			return nil, c.unknownOutcomeError(ctx, reason)
		}
		if c.tried == len(c.nodes) {
			if c.endTurn(); !sleepContext(ctx, c.backoff) {
				return nil, c.timeoutError(ctx)
			}
			c.backoff, c.fellBack = min(2*c.backoff, maxBackoff), false // a quorum may have returned
			c.startRound()
			continue
		}
		c.tried++
		o := c.attemptAtNode(ctx, c.nodes[c.tried-1])
		o.seen = c.roundTokens
		if resp, done, err := c.handleOutcome(ctx, &o); done {
			return resp, err
		}
	}
}

func (c *writeCall) startRound() {
	c.resetNoQuorumTimer()
	if c.quorum == quorumRequired || c.prefersCommand() {
		c.callState.startRound(shardLeader)
	} else {
		c.callState.startRound(anyNode)
	}
}

// prefersCommand reports whether the write needs no quorum, but is currently sent as a command.
func (c *writeCall) prefersCommand() bool {
	return c.quorum == quorumPreferred && !c.fellBack && !c.oldCluster && !c.staysInRegion()
}

// attemptAtNode sends the write to the node n once, and returns the outcome. Only the outcome shows whether the write
// was sent, so it always waits for one.
func (c *writeCall) attemptAtNode(ctx context.Context, n *node) attemptOutcome {
	s, r, tokens := c.store, c.request, c.roundTokens
	if countTokensWithinByteLimit(tokens, maxHeaderTokenBytes) < len(tokens) {
		r, tokens = r.withTokensInBody(tokens), nil
	}
	if !c.retryDeadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, c.retryDeadline)
		defer cancel()
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	if !s.nodes.isProbedAndResponsive(n) { // learn the clock, release and regions first; the write reuses the connection
		if _, err := s.fetchStatus(ctx, n, nodesPath); err != nil {
			return attemptOutcome{node: n, err: noResponseError(ctx, n, r.key, err)}
		}
	}
	attempt, reason := c.planAttempt(s.nodes.featuresOf(n))
	if reason != "" {
		return skippedNode(n, r, "", reason)
	}
	if err := ctx.Err(); err != nil {
		return attemptOutcome{node: n, err: noResponseError(ctx, n, r.key, err)}
	}
	attempt.upload = s.uploads.allowance(ctx, len(r.body))
	headers := make([][2]string, 0, 3)
	if !c.maybeApplied || c.cluster == "" {
		c.cluster = s.identity.current()
	}
	if c.cluster != "" {
		headers = append(headers, [2]string{clusterHeader, c.cluster})
	}
	if attempt.probe {
		headers = append(headers, [2]string{"If-Match", etagOf(nil)})
	} else if r.condition[0] != "" {
		headers = append(headers, r.condition)
	}
	if attempt.id != "" {
		headers = append(headers, [2]string{idempotencyKeyHeader, attempt.id})
	}
	cluster := c.cluster
	firstCheck := healthCheckAfter + attempt.upload // an earlier one would queue behind the body
	defer time.AfterFunc(firstCheck, func() { s.monitorHealth(ctx, n, cluster, abort) }).Stop()
	if slot := r.slot; r.idSource == callerIdempotencyKey {
		defer time.AfterFunc(quorumCheckAfter, func() { s.monitorQuorum(ctx, n, slot, abort) }).Stop()
	}
	if c.mayLeaveSlowNode(&attempt) {
		defer time.AfterFunc(s.nodes.slowAttemptTime()+attempt.upload, func() { abort(errSlowNode) }).Stop()
	}
	begin := time.Now()
	o := s.roundTrip(ctx, n, r, attempt.pathWithQuery(r.path, s.nodes.writeDeadline(n, attempt.upload)), tokens, headers...)
	s.uploads.record(len(r.body), time.Since(begin), o.err == nil)
	o.writeAttempt, c.leftSlow = attempt, c.leftSlow || errors.Is(context.Cause(ctx), errSlowNode)
	return o
}

// mayLeaveSlowNode reports whether a slow attempt is abandoned for the next node. A node whose links to the others lose
// packets passes health checks, and may believe that it has a quorum. A call does this only once, since its write may be
// slow at any node, and never if the write waits for further replicas.
func (c *writeCall) mayLeaveSlowNode(a *writeAttempt) bool {
	return a.id != "" && a.command && c.request.replicas == "" && !c.leftSlow && c.tried < len(c.nodes)
}

// handleOutcome processes the result of sending the write to one node, and reports whether the call is done.
func (c *writeCall) handleOutcome(ctx context.Context, o *attemptOutcome) (resp *nodeResponse, done bool, err error) {
	if c.acceptToken(o); o.probe && (o.err == nil || o.err.Code == NotMet) { // there is a quorum
		return nil, true, c.unknownOutcomeError(ctx, "")
	}
	if c.recordPlainAttempt(o); o.err == nil {
		return o.response, true, nil
	}
	if !c.maybeApplied && (o.response != nil || o.err.Code == Unknown || len(c.search.refused) == 0) {
		c.lastErr = o.err // an error stays Unknown, and a missing quorum is a more useful error than a refused connection
	}
	if c.leaveSharedStream(o) || c.prepareSimplerRetry(ctx, o) {
		c.tried--
		return nil, false, nil
	}
	switch {
	case o.err.Code == codeDropMetadata:
		c.dropRejectedTokens(o.seen)
		c.startRound()
		return nil, false, nil
	case !o.isTransient():
		return c.finishWithError(ctx, o)
	}
	c.recordFailure(ctx, o)
	switch {
	case o.err.Code == Unknown && !o.probe && !c.recordUnknownOutcome(ctx, o):
		return nil, true, c.unknownOutcomeError(ctx, "")
	case isUntrusted(o.err.Cause) && c.tried == len(c.nodes): // the last node is untrusted too, so retrying cannot help
		return c.finishWithError(ctx, o)
	case ctx.Err() != nil:
		return nil, true, c.timeoutError(ctx)
	case c.mayFallBack() && c.noQuorumReachable(ctx):
		c.waitForEarlierAttempts(ctx)
		c.fellBack, c.search = true, quorumSearch{}
		c.startRound()
	}
	return nil, false, nil
}

// mayFallBack reports whether the write may continue as a plain write if it finds no quorum. After an unknown outcome
// that could apply it twice, which is acceptable only if it is repeatable, or is an unconditional Put or Delete.
func (c *writeCall) mayFallBack() bool {
	return c.quorum == quorumPreferred && !c.fellBack && !c.oldCluster &&
		(!c.maybeApplied || c.probing || c.request.repeatable || c.request.allowsSingleReplica() && !c.staysInRegion())
}

// recordPlainAttempt notes whether the attempt o may have been applied as a plain write.
func (c *writeCall) recordPlainAttempt(o *attemptOutcome) {
	applied := o.err == nil || o.err.Code == TookEffect || o.err.Code == Unknown
	if applied && !o.command && (o.response == nil || !o.response.Committed) {
		c.maybePlain, c.degraded = true, c.degraded || c.quorum == quorumPreferred && (c.fellBack || !c.staysInRegion())
	}
}

// finishWithError ends the call with the error of the failed attempt o. If a condition failed, the returned response
// holds the current value of the key.
func (c *writeCall) finishWithError(ctx context.Context, o *attemptOutcome) (resp *nodeResponse, done bool, err error) {
	if !c.isFinalWriteFailure(o) {
		return nil, true, c.unknownOutcomeError(ctx, "the retry was rejected: "+o.err.Reason)
	}
	return o.response, true, o.finalError()
}
