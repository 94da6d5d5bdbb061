package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// A client that gives up on a write may then write the same key at another node. If the first write ran after that,
// it would win. So a node does not run a write that was in flight for long, or that waited through a pause of the
// node. It returns the write to the forwarding member, which sends it again if the client is still waiting (§9).

// maxStampedForwards is the number of times that a forwarded write carries a send time, and so can be rejected as late.
// Without a limit, a write over a very slow link would be rejected forever.
const maxStampedForwards = 3

// currentStamp returns the current monotonic time as a wire.Stamp, which peers echo in their messages. The origin of
// stamps is random in each boot, so a request that was forwarded to an earlier boot looks old.
func (e *nodeEnv) currentStamp() wire.Stamp {
	return wire.StampAt(e.boot + uint64(e.mono.Milliseconds()))
}

// stampForForward returns the send time to put in the message that forwards c: the current time by the receiving
// member's clock. It returns zero if the message should carry no time.
func (m *Machine) stampForForward(c *call, member int) wire.Stamp {
	if c.isForwardedByMember() && c.sent == 0 {
		return 0 // the original sender, which counts the attempts, has omitted the time
	}
	if !c.op.Writes() || c.isImport() || c.tries > maxStampedForwards {
		return 0
	}
	return m.peers[member].stampAt(m.mono)
}

// isStampTooOld reports whether a message was in flight for too long. sent is its send time by this node's clock. A
// send time in the future means that the message was sent while this node and its clock were suspended, or to an
// earlier boot.
func (e *nodeEnv) isStampTooOld(sent wire.Stamp) bool {
	age := time.Duration(e.currentStamp().Since(sent)) * time.Millisecond
	return age < -pauseThreshold || age > e.config.RetryInterval
}

// isStampFromThisBoot reports whether a stamp echoed by a peer comes from this process.
func (e *nodeEnv) isStampFromThisBoot(sent wire.Stamp) bool {
	age := time.Duration(e.currentStamp().Since(sent)) * time.Millisecond
	return sent != 0 && age >= -pauseThreshold && age <= maxClockSkew
}

// isStampAtOrAfter reports whether a stamp echoed by a peer comes from this process and is not before moment.
func (e *nodeEnv) isStampAtOrAfter(sent wire.Stamp, moment time.Duration) bool {
	age := e.currentStamp().Since(sent)
	return sent != 0 && age >= -pauseThreshold.Milliseconds() && age <= e.mono.Milliseconds()-moment.Milliseconds()
}

// rejectIfLate returns a forwarded write to its sender if it was in flight or waiting for too long, and reports
// whether it did.
func (m *Machine) rejectIfLate(c *call) bool {
	if c.sent == 0 || c.state == callAwaitingVotes || !m.isStampTooOld(c.sent) { // a call that is waiting for votes has already passed this check
		return false
	}
	m.probe(ProbeForwardLate)
	m.returnToForwarder(c)
	return true
}

// returnToForwarder returns a call to the member that forwarded it. That member routes it again if the client is still
// waiting.
func (m *Machine) returnToForwarder(c *call) {
	if from := m.configuration.MemberOf(c.forwarder); from >= 0 {
		// The member corrects its estimate of this node's clock from the notice, but only if the notice echoes the
		// member's own time. If that is unknown, request it.
		p := &m.peers[from]
		m.sendNotice(from, p.stampAt(m.mono), !p.clockKnown && p.allowTimeRequest(m.mono, m.config.HeartbeatInterval))
	}
	m.respond(c, callResult{status: wire.StatusMoved})
}
