package kvsim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Excuses: the store may lose, refuse, doubt and suspect only for a cause in this run. Other rules
// take such things as given; these ask what they rest on. exemption_table.go has the causes that count.
const excusesRules ruleGroup = "excuses"

// unexcused is the error of something that has no cause.
func unexcused(e *excuse, format string, args ...any) error {
	return fmt.Errorf("%s, and nothing in this run excuses that (%s)", fmt.Sprintf(format, args...), e.name)
}

var _ = excusesRules.define(rule{
	name: "loss.has_a_cause", spec: 20, scenario: "membership", at: atSettled, severity: severityGuard,
	says: "A write that a client was told of is given up only if a disk or a node was lost, or a member was deleted " +
		"while a fault kept it from handing over.",
	check: func(r *run, _ *observation) error {
		for dot, w := range r.oracle.allWrites {
			if w.told && r.oracle.isWriteLost(dot) && !r.bereaved() {
				return unexcused(lostForGood, "the write %s of %s counts as lost", dot, w.key)
			}
		}
		return nil
	},
})

// bereaved tells whether the run may have lost writes.
func (r *run) bereaved() bool { return r.impact.expelled || r.excused(lostForGood, 0) }

var _ = excusesRules.define(rule{
	name: "life.ends_for_a_cause", spec: 19, scenario: "membership", at: atNewestConfig,
	says: "The life of an owner ends without a handover only if its disk or its node was lost, or an operator has " +
		"deleted it during a fault.",
	check: func(r *run, o *observation) error {
		for life := range r.died(o.before) {
			server := r.oracle.serverOf(life)
			switch asked := r.deletionAsked(server); {
			case r.excusedAt(lifeIsOver, 0, netsim.Nodes(netsim.NodeID(server))):
			case r.impact.diskLied && r.excused(diskHasLied, 0): // a lie may take back what the log of another node has applied
			case asked == 0:
				return unexcused(lifeIsOver, "the store ends the life of %s, which no operator has deleted", r.names[server])
			case !r.excused(deletedAway, asked):
				return unexcused(deletedAway, "the store ends the life of %s before it has handed over", r.names[server])
			}
		}
		return nil
	},
})

// noteExpelled notes whether a deleted member has just ended without a handover, for a cause.
func (r *run) noteExpelled(before *view.Configuration) {
	for m := range pointersTo(before.Members) {
		if m.Life == 0 || !r.oracle.newest.HasEnded(m.Life) {
			continue
		}
		if asked := r.deletionAsked(r.oracle.serverOf(m.Life)); asked != 0 && len(before.AssignmentsOf(m.Life)) > 0 && r.excused(deletedAway, asked) {
			r.impact.expelled = true
		}
	}
}

// died yields the owners whose lives have ended since a configuration, with their writes still in question.
func (r *run) died(before *view.Configuration) func(yield func(view.IncarnationID) bool) {
	return func(yield func(view.IncarnationID) bool) {
		now := r.oracle.newest
		for a := range pointersTo(before.Assignments) {
			if !now.HasEnded(a.Life) || before.HasEnded(a.Life) {
				continue
			}
			// An assignment that is gone already has retired in the same step: with or without a handover.
			after, m := now.Assignment(a.Replica), &before.Members[before.MemberOf(a.Life)]
			if (after != nil && after.Dead || after == nil && !m.Leaving && r.deletionAsked(r.oracle.serverOf(a.Life)) == 0) && !yield(a.Life) {
				return
			}
		}
	}
}

// deletionAsked is when an operator first asked to delete the present member at a server; zero: none has.
func (r *run) deletionAsked(server int) (first netsim.Time) {
	for number := range r.opStates[:r.audits] {
		f := &r.opStates[number]
		over := f.outcome == refused && f.status != wire.StatusRolledBack || f.outcome == succeeded && f.returned < r.world.Now()-r.aftermath()
		if r.plan[number].Op == wire.OpRemove && f.delivered && f.member == r.names[server] && !over && (first == 0 || f.invoked < first) {
			first = f.invoked
		}
	}
	return first
}

