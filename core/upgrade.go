package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A cluster uses the formats of a release only after the entry view.Upgrade has raised its minimum release: shard logs
// need 0.5.0, and hidden.Sender needs 0.6.0. The leader of the configuration log proposes that entry once all members
// run a later release than the minimum. Until then any member may be rolled back, so the leader requests the members'
// releases on every heartbeat, and counts only the latest responses.

// awaitsUpgrade reports whether this node leads the configuration log of a cluster that cannot use all formats yet.
func (l *configLog) awaitsUpgrade() bool {
	return l.configuration.MinRelease < l.config.MaxRelease && l.IsLeader()
}

// requestReleases forgets the releases that the members have announced, and requests them again.
func (l *configLog) requestReleases() {
	for _, i := range l.others {
		l.peers[i].release = 0
		if l.awaitsUpgrade() {
			l.sendToMember(i, 0, &wire.Release{Number: l.config.MaxRelease, Asked: true})
		}
	}
	l.proposeUpgradeIfReady()
}

// receiveRelease records a member's release, and responds with this node's if requested.
func (l *configLog) receiveRelease(from int, announced *wire.Release) {
	l.peers[from].release = announced.Number
	if announced.Asked {
		l.sendToMember(from, 0, &wire.Release{Number: l.config.MaxRelease})
	}
	l.proposeUpgradeIfReady()
}

// proposeUpgradeIfReady proposes view.Upgrade if every member that has joined is up, and knows formats that the
// cluster does not use yet. A node that is shutting down does not count, since it may return with an older release.
func (l *configLog) proposeUpgradeIfReady() {
	if !l.awaitsUpgrade() || l.stopRequested || l.readOnly || !l.configuration.AllReplicasServing() {
		return
	}
	oldest := l.config.MaxRelease
	for _, i := range l.others {
		if oldest = min(oldest, l.peers[i].release); !l.isPeerAvailable(i) {
			return
		}
	}
	if oldest <= max(l.configuration.MinRelease, release.V040) {
		return
	}
	entry := view.Upgrade{Release: oldest, Epoch: l.configuration.Epoch, Time: l.configuration.UpgradedAt}
	if !l.configuration.HasShardLogs() {
		entry.Time = hlc.At(l.wall)
	}
	l.proposeEntry(entry)
}

// isKnownToAllOwners reports whether v, the local version of a key, is also the version that every other owner had at
// its last heartbeat. A decision of release 0.4.0 then stands, since every later leaseholder starts from it.
func (m *Machine) isKnownToAllOwners(v *store.Version) bool {
	slot := shard.SlotOf(v.Key)
	return m.servesSlot(slot) && m.configuration.AllReplicasServing() && !slices.ContainsFunc(m.servedShard.Serving, func(i int) bool {
		have := m.peers[i].have.At(slot)
		_, missing := m.configuration.Missing(slot, m.store.Applied().At(slot), have)
		return i != m.self && (missing || !have.Covers(v.Dot))
	})
}

// confirmVerdictsBeforeUpgrade makes those unconfirmed verdicts of release 0.4.0 final that all owners have. Its
// leaseholder leaves them when it loses its quorum to upgraded nodes, and they would block reads until the upgrade.
// An abort is not rewritten, since that could overwrite the commit of a later attempt; see isInDoubt.
func (m *Machine) confirmVerdictsBeforeUpgrade() {
	if m.configuration.HasShardLogs() || m.serving == nil || m.stopping || !m.canAcceptWrites() {
		return
	}
	for _, v := range m.store.OpenTransactions(&m.serving.Slots) {
		if store.SystemKeyKind(v.Key) != store.KindDecision {
			continue
		}
		if d := hidden.DecisionOf(v.Value); !d.Final && d.Verdict != hidden.Undecided && m.isKnownToAllOwners(v) {
			d.Final = true
			m.createAndReportVersion(&call{context: v.Context.Unpack()}, decisionVersion(v.Key, &d, false, m.config.RepeatWindow))
		}
	}
}

// confirmInheritedDecision makes the verdict or abort under key final, if release 0.4.0 has left it unconfirmed. The
// first entry of the log has collected these from all voters, so none can be superseded any more.
func (cmd *command) confirmInheritedDecision(key string) {
	v := cmd.lookup(key)
	if v == nil {
		return
	}
	d := hidden.DecisionOf(v.Value)
	if d.Final {
		return
	}
	v.Context.MergeInto(&cmd.context) // for a decision that has expired, this includes the removal of its intents
	if d.Final = true; !v.Deleted {
		cmd.writes = append(cmd.writes, commandWrite{Version: decisionVersion(key, &d, false, cmd.config.RepeatWindow)})
	}
}

// rescueInheritedReceipts gives the receipts in the metadata of dropped tombstones their own keys. All replicas had
// these tombstones, so the writes that the receipts describe have taken effect.
func (m *Machine) rescueInheritedReceipts() {
	for _, v := range m.collector.droppedWithMetadata {
		slot := shard.SlotOf(v.Key)
		for id, receipt, rest := hidden.Next(m.evaluator.inheritedReceipts(v)); len(receipt) > 0 && m.servesSlot(slot); id, receipt, rest = hidden.Next(rest) {
			key := hidden.ReceiptKey(slot, id)
			if kept, _ := m.store.Lookup(key); kept != nil && !kept.Deleted && new(hidden.ReadReceipt(kept.Value)).Wrote() {
				continue
			}
			m.createAndReportVersion(&call{context: v.Context.Unpack()}, store.Version{Key: key, Value: receipt, TTL: secondsOf(m.config.RepeatWindow)})
		}
	}
	m.collector.droppedWithMetadata = nil
}
