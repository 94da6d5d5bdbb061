package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// clusterSeeker looks for the cluster of a node that has none, and votes to bootstrap one. It returns the agreed
// proposal to the machine, which adopts it.
type clusterSeeker struct {
	*nodeEnv
	*journal
	*placement
	raft      *configLog
	discovery *peerDiscovery
	imports   *backupImporter

	bootstrapper           *forming.Bootstrapper
	gate                   replacementGate
	unexpected             token.ClusterID        // the last cluster that has responded instead of Config.ExpectedCluster
	startedAt              time.Duration          // when the search began
	wasMember              bool                   // an earlier incarnation in this process belonged to a cluster
	mayBeRemoved           bool                   // the incarnation is older than this process; cleared by confirmMembership
	helloRounds            int                    // calls of sendHellos
	incarnationUnsaved     bool                   // the incarnation is not persisted yet
	incarnationSavedAt     Position               // position of the incarnation's record
	restoredVote           view.BootstrapProposal // bootstrap vote of an earlier boot
	restored               *view.Configuration    // configuration of an earlier boot, until the first Step
	deletion               *view.Configuration    // newest known configuration in which this node is deleted
	loggedNotServingReason string                 // the last logged reason for not serving
}

// startSeekingCluster starts looking for a cluster to join or to bootstrap.
func (cs *clusterSeeker) startSeekingCluster(earlierVote view.BootstrapProposal) {
	cs.startedAt = cs.mono
	self := cs.identity
	self.Location = cs.config.Location
	self.Restoring = cs.imports.inProgress && cs.imports.snapshot
	self.Host = cs.config.PhysicalHost
	cs.enterStage(stageSeeking)
	cs.bootstrapper = forming.New(self, cs.config.View, cs.config.ShardCount, earlierVote)
}

// stop ends the search, because this node has adopted a configuration.
func (cs *clusterSeeker) stop() { cs.bootstrapper = nil }

// markFormerMember records that an earlier incarnation in this process belonged to a cluster.
func (cs *clusterSeeker) markFormerMember() { cs.wasMember = true }

// markDeleted records that this node is not a member of c, and reports whether that is news.
func (cs *clusterSeeker) markDeleted(c *view.Configuration) bool {
	again := cs.stage == stageDeleted
	cs.enterStage(stageDeleted)
	cs.deletion = c
	if again {
		return false
	}
	cs.probe(ProbeExcluded)
	remedy := "put it back with kvnode member add"
	if c.ReplicaCount > 0 {
		remedy = "to make it a spare, restart it or run kvnode member add"
	}
	cs.setRefusal(fmt.Sprintf("%s was deleted from the view of the store; %s", cs.identity.Address, remedy))
	cs.log("%s", cs.refusal)
	cs.loggedNotServingReason = cs.refusal
	return true
}

// unconfirmedLeader returns the member that leads the configuration log, if this process has yet to confirm its own
// membership. It returns -1 otherwise, or if it knows no leader.
func (cs *clusterSeeker) unconfirmedLeader() int {
	if !cs.mayBeRemoved || cs.configuration == nil || cs.raft.Log == nil {
		return -1
	}
	leader := view.IncarnationID(cs.raft.Status().Leader)
	if leader == 0 {
		return -1
	}
	return cs.configuration.MemberOf(leader)
}

// confirmMembership records that this process has been a member, once the leader of the configuration log has responded
// to it. The leader's other messages may be older than a removal, and other senders may have been removed too.
func (cs *clusterSeeker) confirmMembership() {
	leader := cs.unconfirmedLeader()
	if leader >= 0 && (leader == cs.self || cs.peers[leader].knowsUs) {
		cs.mayBeRemoved = false
	}
}

// expectsRemoval reports whether this member is leaving, or is draining and may be removed without its knowledge.
func (cs *clusterSeeker) expectsRemoval() bool {
	self := &cs.configuration.Members[cs.self]
	if !self.Draining {
		return self.Leaving
	}
	reachesMajority, _ := cs.raft.majorityStatus()
	return !reachesMajority || cs.mayBeRemoved
}

// returnsAsSpare reports whether this node, which is no member of c, has restarted since its removal from a cluster with a
// replica count. c must come from a member: until one knows of the removal, this node may have the only record of it.
func (cs *clusterSeeker) returnsAsSpare(c *view.Configuration) bool {
	return cs.mayBeRemoved && c.ReplicaCount > 0 && c != cs.restored && !cs.imports.inProgress
}

// awaitInvitation makes a deleted node look for its cluster again.
func (cs *clusterSeeker) awaitInvitation() {
	cs.bootstrapper = forming.New(cs.identity, cs.config.View, cs.config.ShardCount, view.BootstrapProposal{})
}

