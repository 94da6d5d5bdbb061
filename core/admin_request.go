package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// adminHandler handles the administrative requests (§16) that this node has received: membership changes and
// reshards.
type adminHandler struct {
	*nodeEnv
	*journal
	*placement
	raft      *configLog
	transfers *transferManager
	counters  *requestNumberAllocator
	replacer  *memberReplacer
	collector *tombstoneCollector

	requests     []*adminRequest
	lastProgress reshardProgress
	lastExpelled view.IncarnationID // the last leaving member whose removal as redundant was logged
}

// adminRequest is an administrative request in progress. This node proposes it to the Raft configuration log until the
// log commits it, and then waits until it has taken effect.
type adminRequest struct {
	request       RequestID // zero if the node made the request itself
	op            Op
	operation     view.Operation
	number        uint64 // request number in the log; zero if not assigned yet
	proposed      bool   // some node's log may contain the entry
	deadline      time.Duration
	due           time.Duration // time of the next proposal; once decided, of the next proposal to expel a silent member
	decided       bool
	expelProposed bool // expelling the leaving member has been proposed and logged
	outcome       view.Outcome
	phase         view.Phase // phase of its reshard in the last configuration that mentioned it
	served        bool       // the replica that it created has begun to serve
	skipped       bool       // that replica may have served in a configuration that this node skipped

	// The following fields are for requests that the planner judges; see planned_change.go.
	change view.Change
	check  *livenessCheck
	seen   view.Observations // the result of check
	plan   *view.Plan        // as of the proposal
}

// handleRequest accepts an administrative request and queues it, since a node proposes one request at a time. The log
// entry lists the members that this node considers up or down. Its effect is decided when the entry is applied.
func (ad *adminHandler) handleRequest(r *Request) {
	change, isValid := changeIn(r)
	req := &adminRequest{request: r.ID, op: r.Op, change: change, deadline: ad.mono + ad.config.AdministrationWait}
	switch r.Op {
	case wire.OpInvite:
		req.operation = view.Invite{Address: r.Member}
	case wire.OpRemove:
		req.operation = view.Remove{Address: r.Member} // see prepareRemoval
	case wire.OpAddMember:
		req.operation = view.AddMember{Address: r.Member, Shard: r.Shard, Down: ad.downIncarnations()}
	case wire.OpReshard:
		req.operation = view.StartReshard{Count: r.Count, Up: ad.upAddresses()}
	default:
	}
	switch up, missing := ad.raft.majorityStatus(); {
	case !isValid:
		ad.respond(req, Response{Status: wire.StatusInvalid, Reason: "The request has no valid change"})
		return
	case r.Op == wire.OpReconfigure && ad.obstacleToReconfiguration(change) != "":
		reason := ad.obstacleToReconfiguration(change)
		ad.respond(req, Response{Status: wire.StatusDeclined, Outcome: view.Outcome{Result: view.Unsafe}, Reason: reason})
		return
	case ad.readOnly && r.Op != wire.OpPreview:
		ad.probe(ProbeFullRefused)
		reason := ad.describeOutOfSpace(ad.self) + "; nothing was changed. Ask another node, or make room"
		ad.respond(req, Response{Status: wire.StatusFull, Reason: reason})
		return
	case len(ad.requests) >= ad.config.Limits.AdminRequests:
		ad.probe(ProbeOverloaded)
		ad.respond(req, Response{Status: wire.StatusOverloaded})
		return
	case !up && r.Op != wire.OpPreview:
		ad.rejectWithoutMajority(req, missing)
		return
	}
	ad.requests = append(ad.requests, req)
	ad.advanceRequests()
}

// advanceRequests proposes the oldest administrative request that the Raft log has not committed yet, and responds to
// the requests that have finished or timed out.
func (ad *adminHandler) advanceRequests() {
	undecided := false
	ad.requests = slices.DeleteFunc(ad.requests, func(req *adminRequest) bool {
		if req.op == wire.OpPreview {
			return ad.respondToPreview(req)
		}
		if !req.decided && !undecided {
			undecided = !ad.proposeUntilDecided(req)
		}
		return req.decided && ad.respondIfFinished(req) || ad.mono >= req.deadline && ad.respondAfterDeadline(req)
	})
}

