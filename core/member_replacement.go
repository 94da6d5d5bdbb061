package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// memberReplacer gives the planner of package view its observations, and proposes its steps (§12). Every node measures
// absences, and the leader of the configuration log acts on them. One node's view proves little, so the leader first polls
// all members that are up. To evict a member, they must be a majority, and must all agree.
type memberReplacer struct {
	*placement
	raft *configLog
	lag  *lagTracker

	absences   []absence
	missed     []peerReport // reports of writes that are still missing here, oldest first
	measuredAt time.Duration
	poll       absencePoll
	loggedIn   uint64 // the epoch of the last proposal that was logged
}

// absence is the time for which a member has been down, without any message, while this node has reached a majority.
type absence struct {
	life   view.IncarnationID
	length time.Duration
}

// absencePoll is the leader's latest poll.
type absencePoll struct {
	serial    wire.Serial
	epoch     uint64
	until     time.Duration        // later responses are too old to count
	responded []view.IncarnationID // includes the leader
	overdue   []view.IncarnationID // the members that all responses list
}

// hear ends the absence of a message's sender. Any message counts, even from a member that is down because it is deaf:
// it still replicates its clients' writes, which would be lost from its eviction on.
func (r *memberReplacer) hear(sender view.IncarnationID) {
	if len(r.absences) > 0 {
		r.absences = slices.DeleteFunc(r.absences, func(a absence) bool { return a.life == sender })
	}
}

// measureAbsences is called in each heartbeat interval. A pause of this node, or a time without a majority, is no
// evidence about the others. If it counted, the first members to meet after an outage would evict the rest.
func (r *memberReplacer) measureAbsences() {
	if r.replaceAfter() == 0 {
		return
	}
	r.trackMissedWrites()
	down, elapsed := r.downIncarnations(), min(r.mono-r.measuredAt, r.config.HeartbeatInterval)
	if r.measuredAt = r.mono; !r.isMajority(len(r.others) + 1 - len(down)) {
		elapsed = 0
	}
	before := r.absences
	r.absences = nil
	for _, life := range down {
		a := absence{life: life}
		if at := slices.IndexFunc(before, func(b absence) bool { return b.life == life }); at >= 0 {
			a.length = before[at].length + elapsed
		}
		r.absences = append(r.absences, a)
	}
}

// trackMissedWrites updates missed. Unlike the reports of the lag, these outlast an outage of their sender, since one bad
// link can cause both.
func (r *memberReplacer) trackMissedWrites() {
	r.missed = slices.DeleteFunc(r.lag.addCurrentReports(r.missed), func(report peerReport) bool {
		return r.configuration.MemberOf(report.from) < 0 || !r.lag.isMissingWriteOf(report.have)
	})
}

// isLongMissed reports whether a report is half as old as Config.ReplaceAfter, and its writes may still arrive: its sender
// has been up and ahead within Config.ReplaceAfter.
func (r *memberReplacer) isLongMissed(report peerReport) bool {
	sender := r.configuration.MemberOf(report.from)
	if sender < 0 || r.mono-report.at < r.config.ReplaceAfter/2 {
		return false
	}
	return r.lag.isAhead(sender) || slices.ContainsFunc(r.missed, func(later peerReport) bool {
		return later.from == report.from && r.mono-later.at < r.config.ReplaceAfter
	})
}

// isMajority reports whether count is more than half of the members that have joined.
func (r *memberReplacer) isMajority(count int) bool { return 2*count > len(r.others)+1 }

// overdue returns the members that have been absent for Config.ReplaceAfter.
func (r *memberReplacer) overdue() (members []view.IncarnationID) {
	for _, a := range r.absences {
		if a.length >= r.config.ReplaceAfter && r.configuration.MemberOf(a.life) >= 0 {
			members = append(members, a.life)
		}
	}
	return members
}

// evictable returns the members that this node agrees to evict.
func (r *memberReplacer) evictable() []view.IncarnationID {
	return slices.DeleteFunc(r.overdue(), func(life view.IncarnationID) bool { return r.wasImporting(life) || r.mayLackWritesOf(life) })
}

// mayLackWritesOf reports whether this node has been behind its shard for so long that it may be missing writes
// that an absent member of that shard has acknowledged. The eviction could leave one copy of them. A node that is out of
// space does not object, since it may need the eviction to drop its tombstones.
func (r *memberReplacer) mayLackWritesOf(life view.IncarnationID) bool {
	members := r.configuration.Members
	return members[r.configuration.MemberOf(life)].Shard == members[r.self].Shard && !r.readOnly && r.memory != MemoryFull &&
		!r.lag.copying && slices.ContainsFunc(r.missed, r.isLongMissed)
}

// wasImporting reports whether a member had keys of a backup left in its last heartbeat. The configuration does not know
// all imports. An eviction would hide that they are missing, and drop the tombstones that must outlast them.
func (r *memberReplacer) wasImporting(life view.IncarnationID) bool {
	return r.peers[r.configuration.MemberOf(life)].restoring
}

