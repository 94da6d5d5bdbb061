package core

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// proposeEntry sends an entry to the Raft leader. If it returns false, the entry was certainly not proposed.
func (l *configLog) proposeEntry(entry view.Entry) bool {
	l.scratch = view.AppendEntry(l.scratch[:0], entry)
	return l.Propose(bytes.Clone(l.scratch))
}

// proposeAnywhere proposes entry, through a peer if this node knows no leader.
func (l *configLog) proposeAnywhere(entry view.Entry) {
	if !l.proposeEntry(entry) && !l.IsLeader() {
		l.proposeViaPeer(entry)
	}
}

// proposeViaPeer asks another member that is up to propose entry to the Raft log on this node's behalf. It chooses a
// different member each time.
func (l *configLog) proposeViaPeer(entry view.Entry) {
	members := l.configuration.Members
	for range members {
		l.proposer = (l.proposer + 1) % len(members)
		if i := l.proposer; i != l.self && members[i].Life != 0 && l.detector.Up(i) {
			l.probe(ProbeProposedByPeer)
			l.sendToMember(i, l.latestPosition(), &wire.Propose{Entry: view.AppendEntry(nil, entry)})
			return
		}
	}
}

// receivePropose proposes an entry on behalf of a member.
func (l *configLog) receivePropose(p *wire.Propose) {
	r := codec.NewReader(p.Entry)
	view.ReadEntry(&r)
	if r.Close() != nil {
		l.probe(ProbeForeignMessage)
		return
	}
	l.Propose(p.Entry)
}

// proposeProgressReportIfNeeded proposes this node's progress report to the Raft log, if a membership change is waiting
// for one. The report lists the slots that the node has copied, and its last write under each replica id that it no
// longer uses. Like every message, the proposal is sent only once the state that it reports is durable.
func (l *configLog) proposeProgressReportIfNeeded(writesUnfinished bool) {
	l.nextReport = l.mono + l.config.HeartbeatInterval/8
	have := l.store.Applied()
	wanted := l.configuration.ReportsAwaitedFrom(l.identity.Life, have)
	wanted.Report = wanted.Report || l.owesLeavingReport(l.self)
	r := view.Report{Life: l.identity.Life, Epoch: l.configuration.Epoch}
	for _, replica := range wanted.Seal {
		slot, _ := l.configuration.Assignment(replica).Slots.First()
		r.Sealed = append(r.Sealed, causal.Dot{Replica: replica, Seq: have.At(slot).Get(replica)})
	}
	for _, replica := range wanted.Copy {
		if l.complete.Contains(&l.configuration.Assignment(replica).Slots) {
			r.Ready = append(r.Ready, replica)
		}
	}
	l.reportAwaited = wanted.Report || len(wanted.Seal) > 0 || len(wanted.Copy) > 0
	if len(r.Sealed) == 0 && len(r.Ready) == 0 && !wanted.Report || writesUnfinished {
		return
	}
	r.Have, l.maxReportEpoch = have.Clone(), r.Epoch
	l.nextReport = l.mono + l.config.HeartbeatInterval/2
	if !l.proposeEntry(r) && !l.IsLeader() { // a leader rejects it only until a membership change completes
		l.proposeViaPeer(r)
	}
}

// repeatsReport reports whether two encoded entries are progress reports that differ only in their applied vectors.
// Under steady writes, no two repetitions of a report are equal.
func repeatsReport(proposal, earlier []byte) bool {
	ra, rb := codec.NewReader(proposal), codec.NewReader(earlier)
	a, isReport := view.ReadEntry(&ra).(view.Report)
	if !isReport {
		return false
	}
	b, isReport := view.ReadEntry(&rb).(view.Report)
	return isReport && a.Life == b.Life && a.Epoch == b.Epoch && slices.Equal(a.Sealed, b.Sealed) && slices.Equal(a.Ready, b.Ready)
}

