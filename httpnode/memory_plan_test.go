package httpnode

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// limitFor returns the memory limit whose threshold leaves the given number of MiB for data.
func limitFor(threshold uint64) uint64 { return memoryBase + (idleHeapBytes+threshold<<20)*10/6 }

// largeValue takes a sixteenth of a MiB in a store.
var largeValue = `"` + strings.Repeat("v", 60_000) + `"`

// limitedCluster returns a cluster of in-memory nodes with the given limits, which authenticate each other. They share
// the heap of the test, so they do not measure it.
func limitedCluster(t *testing.T, network *faultnet.Network, shards int, configure func(i int, c *Config), limits ...uint64) *testCluster {
	t.Helper()
	security := Security{Secret: auth.NewSecret()}
	return inproc.New(t, network, len(limits), func(at inproc.Place) (*Node, error) {
		config := Config{Machine: core.Config{ShardCount: shards, Volatile: true}, Doors: security, MaxMemory: limits[at.Index]}
		if configure != nil {
			configure(at.Index, &config)
		}
		n := nodeWithFaults(t, at, config)
		n.engine.memory = newMemoryMonitor(0)
		return n, nil
	})
}

// startLimited starts a limitedCluster on a network of its own, and waits until it is ready.
func startLimited(t *testing.T, shards int, limits ...uint64) *testCluster {
	t.Helper()
	cluster := limitedCluster(t, faultnet.InMemory(t), shards, nil, limits...)
	cluster.Start()
	cluster.WaitReady()
	return cluster
}

// fill writes the given number of MiB.
func fill(t *testing.T, n *Node, mebibytes int) {
	t.Helper()
	for i := range 16 * mebibytes {
		if w := do(n.Handler(), "PUT", fmt.Sprintf("%sk%d?w=all", keyPathPrefix, i), `{"value":`+largeValue+`}`); w.Code/100 != 2 {
			t.Fatalf("%d %s", w.Code, w.Body)
		}
	}
}

func reshard(n *Node, count int) (status int, body string) {
	w := do(n.Handler(), "PUT", "/key-value-store-shard/reshard", fmt.Sprintf(`{"shard-count":%d}`, count))
	return w.Code, w.Body.String()
}

func TestReshardChecksMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := startLimited(t, 2, 0, limitFor(13), limitFor(10), limitFor(13)).Nodes()
		fill(t, nodes[0], 12)
		epoch := nodes[0].Status().Epoch
		want := nodes[2].Address() + " would need 16 MiB for its data, but has room for 12 MiB at its limit of 45 MiB. Restart it with --max-memory 64MiB"
		if status, body := reshard(nodes[0], 1); status != http.StatusBadRequest || !strings.Contains(body, want) || nodes[0].Status().Epoch != epoch {
			t.Errorf("a reshard that does not fit: %d %s", status, body)
		}
		for i := range 16 * 3 {
			do(nodes[0].Handler(), "DELETE", fmt.Sprintf("%sk%d?w=all", keyPathPrefix, i), "")
		}
		if status, body := reshard(nodes[0], 1); status != http.StatusOK {
			t.Errorf("a reshard to 90%% of the threshold: %d %s", status, body)
		}
	})
}

func TestAddMemberChecksMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startLimited(t, 1, 0, 0)
		nodes := cluster.Nodes()
		fill(t, nodes[0], 8)
		for threshold, want := range map[uint64]int{7: http.StatusBadRequest, 9: http.StatusOK} {
			newcomers := limitedCluster(t, cluster.Net, 0, func(_ int, c *Config) {
				c.Machine.View, c.Doors = []string{nodes[0].Address()}, nodes[0].config.Doors
			}, limitFor(threshold))
			newcomers.Start()
			newcomers.WaitReady()
			joining := newcomers.Nodes()[0]
			poll.Until(t, "the new member", func() bool {
				return nodes[0].engine.currentConfiguration().MemberOf(joining.engine.snapshotStats().life) >= 0
			})
			w := do(nodes[0].Handler(), "PUT", "/key-value-store-shard/add-member/1", fmt.Sprintf(`{"socket-address":%q}`, joining.Address()))
			if w.Code != want || want != http.StatusOK && !strings.Contains(w.Body.String(), joining.Address()+" would need 12 MiB") {
				t.Errorf("with a threshold of %d MiB: %d %s", threshold, w.Code, w.Body)
			}
		}
	})
}

func TestFullShardAcceptsAReplicaOfTheSameSize(t *testing.T) {
	c := bootstrapConfig(1, "a:1")
	c, _ = c.Apply(c.Index+1, view.Enter{Address: "b:1", Life: 77})
	plan := c.Preview(view.Change{Kind: view.AddMembers, Addresses: []string{"b:1"}, Shard: 1}, view.Observations{})
	if plan.Result != view.Done {
		t.Fatal(plan)
	}
	data := slotSizes{21 << 20}
	for threshold, fits := range map[uint64]bool{19: false, 20: true} {
		survey := memorySurvey{c, map[string]*memoryReport{
			"a:1": {Limit: limitFor(20), Volatile: true, Data: data}, "b:1": {Limit: limitFor(threshold), Volatile: true},
		}}
		if shortage := describeShortage(survey.demandsOfPlan(&plan)); (shortage == "") != fits {
			t.Errorf("with a threshold of %d MiB, the shortage is %q", threshold, shortage)
		}
	}
}

