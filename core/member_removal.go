package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A leaving member is removed once all owners of its slots have its writes. An owner that is down does not delay the
// removal if the other owners have them, since it can catch up from those when it returns (§12).

// reasonLeaving is the message with which a member that is being removed rejects writes. It does not forward them,
// because the reply might arrive after it has been removed.
const reasonLeaving = "This node is being deleted from the view; retry at another node. Nothing was done"

// removedAddress returns the address of the member that a wire.OpRemove names, or "" for any other request.
func (req *adminRequest) removedAddress() string {
	if req.op != wire.OpRemove {
		return ""
	}
	return req.change.Addresses[0]
}

// prepareRemoval is prepareOperation for a view.Remove. It waits until enough voters of the member's shard logs have
// responded to a liveness check, and otherwise declines req without an entry. The log itself would do that only with
// release.SafeRemovals, and only for voters that are known to be down.
func (ad *adminHandler) prepareRemoval(req *adminRequest) bool {
	ad.beginLivenessCheck(req)
	removal := view.Remove{Address: req.removedAddress(), Down: ad.downIncarnations()}
	req.operation = removal
	switch {
	case ad.refusalOfRemoval(req) == "":
	case ad.mono < req.check.until && removal.Refusal(ad.configuration, nil) == "":
		ad.requestResponses(req.check)
		return false
	default:
		req.decided = true
		req.outcome = view.Outcome{Result: view.Unsafe}
	}
	return true
}

// refusalOfRemoval returns the reason to decline the view.Remove of req, given the responses to its liveness check, or "".
func (ad *adminHandler) refusalOfRemoval(req *adminRequest) string {
	absent := ad.absentFrom(req.check)
	isMissing := func(i int) bool { return !ad.detector.Up(i) || slices.Contains(absent, i) }
	return req.operation.(view.Remove).Refusal(ad.configuration, ad.incarnationsWhere(isMissing))
}

// isNeededByShardLog reports whether the other members that are up may not have a committed write of a member.
func (ad *adminHandler) isNeededByShardLog(life view.IncarnationID) bool {
	isUp := func(id view.IncarnationID) bool { return ad.detector.Up(ad.configuration.MemberOf(id)) }
	return ad.configuration.LogAtRiskWithout(life, isUp) != nil
}

// removalStatus is operationStatus for wire.OpRemove.
func (ad *adminHandler) removalStatus(req *adminRequest) (over bool, status Status) {
	at := ad.configuration.MemberAt(req.removedAddress())
	if at < 0 {
		return true, 0
	}
	switch m := &ad.configuration.Members[at]; {
	case m.Leaving || m.Draining:
		return false, 0
	case ad.configuration.ReplicaCount > 0 && m.Joined < req.outcome.Index:
		return true, wire.StatusRolledBack
	default: // it has left, and joined again
		return true, 0
	}
}

// downMembersBlockingRemoval returns the members that must confirm that they have the data of leaver before it can be
// removed, if all of them have been down for ForwardTimeout. Otherwise it returns nil: either no member is blocking the
// removal, or one will confirm soon.
func (ad *adminHandler) downMembersBlockingRemoval(leaver view.IncarnationID) (down []view.IncarnationID, addresses []string) {
	down = ad.configuration.NodesDelayingRemoval(leaver)
	for _, life := range down {
		i := ad.configuration.MemberOf(life)
		if ad.detector.Up(i) || ad.timeSinceHeardFrom(i) < ad.config.ForwardTimeout {
			return nil, nil
		}
		addresses = append(addresses, ad.addressOf(i))
	}
	return down, addresses
}

// removeLeavingMembersBlockedByDownPeers proposes to remove each leaving member whose data handover is delayed only by
// members that are down. It acts only on the Raft leader.
func (ad *adminHandler) removeLeavingMembersBlockedByDownPeers() {
	if !ad.raft.IsLeader() {
		return
	}
	for i := range ad.configuration.Members {
		leaver := &ad.configuration.Members[i]
		if !leaver.Leaving || !leaver.Unseated || ad.isNeededByShardLog(leaver.Life) {
			continue
		}
		down, addresses := ad.downMembersBlockingRemoval(leaver.Life)
		if len(down) == 0 || !ad.configuration.IsLeavingMemberReplicated(leaver.Life, down) || !ad.raft.proposeEntry(view.Expel{Life: leaver.Life}) {
			continue
		}
		ad.probe(ProbeLeaverRedundant)
		if ad.lastExpelled == leaver.Life {
			continue // already logged, but not committed yet
		}
		ad.lastExpelled = leaver.Life
		ad.log("removing %s: other replicas have all of its data, and %s (down) can catch up from them", leaver.Address, strings.Join(addresses, ", "))
	}
}

// describeRemovalDelay explains which down members a committed request to remove a member is waiting for. It returns ""
// if the cause of the delay is unknown.
func (ad *adminHandler) describeRemovalDelay(req *adminRequest) string {
	at := ad.configuration.MemberAt(req.removedAddress())
	if at < 0 {
		return ""
	}
	if ad.configuration.Members[at].Draining {
		return "the member is still draining; kvnode member remove shows the progress"
	}
	leaver := ad.incarnationOf(at)
	down, addresses := ad.downMembersBlockingRemoval(leaver)
	if len(addresses) == 0 {
		return ""
	}
	verb, them := "is", "it"
	if len(addresses) > 1 {
		verb, them = "are", "them"
	}
	text := fmt.Sprintf("%s %s down: bring %s back", strings.Join(addresses, ", "), verb, them)
	if ad.configuration.AreSlotsServedWithout(leaver, down) {
		text += fmt.Sprintf(", or delete %s first", them)
	}
	return text
}

// expelSilentLeavingMembers proposes to remove leaving members that have gone silent, if this node received the request
// to delete them. They may have failed just before the request, and will never hand over their data. It first waits for
// ForwardTimeout, to protect writes that only they hold. It never gives up the commands of a shard log.
func (ad *adminHandler) expelSilentLeavingMembers() {
	for _, req := range ad.requests {
		removal, ok := req.operation.(view.Remove)
		if !ok || !req.decided || ad.mono < req.due || ad.configuration.ReplicaCount > 0 { // the planner does this then
			continue
		}
		at := ad.configuration.MemberAt(removal.Address)
		if at < 0 || ad.detector.Up(at) || ad.timeSinceHeardFrom(at) < ad.config.ForwardTimeout {
			continue
		}
		if ad.isNeededByShardLog(ad.incarnationOf(at)) {
			continue
		}
		if !ad.raft.proposeEntry(view.Expel{Life: ad.incarnationOf(at)}) {
			continue
		}
		req.due = ad.mono + ad.config.RetryInterval
		ad.probe(ProbeLeaverSilent)
		if !req.expelProposed {
			ad.warn("removing %s without handover because it went down while leaving; writes that only it had are lost", removal.Address)
		}
		req.expelProposed = true
	}
}
