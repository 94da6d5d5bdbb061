package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// administration handles the administrative requests (§23) that this node has received: membership changes and
// reshards.
type administration struct {
	*env
	*journal
	*placement
	raft      *configLog
	transfers *transferManager
	counters  *counterAllocator

	requests     []*adminRequest
	lastProgress reshardProgress
	lastExpelled view.IncarnationID // the last leaving member whose removal as redundant was logged
}

// adminRequest is an administrative request in progress. It is proposed until the configuration log decides it, and
// then waits until it has taken effect.
type adminRequest struct {
	request   RequestID // zero if the node made the request itself
	op        Op
	operation view.Operation
	number    uint64 // request number in the log; zero if not assigned yet
	proposed  bool   // some node's log may contain the entry
	deadline  time.Duration
	due       time.Duration // time of the next proposal; once decided, of the next proposal to expel a silent member
	decided   bool
	expels    bool // expelling the leaving member has been proposed and logged
	outcome   view.Outcome
	phase     view.Phase // phase of its reshard in the last configuration that mentioned it
	served    bool       // the assignment that it created has served
	skipped   bool       // that assignment may have served in a configuration that this node skipped
}

// request accepts an administrative request. A node proposes one request at a time. The entry carries this node's
// view of which members are up; the effect is decided when the entry is applied.
func (ad *administration) request(r *Request) {
	p := &adminRequest{request: r.ID, op: r.Op, deadline: ad.mono + ad.config.AdministrationWait}
	switch r.Op {
	case wire.OpInvite:
		p.operation = view.Invite{Address: r.Member}
	case wire.OpRemove:
		p.operation = view.Remove{Address: r.Member, Down: ad.down()}
	case wire.OpAddMember:
		p.operation = view.AddMember{Address: r.Member, Shard: r.Shard, Down: ad.down()}
	case wire.OpReshard:
		p.operation = view.StartReshard{Count: r.Count, Up: ad.up()}
	default:
	}
	switch up, missing := ad.raft.majority(); {
	case ad.readOnly:
		ad.probe(ProbeFullRefused)
		ad.answer(p, Response{Status: wire.StatusFull, Reason: ad.describeFull(ad.self) + "; nothing was changed. Ask another node, or make room"})
		return
	case len(ad.requests) >= ad.config.Limits.AdminRequests:
		ad.probe(ProbeOverloaded)
		ad.answer(p, Response{Status: wire.StatusOverloaded})
		return
	case !up:
		ad.noMajority(p, missing)
		return
	}
	ad.requests = append(ad.requests, p)
	ad.advance()
}

// advance proposes the first undecided request, and responds to the requests that have finished or timed out.
func (ad *administration) advance() {
	kept := ad.requests[:0]
	undecided := false
	for _, p := range ad.requests {
		if !p.decided && !undecided {
			undecided = !ad.decide(p)
		}
		if p.decided && ad.respondIfFinished(p) || ad.mono >= p.deadline && ad.timeOut(p) {
			continue
		}
		kept = append(kept, p)
	}
	clear(ad.requests[len(kept):])
	ad.requests = kept
}

// decide proposes p repeatedly until the configuration shows that it was applied, and reports whether it was.
func (ad *administration) decide(p *adminRequest) bool {
	own := &ad.configuration.Members[ad.self]
	if p.proposed && own.LastRequest == p.number {
		p.decided, p.outcome = true, own.LastOutcome
		p.deadline = ad.mono + ad.config.ReshardPatience
		return true
	}
	if ad.mono < p.due || ad.readOnly {
		return false
	}
	if p.number == 0 && ad.awaitsMember(p) {
		p.due = ad.mono + ad.config.HeartbeatInterval/4
		return false
	}
	if !p.proposed && p.number <= own.LastRequest { // no number yet, or one that was reused after the disk lost durable data
		p.number = ad.counters.above(own.LastRequest)
	}
	p.due = ad.mono + ad.config.RetryInterval/2
	if ad.raft.propose(view.Request{By: ad.identity.Life, Number: p.number, Operation: p.operation}) {
		p.proposed = true
	} else {
		p.due = ad.mono + ad.config.HeartbeatInterval/4 // no leader: retry soon
	}
	return false
}

