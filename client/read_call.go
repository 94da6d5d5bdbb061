package client

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/client/internal/policy"
)

const (
	// linearizableHedgeDelay is added to the hedging delay of a linearizable read. Such a read waits for the shard's
	// leader, so a second request rarely helps, and would add load when the leader is busy.
	linearizableHedgeDelay = 200 * time.Millisecond

	// lastResortDelay is how long a read that has a response from a node without a quorum waits for a better one.
	lastResortDelay = 500 * time.Millisecond

	// maxDoublings limits the pause of a read that is already in flight at every node.
	maxDoublings = 10
)

// readCall is a read in progress. It is hedged: while one node is slow, the request is also sent to the next.
type readCall struct {
	*callState
	inFlight   []readAttempt // those whose response is pending, in the order of sending
	outcomes   chan attemptOutcome
	done       chan struct{} // closed when the call returns
	hedgeDelay time.Duration // how long the read waits before it also tries the next node

	lastResort   *attemptOutcome  // a response from a node without a quorum; nil if none
	lastResortAt <-chan time.Time // fires when the search for a better response ends
}

func (c *readCall) run(ctx context.Context) (*nodeResponse, error) {
	c.outcomes = make(chan attemptOutcome)
	c.done = make(chan struct{})
	c.hedgeDelay = c.store.nodes.hedgeDelay()
	switch {
	case c.request.longPoll:
		c.hedgeDelay = longPollHedgeDelay
	case c.isLinearizable():
		c.hedgeDelay += linearizableHedgeDelay
	}
	c.startRound()
	c.takeDetour(ctx, nil)
	if _, ok := c.store.transport.(*http.Transport); ok || c.store.ownTransport != nil {
		return c.tryNodesFromCaller(ctx)
	}
	defer close(c.done)
	return c.tryNodes(ctx) // another transport may ignore the cancellation of a request, and so block the caller
}

// tryNodesFromCaller is like tryNodes, but makes the first attempt in the caller's goroutine. Most reads need no other,
// and a goroutine would cost a tenth of the call. If that attempt is slow, the timer's goroutine takes over the state
// of the call until it closes c.done.
func (c *readCall) tryNodesFromCaller(ctx context.Context) (resp *nodeResponse, err error) {
	first := c.beginAttempt(c.route.next())
	firstCtx, abort := context.WithCancelCause(ctx)
	takeover := time.AfterFunc(c.timeUntilNextAttempt(), func() {
		defer abort(nil)
		defer close(c.done)
		c.supervise(firstCtx, abort, first)
		c.prepareNextAttempt()
		resp, err = c.tryNodes(ctx)
	})
	o := c.send(firstCtx, abort, first)
	if !takeover.Stop() {
		c.deliver(ctx, o)
		<-c.done
		return resp, err
	}
	defer close(c.done)
	if o.err != nil && ctx.Err() != nil {
		return c.handleEndOfContext(ctx)
	}
	if resp, done, err := c.handleOutcome(ctx, &o); done {
		return resp, err
	}
	return c.tryNodes(ctx)
}

// tryNodes makes the remaining attempts, each in its own goroutine, and returns the result of the call.
func (c *readCall) tryNodes(ctx context.Context) (*nodeResponse, error) {
	for {
		if n := c.nextNode(); n != nil {
			a := c.beginAttempt(n)
			attemptCtx, abort := context.WithCancelCause(ctx)
			c.supervise(attemptCtx, abort, a)
			go func() { c.deliver(ctx, c.send(attemptCtx, abort, a)) }()
		}
		if len(c.inFlight) == 0 {
			c.endTurn()
		}
		if resp, done, err := c.waitForOutcome(ctx); done {
			return resp, err
		}
	}
}

func (c *readCall) isLinearizable() bool { return c.quorum != quorumIgnored && !c.request.longPoll }

// avoidsIsolatedNodes reports whether a causal read looks for a node that has a quorum.
func (c *readCall) avoidsIsolatedNodes() bool {
	return c.consistency == Default && !c.staysInRegion() && !c.session.isStranded()
}

func (c *readCall) startRound() {
	c.route.MayFallBack = c.quorum == quorumPreferred
	switch {
	case c.lastResort != nil:
		c.callState.startRound(policy.Fresher)
	case c.isLinearizable():
		c.callState.startRound(policy.Leader)
	case c.quorum != quorumIgnored || c.avoidsIsolatedNodes():
		c.callState.startRound(policy.WithQuorum)
	default:
		c.callState.startRound(policy.AnyNode)
	}
}

// readAttempt holds the parameters of one attempt, which runs while the state of its call changes.
type readAttempt struct {
	node         *node
	tokens       []string
	linearizable bool
	began        time.Time
}

