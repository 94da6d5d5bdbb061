package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
)

// attemptLog collects the HTTP requests for keys that one call sends.
type attemptLog struct {
	mu        sync.Mutex
	all       []remote.Attempt
	lastWrite response
	waited    atomic.Bool // a node has held a request in the queue of a lease
}

// response has those fields of a node's response that the client does not always return.
type response struct {
	effect
	Error, Code         string
	Replaced, DoesExist bool
	Results             []effect
}

// effect is the part of a response that describes one key.
type effect struct {
	Key     string
	Existed bool
	Removed int
	Value   json.RawMessage
	Expires time.Time

	Previous json.RawMessage
	Revision client.Revision
}

type attemptLogKey struct{}

func withAttemptLog(ctx context.Context, log *attemptLog) context.Context {
	return context.WithValue(ctx, attemptLogKey{}, log)
}

func (l *attemptLog) attempts() []remote.Attempt {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.all)
}

func (l *attemptLog) last() response {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lastWrite
}

// hasSeveralPages reports whether a listing has requested more than one page.
func (l *attemptLog) hasSeveralPages() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.all, func(a remote.Attempt) bool { return a.Target != l.all[0].Target })
}

// loggingTransport records requests in the attemptLog of their context.
type loggingTransport struct{ *http.Transport }

// newLoggingTransport returns a transport with the settings of the client's built-in one.
func newLoggingTransport(trusted *tls.Config) loggingTransport {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	return loggingTransport{&http.Transport{Protocols: protocols, TLSClientConfig: trusted, MaxIdleConnsPerHost: 256, IdleConnTimeout: time.Minute}}
}

// minWait is longer than a request takes if the lease is free.
const minWait = 100 * time.Millisecond

// isWait reports whether a request waits in the queue of a lease.
func isWait(r *http.Request) bool {
	if r.Method != http.MethodPost || r.GetBody == nil {
		return false
	}
	body, err := r.GetBody()
	must(err)
	var fields struct{ Wait *string }
	return json.NewDecoder(body).Decode(&fields) == nil && fields.Wait != nil
}

func idempotencyKeyOf(r *http.Request) string {
	return strings.Join(r.Header["idempotency-key"], "") //nolint:staticcheck // the client spells it in lower case
}

// withoutUntil returns a copy of u without the query parameter until.
func withoutUntil(u *url.URL) *url.URL {
	query := u.Query()
	query.Del("until")
	stripped := *u
	stripped.RawQuery = query.Encode()
	return &stripped
}

func (t loggingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	log, _ := r.Context().Value(attemptLogKey{}).(*attemptLog)
	if log == nil || !strings.HasPrefix(r.URL.Path, "/key-value-store") || r.Header.Get("Accept") == "text/event-stream" {
		return t.Transport.RoundTrip(r)
	}
	if isWait(r) { // it has no effect on any key
		defer time.AfterFunc(minWait, func() { log.waited.Store(true) }).Stop()
		return t.Transport.RoundTrip(r)
	}
	target := withoutUntil(r.URL) // it differs in each attempt, and explains little
	log.mu.Lock()
	i := len(log.all)
	log.all = append(log.all, remote.Attempt{
		Sent: time.Now(), Node: r.URL.Hostname(), Method: r.Method, Target: target.RequestURI(), Error: "no response",
		ID: idempotencyKeyOf(r),
	})
	log.mu.Unlock()

	trace := &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		if conn, ok := got.Conn.(*balancedConn); ok {
			log.mu.Lock()
			defer log.mu.Unlock()
			log.all[i].Node += " to " + conn.node
		}
	}}
	received, err := t.Transport.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
	var body []byte
	if err == nil {
		body, err = io.ReadAll(received.Body)
		received.Body.Close()
		received.Body = io.NopCloser(bytes.NewReader(body))
	}

	log.mu.Lock()
	defer log.mu.Unlock()
	a := &log.all[i]
	if err != nil {
		a.Error = err.Error()
		return nil, err
	}
	var decoded response
	_ = json.Unmarshal(body, &decoded) // the client handles an invalid response
	decoded.Revision = cmp.Or(decoded.Revision, client.Revision(received.Header.Get("Sequitur-Revision")))
	a.Status, a.Code, a.Error = received.StatusCode, decoded.Code, decoded.Error
	a.Replayed = received.Header.Get("Idempotent-Replayed") != ""
	if r.Method == log.all[0].Method { // others renew a lease, or merge tokens
		log.lastWrite = decoded
	}
	return received, nil
}