// deleted is what a run knows of deletions from the view.
type deleted struct {
	servers netsim.NodeSet // that were ever deleted
	invited netsim.NodeSet // whose invitation was deleted, and no life of theirs since
}

// note notes the members that an entry or a change deletes.
func (d *deleted) note(r *run, before, after *view.Configuration) {
	for m := range pointersTo(before.Members) {
		switch server := netsim.Nodes(r.serverAt(m.Address)); {
		case after.MemberAt(m.Address) >= 0:
		case m.Life == 0:
			d.invited |= server
		default:
			d.servers, d.invited = d.servers|server, d.invited&^server
		}
	}
}

var _ = excusesRules.define(rule{
	name: "join.has_a_cause", spec: 19, scenario: "membership", at: atEntry,
	says: "A deleted node comes back only by an invitation, unless it has lost the disk that knew of its deletion.",
	notes: stateUpdates{atNewestConfig: func(r *run, o *observation) { // the log may lack the entries by now
		runState[deleted](r).note(r, o.before, r.oracle.newest)
	}},
	check: func(r *run, o *observation) error {
		if o.server != nil {
			runState[deleted](r).note(r, o.before, o.after)
		}
		enter, ok := o.entry.(view.Enter)
		if !ok || o.server == nil || o.before.MemberAt(enter.Address) >= 0 || o.after.MemberAt(enter.Address) < 0 {
			return nil
		}
		server := r.serverAt(enter.Address)
		if runState[deleted](r).invited.Has(server) && r.excused(wasInvited, 0) {
			return nil
		}
		if runState[deleted](r).servers.Has(server) && !r.excusedAt(lifeIsOver, 0, netsim.Nodes(server)) {
			return unexcused(lifeIsOver, "%s was deleted from the view, and joins again without an invitation", enter.Address)
		}
		return nil
	},
})

// excuseFor is what an answer needs, nil if it needs nothing. Zero stands for no answer.
func excuseFor(op core.Op, status wire.Status) *excuse {
	switch status {
	case wire.StatusUnknown:
		return inDoubt
	case wire.StatusOverloaded:
		if op.Administers() {
			return operatorsCrowd
		}
		return overloaded
	case wire.StatusFull:
		return noRoom
	case 0, wire.StatusUnsatisfied, wire.StatusShardDown, wire.StatusForming, wire.StatusRefused, wire.StatusNoAnswer,
		wire.StatusNoMajority, wire.StatusUnconfirmed, wire.StatusMoved, wire.StatusRolledBack, wire.StatusUnfinished, wire.StatusBusy:
		return unavailable
	default:
		return nil
	}
}

