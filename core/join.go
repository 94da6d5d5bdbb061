package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// handleWelcomeConfiguration handles the configuration in a peer's Welcome. If this incarnation is a member, the node
// adopts the configuration. Otherwise it requests to join, replacing the incarnation that the cluster knows at its
// address.
func (m *Machine) handleWelcomeConfiguration(message *wire.Message, welcome *wire.Welcome) {
	if m.seeker.isKnownConfiguration(welcome.Store) {
		if c := m.seeker.deletion; m.stage == stageDeleted && message.Epoch < c.Epoch && !welcome.Decides && welcome.Missing != "" {
			// This node was deleted, but the responding member does not know that and is waiting for this node's vote.
			// Send it the newer configuration, since all other nodes that knew of the deletion may have lost their
			// disks.
			newer := &wire.Configuration{Encoded: view.AppendConfiguration(nil, c)}
			m.sendWithClusterHeader(c, welcome.Address, message.From, m.latestPosition(), newer)
		} else if m.stage == stageDeleted && message.Epoch >= c.Epoch && m.seeker.returnsAsSpare(c) {
			m.restartAsNewIncarnation(c)
		}
		return
	}
	r := codec.NewReader(welcome.Store)
	c := view.ReadConfiguration(&r)
	if r.Close() != nil || c == nil || c.Cluster != message.Cluster {
		m.probe(ProbeForeignMessage)
		return
	}
	switch {
	case m.configuration != nil && m.configuration.Cluster != c.Cluster:
		m.discovery.addForeignPeer(welcome.Address, c)
	case m.adoptIfListedIn(c):
	case m.configuration == nil:
		m.seeker.requestToJoin(c, welcome.Address, message.From)
		m.discovery.addJoinTargets(c)
	}
}

// adoptIfListedIn adopts the configuration c if it names this node's incarnation, as a current or a former member, and
// reports whether it does.
func (m *Machine) adoptIfListedIn(c *view.Configuration) bool {
	switch member := c.MemberOf(m.identity.Life); {
	case member >= 0 && m.configuration == nil && c.Members[member].Address != m.identity.Address:
		m.alarm("The data directory of %s is a copy of that of %s, from before that node joined; it starts over as a node of its own",
			m.identity.Address, c.Members[member].Address)
		m.restartAsNewIncarnation(c)
	case member >= 0:
		m.joinCluster(c)
	case c.HasEnded(m.identity.Life):
		m.adoptReceivedConfiguration(c) // persist it, or a restart would bring back the membership or the bootstrap vote
	default:
		return false
	}
	return true
}

// joinCluster makes this node a member of an existing cluster. If the node has no configuration although the cluster
// has received a progress report from this incarnation, the disk has lost durable data. The node then restarts as a new
// incarnation.
func (m *Machine) joinCluster(c *view.Configuration) {
	joined := m.configuration == nil
	if joined && c.HasReported(m.identity.Life) {
		m.probe(ProbeRollback)
		m.losses.alarmOfDataLoss(m.losses.describeLostConfigLog())
		m.restartAsNewIncarnation(c)
		return
	}
	m.discovery.markJoined()
	m.adoptReceivedConfiguration(c)
	if !joined || m.configuration == nil {
		return
	}
	m.probe(ProbeJoined)
	m.raft.openEmpty(initialMembers(c))
	home := "no shard"
	if own := m.configuration.Members[m.self].Shard; own != 0 {
		home = "shard " + own.String()
	}
	m.log("this node joined cluster %016x, assigned to %s", uint64(c.Cluster), home)
	m.sendHeartbeats()
}

// initialMembers returns the initial members if c is still the bootstrap configuration. An initial member that
// receives c from a peer must start with the same log as the others, or too few of them might know that they are
// voters to form a quorum. For a later configuration it returns nil: a quorum has committed an entry, so the log is
// running.
func initialMembers(c *view.Configuration) (founders []view.InitialMember) {
	if c.Index != 1 { // the bootstrap configuration is the first entry of the log
		return nil
	}
	for i := range c.Members {
		founders = append(founders, view.InitialMember{Address: c.Members[i].Address, Life: c.Members[i].Life})
	}
	return founders
}

