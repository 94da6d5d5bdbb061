package invariants

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = injectDuringRun("dot.is_an_owners", func(_ *run, o *observation) func() {
	for slot := range shard.Slot(shard.Slots) {
		if held := o.server.machine.Applied().Slots(); !held.Has(slot) {
			return replace(&o.newWrite.slot, slot)
		}
	}
	return nil
})

var _ = injectDuringRun("dot.is_new", func(_ *run, o *observation) func() {
	return replace(&o.accepted.Dot.Seq, o.accepted.Dot.Seq-1)
}, func(_ *run, o *observation) func() {
	return replace(&o.accepted.Dot.Seq, o.accepted.Dot.Seq+1)
})

var _ = injectDuringRun("write.is_sent_to_every_holder", dropReplication)

// dropReplication removes the messages that replicate a new write.
func dropReplication(r *run, o *observation) func() {
	batch := findSend[*wire.Batch](r, -1)
	if batch == nil || o.server.adopted != o.server.former || batch.Message.Body.(*wire.Batch).To != o.accepted.Dot.Seq ||
		len(batch.Message.Body.(*wire.Batch).Writes) == 0 {
		return nil
	}
	return replace(&r.output.Sends, nil)
}

var _ = injectDuringRun("write.is_of_a_known_epoch", func(r *run, o *observation) func() {
	if r.received == nil || o.server.adopted == nil {
		return nil
	}
	if b, ok := r.received.Body.(*wire.Batch); ok && len(b.Writes) > 0 {
		if v := o.server.machine.Lookup(b.Writes[0].Key); v != nil && v.Dot == b.Writes[0].Dot {
			later := b.Writes[0]
			later.Context = causal.Pack(causal.Context{Epoch: 1 << 40, Vector: causal.Vector{later.Dot}})
			return replace(&b.Writes, []store.Version{later})
		}
	}
	return nil
})

var _ = injectDuringRun("have.is_applied", coverageInjectors()...)

func coverageInjectors() []injector {
	return []injector{
		func(r *run, o *observation) func() { // the stored version is older than the covered write
			dot, ok := newlyAppliedDot(r, o)
			if !ok {
				return nil
			}
			return replace(&r.oracle.lookupWrite(dot).order.clock, 1<<62)
		},
		func(r *run, o *observation) func() { // the key has no version
			dot, ok := newlyAppliedDot(r, o)
			if !ok {
				return nil
			}
			return replace(&r.oracle.lookupWrite(dot).key, "unwritten")
		},
		func(r *run, o *observation) func() { // the covered write was never made
			dot, ok := newlyAppliedDot(r, o)
			if !ok {
				return nil
			}
			return replace(&r.oracle.writes[dot.Replica], r.oracle.writes[dot.Replica][:dot.Seq-1])
		},
	}
}

var _ = injectDuringRun("have.covers_what_is_held", func(r *run, o *observation) func() {
	if r.received == nil || o.server.adopted == nil {
		return nil
	}
	if part, ok := r.received.Body.(*wire.State); !ok || !part.Last {
		return nil
	}
	return clearCoveringVector(r, o)
})

var _ = injectDuringRun("copy.brings_nothing_twice", inflateReceivedTransfer)

// inflateReceivedTransfer makes the last state transfer cover more writes than the node lists in its next request.
func inflateReceivedTransfer(r *run, o *observation) func() {
	send := findSend[*wire.Pull](r, -1)
	if send == nil || o.server.machine.Replica() == 0 {
		return nil
	}
	pull := send.Message.Body.(*wire.Pull)
	if pull.Full || pull.Boot != 0 {
		return nil
	}
	own := causal.Dot{Replica: o.server.machine.Replica(), Seq: 1 << 40}
	return replace(&processState[receivedTransfers](o.server).completed, causal.Coverage{{Slots: pull.Slots, Vector: causal.Vector{own}}})
}

var _ = injectDuringRun("copy.is_of_one_source", func(r *run, _ *observation) func() {
	pull := findSend[*wire.Pull](r, -1)
	if pull == nil || pull.Message.Body.(*wire.Pull).Full {
		return nil
	}
	name := transferID{pull.Message.From, pull.Message.Body.(*wire.Pull).Transfer}
	slots := runState[transferLog](r).slots[name]
	runState[transferLog](r).slots[name] = shard.Set{}
	return func() { runState[transferLog](r).slots[name] = slots }
})

var _ = injectDuringRun("copy.is_of_one_source", func(r *run, o *observation) func() {
	if pull := findSend[*wire.Pull](r, -1); pull != nil {
		name := transferID{pull.Message.From, pull.Message.Body.(*wire.Pull).Transfer}
		runState[transferLog](r).requester[name] = new(server)
		return func() { runState[transferLog](r).requester[name] = o.server }
	}
	return nil
}, func(r *run, _ *observation) func() {
	if state := findSend[*wire.State](r, -1); state != nil && !state.Message.Body.(*wire.State).First {
		return replace(&state.Message.To, 1)
	}
	return nil
}, func(r *run, _ *observation) func() {
	if _, ok := receivedBody[*wire.Pull](r); ok && findSend[*wire.State](r, -1) != nil {
		return replace(&r.received.Epoch, 0)
	}
	return nil
})

var _ = injectDuringRun("copy.mends_what_is_complete", func(r *run, _ *observation) func() {
	if pull := findSend[*wire.Pull](r, -1); pull != nil && pull.Message.Body.(*wire.Pull).Boot == 0 && !pull.Message.Body.(*wire.Pull).Full {
		return replace(&pull.Message.Body.(*wire.Pull).Slots, shard.All())
	}
	return nil
})

var _ = injectAfterRun("settled.vectors_are_equal", addUnreplicatedWrite)

var _ = injectAfterRun("settled.replicas_agree", addUnreplicatedWrite)
