package httpnode

import (
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/cookie"
)

// A client sends session=cookie once to have its causal-metadata kept in cookies.
const (
	sessionParameter = "session"
	sessionAsCookie  = "cookie"
)

// cookieSession is the causal-metadata that a client keeps in cookies.
type cookieSession struct {
	sent   []string // this cluster's tokens; others are from an earlier cluster or one on another port
	wanted bool     // the request has session=cookie
	active bool     // the client already has session cookies
}

// read reads the session cookies of a request. If the body has causal-metadata (inBody is true), that overrides the
// cookies: they are ignored, but the response still sets a new one.
func (c *cookieSession) read(e *engine, r *http.Request, inBody bool) {
	if !cookie.Wants(r) {
		return
	}
	c.active = true
	if !inBody {
		c.sent = e.knownTokens(cookie.Sent(r))
	}
}

// tokens returns the tokens from the cookies, each preceded by a comma, for appending to another list.
func (c *cookieSession) tokens() string {
	if len(c.sent) == 0 {
		return ""
	}
	return "," + strings.Join(c.sent, ",")
}

// store sets a cookie with the response's token, which covers the tokens that the client sent.
func (c *cookieSession) store(w http.ResponseWriter, r *http.Request, token []byte) {
	switch {
	case !c.wanted && !c.active:
	case len(token) > 0:
		cookie.Keep(w.Header(), r, []string{string(token)}, c.sent)
	case !c.active:
		cookie.Begin(w.Header(), r)
	}
}

// knownTokens filters tokens in place, keeping those that belong to this cluster.
func (e *engine) knownTokens(tokens []string) []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.configuration == nil {
		return nil
	}
	return slices.DeleteFunc(tokens, func(text string) bool { return !e.configuration.Tokens.Knows(text) })
}
