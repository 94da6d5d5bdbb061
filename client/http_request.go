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

	longPoll bool // it waits for a lease, and writes nothing

	// The remaining fields apply to writes only.
	condition     [2]string // name and value of a conditional header; empty if unconditional
	replicas      string    // the query parameter w; "" if unset
	requireQuorum bool      // send quorum=true
	repeatable    bool      // applying the write twice is harmless
	needsQuorum   bool      // the write needs a quorum even without an idempotency key
	idSource      idempotencyKeySource
	id            string // the idempotency key, if idSource is callerIdempotencyKey
}

// isWrite reports whether the request may modify data.
func (r *request) isWrite() bool { return r.method != http.MethodGet && !r.longPoll }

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
		Removed int
		Value   json.RawMessage
		Expires time.Time
	}
	Committed bool   // a quorum committed the write
	Ready     bool   // it is the caller's turn to acquire the lease
	Ticket    string // the caller's place in the queue for the lease

	status     int
	retryAfter bool // the response has a Retry-After header
}

// attemptOutcome is the result of sending a request to one node.
type attemptOutcome struct {
	writeAttempt
	node     *node
	seen     []string // the session's tokens when the request was sent; the response replaces these
	sent     time.Time
	response *nodeResponse // nil if no response arrived
	err      *Error        // nil on success
}

// Error codes that the client handles itself and does not return to callers.
const (
	codeNotFound     Code = "not-found"     // a missing key, which is a normal result
	codeConflict     Code = "conflict"      // caused only by operations that this package does not perform
	codeDropMetadata Code = "drop-metadata" // the cluster rejects one of the session's tokens
)

// sendHTTP sends an HTTP request with the given session tokens and extra headers.
func (s *Store) sendHTTP(ctx context.Context, method, url string, body []byte, tokens []string, headers ...[2]string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header = s.header
	if len(tokens)+len(headers) > 0 {
		r.Header = s.header.Clone()
	}
	if len(tokens) > 0 {
		r.Header[tokenHeader] = []string{strings.Join(tokens, ",")}
	}
	for _, header := range headers {
		r.Header[header[0]] = []string{header[1]}
	}
	return s.http.Do(r)
}

