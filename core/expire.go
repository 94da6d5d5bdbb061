package core

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A key may be written for a time only. Then it expires wherever it is held as soon as the hybrid time of that write, and that long
// after it, has come there: nobody has to say so. Whoever learns that a key has expired learns the time as well, so that
// the key does not come back for anybody who hears of that.

// maxExpired bounds the keys that are given up in one step.
const maxExpired = 256

// now is the time that keys expire by. Writes that are dated far ahead say nothing of it, nor does a clock that others have not confirmed.
func (m *Machine) now() hlc.Time {
	if !m.clocks.sure {
		return min(hlc.At(m.wall), m.clock.Highest())
	}
	return max(hlc.At(m.wall), min(hlc.At(m.wall+farAhead.Milliseconds()), m.clock.Highest()))
}

// lookup is the version of its key that a call meets, and when that is durable.
func (m *Machine) lookup(c *call) (*store.Version, Position) {
	v, position := m.store.Lookup(c.key)
	if v == nil || !v.ExpiredBy(max(m.now(), c.context.Clock)) {
		return v, Position(position)
	}
	return v.Expired(), m.advance(v.Expires())
}

// advance has the clock be at a time or after it, after a restart as well, once the state at the position that it returns is durable.
func (m *Machine) advance(t hlc.Time) Position {
	if t > m.clock.Highest() && !m.noRoom {
		m.clock.Observe(t)
		m.recordState()
	}
	return m.latest()
}

// expireKeys gives up some of the keys that have expired.
func (m *Machine) expireKeys() {
	if due := m.store.Due(); due == 0 || due > m.now() || m.mono < m.expireAt || m.noRoom {
		return
	}
	m.expireAt = m.mono + m.config.CopyPause
	last := hlc.Time(0)
	m.store.Expire(m.now(), maxExpired, uint64(m.position+1), func(v *store.Version) {
		last = max(last, v.Known())
		m.collector.again = m.collector.again || v.Known() <= m.collector.clock
		m.recordVersion(v)
	})
	if last != 0 {
		m.probe(ProbeExpired)
		m.clock.Observe(last)
		m.recordState()
	}
}

// expiresAt is when expireKeys has something to do, but not later than the next heartbeat, which looks again.
func (m *Machine) expiresAt() time.Duration {
	due := m.store.Due()
	if due == 0 || m.noRoom {
		return m.nextBeat
	}
	if due <= m.now() {
		return m.expireAt
	}
	left := due.Millis() + 1 - m.wall
	if left <= 0 { // this node is not sure what time it is
		return m.nextBeat
	}
	return max(m.expireAt, m.mono+time.Duration(min(left, 1000))*time.Millisecond)
}

// expiryIsKnown tells whether a key may be written that expires: a member of an earlier release would keep it. Members that have not
// told of themselves lately are asked, for they may have gone back to one, and the call waits; not for long, as they may not answer.
func (m *Machine) expiryIsKnown(c *call) bool {
	if c == &m.current {
		c.since = m.mono
	}
	waits := false
	for _, i := range m.others {
		p := &m.peers[i]
		if p.toldWithin(m.mono, m.config.SuspectAfter) {
			continue
		}
		if m.detector.Up(i) && !p.askedWithin(m.mono, m.config.RetryInterval) {
			m.askHoldings(i)
		}
		switch {
		case p.silent && m.detector.Up(i) && m.mono-c.since < m.config.RetryInterval:
			waits = true
		case p.earlier:
			m.answer(c, result{status: wire.StatusRefused, reason: fmt.Sprintf(
				"No key can expire yet: %s runs an earlier release, which would keep it; update it. Nothing was written", m.addressOf(i))})
			return false
		}
	}
	if waits {
		m.holdBack(c, c.since+m.config.RetryInterval-m.mono)
	}
	return !waits
}

// runExpiring goes on with the calls that wait for what expiryIsKnown has asked.
func (m *Machine) runExpiring() {
	for _, c := range m.waiting.ahead.all() {
		if c.ttl != 0 && c.timer >= 0 {
			m.route(c)
		}
	}
}