// notServingStatus returns the status and reason with which this node rejects all requests, or zero if it is serving.
func (cs *clusterSeeker) notServingStatus() (Status, string) {
	switch {
	case cs.stage.hasEnded():
		return wire.StatusRefused, cs.refusal
	case cs.stopRequested:
		return wire.StatusForming, reasonStopping
	case cs.configuration != nil:
		if elsewhere := cs.discovery.wrongClusterMessage(); elsewhere != "" {
			return wire.StatusRefused, elsewhere
		}
		return 0, ""
	case cs.readOnly:
		return wire.StatusForming, cs.describeOutOfSpace(cs.self) + ": it takes part when there is room"
	case cs.stage == stageStarting:
		return wire.StatusForming, "Cluster is forming: this node is starting"
	}
	if p, ok := cs.missingVolume(); ok {
		return wire.StatusForming, p.Text
	}
	if reason := cs.bootstrapper.NotServingReason(); reason != "" {
		return wire.StatusForming, reason
	}
	if cs.config.ExpectedCluster != 0 {
		return wire.StatusForming, fmt.Sprintf("%s is looking for cluster %016x", cs.identity.Address, cs.config.ExpectedCluster)
	}
	return wire.StatusForming, cs.bootstrapper.MissingVotesMessage()
}

// allowsCluster reports whether this node may belong to a cluster.
func (c *Config) allowsCluster(id token.ClusterID) bool {
	return c.ExpectedCluster == 0 || c.ExpectedCluster == uint64(id)
}

func (cs *clusterSeeker) noteUnexpectedCluster(id token.ClusterID) { cs.unexpected = id }

// missingVolume returns the problem of a node that has no data and cannot join, once its peers have had time to respond.
func (cs *clusterSeeker) missingVolume() (p Problem, ok bool) {
	switch {
	case cs.stage != stageSeeking:
	case cs.gate.isClosed():
		return cs.gate.obstacle, cs.mono-cs.gate.since >= cs.config.SuspectAfter
	case cs.config.ExpectedCluster != 0 && len(cs.discovery.joinTargets) == 0:
		text := fmt.Sprintf("%s has no data, and no member of the expected cluster %016x responds. Start the nodes with their volumes, "+
			"or add a running member to VIEW. To bootstrap a new cluster, restart without EXPECT_CLUSTER",
			cs.identity.Address, cs.config.ExpectedCluster)
		if cs.unexpected != 0 {
			text = fmt.Sprintf("%s has no data, and has found only cluster %016x, but EXPECT_CLUSTER is %016x. "+
				"Correct that setting or VIEW, or start the nodes with their volumes",
				cs.identity.Address, uint64(cs.unexpected), cs.config.ExpectedCluster)
		}
		return Problem{Kind: ProblemVolumeMissing, Member: cs.identity.Address, Text: text}, cs.mono-cs.startedAt >= cs.config.SuspectAfter
	}
	return Problem{}, false
}

// requestToJoin sends Enter to the member that has sent c, to replace any incarnation at this node's address. If the
// gate has held back requests, the members that responded earlier get one too.
func (cs *clusterSeeker) requestToJoin(c *view.Configuration, address string, member view.IncarnationID) {
	enter := &wire.Enter{Address: cs.identity.Address}
	if at := c.MemberAt(cs.identity.Address); at >= 0 {
		enter.Instead = c.Members[at].Life
	}
	wasClosed := cs.gate.isClosed()
	cs.gate.update(c, enter.Instead, &cs.config, cs.mono)
	if cs.gate.isClosed() {
		if cs.mayJoinAsProxy(c) {
			request := &wire.Proxy{Address: enter.Address, After: c.LatestAt(enter.Address)}
			cs.sendWithClusterHeader(c, address, member, cs.incarnationSavedAt, request)
		}
		return
	}
	for i := range c.Members {
		if m := &c.Members[i]; wasClosed && m.Life != member && cs.gate.hasResponded(m) {
			cs.sendWithClusterHeader(c, m.Address, m.Life, cs.incarnationSavedAt, enter)
		}
	}
	cs.sendWithClusterHeader(c, address, member, cs.incarnationSavedAt, enter)
}

// mayJoinAsProxy reports whether this node should become the proxy of the member at its address. It first waits for its
// second round of Hello messages, since the other responses to the first one usually open the gate.
func (cs *clusterSeeker) mayJoinAsProxy(c *view.Configuration) bool {
	hasWaited := cs.mono-cs.gate.since >= cs.config.HeartbeatInterval/2
	return hasWaited && !c.AwaitsUpgrade() && !c.AwaitsRestore() && !cs.imports.inProgress
}

// sendHellos sends Hello to the other initial members, and to the other nodes that may know its cluster.
func (cs *clusterSeeker) sendHellos() {
	cs.helloRounds++
	for i, address := range cs.bootstrapper.Peers() {
		if address != cs.identity.Address && cs.isInHelloRound(i) {
			// The Hello is sent only once this node's incarnation id is on disk. Otherwise peers could vote for an id
			// that a crash then erases.
			cs.sendToAddress(address, 0, cs.incarnationSavedAt, cs.bootstrapper.RepeatHello(i, cs.random.Uint64()|1))
		}
	}
	outside := append(slices.Clone(cs.discovery.joinTargets), cs.discovery.helloSenders...)
	slices.Sort(outside)
	for _, address := range slices.Compact(outside) {
		if !slices.Contains(cs.bootstrapper.Peers(), address) {
			cs.sendToAddress(address, 0, cs.incarnationSavedAt, cs.discovery.newHello())
		}
	}
}

