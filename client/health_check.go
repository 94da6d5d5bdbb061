package client

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync/atomic"
	"time"
)

// While a write or a stream is waiting for a node, the client checks the node's health periodically. If a check
// fails, the response may never arrive, and the request is aborted.
const (
	healthCheckAfter   = time.Second
	healthCheckTimeout = time.Second
	quorumCheckAfter   = 2 * time.Second // a node takes that long to notice that it is cut off
)

// errLostQuorum is the cause with which monitorQuorum aborts a request.
var errLostQuorum = errors.New("the node has lost its quorum")

// errSlowNode is the cause with which a write leaves a node that is responsive, but takes too long.
var errSlowNode = errors.New("the node is much slower than usual")

// unresponsiveError is the cause with which a request is aborted when its node stops responding.
type unresponsiveError struct{}

func (unresponsiveError) Error() string { return "the node stopped responding" }

// healthCheck is a check in flight. All requests that wait for a node share one, so that they do not burden a slow node
// with more connections.
type healthCheck struct {
	done   chan struct{}
	failed bool // set before done is closed
}

// monitorHealth checks the health of n periodically until ctx ends, for a request to the given cluster, if that is known.
// It calls abort if a check fails, or if the client has moved to another cluster, whose nodes would pass the checks.
func (s *Store) monitorHealth(ctx context.Context, n *node, cluster string, abort context.CancelCauseFunc) {
	for ctx.Err() == nil {
		next := time.After(healthCheckAfter)
		replaced := cluster != "" && cluster != s.identity.current()
		if (replaced || s.failsHealthCheck(ctx, n)) && ctx.Err() == nil {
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
	return shareCheck(ctx, &n.healthCheck, func(ctx context.Context) bool {
		response, err := s.sendHTTP(ctx, n, http.MethodGet, "/healthz", nil, nil)
		if err == nil {
			response.Body.Close()
		}
		return err != nil
	})
}

// shareCheck returns the result of fails, or of the check that is already in flight.
func shareCheck(ctx context.Context, inFlight *atomic.Pointer[healthCheck], fails func(context.Context) bool) bool {
	check := &healthCheck{done: make(chan struct{})}
	for !inFlight.CompareAndSwap(nil, check) {
		if other := inFlight.Load(); other != nil {
			<-other.done
			return other.failed
		}
	}
	defer close(check.done)
	defer inFlight.Store(nil)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), healthCheckTimeout) // other requests need the result too
	defer cancel()
	check.failed = fails(ctx)
	return check.failed
}

// monitorQuorum calls abort once n has no quorum, but another replica of the slot has one. It returns when ctx ends.
//
// A node that loses its quorum returns a write with a generated idempotency key at once. It cannot know that the sender
// of any other key will retry, so it keeps that write for 10 s.
func (s *Store) monitorQuorum(ctx context.Context, n *node, slot int, abort context.CancelCauseFunc) {
	hasQuorum := func(other *node) bool { return other != n && s.isReadyWithQuorum(ctx, other) }
	for active := true; active; active = sleepContext(ctx, healthCheckAfter) {
		lacksQuorum := shareCheck(ctx, &n.quorumCheck, func(ctx context.Context) bool {
			_, warns := s.checkReadiness(ctx, n)
			return warns
		})
		if lacksQuorum && slices.ContainsFunc(s.nodes.reachableReplicas(slot), hasQuorum) {
			s.nodes.recordNoQuorum(n, slot)
			abort(errLostQuorum)
			return
		}
	}
}