var _ = excusesRules.define(rule{
	name: "failure.has_a_cause", spec: 2, at: atOperationEnd | atReply, severity: severityMinor,
	says: "A member refuses a request, leaves it in doubt or lets it wait in vain only for a cause in this run. That " +
		"is judged where the client hears it, whichever node has said it first.",
	check: func(r *run, o *observation) error {
		plan, f, s := &r.plan[o.number], &r.opStates[o.number], o.server
		e := excuseFor(plan.Op, o.status())
		switch {
		case e == nil, plan.Op.Administers() != (o.hook == atReply), r.isAudit(o.number):
			return nil // an operator's request is judged when it is answered: a change may take longer than the operator waits
		case o.response == nil && (plan.Waits || f.returned-f.invoked < second):
			return nil
		case e != noRoom && r.isOutside(s, f) && r.excused(noMember, 0):
			return nil
		case o.status() == wire.StatusForming && s.adopted == nil && r.excused(e, f.invoked):
			return nil // it needs all founders
		case (plan.Op.Administers() && e == inDoubt || r.needsLog(plan) && e == unavailable) && r.excused(noLeader, f.invoked):
			return nil
		case r.excusedAt(e, f.invoked, r.concerned(o.number)), o.status() == wire.StatusUnconfirmed && r.excused(cannotWait, f.invoked):
			return nil
		case o.status() == wire.StatusNoMajority && plan.If != unconditional && r.excused(leaseMisfits, f.invoked):
			return nil
		case r.awaitsClock(o), r.takesItsSteps(o), r.heardFullEcho(o):
			return nil
		case o.status() == wire.StatusUnknown && plan.Op.Administers() && strings.HasSuffix(o.response.Reason, " since") && r.excused(outcomeSkipped, f.invoked):
			return nil
		case o.status() == wire.StatusUnknown && plan.Op.Administers() && o.response.Reason == "" && r.excused(logCrawls, f.invoked):
			return nil
		case o.status() == wire.StatusUnknown && (r.outwaited(s, o.number) || r.madeTooLate(o.number) || r.trustedLostLife(s, f)):
			return nil
		case o.response == nil && plan.Op.Writes() && r.excused(inDoubt, f.invoked):
			return nil // its client has left before the node would say so
		case o.response == nil:
			return unexcused(e, "%s has no answer to %s for %s", r.names[s.index], plan.name(), formatSeconds(f.returned-f.invoked))
		}
		return unexcused(e, "%s answers %s with \"%s\"%s", r.names[s.index], plan.name(), o.status(), reasonSuffix(o.response.Reason))
	},
})

// noteHearsay notes what a server has just heard of a full disk, or of a lease that lasts longer than any that begins now.
func (r *run) noteHearsay(s *server) {
	h, now := &r.impact, r.world.Now()
	if beat, ok := receivedBody[*wire.Heartbeat](r); ok && beat.Full {
		h.fullSaid = now
	}
	if vote, ok := receivedBody[*wire.LeaderLease](r); ok && vote.Answer {
		if left := netsim.Time(vote.Before.Millis()-s.input.Wall) * milli; left > netsim.Time(r.scenario.Core.RetryInterval) && left <= longestLead {
			h.leaseEnd = max(h.leaseEnd, now+left)
		}
	}
}

// longestLead is how long a leaseholder waits for its clock at most.
const longestLead = 60 * second

// awaitsClock tells whether a conditional write has failed while a lease lasted that was dated ahead.
func (r *run) awaitsClock(o *observation) bool {
	fits := o.response == nil || o.status() == wire.StatusUnknown ||
		o.status() == wire.StatusNoMajority && strings.HasPrefix(o.response.Reason, "An earlier lease")
	return fits && r.plan[o.number].If != unconditional && r.impact.leaseEnd > r.opStates[o.number].invoked && r.excused(leaseIsAhead, 0)
}

// heardFullEcho tells whether a write was refused right after an echo of a disk that was full before.
func (r *run) heardFullEcho(o *observation) bool {
	since := r.opStates[o.number].invoked
	return o.status() == wire.StatusFull && r.impact.fullSaid >= max(1, since-2*netsim.Time(r.scenario.Core.HeartbeatInterval)) &&
		r.excused(fullEchoes, since) && r.excused(noRoom, 0)
}

// isOutside tells whether the server of an operation has not joined the store, or an operator's deletion has taken effect on it.
func (r *run) isOutside(s *server, f *opState) bool {
	c := r.oracle.newest
	if c == nil {
		return s.adopted == nil
	}
	member := c.MemberOf(f.life)
	return member < 0 && (s.adopted == nil || r.deletionAsked(s.index) != 0 || c.HasEnded(f.life)) || member >= 0 && c.Members[member].Leaving
}

// outwaited tells whether a server has given up on a conditional write that waits for the lease, for a cause.
func (r *run) outwaited(s *server, number int32) bool {
	f := &r.opStates[number]
	return r.scenario.VariesSettings && r.plan[number].If != unconditional && f.returned-f.invoked >= netsim.Time(s.settings.ForwardTimeout) &&
		(r.excusedAt(unavailable, f.invoked, r.concerned(number)) || r.excused(leaseMisfits, f.invoked)) && r.excused(senderIsShorter, f.invoked)
}

