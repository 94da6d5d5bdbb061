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

// retryingClient sends the requests of kvnode export and kvnode import to one server, and retries temporary failures.
// The server is a node, or a proxy in front of nodes.
type retryingClient struct {
	baseURL         string // URL without a trailing slash
	client          *http.Client
	hasResponded    atomic.Bool  // the server has responded before, so a failure may be temporary
	unknownOutcomes atomic.Int64 // number of failed requests that may have taken effect
}

// Timeouts for the requests of kvnode export and kvnode import.
const (
	bulkRequestTimeout = 2 * time.Minute  // for one request, whose response may wait for other nodes and be large
	bulkRetryTimeout   = 30 * time.Second // for all retries of a request, once the server has responded
	bulkRetryDelay     = 250 * time.Millisecond
)

// newRetryingClient returns a client for the server at addressOrURL, which is host:port or a URL.
func (s settingSource) newRetryingClient(addressOrURL string, connections int) (*retryingClient, error) {
	nc, err := s.newNodeClient()
	if err != nil {
		return nil, err
	}
	c := &retryingClient{client: nc.newHTTPClient(&http.Transport{MaxIdleConnsPerHost: connections})}
	c.client.Timeout = bulkRequestTimeout
	c.baseURL, err = nc.parseNodeURL(addressOrURL)
	return c, err
}

// parseNodeURL returns the base URL for host:port or a URL.
func (nc *nodeClient) parseNodeURL(addressOrURL string) (string, error) {
	if !strings.Contains(addressOrURL, "://") {
		return nc.baseURL(addressOrURL), checkAddress(addressOrURL, addressOrURL)
	}
	u, err := url.Parse(addressOrURL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil {
		return "", usagef("%q is not a node URL; http://host:port is expected", addressOrURL)
	}
	if u.Scheme == "http" && nc.tlsConfig != nil { // the secret would be sent in the clear
		return "", usagef("%s does not use TLS, but a TLS certificate or CA is configured; use https://%s", addressOrURL, u.Host)
	}
	return u.Scheme + "://" + u.Host, nil
}

func (c *retryingClient) close() { c.client.CloseIdleConnections() }

// invalidRequestError means that the request is invalid, so a retry cannot help.
type invalidRequestError struct{ error }

// accessDeniedError means that the client's credentials were rejected, so every other request would fail too.
type accessDeniedError struct{ error }

// isPermanentError reports whether err would recur if the request were retried.
func isPermanentError(err error) bool {
	return errors.As(err, new(invalidRequestError)) || errors.As(err, new(accessDeniedError))
}

// isTemporaryStatus reports whether a retry may succeed after a node or a proxy has returned this HTTP status.
func isTemporaryStatus(status int) bool {
	return status >= http.StatusInternalServerError || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests
}

// send sends a request, and returns the body and causal token of the response if it is a 2xx response or reports that
// the key does not exist. It retries temporary failures for up to bulkRetryTimeout, so the request must be safe to
// apply twice.
func (c *retryingClient) send(ctx context.Context, method, path, body, token string) (text []byte, newToken string, err error) {
	for deadline := time.Now().Add(bulkRetryTimeout); ; {
		text, newToken, err = c.sendOnce(ctx, method, path, body, token)
		if err == nil || ctx.Err() != nil || isPermanentError(err) || !c.hasResponded.Load() || time.Now().After(deadline) {
			return text, newToken, err
		}
		select {
		case <-ctx.Done():
		case <-time.After(bulkRetryDelay):
		}
	}
}

func (c *retryingClient) sendOnce(ctx context.Context, method, path, body, token string) (text []byte, newToken string, err error) {
	response, text, err := sendRequest(ctx, c.client, method, c.baseURL+path, body, token, math.MaxInt64)
	if response != nil {
		c.hasResponded.Store(true)
	}
	if err != nil {
		return nil, "", fmt.Errorf("%s %w", c.baseURL, err)
	}
	if response.StatusCode/100 == 2 {
		return text, response.Header.Get(tokenHeader), nil
	}
	var refusal struct {
		Error     string
		DoesExist *bool // present only in responses about a key
	}
	if json.Unmarshal(text, &refusal) != nil || refusal.Error == "" {
		refusal.Error = fmt.Sprintf("%s returned HTTP status %d without an error message; check that it is a node", c.baseURL, response.StatusCode)
		refusal.DoesExist = nil
	}
	if refusal.DoesExist != nil {
		return text, response.Header.Get(tokenHeader), nil
	}
	// A proxy that returns 502 or 504 may have forwarded the request.
	if strings.HasPrefix(refusal.Error, "Outcome unknown") || response.StatusCode == http.StatusBadGateway || response.StatusCode == http.StatusGatewayTimeout {
		c.unknownOutcomes.Add(1)
	}
	if reason, denied := explainAccessDenial(response.StatusCode, refusal.Error); denied {
		return nil, "", accessDeniedError{errors.New(reason)}
	}
	err = errors.New(refusal.Error)
	if !isTemporaryStatus(response.StatusCode) {
		err = invalidRequestError{err}
	}
	return nil, "", err
}
