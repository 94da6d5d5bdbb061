package core

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A tombstone beats older versions of its key that are still under way. Once every one of them has arrived wherever the key is
// held, and none can be made any more, it beats nothing, and is dropped. The watermark is the time up to which that is so.

// collector is what a node knows of the watermark.
type collector struct {
	watermark causal.Context // on record; its vector is covered durably by whoever holds the slots; zero: none yet
	raised    Position       // where it is on record
	absence   causal.Packed  // what a read depends on that finds nothing
	next      causal.Context // the watermark to be, once everybody covers its vector; zero: none
	ready     bool           // nobody makes writes under old times any more
	until     time.Duration  // when this node stops to tell of itself, unless tombstones are wanted away still

	// Tombstones may go that all members know to be under the watermark.
	epoch    uint64
	clock    hlc.Time
	dropping bool
	again    bool          // once more from the beginning: there are new tombstones under that time
	from     shard.Slot    // where dropping goes on
	due      time.Duration // when
	moved    time.Duration // when there was progress, or nothing to do
	lapsed   hlc.Time      // of the keys that expired up to then, some may be gone without a trace here
}

// maxDropped bounds the tombstones that are looked at in one step, beyond those of one slot.
const maxDropped = 1024

// wantsCollection tells whether there are tombstones here that should go.
func (m *Machine) wantsCollection() bool {
	return !m.config.KeepTombstones && m.store.Tombstones() > 0
}

// tellHoldings tells the others what they need to know to move the watermark, while anybody has tombstones.
func (m *Machine) tellHoldings() {
	c := &m.collector
	if m.wantsCollection() {
		c.until = m.mono + 4*m.config.HeartbeatInterval
	} else {
		c.moved = m.mono
	}
	if m.mono >= c.until {
		return
	}
	m.noteReady()
	said := m.ownHoldings(false)
	for _, i := range m.others {
		m.send(i, m.latest(), said)
	}
	m.moveWatermark()
}

// ownHoldings is what this node says of itself. It is true once the state of now is durable.
func (m *Machine) ownHoldings(asks bool) *wire.Holdings {
	c := &m.collector
	said := &wire.Holdings{
		Have: m.store.Have().Clone(), Ready: m.isReady(), Wanted: m.wantsCollection(), Asked: asks,
		Watermark: c.watermark,
	}
	if m.promises() {
		said.Promise = m.clock.Highest()
	}
	return said
}

// sendHoldings tells a member what this node holds, and may ask for the same in return.
func (m *Machine) sendHoldings(member int, asks bool) {
	m.send(member, m.latest(), m.ownHoldings(asks))
}

// askHoldings is sendHoldings with a question that counts as open until the member has answered.
func (m *Machine) askHoldings(member int) {
	m.peers[member].asked, m.peers[member].silent = m.mono, true
	m.sendHoldings(member, true)
}

// isReady tells whether this node lets tombstones go: it makes no writes under old times any more.
func (m *Machine) isReady() bool { return !m.config.KeepTombstones && !m.imports.whole }

// noteReady finds out whether all members have said that they make no writes under old times any more.
func (m *Machine) noteReady() {
	ready := m.isReady()
	for _, i := range m.others {
		ready = ready && m.peers[i].ready
	}
	m.collector.ready = ready
}

// promises tells whether what this node says that it has comes with a promise: all its later writes are dated after it.
func (m *Machine) promises() bool { return m.collector.ready && m.configuration.Settled() }

// receiveHoldings takes what another member says of itself.
func (m *Machine) receiveHoldings(from int, epoch uint64, said *wire.Holdings) {
	if epoch != m.configuration.Epoch {
		return // what is covered where is a matter of one epoch
	}
	c := &m.collector
	m.peers[from].takeHoldings(said, m.mono, m.isAwake())
	if m.rolledBack(said.Have) {
		return
	}
	m.runExpiring()
	m.news = true
	if said.Wanted {
		c.until = m.mono + 4*m.config.HeartbeatInterval
	}
	m.noteReady()
	raised := m.raiseWatermark(said.Watermark)
	if missing, ok := m.lacks(c.watermark.Vector); ok {
		m.rollback(missing)
		return
	}
	if said.Promise > m.clock.Highest() { // a clock that is slow would hold the watermark back
		m.clock.Observe(said.Promise)
		m.recordState()
	}
	if said.Asked {
		m.sendHoldings(from, false)
	}
	if t := m.copier.full; raised && t != nil && m.detector.Up(t.source) {
		m.askAgain(t.source) // it may have withheld the copy until now
	}
	m.moveWatermark()
}

