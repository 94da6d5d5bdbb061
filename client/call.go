package client

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"
	"sync"
	"time"
)

// Bounds of the backoff between rounds of attempts in which every node failed.
const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second
)

// maxCalls limits the calls that a Store has in flight. Thousands of connections would delay the health checks until a
// busy node appears to have failed.
const maxCalls = 256

// call sends r to the preferred node and fails over to the others until it has a result.
//
// A write is in flight at only one node at a time. It moves to another node only if it was not applied, has an
// idempotency key, or is repeatable. A read is hedged: while one node is slow, the request is also sent to the next.
func (s *Store) call(ctx context.Context, r *request) (*nodeResponse, error) {
	sess := s.sessionOf(ctx)
	tokens := sess.enter(s, r.scope)
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel() // cancels the hedged requests of a read
	defer sess.leave(ctx)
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
		outcomes: make(chan outcome), done: make(chan struct{}), retryState: s.newRetryState(r),
	}
	defer close(c.done)
	c.startRound()
	for {
		if reason := c.giveUpReason(ctx); reason != "" {
			return nil, c.unknownError(ctx, reason)
		}
		if c.sendNext(ctx); len(c.inFlight) == 0 {
			endTurn() // every node has failed; retries for an unavailable shard must not hold up calls for the others
		}
		if answer, done, err := c.wait(ctx); done {
			return answer, err
		}
	}
}

func (s *Store) sessionOf(ctx context.Context) *session {
	if sess, ok := ctx.Value(sessionKey{}).(*session); ok {
		return sess
	}
	return s.defaultSession
}

// callState is the state of one call across its attempts. A round tries each known node once.
type callState struct {
	retryState
	store      *Store
	request    *request
	session    *session
	tokens     []string // the session's tokens when the call began, except those that the cluster has rejected
	seen       []string // the tokens to send in this round
	oneCluster bool     // after a drop-metadata error, send the tokens of one cluster at a time
	nodes      []*node  // the nodes of this round, in order of preference
	tried      int      // the number of nodes tried in this round
	inFlight   []*node  // nodes whose response is pending, in the order of sending
	outcomes   chan outcome
	done       chan struct{} // closed when the call returns
	hedgeDelay time.Duration // how long a read waits before it also tries the next node
	backoff    time.Duration // the delay before the next round
	lastErr    *Error
}

// startRound starts a new round of attempts.
func (c *callState) startRound() {
	c.store.discoverIfDue()
	c.resetRound()
	c.nodes, c.tried, c.seen = c.store.nodes.order(c.request.slot), 0, c.store.prefix.filter(slices.Clone(c.tokens))
	if c.oneCluster {
		c.seen = firstCluster(c.seen)
	}
}

// sendNext sends the request to the next node of the round, if there is one.
func (c *callState) sendNext(ctx context.Context) {
	if c.tried == len(c.nodes) {
		return
	}
	n, r, seen, plan, limit := c.nodes[c.tried], c.request, c.seen, c.nextAttempt(), c.retryDeadline
	c.tried++
	c.inFlight = append(c.inFlight, n)
	go func() {
		ctx := ctx
		if !limit.IsZero() {
			var cancel context.CancelFunc
			ctx, cancel = context.WithDeadline(ctx, limit)
			defer cancel()
		}
		o := c.store.tryNode(ctx, n, r, seen, plan)
		o.seen = seen
		select {
		case c.outcomes <- o:
		case <-c.done:
		}
	}()
}

// wait blocks until the call is done or it is time to try another node.
func (c *callState) wait(ctx context.Context) (a *nodeResponse, done bool, err error) {
	var timer <-chan time.Time
	switch {
	case len(c.inFlight) == 0:
		timer = time.After(c.backoff)
	case !c.request.writes() && c.tried < len(c.nodes):
		timer = time.After(c.hedgeDelay)
	case len(c.nodes) == 1 && c.request.key != "" && !c.request.writes(): // a load balancer may choose another node
		timer = time.After(maxBackoff << (len(c.inFlight) - 1))
	}
	var over <-chan struct{}
	if len(c.inFlight) == 0 || !c.request.writes() { // a write in flight waits for its outcome, which shows whether it was sent
		over = ctx.Done()
	}
	select {
	case o := <-c.outcomes:
		i := slices.Index(c.inFlight, o.node)
		if o.err == nil {
			c.markSlow(c.inFlight[:i])
		}
		c.inFlight = slices.Delete(c.inFlight, i, i+1)
		return c.handleOutcome(ctx, &o)
	case <-timer:
		if len(c.inFlight) == 0 {
			c.backoff = min(2*c.backoff, maxBackoff)
		}
		if len(c.inFlight) == 0 || c.tried == len(c.nodes) {
			c.startRound()
		}
		c.hedgeDelay *= 2
		return nil, false, nil
	case <-over:
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			c.markSlow(c.inFlight)
		}
		return nil, true, c.timeoutError(ctx)
	}
}

