package core

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// configLog is this node's replica of the configuration log, the Raft log that decides membership and slot ownership
// (§11).
type configLog struct {
	*replicaState
	imports *backupImporter
	configLogState
}

// configLogState is the part of configLog that is discarded when the node leaves the cluster.
type configLogState struct {
	*consensus.Log // nil until this node belongs to a cluster
	output         consensus.Output
	committed      *view.Configuration // as of the applied entries; the current configuration may be newer; nil before the first snapshot
	compactDue     bool                // the log has requested compaction

	reportAwaited bool          // the configuration needs a progress report from this node
	nextReport    time.Duration // earliest time of the next report
	proposer      int           // the member last asked to propose an entry
	epochSince    time.Duration // when this node adopted the current epoch
	nextUnseat    time.Duration // earliest time to propose view.VoterRemoved again

	unseating      view.IncarnationID // as leader: the member that loses its vote before its eviction
	unseatingUntil time.Duration      // a poll must confirm that by this time

	// maxReportEpoch is the highest epoch in which this incarnation can have reported: that of the configuration on
	// disk at boot, or of its last report since.
	maxReportEpoch uint64
}

// open creates this node's copy of the Raft log. The log is restored from the disk records of an earlier run, or
// bootstrapped with the initial members, or left empty until the leader sends a snapshot.
func (l *configLog) open(initial []view.InitialMember, records []consensus.Record) error {
	config := consensus.Config{
		Self: consensus.ID(l.identity.Life), Random: rand.New(rand.NewPCG(l.random.Uint64(), l.random.Uint64())),
		HeartbeatInterval: l.config.HeartbeatInterval,
		ElectionTimeout:   max(l.config.SuspectAfter, 2*l.config.HeartbeatInterval),
		CompactAfter:      l.config.Limits.Entries,
		Limits:            l.config.Limits.configLogLimits(),
		Affinity:          l.affinity,
		Repeats:           repeatsReport,
	}
	for _, f := range initial {
		config.Founders = append(config.Founders, consensus.ID(f.Life))
	}
	slices.Sort(config.Founders)
	if initial != nil {
		config.Genesis = l.encoded
	}
	log, err := consensus.New(config, records)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	l.Log, l.committed = log, nil
	return nil
}

// openEmpty creates the Raft log of a node that has nothing on disk, which cannot fail, and starts the log's timers.
func (l *configLog) openEmpty(initial []view.InitialMember) {
	if err := l.open(initial, nil); err != nil {
		panic(err)
	}
	l.Tick(l.mono)
}

// receiveRaft handles a Raft message.
func (m *Machine) receiveRaft(from view.IncarnationID, r *wire.Raft) {
	switch m.raft.Step(consensus.ID(from), r.Payload) {
	case consensus.Rollback:
		m.abandonIdentityAfterDataLoss(causal.Dot{})
	case consensus.Malformed, consensus.Misdirected:
		m.probe(ProbeForeignMessage)
	case consensus.Stepped, consensus.Ignored:
	}
}

// processConfigLogOutput processes the output of the configuration log and applies committed entries. Raft messages are
// sent only once all disk records of the step are durable; see package consensus.
func (m *Machine) processConfigLogOutput() {
	if m.raft.Log == nil || m.readOnly {
		return
	}
	m.raft.compactIfDue()
	for m.raft.HasReady() {
		out := &m.raft.output
		out.Reset()
		m.raft.Ready(out)
		if len(out.Records)+len(out.Messages)+len(out.Committed) == 0 && out.Installed.Index == 0 && !out.Compact {
			return
		}
		m.raft.persistRecords(out.Records)
		for _, message := range out.Messages {
			if to := m.configuration.MemberOf(view.IncarnationID(message.To)); to >= 0 && to != m.self {
				m.sendToMember(to, m.latestPosition(), &wire.Raft{Payload: message.Payload})
			}
		}
		if out.Installed.Index > 0 {
			m.raft.committed = m.configuration
			if !bytes.Equal(out.Installed.Data, m.encoded) { // after a false sync, equal indexes prove nothing
				m.raft.committed = m.decodeConfiguration(out.Installed.Data)
			}
			if m.raft.committed != nil && m.raft.committed.Index > m.configuration.Index {
				m.adoptReceivedConfiguration(m.raft.committed)
			}
		}
		m.applyConfigLogEntries(out.Committed)
		if m.raft.Log == nil {
			return // the incarnation has ended
		}
		m.raft.compactDue = out.Compact
		if m.raft.IsLeader() && len(out.Committed) > 0 {
			m.raft.reconcileVoters()
		}
	}
}

