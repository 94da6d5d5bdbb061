package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"
)

// endpoint is the HTTP server that export and import talk to: a node, or a proxy in front of nodes.
type endpoint struct {
	base    string // URL without a trailing slash
	client  *http.Client
	reached atomic.Bool  // it has responded before, so a failure may be temporary
	unknown atomic.Int64 // number of "Outcome unknown" responses
}

// Timeouts for an endpoint.
const (
	endpointTimeout      = 2 * time.Minute  // for one request, whose response may wait for other nodes and be large
	endpointRetryTimeout = 30 * time.Second // for all retries of a request, once the endpoint has responded
	endpointRetryDelay   = 250 * time.Millisecond
)

// endpoint returns the endpoint for text, which is host:port or a URL.
func (s settingSource) endpoint(text string, connections int) (*endpoint, error) {
	v, err := s.nodeClient()
	if err != nil {
		return nil, err
	}
	e := &endpoint{base: v.base(text), client: v.httpClient(&http.Transport{MaxIdleConnsPerHost: connections})}
	e.client.Timeout = endpointTimeout
	if !strings.Contains(text, "://") {
		return e, checkAddress(text, text)
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil {
		return nil, usagef("%q is not a node URL; http://host:port is expected", text)
	}
	if u.Scheme == "http" && v.trust != nil { // the secret would be sent in the clear
		return nil, usagef("%s does not use TLS, but a TLS certificate or CA is configured; use https://%s", text, u.Host)
	}
	e.base = u.Scheme + "://" + u.Host
	return e, nil
}

func (e *endpoint) close() { e.client.CloseIdleConnections() }

// rejectedError means that the request is invalid, so a retry cannot help.
type rejectedError struct{ error }

// deniedError means that the client's credentials were rejected, so every other request would fail too.
type deniedError struct{ error }

// isPermanent reports whether a retry cannot help.
func isPermanent(err error) bool {
	return errors.As(err, new(rejectedError)) || errors.As(err, new(deniedError))
}

// send sends a request and returns the body and token of a 2xx response or of a "key does not exist" response. It
// retries temporary failures for up to endpointRetryTimeout, so the request must be safe to apply twice.
func (e *endpoint) send(ctx context.Context, method, path, body, token string) (text []byte, newToken string, err error) {
	for deadline := time.Now().Add(endpointRetryTimeout); ; {
		text, newToken, err = e.sendOnce(ctx, method, path, body, token)
		if err == nil || ctx.Err() != nil || isPermanent(err) || !e.reached.Load() || time.Now().After(deadline) {
			return text, newToken, err
		}
		select {
		case <-ctx.Done():
		case <-time.After(endpointRetryDelay):
		}
	}
}

func (e *endpoint) sendOnce(ctx context.Context, method, path, body, token string) (text []byte, newToken string, err error) {
	response, text, err := exchange(ctx, e.client, method, e.base+path, body, token, math.MaxInt64)
	if response != nil {
		e.reached.Store(true)
	}
	if err != nil {
		return nil, "", fmt.Errorf("%s %w", e.base, err)
	}
	if response.StatusCode/100 == 2 {
		return text, response.Header.Get(tokenHeader), nil
	}
	var refusal struct {
		Error     string
		DoesExist *bool // present only in responses about a key
	}
	if json.Unmarshal(text, &refusal) != nil || refusal.Error == "" {
		return nil, "", rejectedError{fmt.Errorf("%s returned HTTP status %d without an error message; check that it is a node", e.base, response.StatusCode)}
	}
	if refusal.DoesExist != nil {
		return text, response.Header.Get(tokenHeader), nil
	}
	if strings.HasPrefix(refusal.Error, "Outcome unknown") {
		e.unknown.Add(1)
	}
	if reason, denied := explainDenial(response.StatusCode, refusal.Error); denied {
		return nil, "", deniedError{errors.New(reason)}
	}
	err = errors.New(refusal.Error)
	if response.StatusCode < http.StatusInternalServerError {
		err = rejectedError{err}
	}
	return nil, "", err
}
