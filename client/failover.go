package client

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"
	"sync"
	"time"
)

// After an attempt has failed at every node, the client pauses before it tries them again. The pause starts at
// minBackoff and doubles up to maxBackoff.
const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second
)

// maxConcurrentCalls limits the calls that a Store has in flight. Without a limit, thousands of connections would delay
// the client's health checks so much that a busy node would appear to have failed.
const maxConcurrentCalls = 256

// callWithFailover sends r to the preferred node and fails over to the others until it has a result.
//
// A write is in flight at only one node at a time. It moves to another node only if it was not applied, has an
// idempotency key, or is repeatable. A read is hedged: while one node is slow, the request is also sent to the next.
func (s *Store) callWithFailover(ctx context.Context, r *request) (*nodeResponse, error) {
	sess := s.sessionOf(ctx)
	tokens := sess.beginCall(s, r.scope)
	timeout := s.timeout
	if r.longPoll {
		timeout = longPollTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel() // cancels the hedged requests of a read
	defer sess.endCall(ctx)
	if reason := s.nodes.configError(); reason != "" {
		return nil, &Error{Code: Invalid, Key: r.key, Reason: reason}
	}
	endTurn := func() {}
	if !sess.skipsQueue {
		select {
		case s.inFlight <- struct{}{}:
			endTurn = sync.OnceFunc(func() { <-s.inFlight })
			defer endTurn()
		case <-ctx.Done():
		}
	}
	if err := ctx.Err(); err != nil {
		return nil, &Error{Code: Unavailable, Key: r.key, Reason: "the call was canceled or timed out before it started: " + err.Error(), Cause: err}
	}
	c := &callState{
		store: s, request: r, session: sess, tokens: tokens, hedgeDelay: s.nodes.hedgeDelay(), backoff: minBackoff,
		outcomes: make(chan attemptOutcome), done: make(chan struct{}), retryState: s.newRetryState(r),
	}
	if r.longPoll {
		c.hedgeDelay = longPollHedgeDelay
	}
	defer close(c.done)
	c.startFailoverRound()
	for {
		if reason := c.giveUpReason(ctx); reason != "" {
			return nil, c.unknownOutcomeError(ctx, reason)
		}
		if c.sendToNextNode(ctx); len(c.inFlight) == 0 {
			endTurn() // every node has failed; let a queued call run, so that other shards are not blocked
		}
		if answer, done, err := c.waitForOutcome(ctx); done {
			return answer, err
		}
	}
}

// sessionOf returns the session that ctx carries, or the Store's default session if it carries none.
func (s *Store) sessionOf(ctx context.Context) *session {
	if sess, ok := ctx.Value(sessionContextKey{}).(*session); ok {
		return sess
	}
	return s.defaultSession
}

// callState is the state of one call across its attempts. A round tries each known node once.
type callState struct {
	retryState
	store       *Store
	request     *request
	session     *session
	tokens      []string // the session's tokens when the call began, except those that the cluster has rejected
	roundTokens []string // the tokens to send in this round
	oneCluster  bool     // a node has rejected the tokens, so send those of one cluster at a time
	nodes       []*node  // the nodes of this round, in order of preference
	tried       int      // the number of nodes tried in this round
	inFlight    []*node  // nodes whose response is pending, in the order of sending
	outcomes    chan attemptOutcome
	done        chan struct{} // closed when the call returns
	hedgeDelay  time.Duration // how long a read waits before it also tries the next node
	backoff     time.Duration // the delay before the next round
	lastErr     *Error
}

// startFailoverRound starts a new round, in which the call tries each known node once. It chooses the order of the
// nodes and the tokens to send.
func (c *callState) startFailoverRound() {
	c.store.discoverMembersIfDue()
	c.resetNoQuorumTimer()
	c.nodes, c.tried, c.roundTokens = c.store.nodes.nodesByPreference(c.request.slot), 0, c.store.prefix.filterTokens(slices.Clone(c.tokens))
	if c.oneCluster {
		c.roundTokens = tokensFromSameClusterAsFirst(c.roundTokens)
	}
}

// sendToNextNode sends the request to the next node of the round, if there is one.
func (c *callState) sendToNextNode(ctx context.Context) {
	if c.tried == len(c.nodes) {
		return
	}
	n, r, seen, plan, limit := c.nodes[c.tried], c.request, c.roundTokens, c.nextAttempt(), c.retryDeadline
	c.tried++
	c.inFlight = append(c.inFlight, n)
	go func() {
		ctx := ctx
		if !limit.IsZero() {
			var cancel context.CancelFunc
			ctx, cancel = context.WithDeadline(ctx, limit)
			defer cancel()
		}
		o := c.store.attemptAtNode(ctx, n, r, seen, plan)
		o.seen = seen
		select {
		case c.outcomes <- o:
		case <-c.done:
		}
	}()
}

// waitForOutcome blocks until the call is done or it is time to try another node.
func (c *callState) waitForOutcome(ctx context.Context) (resp *nodeResponse, done bool, err error) {
	var timer <-chan time.Time
	switch {
	case len(c.inFlight) == 0:
		timer = time.After(c.backoff)
	case c.request.longPoll, !c.request.isWrite() && c.tried < len(c.nodes):
		timer = time.After(c.hedgeDelay)
	case len(c.nodes) == 1 && c.request.key != "" && !c.request.isWrite(): // a load balancer may choose another node
		timer = time.After(maxBackoff << (len(c.inFlight) - 1))
	}
	var ctxDone <-chan struct{}
	// While a write is in flight, ignore the context and wait for the attempt's outcome, because only the outcome shows
	// whether the write was sent.
	if len(c.inFlight) == 0 || !c.request.isWrite() {
		ctxDone = ctx.Done()
	}
	select {
	case o := <-c.outcomes:
		i := slices.Index(c.inFlight, o.node)
		if o.err == nil {
			c.markNodesSlow(c.inFlight[:i])
		}
		c.inFlight = slices.Delete(c.inFlight, i, i+1)
		return c.handleOutcome(ctx, &o)
	case <-timer:
		if len(c.inFlight) == 0 {
			c.backoff = min(2*c.backoff, maxBackoff)
		}
		if len(c.inFlight) == 0 || c.tried == len(c.nodes) {
			c.startFailoverRound()
		}
		c.hedgeDelay *= 2
		return nil, false, nil
	case <-ctxDone:
		if errors.Is(ctx.Err(), context.DeadlineExceeded) && !c.request.longPoll {
			c.markNodesSlow(c.inFlight)
		}
		return nil, true, c.timeoutError(ctx)
	}
}

// markNodesSlow records that the given nodes did not respond to a read in time, so that later calls try them last.
func (c *callState) markNodesSlow(nodes []*node) {
	for _, n := range nodes {
		c.store.nodes.recordFailure(n, true)
	}
}

// handleOutcome processes the result of sending the request to one node, and reports whether the call is done.
func (c *callState) handleOutcome(ctx context.Context, o *attemptOutcome) (resp *nodeResponse, done bool, err error) {
	if o.response != nil && o.response.Token != "" {
		c.store.prefix.setFromToken(o.response.Token)
		c.session.replaceTokens(o.seen, o.response.Token)
	}
	if o.err == nil {
		return o.response, true, nil
	}
	if !c.maybeApplied { // once a write may have been applied, its error stays Unknown
		c.lastErr = o.err
	}
	if c.prepareRetryWithoutIdempotencyKey(ctx, o) {
		c.tried--
		return nil, false, nil
	}
	abandoned := errors.Is(ctx.Err(), context.Canceled) || c.request.longPoll && ctx.Err() != nil
	if (o.err.Code == Unavailable || o.err.Code == Unknown) && !abandoned {
		c.store.nodes.recordFailure(o.node, o.isUnresponsive())
	}
	switch o.err.Code {
	case codeDropMetadata:
		c.dropRejectedTokens(o.seen)
		c.startFailoverRound()
		return nil, false, nil
	case Unavailable:
	case Unknown:
		if c.request.isWrite() && !c.recordUnknownOutcome(ctx, o) {
			return nil, true, c.unknownOutcomeError(ctx, "")
		}
	case codeNotFound, codeConflict: // the error is not about a missing key, so the request itself is wrong
		o.err.Code = Invalid
		return c.finishWithError(ctx, o)
	default:
		return c.finishWithError(ctx, o)
	}
	if isUntrusted(o.err.Cause) && c.tried == len(c.nodes) && len(c.inFlight) == 0 {
		return c.finishWithError(ctx, o) // the last node is untrusted too, so retrying cannot help
	}
	if c.request.isWrite() && ctx.Err() != nil {
		return nil, true, c.timeoutError(ctx)
	}
	return nil, false, nil
}

// isUntrusted reports whether err was caused by a certificate that failed verification.
func isUntrusted(err error) bool { return errors.As(err, new(*tls.CertificateVerificationError)) }

// dropRejectedTokens handles a request that a node rejected, without applying it, because it does not accept the causal
// tokens in sent. If they all come from one cluster, it removes them from the call. If they come from several clusters,
// later attempts send one cluster's tokens at a time, to find out which ones this cluster accepts.
func (c *callState) dropRejectedTokens(sent []string) {
	c.oneCluster = true
	if len(sent) == 0 || len(tokensFromSameClusterAsFirst(sent)) < len(sent) {
		return
	}
	c.tokens = slices.DeleteFunc(c.tokens, func(token string) bool { return clusterPrefixOfToken(token) == clusterPrefixOfToken(sent[0]) })
	if c.store.prefix.clearIfMatches(sent[0]) { // the cluster was replaced or a token is corrupt, so reset the session
		c.session.replaceTokens(sent)
	}
}

// finishWithError ends the call with the error of the failed attempt o. If a condition failed, the returned response
// holds the current value of the key.
func (c *callState) finishWithError(ctx context.Context, o *attemptOutcome) (resp *nodeResponse, done bool, err error) {
	if !c.isFinalWriteFailure(o) {
		return nil, true, c.unknownOutcomeError(ctx, "the retry was rejected: "+o.err.Reason)
	}
	return o.response, true, o.err
}

// isUnresponsive reports whether a failed attempt got no response from the node itself, although a proxy may have
// responded.
func (o *attemptOutcome) isUnresponsive() bool { return o.response == nil || o.response.Reason == "" }

// timeoutError returns the error for a call whose context has ended.
func (c *callState) timeoutError(ctx context.Context) error {
	err := Error{Code: Unavailable, Key: c.request.key, Reason: "no node responded in time; if other sessions work, this one may depend on a write that only an unreachable node has"}
	if c.lastErr != nil {
		err = *c.lastErr
	}
	err.Cause = ctx.Err()
	return &err
}
