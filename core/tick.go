package core

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// tick does what has come due by now.
func (m *Machine) tick() {
	if m.stage == starting {
		m.nextBeat = m.mono
		if m.restored != nil {
			m.adopt(m.restored)
			m.comeBack(m.mono + m.config.HeartbeatInterval)
		} else {
			m.seek(m.pledgeOnRecord)
		}
	}
	if m.configuration != nil {
		if !m.noRoom && !m.stopping { // others are to lead
			m.raft.Tick(m.mono)
		}
		m.detect()
	}
	if m.mono >= m.nextBeat {
		m.beat()
	}
	if m.configuration == nil {
		return
	}
	m.expireCopies()
	m.expireCalls()
	if m.raft.awaited && m.mono >= m.raft.nextReport && !m.noRoom {
		m.report()
	}
	if len(m.administration.requests) > 0 {
		m.pursue()
	}
}

// detect looks for members that fell silent. A node that was paused itself has heard nobody: it
// takes the others for up until it had time to listen.
func (m *Machine) detect() {
	if m.mono-m.lastStep > m.config.SuspectAfter/2 {
		m.detector.Excuse(m.mono)
	}
	m.expired = m.detector.Expire(m.self, m.mono, m.expired[:0])
	for _, member := range m.expired {
		m.probe(ProbePeerDown)
		m.log("%s is down: silent for more than %v", m.addressOf(member), m.config.SuspectAfter)
	}
	for _, member := range m.expired {
		m.lost(m.lifeOf(member))
	}
}

// beat sends what is due every interval: questions while forming, heartbeats afterwards.
func (m *Machine) beat() {
	jitter := time.Duration(m.random.Uint64() % uint64(m.config.HeartbeatInterval/8+1))
	m.nextBeat = m.mono + m.config.HeartbeatInterval - jitter
	if m.stopping {
		m.nextBeat = m.mono + m.config.HeartbeatInterval/8
	}
	if m.configuration == nil {
		if !m.noRoom {
			m.ask()
		}
		return
	}
	b := m.pulse()
	for _, i := range m.others {
		m.send(i, 0, b)
	}
	m.tellNotices()
	m.watchClock()
	m.forgetOrder()
	m.watchRoom()
	if m.noRoom {
		return
	}
	m.tellHoldings()
	m.askWhatIsMissed()
	if m.stopping {
		m.handOver()
	}
	m.hail()           // members that are silent
	m.learn()          // copies of what is new here
	m.report()         // to the configuration, what it waits for
	m.reconcile()      // the members of the log with those of the store
	m.dismissLeavers() // who have handed over what they held
	m.watchReshard()   // that does not get on
	m.insist()         // that leavers who fell silent are deleted
}

// pulse is what the node says of itself. The coverage is durable already, so that it need not wait for the disk.
func (m *Machine) pulse() *wire.Heartbeat {
	return &wire.Heartbeat{Have: m.claim.have.Clone(), Copied: m.copier.copied, ToCopy: m.copier.toCopy, Full: m.noRoom, Restoring: m.imports.whole}
}

// heartbeat takes what a peer says it holds. Two beats in a row that name the same missing write
// mean that its stream will not bring it.
func (m *Machine) heartbeat(from int, b *wire.Heartbeat) {
	p := &m.peers[from]
	p.takeHeartbeat(b)
	m.news = true
	m.noteFull(from, b.Full)
	m.raft.Exhume(consensus.ID(m.lifeOf(from)))
	if m.rolledBack(b.Have) {
		return
	}
	if missing, slot, ok := m.missingOf(p.lastHave); ok && p.have.At(slot).Covers(missing) {
		m.pull(missing, slot, from)
	}
}

// missingOf finds a write that others hold, in slots that this node keeps, and that is not here.
func (m *Machine) missingOf(told causal.Coverage) (missing causal.Dot, slot shard.Slot, ok bool) {
	for i := range told {
		theirs := &told[i]
		for j := range m.store.Have() {
			ours := &m.store.Have()[j]
			if ours.Vector.CoversAll(theirs.Vector) { // nearly always
				continue
			}
			common := ours.Slots.Intersect(&theirs.Slots)
			common = common.Intersect(&m.growing)
			common = common.Intersect(&m.based) // slots that are new here get a copy of everything
			if slot, ok = common.First(); !ok {
				continue
			}
			if missing, ok = m.configuration.Missing(slot, ours.Vector, theirs.Vector); ok {
				return missing, slot, true
			}
		}
	}
	return causal.Dot{}, 0, false
}

// rolledBack tells whether a coverage proves that this node has forgotten writes of its own; if so,
// it stops serving.
func (m *Machine) rolledBack(told causal.Coverage) bool {
	for i := range told {
		if m.ownWrite(causal.Dot{Replica: m.replica, Seq: told[i].Vector.Get(m.replica)}) {
			return true
		}
	}
	return false
}

// ownWrite tells whether a dot that others know is one that this node should have made and knows
// nothing of; if so, it stops serving.
func (m *Machine) ownWrite(known causal.Dot) bool {
	if known.Replica != m.replica || known.Seq <= m.written {
		return false
	}
	m.rollback(known)
	return true
}

// rollback gives up the life of a node whose disk lost writes that it had called durable: its next
// write would reuse the name of one that others have. The step ends first, without serving anything.
func (m *Machine) rollback(known causal.Dot) {
	if m.stage.refuses() {
		return
	}
	m.stage = ending
	m.probe(ProbeRollback)
	own := causal.Dot{Replica: m.replica, Seq: m.written}
	m.refusal = fmt.Sprintf("The disk of %s lost writes that it had called durable: its last one is %v, others have %v; "+
		"it returns with an empty memory: try again", m.founder.Address, own, known)
	if known == (causal.Dot{}) {
		m.refusal = m.lostLog()
	}
	m.alarm("%s", m.refusal)
	for _, c := range m.waiting.all() {
		if c.state == callParked && c.waits() {
			m.answer(c, result{status: wire.StatusRefused, reason: m.refusal})
		}
	}
}

func (m *Machine) lostLog() string {
	return fmt.Sprintf("The disk of %s lost entries of the configuration log that it had called durable; "+
		"it returns with an empty memory: try again", m.founder.Address)
}

// nextWake is when the machine must be stepped again.
func (m *Machine) nextWake() time.Duration {
	next := m.nextBeat
	if m.raft.Log != nil && !m.noRoom && !m.stopping {
		next = min(next, m.raft.Due())
		if m.raft.awaited {
			next = min(next, m.raft.nextReport)
		}
		for _, p := range m.administration.requests {
			if !p.decided {
				next = min(next, p.due)
				break // one at a time: the others wait for this one
			}
		}
	}
	for _, p := range m.administration.requests {
		next = min(next, max(p.deadline, m.mono+m.config.HeartbeatInterval/4))
	}
	if c := m.waiting.next(); c != nil {
		next = min(next, c.due)
	}
	if m.copier.repair != nil {
		next = min(next, m.copier.repair.due)
	}
	if m.copier.full != nil {
		next = min(next, m.copier.full.due)
	}
	if by := m.backBy(); by > m.mono && m.heldBack {
		next = min(next, by)
	}
	if m.news && len(m.waiting.confirming) > 0 {
		next = min(next, m.confirmAt)
	}
	next = min(next, m.expiresAt())
	if m.collector.dropping && !m.noRoom {
		next = min(next, m.collector.due)
	}
	if due, ok := m.importsDue(); ok {
		next = min(next, due)
	}
	return next
}
