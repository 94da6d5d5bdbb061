package client

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/sequitur-kv/sequitur/client/internal/policy"
)

// In a shard that spans regions, the default setting uses the nearest node, whether or not it has a quorum. A call
// takes a detour only to a node that is known to have one, and that has the writes of its session. A region that is cut
// off together with its clients therefore waits for no other region, and a session whose writes only an isolated node
// has stays there.

// detourReadTimeout limits the read that shows whether a node can serve a session.
const detourReadTimeout = time.Second

// mayTakeDetour reports whether the call stays with the nearest node only to avoid the latency of other regions.
func (c *callState) mayTakeDetour() bool {
	r := c.request
	needsNoQuorum := c.quorum == quorumIgnored || c.quorum == quorumPreferred && r.isWrite()
	return c.consistency == Default && r.key != "" && needsNoQuorum && !r.plainByOption && c.staysInRegion()
}

// takeDetour makes the call prefer another replica if the nearest has no quorum and the other can serve it, and reports
// whether it did. refusedBy is the node that has just refused the call, or nil before the first attempt.
func (c *callState) takeDetour(ctx context.Context, refusedBy *node) bool {
	if c.route.First != nil || !c.mayTakeDetour() || c.session.isStranded() {
		return false
	}
	from := cmp.Or(refusedBy, c.route.peek())
	var to *node
	c.route.await(ctx, func(p *policy.Policy, now time.Time) bool {
		e, pending := p.Detour(now, &c.route.Route, &from.Endpoint)
		to = nodeOf(e)
		return !pending || refusedBy == nil
	})
	if to == nil {
		return false
	}
	timeout := detourReadTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2) // the rest is for the nearest node
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	read := newSingleKeyRequest(http.MethodGet, c.request.key)
	if o := c.store.readAtNode(limited, to, read, c.roundTokens); o.err != nil || o.response.noQuorum {
		c.session.markStranded()
		return false
	}
	c.route.First = &to.Endpoint
	c.route.NewRound(time.Now())
	return true
}
