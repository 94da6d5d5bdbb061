package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A node that may not replace the member at its address joins as that member's proxy (§12). A proxy has no data and no
// vote, and forwards all requests. It is a member because its peers accept forwards only from members.

func (pl *placement) isProxy() bool {
	return pl.configuration != nil && pl.configuration.IsProxy(pl.self)
}

// mayVote reports whether a member may become a voter of the configuration log. The return of a volume must not cost a vote.
func (pl *placement) mayVote(id consensus.ID) bool {
	return pl.configuration == nil || !pl.configuration.IsProxy(pl.configuration.MemberOf(view.IncarnationID(id)))
}

// markDisplacedMembersDown marks the members as down at whose addresses another incarnation has begun to run since the
// configuration old. Requests would otherwise be forwarded to them until they time out.
func (fd *failureDetector) markDisplacedMembersDown(old *view.Configuration) {
	for _, i := range fd.others {
		isDisplaced := fd.addressOf(i) == fd.identity.Address
		if fd.configuration.HasProxy(i) && !isDisplaced {
			if old == nil {
				isDisplaced = fd.isProxy()
			} else {
				isDisplaced = old.MemberOf(fd.incarnationOf(i+1)) < 0
			}
		}
		if isDisplaced && fd.detector.MarkDown(i) {
			fd.stopWaitingFor(i)
		}
	}
}

// repeatsAddress reports whether the route to a member includes both a proxy and its member. The one that is running
// would relay the message again and again.
func (pl *placement) repeatsAddress(route *wire.Route, target int) bool {
	c := pl.configuration
	isOnRoute := func(i int) bool {
		return i == pl.self || i == target || slices.Contains(route.Via, pl.incarnationOf(i))
	}
	return slices.ContainsFunc(route.Via, func(relay view.IncarnationID) bool {
		i := c.MemberOf(relay)
		return c.IsProxy(i) && isOnRoute(i-1) || c.HasProxy(i) && isOnRoute(i+1)
	})
}

// volumeOf returns what this member knows about the volume of another.
func (pl *placement) volumeOf(member int) volumeState {
	switch {
	case pl.configuration.HasProxy(member):
		return volumeMissing
	case pl.detector.Up(member) && pl.peers[member].restoreStateKnown: // it has sent this process a heartbeat
		return volumePresent
	default:
		return volumeUnknown
	}
}

// awaitedVolume returns the problem of a proxy that may not replace its member.
func (pl *placement) awaitedVolume() (p Problem, ok bool) {
	if !pl.isProxy() {
		return Problem{}, false
	}
	return volumeSurvey{pl.configuration, pl.volumeOf}.obstacle(pl.incarnationOf(pl.self-1), &pl.config)
}

// resolveProxy requests that this incarnation become the only one at its address, as soon as it may.
func (l *configLog) resolveProxy() {
	if l.configuration.HasProxy(l.self) {
		l.proposeAnywhere(view.Expel{Life: l.incarnationOf(l.self + 1)})
	}
	if _, waits := l.awaitedVolume(); waits || !l.isProxy() {
		return
	}
	enter := &wire.Enter{Address: l.identity.Address, Instead: l.incarnationOf(l.self - 1)}
	for _, i := range l.others {
		if l.detector.Up(i) {
			l.sendToMember(i, l.latestPosition(), enter)
		}
	}
}

// receiveProxyRequest proposes to admit joiner as a proxy. Unlike a replaced voter, its member does not count as
// dead: two halves of the voters could then decide alternately.
func (l *configLog) receiveProxyRequest(joiner view.IncarnationID, request *wire.Proxy) {
	c := l.configuration
	if c.MemberOf(joiner) >= 0 || c.HasEnded(joiner) || request.After == 0 || request.After != c.LatestAt(request.Address) {
		return
	}
	l.proposeEntry(view.Proxy{Address: request.Address, Life: joiner, After: request.After})
}
