package core

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// startSeekingCluster starts looking for a cluster to join or to bootstrap.
func (m *Machine) startSeekingCluster(earlierVote view.BootstrapProposal) {
	self := m.identity
	self.Location, self.Restoring = m.config.Location, m.imports.inProgress && m.imports.snapshot
	m.stage, m.bootstrapper = stageSeeking, forming.New(self, m.config.View, m.config.ShardCount, earlierVote)
}

// notServingStatus returns the status and reason with which this node rejects all requests, or zero if it is serving.
func (m *Machine) notServingStatus() (Status, string) {
	switch {
	case m.stage.hasEnded():
		return wire.StatusRefused, m.refusal
	case m.stopRequested:
		return wire.StatusForming, reasonStopping
	case m.configuration != nil:
		if elsewhere := m.discovery.wrongClusterMessage(); elsewhere != "" {
			return wire.StatusRefused, elsewhere
		}
		return 0, ""
	case m.readOnly:
		return wire.StatusForming, m.describeOutOfSpace(m.self) + ": it takes part when there is room"
	case m.stage == stageStarting:
		return wire.StatusForming, "Cluster is forming: this node is starting"
	}
	if reason := m.bootstrapper.NotServingReason(); reason != "" {
		return wire.StatusForming, reason
	}
	return wire.StatusForming, m.bootstrapper.MissingVotesMessage()
}

// sendHellos sends Hello to the other initial members, and repeats this node's bootstrap vote if it has cast one. It
// logs the reason for not serving whenever that reason changes.
func (m *Machine) sendHellos() {
	m.helloRounds++
	for i, address := range m.bootstrapper.Peers() {
		if address != m.identity.Address && m.isInHelloRound(i) {
			// The Hello is sent only once this node's incarnation id is on disk. Otherwise peers could vote for an id
			// that a crash then erases.
			m.sendToAddress(address, 0, m.incarnationSavedAt, m.bootstrapper.RepeatHello(i, m.random.Uint64()|1))
		}
	}
	outside := append(slices.Clone(m.discovery.joinTargets), m.discovery.helloSenders...)
	slices.Sort(outside)
	for _, address := range slices.Compact(outside) {
		if !slices.Contains(m.bootstrapper.Peers(), address) {
			m.sendToAddress(address, 0, m.incarnationSavedAt, m.discovery.newHello())
		}
	}
	m.castBootstrapVote(true)
	if status, reason := m.notServingStatus(); reason != m.loggedNotServingReason {
		m.loggedNotServingReason = reason
		if status != 0 {
			m.log("%s", reason)
		}
	}
}

// isInHelloRound reports whether this node sends to the initial member with the given index during the current heartbeat
// interval. In a large cluster the members take turns, so that slow responses do not cause ever more requests. A node
// that knows of an existing cluster sends to all; see addJoinTargets.
func (m *Machine) isInHelloRound(index int) bool {
	if m.wasMember || m.stage == stageDeleted || len(m.discovery.joinTargets) > 0 {
		return true
	}
	peers := m.bootstrapper.Peers()
	self, _ := slices.BinarySearch(peers, m.identity.Address)
	return m.isInRound(self+index+m.helloRounds, len(peers))
}

// castBootstrapVote chooses, persists and sends this node's bootstrap vote. It bootstraps the cluster if all votes
// agree. It sends an unchanged vote only if repeat is set.
func (m *Machine) castBootstrapVote(repeat bool) {
	if m.stage == stageDeleted {
		return
	}
	proposal, fresh, replaced, ok := m.bootstrapper.VoteUpTo(m.config.MaxRelease)
	if !ok {
		return
	}
	if replaced {
		m.probe(ProbeFormLifeChanged)
	}
	if fresh {
		m.requireSchema(shardLogSchema) // release 0.4.0 cannot decode the vote
		m.addRecord(recordBootstrapVote, nil, view.AppendBootstrapProposal(nil, proposal))
	}
	body := &wire.BootstrapVote{Founding: proposal}
	for i, f := range proposal.Founders {
		if m.isInHelloRound(i) && f.Address != m.identity.Address && (fresh || repeat && m.bootstrapper.ShouldRepeatVote(i)) {
			m.sendToAddress(f.Address, f.Life, m.latestPosition(), body)
		}
	}
	if formed, ok := m.bootstrapper.AgreedProposal(); ok {
		m.bootstrapCluster(formed)
	}
}

