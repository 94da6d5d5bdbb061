package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// In a large cluster, a node exchanges heartbeats only with its neighbors: the replicas of its slots, and the two members
// next to it in address order. It presumes that every other member is up, and pings such a distant member only while it
// has a reason to doubt that (§4).

// isSparse reports whether the cluster is too large for heartbeats between all members.
func (pl *placement) isSparse() bool {
	return len(pl.others) >= pl.config.Limits.FullMesh
}

// isDistant reports whether this node and another member send each other no regular heartbeats.
func (pl *placement) isDistant(member int) bool {
	if !pl.isSparse() {
		return false
	}
	n := len(pl.others)
	next, _ := slices.BinarySearch(pl.others, pl.self)
	return member != pl.others[next%n] && member != pl.others[(next+n-1)%n] &&
		!slices.ContainsFunc(pl.sources, func(s siblingReplica) bool { return s.member == member })
}

// needsWatching reports whether a distant member responds, but should be avoided or has a bad link to this node. The
// two then exchange heartbeats like neighbors.
func (pl *placement) needsWatching(member int) bool {
	if !pl.monitor.IsInContact(member) {
		return false
	}
	in, out := pl.monitor.Link(member)
	report := pl.monitor.Report(member)
	return out != wire.LinkGood || in != wire.LinkGood || report != nil && report.Outranked
}

// hasTurn reports whether others[at] is the one member that is contacted without a reason in the given interval.
func (pl *placement) hasTurn(at, turn int) bool { return at == (pl.self+turn)%len(pl.others) }

// isInRound selects at most Limits.FullMesh of any count consecutive positions. A caller that advances all positions by
// one in each heartbeat interval reaches each of them regularly.
func (e *nodeEnv) isInRound(position, count int) bool {
	most := e.config.Limits.FullMesh
	return position%((count+most-1)/most) == 0
}
