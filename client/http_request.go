package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/core/shard"
)

const tokenHeader = "X-Causal-Metadata"

// request describes the HTTP request of a call, independently of the node that it is sent to.
type request struct {
	method     string
	path       string // for a read, includes the query
	body       []byte
	key        string     // "" if the request has no key or several
	scope      string     // a key or prefix that the request needs permission for
	slot       int        // slot of the first key; -1 if there is no key
	recordSlot shard.Slot // the slot of a write's smallest key, which keeps its idempotency record
	homeSlot   shard.Slot // replaces recordSlot on a stream with an end: the slot of its smallest counter, if it has one

	needsQuorum bool // the caller's method needs a quorum with every setting
	longPoll    bool // it waits for a lease, and writes nothing
	revisions   bool // send preferRevisions

	// The remaining fields apply to writes only.
	condition  [2]string // name and value of a conditional header; empty if unconditional
	replicas   string    // the query parameter w; "" if unset
	repeatable bool      // applying the write twice is harmless
	acquires   bool      // it acquires a lease, so releaseAbandoned may retry it after its call
	idSource   idempotencyKeySource
	id         string // the idempotency key, if idSource is callerIdempotencyKey

	// The call reports its outcome in these fields.
	committed    *bool  // if not nil, receives whether a quorum committed the write
	unresolvedID string // after an unknown outcome, the idempotency key with which a retry can resolve it
}

// isWrite reports whether the request may modify data.
func (r *request) isWrite() bool {
	return r.method != http.MethodGet && !r.longPoll && !strings.HasPrefix(r.path, readPath)
}

// nodeResponse is the decoded response of a node.
type nodeResponse struct {
	Value    json.RawMessage
	Exists   bool   `json:"doesExist"`
	Shard    string `json:"shard-id"`
	Token    string `json:"causal-metadata"`
	Expires  time.Time
	Next     string
	Torn     bool
	Keys     []listedKey
	Prefixes []listedKey
	Entries  []listedEntry
	Revision Revision // from the header, or of the change that failed
	Reason   string   `json:"error"`
	Code     Code
	Needs    string    // the missing requirement, such as needsQuorum
	Key      listedKey // the key of the change that failed
	Results  []struct {
		Existed  bool
		Removed  int
		Value    json.RawMessage
		Expires  time.Time
		Revision Revision
		Previous json.RawMessage
	}
	Committed bool   // a quorum committed the write, or confirmed the read
	Ready     bool   // it is the caller's turn to acquire the lease
	Ticket    string // the caller's place in the queue for the lease

	status     int
	late       bool // the write came after its deadline
	retryAfter bool // the response has a Retry-After header
}

// needsQuorum is the requirement of a request that was rejected for lack of a quorum.
const needsQuorum = "quorum"

// attemptOutcome is the result of sending a request to one node.
type attemptOutcome struct {
	writeAttempt
	node     *node
	seen     []string // the session's tokens when the request was sent; the response replaces these
	sent     time.Time
	response *nodeResponse // nil if no response arrived
	err      *Error        // nil on success
}

// skippedNode returns the outcome for a node that cannot serve r.
func skippedNode(n *node, r *request, reason string) attemptOutcome {
	return attemptOutcome{
		node:     n,
		response: &nodeResponse{Reason: reason},
		err:      &Error{Code: Unavailable, Key: r.key, Node: n.baseURL, Reason: reason},
	}
}

// needs returns the missing requirement of a failed attempt, or "" if the response names none.
func (o *attemptOutcome) needs() string {
	if o.response == nil {
		return ""
	}
	return o.response.Needs
}

// isTransient reports whether another node, or a later attempt, might succeed where this one has failed.
func (o *attemptOutcome) isTransient() bool {
	return o.err.Code == Unavailable || o.err.Code == Unknown
}

// isUnresponsive reports whether a failed attempt got no response from the node itself, although a proxy may have
// responded.
func (o *attemptOutcome) isUnresponsive() bool { return o.response == nil || o.response.Reason == "" }

// finalError returns the error of a failed attempt as the caller sees it.
func (o *attemptOutcome) finalError() *Error {
	if o.err.Code == codeNotFound || o.err.Code == codeConflict { // it is not about a missing key, so the request is wrong
		o.err.Code = Invalid
	}
	return o.err
}

// Error codes that the client handles itself and does not return to callers.
const (
	codeNotFound     Code = "not-found"     // a missing key, which is a normal result
	codeConflict     Code = "conflict"      // caused only by operations that this package does not perform
	codeDropMetadata Code = "drop-metadata" // the cluster rejects one of the session's tokens
)

// sendHTTP sends an HTTP request to n, with the given session tokens and extra headers.
func (s *Store) sendHTTP(
	ctx context.Context, n *node, method, path string, body []byte, tokens []string, headers ...[2]string,
) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, n.baseURL+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	maps.Copy(r.Header, s.header)
	if len(tokens) > 0 {
		r.Header[tokenHeader] = []string{strings.Join(tokens, ",")}
	}
	for _, header := range headers {
		r.Header[header[0]] = []string{header[1]}
	}
	return s.sendToMember(n, r)
}

// sendToMember is like send, but a node of another cluster fails like one that is down. It sets clusterHeader unless r
// has it already.
func (s *Store) sendToMember(n *node, r *http.Request) (*http.Response, error) {
	if r.URL.Path != nodesPath && s.identity.isForeign(n.baseURL) {
		return nil, errOtherCluster
	}
	cluster := r.Header.Get(clusterHeader)
	if current := s.identity.current(); cluster == "" && current != "" {
		cluster = current
		r.Header[clusterHeader] = []string{cluster}
	}
	response, err := s.send(r)
	if err != nil {
		return nil, err
	}
	if err := checkResponseCluster(response.Header, cluster); err != nil {
		response.Body.Close()
		return nil, err
	}
	return response, nil
}