// logNotServingReason logs the reason for not serving, if it has changed.
func (cs *clusterSeeker) logNotServingReason() {
	if status, reason := cs.notServingStatus(); reason != cs.loggedNotServingReason {
		cs.loggedNotServingReason = reason
		if status != 0 {
			cs.log("%s", reason)
		}
	}
}

// isInHelloRound reports whether this node sends to the initial member with the given index during the current heartbeat
// interval. In a large cluster the members take turns, so that slow responses do not cause ever more requests. A node
// that knows of an existing cluster sends to all; see addJoinTargets.
func (cs *clusterSeeker) isInHelloRound(index int) bool {
	if cs.wasMember || cs.stage == stageDeleted || len(cs.discovery.joinTargets) > 0 {
		return true
	}
	peers := cs.bootstrapper.Peers()
	self, _ := slices.BinarySearch(peers, cs.identity.Address)
	return cs.isInRound(self+index+cs.helloRounds, len(peers))
}

// castBootstrapVote chooses, persists and sends this node's bootstrap vote. It sends an unchanged vote only if repeat
// is set. It returns the proposal on which all votes agree, if there is one.
func (cs *clusterSeeker) castBootstrapVote(repeat bool) (formed view.BootstrapProposal, agreed bool) {
	if cs.stage == stageDeleted || cs.config.ExpectedCluster != 0 {
		return formed, false
	}
	proposal, fresh, replaced, ok := cs.bootstrapper.VoteUpTo(cs.config.MaxRelease)
	if !ok {
		return formed, false
	}
	if replaced {
		cs.probe(ProbeFormLifeChanged)
	}
	if fresh {
		cs.addRecord(recordBootstrapVote, nil, view.AppendBootstrapProposal(nil, proposal))
	}
	body := &wire.BootstrapVote{Founding: proposal}
	for i, f := range proposal.Founders {
		if cs.isInHelloRound(i) && f.Address != cs.identity.Address && (fresh || repeat && cs.bootstrapper.ShouldRepeatVote(i)) {
			cs.sendToAddress(f.Address, f.Life, cs.latestPosition(), body)
		}
	}
	return cs.bootstrapper.AgreedProposal()
}

// respondToHello responds to a Hello with a Welcome, which includes the configuration if this node belongs to a
// cluster.
func (cs *clusterSeeker) respondToHello(from view.IncarnationID, hello *wire.Hello) {
	w := forming.NewWelcome(hello, cs.identity, cs.config.View, cs.config.ShardCount)
	message := &wire.Message{From: cs.identity.Life, To: from, Body: w}
	if cs.configuration != nil {
		message.Cluster, message.Epoch = cs.configuration.Cluster, cs.configuration.Epoch
		w.Formed, w.Store = true, cs.encoded
		if len(cs.raft.Status().Voters) > 0 {
			w.Decides, w.Missing = cs.raft.majorityStatus()
		}
	} else if cs.stage == stageSeeking {
		cs.bootstrapper.ExtendWelcome(w)
	}
	cs.out.Sends = append(cs.out.Sends, OutgoingMessage{To: hello.Address, After: max(cs.incarnationSavedAt, cs.latestPosition()), Message: message})
	cs.discovery.addHelloSender(hello.Address)
}

// receiveBootstrapVote records the vote of a peer, and returns the same as castBootstrapVote.
func (cs *clusterSeeker) receiveBootstrapVote(message *wire.Message, vote *wire.BootstrapVote) (formed view.BootstrapProposal, agreed bool) {
	if !cs.stage.isSeekingCluster() || message.To != cs.identity.Life {
		return formed, false // already bootstrapped; the sender learns that from the response to its next Hello
	}
	cs.bootstrapper.ReceiveVote(message.From, vote.Founding)
	return cs.bootstrapper.AgreedProposal()
}

// proposalOfForward returns the proposal of the cluster named in a forwarded request, if this node has voted
// for it. The sender can know the cluster id only if it has the votes of all initial members. A process that restored
// its vote from disk waits for a configuration instead, because it may already have been a member, and its disk may
// have lost the record of that; see joinCluster.
func (cs *clusterSeeker) proposalOfForward(message *wire.Message) (formed view.BootstrapProposal, agreed bool) {
	proposal := cs.bootstrapper.LastVote()
	if cs.readOnly || message.To != cs.identity.Life || len(proposal.Founders) == 0 || len(cs.restoredVote.Founders) > 0 {
		return formed, false
	}
	return proposal, view.InitialConfiguration(proposal).Cluster == message.Cluster
}

// isKnownConfiguration reports whether encoded belongs to this cluster and is no newer than the current configuration,
// or than the one that removed this node. That is true of most received configurations, which then need no decoding.
func (cs *clusterSeeker) isKnownConfiguration(encoded []byte) bool {
	r := codec.NewReader(encoded)
	cluster, index := view.ReadClusterIDAndIndex(&r)
	if cs.configuration == nil {
		return cs.stage == stageDeleted && cluster == cs.deletion.Cluster && index <= cs.deletion.Index
	}
	return cluster == cs.configuration.Cluster && index <= cs.configuration.Index
}