// proposalTimer is due at the next proposal. Only the first undecided request is proposed.
func (ad *adminHandler) proposalTimer() timer {
	for _, req := range ad.requests {
		if !req.decided && req.op != wire.OpPreview {
			return timer(req.due)
		}
	}
	return never
}

// deadlineTimer is due at the first deadline, or when a preview continues. A reshard outlasts its deadline, and is
// then polled.
func (ad *adminHandler) deadlineTimer() timer {
	next := timer(never)
	for _, req := range ad.requests {
		next = min(next, timer(max(req.deadline, ad.mono+ad.config.HeartbeatInterval/4)), timerIf(req.op == wire.OpPreview, req.due))
	}
	return next
}

// proposeUntilDecided proposes the administrative request req to the Raft configuration log, and proposes it again
// whenever a retry is due. It reports whether req is decided.
func (ad *adminHandler) proposeUntilDecided(req *adminRequest) bool {
	own := &ad.configuration.Members[ad.self]
	if req.proposed && own.LastRequest == req.number {
		req.decided = true
		req.outcome = own.LastOutcome
		req.deadline = ad.mono + ad.config.ReshardPatience
		return true
	}
	if ad.mono < req.due || ad.readOnly {
		return false
	}
	if req.number == 0 && (ad.isWaitingForInvitedNode(req) || !ad.prepareOperation(req)) {
		req.due = ad.mono + ad.config.HeartbeatInterval/4
		return false
	}
	if req.decided { // declined without an entry
		return true
	}
	if !req.proposed && req.number <= own.LastRequest { // no number yet, or one that was reused after the disk lost durable data
		ad.counters.skipPast(own.LastRequest)
		req.number, _ = ad.counters.allocate()
	}
	req.due = ad.mono + ad.config.RetryInterval/2
	if ad.raft.proposeEntry(view.Request{By: ad.identity.Life, Number: req.number, Operation: req.operation}) {
		req.proposed = true
	} else {
		req.due = ad.mono + ad.config.HeartbeatInterval/4 // no leader: retry soon
	}
	return false
}

// isWaitingForInvitedNode reports whether req assigns a shard to an invited node that has not joined yet. Clients often
// send the invitation and the assignment back to back, so req waits up to SuspectAfter for the node.
func (ad *adminHandler) isWaitingForInvitedNode(req *adminRequest) bool {
	operation, ok := req.operation.(view.AddMember)
	if !ok || ad.mono >= req.deadline-ad.config.AdministrationWait+ad.config.SuspectAfter {
		return false
	}
	i := ad.configuration.MemberAt(operation.Address)
	return i >= 0 && ad.incarnationOf(i) == 0
}

// respondIfFinished sends the response to a committed administrative request if its membership change or reshard has
// finished, and reports whether it did.
func (ad *adminHandler) respondIfFinished(req *adminRequest) bool {
	response := Response{Status: wire.StatusAnswered, Outcome: req.outcome}
	switch req.outcome.Result {
	case view.Done:
		if finished, status := ad.operationStatus(req); !finished {
			return false
		} else if status != 0 {
			response.Status = status
		}
		if response.Status == wire.StatusRolledBack {
			response.Reason = ad.describeMembersOutOfSpace()
			if req.op == wire.OpRemove {
				response.Reason = "The member was added again, which canceled its removal"
			}
		}
		if response.Status == wire.StatusUnknown {
			ad.probe(ProbeAdministrationUnknown)
			response.Reason = "another reshard has begun since"
			if req.op == wire.OpAddMember {
				response.Reason = "the node's part in the shard has ended since"
			}
		}
	case view.Already:
	default:
		response.Status = wire.StatusDeclined
	}
	ad.explainOutcome(req, &response)
	ad.respond(req, response)
	return true
}

