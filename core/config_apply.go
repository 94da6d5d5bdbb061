package core

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// adoptConfiguration makes next the current configuration. It recomputes all derived state in the same step, so that no
// component ever acts on an older configuration.
func (m *Machine) adoptConfiguration(next *view.Configuration) {
	old := m.configuration
	isMember := next.MemberOf(m.identity.Life) >= 0
	if !isMember && (m.mayRejoin(next) || m.seeker.returnsAsSpare(next)) {
		m.restartAsNewIncarnation(next)
		return
	}
	if isMember && old != nil && !m.stage.hasEnded() && m.hasLostReportedState(old, next) {
		m.losses.abandonIdentityAfterDataLoss(causal.Dot{})
		m.restartAsNewIncarnation(next)
		return // without persisting next, which would hide the loss after a crash
	}
	m.scratch = view.AppendConfiguration(m.scratch[:0], next)
	isRestored := next == m.seeker.restored
	if !isRestored {
		if next.Enables(release.Guards) && (old == nil || !old.Enables(release.Guards)) {
			m.addRecord(recordFormat, nil, formatRecord().Value)
		}
		m.markAdoptedAt(m.addRecord(recordConfiguration, nil, m.scratch))
		if old == nil {
			m.counters.reserveBlock() // reserve request numbers now, in case the disk hangs later
		}
	}
	m.seeker.forgetRestored()
	if !isMember {
		m.handleOwnDeletion(next)
		return
	}
	m.setConfiguration(next, bytes.Clone(m.scratch))
	m.seeker.stop()
	if m.stage.hasEnded() {
		m.enterStage(stageEnding) // a deleted incarnation never serves again
	} else {
		m.enterStage(stageMember)
	}
	if old != nil {
		m.logConfigurationChanges(old, next)
	}
	m.discovery.notifyRemovedMembers(old)
	m.rebuildPeers(old)
	m.updateOwnAssignments()
	if old == nil {
		m.boundPromisesByConfiguration()
	}
	m.updateHeldSlots(old)
	m.updateReplicationPeers(m.store.Applied().Slots())
	m.rebuildMonitor()
	m.commands.adopt()
	m.replication.rebuildReplicationStreams()
	if old == nil {
		m.clocks.beginComparison()
	}
	if old == nil || old.Epoch != next.Epoch {
		if m.transfers.abortAll() { // a state transfer is valid only within one epoch
			m.probe(ProbeCopyVoided)
		}
		m.collector.beginEpoch()
		m.raft.beginEpoch()
	}
	if old == nil || old.Epoch != next.Epoch {
		m.verifier.beginEpoch(old)
	}
	if old == nil || old.Reshard.Started != next.Reshard.Started {
		m.transfers.receiver.BeginReshard()
	}
	m.raft.expectReport()
	m.raft.markEndedIncarnationsDead()
	m.raft.markUndoneMembersDead(old)
	m.dedup.forgetEnded(next)
	if m.catchUp.catchingUp && (old == nil || old.Epoch != next.Epoch) {
		m.catchUp.beginCatchUp(m.catchUp.catchUpBy) // start again: transfers and durability reports are valid only within one epoch
	}
	if old == nil && !isRestored {
		m.beginProbation()
	}
	m.imports.updateRestoreWait()
	m.router.rerouteWaitingCalls()
	m.failures.markDisplacedMembersDown(old)
	m.transfers.fetchMissingData()
}

// mayRejoin reports whether this node, whose incarnation has ended in c, may join as a new one. After an eviction during
// its restore it needs an invitation, because its imports can bring back keys whose tombstones are gone by now.
func (m *Machine) mayRejoin(c *view.Configuration) bool {
	return c.MemberAt(m.identity.Address) >= 0 || c.WasEvicted(m.identity.Life) && !m.imports.inProgress
}

func (e *nodeEnv) logConfigurationChanges(old, next *view.Configuration) {
	for _, line := range view.DescribeChanges(old, next) {
		e.log("%s", line)
	}
	for i := range old.Members {
		if gone := &old.Members[i]; next.MemberAt(gone.Address) < 0 && next.WasEvicted(gone.Life) {
			e.warn("%s was removed from the view because it has been down for too long; writes that only it had are lost", gone.Address)
		}
	}
	if next.MinRelease > old.MinRelease {
		e.log("the cluster is upgraded: its members need release %v or later", next.MinRelease)
	}
}

// hasLostReportedState reports whether the configuration next contains a progress report from this incarnation of which
// the local disk has no trace. A node reports only what is durable, so the disk must have lost durable data. Heartbeats
// cannot reveal such a loss once the replica ids of the lost writes have been dropped from version vectors.
func (m *Machine) hasLostReportedState(old, next *view.Configuration) bool {
	if next.LastReportEpoch(m.identity.Life) > m.raft.maxReportEpoch {
		return true
	}
	return next.LacksReportedWrites(m.identity.Life, m.store.Applied()) || slices.ContainsFunc(next.Assignments, func(a view.Assignment) bool {
		return a.Life == m.identity.Life && a.Claimed == old.Epoch && !m.complete.Contains(&a.Slots)
	})
}

