package recovery

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// newCluster returns the first configuration of the nodes n1, n2, …, whose incarnations and replica ids are 1, 2, ….
// The shard logs have the next ids.
func newCluster(nodes, shards int) *view.Configuration {
	proposal := view.BootstrapProposal{ShardCount: shards, MinRelease: release.Formats}
	for i := 1; i <= nodes; i++ {
		proposal.Founders = append(proposal.Founders, view.InitialMember{Address: fmt.Sprint("n", i), Life: view.IncarnationID(i)})
	}
	return view.InitialConfiguration(proposal)
}

// withoutNode1 returns a configuration of newCluster(3, 1) in which n1 was deleted, and its replica id has retired.
func withoutNode1(t *testing.T, c *view.Configuration) *view.Configuration {
	t.Helper()
	apply := func(e view.Entry) { c, _ = c.Apply(c.Index+1, e) }
	apply(view.Request{By: 2, Number: 1, Operation: view.Remove{Address: "n1", Down: []view.IncarnationID{1}}})
	apply(view.Seal{Final: dot(4, 1), Time: 1})
	for _, life := range []view.IncarnationID{2, 3} {
		apply(view.Report{Life: life, Epoch: c.Epoch, Have: causal.Coverage{{Slots: shard.All(), Vector: causal.Vector{dot(4, 1)}}}})
	}
	if !c.Retired(1, c.Epoch) {
		t.Fatal("the replica id of n1 has not retired")
	}
	return c
}

func dot(replica causal.ReplicaID, seq uint64) causal.Dot {
	return causal.Dot{Replica: replica, Seq: seq}
}

// write returns a version at the given second. An empty value is a deletion.
func write(key, value string, d causal.Dot, second int64, dependencies ...causal.Dot) store.Version {
	context := causal.Context{Epoch: 1, Clock: hlc.At(1000 * second), Vector: causal.Vector{d}}
	for _, dependency := range dependencies {
		context.Vector = context.Vector.Raise(dependency)
	}
	v := store.Version{Key: key, Dot: d, Context: causal.Pack(context), Deleted: value == ""}
	if !v.Deleted {
		v.Value = []byte(value)
	}
	return v
}

// testDisk builds the records of SPEC §29.
type testDisk struct {
	name       string
	records    map[string][]byte
	slots      shard.Set
	applied    causal.Vector
	clock      hlc.Time
	everywhere causal.Vector // the vector of the watermark
	copying    bool
	gaps       []Gap
}

func newDisk(c *view.Configuration, node int) *testDisk {
	life := view.IncarnationID(node)
	return &testDisk{name: fmt.Sprint("disk", node), slots: c.AssignmentsOf(life)[0].Slots, records: map[string][]byte{
		"g": view.AppendConfiguration(nil, c), "l": codec.AppendFixed64(nil, uint64(life)),
	}}
}

// with applies versions.
func (d *testDisk) with(versions ...store.Version) *testDisk {
	for _, v := range versions {
		d.records[string(core.VersionRecordKey(v.Key))] = store.AppendVersion(nil, &v)
		d.applied, d.clock = d.applied.RaiseAll(v.Writes(nil)), max(d.clock, v.Clock())
	}
	return d
}

// collected records that the disk has applied the given writes, and dropped the tombstones up to a second.
func (d *testDisk) collected(second int64, writes ...causal.Dot) *testDisk {
	for _, w := range writes {
		d.applied = d.applied.Raise(w)
	}
	d.records["w"] = causal.AppendContext(nil, causal.Context{Epoch: 1, Clock: hlc.At(1000 * second), Vector: d.everywhere})
	return d
}

// logged adds an unapplied entry for each version.
func (d *testDisk) logged(versions ...store.Version) *testDisk {
	for _, v := range versions {
		key := codec.AppendUint(codec.AppendUint([]byte("h"), uint64(v.Dot.Replica)), v.Dot.Seq)
		d.records[string(key)] = wire.AppendLogEntry(nil, &wire.LogEntry{ID: v.Dot.Seq, Time: v.Clock(), Versions: []store.Version{v}})
	}
	return d
}

// losing makes the records in [from, end) unreadable.
func (d *testDisk) losing(from, end string) *testDisk {
	d.gaps = append(d.gaps, Gap{File: "lost", From: from, End: end})
	return d
}

// hiding adds a gap through which the records in [from, end) show.
func (d *testDisk) hiding(from, end string) *testDisk {
	d.gaps = append(d.gaps, Gap{File: "newer", From: from, End: end})
	return d
}

// noHistory is the History of a disk whose gaps hide all records in their ranges.
type noHistory struct{}

func (noHistory) KnownBefore([]byte) (uint64, error)         { return 0, nil }
func (noHistory) ValueBefore([]byte, uint64) ([]byte, error) { return nil, nil }
func (noHistory) ValueAfter([]byte, uint64) ([]byte, error)  { return nil, nil }

func (d *testDisk) database() Database {
	complete := d.slots
	if d.copying {
		complete = shard.Set{}
	}
	d.records["s"] = causal.AppendCoverage(shard.AppendSet(codec.AppendUint(nil, uint64(d.clock)), &complete), causal.Coverage{{Slots: d.slots, Vector: d.applied}})
	var damage error
	for _, g := range d.gaps {
		damage = core.ErrDamaged
		maps.DeleteFunc(d.records, func(key string, _ []byte) bool { return g.File == "lost" && g.Contains(key) })
	}
	records := func(from []byte) iter.Seq2[core.Record, error] {
		return func(yield func(core.Record, error) bool) {
			for _, key := range slices.Sorted(maps.Keys(d.records)) {
				if key >= string(from) && !yield(core.Record{Key: []byte(key), Value: d.records[key]}, nil) {
					return
				}
			}
		}
	}
	return Database{Path: d.name, Damage: damage, Gaps: d.gaps, History: noHistory{}, Records: records}
}

// wantKeys recovers the disks in both orders, compares the keys with want, and returns the last plan.
func wantKeys(t *testing.T, want string, disks ...*testDisk) (p *Plan) {
	t.Helper()
	var directories []Directory
	for _, d := range disks {
		directories = append(directories, Directory{d.database()})
	}
	for range 2 {
		slices.Reverse(directories)
		var err error
		if p, err = NewPlan(t.Context(), directories, func() {}); err != nil {
			t.Fatal(err)
		}
		var got []string
		err = p.Keys(t.Context(), func(e *core.BackupEntry) error {
			got = append(got, e.Key+"="+string(e.Value))
			if e.Guarded {
				got = append(got, "(guarded)")
			}
			return nil
		})
		if text := strings.Join(got, " "); err != nil || text != want {
			t.Errorf("got %q, %v; want %q\n%+v", text, err, want, p.Report)
		}
	}
	return p
}

// wantWarnings checks that there is one warning for each of the given substrings.
func wantWarnings(t *testing.T, p *Plan, want ...string) {
	t.Helper()
	if !slices.EqualFunc(p.Report.Warnings, want, strings.Contains) {
		t.Errorf("got the warnings %q, want %q", p.Report.Warnings, want)
	}
}
