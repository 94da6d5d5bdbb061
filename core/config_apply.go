package core

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// adoptConfiguration makes next the current configuration. It recomputes all derived state in the same step, so that no
// component ever acts on an older configuration.
func (m *Machine) adoptConfiguration(next *view.Configuration) {
	old := m.configuration
	m.scratch = view.AppendConfiguration(m.scratch[:0], next)
	if next != m.restored {
		if next.MinRelease >= release.V060 {
			m.requireSchema(namesSchema)
		} else if next.HasShardLogs() {
			m.requireSchema(shardLogSchema)
		}
		m.adoptedAt = m.addRecord(recordConfiguration, nil, m.scratch)
		if old == nil {
			m.counters.reserveBlock() // reserve request numbers now, in case the disk hangs later
		}
	}
	m.restored = nil
	if next.MemberOf(m.identity.Life) < 0 {
		if next.MemberAt(m.identity.Address) >= 0 || next.WasEvicted(m.identity.Life) { // a new incarnation may join
			m.restartAsNewIncarnation(next)
		} else {
			m.handleOwnDeletion(next)
		}
		return
	}
	if old != nil && !m.stage.hasEnded() && m.hasLostReportedState(old, next) {
		m.abandonIdentityAfterDataLoss(causal.Dot{})
		m.restartAsNewIncarnation(next)
		return
	}
	m.configuration, m.encoded, m.bootstrapper = next, bytes.Clone(m.scratch), nil
	if m.stage.hasEnded() {
		m.stage = stageEnding // a deleted incarnation never serves again
	} else {
		m.stage = stageMember
	}
	if old != nil {
		m.logConfigurationChanges(old, next)
	}
	m.self = next.MemberOf(m.identity.Life)
	m.discovery.notifyRemovedMembers(old)
	m.rebuildPeers(old)
	m.updateOwnAssignments()
	if old == nil && !m.promises.saved {
		m.promises.epoch, m.promises.ownSeq = next.Epoch, m.lastOwnWriteSeq()
	}
	m.updateHeldSlots(old)
	m.updateReplicationPeers(m.store.Applied().Slots())
	m.rebuildMonitor()
	m.commands.adopt()
	m.rebuildReplicationStreams()
	if old == nil {
		m.clocks.requireClockConfirmation()
	}
	if old == nil || old.Epoch != next.Epoch {
		if m.transfers.abortAll() { // a state transfer is valid only within one epoch
			m.probe(ProbeCopyVoided)
		}
		m.collector.next, m.collector.ready = causal.Context{}, false
		m.raft.epochSince = m.mono
	}
	if old == nil || old.Epoch != next.Epoch || old.MinRelease != next.MinRelease {
		m.verifier.beginEpoch(old)
	}
	if old == nil || old.Reshard.Started != next.Reshard.Started {
		m.transfers.receiver.BeginReshard()
	}
	m.raft.reportAwaited, m.raft.nextReport = true, m.mono
	m.raft.markEndedIncarnationsDead()
	m.dedup.windows = slices.DeleteFunc(m.dedup.windows, func(e *dedupWindow) bool { return next.HasEnded(e.life) })
	if m.catchingUp && (old == nil || old.Epoch != next.Epoch) {
		m.beginCatchUp(m.catchUpBy) // start again: transfers and durability reports are valid only within one epoch
	}
	m.updateRestoreWait()
	m.rerouteWaitingCalls()
	m.transfers.fetchMissingData()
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
		e.log("the cluster is upgraded: its minimum release is now %v, and no node can be rolled back", next.MinRelease)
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
	m.active = shard.Set{}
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
		case view.Closed:
			continue
		}
		m.active = m.active.Union(&a.Slots)
	}
	m.active = m.active.Union(new(m.unsealedLogSlots()))
	had, complete := m.store.Applied().Slots(), m.complete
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
	if old == nil || len(old.Retirements) != len(m.configuration.Retirements) {
		m.store.RemoveReplicas(m.isRetired) // also after a restart, since their writes are still on disk
	}
	if old != nil && len(old.Retirements) != len(m.configuration.Retirements) {
		m.markDirty()
	}
	m.complete = m.complete.Minus(&stale)
	m.complete = m.complete.Intersect(&kept)
	m.complete = m.complete.Union(&ready)
	m.lastWriteSeq = m.lastOwnWriteSeq()
	if !had.Contains(&held) || m.complete != complete || m.dirty {
		m.persistReplicaState()
	}
}