// send is like Do of an http.Client that follows no redirects, and returns the same errors. It saves the copy of the
// header that Do makes in case of a redirect.
func (s *Store) send(r *http.Request) (*http.Response, error) {
	response, err := s.transport.RoundTrip(r)
	if record, ok := errors.AsType[tls.RecordHeaderError](err); ok && string(record.RecordHeader[:]) == "HTTP/" {
		err = http.ErrSchemeMismatch
	} else if err == nil && response == nil {
		err = fmt.Errorf("the transport %T returned neither a response nor an error", s.transport)
	}
	if err != nil {
		return nil, &url.Error{Op: r.Method[:1] + strings.ToLower(r.Method[1:]), URL: r.URL.String(), Err: err}
	}
	if response.Body == nil { // http.Client tolerates this too
		response.Body = http.NoBody
	}
	return response, nil
}

// traceDialing returns a context for a request, and a flag that is set while that request waits for a connection. No
// byte of it has been sent then.
func traceDialing(ctx context.Context) (context.Context, *atomic.Bool) {
	dialing := new(atomic.Bool)
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { dialing.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { dialing.Store(false) },
	}), dialing
}

// roundTrip sends a request to n and decodes the response.
func (s *Store) roundTrip(ctx context.Context, n *node, r *request, path string, tokens []string, headers ...[2]string) attemptOutcome {
	traced := ctx
	var dialing *atomic.Bool
	if r.isWrite() {
		traced, dialing = traceDialing(ctx)
	}
	if r.revisions {
		headers = append(headers, preferRevisions)
	}
	begin := time.Now()
	response, err := s.sendHTTP(traced, n, r.method, path, r.body, tokens, headers...)
	var text []byte
	if err == nil {
		text, err = readBody(response)
	}
	if err != nil {
		failure := noResponseError(ctx, n, r.key, err)
		if r.isWrite() && !dialing.Load() && !errors.Is(err, errOtherCluster) {
			failure.Code = Unknown
		}
		return attemptOutcome{node: n, sent: begin, err: failure}
	}
	s.nodes.markResponsive(n, response.Header)
	resp := &nodeResponse{
		status:     response.StatusCode,
		retryAfter: response.Header.Get("Retry-After") != "",
		Revision:   Revision(response.Header.Get(revisionHeader)),
	}
	if parseErr := resp.decode(text); parseErr != nil && resp.status < http.StatusBadRequest {
		reason := "the response is not from a Sequitur node: " + parseErr.Error()
		return attemptOutcome{node: n, sent: begin, err: &Error{Code: Unknown, Key: r.key, Node: n.baseURL, Reason: reason}}
	}
	if !r.longPoll {
		served := resp.status < http.StatusInternalServerError && resp.status != http.StatusTooManyRequests
		s.nodes.recordResponse(r.slot, resp.Shard, served, time.Since(begin))
	}
	if resp.Needs == needsQuorum && !response.Close && s.ownTransport != nil && s.nodes.isIndirect(n) {
		s.ownTransport.CloseIdleConnections() // the node has closed its connection, but a proxy has kept this one open
	}
	if resp.Torn { // only a node of 0.7.0 returns such a page unasked
		return skippedNode(n, r, "the page is torn: a replica lags, or its keys change too fast")
	}
	code := resp.errorCode(r)
	if code == codeDropMetadata {
		if err := s.confirmCluster(ctx, n); err != nil {
			return attemptOutcome{node: n, sent: begin, err: noResponseError(ctx, n, r.key, err)}
		}
	}
	// A 404 without the field doesExist means that the path is unknown, for example because a proxy has changed it.
	if code == "" || code == codeNotFound && r.key != "" && bytes.Contains(text, []byte(`"doesExist"`)) {
		return attemptOutcome{node: n, response: resp}
	}
	resp.late = code == Unknown && s.clock.update(response.Header.Get(timeHeader))
	failure := &Error{
		Code:    code,
		Key:     cmp.Or(r.key, string(resp.Key)),
		Node:    n.baseURL,
		Reason:  resp.errorReason(),
		Expires: resp.Expires,
		Value:   string(resp.Value),
	}
	return attemptOutcome{node: n, sent: begin, response: resp, err: failure}
}

// readBody reads and closes the body of a response.
func readBody(response *http.Response) ([]byte, error) {
	defer response.Body.Close()
	const maxPreallocated = 4 << 10
	if response.ContentLength <= 0 || response.ContentLength > maxPreallocated {
		return io.ReadAll(response.Body)
	}
	text := make([]byte, response.ContentLength)
	n, err := response.Body.Read(text)
	if errors.Is(err, io.EOF) { // a small body arrives in one piece
		return text[:n], nil
	}
	if err != nil {
		return nil, err
	}
	rest, err := io.ReadAll(response.Body)
	return append(text[:n], rest...), err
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

// errorCode returns the error code of the response, or "" on success. Proxies send no code, so for their responses
// it is derived from the HTTP status.
func (a *nodeResponse) errorCode(r *request) Code {
	switch {
	case a.status < http.StatusMultipleChoices:
		return ""
	case a.Code != "":
		return a.Code
	case a.status == http.StatusUnauthorized || a.status == http.StatusForbidden:
		return Denied
	case a.status == http.StatusTooManyRequests || a.status == http.StatusRequestTimeout:
		return Unavailable
	case a.status < http.StatusInternalServerError:
		return Invalid
	case r.isWrite() && !a.retryAfter:
		return Unknown
	default:
		return Unavailable
	}
}