// handleOwnDeletion handles the removal of this node from the cluster. The node keeps sending Hello messages, so that
// it notices if it is invited again.
func (m *Machine) handleOwnDeletion(c *view.Configuration) {
	if !m.seeker.markDeleted(c) {
		return
	}
	m.abandonWaitingRequests()
	if left := m.imports.remainingCount(); left > 0 {
		m.log("restore incomplete: %d keys remain on this node's disk, and will be imported once it is added to the view again", left)
	}
	m.config.addToView(memberAddresses(c)) // it must rejoin this cluster and never bootstrap another, regardless of its VIEW
	m.seeker.awaitInvitation()
	m.forgetConfiguration()
	m.discovery.forgetForeignPeers()
	m.raft.close()
	m.verifier.beginEpoch(nil)
	m.transfers.abortAll()
	m.hastenHeartbeat()
}

// abandonWaitingRequests finishes all waiting requests when this node has left the cluster.
func (m *Machine) abandonWaitingRequests() {
	for _, c := range m.waiting.all() {
		switch {
		case c.isForwardedByMember():
			m.responder.removeWaitingCall(c) // the sender would drop a reply
		case c.state == callAwaitingReplicas:
			r := c.result
			m.confirmer.markUnconfirmed(c, &r)
			if !r.unconfirmed && m.confirmer.countReplicas(c, &r).have <= 1 && c.writer == m.identity.Life {
				r.reason = reasonMayBeLost // no other node has the write, and this incarnation no longer replicates
			}
			m.responder.respond(c, r)
		case c.made(), c.op.Writes() && len(c.attempts) > 0:
			m.responder.respond(c, callResult{status: wire.StatusUnknown})
		default:
			m.responder.respond(c, callResult{status: wire.StatusRefused, reason: m.refusal})
		}
	}
	m.tasks.abandonTasks()
	m.administration.respondAllAfterLeaving()
}

// restartAsNewIncarnation discards this node's data and begins a new incarnation. In the configuration c the old
// incarnation has ended or must end, but the node has not been deleted. Only the members' addresses and the
// unfinished backup imports carry over.
func (m *Machine) restartAsNewIncarnation(c *view.Configuration) {
	if !m.stage.hasEnded() {
		m.setRefusal(m.identity.Address + " has started over and is rejoining: try again")
	}
	m.abandonWaitingRequests()
	m.config.addToView(memberAddresses(c))
	if len(m.out.Accepted) > 0 { // these writes belong to the data that is set aside, so the next step starts over
		m.enterStage(stageEnding)
		return
	}
	imports := m.imports
	m.reset(m.nodeEnv, m.position)
	m.imports = imports
	m.hastenHeartbeat()
	m.seeker.markFormerMember()
	m.generateIncarnation()
	m.probe(ProbeStartedOver)
	m.out.Forget = true
	m.out.Records = slices.DeleteFunc(m.out.Records, func(r Record) bool { return !SurvivesForget(r.Key) })
	m.seeker.persistIncarnation()
	m.seeker.persistMemberAddresses()
	m.imports.persistUnfinishedImports()
	m.seeker.startSeekingCluster(view.BootstrapProposal{})
	m.log("%s started over and is rejoining as a new incarnation", m.identity.Address)
}

// receiveFirstConfiguration handles a cluster configuration that is sent to a node that has none. The node may be, or
// have been, a member without knowing it: it cast a bootstrap vote or requested to join, and all nodes that it
// contacted may be gone.
func (m *Machine) receiveFirstConfiguration(message *wire.Message) {
	handed, ok := message.Body.(*wire.Configuration)
	if !ok || message.To != m.identity.Life || !m.config.allowsCluster(message.Cluster) || m.seeker.isKnownConfiguration(handed.Encoded) {
		return
	}
	r := codec.NewReader(handed.Encoded)
	if c := view.ReadConfiguration(&r); r.Close() == nil && c != nil {
		m.adoptIfListedIn(c)
	}
}