// TestDemandsOfReshard splits two shards of 8 MiB into three, so that some members hold their old shard beside a new one.
func TestDemandsOfReshard(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		threshold uint64
		want      string
	}{
		"the peak exceeds the threshold by more than a fifth": {7, `would need \d+ MiB for its old and its new data`},
		"it exceeds it by less":                               {12, `Resharding done`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				limit := limitFor(test.threshold)
				nodes := startLimited(t, 2, limit, limit, limit, limit, limit, limit).Nodes()
				fill(t, nodes[0], 16)
				if _, body := reshard(nodes[0], 3); !regexp.MustCompile(test.want).MatchString(body) {
					t.Errorf("got %s, want %s", body, test.want)
				}
			})
		})
	}
}

// restoredLog returns a log that imports the given number of MiB, each key twice.
func restoredLog(t *testing.T, mebibytes int) Log {
	t.Helper()
	options := disk.Options{FS: vfs.NewMem()}
	w, err := disk.NewRestoreWriter("/data", options)
	if err != nil {
		t.Fatal(err)
	}
	count := uint64(2 * 16 * mebibytes)
	records := core.EndOfImportRecords(count)
	for i := range count {
		records = append(records, core.ImportRecord(i+1, &core.BackupEntry{Key: fmt.Sprint("k", i/2), Value: []byte(largeValue), Time: hlc.At(1000)}))
	}
	for _, r := range records {
		if err := w.Add(r); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(w.Complete(), w.Close()); err != nil {
		t.Fatal(err)
	}
	log, err := disk.Open("/data", options)
	if err != nil {
		t.Fatal(err)
	}
	return log
}

// TestRestoreChecksMemory restores a backup that is too large for one member, and then removes that member.
func TestRestoreChecksMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := limitedCluster(t, faultnet.InMemory(t), 1, func(i int, c *Config) {
			if i == 0 {
				c.Log, c.Machine.Volatile = restoredLog(t, 8), false
			}
		}, 0, limitFor(9), limitFor(7))
		cluster.Start()
		nodes := cluster.Nodes()
		restoring, small := nodes[0], nodes[2]
		poll.Until(t, "the problem", func() bool {
			return slices.ContainsFunc(restoring.Status().Problems, func(p ProblemStatus) bool {
				return p.Kind == problemRestoreTooLarge && strings.Contains(p.Text, small.Address()+" would need 12 MiB") && !strings.Contains(p.Text, "other node")
			})
		})
		if s := restoring.Status(); s.Restored > 0 || small.Status().Keys > 0 || !strings.Contains(s.Unready, "does not fit into memory") {
			t.Errorf("the restore must wait, and say why: %+v", s)
		}
		do(restoring.Handler(), "DELETE", "/key-value-store-view", fmt.Sprintf(`{"socket-address":%q}`, small.Address()))
		poll.Until(t, "the restore", func() bool { return restoring.Status().ToRestore == 0 && nodes[1].Status().Keys == 16*8 })
	})
}

// TestDemandsWithColdValues adds a replica to a shard whose values take 200 MiB in memory, and half of that on disk.
func TestDemandsWithColdValues(t *testing.T) {
	c := bootstrapConfig(1, "a:1")
	c, _ = c.Apply(c.Index+1, view.Enter{Address: "b:1", Life: 77})
	plan := c.Preview(view.Change{Kind: view.AddMembers, Addresses: []string{"b:1"}, Shard: 1}, view.Observations{})
	spread := func(mebibytes, slots uint64) *slotSizes {
		sizes := new(slotSizes)
		for slot := range slots {
			sizes[slot] = mebibytes << 20 / slots
		}
		return sizes
	}
	owner := func(fixed, slots uint64) *memoryReport {
		return &memoryReport{Data: *spread(200, slots), FixedData: spread(fixed, slots), Disk: &diskReport{Used: 100 << 20}}
	}
	ejecting := func(room uint64) *memoryReport {
		room <<= 20
		return &memoryReport{Limit: limitFor(20), Ejects: true, Disk: &diskReport{Room: &room}}
	}
	limitedOwner := owner(5, 1024)
	limitedOwner.Limit = limitFor(190)
	limitedOwner.Ejects = true
	for name, test := range map[string]struct {
		owner, added *memoryReport
		want         string
	}{
		"the keys fit":             {owner(5, 1024), ejecting(101), `^$`},
		"the keys do not fit":      {owner(30, 1024), ejecting(101), `need 35 MiB for its data`},
		"a slot does not fit":      {owner(5, 8), ejecting(101), `need 35 MiB for its old and its new data`},
		"the disk is too small":    {owner(5, 1024), ejecting(99), `^b:1 would need 101 MiB of disk space .* room for 99 MiB`},
		"the replica is in memory": {limitedOwner, &memoryReport{Limit: limitFor(190), Volatile: true}, `need 204 MiB for its data`},
		"the replica runs 0.6.0":   {owner(5, 1024), &memoryReport{Limit: limitFor(20)}, `need 205 MiB for its data`},
		"the owner runs 0.6.0":     {&memoryReport{Data: *spread(200, 1024)}, ejecting(1), `need 205 MiB for its data.*MiB$`},
	} {
		survey := memorySurvey{c, map[string]*memoryReport{"a:1": test.owner, "b:1": test.added}}
		demands := survey.demandsOfPlan(&plan)
		got := describeShortage(demands) + describeDiskShortage(demands)
		if !regexp.MustCompile(test.want).MatchString(got) {
			t.Errorf("%s: got %q, want %s", name, got, test.want)
		}
	}
}
