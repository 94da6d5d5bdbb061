package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// receiveMessage handles a message from a peer. It drops messages from other clusters, from nodes that were removed or
// have lost their data, and from other non-members. Such a sender learns its status from the response to its next
// Hello.
func (m *Machine) receiveMessage(message *wire.Message) {
	m.replacer.hear(message.From)
	if m.relay(message) {
		return
	}
	if m.readOnly && m.needsWritableDisk(message.Body) || m.memory == MemoryFull && m.carriesValues(message.Body) {
		m.handleDroppedMessage(message)
		m.lister.trackDroppedWrites(message)
		return
	}
	switch body := message.Body.(type) {
	case *wire.Hello:
		m.respondToHello(message.From, body)
		return
	case *wire.Welcome:
		m.receiveWelcome(message, body)
		return
	case *wire.BootstrapVote:
		m.receiveBootstrapVote(message, body)
		return
	}
	if _, ok := message.Body.(*wire.Forward); ok && m.stage == stageSeeking {
		m.bootstrapFromForwardedRequest(message)
	}
	if m.configuration == nil {
		m.receiveFirstConfiguration(message) // other messages come from a peer that bootstrapped a moment earlier
		return
	}
	if message.Cluster != m.configuration.Cluster || message.To != m.identity.Life {
		m.probe(ProbeForeignMessage)
		if _, ok := message.Body.(*wire.Reply); ok {
			m.probe(ProbeReplyEarlierLife)
		}
		return
	}
	switch body := message.Body.(type) { // these may come from a non-member
	case *wire.Configuration:
		m.adoptEncodedConfiguration(body.Encoded)
		return
	case *wire.Enter:
		m.receiveJoinRequest(message.From, body)
		return
	}
	from := m.configuration.MemberOf(message.From)
	if from < 0 || from == m.self {
		m.probe(ProbeForeignMessage)
		if m.configuration.HasEnded(message.From) {
			m.probe(ProbeEndedLife)
		}
		return
	}
	m.markHeardFrom(from, message)
	caughtUp := m.syncConfigurationWith(from, message.Epoch)
	m.dispatchMessage(from, message)
	if caughtUp {
		m.transfers.resendPulls(from)
		m.logs.ResendTo(message.From)
	}
}

func (m *Machine) dispatchMessage(from int, message *wire.Message) {
	switch body := message.Body.(type) {
	case *wire.Heartbeat:
		m.receiveHeartbeat(from, body)
	case *wire.HealthChange:
		if m.checkBootNumber(from, body.Serial) {
			m.receiveHealth(from, body.Serial, body.Health)
		}
	case *wire.Ping:
		m.receivePing(from, body)
	case *wire.Batch:
		m.receiveBatch(from, body)
	case *wire.Deferral:
		m.receiveDeferral(from, body)
	case *wire.Pull:
		m.transfers.respondToPull(from, message.Epoch, body)
	case *wire.State:
		m.transfers.receivePart(from, message.Epoch, body)
	case *wire.Forward:
		m.receiveForward(from, message.Epoch, body)
	case *wire.DurabilityReport:
		m.receiveDurabilityReport(from, message.Epoch, body)
	case *wire.Reply:
		m.receiveReply(from, message.Epoch, body)
	case *wire.Notice:
		m.receiveNotice(from, body)
	case *wire.Release:
		m.raft.receiveRelease(from, body)
	case *wire.Absences:
		m.replacer.receiveAbsences(from, message.Epoch, body)
	case *wire.Checksums:
		if !m.detectLostPromise(body.Watermark) {
			m.verifier.respond(from, message.Epoch, body)
		}
	case *wire.Mismatches:
		m.verifier.receive(from, message.Epoch, body)
	case shardlog.Message:
		if !m.learnLeader(body) {
			m.commands.receive(message.From, message.Epoch, body)
		}
	case *wire.Raft:
		m.receiveRaft(message.From, body)
	case *wire.Propose:
		m.raft.receivePropose(body)
	}
}

// syncConfigurationWith sends the configuration to a member with an older epoch, and requests it if the member has a
// newer one. It reports whether the member has just caught up with this node's epoch.
func (m *Machine) syncConfigurationWith(from int, epoch uint64) (caughtUp bool) {
	p := &m.peers[from]
	caughtUp = p.epoch != 0 && p.epoch < epoch && epoch == m.configuration.Epoch
	if epoch > p.epoch || epoch >= m.configuration.Epoch || m.durable < m.adoptedAt || p.diskFull || m.mono-p.nextConfigAt > m.config.SuspectAfter {
		p.behindSince = m.mono
	}
	p.epoch = max(p.epoch, epoch)
	switch {
	case epoch > m.configuration.Epoch:
		m.requestConfiguration()
	case epoch < m.configuration.Epoch && m.mono >= p.nextConfigAt:
		p.nextConfigAt = m.mono + m.config.HeartbeatInterval/8
		m.sendConfiguration(from)
	}
	return caughtUp
}

// requestConfiguration obtains a newer cluster configuration from the peers. It sends them a heartbeat with this node's
// configuration epoch, and those with a later epoch respond with their configuration.
func (m *Machine) requestConfiguration() {
	if m.mono < m.nextConfigRequest || m.readOnly {
		return
	}
	m.nextConfigRequest = m.mono + m.config.HeartbeatInterval/8
	b := m.currentHeartbeat()
	for _, i := range m.others {
		if m.detector.Up(i) {
			m.sendToMember(i, 0, b)
		}
	}
}

// sendConfiguration sends the configuration to a member that has an older one.
func (m *Machine) sendConfiguration(member int) {
	m.probe(ProbeConfigurationHanded)
	m.sendToMember(member, m.latestPosition(), &wire.Configuration{Encoded: m.encoded})
}

// shareFinalsOfLogs sends the configuration to the other members if it holds the final of a shard log, and the
// configuration log has no quorum to deliver it. A final starts no epoch, so they would not notice that they have
// missed it, and their commands would wait.
func (m *Machine) shareFinalsOfLogs() {
	if !slices.ContainsFunc(m.configuration.Logs, func(l view.ShardLog) bool { return l.Fixed }) {
		return
	}
	if hasMajority, _ := m.raft.majorityStatus(); hasMajority {
		return
	}
	for _, member := range m.others {
		if p := &m.peers[member]; m.detector.Up(member) && m.mono >= p.nextFinalsAt {
			p.nextFinalsAt = m.mono + m.config.SuspectAfter
			m.sendConfiguration(member)
		}
	}
}