// markSlow moves nodes that kept a read waiting to the end of the order of preference.
func (c *callState) markSlow(nodes []*node) {
	for _, n := range nodes {
		c.store.nodes.recordFailure(n, true)
	}
}

// handleOutcome processes the outcome of an attempt and reports whether the call is done.
func (c *callState) handleOutcome(ctx context.Context, o *outcome) (a *nodeResponse, done bool, err error) {
	if o.response != nil && o.response.Token != "" {
		c.store.prefix.learn(o.response.Token)
		c.session.replace(o.seen, o.response.Token)
	}
	if o.err == nil {
		return o.response, true, nil
	}
	if !c.maybeApplied { // once a write may have been applied, its error stays Unknown
		c.lastErr = o.err
	}
	if c.retryWithoutID(ctx, o) {
		c.tried--
		return nil, false, nil
	}
	if (o.err.Code == Unavailable || o.err.Code == Unknown) && !errors.Is(ctx.Err(), context.Canceled) {
		c.store.nodes.recordFailure(o.node, o.isUnresponsive())
	}
	switch o.err.Code {
	case dropMetadata:
		c.dropTokens(o.seen)
		c.startRound()
		return nil, false, nil
	case Unavailable:
	case Unknown:
		if c.request.writes() && !c.recordUnknown(ctx, o) {
			return nil, true, c.unknownError(ctx, "")
		}
	case notFound, conflict: // the error does not refer to a key
		o.err.Code = Invalid
		return c.fail(ctx, o)
	default:
		return c.fail(ctx, o)
	}
	if distrusted := new(tls.CertificateVerificationError); errors.As(o.err.Cause, &distrusted) && c.tried == len(c.nodes) && len(c.inFlight) == 0 {
		return c.fail(ctx, o) // the last node is untrusted too, so retrying cannot help
	}
	if c.request.writes() && ctx.Err() != nil {
		return nil, true, c.timeoutError(ctx)
	}
	return nil, false, nil
}

// dropTokens handles a request that was rejected, and not applied, because of its tokens. If they come from several
// clusters, further attempts show which ones belong to this cluster.
func (c *callState) dropTokens(sent []string) {
	c.oneCluster = true
	if len(sent) == 0 || len(firstCluster(sent)) < len(sent) {
		return
	}
	c.tokens = slices.DeleteFunc(c.tokens, func(token string) bool { return prefixOf(token) == prefixOf(sent[0]) })
	if c.store.prefix.forget(sent[0]) { // the cluster was replaced or a token is corrupt, so reset the session
		c.session.replace(sent)
	}
}

// fail ends the call with the error of o. If a condition failed, the returned response holds the current value of the
// key.
func (c *callState) fail(ctx context.Context, o *outcome) (a *nodeResponse, done bool, err error) {
	if !c.isFinal(o) {
		return nil, true, c.unknownError(ctx, "the retry was rejected: "+o.err.Reason)
	}
	return o.response, true, o.err
}

// isUnresponsive reports whether a failed attempt got no response from the node itself, although a proxy may have
// responded.
func (o *outcome) isUnresponsive() bool { return o.response == nil || o.response.Reason == "" }

// timeoutError returns the error for a call whose context has ended.
func (c *callState) timeoutError(ctx context.Context) error {
	err := Error{Code: Unavailable, Key: c.request.key, Reason: "no node responded in time; if other sessions work, this one may depend on a write that only an unreachable node has"}
	if c.lastErr != nil {
		err = *c.lastErr
	}
	err.Cause = ctx.Err()
	return &err
}