// awaitsMember reports whether p assigns a shard to an invited node that has not joined yet. Clients often send both
// requests back to back, so p waits up to SuspectAfter for the node.
func (ad *administration) awaitsMember(p *adminRequest) bool {
	operation, ok := p.operation.(view.AddMember)
	if !ok || ad.mono >= p.deadline-ad.config.AdministrationWait+ad.config.SuspectAfter {
		return false
	}
	i := ad.configuration.MemberAt(operation.Address)
	return i >= 0 && ad.incarnationOf(i) == 0
}

// respondIfFinished responds to a decided request if it has finished, and reports whether it did.
func (ad *administration) respondIfFinished(p *adminRequest) bool {
	response := Response{Status: wire.StatusAnswered, Outcome: p.outcome}
	switch p.outcome.Result {
	case view.Done:
		if finished, status := ad.finished(p); !finished {
			return false
		} else if status != 0 {
			response.Status = status
		}
		if response.Status == wire.StatusRolledBack {
			response.Reason = ad.describeFullMembers()
		}
		if response.Status == wire.StatusUnknown {
			ad.probe(ProbeAdministrationUnknown)
			response.Reason = "another reshard has begun since"
			if p.op == wire.OpAddMember {
				response.Reason = "the node's part in the shard has ended since"
			}
		}
	case view.Already:
	default:
		response.Status = wire.StatusDeclined
	}
	ad.answer(p, response)
	return true
}

// finished reports whether the operation that p started is over. status is nonzero if it did not end in success.
func (ad *administration) finished(p *adminRequest) (over bool, status Status) {
	switch operation := p.operation.(type) {
	case view.Remove:
		at := ad.configuration.MemberAt(operation.Address)
		return at < 0 || !ad.configuration.Members[at].Leaving, 0
	case view.AddMember:
		a := ad.configuration.Assignment(p.outcome.Replica)
		switch closed := a == nil || a.Stage == view.Closed; {
		case !closed:
			return a.Stage == view.Serving && ad.allHaveEpoch(), 0
		case p.served || a != nil && (!a.Fixed || len(a.Finals) > 0): // only a replica that has served can have writes
			return true, 0 // it served, and was closed later
		case p.skipped && (a == nil || a.Claimed != 0): // a replica that never reported a full transfer cannot have served
			return true, wire.StatusUnknown
		}
		return true, wire.StatusRolledBack
	case view.StartReshard:
		switch {
		case p.phase == view.Aborted:
			return true, wire.StatusRolledBack
		case p.phase != view.Switched && ad.configuration.Reshard.Started != p.outcome.Index:
			return true, wire.StatusUnknown // it ended in a configuration that this node skipped
		}
		return p.phase == view.Switched && ad.allHaveEpoch(), 0
	default:
		return true, 0
	}
}

// noteProgress records the progress of the pending requests as of c, which is the configuration about to be adopted
// or one that leads to it. A later configuration may describe another reshard, or omit the assignment. maybeSkipped
// is true if this node may have missed configurations before c.
//
// When a reshard switches, its deadline is reset. However long the state transfers took, all members then have time
// to learn the new layout.
func (ad *administration) noteProgress(c *view.Configuration, maybeSkipped bool) {
	reshard := &c.Reshard
	for _, p := range ad.requests {
		if !p.proposed {
			continue // an entry with this number belongs to another request
		}
		if reshard.By == ad.identity.Life && reshard.Number == p.number {
			if p.phase == view.Copying && reshard.Phase == view.Switched {
				p.deadline = ad.mono + ad.config.ReshardPatience
			}
			p.phase = reshard.Phase
		}
		if p.op == wire.OpAddMember {
			a := c.Assignment(ad.assignedBy(p, c))
			p.served = p.served || a != nil && a.Stage == view.Serving
			p.skipped = (p.skipped || maybeSkipped) && (a == nil || a.Stage != view.Learning) // stages only move forward
		}
	}
}

// assignedBy returns the replica id that p created, or zero if none is known.
func (ad *administration) assignedBy(p *adminRequest, c *view.Configuration) causal.ReplicaID {
	outcome := p.outcome
	if i := c.MemberOf(ad.identity.Life); !p.decided && i >= 0 && c.Members[i].LastRequest == p.number {
		outcome = c.Members[i].LastOutcome
	}
	return outcome.Replica
}

