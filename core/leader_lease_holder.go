package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The owner that has the lease, or wants it: what it asks the others, and what it may do with their votes.

// holder is what a node knows that has the lease, or wants it.
type holder struct {
	ballot     mandate.Ballot // zero: it does not
	owners     uint64         // among whom, as a hash
	floor      hlc.Time       // the next ballot is later than this
	round      uint64         // number of the last question
	wants      uint64         // times that a call began to wait for votes
	repeated   uint64         // wants when a question was last repeated at once
	asks       bool           // the voters are asked at the end of this step
	knows      bool           // what a quorum of the owners had when they voted
	knowsAll   bool           // and what all of them had
	superseded bool           // it decides nothing more, and waits for the votes on what it has made
	votes      []vote         // of the other owners
	rest       time.Duration  // before which this node does not ask for another ballot
}

// isActive tells whether this node has the lease, or asks for votes.
func (h *holder) isActive() bool { return h.ballot != mandate.Ballot{} }

// isDeciding tells whether this node has the lease or asks for it, and means to keep it.
func (l *lease) isDeciding() bool { return !l.readOnly && l.holder.isActive() && !l.holder.superseded }

// vote is what another owner has answered.
type vote struct {
	replica    causal.ReplicaID
	life       view.IncarnationID
	round      uint64          // of the last question that it has answered; zero: none
	until      hlc.Time        // up to which it has granted the lease
	before     hlc.Time        // up to which it had granted it to others
	refuses    bool            // it votes for a later ballot
	last       bool            // its replica id is closed, as it knows: it votes no more among these owners
	first      causal.Coverage // what it had when it first voted for this ballot
	have       causal.Coverage
	asked      time.Duration // when it was last asked
	wants      uint64        // holder.wants then
	unanswered bool          // and has not answered since
}

// mayDecide tells whether this node may decide on a call now.
func (l *lease) mayDecide(c *call) bool {
	if !l.isDeciding() || !l.hasQuorumState() {
		return false
	}
	date := l.minTimestamp(c)
	if before := l.start(); date <= before {
		if before == mandate.Unknown || before.Millis()-l.wall <= maxClockLead.Milliseconds() {
			return false // the clock does not go there before its time: keys would expire early
		}
		l.advanceClock(before)
		date = l.minTimestamp(c)
	}
	return date <= l.end()
}

// acquire is mayDecide, and asks for the lease where the answer is no.
func (l *lease) acquire(c *call) bool {
	if l.mayDecide(c) {
		return true
	}
	l.holder.wants++
	l.needs = max(l.needs, c.context.Clock)
	l.campaign()
	return l.mayDecide(c)
}

// nextRound is the least number of a question to the voters that has not been asked yet.
func (l *lease) nextRound() uint64 { return l.holder.round + 1 }

// wantVotes has the voters asked on behalf of a result that has begun to wait for them.
func (l *lease) wantVotes() {
	l.holder.wants++
	l.holder.asks = true
}

// askWanted ends a step: one question serves all results of the step.
func (l *lease) askWanted() {
	if l.holder.asks {
		l.holder.asks = false
		l.askVoters()
	}
}

// end is the time up to which this node may date what it decides.
func (l *lease) end() hlc.Time {
	until := []hlc.Time{l.Until}
	for i := range l.holder.votes {
		until = append(until, l.holder.votes[i].until)
	}
	return mandate.Lent(until)
}

// start is the time after which this node must date what it decides.
func (l *lease) start() hlc.Time {
	before := []hlc.Time{l.Before}
	for i := range l.holder.votes {
		if v := &l.holder.votes[i]; v.round != 0 {
			before = append(before, v.before)
		} else {
			before = append(before, mandate.Unknown)
		}
	}
	return mandate.Begins(before)
}

// mayHaveMissed tells whether an earlier leaseholder may have made a write after a time that is not here. An owner decides nothing
// more once it has voted, so no such write is left when this node has what all had then.
func (l *lease) mayHaveMissed(after hlc.Time) bool {
	h := &l.holder
	if start := l.start(); start == 0 || after > start {
		return false
	}
	h.knowsAll = h.knowsAll || !slices.ContainsFunc(h.votes, func(v vote) bool {
		_, _, lacks := l.findMissingPeerWrite(v.first)
		return v.round == 0 || lacks
	})
	return !h.knowsAll
}