// nextNode returns the node for the next attempt, or nil if the call must wait.
func (c *readCall) nextNode() *node {
	if c.route.peek() == nil || len(c.inFlight) > 0 && !c.mayRetry() {
		return nil
	}
	return c.route.next()
}

// beginAttempt returns an attempt at n, and counts it as in flight.
func (c *readCall) beginAttempt(n *node) readAttempt {
	// A node without a quorum refuses a linearizable read and closes the connection, so a load balancer chooses again.
	repeated := c.lastResort != nil && c.route.Refusals(&n.Endpoint) > 0
	a := readAttempt{node: n, tokens: c.roundTokens, linearizable: c.isLinearizable() || repeated, began: time.Now()}
	c.inFlight = append(c.inFlight, a)
	return a
}

// supervise lets the policy abandon an attempt whose node hangs. A slow attempt is hedged instead.
func (c *readCall) supervise(ctx context.Context, abort context.CancelCauseFunc, a readAttempt) {
	timer := c.store.supervise(ctx, policy.Wait{At: &a.node.Endpoint, Since: a.began}, abort)
	context.AfterFunc(ctx, func() { timer.Stop() })
}

// send makes an attempt, and returns its outcome. abort cancels ctx.
func (c *readCall) send(ctx context.Context, abort context.CancelCauseFunc, a readAttempt) (o attemptOutcome) {
	defer abort(nil)
	if a.linearizable {
		o = c.store.readLinearizablyAtNode(ctx, a.node, c.request, a.tokens)
	} else {
		o = c.store.readAtNode(ctx, a.node, c.request, a.tokens)
	}
	o.seen = a.tokens
	o.sent = a.began
	return o
}

// deliver passes an outcome to waitForOutcome, unless the call has ended.
func (c *readCall) deliver(ctx context.Context, o attemptOutcome) {
	select {
	case c.outcomes <- o:
	case <-c.done:
	case <-ctx.Done():
	}
}

// readAtNode sends the read r to the node n once, and returns the outcome.
func (s *Store) readAtNode(ctx context.Context, n *node, r *request, tokens []string) attemptOutcome {
	// If the causal tokens are too long for a header, have the node merge them by repeating this read with batches of
	// them. Reusing the read involves no other shard and needs no additional permission.
	merged, failed := s.mergeTokensAtNode(ctx, n, r, tokens, maxHeaderTokenBytes)
	if failed != nil {
		return *failed
	}
	return s.roundTrip(ctx, n, r, r.path, merged)
}

// readLinearizablyAtNode is like readAtNode, but succeeds only if a quorum has confirmed the result.
func (s *Store) readLinearizablyAtNode(ctx context.Context, n *node, r *request, tokens []string) attemptOutcome {
	withQuorum := *r
	withQuorum.path = appendQuery(r.path, quorumParameter)
	o := s.readAtNode(ctx, n, &withQuorum, tokens)
	if o.err == nil && !o.response.Committed {
		return skippedNode(n, r, "no quorum has confirmed the read; check that no proxy drops the parameter quorum")
	}
	return o
}

// appendQuery appends a parameter, of the form name=value, to a path that may already have a query.
func appendQuery(path, parameter string) string {
	if strings.Contains(path, "?") {
		return path + "&" + parameter
	}
	return path + "?" + parameter
}

// timeUntilNextAttempt returns how long the call waits for an outcome before it tries another node.
func (c *readCall) timeUntilNextAttempt() time.Duration {
	switch {
	case len(c.inFlight) == 0:
		return c.route.Backoff()
	case c.request.longPoll, c.route.peek() != nil:
		return c.hedgeDelay
	}
	return policy.MaxBackoff << min(len(c.inFlight)-1, maxDoublings)
}

// prepareNextAttempt is called when that time has passed. It starts a new round if the last one has ended.
func (c *readCall) prepareNextAttempt() {
	c.hedgeDelay = min(2*c.hedgeDelay, longPollTimeout)
	if c.route.peek() != nil || len(c.inFlight) == 0 && !c.mayRetry() {
		return
	}
	c.startRound()
	for _, a := range c.inFlight {
		cheap := c.request.longPoll || c.request.key != "" && len(c.inFlight) == 1
		mayRepeat := cheap || c.store.nodes.isIndirect(a.node) // a load balancer may choose another node
		if !mayRepeat {
			c.route.Try(&a.node.Endpoint)
		}
	}
}

// waitForOutcome blocks until the call is done or it is time to try another node.
func (c *readCall) waitForOutcome(ctx context.Context) (resp *nodeResponse, done bool, err error) {
	select {
	case o := <-c.outcomes:
		return c.handleOutcome(ctx, &o)
	case <-time.After(c.timeUntilNextAttempt()):
		c.prepareNextAttempt()
		return nil, false, nil
	case <-c.lastResortAt:
		c.markPendingNodesSlow()
		c.session.markStranded()
		return c.finish(c.lastResort)
	case <-ctx.Done():
		resp, err = c.handleEndOfContext(ctx)
		return resp, true, err
	}
}