// lacks finds a write that this node must have told others it holds, and does not hold. That proves that its disk lied. Where all
// owners forgot it may have begun with less than they held: nothing is proven until it is known what counts of the dead.
func (m *Machine) lacks(vector causal.Vector) (missing causal.Dot, ok bool) {
	complete := m.based.Intersect(&m.growing)
	for i := range m.store.Have() {
		p := &m.store.Have()[i]
		common := p.Slots.Intersect(&complete)
		if missing, ok = m.missingIn(&common, p.Vector, vector, false); ok {
			return missing, true
		}
	}
	return causal.Dot{}, false
}

// missingIn is view.Configuration.Missing for all of some slots of which the same is held. open says whether a write of a dead
// replica id is missing of which it is not known yet whether it counts.
func (m *Machine) missingIn(slots *shard.Set, have, need causal.Vector, open bool) (missing causal.Dot, ok bool) {
	for _, dot := range need {
		a := m.configuration.Assignment(dot.Replica)
		if a == nil || have.Covers(dot) {
			continue
		}
		if !a.Fixed && (open || !a.Dead) && a.Slots.Intersects(slots) {
			return dot, true
		}
		for i := range a.Finals {
			counts := causal.Dot{Replica: dot.Replica, Seq: min(dot.Seq, a.Finals[i].Seq)}
			if a.Finals[i].Slots.Intersects(slots) && !have.Covers(counts) {
				return counts, true
			}
		}
	}
	return causal.Dot{}, false
}

// moveWatermark looks whether the watermark can rise, and what can go by now.
func (m *Machine) moveWatermark() {
	if m.noRoom {
		return
	}
	c := &m.collector
	if c.next.Clock == 0 {
		c.next = m.nextWatermark()
	}
	if c.next.Clock != 0 && m.everybodyCovers(c.next.Vector) {
		m.raiseWatermark(c.next)
		c.next = causal.Context{}
	}
	m.agreeOnWatermark()
}

// nextWatermark is the time up to which all members promise to write nothing more, with all that they had written when they
// did; the zero value if one of them does not, or if that is no progress.
func (m *Machine) nextWatermark() causal.Context {
	if !m.promises() {
		return causal.Context{}
	}
	next := causal.Context{Epoch: m.configuration.Epoch, Clock: m.clock.Highest()}
	for i := range m.configuration.Members {
		member, have := &m.configuration.Members[i], m.store.Have()
		if member.Life == 0 {
			continue
		}
		if i != m.self {
			said := m.peers[i].said
			if said == nil || said.Promise == 0 {
				return causal.Context{}
			}
			next.Clock, have = min(next.Clock, said.Promise), said.Have
		}
		if a := m.configuration.Assignment(member.Replica); a != nil {
			slot, _ := a.Slots.First()
			next.Vector = next.Vector.Raise(causal.Dot{Replica: a.Replica, Seq: have.At(slot).Get(a.Replica)})
		}
	}
	if next.Clock <= m.collector.watermark.Clock {
		return causal.Context{}
	}
	return next
}

// everybodyCovers tells whether all members hold durably what a vector names of their slots.
func (m *Machine) everybodyCovers(vector causal.Vector) bool {
	for i := range m.configuration.Members {
		if m.lifeOf(i) != 0 && !m.memberCovers(i, vector) {
			return false
		}
	}
	return true
}

func (m *Machine) memberCovers(member int, vector causal.Vector) bool {
	have := m.store.Have() // the watermark is on record after it
	if member != m.self {
		have = m.peers[member].said.Have
	}
	for i := range have {
		slot, _ := have[i].Slots.First() // slots do not move now, so that those of one part are of one shard
		if _, lacks := m.configuration.Missing(slot, have[i].Vector, vector); lacks {
			return false
		}
	}
	return true
}

// raiseWatermark takes a watermark if it is higher than the own one.
func (m *Machine) raiseWatermark(to causal.Context) bool {
	c := &m.collector
	if to.Clock <= c.watermark.Clock || m.noRoom {
		return false
	}
	m.needSchema(watermarkSchema)
	m.scratch = causal.AppendContext(m.scratch[:0], to)
	m.record(recordWatermark, nil, m.scratch)
	m.setWatermark(to)
	if to.Clock > m.clock.Highest() {
		m.clock.Observe(to.Clock)
		m.recordState()
	}
	c.raised = m.latest()
	return true
}

