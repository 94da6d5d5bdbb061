package core

import (
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A cluster uses the new entries and formats of a release only after the entry view.Upgrade has raised its minimum
// release. The leader of the configuration log proposes that entry once all members run a later release than the
// minimum. Until then any member may be rolled back, so the leader requests the members' releases on every heartbeat,
// and counts only the latest responses.

// awaitsUpgrade reports whether this node leads the configuration log of a cluster that cannot use all formats yet.
func (l *configLog) awaitsUpgrade() bool {
	return l.configuration.MinRelease < l.config.MaxRelease && l.IsLeader()
}

// requestReleases forgets the releases that the members have announced, and requests them again.
func (l *configLog) requestReleases() {
	for _, i := range l.others {
		l.peers[i].setRelease(0)
		if l.awaitsUpgrade() {
			l.sendToMember(i, 0, &wire.Release{Number: l.config.MaxRelease, Asked: true})
		}
	}
	l.proposeUpgradeIfReady()
}

// receiveRelease records a member's release, and responds with this node's if requested.
func (l *configLog) receiveRelease(from int, announced *wire.Release) {
	l.peers[from].setRelease(announced.Number)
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
		oldest = min(oldest, l.peers[i].release)
		if !l.isPeerAvailable(i) {
			return
		}
	}
	if oldest <= l.configuration.MinRelease {
		return
	}
	entry := view.Upgrade{Release: oldest, Epoch: l.configuration.Epoch, Time: l.configuration.UpgradedAt}
	if !l.configuration.HasShardLogs() {
		entry.Time = hlc.At(l.wall)
	}
	l.proposeEntry(entry)
}
