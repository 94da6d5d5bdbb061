package client

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"slices"
	"time"
)

const (
	// A single address may belong to a load balancer, so it must report this many times that it has no quorum.
	singleAddressRefusals = 3

	// A call that is about to fall back waits briefly for a running discovery if the previous one is older than
	// maxDiscoveryAge, because a node that was down may have returned with a quorum.
	maxDiscoveryAge  = 5 * time.Second
	maxDiscoveryWait = 200 * time.Millisecond
)

// quorumSearch collects the evidence that no reachable node has a quorum, which allows a call to fall back to a plain
// write or a causal read.
type quorumSearch struct {
	refused []*node // reported that they have no quorum, once for each response
	failed  []*node // responded with another error
}

// record notes the outcome of a failed attempt.
func (q *quorumSearch) record(o *attemptOutcome) {
	switch {
	case o.needs() == needsQuorum:
		q.refused = append(q.refused, o.node)
	case o.response != nil:
		q.failed = append(q.failed, o.node)
	}
}

// noQuorumReachable reports whether every responsive replica has shown during this call that it has no quorum.
func (c *callState) noQuorumReachable(ctx context.Context) bool {
	if !c.allReplicasRefused(ctx) {
		return false
	}
	c.store.awaitDiscovery(ctx, func() bool { return !c.allReplicasRefused(ctx) })
	return c.allReplicasRefused(ctx)
}

func (c *callState) allReplicasRefused(ctx context.Context) bool {
	q, slot := &c.search, c.request.slot
	if c.request.severalKeys {
		slot = -1
	}
	if len(q.refused) == 0 || len(c.nodes) == 1 && len(q.refused) < singleAddressRefusals {
		return false
	}
	others := slices.DeleteFunc(c.store.nodes.reachableReplicas(slot), func(n *node) bool { return slices.Contains(q.refused, n) })
	if slices.ContainsFunc(others, func(n *node) bool { return !slices.Contains(q.failed, n) }) {
		return false
	}
	// Another error can come from a node that is starting or was deleted, but also from one that is only busy.
	return !slices.ContainsFunc(others, func(n *node) bool { return c.store.isReadyWithQuorum(ctx, n) })
}

// isReadyWithQuorum reports whether n passes its readiness probe without the warning that it has no quorum.
func (s *Store) isReadyWithQuorum(ctx context.Context, n *node) bool {
	ready, warns := s.checkReadiness(ctx, n)
	return ready && !warns
}

// checkReadiness reports whether n passes its readiness probe, and whether it warns that it has no quorum.
func (s *Store) checkReadiness(ctx context.Context, n *node) (ready, warns bool) {
	ctx, cancel := context.WithTimeout(ctx, healthCheckTimeout)
	defer cancel()
	response, err := s.sendHTTP(ctx, n, http.MethodGet, "/readyz", nil, nil)
	if err != nil {
		return false, false
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return err == nil && response.StatusCode == http.StatusOK, bytes.Contains(body, []byte(`"warning"`))
}

// awaitDiscovery waits until the list of nodes is recent enough to conclude that none of them has a quorum, or until
// found reports that the list has a node which may have one.
func (s *Store) awaitDiscovery(ctx context.Context, found func() bool) {
	s.discoverMembersIfDue()
	var timeout <-chan time.Time
	for {
		progress, previous := s.nodes.runningDiscovery()
		if progress == nil || time.Since(previous) < maxDiscoveryAge || found() {
			return
		}
		if timeout == nil && !previous.IsZero() {
			timeout = time.After(maxDiscoveryWait)
		}
		select {
		case <-progress:
		case <-timeout:
			return
		case <-ctx.Done():
			return
		}
	}
}