// observe returns the input of the planner, in which the given members are overdue.
func (r *memberReplacer) observe(overdue []view.IncarnationID) view.Observations {
	voters := r.raft.Status().Voters
	isDown := func(i int) bool { return !r.detector.Up(i) }
	hasNoVote := func(i int) bool { return len(voters) > 0 && !slices.Contains(voters, consensus.ID(r.incarnationOf(i))) }
	isOverdue := func(i int) bool { return slices.Contains(overdue, r.incarnationOf(i)) }
	return view.Observations{
		Unavailable: r.incarnationsWhere(func(i int) bool { return !r.isVoterAvailable(i) }),
		Silent:      r.incarnationsWhere(func(i int) bool { return isDown(i) && r.timeSinceHeardFrom(i) >= r.config.ForwardTimeout }),
		Overdue:     r.incarnationsWhere(isOverdue),
		Full:        r.incarnationsWhere(r.isShortOfSpace),
		Importing:   r.incarnationsWhere(func(i int) bool { return r.peers[i].restoring }),
		NonVoters:   r.incarnationsWhere(hasNoVote),
		Essential:   r.incarnationsWhere(func(i int) bool { return isOverdue(i) && !r.raft.canLoseVoter(r.incarnationOf(i)) }),

		ReplaceAfter: r.replaceAfter(),
	}
}

// isShortOfSpace reports whether a member is up, and rejects values for lack of memory or disk space.
func (r *memberReplacer) isShortOfSpace(member int) bool {
	if member == r.self {
		return r.memory != MemoryFree
	}
	return r.detector.Up(member) && (r.monitor.IsShortOfMemory(member) || r.peers[member].diskFull || r.hasLowDisk(member))
}

// isEnabled reports whether the cluster changes its members by itself.
func (r *memberReplacer) isEnabled() bool { return r.configuration.ReplicaCount > 0 }

// replaceAfter returns Config.ReplaceAfter, or zero if that has no effect.
func (r *memberReplacer) replaceAfter() time.Duration {
	if !r.isEnabled() {
		return 0
	}
	return max(0, r.config.ReplaceAfter)
}

// isInCharge reports whether this node proposes the planner's steps.
func (r *memberReplacer) isInCharge() bool {
	return r.isEnabled() && r.raft.Log != nil && r.raft.IsLeader() && !r.readOnly && !r.stopRequested
}

// plan returns the planner's decision if the given members are overdue.
func (r *memberReplacer) plan(overdue []view.IncarnationID) view.Decision {
	return r.configuration.PlanNext(r.observe(overdue))
}

// pollIfNeeded starts or repeats a poll if this node would propose an entry by its own observations.
func (r *memberReplacer) pollIfNeeded() {
	if !r.isInCharge() || r.plan(r.evictable()).Entry == nil {
		return
	}
	if !r.isPollOpen() {
		r.poll = absencePoll{
			serial: r.nextSerial(), epoch: r.configuration.Epoch, until: r.mono + r.config.SuspectAfter,
			responded: []view.IncarnationID{r.identity.Life}, overdue: r.evictable(),
		}
	}
	for _, member := range r.awaited() {
		r.sendToMember(member, 0, &wire.Absences{Poll: r.poll.serial, Asked: true})
	}
	if len(r.poll.responded) == 1 { // no other member may be available
		r.proposeIfAgreed()
	}
}

func (r *memberReplacer) isPollOpen() bool {
	return r.poll.epoch == r.configuration.Epoch && r.mono < r.poll.until
}

// awaited returns the members that are up, and have not responded to the latest poll.
func (r *memberReplacer) awaited() []int {
	return slices.DeleteFunc(slices.Clone(r.others), func(i int) bool {
		return !r.isPeerAvailable(i) || slices.Contains(r.poll.responded, r.incarnationOf(i))
	})
}

// receiveAbsences handles a poll or a response. A node whose location is not in the configuration yet does not respond,
// since it may be the chosen spare.
func (r *memberReplacer) receiveAbsences(from int, epoch uint64, message *wire.Absences) {
	switch sender := r.incarnationOf(from); {
	case !r.isEnabled() || epoch != r.configuration.Epoch || !r.isLocationReported():
	case message.Asked:
		r.sendToMember(from, 0, &wire.Absences{Poll: message.Poll, Overdue: r.evictable()})
	case message.Poll == r.poll.serial && r.isPollOpen() && !slices.Contains(r.poll.responded, sender):
		r.poll.responded = append(r.poll.responded, sender)
		r.narrowPoll(message.Overdue)
		r.proposeIfAgreed()
	}
}

func (r *memberReplacer) narrowPoll(overdue []view.IncarnationID) {
	r.poll.overdue = slices.DeleteFunc(r.poll.overdue, func(life view.IncarnationID) bool { return !slices.Contains(overdue, life) })
}

// proposeIfAgreed ends the poll once it is complete, and proposes the entry that its result allows. Steps that
// treat no member as overdue need only the responses of the available members.
func (r *memberReplacer) proposeIfAgreed() {
	switch awaited := r.awaited(); {
	case !r.isInCharge():
	case len(awaited) == 0 && r.isMajority(len(r.poll.responded)):
		r.poll.until = r.mono
		r.narrowPoll(r.evictable()) // a member may have returned meanwhile
		r.propose(r.plan(r.poll.overdue))
	case !slices.ContainsFunc(awaited, r.canPeerAcceptWrites):
		if next := r.plan(nil); next.Entry != nil {
			r.poll.until = r.mono
			r.propose(next)
		}
	}
}

func (r *memberReplacer) propose(next view.Decision) {
	entry := next.Entry
	if life := r.raft.endedBy(entry); r.raft.hasLiveVote(life) {
		r.raft.unseat(life) // the next poll decides on the removal
		return
	}
	if entry == nil || !r.raft.proposeEntry(entry) || next.Step.Kind == view.StepEvict || r.loggedIn == r.configuration.Epoch {
		return
	}
	r.loggedIn = r.configuration.Epoch
	if step := next.Step; step.Kind == view.StepLeave && !r.isMemberUpAt(step.Member) {
		r.warn("removing %s without handover because it is down; writes that only it had are lost", step.Member)
	} else {
		r.log("next step: %s", step)
	}
}
