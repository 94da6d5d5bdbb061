package client

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"
	"time"
)

// Between rounds in which nobody could answer.
const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second
)

// call has a request answered by the best node, or by the next ones. A write is with one node at a time, and goes on to another one
// only if it was not made, has an id, or may be made twice. A read asks another node also while it waits.
func (s *Store) call(ctx context.Context, r *request) (*nodeResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel() // the other nodes of a read
	if reason := s.nodes.configError(); reason != "" {
		return nil, &Error{Code: Invalid, Key: r.key, Reason: reason}
	}
	if err := ctx.Err(); err != nil {
		return nil, &Error{Code: Unavailable, Key: r.key, Reason: "the call was over before it began: " + err.Error(), Cause: err}
	}
	c := &callState{
		store: s, request: r, session: s.sessionOf(ctx), hedgeDelay: s.nodes.hedgeDelay(), backoff: minBackoff,
		outcomes: make(chan outcome), done: make(chan struct{}), retryState: s.newRetryState(r),
	}
	c.session.enter(s, r.scope)
	defer c.session.leave(ctx)
	defer close(c.done)
	c.startRound()
	for {
		if reason := c.giveUpReason(ctx); reason != "" {
			return nil, c.unknownError(ctx, reason)
		}
		c.sendNext(ctx)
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

// callState is a request on its way to an answer.
type callState struct {
	retryState
	store      *Store
	request    *request
	session    *session
	seen       []string // what the request is sent with
	omitTokens bool     // that is nothing: the store cannot read some of it, and is not known well enough to say which
	nodes      []*node  // to ask, in this round
	tried      int      // of these
	inFlight   []*node  // whose answers are still to come, in the order in which they were asked
	outcomes   chan outcome
	done       chan struct{} // closed when nobody waits any more
	hedgeDelay time.Duration // before a read asks one more node
	backoff    time.Duration // before the next round
	lastErr    *Error
}

// startRound begins a round.
func (c *callState) startRound() {
	c.store.discoverIfDue()
	c.resetRound()
	c.nodes, c.tried, c.seen = c.store.nodes.order(c.request.slot), 0, nil
	if !c.omitTokens {
		c.seen = c.store.prefix.filter(c.session.seen())
	}
}

// sendNext asks one more node, if there is one.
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

// wait waits until there is an answer, or another node has to be asked.
func (c *callState) wait(ctx context.Context) (a *nodeResponse, done bool, err error) {
	var timer <-chan time.Time
	switch {
	case len(c.inFlight) == 0:
		timer = time.After(c.backoff)
	case !c.request.writes() && c.tried < len(c.nodes):
		timer = time.After(c.hedgeDelay)
	case len(c.nodes) == 1 && c.request.key != "" && !c.request.writes(): // a balancer may choose another node
		timer = time.After(maxBackoff << (len(c.inFlight) - 1))
	}
	var over <-chan struct{}
	if len(c.inFlight) == 0 || !c.request.writes() { // what has become of a write, its node or its connection says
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

// markSlow has other nodes asked first than those that have kept a read waiting.
func (c *callState) markSlow(nodes []*node) {
	for _, n := range nodes {
		c.store.nodes.recordFailure(n, true)
	}
}

// handleOutcome decides whether an outcome is the answer.
func (c *callState) handleOutcome(ctx context.Context, o *outcome) (a *nodeResponse, done bool, err error) {
	withheld := false // the request lacked tokens of this store
	if o.response != nil && o.response.Token != "" {
		c.store.prefix.learn(o.response.Token)
		withheld = c.omitTokens && slices.ContainsFunc(c.store.prefix.filter(c.session.seen()), func(token string) bool { return token != o.response.Token })
		c.session.replace(o.seen, o.response.Token)
	}
	if o.err == nil {
		if withheld && !c.request.writes() {
			c.omitTokens = false // now it is known what to send
			c.startRound()
			return nil, false, nil
		}
		return o.response, true, nil
	}
	if !c.maybeApplied { // a write that may have been made stays one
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
		if c.store.prefix.forget() { // it was replaced, or its token was changed on its way: a session begins anew
			c.session.replace(o.seen)
		}
		c.omitTokens = true
		c.startRound()
		return nil, false, nil
	case Unavailable:
	case Unknown:
		if c.request.writes() && !c.recordUnknown(ctx, o) {
			return nil, true, c.unknownError(ctx, "")
		}
	case notFound, conflict: // of something else than a key
		o.err.Code = Invalid
		return c.fail(ctx, o)
	default:
		return c.fail(ctx, o)
	}
	if distrusted := new(tls.CertificateVerificationError); errors.As(o.err.Cause, &distrusted) && c.tried == len(c.nodes) && len(c.inFlight) == 0 {
		return c.fail(ctx, o) // of the last node, too: waiting does not help
	}
	if c.request.writes() && ctx.Err() != nil {
		return nil, true, c.timeoutError(ctx)
	}
	return nil, false, nil
}

// fail ends a call with a failure. The answer says what a key has whose condition is not met.
func (c *callState) fail(ctx context.Context, o *outcome) (a *nodeResponse, done bool, err error) {
	if !c.isFinal(o) {
		return nil, true, c.unknownError(ctx, "its repetition was refused: "+o.err.Reason)
	}
	return o.response, true, o.err
}

// isUnresponsive tells of a failure whether the node has said nothing: at most a proxy has.
func (o *outcome) isUnresponsive() bool { return o.response == nil || o.response.Reason == "" }

// timeoutError says why there is no answer.
func (c *callState) timeoutError(ctx context.Context) error {
	err := Error{Code: Unavailable, Key: c.request.key, Reason: "no node has answered in time; if others are, what the session has seen may be with a node that is away"}
	if c.lastErr != nil {
		err = *c.lastErr
	}
	err.Cause = ctx.Err()
	return &err
}
