package kvsim

import (
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = wrecks("settled.nothing_lost", func(_ *testing.T, r *run) {
	r.history.operations = append(r.history.operations, checker.Operation{
		Session: 0, Kind: checker.Write, Key: r.keys[0], Value: "lost", Version: "1.99999",
		Stamp: checker.Stamp{Clock: 1 << 62, Tie: 1}, Outcome: checker.Acknowledged,
	})
	r.history.of, r.history.versions = append(r.history.of, 0), append(r.history.versions, causal.Dot{})
})

var _ = breaks("crash.keeps_what_was_shown", func(r *run, o *observation) func() {
	if o.server.adopted == nil {
		return nil
	}
	return replace(&r.oracle.shown[o.server.index], more(o))
}, func(r *run, o *observation) func() {
	own := o.server.machine.Replica()
	if own == 0 {
		return nil
	}
	return replace(&r.oracle.replicas[own].shown, r.oracle.countWritesOf(own)+1)
})

var _ = breaks("crash.keeps_what_was_answered", func(r *run, o *observation) func() {
	dot, ok := anyWrite(r, o)
	if !ok {
		return nil
	}
	undo := replace(&r.oracle.lookupWrite(dot).order.clock, 1<<62)
	r.oracle.answers[o.server.index] = append(r.oracle.answers[o.server.index], dot)
	return func() {
		undo()
		r.oracle.answers[o.server.index] = r.oracle.answers[o.server.index][:len(r.oracle.answers[o.server.index])-1]
	}
})

// anyWrite finds a write that a machine holds.
func anyWrite(r *run, o *observation) (dot causal.Dot, ok bool) {
	for _, p := range o.server.machine.Applied() {
		for _, last := range p.Vector {
			if w := r.oracle.lookupWrite(last); w != nil && p.Slots.Has(w.slot) {
				return last, true
			}
		}
	}
	return causal.Dot{}, false
}

var _ = breaks("order.answer_waits_for_what_it_tells", func(_ *run, o *observation) func() {
	if o.response.After <= o.server.durable || o.response.Dot == (causal.Dot{}) {
		return nil
	}
	return replace(&o.response.After, 0)
}, func(r *run, o *observation) func() {
	if r.plan[o.number].Op != wire.OpKeyCount || r.opStates[o.number].forwarded || o.response.After == 0 {
		return nil
	}
	return replace(&o.response.After, 0)
})

var _ = breaks("order.message_waits_for_what_it_tells",
	early[*wire.Batch], early[*wire.State], early[*wire.BootstrapVote], early[*wire.Hello], early[*wire.Raft],
	early[*wire.Configuration], early[*wire.Reply], early[*wire.Forward],
	func(r *run, o *observation) func() {
		if b := sent[*wire.Heartbeat](r, -1); b != nil && o.server.machine.Configuration() != nil {
			body := b.Message.Body.(*wire.Heartbeat)
			return replace(&body.Have, more(o))
		}
		return nil
	},
	func(r *run, _ *observation) func() {
		if b := sent[*wire.Forward](r, -1); b != nil {
			return replace(&b.Message.Body.(*wire.Forward).Counter, 1<<40)
		}
		return nil
	},
)

// early lets a message of a kind leave at once.
func early[B wire.Body](r *run, o *observation) (undo func()) {
	if send := sent[B](r, int(o.server.durable)); send != nil {
		return replace(&send.After, 0)
	}
	return nil
}

var _ = breaks("order.part_waits_for_what_it_tells", leavesPartEarly)

// leavesPartEarly has a part of a listing wait for nothing.
func leavesPartEarly(_ *run, o *observation) func() {
	if o.response.After <= o.server.durable || partWaitsAt(o, 0) == nil {
		return nil
	}
	return replace(&o.response.After, 0)
}

func partWaitsAt(o *observation, after core.Position) error {
	if o.server.run.received != nil {
		return nil
	}
	return o.server.checkListingWaitsForSync(after, o.question, o.response.Value)
}

var _ = breaks("disk.full_writes_nothing", func(r *run, o *observation) func() {
	if len(r.output.Records) < 2 {
		return nil
	}
	return replace(&o.server.input.Full, true)
}, whileFull("c", "c"), whileFull("c", "s"), whileFull("s"))

// whileFull has a step that forwards nothing make records on a full disk.
func whileFull(keys ...string) breach {
	return func(r *run, o *observation) func() {
		var records []core.Record
		for _, key := range keys {
			records = append(records, core.Record{Key: []byte(key), Value: []byte{1}})
		}
		return all(replace(&o.server.input.Full, true), replace(&r.output.Records, records), replace(&r.output.Sends, nil))
	}
}

var _ = breaks("disk.is_blamed_rightly", blamesDisk)

// blamesDisk has a node say that its disk has lost something.
func blamesDisk(r *run, _ *observation) func() {
	return replace(&r.output.Probes, []core.Probe{core.ProbeRollback})
}

var _ = breaks("memory.short_makes_no_values", wasShort)

// wasShort has the memory been short of a node that takes a value.
func wasShort(r *run, o *observation) func() {
	if r.plan[o.accepted.Request-1].Op != wire.OpPut {
		return nil
	}
	return replace(&o.server.input.Memory, core.MemoryShort)
}

var _ = breaks("memory.full_takes_no_values", wasFull)

// wasFull has the memory been full of a node that takes a value.
func wasFull(r *run, o *observation) func() {
	return ifJudged("memory.full_takes_no_values", r, o, replace(&o.server.input.Memory, core.MemoryFull))
}

var _ = breaks("hang.others_serve", func(r *run, o *observation) func() {
	return ifJudged("hang.others_serve", r, o, replace(&r.opStates[o.number].outcome, refused))
})

var _ = breaks("machine.agrees_with_itself", coversNothing)

var _ = breaks("machine.agrees_with_its_records", forgetsName)

// forgetsName has a node restarted as another one.
func forgetsName(r *run, o *observation) func() {
	if o.server.chance%restartedEvery != 0 || o.server.position == 0 || o.server.machine.Configuration() != nil {
		return nil
	}
	return replace(&o.server.settings.Address, "another")
}

// TestHangingDisks: who asks others is served, as soon as they can know.
func TestHangingDisks(t *testing.T) {
	r, _ := stopsOf(t, "at 20s for 10s slow-sync 10s n1")
	r.scenario.DiskHangTolerance = 5 * netsim.Second
	processState[hanging](r.servers[0]).since = 20 * netsim.Second
	f := &r.opStates[1]
	for _, test := range []struct {
		server          int
		invoked, lasted netsim.Time
		ending          opOutcome
		complains       bool
	}{
		{1, 26 * netsim.Second, netsim.Second, unknown, true},
		{1, 26 * netsim.Second, netsim.Second, refused, true},
		{1, 26 * netsim.Second, netsim.Second, succeeded, false},
		{1, 26 * netsim.Second, netsim.Second, timedOut, false}, // an impatient client
		{1, 21 * netsim.Second, 6 * netsim.Second, timedOut, true},
		{1, 21 * netsim.Second, 3 * netsim.Second, unknown, false},  // nobody could know
		{0, 26 * netsim.Second, 6 * netsim.Second, timedOut, false}, // its own disk
		{1, 40 * netsim.Second, 6 * netsim.Second, timedOut, false}, // no disk hangs any more
	} {
		f.server, f.invoked, f.returned, f.outcome = test.server, test.invoked, test.invoked+test.lasted, test.ending
		err := ruleNamed("hang.others_serve").check(r, &observation{number: 1, response: &core.Response{Status: wire.StatusUnknown}})
		if (err != nil) != test.complains {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

var _ = breaksWhereJudged("loss.has_a_cause",
	func(r *run, _ *observation) func() { // no fault has destroyed anything
		quiet := r.impact
		quiet.reports, quiet.reported, quiet.expelled = []netsim.FaultReport{}, r.world.Events(), false
		return replace(&r.impact, quiet)
	},
	func(r *run, _ *observation) func() { // a member still had the write
		for dot, w := range r.oracle.allWrites {
			if w.told && r.oracle.isWriteLost(dot) {
				return replace(&w.wasDestroyed, false)
			}
		}
		return nil
	})
