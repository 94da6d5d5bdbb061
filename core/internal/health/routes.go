package health

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// path is the best way to a member, over links that work in both directions.
type path struct {
	quality wire.LinkQuality // of its worst link; silent if there is no path
	cost    int
	route   *wire.Route // nil if it is the direct link
}

// direct returns the quality of the worse direction of the direct link to p.
func (p *peer) direct() wire.LinkQuality { return max(p.in.quality, p.out) }

// canRelay reports whether this node knows the links of p, and p will keep running.
func (p *peer) canRelay() bool { return p.Neighbor && p.inContact && !p.stopping && p.Life != 0 }

// costOf returns the cost of a link that is not silent. Any path of good links is cheaper than one lossy link.
func (m *Monitor) costOf(quality wire.LinkQuality) int {
	if quality == wire.LinkGood {
		return 1
	}
	return len(m.peers)
}

// findRoutes runs Dijkstra's algorithm. It takes the links of a relay from the relay's report, so a member that is out of
// contact gets a route as soon as any relay reaches it.
func (m *Monitor) findRoutes() {
	relays, allGood := m.relays[:0], true
	for i := range m.peers {
		p := &m.peers[i]
		p.path = path{quality: p.direct(), cost: m.costOf(p.direct())}
		allGood = allGood && p.direct() == wire.LinkGood
	}
	for i := 1; i < len(m.peers) && !allGood; i++ { // each node starts elsewhere, which spreads the load of relaying
		if member := (m.self + i) % len(m.peers); m.peers[member].canRelay() {
			relays = append(relays, member)
		}
	}
	for m.relays = relays; ; {
		nearest := -1
		for at, relay := range relays {
			if p := &m.peers[relay].path; p.quality != wire.LinkSilent && (nearest < 0 || p.cost < m.peers[relays[nearest]].path.cost) {
				nearest = at
			}
		}
		if nearest < 0 {
			break
		}
		m.extendPaths(relays[nearest])
		relays = slices.Delete(relays, nearest, nearest+1)
	}
	for i := range m.peers {
		if p := &m.peers[i]; p.wayBack != nil && m.qualityOfWayBack(p) < p.path.quality {
			p.path = path{quality: m.qualityOfWayBack(p), route: p.wayBack}
		}
	}
}

// qualityOfWayBack rates the way back to p by its first and last link. Those between the relays are unknown.
func (m *Monitor) qualityOfWayBack(p *peer) wire.LinkQuality {
	via := p.wayBack.Via
	quality := m.peers[m.find(via[0])].direct()
	if p.report != nil {
		for _, l := range p.report.Links {
			if l.Peer == via[len(via)-1] {
				quality = max(quality, l.In, l.Out)
			}
		}
	}
	return quality
}

// learnWayBack remembers the reverse of a route from p if it has a relay that is not a neighbor. In a large cluster, p
// may reach this node although none of this node's neighbors reaches p.
func (m *Monitor) learnWayBack(now time.Duration, p *peer, route *wire.Route) {
	hasStranger := false
	for _, id := range route.Via {
		relay := m.find(id)
		if relay < 0 || relay == m.self {
			return
		}
		hasStranger = hasStranger || !m.peers[relay].Neighbor
	}
	if !hasStranger {
		return
	}
	via := slices.Clone(route.Via)
	if slices.Reverse(via); p.wayBack == nil || !slices.Equal(via, p.wayBack.Via) {
		p.wayBack, m.stale = &wire.Route{Via: via}, true
	}
	p.wayBackUntil = now + m.config.SuspectAfter
}

// extendPaths improves the paths to all members that are better reached through relay.
func (m *Monitor) extendPaths(relay int) {
	from := &m.peers[relay]
	var route *wire.Route
	for i := range m.peers {
		to, quality := &m.peers[i], wire.LinkGood
		if to.path.quality == wire.LinkGood && to.path.route == nil { // no path is better than a good direct link
			continue
		}
		if len(from.links) > 0 {
			quality = from.links[i]
		}
		if len(to.links) > 0 {
			quality = max(quality, to.links[relay])
		}
		cost := from.path.cost + m.costOf(quality)
		if quality == wire.LinkSilent || to.path.quality != wire.LinkSilent && to.path.cost <= cost {
			continue
		}
		if route == nil {
			route = from.routeThrough()
		}
		to.path = path{quality: max(from.path.quality, quality), cost: cost, route: route}
	}
}

// routeThrough returns the route that follows the path to p, and continues with p as a relay.
func (p *peer) routeThrough() *wire.Route {
	var via []view.IncarnationID
	if p.path.route != nil {
		via = p.path.route.Via
	}
	if p.through == nil || !slices.Equal(p.through.Via[:len(p.through.Via)-1], via) {
		p.through = &wire.Route{Via: append(slices.Clip(via), p.Life)}
	}
	return p.through
}
