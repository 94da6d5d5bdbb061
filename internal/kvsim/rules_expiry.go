package kvsim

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

// Expiry: a key exists until its time is over, one wrong clock changes nothing about that, and a
// tombstone is dropped only when no older write can come back.
const expiryRules ruleGroup = "expiry"

var _ = expiryRules.define(rule{
	name: "key.expires_on_time", spec: 30, scenario: "expiring", at: atReply,
	says: "A key exists until its time is over by at least one clock. A node does not return it once its own clock " +
		"and half of all clocks are past that time, nor after it has called the key expired.",
	only: func(s *Scenario) bool { return s.ExpiryTolerance == 0 },
	check: func(r *run, o *observation) error {
		w := r.oracle.lookupWrite(o.response.Dot)
		if w == nil || r.expiryTime(w) == 0 {
			return nil
		}
		s, at := o.server, r.expiryTime(w)
		switch equivalentReadStatus(o.response.Status, o.response.Value) {
		case wire.StatusFound:
			if f := &r.opStates[o.number]; f.forwarded || f.proxied || o.response.Status == wire.StatusUnmet {
				return nil // the owner goes by what it knows, and others have to confirm that first
			}
			// Whoever has just come back is not sure what time it is.
			unsure := s.waits.now < s.waits.first+s.settings.SuspectAfter+s.settings.HeartbeatInterval
			// A node goes by the last clock that a member has told, and one that has stopped tells no correction.
			misled := func() bool {
				return hlc.At(s.machine.Wall()) < at && !r.allReadyExcept(nil) &&
					(r.exempt(clockShiftsExpiry, r.world.Now()-toldWithin) || r.jumpedAlone(s))
			}
			if !unsure && hlc.At(min(s.input.Wall, r.earlierHalf())) >= at && !misled() {
				return fmt.Errorf("%s answers with %s at %d ms of its clock, which expired at %d ms", r.names[s.index], w.order.dot, s.input.Wall, at.Millis())
			}
			if slices.Contains(r.oracle.expired[s.index], w.order.dot) && !r.expiresTooFarAhead(s, at) {
				return fmt.Errorf("%s answers with %s, and had answered that it has expired", r.names[s.index], w.order.dot)
			}
		case wire.StatusNotFound:
			if at.Millis() > r.oracle.clock {
				return fmt.Errorf("%s answers that %s has expired, %d ms before any clock says so", r.names[s.index], w.order.dot, at.Millis()-r.oracle.clock)
			}
		default:
		}
		return nil
	},
})

// jumpedAlone tells whether a server has heard no member since its clock jumped.
func (r *run) jumpedAlone(s *server) bool {
	if s.adopted == nil || len(s.adopted.Members) == 1 {
		return false
	}
	heard := netsim.Time(0)
	for i := range s.adopted.Members {
		if life := s.adopted.Members[i].Life; life != 0 && life != s.life {
			heard = max(heard, r.world.Now()-netsim.Time(s.machine.Silent(i)))
		}
	}
	return heard != 0 && r.exemptAt(clockShiftsExpiry, heard, netsim.Nodes(s.id()))
}

// expiresTooFarAhead tells whether a time of expiry counts only for the sessions that know it, and not for a server that has seen it.
// Only another node can have told a session such a time.
func (r *run) expiresTooFarAhead(s *server, at hlc.Time) bool {
	return len(r.servers) > 1 && at > hlc.At(s.machine.Wall()+longestLead.Duration().Milliseconds()) &&
		r.foundExpiredPlainly(at) && r.exempt(clockShiftsExpiry, 0)
}

// foundExpiredPlainly tells whether a request without a condition has heard that a key has expired at a time. What only conditional
// requests have heard holds for all.
func (r *run) foundExpiredPlainly(at hlc.Time) bool {
	for number := range r.opStates {
		f := &r.opStates[number]
		heard := core.Response{ID: core.RequestID(number + 1), Status: f.status, Dot: f.dot}
		if r.plan[number].If == unconditional && r.isExpiredResponse(&heard) && r.expiryTime(r.oracle.lookupWrite(f.dot)) == at {
			return true
		}
	}
	return false
}

// toldWithin is how old the time may be that a node has heard from another one.
const toldWithin = 20 * second

// earlierHalf is a time that half of the clocks show, or have gone past, some seconds ago: a node goes by what the others told last.
func (r *run) earlierHalf() int64 {
	clocks := make([]int64, len(r.servers))
	for i := range clocks {
		clocks[i] = floorDivide(r.world.Clock(netsim.NodeID(i)).Wall, int64(netsim.Millisecond))
	}
	slices.Sort(clocks)
	return clocks[(len(clocks)-1)/2] - toldWithin.Duration().Milliseconds()
}

