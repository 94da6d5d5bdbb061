package client

import (
	"context"
	"slices"
	"strings"
	"sync"
)

// session is a set of tokens that together cover everything a caller has read and written. The token of a response replaces those of
// its request. Concurrent responses each add one, and prune removes those that become redundant.
type session struct {
	skipsQueue bool // its calls renew a lease, and do not count toward maxCalls

	mu     sync.Mutex
	tokens []string
	calls  int    // in flight or queued
	store  *Store // the Store of the latest call; nil before the first
	scope  string // the key or prefix of the latest call
}

type sessionKey struct{}

// WithSession returns a copy of ctx that carries a new session. A call that uses this context, or one derived from
// it, observes everything that the session has written or read before.
//
// To continue another session, pass its state as seen: a result of [Seen], or the causal-metadata of an HTTP
// response.
func WithSession(ctx context.Context, seen ...string) context.Context {
	s := new(session)
	s.replace(nil, splitTokens(strings.Join(seen, ","))...)
	return context.WithValue(ctx, sessionKey{}, s)
}

// Seen returns the state of the session in ctx as an opaque string that covers everything the session has read and
// written. It returns "" if ctx has no session or the session is empty. Save the string or send it to another
// process, and pass it to [WithSession] to continue the session.
func Seen(ctx context.Context) string {
	if s, ok := ctx.Value(sessionKey{}).(*session); ok {
		return strings.Join(s.seen(), ",")
	}
	return ""
}

func (s *session) seen() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.tokens)
}

// replace adds tokens, and removes covered, which they must cover.
func (s *session) replace(covered []string, tokens ...string) {
	gone := make(map[string]bool, len(covered))
	for _, token := range covered {
		gone[token] = true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tokens = prune(append(slices.DeleteFunc(s.tokens, func(token string) bool { return gone[token] }), tokens...))
}

// enter records the start of a call, and returns the tokens that the call depends on.
func (s *session) enter(store *Store, scope string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls, s.store, s.scope = s.calls+1, store, scope
	return slices.Clone(s.tokens)
}

// leave records the end of a call. The last call of a burst compacts the session, so that Seen returns a short text.
func (s *session) leave(ctx context.Context) {
	s.mu.Lock()
	s.calls--
	last := s.calls == 0
	s.mu.Unlock()
	if last {
		s.compact(ctx, maxIdle)
	}
}

// compact tries to shorten the tokens to limit bytes, with the store of the latest call.
func (s *session) compact(ctx context.Context, limit int) {
	s.mu.Lock()
	store, scope, long := s.store, s.scope, exceeds(s.tokens, limit)
	s.mu.Unlock()
	if long && store != nil {
		store.compact(ctx, s, scope, limit)
	}
}
