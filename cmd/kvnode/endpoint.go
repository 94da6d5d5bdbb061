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

// endpoint is where a store is reached that keys are exported from or imported to: a node, or what passes requests on to
// nodes.
type endpoint struct {
	base    string // URL without a slash at its end
	client  *http.Client
	reached atomic.Bool  // it has answered once: if it does not any more, that may pass
	unknown atomic.Int64 // answers that a write may have been made, or may be yet
}

// Times with an endpoint.
const (
	endpointTimeout      = 2 * time.Minute  // for one answer, which may wait for others and be large
	endpointRetryTimeout = 30 * time.Second // with one that has answered before, asking again and again
	endpointRetryDelay   = 250 * time.Millisecond
)

// endpoint takes host:port, or a URL of it.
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
		return nil, usagef("%q is no URL of a node; http://host:port is expected", text)
	}
	if u.Scheme == "http" && v.trust != nil { // whoever listens would read the secret
		return nil, usagef("%s is without TLS, and an authority for TLS is given; write https://%s", text, u.Host)
	}
	e.base = u.Scheme + "://" + u.Host
	return e, nil
}

func (e *endpoint) close() { e.client.CloseIdleConnections() }

// rejectedError is an answer that says what is wrong with a request: asking again does not help.
type rejectedError struct{ error }

// deniedError is an answer that says what is wrong with who asks: no other request helps either.
type deniedError struct{ error }

// isPermanent tells whether asking again does not help.
func isPermanent(err error) bool {
	return errors.As(err, new(rejectedError)) || errors.As(err, new(deniedError))
}

// send sends a request until its answer is 2xx, or says that there is no such key, and returns it. Any other answer that
// repeating cannot help, or has not within endpointRetryTimeout, is an error. What is asked here may be done twice.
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
		DoesExist *bool // said of keys alone
	}
	if json.Unmarshal(text, &refusal) != nil || refusal.Error == "" {
		return nil, "", rejectedError{fmt.Errorf("%s answers with HTTP status %d and no reason, so it is no node", e.base, response.StatusCode)}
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
