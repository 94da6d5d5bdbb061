package invariants

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
)

var _ = injectDuringRun("dot.is_an_owners", func(_ *run, o *harness.Observation) func() {
	for slot := range shard.Slot(shard.Slots) {
		if held := o.Server.Machine.Applied().Slots(); !held.Has(slot) {
			return replace(&o.NewWrite.Slot, slot)
		}
	}
	return nil
})

var _ = injectDuringRun("dot.is_new", func(_ *run, o *harness.Observation) func() {
	return replace(&o.Accepted.Dot.Seq, o.Accepted.Dot.Seq-1)
}, func(_ *run, o *harness.Observation) func() {
	return replace(&o.Accepted.Dot.Seq, o.Accepted.Dot.Seq+1)
})

var _ = injectDuringRun("write.is_sent_to_every_holder", dropReplication)

// dropReplication removes the messages that replicate a new write.
func dropReplication(r *run, o *harness.Observation) func() {
	batch := findSend[*wire.Batch](r, -1)
	if batch == nil || o.Server.Adopted != o.Server.Former || batch.Message.Body.(*wire.Batch).To != o.Accepted.Dot.Seq ||
		len(batch.Message.Body.(*wire.Batch).Writes) == 0 {
		return nil
	}
	return replace(&r.Output.Sends, nil)
}

var _ = injectDuringRun("write.is_of_a_known_epoch", func(r *run, o *harness.Observation) func() {
	if r.Received == nil || o.Server.Adopted == nil {
		return nil
	}
	if b, ok := r.Received.Body.(*wire.Batch); ok && len(b.Writes) > 0 {
		if v := o.Server.Machine.Lookup(b.Writes[0].Key); v != nil && v.Dot == b.Writes[0].Dot && v.Context.Epoch() > 0 {
			earlier := *o.Server.Adopted
			earlier.Epoch = v.Context.Epoch() - 1
			return replace(&o.Server.Adopted, &earlier)
		}
	}
	return nil
})

var _ = injectDuringRun("have.is_applied", coverageInjectors()...)

func coverageInjectors() []injector {
	return []injector{
		func(r *run, o *harness.Observation) func() { // the stored version is older than the covered write
			dot, ok := newlyAppliedDot(r, o)
			if !ok {
				return nil
			}
			return replace(&r.Known.LookupWrite(dot).Order.Clock, 1<<62)
		},
		func(r *run, o *harness.Observation) func() { // the key has no version
			dot, ok := newlyAppliedDot(r, o)
			if !ok {
				return nil
			}
			return replace(&r.Known.LookupWrite(dot).Key, "unwritten")
		},
		func(r *run, o *harness.Observation) func() { // the covered write was never made
			dot, ok := newlyAppliedDot(r, o)
			if !ok {
				return nil
			}
			return replace(&r.Known.Writes[dot.Replica], r.Known.Writes[dot.Replica][:dot.Seq-1])
		},
	}
}

var _ = injectDuringRun("have.covers_what_is_held", func(r *run, o *harness.Observation) func() {
	if r.Received == nil || o.Server.Adopted == nil {
		return nil
	}
	if part, ok := r.Received.Body.(*wire.State); !ok || !part.Last {
		return nil
	}
	return clearCoveringVector(r, o)
})

var _ = injectDuringRun("copy.brings_nothing_twice", inflateReceivedTransfer)

// inflateReceivedTransfer makes the last state transfer cover more writes than the node lists in its next request.
func inflateReceivedTransfer(r *run, o *harness.Observation) func() {
	send := findSend[*wire.Pull](r, -1)
	if send == nil || o.Server.Machine.Replica() == 0 {
		return nil
	}
	pull := send.Message.Body.(*wire.Pull)
	if pull.Full || pull.Boot != 0 {
		return nil
	}
	own := causal.Dot{Replica: o.Server.Machine.Replica(), Seq: 1 << 40}
	return replace(&harness.ProcessState[noderules.ReceivedTransfers](o.Server).Completed, causal.Coverage{{Slots: pull.Slots, Vector: causal.Vector{own}}})
}

var _ = injectDuringRun("copy.is_of_one_source", func(r *run, _ *harness.Observation) func() {
	pull := findSend[*wire.Pull](r, -1)
	if pull == nil || pull.Message.Body.(*wire.Pull).Full {
		return nil
	}
	name := noderules.TransferID{By: pull.Message.From, Number: pull.Message.Body.(*wire.Pull).Transfer}
	slots := harness.RunState[noderules.TransferLog](r.Run).Slots[name]
	harness.RunState[noderules.TransferLog](r.Run).Slots[name] = shard.Set{}
	return func() { harness.RunState[noderules.TransferLog](r.Run).Slots[name] = slots }
})

var _ = injectDuringRun("copy.is_of_one_source", func(r *run, o *harness.Observation) func() {
	if pull := findSend[*wire.Pull](r, -1); pull != nil {
		name := noderules.TransferID{By: pull.Message.From, Number: pull.Message.Body.(*wire.Pull).Transfer}
		harness.RunState[noderules.TransferLog](r.Run).Requester[name] = new(harness.Server)
		return func() { harness.RunState[noderules.TransferLog](r.Run).Requester[name] = o.Server }
	}
	return nil
}, func(r *run, _ *harness.Observation) func() {
	if state := findSend[*wire.State](r, -1); state != nil && !state.Message.Body.(*wire.State).First {
		return replace(&state.Message.To, 1)
	}
	return nil
}, func(r *run, _ *harness.Observation) func() {
	if _, ok := harness.ReceivedBody[*wire.Pull](r.Run); ok && findSend[*wire.State](r, -1) != nil {
		return replace(&r.Received.Epoch, 0)
	}
	return nil
})

var _ = injectDuringRun("copy.mends_what_is_complete", func(r *run, _ *harness.Observation) func() {
	if pull := findSend[*wire.Pull](r, -1); pull != nil && pull.Message.Body.(*wire.Pull).Boot == 0 && !pull.Message.Body.(*wire.Pull).Full {
		return replace(&pull.Message.Body.(*wire.Pull).Slots, shard.All())
	}
	return nil
})

var _ = injectAfterRun("settled.vectors_are_equal", addUnreplicatedWrite)

var _ = injectAfterRun("settled.replicas_agree", addUnreplicatedWrite)
