package kvsim

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = breaks("dot.belongs_to_its_minter", func(_ *run, o *observation) func() {
	return replace(&o.accepted.Dot.Replica, o.accepted.Dot.Replica+1)
})

var _ = breaks("dot.is_an_owners", func(_ *run, o *observation) func() {
	for slot := range shard.Slot(shard.Slots) {
		if held := o.server.machine.Applied().Slots(); !held.Has(slot) {
			return replace(&o.newWrite.slot, slot)
		}
	}
	return nil
})

var _ = breaks("dot.follows_a_request", func(_ *run, o *observation) func() {
	return replace(&o.accepted.Request, 0)
}, func(_ *run, o *observation) func() {
	return replace(&o.accepted.Life, o.accepted.Life+1)
}, func(r *run, o *observation) func() {
	return replace(&r.opStates[o.accepted.Request-1].delivered, false)
}, func(r *run, o *observation) func() {
	return replace(&r.plan[o.accepted.Request-1].Op, wire.OpGet)
})

var _ = breaks("dot.is_new", func(_ *run, o *observation) func() {
	return replace(&o.accepted.Dot.Seq, o.accepted.Dot.Seq-1)
}, func(_ *run, o *observation) func() {
	return replace(&o.accepted.Dot.Seq, o.accepted.Dot.Seq+1)
})

var _ = breaks("write.is_sent_to_every_holder", tellsNobody)

// tellsNobody sends nothing of a write that somebody else is to have.
func tellsNobody(r *run, o *observation) func() {
	batch := sent[*wire.Batch](r, -1)
	if batch == nil || o.server.adopted != o.server.former || batch.Message.Body.(*wire.Batch).To != o.accepted.Dot.Seq ||
		len(batch.Message.Body.(*wire.Batch).Writes) == 0 {
		return nil
	}
	return replace(&r.output.Sends, nil)
}

var _ = breaks("write.is_of_a_known_epoch", func(r *run, o *observation) func() {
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

var _ = breaks("have.never_falls", func(_ *run, o *observation) func() {
	return replace(&o.server.have, more(o))
})

var _ = breaks("have.is_applied", coverBreaches()...)

func coverBreaches() []breach {
	return []breach{
		func(r *run, o *observation) func() { // what was covered is not what beats it
			dot, ok := fresh(r, o)
			if !ok {
				return nil
			}
			return replace(&r.oracle.lookupWrite(dot).order.clock, 1<<62)
		},
		func(r *run, o *observation) func() { // the key holds nothing
			dot, ok := fresh(r, o)
			if !ok {
				return nil
			}
			return replace(&r.oracle.lookupWrite(dot).key, "unwritten")
		},
		func(r *run, o *observation) func() { // nobody wrote it
			dot, ok := fresh(r, o)
			if !ok {
				return nil
			}
			return replace(&r.oracle.writes[dot.Replica], r.oracle.writes[dot.Replica][:dot.Seq-1])
		},
	}
}

var _ = breaks("have.covers_what_is_held", func(r *run, o *observation) func() {
	if r.received == nil || o.server.adopted == nil {
		return nil
	}
	if part, ok := r.received.Body.(*wire.State); !ok || !part.Last {
		return nil
	}
	return coversNothing(r, o)
})

var _ = breaks("copy.brings_nothing_twice", copiesAgain)

// copiesAgain has a copy have brought more than a node says that it has when it asks for the next one.
func copiesAgain(r *run, o *observation) func() {
	send := sent[*wire.Pull](r, -1)
	if send == nil || o.server.machine.Replica() == 0 {
		return nil
	}
	pull := send.Message.Body.(*wire.Pull)
	if pull.Full || pull.Boot != 0 {
		return nil
	}
	own := causal.Dot{Replica: o.server.machine.Replica(), Seq: 1 << 40}
	return replace(&processState[copying](o.server).came, causal.Coverage{{Slots: pull.Slots, Vector: causal.Vector{own}}})
}

var _ = breaks("copy.is_of_one_source", func(r *run, _ *observation) func() {
	pull := sent[*wire.Pull](r, -1)
	if pull == nil || pull.Message.Body.(*wire.Pull).Full {
		return nil
	}
	name := transfer{pull.Message.From, pull.Message.Body.(*wire.Pull).Transfer}
	slots := runState[transfers](r).lacks[name]
	runState[transfers](r).lacks[name] = shard.Set{}
	return func() { runState[transfers](r).lacks[name] = slots }
})

var _ = breaks("copy.is_of_one_source", func(r *run, o *observation) func() {
	if pull := sent[*wire.Pull](r, -1); pull != nil {
		name := transfer{pull.Message.From, pull.Message.Body.(*wire.Pull).Transfer}
		runState[transfers](r).asked[name] = new(server)
		return func() { runState[transfers](r).asked[name] = o.server }
	}
	return nil
}, func(r *run, _ *observation) func() {
	if state := sent[*wire.State](r, -1); state != nil && !state.Message.Body.(*wire.State).First {
		return replace(&state.Message.To, 1)
	}
	return nil
}, func(r *run, _ *observation) func() {
	if _, ok := receivedBody[*wire.Pull](r); ok && sent[*wire.State](r, -1) != nil {
		return replace(&r.received.Epoch, 0)
	}
	return nil
})

var _ = breaks("copy.mends_what_is_complete", func(r *run, _ *observation) func() {
	if pull := sent[*wire.Pull](r, -1); pull != nil && pull.Message.Body.(*wire.Pull).Boot == 0 && !pull.Message.Body.(*wire.Pull).Full {
		return replace(&pull.Message.Body.(*wire.Pull).Slots, shard.All())
	}
	return nil
})

var _ = wrecks("settled.vectors_are_equal", unheardWrite)

var _ = wrecks("settled.replicas_agree", unheardWrite)
