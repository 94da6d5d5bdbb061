package core_test

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/store"
)

// TestImports gives overlapping backups to some nodes of a new cluster, and crashes nodes and cuts links during the
// import. In the end every owner must have the newest version of each key in any backup. A deleted key must be
// absent, unless tombstones are kept. Keys keep their guards, unless the cluster is held at a release without them.
func TestImports(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		c := newCluster(rapidTB{t, r}, 0, 0, nil)
		c.names = []string{"n1", "n2", "n3", "n4"}
		want, keeps := map[string]core.BackupEntry{}, rapid.Bool().Draw(r, "keep tombstones")
		maxRelease := rapid.SampledFrom([]release.Number{release.Current, release.OldestPeer}).Draw(r, "release")
		for _, name := range c.names {
			config := core.Config{Address: name, View: c.names, ShardCount: 2, MaxWaiting: 3, KeepTombstones: keeps, MaxRelease: maxRelease}
			c.nodes[name] = &node{name: name, config: config}
			var log [][]core.Record
			for _, saved := range randomBackup(r) {
				if saved.Time > want[saved.Key].Time {
					imported := saved
					imported.Guarded = saved.Guarded && maxRelease.Enables(release.Guards)
					want[saved.Key] = imported
				}
				log = append(log, []core.Record{core.ImportRecord(uint64(len(log)+1), &saved)})
			}
			if rapid.Bool().Draw(r, "restored") || len(log) > 0 {
				log = append(log, core.EndOfImportRecords(uint64(len(log))))
			}
			c.boot(name, log, core.Position(len(log)))
		}
		for range rapid.IntRange(0, 6).Draw(r, "moments") {
			name := rapid.SampledFrom(c.names).Draw(r, "node")
			switch rapid.IntRange(0, 2).Draw(r, "what") {
			case 0:
				c.crash(name)
				c.restart(name)
			case 1:
				c.cut["*->"+name] = true
			case 2:
				c.nodes[name].manual = !c.nodes[name].manual
			}
			c.advance(time.Duration(rapid.IntRange(0, 3000).Draw(r, "time")) * time.Millisecond)
		}
		clear(c.cut)
		for _, name := range c.names {
			c.nodes[name].manual = false
			c.sync(name)
		}
		c.advance(20 * time.Second)
		maps.DeleteFunc(want, func(_ string, s core.BackupEntry) bool { return s.Time == 0 || s.Deleted && !keeps })
		c.wantImported(r, want)
	})
}

// randomBackup returns a random backup. Each value is its own timestamp.
func randomBackup(r *rapid.T) (saved []core.BackupEntry) {
	for range rapid.IntRange(0, 12).Draw(r, "keys") {
		s := core.BackupEntry{
			Key: fmt.Sprint("key", rapid.IntRange(0, 9).Draw(r, "key")), Time: hlc.At(epochMillis + rapid.Int64Range(-9, 9_999).Draw(r, "time")),
		}
		if s.Deleted = s.Time.Millis()%3 == 0; !s.Deleted {
			s.Value = fmt.Append(nil, s.Time.Millis())
			s.Guarded = s.Time.Millis()%2 == 0
		}
		saved = append(saved, s)
	}
	return saved
}

// wantImported checks that the owners hold exactly the keys in want.
func (c *cluster) wantImported(r *rapid.T, want map[string]core.BackupEntry) {
	held := map[string]int{}
	for _, name := range c.names {
		m := c.nodes[name].machine
		if f := m.Stats(); f.ToRestore != 0 || f.Restored != 0 {
			r.Fatalf("%s has restored %d of %d", name, f.Restored, f.ToRestore)
		}
		m.Versions(func(v *store.Version) bool {
			held[v.Key]++
			if w := want[v.Key]; v.Clock() != w.Time || v.Deleted != w.Deleted || string(v.Value) != string(w.Value) {
				r.Fatalf("%s has %s=%s at %v, want %s at %v", name, v.Key, v.Value, v.Clock(), w.Value, w.Time)
			}
			if v.IsGuarded() != want[v.Key].Guarded {
				r.Fatalf("%s has %s with a guard: %t", name, v.Key, v.IsGuarded())
			}
			return true
		})
	}
	for key := range want {
		if held[key] != 2 {
			r.Fatalf("%s is held by %d nodes", key, held[key])
		}
	}
	if len(held) != len(want) {
		r.Fatalf("%d keys are held, want %d", len(held), len(want))
	}
}

// A record that a repair has lost keeps its place among the imports, and its redacted form matches the redacted value.
func TestLostImport(t *testing.T) {
	whole := core.ImportRecord(1, &core.BackupEntry{Key: "k", Value: fmt.Appendf(nil, `"%100s"`, "secret"), Time: 1})
	lost := core.Record{Key: whole.Key, Value: whole.AppendCold(nil)}.AsLost()
	m, err := core.New(core.Config{Address: "n1"}, append(core.EndOfImportRecords(1), lost), 1)
	if err != nil {
		t.Fatal(err)
	}
	scanned, _, err := m.ScanRecords(nil, []byte{0xFF}).Next(1 << 20)
	if err != nil || len(scanned) != 1 || string(scanned[0].Value) != string(lost.Value) {
		t.Errorf("the scan returns %q and %v, want %q", scanned, err, lost)
	}
	hide := func(value []byte) []byte { return make([]byte, len(value)) }
	redacted := lost.RedactValues(hide)
	if !redacted.IsLost() || redacted.Matches(whole.Value) || !redacted.Matches(whole.RedactValues(hide).Value) {
		t.Errorf("the redacted record is %q", redacted)
	}
}
