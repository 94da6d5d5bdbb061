package httpnode

import (
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/cookie"
)

// A client opts in to cookie sessions by sending the query parameter session=cookie once. From then on, the node stores
// the client's causal consistency tokens (causal-metadata) in cookies.
const (
	sessionParameter = "session"
	sessionAsCookie  = "cookie"
)

// cookieSession holds the causal consistency tokens (causal-metadata) that a client sends in cookies.
type cookieSession struct {
	// sent holds the causal tokens from the request's cookies that this cluster issued. A browser may also send tokens
	// of an earlier cluster, or of a cluster on another port; those are left out.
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
		c.sent = e.keepTokensOfThisCluster(cookie.RequestTokens(r))
	}
}

// commaPrefixedTokens returns the tokens from the cookies, each preceded by a comma, so that they can be appended to a
// comma-separated list of tokens.
func (c *cookieSession) commaPrefixedTokens() string {
	if len(c.sent) == 0 {
		return ""
	}
	return "," + strings.Join(c.sent, ",")
}

// setResponseCookie stores the response's causal token in a cookie, if the client uses cookie sessions. It deletes the
// cookies that came with the request, because the new token includes all writes that their tokens include.
func (c *cookieSession) setResponseCookie(w http.ResponseWriter, r *http.Request, token []byte) {
	switch {
	case !c.wanted && !c.active:
	case len(token) > 0:
		cookie.ReplaceTokens(w.Header(), r, []string{string(token)}, c.sent)
	case !c.active:
		cookie.SetOptInCookie(w.Header(), r)
	}
}

// keepTokensOfThisCluster removes the causal tokens that another cluster issued, and returns the rest. It modifies
// tokens in place.
func (e *engine) keepTokensOfThisCluster(tokens []string) []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.configuration == nil {
		return nil
	}
	return slices.DeleteFunc(tokens, func(text string) bool { return !e.configuration.Tokens.IsValidToken(text) })
}
