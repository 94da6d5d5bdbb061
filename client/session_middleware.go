package client

import (
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/cookie"
)

// Handler returns HTTP middleware that propagates causal sessions between services. It continues the session that the
// calling service sent with a [Transport].
//
// The context of each request carries a session that has seen everything the caller has seen, so next only needs to
// pass that context to the [Store]. The response returns the session to the caller. It covers everything that next
// read or wrote before it began to write the response.
func Handler(next http.Handler) http.Handler { return sessionHandler(next, false) }

// CookieHandler is like [Handler], but also keeps the session in cookies. Browsers and other clients that store
// cookies need no further support.
func CookieHandler(next http.Handler) http.Handler { return sessionHandler(next, true) }

// sessionHandler implements Handler and, if useCookies is true, CookieHandler.
func sessionHandler(next http.Handler, useCookies bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		cookieTokens := cookie.RequestTokens(r)
		ctx := r.Context()
		if _, within := ctx.Value(sessionContextKey{}).(*session); !within { // an outer Handler may have added a session
			ctx = WithSession(ctx, slices.Concat(r.Header[tokenHeader], cookieTokens)...)
		}
		p := &sessionWriter{ResponseWriter: w, setHeaders: func() {
			if sess, ok := ctx.Value(sessionContextKey{}).(*session); ok {
				sess.compactTokens(ctx, maxIdleTokenBytes)
			}
			if seen := SessionState(ctx); seen != "" {
				w.Header().Set(tokenHeader, seen)
			}
			addVary(w.Header(), tokenHeader) // a cached response is valid only for this session state
			if useCookies {
				addVary(w.Header(), "Cookie")
				cookie.ReplaceTokens(w.Header(), r, splitTokens(SessionState(ctx)), cookieTokens)
			}
		}}
		defer p.setHeadersOnce()
		next.ServeHTTP(p, r.WithContext(ctx))
	})
}

// addVary adds a field name to the Vary header, and merges all its lines into one, because some caches obey only the
// last line. For the same caches, "*" must stand alone.
func addVary(header http.Header, name string) {
	var lines []string
	for key, values := range header {
		if strings.EqualFold(key, "Vary") { // a handler can bypass the canonical spelling
			lines = append(lines, values...)
			delete(header, key)
		}
	}
	var names []string
	for field := range strings.SplitSeq(strings.Join(append(lines, name), ","), ",") {
		field = strings.TrimSpace(field)
		listed := slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(other, field) })
		if field != "" && !listed {
			names = append(names, field)
		}
	}
	if slices.Contains(names, "*") {
		names = []string{"*"}
	}
	header.Set("Vary", strings.Join(names, ", "))
}

// sessionWriter is a ResponseWriter that adds the session's headers just before the response begins.
type sessionWriter struct {
	http.ResponseWriter
	setHeaders func()
}

func (p *sessionWriter) setHeadersOnce() {
	if p.setHeaders != nil {
		p.setHeaders()
		p.setHeaders = nil
	}
}

func (p *sessionWriter) WriteHeader(status int) {
	if status >= http.StatusOK { // a 1xx status is not the final response
		p.setHeadersOnce()
	}
	p.ResponseWriter.WriteHeader(status)
}

func (p *sessionWriter) Write(text []byte) (int, error) {
	p.setHeadersOnce()
	return p.ResponseWriter.Write(text)
}

// Flush implements http.Flusher.
func (p *sessionWriter) Flush() {
	p.setHeadersOnce()
	_ = http.NewResponseController(p.ResponseWriter).Flush() // http.Flusher cannot return an error
}

// Unwrap lets http.ResponseController reach the connection.
func (p *sessionWriter) Unwrap() http.ResponseWriter { return p.ResponseWriter }

// Transport is an http.RoundTripper that propagates sessions. It sends the session in a request's context to the
// service, and merges the session in the response back into it. The service must wrap its handler in [Handler].
type Transport struct {
	Base http.RoundTripper // if nil, http.DefaultTransport is used
}

// RoundTrip implements http.RoundTripper.
func (t Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	base := t.Base
	if base == nil {
		base = http.DefaultTransport
	}
	sess, ok := r.Context().Value(sessionContextKey{}).(*session)
	if !ok {
		return base.RoundTrip(r)
	}
	sess.compactTokens(r.Context(), maxHeaderTokenBytes)
	sent := sess.currentTokens()
	if len(sent) > 0 {
		r = r.Clone(r.Context())
		r.Header.Set(tokenHeader, strings.Join(sent, ","))
	}
	response, err := base.RoundTrip(r)
	if err == nil {
		if seen := splitTokens(response.Header.Get(tokenHeader)); len(seen) > 0 {
			sess.replaceTokens(sent, seen...)
		}
	}
	return response, err
}