// allHaveEpoch reports whether every member that is up has the current configuration or a newer one.
func (ad *administration) allHaveEpoch() bool {
	return !slices.ContainsFunc(ad.others, func(i int) bool { return ad.detector.Up(i) && ad.peers[i].epoch < ad.configuration.Epoch })
}

// timeOut responds to a request whose deadline has passed, and reports whether it did.
func (ad *administration) timeOut(p *adminRequest) bool {
	up, missing := ad.raft.majority()
	if up {
		missing = "" // the quorum does not need them
	}
	switch {
	case p.decided && p.phase == view.Copying:
		return false // the leader rolls the reshard back if it stalls
	case p.decided:
		ad.answer(p, Response{Status: wire.StatusUnfinished, Outcome: p.outcome, Reason: ad.delayReason(p)})
	case p.proposed:
		reason := ""
		if missing != "" {
			reason = "missing " + missing
		}
		ad.probe(ProbeAdministrationUnknown)
		ad.answer(p, Response{Status: wire.StatusUnknown, Reason: reason})
	default:
		ad.noMajority(p, missing)
	}
	return true
}

func (ad *administration) noMajority(p *adminRequest, missing string) {
	ad.probe(ProbeNoMajority)
	reason := "No majority of the voting members: nobody leads them at the moment"
	switch {
	case len(ad.raft.Status().Voters) == 0:
		reason = "No majority of the voting members: this node has not been told yet who they are; ask another one"
	case missing != "":
		reason = fmt.Sprintf("No majority of the voting members; missing %s", missing)
	}
	ad.answer(p, Response{Status: wire.StatusNoMajority, Reason: reason})
}

func (ad *administration) answer(p *adminRequest, response Response) {
	if p.request == 0 {
		return // the node made the request itself
	}
	response.ID = p.request
	response.After = ad.latest()
	ad.out.Replies = append(ad.out.Replies, response)
}

// abandon responds to all pending requests when this node has left the cluster. A request that removed this node
// succeeds; the outcome of the others is unknown.
func (ad *administration) abandon() {
	for _, p := range ad.requests {
		response := Response{Status: wire.StatusUnknown, Reason: ad.refusal}
		removal, _ := p.operation.(view.Remove)
		if p.decided && p.outcome.Result == view.Done && removal.Address == ad.identity.Address {
			response = Response{Status: wire.StatusAnswered, Outcome: p.outcome}
		}
		ad.answer(p, response)
	}
	ad.requests = nil
}

// abortStalledReshard proposes to roll back a reshard that makes no progress, if this node is the Raft leader. Log
// entries count as progress only if they change the epoch or the number of prepared members. In particular, requests
// that are declined because of the reshard do not count.
func (ad *administration) abortStalledReshard() {
	reshard := &ad.configuration.Reshard
	if reshard.Phase != view.Copying {
		ad.lastProgress = reshardProgress{}
		return
	}
	now := reshardProgress{
		started: reshard.Started, epoch: ad.configuration.Epoch, prepared: ad.configuration.Prepared(), copied: ad.transfers.progress().Moved,
		since: ad.lastProgress.since,
	}
	if now != ad.lastProgress {
		ad.lastProgress, ad.lastProgress.since = now, ad.mono
		return
	}
	if ad.mono-ad.lastProgress.since < ad.config.ReshardPatience || !ad.raft.Leading() {
		return
	}
	ad.lastProgress.since = ad.mono
	ad.probe(ProbeReshardGivenUp)
	ad.log("rolling back the reshard because it is making no progress")
	ad.requests = append(ad.requests, &adminRequest{
		operation: view.Abort{Started: reshard.Started}, deadline: ad.mono + ad.config.AdministrationWait,
	})
}

// reshardProgress is the state of a reshard when it last made progress.
type reshardProgress struct {
	started, epoch uint64
	prepared       int    // number of prepared members
	copied         uint64 // number of keys transferred
	since          time.Duration
}

// stop responds to all pending requests before the process exits. The operations continue without this node.
func (ad *administration) stop() {
	for _, p := range ad.requests {
		response := Response{Status: wire.StatusForming, Reason: reasonStopping}
		if p.decided {
			response = Response{Status: wire.StatusUnfinished, Outcome: p.outcome, Reason: "this node stops"}
		} else if p.proposed {
			response = Response{Status: wire.StatusUnknown, Reason: "this node stops"}
		}
		ad.answer(p, response)
	}
	ad.requests = nil
}
