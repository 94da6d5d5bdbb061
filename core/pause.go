package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// A client that gives up on a write goes on, and may write the key elsewhere. If the first write were made after
// that, it would win. So a write that was long under way, or has waited through a pause of this node, is not made:
// the member that forwarded it is asked to do so again, if its client still waits.

// pauseThreshold is how late a wake-up may come before this node counts as paused.
const pauseThreshold = 250 * time.Millisecond

// maxStampedForwards is how often a forward is refused for its age: on a link that is so slow, it would be refused for ever.
const maxStampedForwards = 3

// stamp is the time of now as others give it back with what they forward. It begins anywhere in each boot: a forward to an
// earlier one looks old.
func (e *env) stamp() wire.Stamp { return wire.StampAt(e.boot + uint64(e.mono.Milliseconds())) }

// stampFor is the time of now by the clock of the member that a write is forwarded to; zero: none is told.
func (m *Machine) stampFor(c *call, member int) wire.Stamp {
	if c.fromMember() && c.sent == 0 {
		return 0 // the member that counts the tries has given the time up
	}
	if !c.op.Writes() || c.isImport() || c.tries > maxStampedForwards {
		return 0
	}
	return m.peers[member].stampAt(m.mono)
}

// isOld tells whether what was sent at a time of this node was long under way. What was sent later than now was sent while this node and
// its clock stood still, or to an earlier boot.
func (e *env) isOld(sent wire.Stamp) bool {
	age := time.Duration(e.stamp().Since(sent)) * time.Millisecond
	return age < -pauseThreshold || age > e.config.RetryInterval
}

// isOfThisBoot tells whether a time that another member gives back is one of this process.
func (e *env) isOfThisBoot(sent wire.Stamp) bool {
	age := time.Duration(e.stamp().Since(sent)) * time.Millisecond
	return sent != 0 && age >= -pauseThreshold && age <= maxClockSkew
}

// isSince tells whether a time that another member gives back is one of this process, and not before a moment.
func (e *env) isSince(sent wire.Stamp, moment time.Duration) bool {
	age := e.stamp().Since(sent)
	return sent != 0 && age >= -pauseThreshold.Milliseconds() && age <= e.mono.Milliseconds()-moment.Milliseconds()
}

// rejectIfLate sends a forwarded write back that was long under way, or has waited here for long.
func (m *Machine) rejectIfLate(c *call) bool {
	if c.sent == 0 || c.state == callDeciding || !m.isOld(c.sent) { // a call that waits for votes has been heard in time
		return false
	}
	m.probe(ProbeForwardLate)
	m.sendBack(c)
	return true
}

// sendBack has the member that forwarded a call ask again, here or elsewhere, if its client still waits.
func (m *Machine) sendBack(c *call) {
	if from := m.configuration.MemberOf(c.life); from >= 0 {
		// The member corrects its estimate by this notice, but only if the notice bears its own time: else ask for that.
		p := &m.peers[from]
		m.sendNotice(from, p.stampAt(m.mono), !p.clockKnown && p.mayRequestTime(m.mono, m.config.HeartbeatInterval))
	}
	m.answer(c, result{status: wire.StatusMoved})
}

// detectPause finds out whether this node was paused: it is woken late, or its wall clock has gone on without the
// monotonic one, as after a suspend. Then writes wait a moment, in which the node hears which clients are gone.
func (m *Machine) detectPause(wall int64) {
	gap := time.Duration(wall-m.mono.Milliseconds()-m.clocks.local) * time.Millisecond
	late := m.mono - max(m.dueAt, m.lastStepAt) // a wake-up may be asked for a time that is long over
	if m.dueAt == 0 || late <= pauseThreshold && gap <= time.Second {
		return
	}
	m.awakeAt = m.mono + m.config.HeartbeatInterval/4
	m.disk.since = 0 // it may have done its work meanwhile
	if max(late, gap) > m.config.SuspectAfter && m.configuration != nil {
		// The others did without it meanwhile.
		m.discovery.wasAway, m.nextHeartbeat = true, m.mono
		for i := range m.peers {
			m.peers[i].stale = true
		}
		m.beginCatchUp(m.awakeAt)
	}
}

// isAwake tells whether writes need not wait for that.
func (m *Machine) isAwake() bool { return m.mono >= m.awakeAt }
