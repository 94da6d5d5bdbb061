package view_test

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// entries returns an entry of each kind.
func entries() []view.Entry {
	halves := shard.InitialLayout(2)
	low, high := halves.SlotsOf(1), halves.SlotsOf(2)
	return []view.Entry{
		view.Request{By: 1, Number: 2, Operation: view.Invite{Address: "d:80"}},
		view.Request{By: 1, Number: 3, Operation: view.Remove{Address: "d:80"}},
		view.Request{By: 1, Number: 4, Operation: view.Remove{Address: "d:80", Down: []view.IncarnationID{3, 1 << 63}}},
		view.Request{By: 1, Number: 5, Operation: view.AddMember{Address: "d:80", Shard: 2, Down: []view.IncarnationID{4}}},
		view.Request{By: 1, Number: 6, Operation: view.StartReshard{Count: 2, Up: []string{"a:80", "b:80"}}},
		view.Request{By: 1, Number: 7, Operation: view.StartReshard{Count: 2}},
		view.Request{By: 1, Number: 1 << 60, Operation: view.Abort{Started: 300}},
		view.Enter{Address: "d:80", Life: 1 << 63, Instead: 7},
		view.VoterRemoved{Life: 1 << 63}, view.Expel{Life: 1<<63 + 1},
		view.Upgrade{Release: release.V050, Epoch: 1, Time: 1 << 60}, view.Seal{Final: causal.Dot{Replica: 5, Seq: 3e9 + 1}, Time: 1 << 60},
		view.Restored{Life: 9}, view.AcceptRestore{Backup: 1 << 63},
		view.PartReport{Life: 9, Part: view.BackupPart{Backup: view.Backup{ID: 1 << 63, Source: 5, Time: "noon"}, Index: 2, Count: 1024}, Imported: true},
		view.Proxy{Address: "a:1", Life: 9, After: 3},
		view.Evict{Life: 9, Epoch: 4, Down: []view.IncarnationID{3, 9}}, view.Substitute{Spare: 1 << 63, For: 9, Epoch: 5},
		view.Declare{ReplicaCount: 3},
		view.BackedUp{Time: 9, Instead: 3},
		view.Advance{Epoch: 4, Step: view.Step{Kind: view.StepCopy, Member: "d:80", Shard: 2}, Seen: view.Observations{ReplaceAfter: 5}},
		view.Request{By: 1, Number: 8, Operation: view.Reconfigure{
			Change: view.Change{Kind: view.RemoveMembers, Addresses: []string{"b:80", "a:80"}, Shard: 1, Count: 2, Merge: true},
			Seen:   view.Observations{Unavailable: []view.IncarnationID{3, 9}, Silent: []view.IncarnationID{3}},
		}},
		view.Locate{Life: 9, Host: "h"},
		view.Locate{Life: 9, Location: view.Location{Region: "eu", Zone: "a"}},
		view.Report{Life: 9, Epoch: 4},
		view.Report{
			Life: 9, Epoch: 4, Sealed: []causal.Dot{{Replica: 3}, {Replica: 4, Seq: 5}}, Ready: []causal.ReplicaID{7, 1<<32 - 1},
			Have: causal.Coverage{{Slots: low, Vector: causal.Vector{{Replica: 3, Seq: 8}}}, {Slots: high}},
		},
	}
}

func TestEntryRoundTrip(t *testing.T) {
	for _, e := range entries() {
		r := codec.NewReader(view.AppendEntry(nil, e))
		got := view.ReadEntry(&r)
		if r.Close() != nil || !reflect.DeepEqual(normal(got), normal(e)) {
			t.Errorf("%#v is read as %#v: %v", e, got, r.Err())
		}
	}
}

// normal replaces empty slices with nil.
func normal(e view.Entry) view.Entry {
	report, ok := e.(view.Report)
	if !ok {
		return e
	}
	if len(report.Have) == 0 {
		report.Have = nil
	}
	for i := range report.Have {
		if len(report.Have[i].Vector) == 0 {
			report.Have[i].Vector = nil
		}
	}
	return report
}

func TestEntryIsRefused(t *testing.T) {
	for name, data := range map[string][]byte{
		"nothing":             {},
		"another version":     {2, 4},
		"an unknown kind":     {1, 99},
		"addresses unsorted":  append(append([]byte{1, 4}, make([]byte, 9)...), 2, 2, 1, 'b', 1, 'a'),
		"more than there are": append(append([]byte{1, 4}, make([]byte, 9)...), 2, 0x80, 0x80, 0x80, 1),
		"a replica id twice":  append(append([]byte{1, 7}, make([]byte, 9)...), 0, 2, 1, 0, 0),
		"seals unsorted":      append(append([]byte{1, 7}, make([]byte, 9)...), 2, 1, 1, 0, 1, 0, 0),
	} {
		r := codec.NewReader(data)
		if e := view.ReadEntry(&r); e != nil || r.Close() == nil {
			t.Errorf("%s: %x is read as %#v", name, data, e)
		}
	}
}