// hasQuorumState tells whether this node has what a quorum of the owners had when they voted, and goes to get it.
func (l *lease) hasQuorumState() bool {
	h := &l.holder
	if h.knows {
		return true
	}
	know := 1
	for i := range h.votes {
		v := &h.votes[i]
		if v.round == 0 {
			continue
		}
		if missing, slot, lacks := l.findMissingPeerWrite(v.first); lacks {
			l.copier.startRepair(missing, slot, l.configuration.MemberOf(v.life))
		} else {
			know++
		}
	}
	h.knows = 2*know > len(h.votes)+1
	return h.knows
}

// campaign asks the other owners for the lease, or to have it for longer.
func (l *lease) campaign() {
	l.stepDown()
	if l.readOnly || l.mono < l.holder.rest || !l.isInSync() {
		return
	}
	if !l.holder.isActive() {
		if l.stopRequested || l.successor() >= 0 || !l.othersYielded() {
			return
		}
		l.handover = handover{}
		h := holder{
			ballot: mandate.Ballot{Time: l.clock.Next(l.wall, max(l.Ballot.Time, l.holder.floor)), Replica: l.replica},
			owners: l.owners, round: l.holder.round, wants: l.holder.wants,
		}
		for _, member := range l.servedShard.Serving {
			if member != l.self {
				h.votes = append(h.votes, vote{replica: l.configuration.Members[member].Replica, life: l.incarnationOf(member)})
			}
		}
		l.holder = h
		l.probe(ProbeMandateSought)
		l.persistReplicaState()
	}
	l.askVoters()
}

// campaignOnceInSync ends a step: calls that wait for what new owners have go on as soon as this node has it.
func (l *lease) campaignOnceInSync() {
	if l.open && !l.inSync && l.deciding.len() > 0 && !l.holder.isActive() {
		l.campaign()
	}
}

// askVoters asks the voters whose answer a call waits for: one question at a time, for all calls that have come.
func (l *lease) askVoters() {
	h := &l.holder
	if !h.isActive() || l.readOnly || len(h.votes) > 0 && !slices.ContainsFunc(h.votes, l.isDue) {
		return
	}
	if !h.superseded {
		until, now := l.Until, max(hlc.At(l.wall), l.clock.Highest(), l.needs)
		if term := l.config.RetryInterval.Milliseconds(); until.Millis()-now.Millis() < term/2 {
			until = now + hlc.At(term)
		}
		l.grant(h.ballot, until)
	}
	h.round, _ = l.numbers.allocate() // an answer to a process before this one is an answer to nothing that this one asks
	question := &wire.LeaderLease{Owners: h.owners, Round: h.round, Ballot: h.ballot, Until: l.Until}
	for i := range h.votes {
		if v := &h.votes[i]; l.isDue(*v) {
			v.asked, v.unanswered, v.wants = l.mono, true, h.wants
			if member := l.configuration.MemberOf(v.life); member >= 0 {
				l.sendToMember(member, l.latestPosition(), question)
			}
		}
	}
}

// isDue tells whether a voter is to be asked again.
func (l *lease) isDue(v vote) bool {
	return !v.unanswered && v.wants < l.holder.wants || v.asked == 0 || l.mono-v.asked >= l.config.RetryInterval/4
}

// receiveVote takes an answer. One for another ballot says that another owner has the lease.
func (l *lease) receiveVote(from int, epoch uint64, said *wire.LeaderLease) {
	h := &l.holder
	if said.Ballot != h.ballot {
		h.floor = max(h.floor, said.Ballot.Time)
		if h.isActive() && said.Ballot.Compare(h.ballot) > 0 {
			l.outvoted(l.incarnationOf(from))
		}
		return
	}
	for i := range h.votes {
		v := &h.votes[i]
		if v.life != l.incarnationOf(from) || said.Round <= v.round {
			continue
		}
		if v.round == 0 {
			v.first = said.Have
		}
		v.round, v.until, v.before, v.have, v.unanswered = said.Round, said.Until, said.Before, said.Have, false
		a := l.configuration.Assignment(v.replica)
		v.last = epoch >= l.configuration.Epoch && (a == nil || a.Stage == view.Closed)
	}
	l.countVotes()
	l.askOnceMore()
	l.stepDown()
}