// owesLeavingReport reports whether a member is leaving and has yet to report its progress in the current epoch. It
// sends no report while it has unfinished writes, and it accepts no new ones, so a report proves that none are left.
func (l *configLog) owesLeavingReport(member int) bool {
	c := l.configuration
	m := &c.Members[member]
	return m.Leaving && !m.Unseated && c.LastReportEpoch(m.Life) < c.Epoch
}

// reportLocation proposes this node's region, zone and host to the configuration log, if the configuration has others.
func (l *configLog) reportLocation() {
	if !l.isLocationReported() {
		l.proposeAnywhere(view.Locate{Life: l.identity.Life, Location: l.config.Location, Host: l.config.PhysicalHost})
	}
}

// reportRestore proposes the entries that the configuration needs from this node for a restore to advance.
func (l *configLog) reportRestore() {
	c, i, life := l.configuration, l.imports, l.identity.Life
	isDone := i.awaited && i.areAllImportsDone()
	switch {
	case i.isTrackedBy(c) && (isDone || c.PartStage(life) == view.PartUnknown):
		l.proposeAnywhere(view.PartReport{Life: life, Part: i.part, Imported: isDone})
	case isDone, i.awaited && !i.inProgress && c.HasWholeBackups(): // or it has lost its disk, but the cluster does not need it
		l.proposeAnywhere(view.Restored{Life: life})
	}
	for _, id := range l.config.AcceptedRestores {
		if c.CanAcceptRestore(id) {
			l.proposeAnywhere(view.AcceptRestore{Backup: id})
		}
	}
}

// reportBackup executes wire.OpBackedUp. It is no administrative request, because a client that may only read must
// neither delay those, nor end the probation of a second cluster.
func (l *configLog) reportBackup(value []byte) callResult {
	r := codec.NewReader(value)
	entry, ok := view.ReadEntry(&r).(view.BackedUp)
	switch hasMajority, _ := l.majorityStatus(); {
	case !ok || r.Close() != nil:
		return callResult{status: wire.StatusInvalid, reason: "The request has no time of a backup"}
	case l.configuration.AwaitsUpgrade():
		return callResult{status: wire.StatusTooOld, reason: "A backup cannot be recorded until the cluster has finished its upgrade"}
	case l.readOnly:
		return callResult{status: wire.StatusFull, reason: l.describeOutOfSpace(l.self)}
	case !hasMajority:
		return callResult{status: wire.StatusNoMajority, reason: "No majority of the voting members is up"}
	}
	l.proposeAnywhere(entry)
	return callResult{status: wire.StatusAnswered}
}

// receiveJoinRequest proposes to admit the incarnation joiner to the cluster. The request proves that the previous
// incarnation at the same address has been given up, however old the message is, so the Raft log need not wait for that
// incarnation's vote.
func (l *configLog) receiveJoinRequest(joiner view.IncarnationID, epoch uint64, e *wire.Enter) {
	if member := l.configuration.MemberOf(joiner); member < 0 || l.configuration.IsProxy(member) {
		if at := l.configuration.MemberAt(e.Address); at >= 0 && l.incarnationOf(at) == e.Instead {
			l.MarkDead(consensus.ID(e.Instead))
		}
		if slices.Contains(l.Status().Voters, consensus.ID(e.Instead)) {
			l.probe(ProbeAmnesiacVoter)
		}
		if l.mayReplace(e.Instead, epoch) {
			l.proposeEntry(view.Enter{Address: e.Address, Life: joiner, Instead: e.Instead})
		}
	}
}

// beginEpoch records that this node has just adopted a new epoch.
func (l *configLog) beginEpoch() { l.epochSince = l.mono }

// expectReport makes the next Step check whether a new configuration needs a progress report.
func (l *configLog) expectReport() { l.reportAwaited, l.nextReport = true, l.mono }

// hastenReport lets an awaited progress report go out at once, because this node has made progress.
func (l *configLog) hastenReport() { l.nextReport = l.mono }

// reportTimer is the timer of proposeProgressReportIfNeeded.
func (l *configLog) reportTimer() timer { return timerIf(l.reportAwaited && !l.readOnly, l.nextReport) }
