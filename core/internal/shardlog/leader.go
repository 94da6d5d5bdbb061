package shardlog

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Before it evaluates a command, the leader runs a barrier: a quorum confirms its term and returns its applied vector,
// and the leader waits until it has those writes. It then has every plain write that a majority had acknowledged when
// the command arrived. One barrier serves all waiting commands, and needs no sync.

// leaderState is the state of a leader in its term.
type leaderState struct {
	barrier          uint64 // the last barrier that was begun
	confirmed        uint64 // the last barrier that is complete
	isNewlyConfirmed bool   // it was completed after the last entry was appended

	nextSeq  uint64                    // the next sequence number of this term
	building *wire.LogEntry            // the entry that commands are being added to, or nil
	overlay  map[string]overlayVersion // the writes of the unapplied entries, by key

	reachedEntry     uint64 // an entry of this term
	reached          int64  // Replica.Reached when that entry was appended
	committedReached int64  // the same for an entry of this term that has been applied

	needsEntry        bool           // an entry is needed even without commands
	appendedAt        Position       // position of the last entry of this term
	emptyEntryBarrier uint64         // the barrier that the next empty entry is waiting for, or zero
	seal              *wire.LogEntry // the seal, once it is appended
	nextReportViaPeer time.Duration
	nextSealReport    time.Duration
	announced         uint64 // the commit index that the followers have been sent

	group      group
	transfer   transfer
	nextReview time.Duration // when to consider a transfer again
}

// overlayVersion is a key's version after the unapplied entries. seq is the sequence number of its last write.
type overlayVersion struct {
	*store.Version
	seq uint64
}

// lead is the first stage of a leader.
func (l *Log) lead() stage {
	l.commitAcknowledgedEntries()
	return (*Log).confirm
}

// confirm completes a barrier, and uses it.
func (l *Log) confirm() stage {
	l.completeBarrier()
	l.appendEmptyEntryIfNeeded()
	l.ready.Evaluate = l == l.open
	return (*Log).replicate
}

// replicate begins the next barrier, and repeats the messages that are due.
func (l *Log) replicate() stage {
	if l.continueTransfer() {
		return (*Log).follow
	}
	if len(l.entries) > 0 && l.rareBranch("shard_log.step_down") {
		l.stepDown()
		return (*Log).follow
	}
	l.updateGroup()
	if l.group.deadline == 0 && l.beginBarrierIfNeeded() {
		return (*Log).confirm // this node may be a quorum by itself
	}
	if l.announced < l.applied && len(l.Voters) > 3 { // otherwise the followers commit on append
		l.sendToFollowers(0, nil)
	}
	l.reportSeal()
	l.resendLost()
	l.resendIfDue()
	if l.nextSeq%wire.IDsPerTerm > uint64(l.config.TermWrites) && len(l.entries) == 0 {
		l.stepDown() // the term is running out of sequence numbers
	}
	return nil
}

// appendEmptyEntryIfNeeded appends an entry without commands, after a barrier. Such an entry commits or replaces the
// entries of earlier terms, collects the writes of release 0.4.0, tests a successor, or seals a closed log.
func (l *Log) appendEmptyEntryIfNeeded() {
	switch {
	case (l.Stage != view.Closed || l.seal != nil) && !l.NeedsFirstEntry() && !l.needsEntry && (len(l.entries) == 0 || termOf(l.lastID()) == l.term):
		l.emptyEntryBarrier = 0
	case l.emptyEntryBarrier == 0:
		l.emptyEntryBarrier = l.lastBarrier + 1
	case l.confirmed >= l.emptyEntryBarrier:
		l.emptyEntryBarrier = 0
		if l.reserveSeqs(1, l.replica.Clock().Next(l.in.Wall, l.After)); l.Stage == view.Closed {
			l.seal = l.building
		}
		l.appendEntry()
	}
}

// commitAcknowledgedEntries applies the entries up to the last one of this term that a quorum holds.
func (l *Log) commitAcknowledgedEntries() {
	for _, e := range slices.Backward(l.entries) {
		holds := func(voter int) bool { return voter == l.self || l.voters[voter].match >= e.ID }
		if termOf(e.ID) == l.term && l.configuration.IsQuorum(l.ShardLog, holds) {
			l.commitThrough(e.ID)
			l.due = 0
			l.awaitGroup()
			return
		}
	}
}

// isBarrierWanted reports whether a command or an empty entry is waiting for a barrier.
func (l *Log) isBarrierWanted() bool {
	return l.emptyEntryBarrier > l.confirmed || l == l.open && l.in.WantsBarrier > l.confirmed
}

// beginBarrierIfNeeded begins a barrier, and reports whether it did. Barriers and entries take turns, so that under
// load each serves many commands.
func (l *Log) beginBarrierIfNeeded() bool {
	isInFlight := l.confirmed < l.barrier && l.due != 0 // otherwise nothing is waiting for it any more
	if isInFlight || len(l.entries) > 0 && termOf(l.lastID()) == l.term || !l.isBarrierWanted() {
		return false
	}
	l.lastBarrier++
	l.barrier = l.lastBarrier
	l.due = l.in.Now + l.config.RetryInterval/4
	l.observeBarrier(l.barrier)
	l.sendToFollowers(l.barrier, nil)
	return true
}

