//go:build !js && !wasip1

package stack

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// nameCaches models servers that restart at a new IP address, while the processes of the others have cached the previous
// one. Such a server can open connections to them, but they cannot open one to it.
type nameCaches struct {
	draw         netsim.Stream
	lifetime     netsim.Time
	blocksOffers bool // a proxy also keeps the server from offering its own connections for their messages
	entries      []staleEntry
}

// staleEntry is a period in which one server has cached the previous address of another.
type staleEntry struct {
	at, of   netsim.NodeID
	from, to netsim.Time
}

func newNameCaches(seed netsim.Seed) *nameCaches {
	c := &nameCaches{draw: seed.Stream("name caches"), lifetime: 30 * second}
	if c.draw.Below(2) == 0 {
		c.blocksOffers = true
		c.lifetime = c.draw.Between(8*second, 16*second) // each restart now takes that long
	}
	return c
}

// flush empties the cache of a server that starts a new process.
func (c *nameCaches) flush(server netsim.NodeID, now netsim.Time) {
	for i, e := range c.entries {
		if e.at == server {
			c.entries[i].to = min(e.to, now)
		}
	}
}

// move records that a server has started at a new address. In half of the moves, the server that restarts next
// learns the address at once, and can relay messages until it stops.
func (c *nameCaches) move(server netsim.NodeID, servers int, now netsim.Time) {
	next := (server + 1) % netsim.NodeID(servers)
	nextLearns := c.draw.Below(2) == 0
	for other := range netsim.NodeID(servers) {
		if other != server && (other != next || !nextLearns) {
			c.entries = append(c.entries, staleEntry{at: other, of: server, from: now, to: now + c.lifetime})
		}
	}
}

func (c *nameCaches) isStale(at, of netsim.NodeID, now netsim.Time) bool {
	return slices.ContainsFunc(c.entries, func(e staleEntry) bool {
		return e.at == at && e.of == of && e.from <= now && now < e.to
	})
}

// isLostToCache reports whether a segment is lost because of a stale entry.
func (r *run) isLostToCache(from, to netsim.NodeID, segment *program.Segment) bool {
	now := r.world.Now()
	if segment.Kind == program.Dial {
		return r.names.isStale(from, to, now)
	}
	return r.names.isStale(to, from, now) && now < r.offersBlockedUntil() && strings.Contains(segment.Data, "Sequitur-Query: reverse")
}

// offersBlockedUntil returns when offers begin to pass. Like every other fault, their loss ends before the run settles.
// The stale entries outlast it.
func (r *run) offersBlockedUntil() netsim.Time {
	switch {
	case !r.names.blocksOffers:
		return 0
	case !r.operator.isDone():
		return r.End
	}
	return r.operator.endedAt
}

// rollout restarts each server at a new IP address, and continues as soon as it is ready.
func (o *operator) rollout(first int) {
	o.awaitAllReady()
	for i := range o.run.nodes {
		node := (first + i) % o.run.nodes
		o.restart(node, "at a new IP address", func(s *settings) { s.moves++ })
		view := o.send(node, message{Path: viewPath}, 2*pollInterval)
		if view.Status == http.StatusOK && strings.Contains(view.Body, fmt.Sprintf(`"view":%q`, o.run.address(node))) {
			o.readyAlone = append(o.readyAlone, o.restarts[len(o.restarts)-1])
		}
	}
}

// hiddenOneWayLinks returns, as faults, the links that could carry no message to a restarted node, if another fault hid
// their sender while that node became ready. It cannot distinguish such a member from one that is down, for which it must not
// wait. Every other stale entry is the store's to overcome, by reversing the link or by holding up the rollout.
func (r *run) hiddenOneWayLinks() (cuts []netsim.FaultReport) {
	for _, restart := range r.operator.restarts {
		for _, e := range r.names.entries {
			end := min(e.to, r.offersBlockedUntil())
			wasReadyMeanwhile := int(e.of) == restart.node && restart.to < end
			sparesLink := func(broken netsim.NodeSet) bool { return !broken.Has(e.at) && !broken.Has(e.of) }
			if wasReadyMeanwhile && !r.faultsDuring(max(e.from, restart.to-recoveryTime), restart.to).Tolerable(sparesLink) {
				cut := netsim.Fault{Kind: netsim.Block, Nodes: netsim.Nodes(e.at), Peers: netsim.Nodes(e.of), At: e.from, For: end - e.from}
				cuts = append(cuts, netsim.FaultReport{Fault: cut, Effect: cut, Began: e.from, Ended: end, Touched: 1})
			}
		}
	}
	return cuts
}

// wasLostAtDeafNode reports whether a call has got an unknown outcome from a server that no other could send to, not
// even through an offered connection.
func (r *run) wasLostAtDeafNode(c *call) bool {
	i := slices.IndexFunc(c.reply.Attempts, func(a remote.Attempt) bool { return a.Code == string(client.Unknown) })
	if i < 0 {
		return false
	}
	lost := c.reply.Attempts[i]
	node, sent := netsim.NodeID(slices.Index(r.cast.Names, lost.Node)), sinceStart(lost.Sent)
	for other := range netsim.NodeID(r.nodes) {
		if other != node && !r.names.isStale(other, node, sent) {
			return false
		}
	}
	return sent < r.offersBlockedUntil()
}

// describeEarlyReadiness describes a node that was ready without hearing a member although it could reach them, or returns
// "" if there was none.
func (r *run) describeEarlyReadiness() string {
	for _, restart := range r.operator.readyAlone {
		if r.faultsDuring(restart.from, restart.to).None() {
			return fmt.Sprintf("at %v, the restarted node %s was ready, although it heard no other member",
				restart.to, r.cast.Names[restart.node])
		}
	}
	return ""
}
