package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
)

// A node that has restarted may lack writes that others made meanwhile, and what it writes could be dated before them: if a
// clock was ahead, by any time. And its disk may have lied: the last of its own writes may be with one other node alone, and its next
// one would have the same name. So it asks all what they hold, and its first writes wait until it has that; not for long, as it may be
// alone. Nor do others count on it before.

// comeBack begins to get what was written while this node did not run. Writes wait for that until a time.
func (m *Machine) comeBack(by time.Duration) {
	m.missed, m.returnBy = len(m.sources) > 0, by
	if m.serving != nil {
		slot, _ := m.serving.Slots.First()
		m.pull(causal.Dot{}, slot, -1)
	}
	m.askWhatIsMissed()
}

// askWhatIsMissed asks those who have not said what they hold.
func (m *Machine) askWhatIsMissed() {
	for i := range m.sources {
		if p := &m.peers[m.sources[i].member]; m.missed && !p.hasFreshHoldings() && !p.earlier {
			m.sendHoldings(m.sources[i].member, true)
		}
	}
}

// catchUp finds out whether this node lacks nothing any more that others have, as far as they are up. Who runs an earlier release
// tells it by heartbeats only.
func (m *Machine) catchUp() {
	if !m.missed || m.configuration == nil {
		return
	}
	for i := range m.sources {
		p := &m.peers[m.sources[i].member]
		told := p.have
		switch {
		case !m.detector.Up(m.sources[i].member):
			continue
		case p.hasFreshHoldings():
			told = p.said.Have
		case !p.earlier:
			return
		}
		if _, _, lacks := m.missingOf(told); lacks || told == nil {
			return
		}
	}
	m.missed = false
}

// isBack tells whether writes, and listings, need not wait: for what was missed, for others to confirm the time, or for clients that are
// gone.
func (m *Machine) isBack() bool { return m.mono >= m.backBy() }

// backBy is when they do not wait any more; zero: they need not.
func (m *Machine) backBy() time.Duration {
	by := m.awakeAt
	if m.missed {
		by = max(by, m.returnBy)
	}
	if m.configuration != nil && !m.clocks.sure {
		by = max(by, m.clocks.by)
	}
	return by
}

// holdBack lets a call wait until this node is back, and looks at it again after next.
func (m *Machine) holdBack(c *call, next time.Duration) {
	if c = m.keep(c, callParked, m.config.DependencyWait, next); c == nil {
		return
	}
	m.heldBack = m.heldBack || !m.isBack()
	m.waiting.park(c, causal.Dot{})
	m.sayWaiting(c)
}

// resume runs the calls that waited, once this node is back.
func (m *Machine) resume() {
	if m.heldBack && m.isBack() && m.configuration != nil {
		m.heldBack = false
		m.reroute()
	}
}