// respondToHello responds to a Hello with a Welcome, which includes the configuration if this node belongs to a
// cluster.
func (m *Machine) respondToHello(from view.IncarnationID, hello *wire.Hello) {
	w := forming.NewWelcome(hello, m.identity, m.config.View, m.config.ShardCount)
	message := &wire.Message{From: m.identity.Life, To: from, Body: w}
	if m.configuration != nil {
		message.Cluster, message.Epoch = m.configuration.Cluster, m.configuration.Epoch
		w.Formed, w.Store = true, m.encoded
		if len(m.raft.Status().Voters) > 0 {
			w.Decides, w.Missing = m.raft.majorityStatus()
		}
	} else if m.stage == stageSeeking {
		m.bootstrapper.ExtendWelcome(w)
	}
	m.out.Sends = append(m.out.Sends, OutgoingMessage{To: hello.Address, After: max(m.incarnationSavedAt, m.latestPosition()), Message: message})
	m.discovery.addHelloSender(hello.Address)
}

// receiveWelcome handles a Welcome, the response to a Hello of this node.
func (m *Machine) receiveWelcome(message *wire.Message, welcome *wire.Welcome) {
	switch {
	case message.To != m.identity.Life:
	case !m.stage.isSeekingCluster():
		m.receiveWelcomeAsMember(message, welcome)
	case welcome.Challenge == m.discovery.challenge && slices.Contains(m.discovery.helloSenders, welcome.Address):
		m.receiveWelcomeFromHelloSender(message, welcome)
	case welcome.Challenge == m.discovery.challenge && slices.Contains(m.discovery.joinTargets, welcome.Address):
		if welcome.Formed {
			m.handleWelcomeConfiguration(message, welcome)
		}
	case !m.bootstrapper.ReceiveWelcome(message.From, welcome):
	case welcome.Formed:
		m.handleWelcomeConfiguration(message, welcome)
	default:
		m.castBootstrapVote(false)
	}
}

func (m *Machine) receiveBootstrapVote(message *wire.Message, vote *wire.BootstrapVote) {
	if !m.stage.isSeekingCluster() || message.To != m.identity.Life {
		return // already bootstrapped; the sender learns that from the response to its next Hello
	}
	m.bootstrapper.ReceiveVote(message.From, vote.Founding)
	if formed, ok := m.bootstrapper.AgreedProposal(); ok {
		m.bootstrapCluster(formed)
	}
}

// bootstrapFromForwardedRequest bootstraps the cluster named in a forwarded request, if this node has voted for that
// cluster. The sender can know the cluster id only if it has the votes of all initial members. A process that restored
// its vote from disk waits for a configuration instead, because it may already have been a member, and its disk may
// have lost the record of that; see joinCluster.
func (m *Machine) bootstrapFromForwardedRequest(message *wire.Message) {
	proposal := m.bootstrapper.LastVote()
	if m.readOnly || message.To != m.identity.Life || len(proposal.Founders) == 0 || len(m.restoredVote.Founders) > 0 {
		return
	}
	if view.InitialConfiguration(proposal).Cluster == message.Cluster {
		m.bootstrapCluster(proposal)
	}
}

// bootstrapCluster makes this node an initial member of the cluster.
func (m *Machine) bootstrapCluster(proposal view.BootstrapProposal) {
	m.adoptConfiguration(view.InitialConfiguration(proposal))
	m.raft.openEmpty(proposal.Founders)
	m.log("cluster %016x bootstrapped with %s and %s; this node serves shard %v",
		uint64(m.configuration.Cluster), formatCount(len(m.configuration.Members), "node"), formatCount(len(m.configuration.Shards), "shard"), m.servedShard.ID)
	m.nextHeartbeat = m.mono
	m.sendHeartbeats()
}

// formatCount formats a count with a noun, such as "1 node" or "2 nodes".
func formatCount(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}
