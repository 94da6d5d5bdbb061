//go:build !js && !wasip1

package stack

import (
	"fmt"
	"maps"
	"net/http"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// nameCaches models servers that restart at a new IP address, while the processes of the others have cached the previous
// one. Such a server can open connections to them, but they cannot open one to it.
type nameCaches struct {
	draw         netsim.Stream
	lifetime     netsim.Time
	blocksOffers bool // a proxy also keeps the server from offering its own connections for their messages
	staleUntil   map[cachedName]netsim.Time
}

// cachedName is the entry for a server in the cache of another.
type cachedName struct{ at, of netsim.NodeID }

func newNameCaches(seed netsim.Seed) *nameCaches {
	c := &nameCaches{draw: seed.Stream("name caches"), lifetime: 30 * second, staleUntil: map[cachedName]netsim.Time{}}
	if c.draw.Below(2) == 0 {
		c.blocksOffers = true
		c.lifetime = c.draw.Between(8*second, 16*second) // each restart now takes that long
	}
	return c
}

// flush empties the cache of a server that starts a new process.
func (c *nameCaches) flush(server netsim.NodeID) {
	maps.DeleteFunc(c.staleUntil, func(name cachedName, _ netsim.Time) bool { return name.at == server })
}

// move records that a server has started at a new address. In half of the moves, the server that restarts next
// learns the address at once, and can relay messages until it stops.
func (c *nameCaches) move(server netsim.NodeID, servers int, now netsim.Time) {
	for other := range netsim.NodeID(servers) {
		c.staleUntil[cachedName{at: other, of: server}] = now + c.lifetime
	}
	if c.draw.Below(2) == 0 {
		delete(c.staleUntil, cachedName{at: (server + 1) % netsim.NodeID(servers), of: server})
	}
}

// drops reports whether a segment is lost.
func (c *nameCaches) drops(from, to netsim.NodeID, segment *program.Segment, now netsim.Time) bool {
	if segment.Kind == program.Dial {
		return now < c.staleUntil[cachedName{at: from, of: to}]
	}
	return c.blocksOffers && now < c.staleUntil[cachedName{at: to, of: from}] && strings.Contains(segment.Data, "Sequitur-Query: reverse")
}

// rollout restarts each server at a new IP address, and continues as soon as it is ready.
func (o *operator) rollout(first int) {
	for _, node := range o.members() {
		o.awaitReady(node)
	}
	for i := range o.run.nodes {
		node := (first + i) % o.run.nodes
		o.restart(node, "at a new IP address", func(s *settings) { s.moves++ })
		view := o.send(node, message{Path: viewPath}, 2*pollInterval)
		if view.Status == http.StatusOK && strings.Contains(view.Body, fmt.Sprintf(`"view":%q`, o.run.address(node))) {
			o.readyAlone = append(o.readyAlone, o.restarts[len(o.restarts)-1])
		}
	}
}

// describeEarlyReadiness describes a node that was ready without hearing a member although it could reach them, or returns
// "" if there was none.
func (r *run) describeEarlyReadiness() string {
	for _, restart := range r.operator.readyAlone {
		if r.faultsDuring(restart.from, restart.to).None() {
			return fmt.Sprintf("at %v, the restarted node %s was ready, although it heard no other member", restart.to, r.cast.Names[restart.node])
		}
	}
	return ""
}
