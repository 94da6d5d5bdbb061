package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A node that may not replace the member at its address joins as that member's stand-in (§12). It forwards requests, and
// has no vote. While all owners of its shard have stand-ins, these serve plain requests, like replicas that have missed
// every earlier write.

func (pl *placement) isStandIn() bool {
	return pl.configuration != nil && pl.configuration.IsStandIn(pl.self)
}

// interimSlots returns the slots that this node serves as a stand-in. They never count as completely copied.
func (pl *placement) interimSlots() shard.Set {
	if pl.serving == nil || pl.serving.Stage != view.Interim {
		return shard.Set{}
	}
	return pl.serving.Slots
}

// mayVote reports whether a member may become a voter of the configuration log. The return of a volume must not cost a vote.
func (pl *placement) mayVote(id consensus.ID) bool {
	return pl.configuration == nil || !pl.configuration.IsStandIn(pl.configuration.MemberOf(view.IncarnationID(id)))
}

// markDisplacedMembersDown marks the members as down at whose addresses another incarnation has begun to run since the
// configuration old. Requests would otherwise be forwarded to them until they time out.
func (fd *failureDetector) markDisplacedMembersDown(old *view.Configuration) {
	for _, i := range fd.others {
		isDisplaced := fd.addressOf(i) == fd.identity.Address
		if fd.configuration.HasStandIn(i) && !isDisplaced {
			if old == nil {
				isDisplaced = fd.isStandIn()
			} else {
				isDisplaced = old.MemberOf(fd.incarnationOf(i+1)) < 0
			}
		}
		if isDisplaced && fd.detector.MarkDown(i) {
			fd.stopWaitingFor(i)
		}
	}
}

// repeatsAddress reports whether the route to a member includes both a stand-in and its member. The one that is running
// would relay the message again and again.
func (pl *placement) repeatsAddress(route *wire.Route, target int) bool {
	c := pl.configuration
	isOnRoute := func(i int) bool {
		return i == pl.self || i == target || slices.Contains(route.Via, pl.incarnationOf(i))
	}
	return slices.ContainsFunc(route.Via, func(relay view.IncarnationID) bool {
		i := c.MemberOf(relay)
		return c.IsStandIn(i) && isOnRoute(i-1) || c.HasStandIn(i) && isOnRoute(i+1)
	})
}

// volumeOf returns what this member knows about the volume of another.
func (pl *placement) volumeOf(member int) volumeState {
	switch {
	case pl.configuration.HasStandIn(member):
		return volumeMissing
	case pl.detector.Up(member) && pl.peers[member].restoreStateKnown: // it has sent this process a heartbeat
		return volumePresent
	default:
		return volumeUnknown
	}
}

// awaitedVolume returns the problem of a stand-in that may not replace its member.
func (pl *placement) awaitedVolume() (p Problem, ok bool) {
	if !pl.isStandIn() {
		return Problem{}, false
	}
	return volumeSurvey{pl.configuration, pl.volumeOf}.obstacle(pl.incarnationOf(pl.self-1), &pl.config)
}

// resolveStandIn requests that this incarnation become the only one at its address, as soon as it may.
func (l *configLog) resolveStandIn() {
	if l.configuration.HasStandIn(l.self) {
		l.proposeAnywhere(view.Expel{Life: l.incarnationOf(l.self + 1)})
	}
	if _, waits := l.awaitedVolume(); waits || !l.isStandIn() {
		return
	}
	enter := &wire.Enter{Address: l.identity.Address, Instead: l.incarnationOf(l.self - 1)}
	for _, i := range l.others {
		if l.detector.Up(i) {
			l.sendToMember(i, l.latestPosition(), enter)
		}
	}
}

// receiveStandInRequest proposes to admit joiner as a stand-in. Unlike a replaced voter, its member does not count as
// dead: two halves of the voters could then decide in turns.
func (l *configLog) receiveStandInRequest(joiner view.IncarnationID, request *wire.StandIn) {
	c := l.configuration
	if c.MemberOf(joiner) >= 0 || c.HasEnded(joiner) || request.After == 0 || request.After != c.LatestAt(request.Address) {
		return
	}
	l.proposeEntry(view.StandIn{Address: request.Address, Life: joiner, After: request.After})
}

