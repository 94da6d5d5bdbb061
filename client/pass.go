package client

import (
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/jar"
)

// Handler gives each request a session in its context, which has seen what its sender has, and tells the sender what the session has
// seen up to the first byte of the answer. So next takes part in the session by using that context. The sender is another service,
// with a Transport.
func Handler(next http.Handler) http.Handler { return sessionHandler(next, false) }

// CookieHandler is Handler for senders that keep cookies, such as browsers. They need nothing else.
func CookieHandler(next http.Handler) http.Handler { return sessionHandler(next, true) }

func sessionHandler(next http.Handler, cookies bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kept := jar.Sent(r)
		ctx := r.Context()
		if _, within := ctx.Value(sessionKey{}).(*session); !within { // of another Handler around this one
			ctx = WithSession(ctx, slices.Concat(r.Header[tokenHeader], kept)...)
		}
		p := &sessionWriter{ResponseWriter: w, setHeaders: func() {
			if sess, ok := ctx.Value(sessionKey{}).(*session); ok {
				sess.compact(ctx, maxIdle)
			}
			if seen := Seen(ctx); seen != "" {
				w.Header().Set(tokenHeader, seen)
			}
			w.Header().Add("Vary", tokenHeader) // an answer that a cache has kept is for this state of a session alone
			if cookies {
				w.Header().Add("Vary", "Cookie")
				jar.Keep(w.Header(), r, splitTokens(Seen(ctx)), kept)
			}
		}}
		defer p.setHeadersOnce()
		next.ServeHTTP(p, r.WithContext(ctx))
	})
}

// sessionWriter tells the sender of a request what was seen, before the answer begins.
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
	if status >= http.StatusOK { // others announce an answer
		p.setHeadersOnce()
	}
	p.ResponseWriter.WriteHeader(status)
}

func (p *sessionWriter) Write(text []byte) (int, error) {
	p.setHeadersOnce()
	return p.ResponseWriter.Write(text)
}

// Flush sends what was written, for handlers that look for an http.Flusher.
func (p *sessionWriter) Flush() {
	p.setHeadersOnce()
	_ = http.NewResponseController(p.ResponseWriter).Flush() // an http.Flusher says no errors
}

// Unwrap lets http.ResponseController reach the connection.
func (p *sessionWriter) Unwrap() http.ResponseWriter { return p.ResponseWriter }

// Transport takes the session of a request's context along to another service, and back: that one wraps its handler in Handler.
type Transport struct {
	Base http.RoundTripper // nil: http.DefaultTransport
}

// RoundTrip sends the request.
func (t Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	base := t.Base
	if base == nil {
		base = http.DefaultTransport
	}
	sess, ok := r.Context().Value(sessionKey{}).(*session)
	if !ok {
		return base.RoundTrip(r)
	}
	sess.compact(r.Context(), maxHeader)
	sent := sess.seen()
	if len(sent) > 0 {
		r = r.Clone(r.Context())
		r.Header.Set(tokenHeader, strings.Join(sent, ","))
	}
	response, err := base.RoundTrip(r)
	if err == nil {
		if seen := splitTokens(response.Header.Get(tokenHeader)); len(seen) > 0 {
			sess.replace(sent, seen...)
		}
	}
	return response, err
}
