package core

import (
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A cluster that release 0.4.0 created has no shard logs until the entry view.Upgrade raises its minimum release. The
// leader of the configuration log proposes that entry once all members run 0.5.0 or later. Until then any member may be
// rolled back, so the leader requests the members' releases on every heartbeat, and counts only the latest responses.

// awaitsUpgrade reports whether this node leads the configuration log of a cluster without shard logs.
func (l *configLog) awaitsUpgrade() bool { return !l.configuration.HasShardLogs() && l.IsLeader() }

// requestReleases forgets the releases that the members have announced, and requests them again.
func (l *configLog) requestReleases() {
	for _, i := range l.others {
		l.peers[i].release = 0
		if l.awaitsUpgrade() {
			l.sendToMember(i, 0, &wire.Release{Number: release.Current, Asked: true})
		}
	}
	l.proposeUpgradeIfReady()
}

// receiveRelease records a member's release, and responds with this node's if requested.
func (l *configLog) receiveRelease(from int, announced *wire.Release) {
	l.peers[from].release = announced.Number
	if announced.Asked {
		l.sendToMember(from, 0, &wire.Release{Number: release.Current})
	}
	l.proposeUpgradeIfReady()
}

// proposeUpgradeIfReady proposes view.Upgrade if every member that has joined is up, and runs 0.5.0 or later. A node
// that is shutting down does not count, since it may return with an older release.
func (l *configLog) proposeUpgradeIfReady() {
	if !l.awaitsUpgrade() || l.stopRequested || l.readOnly || !l.configuration.AllReplicasServing() {
		return
	}
	for _, i := range l.others {
		if l.incarnationOf(i) != 0 && (!l.isPeerAvailable(i) || l.peers[i].release < release.V050) {
			return
		}
	}
	l.proposeEntry(view.Upgrade{Release: release.V050, Epoch: l.configuration.Epoch, Time: hlc.At(l.wall)})
}
