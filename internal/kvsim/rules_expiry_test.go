package kvsim

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = breaks("key.expires_on_time", expiryBreaches()...)

// expiryBreaches are of what is answered about a key that expires.
func expiryBreaches() []breach {
	on := func(status wire.Status, falsify func(r *run, o *observation, w *writeRecord) func()) breach {
		return func(r *run, o *observation) func() {
			w := r.oracle.lookupWrite(o.response.Dot)
			if w == nil || o.response.Status != status || r.expiryTime(w) == 0 || r.opStates[o.number].forwarded || r.opStates[o.number].proxied {
				return nil
			}
			return falsify(r, o, w)
		}
	}
	return []breach{
		on(wire.StatusFound, func(r *run, o *observation, w *writeRecord) func() { // its time is over
			if o.server.waits.now < time.Minute { // it may not be sure what time it is
				return nil
			}
			return replace(&w.order.clock, hlc.At(o.server.input.Wall-3*time.Hour.Milliseconds()))
		}),
		on(wire.StatusFound, func(r *run, o *observation, w *writeRecord) func() { // it comes back
			return replace(&r.oracle.expired[o.server.index], []causal.Dot{w.order.dot})
		}),
		on(wire.StatusNotFound, func(r *run, _ *observation, w *writeRecord) func() { // its time has not come
			return replace(&r.oracle.clock, r.expiryTime(w).Millis()-1)
		}),
	}
}

var _ = breaks("key.stays_expired", knowsBetter)

// knowsBetter has a client know a time at which what it reads has expired.
func knowsBetter(r *run, o *observation) func() {
	w := r.oracle.lookupWrite(o.response.Dot)
	if w == nil || o.response.Status != wire.StatusFound || r.expiryTime(w) == 0 {
		return nil
	}
	return replace(&r.opStates[o.number].need.Clock, r.expiryTime(w))
}

var _ = breaks("key.says_when_it_expires", endsLater)

// endsLater has an answer name another end of a key.
func endsLater(r *run, o *observation) func() {
	if r.oracle.lookupWrite(o.response.Dot) == nil || o.response.Status != wire.StatusFound {
		return nil
	}
	return replace(&o.response.Expires, o.response.Expires+1)
}

var _ = breaks("key.lives_its_time", livesFor(wire.StatusFound, -3*3600*netsim.Second), livesFor(wire.StatusNotFound, 3600*netsim.Second))

// livesFor has a value be made some time from now on, and answered about with a status.
func livesFor(status wire.Status, in netsim.Time) breach {
	return func(r *run, o *observation) func() {
		w := r.oracle.lookupWrite(o.response.Dot)
		if w == nil || o.response.Status != status || r.plan[w.operation].TTL == 0 {
			return nil
		}
		return all(replace(&r.scenario.ExpiryTolerance, netsim.Second), replace(&runState[misdated](r).writes, nil), replace(&w.made, r.world.Now()+in))
	}
}

var _ = breaks("write.waits_for_the_time", func(r *run, o *observation) func() {
	s := o.server
	if s.adopted == nil || !s.machine.Up((s.adopted.MemberOf(s.life)+1)%len(s.adopted.Members)) {
		return nil
	}
	back := replace(&s.hot.heardTime, false)
	undo := replace(&s.times.entered, r.world.Now())
	return func() {
		undo()
		back()
	}
})

var _ = breaks("tombstone.did_its_work", isUnderWay)

// isUnderWay has an older write of a key that nobody has applied when its tombstone is dropped.
func isUnderWay(r *run, o *observation) func() {
	owner := o.server.machine.Replica()
	if a := o.server.machine.Configuration().Assignment(owner); a == nil || !a.Slots.Has(o.newWrite.slot) {
		return nil
	}
	key, dot := r.keyIndex(o.newWrite.key), causal.Dot{Replica: owner, Seq: r.oracle.countWritesOf(owner) + 1}
	forget := replace(&r.oracle.writes[owner], append(r.oracle.writes[owner], writeRecord{key: o.newWrite.key, slot: o.newWrite.slot, order: writeOrder{clock: 1, dot: dot}}))
	unlist := replace(&r.oracle.byKey[key], append(r.oracle.byKey[key], dot))
	return func() {
		unlist()
		forget()
	}
}

var _ = breaks("tombstone.outlives_its_key", expiresLater)

// expiresLater has a key live on when what is left of it is dropped.
func expiresLater(r *run, o *observation) func() {
	if r.expiryTime(o.newWrite) == 0 {
		return nil
	}
	return replace(&r.plan[o.newWrite.operation].TTL, 1<<30)
}

var _ = breaks("copy.begins_at_the_watermark", copiesEarly)

// copiesEarly has a node ask for all that another one has before it knows the watermark.
func copiesEarly(r *run, o *observation) func() {
	if o.server.machine.Watermark().Clock == 0 {
		return nil
	}
	for _, s := range r.servers {
		if s == nil || s.machine.Watermark().Clock >= o.server.machine.Watermark().Clock {
			continue
		}
		undo := replace(&r.output.Sends, []core.Send{{Message: &wire.Message{To: s.life, Body: &wire.State{}}}})
		back := replace(&r.received, &wire.Message{From: s.life, Body: &wire.Pull{Full: true}})
		return func() {
			undo()
			back()
		}
	}
	return nil
}

var _ = breaks("promise.waits_for_restores", promisesEarly)

// promisesEarly has a node promise something while another one restores a backup.
func promisesEarly(r *run, o *observation) func() {
	if r.scenario.Restores.Num == 0 || o.server.adopted == nil || o.server.machine.Stats().ToRestore == 0 {
		return nil
	}
	return replace(&r.output.Sends, []core.Send{{Message: &wire.Message{Body: &wire.DurabilityReport{Promise: 1}}}})
}
