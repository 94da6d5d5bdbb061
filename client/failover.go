package client

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"

	"github.com/sequitur-kv/sequitur/client/internal/policy"
)

// maxConcurrentCalls limits the calls that a Store has in flight. Without a limit, thousands of connections would delay
// the client's probes so much that a busy node would appear to have failed.
const maxConcurrentCalls = 256

// callWithFailover sends r to the preferred node and fails over to the others until it has a result.
func (s *Store) callWithFailover(ctx context.Context, r *request) (*nodeResponse, error) {
	sess := s.sessionOf(ctx)
	consistency := s.consistencyOf(ctx)
	if err := consistency.validate(); err != nil {
		return nil, &Error{Code: Invalid, Key: r.key, Reason: err.Error()}
	}
	c := callState{
		store: s, request: r, session: sess, tokens: sess.beginCall(s, r.scope),
		strong: consistency != Available, route: route{store: s, slot: r.slot},
	}
	timeout := s.timeout
	if r.longPoll {
		timeout = longPollTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel() // cancels the hedged requests of a read
	defer sess.endCall(ctx)
	if reason := s.nodes.configError(); reason != "" {
		s.discoverMembersIfDue()
		return nil, &Error{Code: Invalid, Key: r.key, Reason: reason}
	}
	if !sess.skipsQueue {
		select {
		case s.inFlight <- struct{}{}:
			c.hasTurn = true
			defer c.endTurn()
		case <-ctx.Done():
		}
	}
	if err := ctx.Err(); err != nil {
		return nil, &Error{
			Code:   Unavailable,
			Key:    r.key,
			Reason: "the call was canceled or timed out before it started: " + err.Error(),
			Cause:  err,
		}
	}
	if r.isWrite() {
		return (&writeCall{callState: &c}).run(ctx)
	}
	return (&readCall{callState: &c}).run(ctx)
}

// sessionOf returns the session that ctx carries, or the Store's default session if it carries none.
func (s *Store) sessionOf(ctx context.Context) *session {
	if sess, ok := ctx.Value(sessionContextKey{}).(*session); ok {
		return sess
	}
	return s.defaultSession
}

// callState is the state that reads and writes keep across their attempts. A round tries each known node once.
type callState struct {
	store       *Store
	request     *request
	session     *session
	strong      bool // the setting is not Available
	route       route
	refused     bool     // a node has reported that it has no quorum
	hasTurn     bool     // the call counts toward maxConcurrentCalls
	tokens      []string // the session's tokens when the call began, except those that the cluster has rejected
	roundTokens []string // the tokens to send in this round
	oneCluster  bool     // a node has rejected the tokens, so send those of one cluster at a time
	lastErr     *Error
}

// endTurn lets a queued call run. A call that has failed at every node does so early, so that it does not block calls
// on other shards.
func (c *callState) endTurn() {
	if c.hasTurn {
		c.hasTurn = false
		<-c.store.inFlight
	}
}

// mayRetry reports whether the retry budget allows another round or a hedged request. Leases are exempt, so that other
// calls cannot make them expire.
func (c *callState) mayRetry() bool { return c.session.skipsQueue || c.route.takeRetry() }

// startRound starts a new round, and chooses the tokens to send.
func (c *callState) startRound(goal policy.Goal) {
	c.route.startRound(goal)
	c.roundTokens = c.store.prefix.filterTokens(slices.Clone(c.tokens))
	if c.oneCluster {
		c.roundTokens = tokensFromSameClusterAsFirst(c.roundTokens)
	}
}

// acceptToken adds the token of a response to the session.
func (c *callState) acceptToken(o *attemptOutcome) {
	if o.response != nil && o.response.Token != "" {
		c.store.prefix.setFromToken(o.response.Token)
		c.session.replaceTokens(o.seen, o.response.Token)
	}
}

// recordFailure tells the policy about an attempt that another node might serve.
func (c *callState) recordFailure(ctx context.Context, o *attemptOutcome) {
	failure := policy.Unreachable
	switch {
	case o.needs() == needsQuorum:
		failure = policy.NoQuorum
		c.refused = true
	case !o.isUnresponsive():
		failure = policy.Rejected
	case c.request.longPoll && ctx.Err() != nil: // the end of a wait is not the node's fault
		return
	case ctx.Err() != nil, errors.Is(o.err.Cause, errSlowNode):
		failure = policy.Unanswered
	}
	c.route.recordFailure(o.node, failure, o.sent)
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

// timeoutError returns the error for a call whose context has ended.
func (c *callState) timeoutError(ctx context.Context) error {
	err := Error{Code: Unavailable, Key: c.request.key, Reason: "no node responded in time; if other sessions work, this one may depend on a write that only an unreachable node has"}
	if c.lastErr != nil {
		err = *c.lastErr
	}
	err.Cause = ctx.Err()
	return c.withAdvice(err)
}

// withAdvice returns the final error of a call. If a node had no quorum, it adds what the caller can do about that.
func (c *callState) withAdvice(err Error) *Error {
	if c.refused {
		err.Reason += c.quorumAdvice()
	}
	return &err
}
