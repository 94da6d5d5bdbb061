package client

import (
	"context"
	"net/http"
	"time"
)

// While a write or a stream is waiting for a node, the client checks the node's health periodically. If a check
// fails, the response may never arrive, and the request is aborted.
const (
	healthCheckAfter   = time.Second
	healthCheckTimeout = time.Second
)

// unresponsiveError is the cause with which a request is aborted when its node stops responding.
type unresponsiveError struct{}

func (unresponsiveError) Error() string { return "the node stopped responding" }

// healthCheck is a check in flight. All requests that wait for a node share one, so that they do not burden a slow node
// with more connections.
type healthCheck struct {
	done   chan struct{}
	failed bool // set before done is closed
}

// monitorHealth checks the health of n periodically until ctx ends. If a check fails, it calls abort.
func (s *Store) monitorHealth(ctx context.Context, n *node, abort context.CancelCauseFunc) {
	for ctx.Err() == nil {
		next := time.After(healthCheckAfter)
		if s.failsHealthCheck(ctx, n) && ctx.Err() == nil {
			abort(unresponsiveError{})
			return
		}
		select {
		case <-next:
		case <-ctx.Done():
		}
	}
}

// failsHealthCheck runs a health check of n, or waits for the one in flight, and reports whether it has failed.
func (s *Store) failsHealthCheck(ctx context.Context, n *node) bool {
	check := &healthCheck{done: make(chan struct{})}
	for !n.healthCheck.CompareAndSwap(nil, check) {
		if other := n.healthCheck.Load(); other != nil {
			<-other.done
			return other.failed
		}
	}
	defer close(check.done)
	defer n.healthCheck.Store(nil)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), healthCheckTimeout) // other requests need the result too
	defer cancel()
	response, err := s.sendHTTP(ctx, http.MethodGet, n.baseURL+"/healthz", nil, nil)
	if err == nil {
		response.Body.Close()
	}
	check.failed = err != nil
	return check.failed
}