// attemptAtNode sends the request r to the node n once, and returns the outcome.
func (s *Store) attemptAtNode(ctx context.Context, n *node, r *request, tokens []string, attempt writeAttempt) attemptOutcome {
	if !r.isWrite() {
		// If the causal tokens are too long for a header, have the node merge them by repeating this read with batches
		// of them. Reusing the read involves no other shard and needs no additional permission.
		merged, failed := s.mergeTokensAtNode(ctx, n, r, tokens, maxHeaderTokenBytes)
		if failed != nil {
			return *failed
		}
		return s.roundTrip(ctx, n, r, r.path, merged)
	}
	if countTokensWithinByteLimit(tokens, maxHeaderTokenBytes) < len(tokens) {
		r, tokens = r.withTokensInBody(tokens), nil
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	if !s.nodes.isProbedAndResponsive(n) { // learn the node's clock and release first; the write reuses the connection
		if _, err := s.fetchStatus(ctx, n, nodesPath); err != nil {
			return attemptOutcome{node: n, err: noResponseError(ctx, n, r.key, err)}
		}
	}
	window, oldRelease := s.nodes.idempotencyWindowOf(n)
	if reason := attempt.adaptToNode(r, window, oldRelease); reason != "" {
		return attemptOutcome{node: n, response: &nodeResponse{Reason: reason}, err: &Error{Code: Unavailable, Key: r.key, Node: n.baseURL, Reason: reason}}
	}
	if err := ctx.Err(); err != nil {
		return attemptOutcome{node: n, err: noResponseError(ctx, n, r.key, err)}
	}
	var query []string
	if r.replicas != "" {
		query = append(query, "w="+r.replicas)
	} else if attempt.singleReplica {
		query = append(query, "w=1")
	}
	// With w=local, a generated idempotency key does not imply a quorum.
	if r.requireQuorum || r.replicas == localReplicas && attempt.id != "" && !attempt.singleReplica {
		query = append(query, "quorum=true")
	}
	attempt.upload = s.uploads.allowance(ctx, len(r.body))
	if until := s.nodes.writeDeadline(n, attempt.upload); until != "" {
		query = append(query, "until="+until)
	}
	headers := make([][2]string, 0, 2)
	if r.condition[0] != "" {
		headers = append(headers, r.condition)
	}
	if attempt.id != "" {
		headers = append(headers, [2]string{idempotencyKeyHeader, attempt.id})
	}
	defer time.AfterFunc(healthCheckAfter+attempt.upload, func() { s.monitorHealth(ctx, n, abort) }).Stop() // a check would queue behind the body
	begin := time.Now()
	o := s.roundTrip(ctx, n, r, strings.TrimSuffix(r.path+"?"+strings.Join(query, "&"), "?"), tokens, headers...)
	s.uploads.record(len(r.body), time.Since(begin), o.err == nil)
	o.writeAttempt = attempt
	return o
}

// roundTrip sends a request to n and decodes the response.
func (s *Store) roundTrip(ctx context.Context, n *node, r *request, path string, tokens []string, headers ...[2]string) attemptOutcome {
	var dialing atomic.Bool // while it is set, no byte of the request has been sent
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { dialing.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { dialing.Store(false) },
	})
	begin := time.Now()
	response, err := s.sendHTTP(traced, r.method, n.baseURL+path, r.body, tokens, headers...)
	var text []byte
	if err == nil {
		text, err = io.ReadAll(response.Body)
		response.Body.Close()
	}
	if err != nil {
		failure := noResponseError(ctx, n, r.key, err)
		if !dialing.Load() && r.isWrite() {
			failure.Code = Unknown
		}
		return attemptOutcome{node: n, sent: begin, err: failure}
	}
	s.nodes.markResponsive(n, response.Header)
	resp := &nodeResponse{status: response.StatusCode, retryAfter: response.Header.Get("Retry-After") != ""}
	if parseErr := json.Unmarshal(text, resp); parseErr != nil && resp.status < http.StatusBadRequest {
		return attemptOutcome{node: n, sent: begin, err: &Error{Code: Unknown, Key: r.key, Node: n.baseURL, Reason: "the response is not from a Sequitur node: " + parseErr.Error()}}
	}
	if !r.longPoll {
		s.nodes.recordSlotOwnerAndLatency(r.slot, resp.Shard, time.Since(begin))
	}
	code := resp.errorCode(r)
	// A 404 without the field doesExist means that the path is unknown, for example because a proxy has changed it.
	if code == "" || code == codeNotFound && r.key != "" && bytes.Contains(text, []byte(`"doesExist"`)) {
		return attemptOutcome{node: n, response: resp}
	}
	failure := &Error{Code: code, Key: cmp.Or(r.key, string(resp.Key)), Node: n.baseURL, Reason: resp.errorReason(), Expires: resp.Expires, Value: string(resp.Value)}
	return attemptOutcome{node: n, sent: begin, response: resp, err: failure}
}

// noResponseError returns the error for a request that n did not respond to.
func noResponseError(ctx context.Context, n *node, key string, err error) *Error {
	failure := &Error{Code: Unavailable, Key: key, Node: n.baseURL, Cause: err}
	if urlErr := (*url.Error)(nil); errors.As(err, &urlErr) {
		err = urlErr.Err // the Error already names the node and the key
	}
	failure.Reason = "no response from the node: " + err.Error()
	if cause := context.Cause(ctx); cause != nil {
		failure.Reason, failure.Cause = cause.Error(), cause
		if errors.As(cause, new(Code)) { // the error of another call, whose code must not match this one
			failure.Cause = ctx.Err()
		}
	}
	return failure
}

// errorReason returns the error message of the response, or a description of its status if it has none.
func (a *nodeResponse) errorReason() string {
	if a.Reason == "" {
		return fmt.Sprintf("unexpected HTTP status %d %s", a.status, http.StatusText(a.status))
	}
	return a.Reason
}

// errorCode returns the error code of the response, or "" on success. Proxies and nodes of Sequitur's first release
// send no code; for their responses it is derived from the HTTP status.
func (a *nodeResponse) errorCode(r *request) Code {
	switch {
	case a.status < http.StatusMultipleChoices:
		return ""
	case a.Code != "":
		return a.Code
	case a.status == http.StatusUnauthorized || a.status == http.StatusForbidden:
		return Denied
	case a.status == http.StatusNotFound && strings.HasPrefix(a.Reason, "Key does not exist"):
		return codeNotFound
	case a.status == http.StatusBadRequest && strings.HasPrefix(a.Reason, "causal-metadata "):
		return codeDropMetadata
	case a.status == http.StatusTooManyRequests || a.status == http.StatusRequestTimeout:
		return Unavailable
	case a.status < http.StatusInternalServerError:
		return Invalid
	case a.Token != "":
		return TookEffect
	case r.isWrite() && !a.retryAfter:
		return Unknown
	default:
		return Unavailable
	}
}