// madeTooLate tells whether a leaseholder has waited all its time for a conditional write, and has made it so late that a
// slowness may have kept the votes away. These take two round trips, as a question may be under way, and four syncs.
func (r *run) madeTooLate(number int32) bool {
	f, w := &r.opStates[number], r.oracle.lookupWrite(r.oracle.dotOf[number])
	if w == nil || r.plan[number].If == unconditional {
		return false
	}
	timeout := r.servers[w.server].settings.ForwardTimeout
	forLease, forVotes := netsim.Time(mandate.WaitForLease(timeout)), netsim.Time(mandate.WaitForVotes(timeout))
	left := max(forVotes, f.invoked+forLease+forVotes-w.made) // at least
	return f.returned-w.made >= left && slices.ContainsFunc(r.faults(), func(slow netsim.FaultReport) bool {
		return slices.Contains(slowing, slow.Effect.Kind) && slow.Touched > 0 && (slow.Ended == 0 || slow.Ended >= w.made) &&
			4*(slow.Effect.Amount+r.disk.Sync.Max) > left
	}) && r.excused(votesOutlast, f.invoked)
}

// noticeEvery is how many heartbeat intervals lie between two notices of a node's clock.
const noticeEvery = 16

// concerned are the nodes that an operation needs: the one that is asked, and the owners of its key. Once
// owners have changed, or if a time to live has to be known to all, that may be any node.
func (r *run) concerned(number int32) netsim.NodeSet {
	plan, f, c := &r.plan[number], &r.opStates[number], r.oracle.newest
	if !plan.Op.OnKey() || plan.TTL != 0 || c == nil || c.Epoch > 1 {
		return anywhere
	}
	nodes := netsim.Nodes(netsim.NodeID(f.server))
	for _, i := range c.Shard(c.Layout.Owner(shard.SlotOf(plan.Key))).Members {
		nodes |= netsim.Nodes(r.serverAt(c.Members[i].Address))
	}
	return nodes
}

// missedNotices tells whether a suspicion of a server may rest on a reading of a clock from before a fault.
func (r *run) missedNotices(s *server, probe core.Probe) bool {
	period := noticeEvery * netsim.Time(r.scenario.Core.HeartbeatInterval)
	since := r.world.Now() - period
	return probe == core.ProbeClockOff && r.excused(clockLooksWrong, 0) && r.excused(staleClock, since) ||
		probe == core.ProbeForwardLate && (r.excusedAt(staleStamp, since, netsim.Nodes(s.id())) ||
			r.excusedAt(staleStamp, r.lossesBegan(since-period), netsim.Nodes(s.id())) && r.excused(askedInVain, since-period) ||
			r.scenario.VariesSettings && r.excused(tooLate, since)) // the sender may have taken a slower notice than this node would
}

// heardEcho tells whether a server may have heard an echo of a member whose life is over, and misses it only now.
func (r *run) heardEcho(s *server, probe core.Probe) bool {
	if probe != core.ProbePeerDown || s.adopted == nil {
		return false
	}
	for i := range s.adopted.Members {
		justMissed := !s.machine.Up(i) && s.machine.Silent(i) <= s.settings.SuspectAfter+s.settings.HeartbeatInterval
		if justMissed && r.isMemberLost(&s.adopted.Members[i]) && r.excused(downAgain, r.world.Now()) {
			return true
		}
	}
	return false
}

// suspicions are the situations in which a node concludes that something is wrong.
var suspicions = map[core.Probe]struct {
	excuse *excuse
	does   string
}{
	core.ProbePeerDown:       {looksDown, "takes a member for down"},
	core.ProbeClockOff:       {clockLooksWrong, "takes its clock for wrong"},
	core.ProbeDiskHangs:      {noRoom, "says that its disk hangs"},
	core.ProbeForwardLate:    {tooLate, "refuses a forwarded write as late"},
	core.ProbeReshardGivenUp: {standsStill, "gives a reshard up"},
}

