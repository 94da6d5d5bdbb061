package invariants

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = injectAfterRun("settled.nothing_lost", func(_ *testing.T, r *run) {
	r.history.operations = append(r.history.operations, checker.Operation{
		Session: 0, Kind: checker.Write, Key: r.Keys[0], Value: "lost", Version: "1.99999",
		Stamp: checker.Stamp{Clock: 1 << 62, Tie: 1}, Outcome: checker.Acknowledged,
	})
	r.history.of, r.history.versions = append(r.history.of, 0), append(r.history.versions, causal.Dot{})
})

var _ = injectDuringRun("order.answer_waits_for_what_it_tells", func(_ *run, o *harness.Observation) func() {
	if o.Response.After <= o.Server.Durable || o.Response.Dot == (causal.Dot{}) {
		return nil
	}
	return replace(&o.Response.After, 0)
}, func(r *run, o *harness.Observation) func() {
	if r.plan[o.Number].Op != wire.OpKeyCount || r.opStates[o.Number].Forwarded || o.Response.After == 0 {
		return nil
	}
	return replace(&o.Response.After, 0)
})

var _ = injectDuringRun("order.message_waits_for_what_it_tells",
	sendBeforeSync[*wire.Batch], sendBeforeSync[*wire.State], sendBeforeSync[*wire.BootstrapVote], sendBeforeSync[*wire.Hello], sendBeforeSync[*wire.Raft],
	sendBeforeSync[*wire.Configuration], sendBeforeSync[*wire.Reply], sendBeforeSync[*wire.Forward],
	func(r *run, o *harness.Observation) func() {
		if b := findSend[*wire.Heartbeat](r, -1); b != nil && o.Server.Machine.Configuration() != nil {
			body := b.Message.Body.(*wire.Heartbeat)
			return replace(&body.Have, inflatedAppliedVector(o))
		}
		return nil
	},
	func(r *run, _ *harness.Observation) func() {
		if b := findSend[*wire.Forward](r, -1); b != nil {
			return replace(&b.Message.Body.(*wire.Forward).Counter, 1<<40)
		}
		return nil
	},
)

// sendBeforeSync makes a message with body type B leave without waiting for a sync.
func sendBeforeSync[B wire.Body](r *run, o *harness.Observation) (undo func()) {
	if send := findSend[B](r, int(o.Server.Durable)); send != nil {
		return replace(&send.After, 0)
	}
	return nil
}

var _ = injectDuringRun("disk.full_writes_nothing", func(r *run, o *harness.Observation) func() {
	if len(r.Output.Records) < 2 {
		return nil
	}
	return replace(&o.Server.Input.Full, true)
}, writeOnFullDisk("c", "c"), writeOnFullDisk("c", "s"), writeOnFullDisk("s"))

// writeOnFullDisk returns an injector that makes a step write records to a full disk without forwarding anything.
func writeOnFullDisk(keys ...string) injector {
	return func(r *run, o *harness.Observation) func() {
		var records []core.Record
		for _, key := range keys {
			records = append(records, core.Record{Key: []byte(key), Value: []byte{1}})
		}
		return undoAll(replace(&o.Server.Input.Full, true), replace(&r.Output.Records, records), replace(&r.Output.Sends, nil))
	}
}

var _ = injectDuringRun("disk.low_keeps_deleting", func(r *run, o *harness.Observation) func() {
	send := findSend[*wire.Heartbeat](r, -1)
	if send == nil {
		return nil
	}
	return keepIfDetected("disk.low_keeps_deleting", r, o,
		undoAll(replace(&o.Server.Input.Disk, core.DiskShort), replace(&send.Message.Body.(*wire.Heartbeat).Full, true)))
})

var _ = injectDuringRun("disk.low_rejects_no_deletion", func(_ *run, o *harness.Observation) func() {
	if o.Call == nil || o.Call.Request.Op != wire.OpDelete {
		return nil
	}
	return undoAll(replace(&o.Response.Status, wire.StatusFull), replace(&o.Response.Reason, noderules.AdviceToDelete))
})

// TestRejectionsHaveAdviceToDelete keeps a new wording in the core from disabling disk.low_rejects_no_deletion.
func TestRejectionsHaveAdviceToDelete(t *testing.T) {
	for _, name := range []string{"standard+memory", "standard+low-disks"} {
		scenario, err := ScenarioNamed(name)
		if err != nil {
			t.Fatal(err)
		}
		runner, found := NewRunner(scenario), false
		runner.run.setRules([]*harness.Rule{observer(stateUpdatesOf{harness.AtReply: func(_ *run, o *harness.Observation) {
			found = found || strings.Contains(o.Response.Reason, noderules.AdviceToDelete)
		}})})
		for seed := uint64(1); seed <= 50 && !found; seed++ {
			runner.Run(seed)
		}
		if !found {
			t.Errorf("%s: no rejection contains %q", name, noderules.AdviceToDelete)
		}
	}
}

var _ = injectDuringRun("disk.is_blamed_rightly", reportRollback)

// reportRollback makes a node report that its disk has lost durable records.
func reportRollback(r *run, _ *harness.Observation) func() {
	return replace(&r.Output.Probes, []core.Probe{core.ProbeRollback})
}

var _ = injectDuringRun("verify.raises_no_false_alarm", reportRepair)

// reportRepair makes a node report that it has repaired the keys of the step's records.
func reportRepair(r *run, _ *harness.Observation) func() {
	return replace(&r.Output.Probes, []core.Probe{core.ProbeReplicaRepaired})
}