// FuzzEntry checks that any accepted input is canonical, and can be applied.
func FuzzEntry(f *testing.F) {
	for _, e := range entries() {
		f.Add(view.AppendEntry(nil, e))
	}
	founding := view.InitialConfiguration(view.BootstrapProposal{ShardCount: 2, Founders: []view.InitialMember{
		{Address: "a", Life: 1}, {Address: "b", Life: 2}, {Address: "c", Life: 3}, {Address: "d", Life: 4},
	}})
	f.Fuzz(func(t *testing.T, data []byte) {
		r := codec.NewReader(data)
		e := view.ReadEntry(&r)
		if r.Close() != nil {
			return
		}
		if again := view.AppendEntry(nil, e); !bytes.Equal(again, data) {
			t.Fatalf("%x is written as %x", data, again)
		}
		next, _ := founding.Apply(7, e)
		r = codec.NewReader(view.AppendConfiguration(nil, next))
		if view.ReadConfiguration(&r); r.Close() != nil {
			t.Fatalf("%#v leads to a configuration that is not read again", e)
		}
	})
}

// FuzzConfiguration checks that any accepted input is canonical, and that entries can be applied to it.
func FuzzConfiguration(f *testing.F) {
	c := view.InitialConfiguration(view.BootstrapProposal{ShardCount: 2, Founders: []view.InitialMember{
		{Address: "a", Life: 1}, {Address: "b", Life: 2}, {Address: "c", Life: 3}, {Address: "d", Life: 4},
	}})
	f.Add(view.AppendConfiguration(nil, c))
	upgraded, _ := c.Apply(2, view.Upgrade{Release: release.V050, Epoch: 1, Time: 7})
	for i, e := range []view.Entry{
		view.Enter{Address: "a", Life: 5, Instead: 1},
		view.Report{Life: 2, Epoch: 2, Have: causal.Coverage{{Slots: c.Shards[0].Slots, Vector: causal.Vector{{Replica: 1, Seq: 9}}}}},
		view.Request{By: 2, Number: 1, Operation: view.StartReshard{Count: 1, Up: []string{"a", "b", "c", "d"}}},
		view.Seal{Final: causal.Dot{Replica: 5, Seq: 3}, Time: 9},
	} {
		c, _ = c.Apply(uint64(i+2), e)
		upgraded, _ = upgraded.Apply(uint64(i+3), e)
		f.Add(view.AppendConfiguration(nil, c))
		f.Add(view.AppendConfiguration(nil, upgraded))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		r := codec.NewReader(data)
		c := view.ReadConfiguration(&r)
		if r.Close() != nil {
			return
		}
		if again := view.AppendConfiguration(nil, c); !bytes.Equal(again, data) {
			t.Fatalf("%x is written as %x", data, again)
		}
		for _, e := range entries() {
			c, _ = c.Apply(c.Index+1, e)
			c.ReportsAwaitedFrom(1, nil)
		}
	})
}

// Release 0.4.0 reads only version 1 of a configuration, so a cluster keeps that until it is upgraded.
func TestConfigurationVersions(t *testing.T) {
	old := view.InitialConfiguration(view.BootstrapProposal{ShardCount: 1, Founders: []view.InitialMember{{Address: "a", Life: 1}}})
	upgraded, _ := old.Apply(2, view.Upgrade{Release: release.V050, Epoch: 1, Time: 7})
	if first, second := view.AppendConfiguration(nil, old)[0], view.AppendConfiguration(nil, upgraded)[0]; first != 1 || second != 2 {
		t.Errorf("version %d before the upgrade, and %d after it", first, second)
	}
	for name, corrupt := range map[string]func(*view.Configuration){
		"a release without logs":   func(c *view.Configuration) { c.MinRelease = release.V040 },
		"a log without voters":     func(c *view.Configuration) { c.Logs[0].Voters = nil },
		"a log of an incarnation":  func(c *view.Configuration) { c.Logs[0].Life = 1 },
		"a log without a shard":    func(c *view.Configuration) { c.Logs[0].Shard = 0 },
		"a log that is learning":   func(c *view.Configuration) { c.Logs[0].Stage = view.Learning },
		"a log with a node's id":   func(c *view.Configuration) { c.Logs[0].Replica = 1 },
		"a log with an unused id":  func(c *view.Configuration) { c.Logs[0].Replica = c.NextReplica },
		"the same log twice":       func(c *view.Configuration) { c.Logs = append(c.Logs, c.Logs[0]) },
		"an open log that is dead": func(c *view.Configuration) { c.Logs[0].Dead = true },
	} {
		r := codec.NewReader(view.AppendConfiguration(nil, upgraded))
		c := view.ReadConfiguration(&r)
		corrupt(c)
		if r = codec.NewReader(view.AppendConfiguration(nil, c)); view.ReadConfiguration(&r) != nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

// Every result has a distinct message.
func TestResultMessages(t *testing.T) {
	seen := map[string]view.Result{}
	for r := view.Ignored; r <= view.Refused; r++ {
		if other, known := seen[r.String()]; known || len(r.String()) < 4 {
			t.Errorf("results %d and %d say %q", r, other, r)
		}
		seen[r.String()] = r
	}
}

// An entry has no effect if it was already applied, or is included in a configuration received from a peer.
func TestEntryOfThePast(t *testing.T) {
	c := view.InitialConfiguration(view.BootstrapProposal{ShardCount: 1, Founders: []view.InitialMember{{Address: "a", Life: 1}}})
	e := view.Enter{Address: "b", Life: 2}
	for _, index := range []uint64{0, 1} {
		if next, outcome := c.Apply(index, e); next != c || outcome != (view.Outcome{}) {
			t.Errorf("entry %d: %v", index, outcome)
		}
	}
	if next, outcome := c.Apply(2, e); next == c || outcome != (view.Outcome{Result: view.Done, Index: 2, Epoch: 2}) {
		t.Errorf("entry 2: %v", outcome)
	}
}