var _ = excusesRules.define(rule{
	name: "suspicion.has_a_cause", spec: 4, at: atProbe, severity: severityMinor,
	says: "A node takes a member for down, its clock for wrong, its disk for hanging, a write for late or a reshard " +
		"for stuck only for a cause in this run.",
	check: func(r *run, o *observation) error {
		for _, probe := range r.output.Probes {
			since := r.world.Now()
			if probe == core.ProbeReshardGivenUp {
				since -= netsim.Time(o.server.settings.ReshardPatience)
			}
			if suspicion, ok := suspicions[probe]; ok && !r.excused(suspicion.excuse, since) && !r.missedNotices(o.server, probe) && !r.heardEcho(o.server, probe) {
				return unexcused(suspicion.excuse, "%s %s", r.names[o.server.index], suspicion.does)
			}
		}
		return nil
	},
})

// votingSteps is how many changes of the voters give a new life its vote, one in a heartbeat interval.
const votingSteps = 3

// When a rule last asked for an excuse. It does so once a second: excuses last longer.
type (
	readinessAsked netsim.Time
	progressAsked  netsim.Time
)

var _ = excusesRules.define(rule{
	name: "unready.has_a_cause", spec: 32, at: atTimer, severity: severityMinor,
	says: "A member is ready, unless a cause in this run is a few seconds old at most.",
	check: func(r *run, o *observation) error {
		s, now, asked := o.server, r.world.Now(), &o.server.hot.readinessAsked
		if now < netsim.Time(*asked)+second {
			return nil
		}
		if why := s.machine.NotReadyReason(); why != "" && r.isMember(s.index) && !r.excused(notReady, now-votingSteps*netsim.Time(s.settings.HeartbeatInterval)) {
			return unexcused(notReady, "%s is not ready: %s", r.names[s.index], why)
		}
		*asked = readinessAsked(now)
		return nil
	},
})

var _ = excusesRules.define(rule{
	name: "change.goes_on", spec: 21, scenario: "membership", at: atTimer, severity: severityMinor,
	says: "While members or owners change, the configuration or a copy makes progress every few seconds, unless a " +
		"fault is in the way.",
	check: func(r *run, _ *observation) error {
		c, now, asked := r.oracle.newest, r.world.Now(), runState[progressAsked](r)
		if c == nil || now < netsim.Time(*asked)+second || now < r.impact.changed+2*r.aftermath() {
			return nil
		}
		open := slices.IndexFunc(c.Assignments, func(a view.Assignment) bool { return a.Stage != view.Serving })
		if open >= 0 && !r.excused(standsStill, now-r.aftermath()) {
			return unexcused(standsStill, "nothing has moved for %s: %s", formatSeconds(now-r.impact.changed), r.describeAssignment(&c.Assignments[open]))
		}
		*asked = progressAsked(now)
		return nil
	},
})

var _ = excusesRules.define(rule{
	name: "refusal.is_passed_on", spec: 3, scenario: "roomless", at: atReply, severity: severityMinor,
	says: "An owner that is short of memory refuses a write for good. The sender does not turn that into a doubt.",
	check: func(r *run, o *observation) error {
		reply, ok := receivedBody[*wire.Reply](r)
		if !ok || reply.Status != wire.StatusFull || reply.Reason == "" || o.response.Status != wire.StatusUnknown || o.server.adopted != o.server.former ||
			r.opStates[o.number].counter != reply.Counter || slices.Contains(r.output.Probes, core.ProbeForwardUnknown) {
			return nil // or it has just given the forward up by its timer
		}
		return fmt.Errorf("%s hears that %s was refused, and answers \"%s\"", r.names[o.server.index], r.plan[o.number].name(), o.response.Status)
	},
})