// askOnceMore repeats the question at once if all voters that are up have answered, and too few of them
// had a write. The question may have overtaken that write, and its client has little time left.
func (l *lease) askOnceMore() {
	h := &l.holder
	awaited := func(v vote) bool {
		member := l.configuration.MemberOf(v.life)
		return v.unanswered && member >= 0 && l.isPeerAvailable(member)
	}
	if h.repeated == h.wants || !l.hasUnconfirmed() || slices.ContainsFunc(h.votes, awaited) {
		return
	}
	l.wantVotes()
	h.repeated = h.wants
}

// outvoted notes that an owner votes for a later ballot. The others may be enough still for what has been made.
func (l *lease) outvoted(life view.IncarnationID) {
	h, left := &l.holder, 1
	for i := range h.votes {
		v := &h.votes[i]
		v.refuses = v.refuses || v.life == life
		if !v.refuses {
			left++
		}
	}
	h.superseded = true
	if 2*left <= len(h.votes)+1 {
		l.resign()
	}
	l.stepDown()
}

// hasQuorum tells whether a quorum of the owners has what a call has met or made, and votes for this node still.
func (l *lease) hasQuorum(c *call) bool {
	h := &l.holder
	votes := 1
	for i := range h.votes {
		v := &h.votes[i]
		if v.round == 0 || v.round < c.round {
			continue
		}
		if _, lacks := l.configuration.Missing(c.slot, v.have.At(c.slot), causal.Vector{c.result.dot}); !lacks || c.result.dot.Seq == 0 {
			votes++
		} else if v.last && l.isInherited(c) {
			votes++ // a former owner takes no more writes, and no later leaseholder can have its vote
		}
	}
	return 2*votes > len(h.votes)+1
}

// isInherited tells whether more than half of the replicas of now are known to have what a call has made.
func (l *lease) isInherited(c *call) bool {
	have, _ := l.confirmer.countReplicas(c, &c.result)
	return 2*have > len(l.replicaMembersFor(c))
}

// countVotes answers the calls that have enough votes, and decides on those that have waited for the lease.
func (l *lease) countVotes() {
	for _, c := range l.deciding.all() {
		switch {
		case !c.isWaiting() || c.contest != nil:
		case !c.decided:
			if l.mayDecide(c) {
				l.host.serveWhenDependenciesMet(c)
			}
		case l.hasQuorum(c):
			l.host.respondWhenConfirmed(c, c.result)
		}
	}
	if l.deciding.len() > 0 {
		l.askVoters()
	}
}

// giveUp answers a call for which too few owners have voted.
func (l *lease) giveUp(c *call) {
	if c.made() && c.contest != nil { // it has its votes
		c.contest = nil
		l.host.respondWhenConfirmed(c, c.result)
		return
	}
	if c.made() {
		l.probe(ProbeConditionUnknown)
		l.host.respond(c, callResult{status: wire.StatusUnknown})
		return
	}
	if c.locked {
		l.host.respond(c, callResult{status: wire.StatusBusy, reason: keyLocked})
		return
	}
	l.host.respond(c, callResult{status: wire.StatusNoMajority, reason: cmp.Or(l.earlierLease(c), l.noQuorum()) + nothingWritten})
}

// earlierLease says that a call has a quorum and waits for the end of an earlier lease, "" if that is not so.
func (l *lease) earlierLease(c *call) string {
	end := l.start()
	if !l.holder.isActive() || end == mandate.Unknown || l.minTimestamp(c) > end {
		return ""
	}
	left := time.Duration(end.Millis()-l.wall) * time.Millisecond
	return fmt.Sprintf("An earlier lease on the key lasts for another %s by the clock of %s; a clock may have been ahead", left, l.addressOf(l.self))
}

// check tells whether a call waits though enough owners have voted for its result.
func (l *lease) check() error {
	for _, c := range l.deciding.all() {
		if c.isWaiting() && c.decided && c.contest == nil && l.hasQuorum(c) {
			return fmt.Errorf("a call for %q waits for votes, and has enough", c.key)
		}
	}
	return nil
}