// serversOf returns the members to which c may be forwarded: the owners of its shard or, if none is available, their
// stand-ins.
func (pl *placement) serversOf(c *call) []int {
	s := pl.configuration.Shard(c.shard)
	if len(s.StandIns) == 0 || slices.ContainsFunc(s.Serving, pl.isPeerAvailable) || slices.Contains(s.Serving, pl.self) {
		return s.Serving
	}
	return s.StandIns
}

// routeCommandAtStandIn passes a command on if an owner has returned, and otherwise rejects it.
func (fw *callForwarder) routeCommandAtStandIn(c *call) {
	if !c.isForwardedByMember() && slices.ContainsFunc(fw.servedShard.Serving, fw.isPeerAvailable) {
		fw.forwardToOwner(c)
		return
	}
	fw.responder.respond(c, c.rejection(wire.StatusNoMajority, "The volumes of shard "+c.shard.String()+" are missing"))
}

// hasHybridTime reports whether this stand-in has received the hybrid time of a member, which bounds that member's
// promises (§18). Its writes could otherwise fall below the watermark, since it gets no state transfer from an owner.
func (pl *placement) hasHybridTime() bool {
	return slices.ContainsFunc(pl.otherHosts, func(i int) bool { return pl.peers[i].latest != 0 })
}

// needsMissingVolume reports whether a stand-in must reject the plain call c, because its result may depend on a write
// that only the owners have. An import is rejected because it would be lost when they return.
func (rt *callRouter) needsMissingVolume(c *call) bool {
	config := rt.configuration
	if c.isImport() || c.op.Writes() && !rt.hasHybridTime() {
		return true
	}
	if missing, waits := config.Missing(c.slot, rt.store.Applied().At(c.slot), c.context.Vector); waits {
		return !rt.isAtStandIn(missing, c.slot)
	}
	if shard.IsSystemKey(c.key) || c.step != nil && c.step.Kind != hidden.Apply {
		return len(config.Retirements) > 0
	}
	if !mayDependOnRetiredWrites(config, &c.context) {
		return false
	}
	v, _ := rt.store.Lookup(c.key)
	if v == nil || len(v.Notes) > 0 { // counters and sets merge with earlier writes
		return true
	}
	supersedesContext := v.Clock() >= c.context.Clock
	hasValue := !v.Deleted && !v.ExpiredBy(rt.executor.expirer.expiry.nowFor(&c.context))
	replacesValue := hasValue && c.op.Writes() && (c.step == nil || !c.step.Change.IsUpdate())
	return !supersedesContext && !replacesValue
}

// mayDependOnRetiredWrites reports whether a context names a retired replica id, or is recent enough to omit one.
func mayDependOnRetiredWrites(c *view.Configuration, context *causal.Context) bool {
	return context.Clock != 0 && slices.ContainsFunc(c.Retirements, func(r view.Retirement) bool {
		return r.Epoch <= context.Epoch || context.Vector.Get(r.Replica) != 0
	})
}

// isAtStandIn reports whether another stand-in has made or reported a write.
func (pl *placement) isAtStandIn(write causal.Dot, slot shard.Slot) bool {
	return slices.ContainsFunc(pl.sources, func(s siblingReplica) bool {
		return pl.memberOwnsReplicaID(s.member, write.Replica) || pl.peers[s.member].hasDurableWrite(slot, write)
	})
}

// listingNeedsMissingVolume is like needsMissingVolume, for a listing. The other parts of its page may depend on retired
// replica ids, and a snapshot must not pass for the data of the shard.
func (rs *replicaState) listingNeedsMissingVolume(c *call, q *wire.Listing) bool {
	if slot, missing, waits := rs.findMissingDependency(&rs.servedShard.Slots, c.context.Vector); waits && !rs.isAtStandIn(missing, slot) {
		return true
	}
	isSnapshot := q.Since != nil && q.Since.Epoch == 0 && !q.Decisions
	return isSnapshot || len(rs.configuration.Retirements) > 0
}