// completeBarrier ends the current barrier once a quorum has responded to it, and this node has their writes.
func (l *Log) completeBarrier() {
	if l.confirmed == l.barrier {
		return
	}
	all, waits := true, false
	isQuorum := l.configuration.IsQuorum(l.ShardLog, func(voter int) bool {
		v, id := &l.voters[voter], l.Voters[voter]
		responded := v.barrier == l.barrier && l.isPeerUp(id)
		complete := voter == l.self || responded && l.awaitWrites(v.have, id)
		all, waits = all && complete, waits || responded && !complete
		return complete
	})
	if isQuorum && (all || !l.NeedsFirstEntry()) {
		l.confirmed, l.due, l.ready.Unblocked, waits = l.barrier, 0, true, false
		l.isNewlyConfirmed = true
	}
	if !waits {
		l.repairAt = 0
	}
}

// reserveSeqs adds count sequence numbers and the time t to the entry that is being built.
func (l *Log) reserveSeqs(count int, t hlc.Time) {
	if l.building == nil {
		l.building = &wire.LogEntry{Prev: l.lastID()}
	}
	l.nextSeq += uint64(count)
	l.building.ID, l.building.Time = l.nextSeq-1, t
	l.replica.Clock().Observe(t)
}

// appendEntry appends the entry that was being built, and sends it to the followers once it is durable.
func (l *Log) appendEntry() {
	e := l.building
	e.Needs, l.building, l.needsEntry = l.appliedInSlots(), nil, false
	l.entries = append(l.entries, e)
	l.commitAcknowledgedEntries() // a sole voter commits at once
	l.persistEntries()
	l.appendedAt, l.isNewlyConfirmed = l.replica.Latest(), false
	l.sendToFollowers(0, e)
}

// sendToFollowers sends the commit index, and a barrier or an entry if there is one, to the followers that are up.
func (l *Log) sendToFollowers(barrier uint64, e *wire.LogEntry) {
	after := l.savedAt
	if e != nil {
		after = l.replica.Latest()
	}
	l.announced = l.applied
	message := &wire.LogAppend{LogHeader: l.header(), Commit: l.applied, Barrier: barrier, Entry: e}
	for voter, id := range l.Voters {
		if l.isPeerUp(id) && (e == nil || l.voters[voter].match < e.ID) {
			l.replica.Send(id, after, message)
		}
	}
}

// resendLost repeats the messages that single followers have missed during a change of the epoch.
func (l *Log) resendLost() {
	for voter, id := range l.Voters {
		v := &l.voters[voter]
		barrier, entries := v.lostBarrier && l.confirmed < l.barrier, v.lostEntries && l.appendedAt <= l.in.Durable
		if v.lostBarrier, v.lostEntries = false, false; !barrier && !entries || !l.isPeerUp(id) {
			continue
		}
		if barrier {
			l.replica.Send(id, l.savedAt, &wire.LogAppend{LogHeader: l.header(), Commit: l.applied, Barrier: l.barrier})
		}
		for _, e := range l.entries {
			if entries && v.match < e.ID {
				l.replica.Send(id, l.replica.Latest(), &wire.LogAppend{LogHeader: l.header(), Commit: l.applied, Entry: e})
			}
		}
	}
}

// resendIfDue repeats the current barrier and the uncommitted entries if the log has made no progress for a while. The
// leader of a closed log keeps sending until the seal is recorded, so that no other voter campaigns.
func (l *Log) resendIfDue() {
	switch {
	case !l.hasWork() && !l.isBarrierWanted():
		l.due = 0
		return
	case l.due == 0:
	case l.in.Now < l.due && !l.rareBranch("shard_log.resend"):
		return
	case l.confirmed < l.barrier:
		l.sendToFollowers(l.barrier, nil)
	case len(l.entries) == 0:
		l.sendToFollowers(0, nil)
	}
	repeats := l.due != 0 && l.appendedAt <= l.in.Durable // otherwise the first copy is still waiting for the sync
	l.due = l.in.Now + l.config.RetryInterval/4
	for _, e := range l.entries {
		l.due += time.Duration(sizeOf(e)) * l.config.ResendPerByte
		if repeats {
			l.sendToFollowers(0, e)
		}
	}
}

// reportSeal proposes the log's seal to the configuration log, once it is committed.
func (l *Log) reportSeal() {
	if l.seal == nil || l.applied < l.seal.ID || l.in.Now < l.nextSealReport {
		return
	}
	l.replica.Note(SealReported)
	l.nextSealReport = l.in.Now + l.config.HeartbeatInterval/2
	seal := view.Seal{Final: causal.Dot{Replica: l.id, Seq: l.seal.ID}, Time: l.seal.Time}
	// If this node knows no leader of the configuration log, there is usually none. So it rarely tries a peer.
	if !l.replica.ProposeSeal(seal) && l.in.Now >= l.nextReportViaPeer {
		l.nextReportViaPeer = l.in.Now + 2*l.config.HeartbeatInterval
		l.replica.ProposeSealViaPeer(seal)
	}
}