// isTransferStillValid reports whether a full state transfer that was made under the configuration old is still usable
// for the shard assignment a. It is if old already contained a, and a's transfers have not been invalidated since.
func isTransferStillValid(old *view.Configuration, a *view.Assignment) bool {
	was := old.Assignment(a.Replica)
	return was != nil && was.Since == a.Since
}

// rebuildReplicationStreams rebuilds the list of replication streams, and keeps the buffered writes of those that
// continue. It drops the streams from nodes that were removed or lost their data.
func (m *Machine) rebuildReplicationStreams() {
	before := m.streams
	m.streams = make([]replicationStream, 0, len(m.configuration.Assignments))
	held := m.store.Applied().Slots()
	for i := range m.configuration.Assignments {
		a := &m.configuration.Assignments[i]
		if a.Life == m.identity.Life || a.Dead || !a.Slots.Intersects(&held) {
			continue
		}
		s := replicationStream{replica: a.Replica, life: a.Life}
		if j := slices.IndexFunc(before, func(s replicationStream) bool { return s.replica == a.Replica }); j >= 0 {
			s = before[j]
		}
		m.streams = append(m.streams, s)
	}
	if len(m.streams) < len(before) {
		m.probe(ProbeStreamEnded)
	}
	for i := range before {
		if len(before[i].buffered) > 0 && m.replicationStreamOf(before[i].replica) == nil {
			m.probe(ProbeHeldDropped)
		}
	}
	m.applyBufferedBatches()
}

// rerouteWaitingCalls reconsiders every waiting call, for example after the configuration has changed. A call that is
// waiting for a dependency may have to go to another node, or may run now because the missing write no longer counts. A
// call that was forwarded to a node that has since been removed or lost its data will get no reply.
func (m *Machine) rerouteWaitingCalls() {
	m.updateForwardedCallShards()
	for _, c := range m.waiting.all() {
		if !c.isWaiting() {
			continue // finished by an earlier iteration
		}
		if c.isForwardedByMember() && m.configuration.MemberOf(c.forwarder) < 0 {
			m.removeWaitingCall(c) // the sender is gone, and the call has not run
			continue
		}
		switch c.state {
		case callParked:
			if m.admitResumedCall(c) {
				m.waiting.removeFromStateIndex(c)
				m.routeCall(c)
			}
		case callForwarded:
			if life := c.lastForwardTarget(); m.configuration.MemberOf(life) < 0 {
				m.failRequestsForwardedTo(life)
			}
		case callWatching:
			if c.epoch != m.configuration.Epoch { // otherwise the owners are unchanged
				m.respond(c, callResult{status: wire.StatusMoved})
			}
		case callAwaitingVotes:
			if !c.decided && c.contest == nil { // a queued call continues when the leadership ends
				m.routeCall(c)
			}
		case callRunning, callAwaitingReplicas:
		}
	}
	m.confirmer.recheck = true // the set of replicas may have changed
	m.waiting.pruneEmptyWaitLists()
}

// updateForwardedCallShards recomputes which shard each forwarded request belongs to after a configuration change. It
// must finish before any request is forwarded again.
func (m *Machine) updateForwardedCallShards() {
	for _, c := range m.waiting.all() {
		switch {
		case c.state != callForwarded:
		case c.op == wire.OpGet && m.servesSlot(c.slot):
			m.routeCall(c) // this node is an owner now; the reply in flight may still win
		case c.op.AppliesToKey():
			c.shard = m.configuration.Layout.Owner(c.slot)
		case m.configuration.Shard(c.shard) == nil:
			m.respond(c, callResult{status: wire.StatusNoShard})
		}
	}
}
