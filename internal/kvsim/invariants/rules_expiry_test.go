package invariants

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = injectDuringRun("key.expires_on_time", func(r *run, o *harness.Observation) func() {
	if o.Response.Status != wire.StatusNotFound || !r.IsExpiredResponse(o.Response) {
		return nil
	}
	return replace(&r.Known.Clock, r.Known.LookupWrite(o.Response.Dot).Expires().Millis()-1)
})

var _ = injectDuringRun("key.stays_expired", advanceTokenToExpiry)

// advanceTokenToExpiry moves a request's token to the expiry time of the value that it read.
func advanceTokenToExpiry(r *run, o *harness.Observation) func() {
	w := r.Known.LookupWrite(o.Response.Dot)
	if w == nil || o.Response.Status != wire.StatusFound || w.Expires() == 0 {
		return nil
	}
	return replace(&r.opStates[o.Number].Need.Reached, w.Expires().Millis())
}

var _ = injectDuringRun("key.says_when_it_expires", misreportExpiry)

// misreportExpiry makes a response report the wrong expiry time.
func misreportExpiry(r *run, o *harness.Observation) func() {
	if r.Known.LookupWrite(o.Response.Dot) == nil || o.Response.Status != wire.StatusFound {
		return nil
	}
	return replace(&o.Response.Expires, o.Response.Expires+1)
}

var _ = injectDuringRun("key.lives_its_time", shiftWriteTime(wire.StatusFound, -3*3600*netsim.Second), shiftWriteTime(wire.StatusNotFound, 3600*netsim.Second))

// shiftWriteTime returns an injector that moves the creation time of a value to an offset from now, if the response
// about it has the given status.
func shiftWriteTime(status wire.Status, in netsim.Time) injector {
	return func(r *run, o *harness.Observation) func() {
		w := r.Known.LookupWrite(o.Response.Dot)
		if w == nil || o.Response.Status != status || w.TTL == 0 {
			return nil
		}
		return undoAll(replace(&r.scenario.ExpiryTolerance, netsim.Second), replace(&harness.RunState[unreliableTimestamps](r.Run).writes, nil), replace(&w.Made, r.World.Now()+in))
	}
}

var _ = injectDuringRun("read.waits_for_the_time", func(r *run, o *harness.Observation) func() {
	s := o.Server
	if _, isRelayed := harness.ReceivedBody[*wire.Reply](r.Run); isRelayed || o.Response.Status != wire.StatusFound {
		return nil
	}
	hasClock := &harness.ProcessState[noderules.PeerClock](s).Received
	return undoAll(replace(hasClock, false), replace(&s.Times.Entered, s.Now()), replace(&o.Response.Expires, 1))
})

var _ = injectDuringRun("write.waits_for_the_time", func(r *run, o *harness.Observation) func() {
	s := o.Server
	if s.Adopted == nil || !s.Machine.IsMemberUp((s.Adopted.MemberOf(s.Life)+1)%len(s.Adopted.Members)) {
		return nil
	}
	back := replace(&harness.ProcessState[noderules.PeerClock](s).Received, false)
	undo := replace(&s.Times.Entered, s.Now())
	return func() {
		undo()
		back()
	}
})

var _ = injectDuringRun("tombstone.did_its_work", addUnappliedOlderWrite)

// addUnappliedOlderWrite adds an older write of a key, which no node has applied when the key's tombstone is collected.
func addUnappliedOlderWrite(r *run, o *harness.Observation) func() {
	owner := o.Server.Machine.Replica()
	if a := o.Server.Machine.Configuration().Assignment(owner); a == nil || !a.Slots.Has(o.NewWrite.Slot) {
		return nil
	}
	key, dot := r.KeyIndex(o.NewWrite.Key), causal.Dot{Replica: owner, Seq: r.Known.LastSeqOf(owner) + 1}
	forget := replace(&r.Known.Writes[owner], append(r.Known.Writes[owner], harness.Write{Key: o.NewWrite.Key, Slot: o.NewWrite.Slot, Order: harness.WriteOrder{Clock: 1, Dot: dot}}))
	unlist := replace(&r.Known.ByKey[key], append(r.Known.ByKey[key], dot))
	return func() {
		unlist()
		forget()
	}
}

var _ = injectDuringRun("copy.begins_at_the_watermark", pullBeforeWatermark)

// pullBeforeWatermark makes a node request a full state transfer before it knows the source's watermark.
func pullBeforeWatermark(r *run, o *harness.Observation) func() {
	if o.Server.Machine.TombstoneWatermark().Clock == 0 {
		return nil
	}
	for _, s := range r.Servers {
		if s == nil || s.Machine.TombstoneWatermark().Clock >= o.Server.Machine.TombstoneWatermark().Clock {
			continue
		}
		undo := replace(&r.Output.Sends, []core.OutgoingMessage{{Message: &wire.Message{To: s.Life, Body: &wire.State{}}}})
		back := replace(&r.Received, &wire.Message{From: s.Life, Body: &wire.Pull{Full: true}})
		return func() {
			undo()
			back()
		}
	}
	return nil
}