var _ = injectDuringRun("verify.revives_no_key", func(r *run, o *harness.Observation) func() {
	deletions := harness.RunState[noderules.CollectedDeletions](r.Run).Latest
	for _, key := range r.Keys {
		if deletions[key] == 0 {
			continue
		}
		dot := causal.Dot{Replica: 1, Seq: 1}
		old := store.Version{Key: key, Dot: dot, Context: causal.Pack(causal.Context{Epoch: 1, Clock: 1, Vector: causal.Vector{dot}}), Value: []byte("1")}
		undoProbes := reportRepair(r, o)
		undoRecords := replace(&r.Output.Records, []core.Record{{Key: append([]byte{harness.RecordVersion}, key...), Value: store.AppendVersion(nil, &old)}})
		return func() { undoProbes(); undoRecords() }
	}
	return nil
})

var _ = injectDuringRun("memory.short_makes_no_values", markMemoryShort)

// markMemoryShort marks a node as low on memory in a step that writes a value.
func markMemoryShort(r *run, o *harness.Observation) func() {
	if o.NewWrite.Deleted {
		return nil
	}
	return replace(&o.Server.Input.Memory, core.MemoryShort)
}

var _ = injectDuringRun("memory.full_takes_no_values", markMemoryFull)

// markMemoryFull marks a node's memory as full in a step that stores a replicated value.
func markMemoryFull(r *run, o *harness.Observation) func() {
	return keepIfDetected("memory.full_takes_no_values", r, o, replace(&o.Server.Input.Memory, core.MemoryFull))
}

var _ = injectDuringRun("hang.others_serve", func(r *run, o *harness.Observation) func() {
	return keepIfDetected("hang.others_serve", r, o, replace(&r.opStates[o.Number].Outcome, harness.Refused))
})

var _ = injectWhereDetected("hang.takes_no_writes", func(_ *run, o *harness.Observation) func() {
	return replace(&harness.ProcessState[diskStall](o.Server).since, 1)
})

var _ = injectDuringRun("machine.agrees_with_itself", clearCoveringVector)

var _ = injectDuringRun("machine.agrees_with_its_records", changeAddress)

// changeAddress makes the recovery check start the node with a different address.
func changeAddress(r *run, o *harness.Observation) func() {
	if o.Server.Chance%noderules.RecoveryCheckInterval != 0 || o.Server.Position == 0 || o.Server.Machine.Configuration() != nil {
		return nil
	}
	return replace(&o.Server.Settings.Address, "another")
}

var _ = injectDuringRun("disk.repair_equals_records", func(_ *run, o *harness.Observation) func() {
	if o.Server.Machine.LiveKeys() == 0 {
		return nil
	}
	empty := noderules.DiskRepair{Scan: o.Server.Machine.ScanRecords(nil, nil), BatchBytes: 1 << 30, Records: map[string]string{"vrevived": "1"}}
	return replace(harness.ProcessState[noderules.DiskRepair](o.Server), empty)
})

// TestHangingDisks checks that hang.others_serve requires other nodes to serve as soon as they can detect the hang.
func TestHangingDisks(t *testing.T) {
	r, _ := runWritesWithFaults(t, "at 20s for 10s slow-sync 10s n1")
	r.scenario.DiskHangTolerance = 5 * netsim.Second
	harness.ProcessState[diskStall](r.Servers[0]).since = 20 * netsim.Second
	f := &r.opStates[1]
	for _, test := range []struct {
		server          int
		invoked, lasted netsim.Time
		outcome         harness.Outcome
		wantError       bool
	}{
		{1, 26 * netsim.Second, netsim.Second, harness.Unknown, true},
		{1, 26 * netsim.Second, netsim.Second, harness.Refused, true},
		{1, 26 * netsim.Second, netsim.Second, harness.Succeeded, false},
		{1, 26 * netsim.Second, netsim.Second, harness.TimedOut, false}, // the client's timeout is short
		{1, 21 * netsim.Second, 6 * netsim.Second, harness.TimedOut, true},
		{1, 21 * netsim.Second, 3 * netsim.Second, harness.Unknown, false},  // too early to detect the hang
		{0, 26 * netsim.Second, 6 * netsim.Second, harness.TimedOut, false}, // the node's own disk hangs
		{1, 40 * netsim.Second, 6 * netsim.Second, harness.TimedOut, false}, // the hang has ended
	} {
		f.Server, f.Invoked, f.Returned, f.Outcome = test.server, test.invoked, test.invoked+test.lasted, test.outcome
		err := ruleNamed("hang.others_serve").Check(r.Run, &harness.Observation{Number: 1, Response: &core.Response{Status: wire.StatusUnknown}})
		if (err != nil) != test.wantError {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

var _ = injectWhereDetected("loss.has_a_cause",
	withoutFaults,
	func(r *run, _ *harness.Observation) func() { // a member still had the write
		for dot, w := range r.Known.AllWrites {
			if w.Told && r.Known.IsWriteLost(dot) {
				return replace(&w.WasDestroyed, false)
			}
		}
		return nil
	})

// withoutFaults makes a run look as if it had no faults.
func withoutFaults(r *run, _ *harness.Observation) func() {
	quiet := r.Impact
	quiet.Reports, quiet.Reported, quiet.Expelled = []netsim.FaultReport{}, r.World.Events(), false
	return replace(&r.Impact, quiet)
}
