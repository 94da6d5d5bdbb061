package core

import (
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/internal/transfer"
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
		m.seeker.respondToHello(message.From, body)
		m.queryStranger(body.Address)
		return
	case *wire.Welcome:
		m.receiveWelcome(message, body)
		return
	case *wire.BootstrapVote:
		m.bootstrapIfAgreed(m.seeker.receiveBootstrapVote(message, body))
		return
	}
	if _, ok := message.Body.(*wire.Forward); ok && m.stage == stageSeeking {
		m.bootstrapIfAgreed(m.seeker.proposalOfForward(message))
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
	case *wire.Proxy:
		m.raft.receiveProxyRequest(message.From, body)
		return
	case *wire.Enter:
		m.raft.receiveJoinRequest(message.From, message.Epoch, body)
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
	m.failures.markHeardFrom(from, message)
	caughtUp := m.configs.syncConfigurationWith(from, message.Epoch)
	if message.Times != (wire.Times{}) {
		m.expiry.receiveTimes(from, message)
	}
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
		if m.notices.checkBootNumber(from, body.Serial) {
			m.failures.receiveHealth(from, body.Serial, body.Health)
		}
	case *wire.Ping:
		m.failures.receivePing(from, body)
	case *wire.Batch:
		m.replication.receiveBatch(from, body)
	case *wire.Deferral:
		m.writer.receiveDeferral(from, body)
	case *wire.MissingWrite:
		m.losses.detectLostDependency(body.Dot)
	case *wire.Pull:
		m.transfers.respondToPull(from, message.Epoch, body)
	case *wire.State:
		m.installRange(m.transfers.receivePart(from, message.Epoch, body))
	case *wire.Forward:
		if isFetch(body) {
			m.cold.respondToFetch(message.From, body, nil)
		} else {
			m.router.receiveForward(from, message.Epoch, body)
		}
	case *wire.DurabilityReport:
		m.receiveDurabilityReport(from, message.Epoch, body)
	case *wire.Reply:
		if !m.cold.receiveFetched(body) {
			m.router.receiveReply(from, message.Epoch, body)
		}
	case *wire.Notice:
		if m.clocks.isBoundAhead() {
			m.commands.unblock() // they may be waiting for this reading
		}
		m.notices.receiveNotice(from, body, message.Times)
	case *wire.Release:
		m.raft.receiveRelease(from, body)
	case *wire.Absences:
		m.replacer.receiveAbsences(from, message.Epoch, body)
	case *wire.Checksums:
		if !m.losses.detectLostPromise(body.Watermark) {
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

// needsWritableDisk reports whether a message is useless to a read-only node, because it could only change durable
// state. Such a message is dropped, as the network may drop any message.
func (m *Machine) needsWritableDisk(body wire.Body) bool {
	switch body.(type) {
	case *wire.Heartbeat, *wire.HealthChange, *wire.Ping, *wire.Pull, *wire.Forward, *wire.Reply, *wire.Notice, *wire.Release, *wire.Absences:
		return false
	case *wire.MissingWrite: // like a forwarded read, it may prove a loss
		return false
	case *wire.Checksums: // the response changes nothing
		return false
	case *wire.Hello:
		return m.seeker.incarnationUnsaved // the response would name an incarnation that is not persisted
	default:
		return true
	}
}

// handleDroppedMessage handles a message that this node drops for lack of disk space or memory. The message still shows
// that its sender is up. A request for a durability report still gets a response, which needs no disk write.
func (m *Machine) handleDroppedMessage(message *wire.Message) {
	if m.configuration == nil || message.Cluster != m.configuration.Cluster || message.To != m.identity.Life {
		return
	}
	if from := m.configuration.MemberOf(message.From); from >= 0 && from != m.self {
		m.failures.markHeardFrom(from, message)
		if report, ok := message.Body.(*wire.DurabilityReport); ok && report.Asked {
			m.collector.respondToReport(from, report)
		}
	}
}

// receiveDurabilityReport handles a member's durability report.
func (m *Machine) receiveDurabilityReport(from int, epoch uint64, report *wire.DurabilityReport) {
	if !m.notices.checkBootNumber(from, report.Serial) || epoch != m.configuration.Epoch {
		return // a report is meaningful only within its epoch
	}
	m.administration.markPresent(from, report.InReplyTo)
	m.peers[from].applyDurabilityReport(report, m.catchUp.wasMadeAfterReturn(report))
	if m.losses.detectDataLoss(report.Have) || m.losses.detectLostPromise(report.Watermark) {
		return
	}
	m.confirmer.requestScan()
	raised := m.collector.applyReportedWatermark(report)
	if missing, ok := m.losses.findLostDurableWrite(m.collector.watermark.Vector); ok {
		m.losses.abandonIdentityAfterDataLoss(missing)
		return
	}
	if theirs := &report.Watermark; !raised && theirs.Clock == m.collector.watermark.Clock { // the same time may have a higher vector
		if missing, ok := m.losses.findLostDurableWrite(theirs.Vector); ok {
			m.losses.abandonIdentityAfterDataLoss(missing)
			return
		}
	}
	m.advanceClock(report.Promise) // a node with a slow clock would otherwise delay the watermark
	if report.Asked {
		m.collector.respondToReport(from, report)
	}
	if raised {
		m.transfers.resendWithheldPulls()
	}
	m.collector.advanceWatermark()
}

// installRange installs the slots that a state transfer has completed. r may be nil.
func (m *Machine) installRange(r *transfer.Range) {
	switch {
	case r == nil || m.losses.detectDataLoss(r.Staged.TargetCoverage()):
	case m.transfers.install(r):
		m.resumeAfterTransfer(r.IsLast)
		m.transfers.continueAfter(r)
	case r.IsLast && r.Kind == transfer.Backlog: // its earlier ranges may have been new
		m.resumeAfterTransfer(true)
	}
}

// resumeAfterTransfer resumes everything that may have been waiting for a range of a state transfer: buffered replicated
// writes, client requests and, if the transfer has ended, this node's progress report to the Raft log.
func (m *Machine) resumeAfterTransfer(hasEnded bool) {
	if hasEnded {
		m.raft.hastenReport()
	}
	m.commands.unblock()
	m.replication.applyBufferedBatches()
	for _, list := range m.waiting.missing {
		m.router.wakeCallsWaitingFor(list.replica)
	}
}