var _ = expiryRules.define(rule{
	name: "key.stays_expired", spec: 30, scenario: "expiring", at: atClientResponse, severity: severityNonFatal,
	says: "A key does not come back for a client whose token has passed the time of its expiry.",
	check: func(r *run, o *observation) error {
		w := r.oracle.lookupWrite(o.response.Dot)
		if w == nil || equivalentReadStatus(o.response.Status, o.response.Value) != wire.StatusFound || r.expiryTime(w) == 0 || r.expiryTime(w) > r.opStates[o.number].need.Clock {
			return nil
		}
		return fmt.Errorf("a read of %s returned %s, and its token knows a time at which that has expired", w.key, w.order.dot)
	},
})

var _ = expiryRules.define(rule{
	name: "key.says_when_it_expires", spec: 30, scenario: "expiring", at: atClientResponse,
	says: "An answer about a value says when that value expires, whatever the key had before.",
	check: func(r *run, o *observation) error {
		w, status := r.oracle.lookupWrite(o.response.Dot), o.response.Status
		if w == nil || status != wire.StatusFound && status != wire.StatusCreated && status != wire.StatusReplaced {
			return nil
		}
		if r.impact.diskLied && w.order.clock != o.response.Clock && r.exempt(diskHasLied, 0) {
			return nil // another write has the same dot
		}
		if w.order.clock == 0 { // it was replaced in the step that made it, and its answer has waited
			w.order.clock = o.response.Clock
		}
		if want := r.expiryTime(w); o.response.Expires != want {
			return fmt.Errorf("the answer to %s says that %s expires at %s, and it does at %s", r.plan[o.number].name(), w.key, o.response.Expires, want)
		}
		return nil
	},
})

// misdated are the writes whose times promise nothing: their node had a wrong clock, and no member
// could tell it. Hybrid time never goes back, so later writes inherit such a time until it is reached.
type misdated struct {
	writes map[causal.Dot]bool
	until  int64 // in milliseconds
}

var _ = expiryRules.define(rule{
	name: "key.lives_its_time", spec: 31, scenario: "clocks", at: atReply,
	says: "With one wrong clock, a key still lives its time, within 10 s. Writes of a node that could not know of " +
		"its wrong clock are not judged.",
	only: func(s *Scenario) bool { return s.ExpiryTolerance > 0 },
	notes: stateUpdates{atNewWrite | atImport: func(r *run, o *observation) {
		m, in := runState[misdated](r), &o.server.input
		now := r.rightTime()
		wrong := max(in.Wall-now, now-in.Wall) > time.Second.Milliseconds() && o.server.hearsNobody() &&
			r.exemptAt(clockShiftsExpiry, r.world.Now(), netsim.Nodes(o.server.id()))
		if wrong {
			m.until = max(m.until, o.newWrite.order.clock.Millis())
		}
		setMapEntry(&m.writes, o.accepted.Dot, wrong || now < m.until || o.hook == atImport) // which has its time of long ago
	}},
	check: func(r *run, o *observation) error {
		w := r.oracle.lookupWrite(o.response.Dot)
		if w == nil || runState[misdated](r).writes[o.response.Dot] || r.plan[w.operation].TTL == 0 {
			return nil
		}
		lived, life := r.world.Now()-w.made, netsim.Time(r.plan[w.operation].TTL)*netsim.Second
		switch {
		case o.response.Status == wire.StatusNotFound && lived < life-r.scenario.ExpiryTolerance:
			return fmt.Errorf("%s says that %s has expired, which was written for %s, %s ago", r.names[o.server.index], w.key, formatSeconds(life), formatSeconds(lived))
		case o.response.Status == wire.StatusFound && lived > life+r.scenario.ExpiryTolerance:
			return fmt.Errorf("%s returns %s, which was written for %s, %s ago", r.names[o.server.index], w.key, formatSeconds(life), formatSeconds(lived))
		}
		return nil
	},
})

// hearsNobody tells whether no other member is up for a server, or none has been heard of although it has waited for that.
func (s *server) hearsNobody() bool {
	m, belongs := s.machine, (s.run.world.Now() - s.times.entered).Duration()
	for i := range m.Configuration().Members {
		life := m.Configuration().Members[i].Life
		if life != 0 && life != m.Incarnation() && m.Up(i) && (m.Silent(i) < belongs || belongs < s.settings.HeartbeatInterval/2) {
			return false
		}
	}
	return true
}