// handleEndOfContext returns the result of a call that was canceled or has timed out.
func (c *readCall) handleEndOfContext(ctx context.Context) (resp *nodeResponse, err error) {
	if !c.request.longPoll {
		c.markPendingNodesSlow()
	}
	if c.lastResort == nil {
		return nil, c.timeoutError(ctx)
	}
	resp, _, err = c.finish(c.lastResort)
	return resp, err
}

// markPendingNodesSlow marks the nodes that have not responded as slow, unless they may be waiting for a write of the
// session that only a node without a quorum has.
func (c *readCall) markPendingNodesSlow() {
	if c.lastResort == nil || len(c.roundTokens) == 0 {
		c.markNodesSlow(c.inFlight)
	}
}

// markNodesSlow records that the given attempts got no response in time, so that later calls try their nodes last.
func (c *readCall) markNodesSlow(attempts []readAttempt) {
	for _, a := range attempts {
		c.route.recordFailure(a.node, policy.Unanswered, a.began)
	}
}

// handleOutcome processes the result of sending the request to one node, and reports whether the call is done.
func (c *readCall) handleOutcome(ctx context.Context, o *attemptOutcome) (resp *nodeResponse, done bool, err error) {
	i := slices.IndexFunc(c.inFlight, func(a readAttempt) bool { return a.node == o.node })
	if o.err == nil && (!o.response.noQuorum || c.staysInRegion()) {
		c.markNodesSlow(c.inFlight[:i])
	}
	c.inFlight = slices.Delete(c.inFlight, i, i+1)
	if o.err == nil && o.response.noQuorum && c.consistency == Default {
		c.route.recordFailure(o.node, policy.NoQuorum, o.sent)
	}
	switch {
	case o.err == nil && (!o.response.noQuorum || !c.avoidsIsolatedNodes()):
		return c.finish(o)
	case o.err == nil:
		// Its token stays out of the session for now, because it may cover writes that the other nodes cannot get.
		c.route.Goal = policy.Fresher
		if c.lastResort == nil {
			c.lastResort = o
			c.lastResortAt = time.After(lastResortDelay)
		}
	case o.err.Code == codeDropMetadata:
		c.lastErr = o.err
		c.dropRejectedTokens(o.seen)
		c.startRound()
	case !o.isTransient() && c.lastResort != nil: // a linearizable read has lower limits
		return c.finish(c.lastResort)
	case !o.isTransient(), isUntrusted(o.err.Cause) && c.hasNoAlternative():
		return c.finish(o)
	default:
		c.handleTransientFailure(ctx, o)
	}
	if c.lastResort != nil && !c.mayFindQuorum(ctx) {
		return c.finish(c.lastResort)
	}
	return nil, false, nil
}

// hasNoAlternative reports whether the round has no further node, no attempt is in flight, and there is no last resort.
func (c *readCall) hasNoAlternative() bool {
	return c.route.peek() == nil && len(c.inFlight) == 0 && c.lastResort == nil
}

// handleTransientFailure records a failed attempt. A read that only prefers a quorum becomes causal if there is none.
func (c *readCall) handleTransientFailure(ctx context.Context, o *attemptOutcome) {
	if o.needs() != "" || !c.refused { // a missing quorum is a more useful error than a refused connection
		c.lastErr = o.err
	}
	c.recordFailure(ctx, o)
	if c.quorum == quorumPreferred && c.route.noQuorumReachable(ctx) {
		c.quorum = quorumIgnored
		c.startRound()
	}
}

// mayFindQuorum reports whether a node that has not responded yet may have a quorum.
func (c *readCall) mayFindQuorum(ctx context.Context) (found bool) {
	c.store.discoverMembersIfDue() // a new client may not know the other nodes yet
	began := time.Now()
	c.route.await(ctx, func(p *policy.Policy, now time.Time) bool {
		mayBeFresh := func(a readAttempt) bool { return a.node.MayBeFresh(now, &c.route.Route) }
		found = p.Next(now, &c.route.Route) != nil || slices.ContainsFunc(c.inFlight, mayBeFresh)
		waited := now.Sub(began)
		return found || waited >= lastResortDelay || !c.store.nodes.mayFindNodes(waited)
	})
	return found
}

// finish ends the call with the outcome o.
func (c *readCall) finish(o *attemptOutcome) (resp *nodeResponse, done bool, err error) {
	c.acceptToken(o)
	if o.err != nil {
		return o.response, true, o.finalError()
	}
	return o.response, true, nil
}
