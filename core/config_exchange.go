package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// configExchange sends the configuration to the peers that have an older one, and requests newer ones.
type configExchange struct {
	*nodeEnv
	*journal
	*placement
	raft      *configLog
	discovery *peerDiscovery
	announcer *announcer

	nextConfigRequest time.Duration // earliest time to request a newer configuration again
}

// syncConfigurationWith sends the configuration to a member with an older epoch, and requests it if the member has a
// newer one. It reports whether the member has just caught up with this node's epoch.
func (cx *configExchange) syncConfigurationWith(from int, epoch uint64) (caughtUp bool) {
	p := &cx.peers[from]
	caughtUp = p.epoch != 0 && p.epoch < epoch && epoch == cx.configuration.Epoch
	p.observeEpoch(epoch)
	switch {
	case epoch > cx.configuration.Epoch:
		cx.requestConfiguration()
	case epoch < cx.configuration.Epoch && p.configs.allow(cx.mono, cx.config.HeartbeatInterval/8):
		cx.sendConfiguration(from)
	}
	return caughtUp
}

// requestConfiguration obtains a newer cluster configuration from the peers. It sends them a heartbeat with this node's
// configuration epoch, and those with a later epoch respond with their configuration.
func (cx *configExchange) requestConfiguration() {
	if cx.mono < cx.nextConfigRequest || cx.readOnly {
		return
	}
	cx.nextConfigRequest = cx.mono + cx.config.HeartbeatInterval/8
	b := cx.announcer.currentHeartbeat()
	for _, i := range cx.others {
		repeatsAddress := cx.configuration.HasProxy(i) && i+1 != cx.self && cx.detector.Up(i+1)
		if cx.detector.Up(i) && !repeatsAddress {
			cx.sendToMember(i, 0, b)
		}
	}
}

// sendConfiguration sends the configuration to a member that has an older one.
func (cx *configExchange) sendConfiguration(member int) {
	cx.probe(ProbeConfigurationHanded)
	cx.sendToMember(member, cx.latestPosition(), &wire.Configuration{Encoded: cx.encoded})
}

// shareFinalsOfLogs sends the configuration to the other members if it holds the final of a shard log, and the
// configuration log has no quorum to deliver it. A final starts no epoch, so they would not notice that they have
// missed it, and their commands would wait.
func (cx *configExchange) shareFinalsOfLogs() {
	if !slices.ContainsFunc(cx.configuration.Logs, func(l view.ShardLog) bool { return l.Fixed }) {
		return
	}
	if hasMajority, _ := cx.raft.majorityStatus(); hasMajority {
		return
	}
	for _, member := range cx.others {
		if cx.detector.Up(member) && cx.peers[member].finals.allow(cx.mono, cx.config.SuspectAfter) {
			cx.sendConfiguration(member)
		}
	}
}

// sendConfigurationIfOutdated sends the configuration to a peer whose Welcome showed an older epoch of this cluster, or
// no configuration (epoch 0) although the peer is a member.
func (cx *configExchange) sendConfigurationIfOutdated(address string, incarnation view.IncarnationID, epoch uint64) {
	member := cx.configuration.MemberOf(incarnation)
	switch {
	case epoch >= cx.configuration.Epoch || epoch == 0 && member < 0:
		cx.discovery.forgetFormerMember(address)
	case member >= 0:
		cx.syncConfigurationWith(member, epoch)
	default:
		cx.discovery.sendConfigurationToRemoved(address, incarnation)
	}
}