var _ = expiryRules.define(rule{
	name: "write.waits_for_the_time", spec: 31, at: atNewWrite,
	says: "A node that has just come makes no write before another member has confirmed its clock, for half a " +
		"heartbeat interval.",
	notes: stateUpdates{atReceiveWork: func(r *run, o *observation) {
		if _, ok := receivedBody[*wire.Notice](r); ok {
			o.server.hot.heardTime = true
		}
	}},
	check: func(r *run, o *observation) error {
		s := o.server
		if s.hot.heardTime || s.adopted == nil || r.world.Now()-s.times.entered >= netsim.Time(s.settings.HeartbeatInterval)/2 {
			return nil
		}
		for i := range s.adopted.Members {
			if life := s.adopted.Members[i].Life; life != 0 && life != s.life && s.machine.Up(i) {
				return fmt.Errorf("%s makes a write, and nobody has confirmed its clock, though %s is up", r.names[s.index], s.adopted.Members[i].Address)
			}
		}
		return nil
	},
})

var _ = expiryRules.define(rule{
	name: "tombstone.did_its_work", spec: 29, scenario: "confirming", at: atCollect, needsHonestDisk: true,
	says: "A tombstone is dropped only when all owners of its slot have it, and all writes that it beats.",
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
			for _, dot := range r.oracle.byKey[r.keyIndex(gone.key)] {
				if c.Assignment(dot.Replica) == nil {
					continue // it has retired: see servingHoldsRetired
				}
				if w := r.oracle.lookupWrite(dot); w.order.compare(gone.order) <= 0 && !r.oracle.isWriteLost(dot) &&
					!s.ledger.have.At(w.slot).Covers(dot) && !r.isWriteSafeOn(s, w, dot) {
					return fmt.Errorf("%s drops the tombstone %s of %s, though %s may lack %s",
						r.names[o.server.index], gone.order.dot, gone.key, r.names[s.index], dot)
				}
			}
		}
		return nil
	},
})

var _ = expiryRules.define(rule{
	name: "tombstone.outlives_its_key", spec: 29, scenario: "expiring", at: atCollect,
	says: "The remains of an expired key are dropped only when all members have passed its time.",
	check: func(r *run, o *observation) error {
		if at := r.expiryTime(o.newWrite); at > o.server.machine.Watermark().Clock {
			return fmt.Errorf("%s drops what is left of %s, which expires at %s; all others are known to have come to %s",
				r.names[o.server.index], o.newWrite.key, at, o.server.machine.Watermark().Clock)
		}
		return nil
	},
})

var _ = expiryRules.define(rule{
	name: "copy.begins_at_the_watermark", spec: 29, scenario: "collecting", at: atSendTransfer,
	says: "The receiver of a copy knows beforehand up to which time the source has dropped tombstones.",
	only: func(s *Scenario) bool { return !s.Core.KeepTombstones },
	check: func(r *run, o *observation) error {
		pull, ok := receivedBody[*wire.Pull](r)
		if !ok {
			return nil
		}
		from, own := r.servers[r.oracle.serverOf(r.received.From)], o.server.machine.Watermark()
		if pull.Cursor != 0 || pull.Boot != 0 || from == nil || from.life != r.received.From || o.server.adopted == nil ||
			pull.Full && from.machine.Watermark().Clock >= own.Clock || !pull.Full && !lacksDropped(o.server.adopted, pull, own.Vector) {
			return nil
		}
		for send := range sentBodies[*wire.State](r) {
			if send.Message.To == from.life {
				return fmt.Errorf("%s copies from %s, which has dropped tombstones up to %s, and does not know that",
					r.names[from.index], r.names[o.server.index], own.Clock)
			}
		}
		return nil
	},
})

// lacksDropped tells whether somebody asks for writes whose tombstones may be gone: all had said that they have these.
func lacksDropped(c *view.Configuration, pull *wire.Pull, vector causal.Vector) bool {
	return slices.ContainsFunc(vector, func(dot causal.Dot) bool {
		a := c.Assignment(dot.Replica)
		return a != nil && !a.Fixed && a.Slots.Intersects(&pull.Slots) && !pull.Have.Covers(dot)
	})
}

var _ = expiryRules.define(rule{
	name: "promise.waits_for_restores", spec: 29, scenario: "collecting-restoring", at: atSendWork, needsHonestDisk: true,
	says: "No member promises later times for its writes while another member restores a backup.",
	only: func(s *Scenario) bool { return s.Restores.Num > 0 },
	check: func(r *run, o *observation) error {
		if o.server.adopted == nil {
			return nil
		}
		for _, said := range sentBodies[*wire.DurabilityReport](r) {
			if said.Promise == 0 {
				continue
			}
			for _, s := range r.servers {
				if s != nil && o.server.adopted.MemberOf(s.life) >= 0 && s.machine.Stats().ToRestore != 0 {
					return fmt.Errorf("%s promises to write nothing under old times, and %s restores a backup", r.names[o.server.index], r.names[s.index])
				}
			}
		}
		return nil
	},
})
