package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"
)

const tokenHeader = "X-Causal-Metadata"

// request is what a call asks for, of whichever node.
type request struct {
	method string
	path   string // of a read: with its query
	body   []byte
	key    string // "" for none, or several
	scope  string // a key or prefix that the request needs permission for
	slot   int    // of the first key, -1 for none

	// Of a write.
	condition   [2]string // a header that makes it depend on the value of the key, and what it says; "" for none
	replicas    string    // the parameter w; "" for none
	repeatable  bool      // it does no harm to be done twice
	needsQuorum bool      // even without an id
	idMode      idMode
	id          string // if naming is callerID
}

func (r *request) writes() bool { return r.method != http.MethodGet }

// nodeResponse is what a node said.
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
	Needs   string    // what the store lacks for a write
	Key     listedKey // of the change that has failed
	Results []struct {
		Existed bool
		Value   json.RawMessage
		Expires time.Time
	}

	status     int
	retryAfter bool // it says when to ask again
}

// outcome is how it went with one node.
type outcome struct {
	attempt
	node     *node
	seen     []string // what this request was sent with: its answer covers no more
	sent     time.Time
	response *nodeResponse // nil: none came
	err      *Error        // nil: the request was answered
}

// Codes that callers do not get to see.
const (
	notFound     Code = "not-found"     // an answer like others
	conflict     Code = "conflict"      // with something that no call of this package does
	dropMetadata Code = "drop-metadata" // the store cannot read what the session has seen
)

// send sends a request to a node.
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

// tryNode asks one node.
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
	if !s.nodes.isKnown(n) { // its clock and its release have to be known, and the connection serves the write, too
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

// exchange sends a request, and reads its answer.
func (s *Store) exchange(ctx context.Context, n *node, r *request, path string, seen []string, headers ...[2]string) outcome {
	var dialing atomic.Bool // and nothing of the request is on its way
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
		return outcome{node: n, sent: begin, err: &Error{Code: Unknown, Key: r.key, Node: n.base, Reason: "the answer is none of a store: " + parseErr.Error()}}
	}
	s.nodes.recordResponse(r.slot, a.Shard, time.Since(begin))
	code := a.code(r)
	if code == "" || code == notFound && r.key != "" {
		return outcome{node: n, response: a}
	}
	return outcome{node: n, sent: begin, response: a, err: &Error{Code: code, Key: cmp.Or(r.key, string(a.Key)), Node: n.base, Reason: a.reason()}}
}

// noResponseError says why the answer of a node has not come.
func noResponseError(ctx context.Context, n *node, key string, err error) *Error {
	failure := &Error{Code: Unavailable, Key: key, Node: n.base, Cause: err}
	if urlErr := (*url.Error)(nil); errors.As(err, &urlErr) {
		err = urlErr.Err // the node and the key are named already
	}
	failure.Reason = "it does not answer: " + err.Error()
	if cause := context.Cause(ctx); cause != nil {
		failure.Reason, failure.Cause = cause.Error(), cause
	}
	return failure
}

func (a *nodeResponse) reason() string {
	if a.Reason == "" {
		return "it answers with status " + http.StatusText(a.status)
	}
	return a.Reason
}

// code is that of a failure, "" for a success. Nodes of the first release and what stands before a node say none.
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

// A node that holds a write or a stream up is asked now and then whether it lives. If not, its answer may never come.
const (
	healthCheckAfter   = time.Second
	healthCheckTimeout = time.Second
)

type unresponsiveError struct{}

func (unresponsiveError) Error() string { return "it has stopped answering" }

func (s *Store) monitorHealth(ctx context.Context, n *node, abort context.CancelCauseFunc) {
	for ctx.Err() == nil {
		checkCtx, cancel := context.WithTimeout(ctx, healthCheckTimeout)
		response, err := s.send(checkCtx, http.MethodGet, n.base+"/healthz", nil, nil)
		if err == nil {
			response.Body.Close()
			<-checkCtx.Done() // it lives: the next question comes when this one's time is over
		}
		cancel()
		if err != nil && ctx.Err() == nil {
			abort(unresponsiveError{})
			return
		}
	}
}
