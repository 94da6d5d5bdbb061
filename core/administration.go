package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// administration is what operators have asked this node for.
type administration struct {
	*env
	*journal
	*placement
	raft      *configLog
	transfers *transferManager
	counters  *counterAllocator

	requests     []*adminRequest
	lastProgress reshardProgress
	lastExpelled view.LifeID // the last leaver that was to go, as others have all that it held
}

// adminRequest is an administrative request on its way: proposed until the log has decided it, then
// waiting until all members that are up know of it.
type adminRequest struct {
	request   RequestID // zero: of the node's own
	op        Op
	operation view.Operation
	number    uint64 // in the log; zero: not proposed yet
	proposed  bool   // a log may have it
	deadline  time.Duration
	due       time.Duration // of the next proposal; once decided, of the next one to do without a silent leaver
	decided   bool
	expels    bool // it has proposed to do without its leaver, and has logged that
	outcome   view.Outcome
	phase     view.Phase // of its reshard, when a configuration spoke of it last
	served    bool       // the assignment that it made has served
	skipped   bool       // or may have, in a configuration that this node was not told
}

// request takes an administrative request. A node has one of them decided at a time. It says who is up
// as it sees them; what that means for the request is decided where the log has it.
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

// advance brings the requests forward.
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

// decide proposes a request, again and again until the configuration shows that it was applied, and
// tells whether it was.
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
	if !p.proposed && p.number <= own.LastRequest { // it has no number, or one that a disk that lied has given twice
		p.number = ad.counters.above(own.LastRequest)
	}
	p.due = ad.mono + ad.config.RetryInterval/2
	if ad.raft.propose(view.Request{By: ad.identity.Life, Number: p.number, Operation: p.operation}) {
		p.proposed = true
	} else {
		p.due = ad.mono + ad.config.HeartbeatInterval/4 // there is no leader: look again soon
	}
	return false
}

// awaitsMember tells whether a shard is asked for a node that was added to the view and has not come yet. Many ask for both at
// once, so it is waited for, though not for long.
func (ad *administration) awaitsMember(p *adminRequest) bool {
	operation, ok := p.operation.(view.AddMember)
	if !ok || ad.mono >= p.deadline-ad.config.AdministrationWait+ad.config.SuspectAfter {
		return false
	}
	i := ad.configuration.MemberAt(operation.Address)
	return i >= 0 && ad.incarnationOf(i) == 0
}

// respondIfFinished answers a decided request once it has come to its end, and tells whether it has.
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

// finished tells whether what a request set off is over, and how if not as it should be.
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
		case p.served || a != nil && (!a.Fixed || len(a.Finals) > 0): // only a replica that has served may have written something
			return true, 0 // what ended it came later
		case p.skipped && (a == nil || a.Claimed != 0): // a replica that has not copied has not served
			return true, wire.StatusUnknown
		}
		return true, wire.StatusRolledBack
	case view.StartReshard:
		switch {
		case p.phase == view.Aborted:
			return true, wire.StatusRolledBack
		case p.phase != view.Switched && ad.configuration.Reshard.Started != p.outcome.Index:
			return true, wire.StatusUnknown // it has ended in a configuration that this node was never told
		}
		return p.phase == view.Switched && ad.allHaveEpoch(), 0
	default:
		return true, 0
	}
}

// noteProgress notes how far what was asked for here has come, by a configuration that is or leads to the one in force:
// the next one may speak of another reshard, and not at all of an assignment. handed tells whether others may have come
// before it that this node was not told. However long the copies of a reshard took, there is time at the switch for
// everybody to learn of the new layout.
func (ad *administration) noteProgress(c *view.Configuration, maybeSkipped bool) {
	reshard := &c.Reshard
	for _, p := range ad.requests {
		if !p.proposed {
			continue // whatever has its number is another request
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
			p.skipped = (p.skipped || maybeSkipped) && (a == nil || a.Stage != view.Learning) // a stage never comes back
		}
	}
}

// assignedBy is the replica id that a request led to, zero for none that is known.
func (ad *administration) assignedBy(p *adminRequest, c *view.Configuration) causal.ReplicaID {
	outcome := p.outcome
	if i := c.MemberOf(ad.identity.Life); !p.decided && i >= 0 && c.Members[i].LastRequest == p.number {
		outcome = c.Members[i].LastOutcome
	}
	return outcome.Replica
}

// allHaveEpoch tells whether all members that are up have this configuration or a newer one.
func (ad *administration) allHaveEpoch() bool {
	return !slices.ContainsFunc(ad.others, func(i int) bool { return ad.detector.Up(i) && ad.peers[i].epoch < ad.configuration.Epoch })
}

// timeOut answers a request that waited long enough; it tells whether it did.
func (ad *administration) timeOut(p *adminRequest) bool {
	up, missing := ad.raft.majority()
	if up {
		missing = "" // it does without
	}
	switch {
	case p.decided && p.phase == view.Copying:
		return false // the leader rolls it back when it makes no progress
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
		return // of the node's own
	}
	response.ID = p.request
	response.After = ad.latest()
	ad.out.Replies = append(ad.out.Replies, response)
}

// abandon answers the administrative requests of a node that does not belong to the store any more. If
// that is what one of them was for, it is done.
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

// abortStalledReshard rolls a reshard back that makes no progress, if this node leads the log. Entries that change neither who
// owns what nor how far the reshard is are none: requests that are declined since it copies, above all.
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
	ad.log("the reshard makes no progress: it is rolled back")
	ad.requests = append(ad.requests, &adminRequest{
		operation: view.Abort{Started: reshard.Started}, deadline: ad.mono + ad.config.AdministrationWait,
	})
}

// reshardProgress is how far a reshard had come when it was last seen to move.
type reshardProgress struct {
	started, epoch uint64
	prepared       int    // members
	copied         uint64 // keys
	since          time.Duration
}

// stop answers the requests for changes of members and shards when the process may end. The changes go on without it.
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