func (m *Machine) setWatermark(to causal.Context) {
	m.collector.watermark = to
	if to.Epoch > 1 { // nobody was deleted from the view before
		m.collector.absence = causal.Pack(causal.Context{Epoch: to.Epoch})
	}
	m.store.SetWatermark(to.Epoch, to.Clock)
}

// agreeOnWatermark finds the lowest watermark that a member has on record. Tombstones under it may go: whoever has one still
// knows that it does not count.
func (m *Machine) agreeOnWatermark() {
	c := &m.collector
	lowest := c.watermark
	for _, i := range m.others {
		said := m.peers[i].said
		if said == nil {
			return
		}
		if said.Watermark.Clock < lowest.Clock {
			lowest = said.Watermark
		}
	}
	if lowest.Clock > c.clock && !m.config.KeepTombstones {
		c.epoch, c.clock = lowest.Epoch, lowest.Clock
		c.dropping, c.from, c.due, c.moved = true, 0, m.mono, m.mono
	}
}

// dropTombstones drops some of those that may go.
func (m *Machine) dropTombstones() {
	c := &m.collector
	if !c.dropping && c.again {
		c.dropping, c.again, c.from = true, false, 0
	}
	if !c.dropping || m.mono < c.due || m.noRoom || m.configuration == nil {
		return
	}
	before := len(m.out.Collected)
	c.from, c.dropping = m.store.Collect(c.epoch, c.clock, c.from, maxDropped, m.dropTombstone)
	c.due = m.mono + m.config.CopyPause
	if len(m.out.Collected) > before {
		m.probe(ProbeCollected)
	}
}

func (m *Machine) dropTombstone(v *store.Version) {
	m.change()
	m.collector.lapsed = max(m.collector.lapsed, v.Expires())
	m.out.Collected = append(m.out.Collected, Collected{Key: v.Key, Dot: v.Dot, Clock: v.Clock()})
	if !m.config.Volatile {
		m.recordDropped(v.Key)
	}
}

// withholds tells whether a pull is not answered. Who begins with what others have must know up to where tombstones are
// missing there. And who lacks writes under the watermark, which it had said that it holds, must learn that it has lost them: what
// it would get does not name them. A copy that goes on has been through this.
func (m *Machine) withholds(from int, pull *wire.Pull) bool {
	c, p := &m.collector, &m.peers[from]
	switch {
	case c.watermark.Clock == 0 || p.earlier || pull.Cursor != 0:
		return false
	case pull.Watermark != 0: // what it said before counts for nothing: its disk may have lost that since
		if pull.Watermark >= c.watermark.Clock {
			return false
		}
	case pull.Full: // an earlier release
		if p.hasWatermark(c.watermark.Clock) {
			return false
		}
	case pull.Boot == m.boot:
		return false
	default:
		if _, lacks := m.missingIn(&pull.Slots, pull.Have, c.watermark.Vector, true); !lacks {
			return false
		}
	}
	m.probe(ProbeCopyWithheld)
	m.sendHoldings(from, true)
	return true
}

// answersCounts notes that a member runs a release that collects no tombstones: it has answered as to a key count.
func (m *Machine) answersCounts(from int) {
	p := &m.peers[from]
	p.earlier, p.told, p.silent = true, 0, false
	m.runExpiring()
}

// checkWatermark compares what follows from the watermark with it.
func (m *Machine) checkWatermark() error {
	c := &m.collector
	absence := causal.Context{}
	if c.watermark.Epoch > 1 {
		absence.Epoch = c.watermark.Epoch
	}
	switch epoch, clock := m.store.Watermark(); {
	case epoch != c.watermark.Epoch || clock != c.watermark.Clock:
		return fmt.Errorf("the watermark is %s of epoch %d, the store has %s of epoch %d", c.watermark.Clock, c.watermark.Epoch, clock, epoch)
	case c.absence.Epoch() != absence.Epoch:
		return fmt.Errorf("who finds nothing is to know epoch %d, and is told %d", absence.Epoch, c.absence.Epoch())
	case c.clock > c.watermark.Clock:
		return fmt.Errorf("tombstones are dropped up to %s, and the watermark is %s", c.clock, c.watermark.Clock)
	}
	return nil
}
