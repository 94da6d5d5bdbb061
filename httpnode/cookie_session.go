package httpnode

import (
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/cookie"
)

// To have its causal-metadata stored in cookies, a client sends the query parameter session=cookie once.
const (
	sessionParameter = "session"
	sessionAsCookie  = "cookie"
)

// cookieSession is the causal-metadata that a client keeps in cookies.
type cookieSession struct {
	// The tokens in the request's cookies that belong to this cluster. Others come from an earlier cluster or from one
	// on another port.
	sent   []string
	wanted bool // the request has session=cookie
	active bool // the client already has session cookies
}

// readCookies reads the session cookies of a request. inBody reports whether the request body has causal-metadata. If
// so, the cookies are ignored, but the response still sets a new one.
func (c *cookieSession) readCookies(e *engine, r *http.Request, inBody bool) {
	if !cookie.UsesCookieSession(r) {
		return
	}
	c.active = true
	if !inBody {
		c.sent = e.filterClusterTokens(cookie.RequestTokens(r))
	}
}

// tokenListSuffix returns the tokens from the cookies, each preceded by a comma, so that they can be appended to a
// comma-separated list of tokens.
func (c *cookieSession) tokenListSuffix() string {
	if len(c.sent) == 0 {
		return ""
	}
	return "," + strings.Join(c.sent, ",")
}

// setResponseCookie stores the response's token in a cookie, if the client uses cookie sessions. The new cookie
// replaces those of the request, because its token covers theirs.
func (c *cookieSession) setResponseCookie(w http.ResponseWriter, r *http.Request, token []byte) {
	switch {
	case !c.wanted && !c.active:
	case len(token) > 0:
		cookie.ReplaceTokens(w.Header(), r, []string{string(token)}, c.sent)
	case !c.active:
		cookie.SetOptInCookie(w.Header(), r)
	}
}

// filterClusterTokens filters tokens in place, keeping those that belong to this cluster.
func (e *engine) filterClusterTokens(tokens []string) []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.configuration == nil {
		return nil
	}
	return slices.DeleteFunc(tokens, func(text string) bool { return !e.configuration.Tokens.Knows(text) })
}
