package invariants

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// expiryRules check that a key exists until it expires, even if one clock is wrong, and that a tombstone is collected
// only when no older write can reappear.
const expiryRules ruleGroup = "expiry"

var _ = expiryRules.define(rule{
	name: "key.expires_on_time", spec: 19, scenario: "expiring", at: atReply,
	description: "A key exists until at least one clock has reached its expiry time.",
	only:        func(s *Scenario) bool { return s.ExpiryTolerance == 0 },
	check: func(r *run, o *observation) error {
		w := r.oracle.lookupWrite(o.response.Dot)
		if w == nil || equivalentReadStatus(o.response.Status, o.response.Value) != wire.StatusNotFound {
			return nil
		}
		if early := r.expiryTime(w).Millis() - r.oracle.clock; early > 0 && !r.namesReusedDot(o.response, w) {
			return fmt.Errorf("%s reported %s as expired %d ms before any clock reached its expiry time", r.names[o.server.index], w.order.dot, early)
		}
		return nil
	},
})

// expiryTimeInResponse returns the expiry time of the value that a response returns, or zero if it has none. w is the
// recorded write with the response's dot. A node whose disk has lied may use that dot again, for a write with another
// timestamp. The oracle has no record of that write, so the expiry time in the response applies.
func (r *run) expiryTimeInResponse(w *writeRecord, response *core.Response) hlc.Time {
	if r.impact.diskLied && equivalentReadStatus(response.Status, response.Value) == wire.StatusFound && w.order.clock != response.Clock {
		return response.Expires
	}
	return r.expiryTime(w)
}

// namesReusedDot reports whether a response is not about w, but about a write that got the same dot after a disk lied.
func (r *run) namesReusedDot(response *core.Response, w *writeRecord) bool {
	return r.impact.diskLied && w.order.clock != response.Clock && r.exempt(diskHasLied, 0)
}

// longestLead is how far a token can advance a node's hybrid clock beyond its wall clock.
const longestLead = 60 * second

// expiresTooFarAhead reports whether an expiry time is so far ahead of a server's clock that it binds only the sessions
// whose tokens have reached it, and not the server that has seen those tokens. Only another node can have issued such a
// token.
func (r *run) expiresTooFarAhead(s *server, at hlc.Time) bool {
	return len(r.servers) > 1 && at > hlc.At(s.machine.WallTimeMillis()+longestLead.Duration().Milliseconds()) &&
		r.plainRequestSawExpiry(at) && r.exempt(clockShiftsExpiry, 0)
}

// plainRequestSawExpiry reports whether an unconditional request has found a key expired whose expiry time is at. An
// expiry that only conditional requests have seen binds all sessions.
func (r *run) plainRequestSawExpiry(at hlc.Time) bool {
	for number := range r.opStates {
		f := &r.opStates[number]
		heard := core.Response{ID: core.RequestID(number + 1), Status: f.status, Dot: f.dot}
		if r.plan[number].If == unconditional && r.isExpiredResponse(&heard) && r.expiryTime(r.oracle.lookupWrite(f.dot)) == at {
			return true
		}
	}
	return false
}

var _ = expiryRules.define(rule{
	name: "key.stays_expired", spec: 19, scenario: "expiring", at: atClientResponse, severity: severityNonFatal,
	description: "A client whose token has passed a key's expiry time never reads that value again.",
	check: func(r *run, o *observation) error {
		w := r.oracle.lookupWrite(o.response.Dot)
		if w == nil || equivalentReadStatus(o.response.Status, o.response.Value) != wire.StatusFound {
			return nil
		}
		if at := r.expiryTimeInResponse(w, o.response); at == 0 || at > r.opStates[o.number].need.Clock {
			return nil
		}
		return fmt.Errorf("a read of %s returned %s, although its token has passed the expiry time of that value", w.key, w.order.dot)
	},
})