// compactIfDue replaces the older part of the log with a snapshot, if the log requested that in an earlier step.
// Compacting in a later step ensures that every message is sent only after all disk records of its own step are
// durable. compactIfDue never waits for the log to catch up with the current configuration, since that may depend on a
// follower that needs the snapshot.
func (l *configLog) compactIfDue() {
	if !l.compactDue || l.committed == nil {
		return
	}
	l.compactDue = false
	l.output.Reset()
	state := l.encoded
	if l.committed != l.configuration {
		state = view.AppendConfiguration(nil, l.committed)
	}
	l.Compact(state, &l.output)
	l.persistRecords(l.output.Records)
}

// applyConfigLogEntries applies committed Raft entries to the cluster configuration. The node switches only to the
// configuration after the last entry, and only if no peer has sent a newer one, so that it never serves or writes under
// an outdated configuration.
func (m *Machine) applyConfigLogEntries(entries []consensus.Entry) {
	if m.raft.committed == nil {
		return
	}
	for i := range entries {
		r := codec.NewReader(entries[i].Data)
		if entry := view.ReadEntry(&r); r.Close() == nil {
			m.raft.committed, _ = m.raft.committed.Apply(entries[i].Index, entry)
			if m.raft.committed.Index > m.configuration.Index {
				m.administration.updateRequestProgress(m.raft.committed, false)
			}
		}
	}
	if m.raft.committed.Index > m.configuration.Index {
		m.adoptConfiguration(m.raft.committed)
	} else if n := len(entries); n > 0 && entries[n-1].Index > m.configuration.Index && m.raft.contradictsConfiguration() {
		corrected := *m.raft.committed
		corrected.Index = entries[n-1].Index // so that it replaces the other members' copies too
		m.adoptReceivedConfiguration(&corrected)
	}
}

// contradictsConfiguration reports whether the applied entries lead to another state than the current configuration.
// If the log has passed that configuration's index, it was copied from a peer, and a false sync has undone its entries.
func (l *configLog) contradictsConfiguration() bool {
	if l.committed == l.configuration {
		return false
	}
	state := *l.committed
	state.Index = l.configuration.Index
	return !bytes.Equal(view.AppendConfiguration(nil, &state), view.AppendConfiguration(nil, l.configuration))
}

// adoptEncodedConfiguration adopts a configuration received from a peer, if it is newer.
func (m *Machine) adoptEncodedConfiguration(encoded []byte) {
	if m.isKnownConfiguration(encoded) {
		return
	}
	if next := m.decodeConfiguration(encoded); next != nil {
		m.adoptReceivedConfiguration(next)
	}
}

// adoptReceivedConfiguration switches to a newer cluster configuration that arrived as a complete copy, rather than as
// Raft log entries.
func (m *Machine) adoptReceivedConfiguration(next *view.Configuration) {
	m.administration.updateRequestProgress(next, true)
	m.adoptConfiguration(next)
}

// decodeConfiguration decodes a configuration. It returns nil if the data is malformed or belongs to another cluster.
func (m *Machine) decodeConfiguration(encoded []byte) *view.Configuration {
	r := codec.NewReader(encoded)
	c := view.ReadConfiguration(&r)
	if r.Close() != nil || c.Cluster != m.configuration.Cluster {
		m.probe(ProbeForeignMessage)
		return nil
	}
	return c
}

// isKnownConfiguration reports whether encoded belongs to this cluster and is no newer than the current configuration,
// or than the one that removed this node. That is true of most received configurations, which then need no decoding.
func (m *Machine) isKnownConfiguration(encoded []byte) bool {
	r := codec.NewReader(encoded)
	cluster, index := view.ReadClusterIDAndIndex(&r)
	if m.configuration == nil {
		return m.stage == stageDeleted && cluster == m.deletion.Cluster && index <= m.deletion.Index
	}
	return cluster == m.configuration.Cluster && index <= m.configuration.Index
}

// proposeEntry sends an entry to the Raft leader. If it returns false, the entry was certainly not proposed.
func (l *configLog) proposeEntry(entry view.Entry) bool {
	l.scratch = view.AppendEntry(l.scratch[:0], entry)
	return l.Propose(bytes.Clone(l.scratch))
}

