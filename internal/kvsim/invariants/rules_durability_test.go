package invariants

import (
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = injectAfterRun("settled.nothing_lost", func(_ *testing.T, r *run) {
	r.history.operations = append(r.history.operations, checker.Operation{
		Session: 0, Kind: checker.Write, Key: r.keys[0], Value: "lost", Version: "1.99999",
		Stamp: checker.Stamp{Clock: 1 << 62, Tie: 1}, Outcome: checker.Acknowledged,
	})
	r.history.of, r.history.versions = append(r.history.of, 0), append(r.history.versions, causal.Dot{})
})

var _ = injectDuringRun("order.answer_waits_for_what_it_tells", func(_ *run, o *observation) func() {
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

var _ = injectDuringRun("order.message_waits_for_what_it_tells",
	sendBeforeSync[*wire.Batch], sendBeforeSync[*wire.State], sendBeforeSync[*wire.BootstrapVote], sendBeforeSync[*wire.Hello], sendBeforeSync[*wire.Raft],
	sendBeforeSync[*wire.Configuration], sendBeforeSync[*wire.Reply], sendBeforeSync[*wire.Forward],
	func(r *run, o *observation) func() {
		if b := findSend[*wire.Heartbeat](r, -1); b != nil && o.server.machine.Configuration() != nil {
			body := b.Message.Body.(*wire.Heartbeat)
			return replace(&body.Have, inflatedAppliedVector(o))
		}
		return nil
	},
	func(r *run, _ *observation) func() {
		if b := findSend[*wire.Forward](r, -1); b != nil {
			return replace(&b.Message.Body.(*wire.Forward).Counter, 1<<40)
		}
		return nil
	},
)

// sendBeforeSync makes a message with body type B leave without waiting for a sync.
func sendBeforeSync[B wire.Body](r *run, o *observation) (undo func()) {
	if send := findSend[B](r, int(o.server.durable)); send != nil {
		return replace(&send.After, 0)
	}
	return nil
}

var _ = injectDuringRun("disk.full_writes_nothing", func(r *run, o *observation) func() {
	if len(r.output.Records) < 2 {
		return nil
	}
	return replace(&o.server.input.Full, true)
}, writeOnFullDisk("c", "c"), writeOnFullDisk("c", "s"), writeOnFullDisk("s"))

// writeOnFullDisk returns an injector that makes a step write records to a full disk without forwarding anything.
func writeOnFullDisk(keys ...string) injector {
	return func(r *run, o *observation) func() {
		var records []core.Record
		for _, key := range keys {
			records = append(records, core.Record{Key: []byte(key), Value: []byte{1}})
		}
		return undoAll(replace(&o.server.input.Full, true), replace(&r.output.Records, records), replace(&r.output.Sends, nil))
	}
}

var _ = injectDuringRun("disk.is_blamed_rightly", reportRollback)

// reportRollback makes a node report that its disk has lost durable records.
func reportRollback(r *run, _ *observation) func() {
	return replace(&r.output.Probes, []core.Probe{core.ProbeRollback})
}

var _ = injectDuringRun("memory.short_makes_no_values", markMemoryShort)

// markMemoryShort marks a node as low on memory in a step that writes a value.
func markMemoryShort(r *run, o *observation) func() {
	if r.plan[o.accepted.Request-1].Op != wire.OpPut {
		return nil
	}
	return replace(&o.server.input.Memory, core.MemoryShort)
}

var _ = injectDuringRun("memory.full_takes_no_values", markMemoryFull)

// markMemoryFull marks a node's memory as full in a step that stores a replicated value.
func markMemoryFull(r *run, o *observation) func() {
	return keepIfDetected("memory.full_takes_no_values", r, o, replace(&o.server.input.Memory, core.MemoryFull))
}

var _ = injectDuringRun("hang.others_serve", func(r *run, o *observation) func() {
	return keepIfDetected("hang.others_serve", r, o, replace(&r.opStates[o.number].outcome, refused))
})

var _ = injectDuringRun("machine.agrees_with_itself", clearCoveringVector)

var _ = injectDuringRun("machine.agrees_with_its_records", changeAddress)

// changeAddress makes the recovery check start the node with a different address.
func changeAddress(r *run, o *observation) func() {
	if o.server.chance%recoveryCheckInterval != 0 || o.server.position == 0 || o.server.machine.Configuration() != nil {
		return nil
	}
	return replace(&o.server.settings.Address, "another")
}

// TestHangingDisks checks that hang.others_serve requires other nodes to serve as soon as they can detect the hang.
func TestHangingDisks(t *testing.T) {
	r, _ := runWritesWithFaults(t, "at 20s for 10s slow-sync 10s n1")
	r.scenario.DiskHangTolerance = 5 * netsim.Second
	processState[diskStall](r.servers[0]).since = 20 * netsim.Second
	f := &r.opStates[1]
	for _, test := range []struct {
		server          int
		invoked, lasted netsim.Time
		outcome         opOutcome
		wantError       bool
	}{
		{1, 26 * netsim.Second, netsim.Second, unknown, true},
		{1, 26 * netsim.Second, netsim.Second, refused, true},
		{1, 26 * netsim.Second, netsim.Second, succeeded, false},
		{1, 26 * netsim.Second, netsim.Second, timedOut, false}, // the client's timeout is short
		{1, 21 * netsim.Second, 6 * netsim.Second, timedOut, true},
		{1, 21 * netsim.Second, 3 * netsim.Second, unknown, false},  // too early to detect the hang
		{0, 26 * netsim.Second, 6 * netsim.Second, timedOut, false}, // the node's own disk hangs
		{1, 40 * netsim.Second, 6 * netsim.Second, timedOut, false}, // the hang has ended
	} {
		f.server, f.invoked, f.returned, f.outcome = test.server, test.invoked, test.invoked+test.lasted, test.outcome
		err := ruleNamed("hang.others_serve").check(r, &observation{number: 1, response: &core.Response{Status: wire.StatusUnknown}})
		if (err != nil) != test.wantError {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

var _ = injectWhereDetected("loss.has_a_cause",
	withoutFaults,
	func(r *run, _ *observation) func() { // a member still had the write
		for dot, w := range r.oracle.allWrites {
			if w.told && r.oracle.isWriteLost(dot) {
				return replace(&w.wasDestroyed, false)
			}
		}
		return nil
	})

// withoutFaults makes a run look as if it had no faults.
func withoutFaults(r *run, _ *observation) func() {
	quiet := r.impact
	quiet.reports, quiet.reported, quiet.expelled = []netsim.FaultReport{}, r.world.Events(), false
	return replace(&r.impact, quiet)
}