// operationStatus reports whether the membership change or reshard that req started is over. status is nonzero if it
// did not end in success.
func (ad *adminHandler) operationStatus(req *adminRequest) (over bool, status Status) {
	if req.op == wire.OpRemove {
		return ad.removalStatus(req)
	}
	switch req.operation.(type) {
	case view.AddMember:
		a := ad.configuration.Assignment(req.outcome.Replica)
		switch closed := a == nil || a.Stage == view.Closed; {
		case !closed:
			return a.Stage == view.Serving && ad.allUpMembersHaveCurrentEpoch(), 0
		case req.served || a != nil && (!a.Fixed || len(a.Finals) > 0): // only a replica that has served can have writes
			return true, 0 // it served, and was closed later
		case req.skipped && (a == nil || a.Claimed != 0): // a replica that never reported a full transfer cannot have served
			return true, wire.StatusUnknown
		}
		return true, wire.StatusRolledBack
	case view.StartReshard:
		switch {
		case req.phase == view.Aborted:
			return true, wire.StatusRolledBack
		case req.phase != view.Switched && ad.configuration.Reshard.Started != req.outcome.Index:
			return true, wire.StatusUnknown // it ended in a configuration that this node skipped
		}
		return req.phase == view.Switched && ad.allUpMembersHaveCurrentEpoch(), 0
	default:
		return true, 0
	}
}

// updateRequestProgress records the progress of the pending administrative requests as of the configuration c, which is
// the configuration about to be adopted or one that leads to it. A later configuration may describe another reshard, or
// omit the assignment. maybeSkipped is true if this node may have missed configurations before c.
//
// When a reshard switches to its new layout, the deadline of its request is reset. However long the state transfers
// took, all members then have time to learn the new layout.
func (ad *adminHandler) updateRequestProgress(c *view.Configuration, maybeSkipped bool) {
	reshard := &c.Reshard
	for _, req := range ad.requests {
		if !req.proposed {
			continue // an entry with this number belongs to another request
		}
		if reshard.By == ad.identity.Life && reshard.Number == req.number {
			if req.phase == view.Copying && reshard.Phase == view.Switched {
				req.deadline = ad.mono + ad.config.ReshardPatience
			}
			req.phase = reshard.Phase
		}
		if req.op == wire.OpAddMember {
			a := c.Assignment(ad.replicaIDCreatedBy(req, c))
			req.served = req.served || a != nil && a.Stage == view.Serving
			req.skipped = (req.skipped || maybeSkipped) && (a == nil || a.Stage != view.Learning) // stages only move forward
		}
	}
}

// replicaIDCreatedBy returns the replica id under which the administrative request req added a node to a shard, or zero
// if none is known.
func (ad *adminHandler) replicaIDCreatedBy(req *adminRequest, c *view.Configuration) causal.ReplicaID {
	outcome := req.outcome
	if i := c.MemberOf(ad.identity.Life); !req.decided && i >= 0 && c.Members[i].LastRequest == req.number {
		outcome = c.Members[i].LastOutcome
	}
	return outcome.Replica
}

// allUpMembersHaveCurrentEpoch reports whether every member that is up has the current configuration or a newer one.
func (ad *adminHandler) allUpMembersHaveCurrentEpoch() bool {
	return !slices.ContainsFunc(ad.others, func(i int) bool { return ad.detector.Up(i) && ad.peers[i].epoch < ad.configuration.Epoch })
}

// respondAfterDeadline responds to a request whose deadline has passed, and reports whether it did.
func (ad *adminHandler) respondAfterDeadline(req *adminRequest) bool {
	up, missing := ad.raft.majorityStatus()
	if up {
		missing = "" // the quorum does not need them
	}
	switch {
	case req.decided && req.phase == view.Copying:
		return false // the leader rolls the reshard back if it stalls
	case req.decided:
		ad.respond(req, Response{Status: wire.StatusUnfinished, Outcome: req.outcome, Reason: ad.describeRemovalDelay(req)})
	case req.proposed:
		reason := ""
		if missing != "" {
			reason = "missing " + missing
		}
		ad.probe(ProbeAdministrationUnknown)
		ad.respond(req, Response{Status: wire.StatusUnknown, Reason: reason})
	default:
		ad.rejectWithoutMajority(req, missing)
	}
	return true
}