var _ = expiryRules.define(rule{
	name: "key.says_when_it_expires", spec: 19, scenario: "expiring", at: atClientResponse,
	description: "A response about a value reports that value's expiry time, regardless of the key's earlier values.",
	check: func(r *run, o *observation) error {
		w, status := r.oracle.lookupWrite(o.response.Dot), o.response.Status
		if w == nil || status != wire.StatusFound && status != wire.StatusCreated && status != wire.StatusReplaced {
			return nil
		}
		if r.namesReusedDot(o.response, w) {
			return nil
		}
		if w.order.clock == 0 { // the write was overwritten in the step that made it, and its response was delayed
			w.order.clock = o.response.Clock
		}
		if want := r.expiryTime(w); o.response.Expires != want {
			return fmt.Errorf("the response to %s reports that %s expires at %s, but it expires at %s", r.plan[o.number].name(), w.key, o.response.Expires, want)
		}
		return nil
	},
})

// unreliableTimestamps records the writes whose timestamps may be wrong, because their node had a wrong clock that no
// member could correct. A hybrid clock never goes back, so later writes inherit such a timestamp until real time
// reaches it.
type unreliableTimestamps struct {
	writes map[causal.Dot]bool
	until  int64 // the highest wrong timestamp, in milliseconds
}

var _ = expiryRules.define(rule{
	name: "key.lives_its_time", spec: 17, scenario: "clocks", at: atReply,
	description: "With one wrong clock, a key still expires within 10 s of the end of its time to live. Writes of a " +
		"node that could not detect its wrong clock are not checked.",
	only: func(s *Scenario) bool { return s.ExpiryTolerance > 0 },
	updates: stateUpdates{atNewWrite | atImport: func(r *run, o *observation) {
		m, in := runState[unreliableTimestamps](r), &o.server.input
		now := r.rightTime()
		wrong := max(in.Wall-now, now-in.Wall) > time.Second.Milliseconds() && o.server.hearsFromNoPeer() &&
			r.exemptAt(clockShiftsExpiry, r.world.Now(), netsim.Nodes(o.server.id()))
		if wrong {
			m.until = max(m.until, o.newWrite.order.clock.Millis())
		}
		setMapEntry(&m.writes, o.accepted.Dot, wrong || now < m.until || o.hook == atImport) // an import keeps its old timestamp
	}},
	check: func(r *run, o *observation) error {
		w := r.oracle.lookupWrite(o.response.Dot)
		if w == nil || runState[unreliableTimestamps](r).writes[o.response.Dot] || r.plan[w.operation].TTL == 0 || r.namesReusedDot(o.response, w) {
			return nil
		}
		lived, life := r.world.Now()-w.made, netsim.Time(r.plan[w.operation].TTL)*netsim.Second
		switch {
		case o.response.Status == wire.StatusNotFound && lived < life-r.scenario.ExpiryTolerance:
			return fmt.Errorf("%s reported %s as expired, but it was written with a TTL of %s only %s ago", r.names[o.server.index], w.key, formatSeconds(life), formatSeconds(lived))
		case o.response.Status == wire.StatusFound && lived > life+r.scenario.ExpiryTolerance:
			return fmt.Errorf("%s returned %s, although it was written with a TTL of %s as long as %s ago", r.names[o.server.index], w.key, formatSeconds(life), formatSeconds(lived))
		}
		return nil
	},
})

// hearsFromNoPeer reports whether a server considers all other members down, or has waited for them after joining and
// heard from none.
func (s *server) hearsFromNoPeer() bool {
	m, memberFor := s.machine, (s.run.world.Now() - s.times.entered).Duration()
	for i := range m.Configuration().Members {
		life := m.Configuration().Members[i].Life
		if life != 0 && life != m.Incarnation() && m.IsMemberUp(i) && (m.MemberSilentFor(i) < memberFor || memberFor < s.settings.HeartbeatInterval/2) {
			return false
		}
	}
	return true
}

