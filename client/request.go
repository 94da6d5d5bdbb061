package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"
)

const tokenHeader = "X-Causal-Metadata"

// request describes the HTTP request of a call, independently of the node that it is sent to.
type request struct {
	method string
	path   string // for a read, includes the query
	body   []byte
	key    string // "" if the request has no key or several
	scope  string // a key or prefix that the request needs permission for
	slot   int    // slot of the first key; -1 if there is no key

	// The remaining fields apply to writes only.
	condition   [2]string // name and value of a conditional header; empty if unconditional
	replicas    string    // the query parameter w; "" if unset
	repeatable  bool      // applying the write twice is harmless
	needsQuorum bool      // the write needs a quorum even without an idempotency key
	idMode      idMode
	id          string // the idempotency key, if idMode is callerID
}

func (r *request) writes() bool { return r.method != http.MethodGet }

// nodeResponse is the decoded response of a node.
type nodeResponse struct {
	Value   json.RawMessage
	Exists  bool   `json:"doesExist"`
	Shard   string `json:"shard-id"`
	Token   string `json:"causal-metadata"`
	Expires time.Time
	Next    string
	Torn    bool
	Keys    []listedKey
	Entries []Entry
	Reason  string `json:"error"`
	Code    Code
	Needs   string    // what the cluster lacks for the write: "quorum" or "release"
	Key     listedKey // the key of the change that failed
	Results []struct {
		Existed bool
		Value   json.RawMessage
		Expires time.Time
	}

	status     int
	retryAfter bool // the response has a Retry-After header
}

// outcome is the result of sending a request to one node.
type outcome struct {
	attempt
	node     *node
	seen     []string // the session tokens at the time of sending; the response covers no later ones
	sent     time.Time
	response *nodeResponse // nil if no response arrived
	err      *Error        // nil on success
}

// Error codes that the client handles itself and does not return to callers.
const (
	notFound     Code = "not-found"     // a missing key, which is a normal result
	conflict     Code = "conflict"      // caused only by operations that this package does not perform
	dropMetadata Code = "drop-metadata" // the cluster rejects one of the session's tokens
)

// send sends an HTTP request with the given session tokens and extra headers.
func (s *Store) send(ctx context.Context, method, url string, body []byte, seen []string, headers ...[2]string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header = s.header
	if len(seen)+len(headers) > 0 {
		r.Header = s.header.Clone()
	}
	if len(seen) > 0 {
		r.Header[tokenHeader] = []string{strings.Join(seen, ",")}
	}
	for _, header := range headers {
		r.Header[header[0]] = []string{header[1]}
	}
	return s.http.Do(r)
}

// tryNode makes one attempt of r at node n.
func (s *Store) tryNode(ctx context.Context, n *node, r *request, seen []string, plan attempt) outcome {
	if !r.writes() {
		// Merging with the read itself needs no other shard and no other permission.
		folded, failed := s.fold(ctx, n, r, seen, maxHeader)
		if failed != nil {
			return *failed
		}
		return s.exchange(ctx, n, r, r.path, folded)
	}
	if countFitting(seen, maxHeader) < len(seen) {
		r, seen = r.withTokens(seen), nil
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	if !s.nodes.isKnown(n) { // a write needs the node's clock and release; it then reuses the connection
		if _, err := s.fetchStatus(ctx, n, nodesPath); err != nil {
			return outcome{node: n, err: noResponseError(ctx, n, r.key, err)}
		}
	}
	window, oldRelease := s.nodes.windowOf(n)
	if reason := plan.adapt(r, window, oldRelease); reason != "" {
		return outcome{node: n, response: &nodeResponse{Reason: reason}, err: &Error{Code: Unavailable, Key: r.key, Node: n.base, Reason: reason}}
	}
	if err := ctx.Err(); err != nil {
		return outcome{node: n, err: noResponseError(ctx, n, r.key, err)}
	}
	var query []string
	if plan.singleReplica {
		query = append(query, "w=1")
	} else if r.replicas != "" {
		query = append(query, "w="+r.replicas)
	}
	if until := s.nodes.writeDeadline(n); until != "" {
		query = append(query, "until="+until)
	}
	headers := make([][2]string, 0, 2)
	if r.condition[0] != "" {
		headers = append(headers, r.condition)
	}
	if plan.id != "" {
		headers = append(headers, [2]string{idHeader, plan.id})
	}
	defer time.AfterFunc(healthCheckAfter, func() { s.monitorHealth(ctx, n, abort) }).Stop()
	o := s.exchange(ctx, n, r, strings.TrimSuffix(r.path+"?"+strings.Join(query, "&"), "?"), seen, headers...)
	o.attempt = plan
	return o
}

// exchange sends a request to n and decodes the response.
func (s *Store) exchange(ctx context.Context, n *node, r *request, path string, seen []string, headers ...[2]string) outcome {
	var dialing atomic.Bool // while it is set, no byte of the request has been sent
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { dialing.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { dialing.Store(false) },
	})
	begin := time.Now()
	response, err := s.send(traced, r.method, n.base+path, r.body, seen, headers...)
	var text []byte
	if err == nil {
		text, err = io.ReadAll(response.Body)
		response.Body.Close()
	}
	if err != nil {
		failure := noResponseError(ctx, n, r.key, err)
		if !dialing.Load() && r.writes() {
			failure.Code = Unknown
		}
		return outcome{node: n, sent: begin, err: failure}
	}
	s.nodes.recordContact(n, response.Header)
	a := &nodeResponse{status: response.StatusCode, retryAfter: response.Header.Get("Retry-After") != ""}
	if parseErr := json.Unmarshal(text, a); parseErr != nil && a.status < http.StatusBadRequest {
		return outcome{node: n, sent: begin, err: &Error{Code: Unknown, Key: r.key, Node: n.base, Reason: "the response is not from a Sequitur node: " + parseErr.Error()}}
	}
	s.nodes.recordResponse(r.slot, a.Shard, time.Since(begin))
	code := a.code(r)
	if code == "" || code == notFound && r.key != "" {
		return outcome{node: n, response: a}
	}
	return outcome{node: n, sent: begin, response: a, err: &Error{Code: code, Key: cmp.Or(r.key, string(a.Key)), Node: n.base, Reason: a.reason()}}
}

