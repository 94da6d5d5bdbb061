package client

import (
	"context"
	"time"

	"github.com/sequitur-kv/sequitur/client/internal/policy"
)

// A watch that searches for a quorum waits briefly for a running discovery if the previous one is older than
// maxDiscoveryAge, because a node that was down may have returned with a quorum.
const (
	maxDiscoveryAge  = 5 * time.Second
	maxDiscoveryWait = 200 * time.Millisecond
)

// route connects one call or watch to the policy. It supplies the lock and the clock, and does the waiting.
type route struct {
	policy.Route
	store *Store
	slot  int // of the first key; -1 if there is none
}

// lock locks the policy and returns it. It also updates the shard, which any response may have revealed.
func (r *route) lock() *policy.Policy {
	nodes := &r.store.nodes
	nodes.mu.Lock()
	r.Shard = nodes.ownerOf(r.slot)
	return &nodes.policy
}

func (r *route) unlock() { r.store.nodes.mu.Unlock() }

// startRound starts a round, and any discovery and probes that are due.
func (r *route) startRound(goal policy.Goal) {
	r.store.discoverMembersIfDue()
	r.Goal = goal
	r.NewRound()
	due := r.lock().DueProbes(time.Now())
	r.unlock()
	r.store.startProbes(due)
}

// peek returns the node for the next attempt, or nil at the end of the round.
func (r *route) peek() *node {
	p := r.lock()
	defer r.unlock()
	return nodeOf(p.Next(time.Now(), &r.Route))
}

// next is like peek, and counts the node as tried.
func (r *route) next() *node {
	n := r.peek()
	if n != nil {
		r.Try(&n.Endpoint)
	}
	return n
}

// recordFailure records the failure of an attempt that began at the given time.
func (r *route) recordFailure(n *node, failure policy.Failure, began time.Time) {
	now := time.Now()
	p := r.lock()
	p.Failed(now, &r.Route, &n.Endpoint, failure, now.Sub(began))
	due := p.DueProbes(now)
	suspect := failure == policy.NoQuorum || failure == policy.Unanswered && now.Sub(began) >= policy.ProbeTime/2
	reconnect := suspect && n.Indirect && now.Sub(n.reconnectedAt) >= policy.ProbeTime
	if reconnect {
		n.reconnectedAt = now
	}
	r.unlock()
	if reconnect { // other connections may lead to the same node
		r.store.closeIdleConnections()
	}
	r.store.startProbes(due)
}

// takeRetry takes one retry from the client's budget, and reports whether there was one.
func (r *route) takeRetry() bool {
	p := r.lock()
	defer r.unlock()
	return p.TakeRetry(time.Now())
}

// await waits until ctx ends or done, which runs with the lock held, reports true.
func (r *route) await(ctx context.Context, done func(p *policy.Policy, now time.Time) bool) {
	for ctx.Err() == nil {
		finished := done(r.lock(), time.Now())
		changed := r.store.nodes.changed
		r.unlock()
		if finished {
			return
		}
		awaitChange(ctx, changed)
	}
}

// mayFindNodes reports whether a watch that has waited for the given time should wait longer for a discovery. The caller
// must hold s.mu.
func (s *nodeSet) mayFindNodes(waited time.Duration) bool {
	outdated := time.Since(s.lastDiscovery) >= maxDiscoveryAge
	return s.discovering && (s.lastDiscovery.IsZero() || outdated && waited < maxDiscoveryWait)
}
