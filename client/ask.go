package client

import (
	"bytes"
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
	path   string // with its query
	body   []byte
	key    string // "" for none
	slot   int    // of the key, -1 for none
	ttl    string // of a value, in seconds; "" for none
	repeat bool   // it does no harm to be done twice
	// condition is a header that makes a write depend on the value of the key, and what it says; "" for none.
	condition [2]string
}

func (r *request) writes() bool { return r.method != http.MethodGet }

// answer is what a node said.
type answer struct {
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

	status int
	again  bool // it says when to ask again
}

// outcome is how it went with one node.
type outcome struct {
	node   *node
	seen   []string // what this request was sent with: its answer covers no more
	sent   time.Time
	answer *answer // nil: none came
	err    *Error  // nil: the request was answered
}

// Codes that callers do not get to see.
const (
	notFound     Code = "not-found"     // an answer like others
	conflict     Code = "conflict"      // with something that no call of this package does
	dropMetadata Code = "drop-metadata" // the store cannot read what the session has seen
)

// send sends a request to a node.
func (s *Store) send(ctx context.Context, method, url string, body []byte, seen []string, condition [2]string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header = s.header
	if len(seen) > 0 || condition[0] != "" {
		r.Header = s.header.Clone()
	}
	if len(seen) > 0 {
		r.Header[tokenHeader] = []string{strings.Join(seen, ",")}
	}
	if condition[0] != "" {
		r.Header[condition[0]] = []string{condition[1]}
	}
	return s.http.Do(r)
}

// try asks one node.
func (s *Store) try(ctx context.Context, n *node, r *request, seen []string) outcome {
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	path := r.path
	if r.writes() {
		if !s.nodes.isMet(n) { // its clock has to be known, and the connection serves the write, too
			if _, err := s.status(ctx, n, "/sequitur/nodes"); err != nil {
				return outcome{node: n, err: noAnswer(ctx, n, r.key, err)}
			}
		}
		if until := s.nodes.until(n); until != "" && strings.Contains(path, "?") {
			path += "&until=" + until
		} else if until != "" {
			path += "?until=" + until
		}
		defer time.AfterFunc(attendAfter, func() { s.attend(ctx, n, giveUp) }).Stop()
	}
	var dials atomic.Bool // and nothing of the request is on its way
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { dials.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { dials.Store(false) },
	})
	begin := time.Now()
	response, err := s.send(traced, r.method, n.base+path, r.body, seen, r.condition)
	var text []byte
	if err == nil {
		text, err = io.ReadAll(response.Body)
		response.Body.Close()
	}
	if err != nil {
		failure := noAnswer(ctx, n, r.key, err)
		if !dials.Load() && r.writes() {
			failure.Code = Unknown
		}
		return outcome{node: n, sent: begin, err: failure}
	}
	s.nodes.heard(n, response.Header)
	a := &answer{status: response.StatusCode, again: response.Header.Get("Retry-After") != ""}
	if broken := json.Unmarshal(text, a); broken != nil && a.status < http.StatusBadRequest {
		return outcome{node: n, sent: begin, err: &Error{Code: Unknown, Key: r.key, Node: n.base, Reason: "the answer is none of a store: " + broken.Error()}}
	}
	s.nodes.answered(r.slot, a.Shard, time.Since(begin))
	code := a.code(r)
	if code == "" || code == notFound && r.key != "" {
		return outcome{node: n, answer: a}
	}
	return outcome{node: n, sent: begin, answer: a, err: &Error{Code: code, Key: r.key, Node: n.base, Reason: a.reason()}}
}

// noAnswer says why the answer of a node has not come.
func noAnswer(ctx context.Context, n *node, key string, err error) *Error {
	failure := &Error{Code: Unavailable, Key: key, Node: n.base, Cause: err}
	if whole := (*url.Error)(nil); errors.As(err, &whole) {
		err = whole.Err // the node and the key are named already
	}
	failure.Reason = "it does not answer: " + err.Error()
	if cause := context.Cause(ctx); cause != nil {
		failure.Reason, failure.Cause = cause.Error(), cause
	}
	return failure
}

func (a *answer) reason() string {
	if a.Reason == "" {
		return "it answers with status " + http.StatusText(a.status)
	}
	return a.Reason
}

// code is that of a failure, "" for a success. Nodes of the first release and what stands before a node say none.
func (a *answer) code(r *request) Code {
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
	case r.writes() && !a.again:
		return Unknown
	default:
		return Unavailable
	}
}

// A node that holds a write or a stream up is asked now and then whether it lives. If not, its answer may never come.
const (
	attendAfter = time.Second
	attendTime  = time.Second
)

type silentError struct{}

func (silentError) Error() string { return "it has stopped answering" }

func (s *Store) attend(ctx context.Context, n *node, giveUp context.CancelCauseFunc) {
	for ctx.Err() == nil {
		asked, cancel := context.WithTimeout(ctx, attendTime)
		response, err := s.send(asked, http.MethodGet, n.base+"/healthz", nil, nil, [2]string{})
		if err == nil {
			response.Body.Close()
			<-asked.Done() // it lives: the next question comes when this one's time is over
		}
		cancel()
		if err != nil && ctx.Err() == nil {
			giveUp(silentError{})
			return
		}
	}
}