// rejectWithoutMajority responds that req failed because the configuration log has no quorum. missing describes the
// voters that are unavailable.
func (ad *adminHandler) rejectWithoutMajority(req *adminRequest, missing string) {
	ad.probe(ProbeNoMajority)
	reason := "No majority of the voting members: there is no leader"
	switch {
	case len(ad.raft.Status().Voters) == 0:
		reason = "No majority of the voting members: this node does not know the voters yet; retry at another node"
	case missing != "":
		reason = fmt.Sprintf("No majority of the voting members; missing %s", missing)
	}
	ad.respond(req, Response{Status: wire.StatusNoMajority, Reason: reason})
}

func (ad *adminHandler) respond(req *adminRequest, response Response) {
	if req.request == 0 {
		return // the node made the request itself
	}
	response.ID = req.request
	response.After = ad.latestPosition()
	ad.out.Replies = append(ad.out.Replies, response)
}

// respondAllAfterLeaving responds to all pending requests when this node has left the cluster. A request that removed
// this node succeeds; the outcome of the others is unknown.
func (ad *adminHandler) respondAllAfterLeaving() {
	for _, req := range ad.requests {
		response := Response{Status: wire.StatusUnknown, Reason: ad.refusal}
		if req.decided && req.outcome.Result == view.Done && req.removedAddress() == ad.identity.Address {
			response = Response{Status: wire.StatusAnswered, Outcome: req.outcome}
		}
		ad.respond(req, response)
	}
	ad.requests = nil
}

// abortStalledReshard proposes to roll back a reshard that makes no progress, if this node is the Raft leader. Log
// entries count as progress only if they change the epoch or the number of members that have copied their new data. In
// particular, requests that are declined because of the reshard do not count.
func (ad *adminHandler) abortStalledReshard() {
	reshard := &ad.configuration.Reshard
	if reshard.Phase != view.Copying {
		ad.lastProgress = reshardProgress{}
		return
	}
	now := reshardProgress{
		started:  reshard.Started,
		epoch:    ad.configuration.Epoch,
		prepared: ad.configuration.PreparedMemberCount(),
		copied:   ad.transfers.totalProgress().Moved,
		since:    ad.lastProgress.since,
	}
	if now != ad.lastProgress {
		ad.lastProgress = now
		ad.lastProgress.since = ad.mono
	}
	isStalled := ad.mono-ad.lastProgress.since >= ad.config.ReshardPatience
	if !ad.raft.IsLeader() || !isStalled && !ad.rareBranch("reshard.give_up") {
		return
	}
	ad.lastProgress.since = ad.mono
	ad.probe(ProbeReshardGivenUp)
	cause := ad.describeMembersOutOfSpace()
	if cause != "" {
		cause = ". " + cause
	}
	ad.log("rolling back the reshard because it is making no progress%s", cause)
	ad.requests = append(ad.requests, &adminRequest{
		operation: view.Abort{Started: reshard.Started}, deadline: ad.mono + ad.config.AdministrationWait,
	})
}

// reshardProgress records how far a reshard has come and when it last advanced, so that a stalled reshard can be
// detected.
type reshardProgress struct {
	started, epoch uint64
	prepared       int    // number of prepared members
	copied         uint64 // number of keys transferred
	since          time.Duration
}

// respondAllBeforeExit responds to all pending requests before the process exits. The operations continue without this
// node.
func (ad *adminHandler) respondAllBeforeExit() {
	for _, req := range ad.requests {
		response := Response{Status: wire.StatusForming, Reason: reasonStopping}
		if req.decided {
			response = Response{Status: wire.StatusUnfinished, Outcome: req.outcome, Reason: "this node is shutting down"}
		} else if req.proposed {
			response = Response{Status: wire.StatusUnknown, Reason: "this node is shutting down"}
		}
		ad.respond(req, response)
	}
	ad.requests = nil
}
