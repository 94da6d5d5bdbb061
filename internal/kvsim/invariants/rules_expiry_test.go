package invariants

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = injectDuringRun("key.expires_on_time", func(r *run, o *observation) func() {
	if o.response.Status != wire.StatusNotFound || !r.isExpiredResponse(o.response) {
		return nil
	}
	return replace(&r.oracle.clock, r.expiryTime(r.oracle.lookupWrite(o.response.Dot)).Millis()-1)
})

var _ = injectDuringRun("key.stays_expired", advanceTokenToExpiry)

// advanceTokenToExpiry moves a request's token to the expiry time of the value that it read.
func advanceTokenToExpiry(r *run, o *observation) func() {
	w := r.oracle.lookupWrite(o.response.Dot)
	if w == nil || o.response.Status != wire.StatusFound || r.expiryTime(w) == 0 {
		return nil
	}
	return replace(&r.opStates[o.number].need.Clock, r.expiryTime(w))
}

var _ = injectDuringRun("key.says_when_it_expires", misreportExpiry)

// misreportExpiry makes a response report the wrong expiry time.
func misreportExpiry(r *run, o *observation) func() {
	if r.oracle.lookupWrite(o.response.Dot) == nil || o.response.Status != wire.StatusFound {
		return nil
	}
	return replace(&o.response.Expires, o.response.Expires+1)
}

var _ = injectDuringRun("key.lives_its_time", shiftWriteTime(wire.StatusFound, -3*3600*netsim.Second), shiftWriteTime(wire.StatusNotFound, 3600*netsim.Second))

// shiftWriteTime returns an injector that moves the creation time of a value to an offset from now, if the response
// about it has the given status.
func shiftWriteTime(status wire.Status, in netsim.Time) injector {
	return func(r *run, o *observation) func() {
		w := r.oracle.lookupWrite(o.response.Dot)
		if w == nil || o.response.Status != status || r.plan[w.operation].TTL == 0 {
			return nil
		}
		return undoAll(replace(&r.scenario.ExpiryTolerance, netsim.Second), replace(&runState[unreliableTimestamps](r).writes, nil), replace(&w.made, r.world.Now()+in))
	}
}

var _ = injectDuringRun("write.waits_for_the_time", func(r *run, o *observation) func() {
	s := o.server
	if s.adopted == nil || !s.machine.IsMemberUp((s.adopted.MemberOf(s.life)+1)%len(s.adopted.Members)) {
		return nil
	}
	back := replace(&s.hot.receivedPeerClock, false)
	undo := replace(&s.times.entered, r.world.Now())
	return func() {
		undo()
		back()
	}
})

var _ = injectDuringRun("tombstone.did_its_work", addUnappliedOlderWrite)

// addUnappliedOlderWrite adds an older write of a key, which no node has applied when the key's tombstone is collected.
func addUnappliedOlderWrite(r *run, o *observation) func() {
	owner := o.server.machine.Replica()
	if a := o.server.machine.Configuration().Assignment(owner); a == nil || !a.Slots.Has(o.newWrite.slot) {
		return nil
	}
	key, dot := r.keyIndex(o.newWrite.key), causal.Dot{Replica: owner, Seq: r.oracle.lastSeqOf(owner) + 1}
	forget := replace(&r.oracle.writes[owner], append(r.oracle.writes[owner], writeRecord{key: o.newWrite.key, slot: o.newWrite.slot, order: writeOrder{clock: 1, dot: dot}}))
	unlist := replace(&r.oracle.byKey[key], append(r.oracle.byKey[key], dot))
	return func() {
		unlist()
		forget()
	}
}

var _ = injectDuringRun("copy.begins_at_the_watermark", pullBeforeWatermark)

// pullBeforeWatermark makes a node request a full state transfer before it knows the source's watermark.
func pullBeforeWatermark(r *run, o *observation) func() {
	if o.server.machine.TombstoneWatermark().Clock == 0 {
		return nil
	}
	for _, s := range r.servers {
		if s == nil || s.machine.TombstoneWatermark().Clock >= o.server.machine.TombstoneWatermark().Clock {
			continue
		}
		undo := replace(&r.output.Sends, []core.OutgoingMessage{{Message: &wire.Message{To: s.life, Body: &wire.State{}}}})
		back := replace(&r.received, &wire.Message{From: s.life, Body: &wire.Pull{Full: true}})
		return func() {
			undo()
			back()
		}
	}
	return nil
}
