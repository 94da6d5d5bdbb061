package client

import (
	"context"
	"slices"
	"strings"
	"sync"
)

// session is a set of causal tokens that together record everything a caller has read and written. The token in a
// response replaces the tokens that were sent with the request. Concurrent calls can therefore leave several tokens,
// and pruneRedundantTokens removes the redundant ones.
type session struct {
	skipsQueue bool // its calls renew or wait for a lease, and do not count toward maxConcurrentCalls

	mu     sync.Mutex
	tokens []string
	calls  int    // in flight or queued
	store  *Store // the Store of the latest call; nil before the first
	scope  string // the key or prefix of the latest call
}

// sessionContextKey is the context key under which WithSession stores a session.
type sessionContextKey struct{}

// WithSession returns a copy of ctx that carries a new session. A call that uses this context, or one derived from
// it, observes everything that the session has written or read before.
//
// To continue another session, pass its state in the argument seen. The state is a string returned by [SessionState],
// or the causal-metadata of an HTTP response.
func WithSession(ctx context.Context, seen ...string) context.Context {
	s := new(session)
	s.replaceTokens(nil, splitTokens(strings.Join(seen, ","))...)
	return context.WithValue(ctx, sessionContextKey{}, s)
}

// SessionState returns the state of the session in ctx as an opaque string that covers everything the session has read
// and written. It returns "" if ctx has no session or the session is empty. Save the string or send it to another
// process, and pass it to [WithSession] to continue the session.
func SessionState(ctx context.Context) string {
	if s, ok := ctx.Value(sessionContextKey{}).(*session); ok {
		return strings.Join(s.currentTokens(), ",")
	}
	return ""
}

// currentTokens returns a copy of the session's tokens.
func (s *session) currentTokens() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.tokens)
}

// replaceTokens adds tokens to the session, and removes the tokens in superseded. The new tokens must include all
// causal dependencies of the superseded ones.
func (s *session) replaceTokens(superseded []string, tokens ...string) {
	gone := make(map[string]bool, len(superseded))
	for _, token := range superseded {
		gone[token] = true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tokens = slices.DeleteFunc(s.tokens, func(token string) bool { return gone[token] })
	if len(tokens) != 1 || !slices.Contains(s.tokens, tokens[0]) { // concurrent reads often return the same token
		s.tokens = pruneRedundantTokens(append(s.tokens, tokens...))
	}
}

// beginCall records that a call of the session has started, and returns the causal tokens to send with it.
func (s *session) beginCall(store *Store, scope string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls, s.store, s.scope = s.calls+1, store, scope
	return slices.Clone(s.tokens)
}

// endCall records that a call of the session has ended. If no other call is in flight and the session's causal tokens
// are long, it asks a node to merge them, so that SessionState returns a short string.
func (s *session) endCall(ctx context.Context) {
	s.mu.Lock()
	s.calls--
	last := s.calls == 0
	s.mu.Unlock()
	if last {
		s.compactTokens(ctx, maxIdleTokenBytes)
	}
}

// compactTokens asks a node to merge the session's tokens if they exceed limit bytes. It uses the Store and the key of
// the session's latest call.
func (s *session) compactTokens(ctx context.Context, limit int) {
	s.mu.Lock()
	store, scope, long := s.store, s.scope, tokensNeedMerging(s.tokens, limit)
	s.mu.Unlock()
	if long && store != nil {
		store.compactSession(ctx, s, scope, limit)
	}
}