// receiveWelcomeFromHelloSender handles a Welcome from a peer that is not in this node's VIEW setting, and was
// contacted only because it had sent a Hello first. It ignores clusters that have no member at this node's address.
func (m *Machine) receiveWelcomeFromHelloSender(message *wire.Message, welcome *wire.Welcome) {
	r := codec.NewReader(welcome.Store)
	c := view.ReadConfiguration(&r)
	if !welcome.Formed || r.Close() != nil || c == nil || c.MemberAt(m.identity.Address) < 0 {
		m.discovery.forgetHelloSender(welcome.Address)
		return
	}
	m.seeker.bootstrapper.ReceiveWelcomeFromUnlistedPeer(welcome)
	m.handleWelcomeConfiguration(message, welcome)
}

// receiveWelcome handles a Welcome, the response to a Hello of this node.
func (m *Machine) receiveWelcome(message *wire.Message, welcome *wire.Welcome) {
	switch {
	case message.To != m.identity.Life:
	case m.stage.isSeekingCluster():
		m.receiveWelcomeAsSeeker(message, welcome)
	default:
		m.receiveWelcomeAsMember(message, welcome)
	}
}

// receiveWelcomeAsSeeker handles the response to a Hello that this node sent while it belongs to no cluster.
func (m *Machine) receiveWelcomeAsSeeker(message *wire.Message, welcome *wire.Welcome) {
	m.seeker.gate.noteResponse(message.From, welcome)
	switch {
	case welcome.Formed && !m.config.allowsCluster(message.Cluster):
		m.seeker.noteUnexpectedCluster(message.Cluster)
	case welcome.Challenge == m.discovery.challenge && slices.Contains(m.discovery.helloSenders, welcome.Address):
		m.receiveWelcomeFromHelloSender(message, welcome)
	case welcome.Challenge == m.discovery.challenge && slices.Contains(m.discovery.joinTargets, welcome.Address):
		if welcome.Formed {
			m.handleWelcomeConfiguration(message, welcome)
		}
	case !m.seeker.bootstrapper.ReceiveWelcome(message.From, welcome):
	case welcome.Formed:
		m.handleWelcomeConfiguration(message, welcome)
	default:
		m.bootstrapIfAgreed(m.seeker.castBootstrapVote(false))
	}
}

// receiveWelcomeAsMember handles the response to a Hello that this node sent while it belongs to a cluster.
func (m *Machine) receiveWelcomeAsMember(message *wire.Message, welcome *wire.Welcome) {
	switch {
	case welcome.Challenge != m.discovery.challenge || message.From == m.identity.Life:
	case !welcome.Formed:
		m.discovery.forgetForeignPeer(welcome.Address)
		if m.configuration.HasEnded(message.From) && !slices.ContainsFunc(welcome.View, m.isMemberUpAt) {
			m.discovery.sendConfigurationToRemoved(welcome.Address, message.From) // no node in its VIEW could inform it of its deletion
			return
		}
		m.configs.sendConfigurationIfOutdated(welcome.Address, message.From, 0)
	case message.Cluster == m.configuration.Cluster:
		m.discovery.markClusterReached(welcome.Address)
		m.handleWelcomeConfiguration(message, welcome)
		if m.configuration != nil {
			m.configs.sendConfigurationIfOutdated(welcome.Address, message.From, message.Epoch)
		}
	case m.yieldIfClaimed(welcome):
	case m.discovery.reached && m.configuration.MemberAt(welcome.Address) < 0:
		m.discovery.forgetFormerMember(welcome.Address) // a former member that has joined another cluster
	case !m.discovery.reached && m.isMemberUpAt(welcome.Address): // the members of this cluster have not had time to respond yet
	default:
		m.handleWelcomeConfiguration(message, welcome)
	}
}

// bootstrapIfAgreed makes this node an initial member of the cluster, if all of them have voted for proposal.
func (m *Machine) bootstrapIfAgreed(proposal view.BootstrapProposal, agreed bool) {
	if !agreed || m.config.ExpectedCluster != 0 && !m.config.allowsCluster(view.InitialConfiguration(proposal).Cluster) {
		return
	}
	m.adoptConfiguration(view.InitialConfiguration(proposal))
	m.raft.openEmpty(proposal.Founders)
	m.log("cluster %016x bootstrapped with %s and %s; this node serves shard %v",
		uint64(m.configuration.Cluster), formatCount(len(m.configuration.Members), "node"),
		formatCount(len(m.configuration.Shards), "shard"), m.servedShard.ID)
	m.hastenHeartbeat()
	m.sendHeartbeats()
}