// reconcileVoters aligns the Raft membership with the cluster's members, if this node is the leader. A member that is
// being deleted is removed from the Raft group before it is removed from the cluster; see view.VoterRemoved.
func (l *configLog) reconcileVoters() {
	if !l.IsLeader() || l.hasPendingEviction() {
		return
	}
	members, bySeniority := l.configuration.Members, func(a, b view.Member) int { return cmp.Compare(a.Joined, b.Joined) }
	if !slices.IsSortedFunc(members, bySeniority) {
		members = slices.Clone(members)
		sort.SliceStable(members, func(i, j int) bool { return bySeniority(members[i], members[j]) < 0 })
	}
	desired := make([]consensus.ID, 0, len(members))
	for i := range members {
		if life := members[i].Life; life != 0 && !l.isUnseating(life) && (!members[i].Leaving || l.mustKeepVote(life)) {
			desired = append(desired, consensus.ID(life))
		}
	}
	l.ReconcileMembers(desired)
	if l.mono < l.nextUnseat {
		return
	}
	status := l.Status()
	for i := range members {
		life := members[i].Life
		if members[i].Leaving && !members[i].Unseated && !slices.Contains(status.Voters, consensus.ID(life)) &&
			!l.mayBeRestoringBackup(life) && !l.mayHaveUnfinishedWrites(life) {
			l.proposeEntry(view.VoterRemoved{Life: life})
			l.nextUnseat = l.mono + l.config.HeartbeatInterval/2
		}
	}
}

// mayBeRestoringBackup reports whether a member is still importing a backup, or has yet to report whether it is. A
// member does not leave before its imports are done.
func (l *configLog) mayBeRestoringBackup(incarnation view.IncarnationID) bool {
	i := l.configuration.MemberOf(incarnation)
	if i == l.self {
		return l.imports.inProgress
	}
	return l.peers[i].restoring || !l.peers[i].restoreStateKnown && l.detector.Up(i)
}

// majorityStatus reports whether enough Raft voters appear to be up to commit an entry. missing lists the unavailable
// voters, for error messages.
func (l *configLog) majorityStatus() (up bool, missing string) {
	var dead, away []string // dead: voters with data loss, if there are too many; away: all other missing voters
	seen := func(id consensus.ID) bool {
		i := l.configuration.MemberOf(view.IncarnationID(id))
		return i >= 0 && l.detector.Up(i) && !l.peers[i].diskFull
	}
	status := l.Status()
	for _, id := range status.Voters {
		i, name := l.configuration.MemberOf(view.IncarnationID(id)), "a former member"
		if i >= 0 {
			name = l.addressOf(i)
		}
		switch {
		case status.Lost && l.IsDead(id):
			dead = append(dead, name)
		case i >= 0 && l.peers[i].diskFull:
			away = append(away, name+" (its disk is full)")
		case l.IsDead(id) || !seen(id):
			away = append(away, name)
		}
	}
	slices.Sort(dead)
	slices.Sort(away)
	missing = strings.Join(away, ", ")
	switch {
	case !status.Lost:
	case len(away) == 0:
		missing = strings.Join(dead, ", ") + ", permanently: too many have lost their data"
	default:
		missing += " for now, and " + strings.Join(dead, ", ") + " permanently: too many have lost their data"
	}
	return len(status.Voters) == 0 || l.HasQuorum(seen), missing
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

// isVoterSetReady reports whether, as far as this node knows, the Raft group can tolerate the loss of another voter.
// That requires that no voter has been removed or lost its data, and that this node is a voter unless there are enough
// others. With two voters, this node must also know that the last change of voters is complete, or it could not commit
// entries alone.
func (l *configLog) isVoterSetReady() bool {
	status := l.Status()
	voters := status.Voters
	if len(voters) == 2 && !status.Settled {
		return false
	}
	gone := slices.ContainsFunc(voters, func(id consensus.ID) bool { return l.configuration.MemberOf(view.IncarnationID(id)) < 0 })
	leaving := l.configuration.Members[l.self].Leaving
	return !gone && (leaving || len(voters) >= consensus.MaxVoters || slices.Contains(voters, consensus.ID(l.identity.Life)))
}

// markEndedIncarnationsDead marks the nodes that were removed or lost their data as dead, so that Raft does not wait
// for their votes. That is safe even if one of them is still running; see package consensus.
func (l *configLog) markEndedIncarnationsDead() {
	if l.Log == nil {
		return
	}
	for _, life := range l.configuration.Ended {
		l.MarkDead(consensus.ID(life))
	}
}

// persistRecords adds the records of the configuration log to this Step's records.
func (l *configLog) persistRecords(records []consensus.Record) {
	for _, r := range records {
		l.addRecord(recordConfigLog, r.Key, r.Value)
	}
}
