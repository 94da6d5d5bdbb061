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
		return nil, c.handleEndOfContext(ctx)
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

func (c *readCall) isLinearizable() bool { return c.strong && !c.request.longPoll }

func (c *readCall) startRound() {
	switch {
	case c.isLinearizable():
		c.callState.startRound(policy.Leader)
	case c.request.longPoll:
		c.callState.startRound(policy.WithQuorum)
	default:
		c.callState.startRound(policy.AnyNode)
	}
}

// readAttempt holds the parameters of one attempt, which runs while the state of its call changes.
type readAttempt struct {
	node   *node
	tokens []string
	began  time.Time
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
	a := readAttempt{node: n, tokens: c.roundTokens, began: time.Now()}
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
	if c.isLinearizable() {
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
	case <-ctx.Done():
		return nil, true, c.handleEndOfContext(ctx)
	}
}

// handleEndOfContext returns the error of a call that was canceled or has timed out.
func (c *readCall) handleEndOfContext(ctx context.Context) error {
	if !c.request.longPoll {
		c.markNodesSlow(c.inFlight)
	}
	return c.timeoutError(ctx)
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
	if o.err == nil {
		c.markNodesSlow(c.inFlight[:i])
	}
	c.inFlight = slices.Delete(c.inFlight, i, i+1)
	switch {
	case o.err == nil:
		return c.finish(o)
	case o.err.Code == codeDropMetadata:
		c.lastErr = o.err
		c.dropRejectedTokens(o.seen)
		c.startRound()
	case !o.isTransient(), isUntrusted(o.err.Cause) && c.hasNoAlternative():
		return c.finish(o)
	default:
		if o.needs() != "" || !c.refused { // a missing quorum is a more useful error than a refused connection
			c.lastErr = o.err
		}
		c.recordFailure(ctx, o)
	}
	return nil, false, nil
}

// hasNoAlternative reports whether the round has no further node, and no attempt is in flight.
func (c *readCall) hasNoAlternative() bool { return c.route.peek() == nil && len(c.inFlight) == 0 }

// finish ends the call with the outcome o.
func (c *readCall) finish(o *attemptOutcome) (resp *nodeResponse, done bool, err error) {
	c.acceptToken(o)
	if o.err != nil {
		return o.response, true, o.finalError()
	}
	return o.response, true, nil
}
