package core

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A key may be written for a time only. Then it expires wherever it is held as soon as the hybrid time of that write, and that long
// after it, has come there: nobody has to say so. A session that learns that a key has expired learns the time as well, so that
// the key does not come back for any session that hears of that.

// expirer turns keys whose time is over into tombstones.
type expirer struct {
	*replicaState
	collector *collector
	clocks    *clocks
	resume    time.Duration // when the next keys may be given up
}

// lookup is the version of its key that a call meets, and when that is durable.
func (e *expirer) lookup(c *call) (*store.Version, Position) {
	return e.lookupInto(c, new(store.Version)) // inlined, so on the stack of the caller
}

func (e *expirer) lookupInto(c *call, into *store.Version) (*store.Version, Position) {
	v, position := e.store.LookupInto(c.key, into)
	if v == nil || !v.ExpiredBy(max(e.clocks.now(), c.context.Clock)) {
		return v, Position(position)
	}
	return v.Expired(), e.advanceClock(v.Expires())
}

// expireSome gives up some of the keys that have expired.
func (e *expirer) expireSome() {
	if due := e.store.Due(); due == 0 || due > e.clocks.now() || e.mono < e.resume || e.readOnly {
		return
	}
	e.resume = e.mono + e.config.CopyPause
	last := hlc.Time(0)
	e.store.Expire(e.clocks.now(), e.config.Limits.Expired, uint64(e.position+1), func(v *store.Version) {
		last = max(last, v.Known())
		e.collector.rescan = e.collector.rescan || v.Known() <= e.collector.below
		if kept, _ := e.store.Lookup(v.Key); kept != nil {
			e.recordVersion(v)
		} else { // a receipt
			e.record(recordVersion, []byte(v.Key), nil)
		}
	})
	if last != 0 {
		e.probe(ProbeExpired)
		e.clock.Observe(last)
		e.recordState()
	}
}

// due is when expireSome has something to do, but not later than the next heartbeat, which looks again.
func (e *expirer) due() time.Duration {
	due := e.store.Due()
	if due == 0 || e.readOnly {
		return e.nextHeartbeat
	}
	if due <= e.clocks.now() {
		return e.resume
	}
	left := due.Millis() + 1 - e.wall
	if left <= 0 { // this node is not sure what time it is
		return e.nextHeartbeat
	}
	return max(e.resume, e.mono+time.Duration(min(left, 1000))*time.Millisecond)
}

// checkTTLSupport tells whether a key may be written that expires: a member of an earlier release would keep it. Members that have not
// told of themselves lately are asked, for they may have gone back to one, and the call waits; not for long, as they may not answer.
func (m *Machine) checkTTLSupport(c *call) bool {
	if c == &m.current {
		c.since = m.mono
	}
	waits := false
	for _, i := range m.others {
		p := &m.peers[i]
		if p.reportedWithin(c.since, m.config.SuspectAfter) { // by the time of now, each round trip could call for another
			continue
		}
		if m.detector.Up(i) && !p.requestedWithin(m.mono, m.config.RetryInterval) {
			m.collector.requestReport(i)
		}
		switch {
		case p.reportPending && m.detector.Up(i) && m.mono-c.since < m.config.RetryInterval:
			waits = true
		case p.release == release.V010:
			m.answer(c, result{status: wire.StatusRefused, reason: fmt.Sprintf(
				"No key can expire yet: %s runs an earlier release, which would keep it; update it. Nothing was written", m.addressOf(i))})
			return false
		}
	}
	if waits {
		m.postpone(c, c.since+m.config.RetryInterval-m.mono)
	}
	return !waits
}

// resumeTTLWrites goes on with the calls that wait for what checkTTLSupport has asked.
func (m *Machine) resumeTTLWrites() {
	for _, c := range m.waiting.ahead.all() {
		if c.ttl != 0 && c.timer >= 0 {
			m.route(c)
		}
	}
}
