package client

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/client/internal/policy"
)

const readyPath = "/readyz"

// reviewInterval is how often a waiting call consults the policy while nothing changes.
const reviewInterval = 100 * time.Millisecond

// The causes with which a request is abandoned.
var (
	errSlowNode     = errors.New("the node is much slower than usual")
	errUnresponsive = errors.New("the node stopped responding")
)

// supervise calls abort if the policy abandons the request w before ctx ends. A request that completes in time costs
// only the returned timer, which the caller must stop.
func (s *Store) supervise(ctx context.Context, w policy.Wait, abort context.CancelCauseFunc) *time.Timer {
	cluster := s.identity.current()
	return time.AfterFunc(time.Until(w.Since)+policy.ProbeTime, func() {
		if cause := s.review(ctx, w, cluster); cause != nil {
			abort(cause)
		}
	})
}

// review returns the cause with which to abandon a request to the given cluster, or nil once ctx has ended.
func (s *Store) review(ctx context.Context, w policy.Wait, cluster string) error {
	for ctx.Err() == nil {
		if cluster != "" && cluster != s.identity.current() { // the nodes of the new cluster would pass the probes
			return errUnresponsive
		}
		s.nodes.mu.Lock()
		failure, due := s.nodes.policy.Review(time.Now(), &w)
		changed := s.nodes.changed
		s.nodes.mu.Unlock()
		if failure == policy.Unreachable {
			return errUnresponsive
		}
		if failure == policy.Unanswered {
			return errSlowNode
		}
		s.startProbes(due)
		awaitChange(ctx, changed)
	}
	return nil
}

// awaitChange waits until changed is closed or ctx ends, but at most for reviewInterval.
func awaitChange(ctx context.Context, changed <-chan struct{}) {
	select {
	case <-changed:
	case <-time.After(reviewInterval):
	case <-ctx.Done():
	}
}

// startProbes probes endpoints in the background, so that the results outlive the call that wanted them.
func (s *Store) startProbes(endpoints []*policy.Endpoint) {
	for _, e := range endpoints {
		ctx := s.ctx
		if ctx.Err() != nil { // calls in flight outlive Close
			ctx = context.WithoutCancel(ctx)
		}
		s.goBackground(func() {
			result := s.probe(ctx, nodeOf(e))
			s.nodes.mu.Lock()
			defer s.nodes.mu.Unlock()
			e.Probed(time.Now(), result)
			s.nodes.notify()
		})
	}
}

// probe requests the readiness of n. It returns no result if parent ends.
func (s *Store) probe(parent context.Context, n *node) policy.ProbeResult {
	ctx, cancel := context.WithTimeout(parent, policy.ProbeTime)
	defer cancel()
	response, body, err := s.fetchProbe(ctx, n, readyPath)
	if err == nil && !isReadiness(response) { // a proxy may pass only /healthz
		response, body, err = s.fetchProbe(ctx, n, "/healthz")
	}
	switch {
	case parent.Err() != nil:
		return 0
	case errors.Is(err, errOtherCluster):
		return policy.Foreign
	case err != nil, isGatewayError(response):
		return policy.Missed
	case bytes.Contains(body, []byte(`"warning"`)):
		return policy.Isolated
	case response.StatusCode != http.StatusOK:
		return policy.Unready
	}
	return policy.Ready
}

// fetchProbe requests a path from n, and reads and closes the body of the response.
func (s *Store) fetchProbe(ctx context.Context, n *node, path string) (*http.Response, []byte, error) {
	response, err := s.sendHTTP(ctx, n, http.MethodGet, path, nil, nil)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return response, body, err
}

// isReadiness reports whether a response to readyPath looks like that of a node, and not of a proxy.
func isReadiness(response *http.Response) bool {
	isJSON := strings.HasPrefix(response.Header.Get("Content-Type"), "application/json")
	return isJSON && (response.StatusCode == http.StatusOK || response.StatusCode == http.StatusServiceUnavailable)
}

// isGatewayError reports whether response is from a proxy that got no response from the node.
func isGatewayError(response *http.Response) bool {
	return response.StatusCode == http.StatusBadGateway || response.StatusCode == http.StatusGatewayTimeout
}
