package core

import (
	"cmp"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The planner of package view judges previews, changes of the replica count and, in a cluster with such a count,
// removals and reshards (§16).

// Preview returns the plan for a change by this node's current observations, or the zero Plan if it is no member.
// Unlike wire.OpPreview, it counts a member that has only just failed as up.
func (m *Machine) Preview(change view.Change) view.Plan {
	if m.configuration == nil || m.raft.Log == nil {
		return view.Plan{}
	}
	return m.configuration.Preview(change, m.replacer.observe(m.replacer.overdue()))
}

// owesReplicaCount reports whether the cluster should adopt Config.ReplicaCount.
func (l *configLog) owesReplicaCount() bool {
	return l.config.ReplicaCount > 0 && l.configuration.ReplicaCount == 0 && !l.configuration.AwaitsUpgrade()
}

func (l *configLog) declareReplicaCount() {
	if l.owesReplicaCount() {
		l.proposeAnywhere(view.Declare{ReplicaCount: l.config.ReplicaCount})
	}
}

// changeIn returns the change that the planner may have to judge for r. ok is false if r is malformed.
func changeIn(r *Request) (change view.Change, ok bool) {
	switch r.Op {
	case wire.OpRemove:
		return view.Change{Kind: view.RemoveMembers, Addresses: []string{r.Member}}, true
	case wire.OpReshard:
		return view.Change{Kind: view.ChangeShardCount, Count: r.Count}, true
	case wire.OpPreview, wire.OpReconfigure:
		reader := codec.NewReader(r.Value)
		change = view.ReadChange(&reader)
		return change, reader.Close() == nil && (r.Op == wire.OpPreview || isReconfiguration(change))
	default:
		return view.Change{}, true
	}
}

// isReconfiguration reports whether wire.OpReconfigure makes changes of this kind.
func isReconfiguration(change view.Change) bool {
	return change.Kind == view.RemoveMembers || change.Kind == view.ChangeReplicaCount
}

// obstacleToReconfiguration returns the reason why this cluster cannot execute wire.OpReconfigure for a change, or "".
func (ad *adminHandler) obstacleToReconfiguration(change view.Change) string {
	switch {
	case change.Force && change.Kind == view.RemoveMembers: // a dead member delays the upgrade
	case ad.configuration.AwaitsUpgrade():
		return "the cluster has not finished its upgrade, which needs all members to be up"
	case change.Kind == view.RemoveMembers && ad.configuration.ReplicaCount == 0 && !ad.raft.owesReplicaCount():
		return "the cluster has no replica count; set one with kvnode shard replicas, or delete one member at a time from the view"
	}
	return ""
}

// prepareOperation gives the operation of req the result of a liveness check, if it is a removal or the planner will judge
// it. It reports whether req is ready.
func (ad *adminHandler) prepareOperation(req *adminRequest) bool {
	switch {
	case req.change.Kind == view.NoChange:
		return true
	case ad.raft.owesReplicaCount():
		return false
	case ad.configuration.ReplicaCount == 0 && req.op == wire.OpReshard:
		return true
	case ad.configuration.ReplicaCount == 0 && req.op == wire.OpRemove:
		return ad.prepareRemoval(req)
	}
	seen, isOver := ad.checkLiveness(req)
	if !isOver {
		return false
	}
	req.seen = seen
	req.plan = new(ad.configuration.Preview(req.change, seen))
	switch {
	case req.op == wire.OpReshard:
		req.operation = view.StartReshard{Count: req.change.Count, Up: ad.configuration.AvailableAddresses(seen)}
	case req.op == wire.OpRemove && ad.configuration.MemberAt(req.removedAddress()) < 0: // view.Remove reports that
		req.operation = view.Remove{Address: req.removedAddress(), Down: seen.Silent}
	default:
		req.operation = view.Reconfigure{Change: req.change, Seen: seen}
	}
	return true
}

// explainOutcome adds the plan or the refusal to the response to a removal, or to a request that the planner has judged.
func (ad *adminHandler) explainOutcome(req *adminRequest, response *Response) {
	if removal, ok := req.operation.(view.Remove); ok && req.outcome.Result == view.Unsafe {
		response.Reason = cmp.Or(removal.Refusal(ad.configuration, nil), ad.refusalOfRemoval(req)) // its check may be unfinished
	}
	if req.plan == nil {
		return
	}
	if req.plan.Result != req.outcome.Result { // another entry came first
		req.plan = new(ad.configuration.Preview(req.change, req.seen))
	}
	if response.Status == wire.StatusDeclined {
		response.Reason = cmp.Or(req.plan.Refusal, req.outcome.Result.String())
	} else if req.op == wire.OpReconfigure {
		response.Plan = req.plan
	}
}

// respondToPreview responds to a preview unless its liveness check continues, and reports whether it did.
func (ad *adminHandler) respondToPreview(req *adminRequest) bool {
	if ad.mono < req.due {
		return false
	}
	req.due = ad.mono + ad.config.HeartbeatInterval/4
	seen := ad.replacer.observe(ad.replacer.overdue())
	isOver := true
	if isReconfiguration(req.change) || req.change.Kind == view.ChangeShardCount && ad.configuration.ReplicaCount > 0 {
		seen, isOver = ad.checkLiveness(req)
	}
	if !isOver {
		return false
	}
	plan := ad.configuration.Preview(req.change, seen)
	if up, missing := ad.raft.majorityStatus(); !up && plan.Result != view.Done { // the other remedies need a majority
		plan.Refusal = "no majority of the voting members is up; start them first. Missing: " + missing
	}
	ad.respond(req, Response{Status: wire.StatusAnswered, Plan: &plan})
	return true
}
