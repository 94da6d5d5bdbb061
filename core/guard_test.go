package core_test

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	inner "github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// restartWithFormat restarts all nodes, as if their records had been created in the given format.
func (c *cluster) restartWithFormat(format byte) {
	for _, name := range c.names {
		c.crash(name)
		for _, unit := range c.nodes[name].log {
			for i := range unit {
				if string(unit[i].Key) == "a" {
					unit[i].Value = []byte{format}
				}
			}
		}
		c.restart(name)
	}
	c.advance(3 * time.Second)
}

// guardedInSnapshot returns Entry.Guarded for the keys that have changed since the start, as a snapshot reads them.
func (c *cluster) guardedInSnapshot() map[string]bool {
	c.t.Helper()
	query := wire.Listing{Values: true, Records: true, Limit: 100, Since: &wire.ChangesSince{}}
	part, err := wire.ReadPart(c.awaitResponse(c.do("n1", c.listRequest(query))).Value)
	if err != nil {
		c.t.Fatal(err)
	}
	guarded := make(map[string]bool)
	for e, ok := part.Next(); ok; e, ok = part.Next() {
		guarded[string(e.Key)] = e.Guarded
	}
	return guarded
}

// Until the cluster enables guards, its nodes store and send nothing that release 0.7.0 cannot read.
func TestGuardsWaitForUpgrade(t *testing.T) {
	c := newClusterOfRelease(t, release.V070)
	c.restartWithFormat(core.OldestRecordFormat)
	check := func(key string, wantFormat byte, wantGuards bool) {
		t.Helper()
		c.awaitResponse(c.do("n2", core.Request{Op: wire.OpPut, Key: key, Value: []byte("1"), If: wire.Condition{Asked: true, Not: true}}))
		c.write(wire.Write{Changes: []wire.Change{{Key: "counter", Action: wire.Add, Amount: 1}}})
		for name, n := range c.nodes {
			notes := n.machine.Lookup(key).Notes
			if n.format() != wantFormat || (len(notes) > 0) != wantGuards {
				t.Errorf("%s has the format %d, want %d, and %s has the metadata %q", name, n.format(), wantFormat, key, notes)
			}
		}
		recordKey := core.VersionRecordKey(key)
		saved, _, err := core.BackupEntryOf(core.Record{Key: recordKey, Value: c.nodes["n1"].read(recordKey)})
		if err != nil || saved.Guarded != wantGuards {
			t.Errorf("the backup has %+v: %v", saved, err)
		}
		listed := c.guardedInSnapshot()
		for _, key := range []string{key, "counter"} {
			if guarded, ok := listed[key]; !ok || guarded != wantGuards {
				t.Errorf("the snapshot has the guards %v, want %t for %s", listed, wantGuards, key)
			}
		}
		if r := c.awaitResponse(c.put("n3", key, "2", "")); r.Committed != wantGuards {
			t.Errorf("the PUT of %s runs as a command: %t", key, r.Committed)
		}
	}
	check("before", 8, false)
	clear(c.cut)
	c.advance(5 * time.Second)
	c.wantMinRelease(release.Formats)
	check("after", 9, true)
}

// A coordinator of release 0.7.0 sends a write with w=1 and an idempotency key as a plain step.
func TestPlainStepWithIdempotencyKey(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	step := inner.Step{Kind: inner.Apply, ID: inner.IDOf("k", "id"), Change: wire.Change{Key: "k", Action: wire.Put, Value: []byte("1")}}
	step.Print = inner.PrintOf([]wire.Change{step.Change})
	configuration := c.nodes["n1"].machine.Configuration()
	for i, owner := range []string{"n1", "n2"} {
		c.step(owner, core.Input{Kind: core.InputMessage, Message: &wire.Message{
			Cluster: configuration.Cluster, Epoch: configuration.Epoch,
			From: c.nodes["n3"].machine.Incarnation(), To: c.nodes[owner].machine.Incarnation(),
			Body: &wire.Forward{Counter: uint64(i + 1), Op: wire.OpStep, Key: "k", Value: step.Encode()},
		}})
		c.advance(time.Second)
		if v := c.nodes["n3"].machine.Lookup("k"); v == nil || configuration.Log(v.Dot.Replica) == nil || v.IsGuarded() {
			t.Fatalf("the key has the version %+v, want one of the log without a guard", v)
		}
	}
	if replays := c.probes[core.ProbeWriteReplayed]; replays != 1 {
		t.Errorf("%d responses were replayed, want 1", replays)
	}
}