var _ = expiryRules.define(rule{
	name: "write.waits_for_the_time", spec: 17, at: atNewWrite,
	description: "A node that has just started or joined makes no write until another member has confirmed its " +
		"clock, or half a heartbeat interval has passed.",
	updates: stateUpdates{atReceiveWork: func(r *run, o *observation) {
		if _, ok := receivedBody[*wire.Notice](r); ok {
			o.server.hot.receivedPeerClock = true
		}
	}},
	check: func(r *run, o *observation) error {
		s := o.server
		if s.hot.receivedPeerClock || s.adopted == nil || r.world.Now()-s.times.entered >= netsim.Time(s.settings.HeartbeatInterval)/2 {
			return nil
		}
		for i := range s.adopted.Members {
			if life := s.adopted.Members[i].Life; life != 0 && life != s.life && s.machine.IsMemberUp(i) {
				return fmt.Errorf("%s made a write before any member had confirmed its clock, although %s is up", r.names[s.index], s.adopted.Members[i].Address)
			}
		}
		return nil
	},
})

var _ = expiryRules.define(rule{
	name: "tombstone.did_its_work", spec: 18, scenario: "confirming", at: atCollect, needsHonestDisk: true,
	description: "A tombstone is collected only when all owners of its slot have it, and all writes that it " +
		"supersedes.",
	check: func(r *run, o *observation) error {
		c, gone := o.server.machine.Configuration(), o.newWrite
		for a := range pointersTo(c.Assignments) {
			if a.Stage != view.Serving || !a.Slots.Has(gone.slot) {
				continue
			}
			s := r.servers[r.oracle.serverOf(a.Life)]
			if s == nil || s.life != a.Life || s.isWiped() || r.isDead(s.index) || r.oracle.newest.HasEnded(a.Life) || !r.willKeepSlot(s, gone.slot) {
				continue
			}
			durable := s.ledger.durableVectorAt(core.Position(r.world.Durable(s.id()))) // a paused process may not know it yet
			for _, dot := range r.oracle.byKey[r.keyIndex(gone.key)] {
				if c.Assignment(dot.Replica) == nil {
					continue // the replica id has retired, which retired.is_inherited checks
				}
				if w := r.oracle.lookupWrite(dot); w.order.compare(gone.order) <= 0 && !r.oracle.isWriteLost(dot) &&
					!durable.At(w.slot).Covers(dot) && !r.isWriteSafeOn(s, w, dot) {
					return fmt.Errorf("%s collected the tombstone %s of %s, although %s may lack %s",
						r.names[o.server.index], gone.order.dot, gone.key, r.names[s.index], dot)
				}
			}
		}
		return nil
	},
})

var _ = expiryRules.define(rule{
	name: "copy.begins_at_the_watermark", spec: 18, scenario: "collecting", at: atSendTransfer,
	description: "Before a state transfer begins, the receiver knows the watermark up to which the source has " +
		"collected tombstones.",
	only: func(s *Scenario) bool { return !s.Core.KeepTombstones },
	check: func(r *run, o *observation) error {
		pull, ok := receivedBody[*wire.Pull](r)
		if !ok {
			return nil
		}
		from, own := r.servers[r.oracle.serverOf(r.received.From)], o.server.machine.TombstoneWatermark()
		if pull.Cursor != 0 || pull.Boot != 0 || from == nil || from.life != r.received.From || o.server.adopted == nil ||
			pull.Full && from.machine.TombstoneWatermark().Clock >= own.Clock || !pull.Full && !requestsCollectedWrites(o.server.adopted, pull, own.Vector) {
			return nil
		}
		for send := range sentBodies[*wire.State](r) {
			if send.Message.To == from.life {
				return fmt.Errorf("%s receives a state transfer from %s without knowing that the source has collected tombstones up to %s",
					r.names[from.index], r.names[o.server.index], own.Clock)
			}
		}
		return nil
	},
})

// requestsCollectedWrites reports whether a pull requests writes below the watermark. All members had reported having
// those writes, so their tombstones may have been collected.
func requestsCollectedWrites(c *view.Configuration, pull *wire.Pull, vector causal.Vector) bool {
	return slices.ContainsFunc(vector, func(dot causal.Dot) bool {
		a := c.Assignment(dot.Replica)
		return a != nil && !a.Fixed && a.Slots.Intersects(&pull.Slots) && !pull.Have.Covers(dot)
	})
}