// noResponseError returns the error for a request that n did not respond to.
func noResponseError(ctx context.Context, n *node, key string, err error) *Error {
	failure := &Error{Code: Unavailable, Key: key, Node: n.base, Cause: err}
	if urlErr := (*url.Error)(nil); errors.As(err, &urlErr) {
		err = urlErr.Err // the Error already names the node and the key
	}
	failure.Reason = "no response from the node: " + err.Error()
	if cause := context.Cause(ctx); cause != nil {
		failure.Reason, failure.Cause = cause.Error(), cause
	}
	return failure
}

func (a *nodeResponse) reason() string {
	if a.Reason == "" {
		return fmt.Sprintf("unexpected HTTP status %d %s", a.status, http.StatusText(a.status))
	}
	return a.Reason
}

// code returns the error code of the response, or "" on success. Proxies and nodes of the first release send no code,
// so it is then derived from the status.
func (a *nodeResponse) code(r *request) Code {
	switch {
	case a.status < http.StatusMultipleChoices:
		return ""
	case a.Code != "":
		return a.Code
	case a.status == http.StatusUnauthorized || a.status == http.StatusForbidden:
		return Denied
	case a.status == http.StatusNotFound && strings.HasPrefix(a.Reason, "Key does not exist"):
		return notFound
	case a.status == http.StatusBadRequest && strings.HasPrefix(a.Reason, "causal-metadata "):
		return dropMetadata
	case a.status == http.StatusTooManyRequests || a.status == http.StatusRequestTimeout:
		return Unavailable
	case a.status < http.StatusInternalServerError:
		return Invalid
	case a.Token != "":
		return TookEffect
	case r.writes() && !a.retryAfter:
		return Unknown
	default:
		return Unavailable
	}
}

// While a write or a stream is waiting for a node, the client checks the node's health periodically. If a check
// fails, the response may never arrive, and the request is aborted.
const (
	healthCheckAfter   = time.Second
	healthCheckTimeout = time.Second
)

type unresponsiveError struct{}

func (unresponsiveError) Error() string { return "the node stopped responding" }

func (s *Store) monitorHealth(ctx context.Context, n *node, abort context.CancelCauseFunc) {
	for ctx.Err() == nil {
		checkCtx, cancel := context.WithTimeout(ctx, healthCheckTimeout)
		response, err := s.send(checkCtx, http.MethodGet, n.base+"/healthz", nil, nil)
		if err == nil {
			response.Body.Close()
			<-checkCtx.Done() // the node is healthy; wait out the interval before the next check
		}
		cancel()
		if err != nil && ctx.Err() == nil {
			abort(unresponsiveError{})
			return
		}
	}
}