// updateHeldSlots makes the local store hold exactly the slots assigned to this node. It also removes retired replica
// ids from the version vector of applied writes, since every replica that has finished copying has all their writes. A
// node that is still copying slots restarts its full state transfer if the new configuration has invalidated the
// previous one.
func (m *Machine) updateHeldSlots(old *view.Configuration) {
	var held, kept, ready, stale shard.Set
	for _, a := range m.own {
		held = held.Union(&a.Slots)
		if old == nil || a.Born <= old.Epoch {
			kept = kept.Union(&a.Slots) // slots held without interruption; a newer assignment may regain a lost slot
		}
		switch a.Stage {
		case view.Serving, view.Prepared:
			ready = ready.Union(&a.Slots)
		case view.Learning:
			if old != nil && !isTransferStillValid(old, a) {
				stale = stale.Union(&a.Slots)
			}
		case view.Interim, view.Closed:
		}
	}
	m.updateActiveSlots()
	had := m.store.Applied().Slots()
	complete := m.complete
	if surplus := had.Minus(&kept); !surplus.IsEmpty() {
		m.probe(ProbeSlotsDropped)
		m.dropSlots(&surplus)
		// Stop telling peers that this node has the writes of the slots that it is dropping. Heartbeats and state
		// transfer requests under the new configuration are sent only when this step is durable, and by then the disk
		// no longer lists these writes.
		m.advertised.dropSlots(&surplus)
	}
	m.transfers.rememberVoidedCopies(old, new(stale.Minus(&ready)), &kept)
	m.addSlots(&held)
	isForked := old != nil && revivesReplica(old, m.configuration)
	if isForked {
		m.store.RebuildTransferIndex()
	}
	if old == nil || isForked || len(old.Retirements) != len(m.configuration.Retirements) {
		m.store.RemoveReplicas(m.isRetired) // also after a restart, since their writes are still on disk
	}
	if old != nil && len(old.Retirements) != len(m.configuration.Retirements) {
		m.markDirty()
	}
	m.keepComplete(new(kept.Minus(&stale)))
	m.markComplete(&ready)
	m.resumeOwnWrites()
	if !had.Contains(&held) || m.complete != complete || m.dirty {
		m.persistReplicaState()
	}
}

// revivesReplica reports whether next has a replica id that was retired in old. That happens only if a disk has lost
// synced entries of the configuration log, and its voters have decided them again.
func revivesReplica(old, next *view.Configuration) bool {
	for a := range next.Writers {
		if a.Replica < old.NextReplica && old.Assignment(a.Replica) == nil {
			return true
		}
	}
	return false
}

// isTransferStillValid reports whether a full state transfer that was made under the configuration old is still usable
// for the shard assignment a. It is if old already contained a, and a's transfers have not been invalidated since.
func isTransferStillValid(old *view.Configuration, a *view.Assignment) bool {
	was := old.Assignment(a.Replica)
	return was != nil && was.Since == a.Since
}

// receiveRaft handles a Raft message.
func (m *Machine) receiveRaft(from view.IncarnationID, r *wire.Raft) {
	switch m.raft.Step(consensus.ID(from), r.Payload) {
	case consensus.Rollback:
		m.losses.abandonIdentityAfterDataLoss(causal.Dot{})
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
		voters := m.raft.Status().Voters
		m.raft.Ready(out)
		if len(out.Records)+len(out.Messages)+len(out.Committed) == 0 && out.Installed.Index == 0 && !out.Compact {
			return
		}
		m.raft.persistRecords(out.Records)
		m.raft.noteSettledVoters(voters)
		for _, message := range out.Messages {
			if to := m.configuration.MemberOf(view.IncarnationID(message.To)); to >= 0 && to != m.self {
				m.sendToMember(to, m.latestPosition(), &wire.Raft{Payload: message.Payload})
			}
		}
		if out.Installed.Index > 0 {
			m.raft.applySnapshot(out.Installed.Data)
			if m.raft.committed != nil && m.raft.committed.Index > m.configuration.Index {
				m.adoptReceivedConfiguration(m.raft.committed)
			}
		}
		m.applyConfigLogEntries(out.Committed)
		if m.raft.Log == nil || m.isWorkOver() {
			return // the incarnation has ended
		}
		m.raft.scheduleCompaction(out.Compact || len(out.Committed) > 0 && m.rareBranch("config_log.compact"))
		if m.raft.IsLeader() && len(out.Committed) > 0 {
			m.raft.reconcileVoters()
		}
	}
}

// applyConfigLogEntries applies committed Raft entries to the cluster configuration. The node switches only to the
// configuration after the last entry, and only if no peer has sent a newer one, so that it never serves or writes under
// an outdated configuration.
func (m *Machine) applyConfigLogEntries(entries []consensus.Entry) {
	if m.raft.committed == nil || m.isWorkOver() {
		return
	}
	for i := range entries {
		if m.raft.applyEntry(&entries[i]) && m.raft.committed.Index > m.configuration.Index {
			m.administration.updateRequestProgress(m.raft.committed, false)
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

// adoptEncodedConfiguration adopts a configuration received from a peer, if it is newer.
func (m *Machine) adoptEncodedConfiguration(encoded []byte) {
	if m.seeker.isKnownConfiguration(encoded) {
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
