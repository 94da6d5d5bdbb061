package httpnode

import (
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/jar"
)

// A client asks once to have what it has seen as a cookie.
const (
	sessionParameter = "session"
	sessionAsCookie  = "cookie"
)

// cookieSession are what a client that keeps cookies has seen.
type cookieSession struct {
	sent   []string // tokens of this store; others belong to one that was here before, or that is at another port
	wanted bool     // the client asks for one
	active bool     // it has some
}

// read reads the cookies of a request. What its body says it has seen counts more than they do: then only a new one is given.
func (c *cookieSession) read(e *engine, r *http.Request, said bool) {
	if !jar.Wants(r) {
		return
	}
	c.active = true
	if !said {
		c.sent = e.knownTokens(jar.Sent(r))
	}
}

// tokens is what was sent as a list that follows another one.
func (c *cookieSession) tokens() string {
	if len(c.sent) == 0 {
		return ""
	}
	return "," + strings.Join(c.sent, ",")
}

// store has the client keep the token of its answer, which covers what was sent.
func (c *cookieSession) store(w http.ResponseWriter, r *http.Request, token []byte) {
	switch {
	case !c.wanted && !c.active:
	case len(token) > 0:
		jar.Keep(w.Header(), r, []string{string(token)}, c.sent)
	case !c.active:
		jar.Begin(w.Header(), r)
	}
}

// knownTokens returns those of some tokens that belong to this store.
func (e *engine) knownTokens(tokens []string) []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.configuration == nil {
		return nil
	}
	return slices.DeleteFunc(tokens, func(text string) bool { return !e.configuration.Tokens.Knows(text) })
}
