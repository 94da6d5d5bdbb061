package client

import (
	"context"
	"net/http"
	"slices"
	"time"
)

// In a shard that spans regions, the default setting uses the nearest node, whether or not it has a quorum. A call
// takes a detour only to a node that is known to have one, and that has the writes of its session. A region that is cut
// off together with its clients therefore waits for no other region, and a session whose writes only an isolated node
// has stays there.

const (
	detourCheckInterval = time.Second            // between checks, while there are calls
	detourWait          = 500 * time.Millisecond // how long a refused command waits for the first check
	detourReadTimeout   = time.Second            // for the read that shows whether a node can serve a session
)

// detour is the alternative to a node that has reported that it has no quorum. nodeSet.mu guards its fields.
type detour struct {
	to        *node         // a replica of the same shard that has a quorum; nil if none is known
	checkedAt time.Time     // when the last check ended; zero while one is running
	since     time.Time     // when the first check began
	known     chan struct{} // closed when the first check ends
}

// mayTakeDetour reports whether the call stays with the nearest node only to avoid the latency of other regions.
func (c *callState) mayTakeDetour() bool {
	r := c.request
	return c.consistency == Default && r.key != "" && (c.quorum == quorumIgnored || c.quorum == quorumPreferred && r.isWrite()) &&
		!r.plainByOption && c.staysInRegion()
}

// takeDetour makes the call prefer the alternative to the node from, if that can serve it, and reports whether it did.
func (c *callState) takeDetour(ctx context.Context, from *node) bool {
	to := c.store.detourFrom(from)
	if to == nil || c.detour != nil || !c.mayTakeDetour() || c.session.isStranded() {
		return false
	}
	timeout := detourReadTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2) // the rest is for the nearest node
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if o := c.store.readAtNode(limited, to, newSingleKeyRequest(http.MethodGet, c.request.key), c.roundTokens); o.err != nil || o.response.noQuorum {
		c.session.markStranded()
		return false
	}
	c.detour = to
	c.preferDetour()
	return true
}

// preferDetour moves the node of the call's detour to the front of a new round.
func (c *callState) preferDetour() {
	if c.detour != nil {
		c.nodes, c.tried = slices.Insert(slices.DeleteFunc(c.nodes, func(n *node) bool { return n == c.detour }), 0, c.detour), 0
	}
}

// takeDetourAfterRefusal is like takeDetour for a node that has just rejected a command because it has no quorum.
func (c *callState) takeDetourAfterRefusal(ctx context.Context, from *node) bool {
	if !c.mayTakeDetour() {
		return false
	}
	known, since := c.store.seekDetour(from)
	select {
	case <-known:
	case <-time.After(time.Until(since.Add(detourWait))):
	case <-ctx.Done():
	}
	return c.takeDetour(ctx, from)
}

// seekDetour starts to look for an alternative to a node without a quorum, unless that has begun. It returns a channel
// that is closed once the result is known, and when the search began.
func (s *Store) seekDetour(from *node) (known <-chan struct{}, since time.Time) {
	s.nodes.mu.Lock()
	defer s.nodes.mu.Unlock()
	if from.detour == nil {
		d := &detour{since: time.Now(), known: make(chan struct{})}
		from.detour = d
		go func() {
			s.findDetour(from, d)
			close(d.known)
		}()
	}
	return from.detour.known, from.detour.since
}

// detourFrom returns the alternative to a node, or nil. If that is out of date, it checks both in the background.
func (s *Store) detourFrom(from *node) *node {
	s.nodes.mu.Lock()
	defer s.nodes.mu.Unlock()
	d := from.detour
	if d == nil {
		return nil
	}
	if !d.checkedAt.IsZero() && time.Since(d.checkedAt) >= detourCheckInterval {
		d.checkedAt = time.Time{}
		go s.recheckDetour(from, d)
	}
	return d.to
}

// recheckDetour ends the detour d once the node from has a quorum again, and otherwise updates it.
func (s *Store) recheckDetour(from *node, d *detour) {
	if _, warns := s.checkReadiness(s.ctx, from); warns {
		s.findDetour(from, d)
		return
	}
	s.nodes.mu.Lock()
	defer s.nodes.mu.Unlock()
	from.detour = nil
}

// findDetour points d to the first replica of the shard of from that reports a quorum, which is likely the nearest.
func (s *Store) findDetour(from *node, d *detour) {
	s.nodes.mu.Lock()
	others := slices.DeleteFunc(slices.Clone(s.nodes.all), func(n *node) bool { return n == from || n.unreachable || n.shard != from.shard })
	s.nodes.mu.Unlock()
	results := make(chan *node, len(others))
	for _, n := range others {
		go func() {
			if s.isReadyWithQuorum(s.ctx, n) {
				results <- n
			} else {
				results <- nil
			}
		}()
	}
	var to *node
	for i := 0; i < len(others) && to == nil; i++ {
		to = <-results
	}
	s.nodes.mu.Lock()
	defer s.nodes.mu.Unlock()
	d.to, d.checkedAt = to, time.Now()
}
