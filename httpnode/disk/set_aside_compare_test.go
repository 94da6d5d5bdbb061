package disk

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// watermarkRecord returns a watermark that covers the first write of replica id 1.
func watermarkRecord(epoch uint64, clock hlc.Time) core.Record {
	w := causal.Context{Epoch: epoch, Clock: clock, Vector: causal.Vector{{Replica: 1, Seq: 1}}}
	return core.Record{Key: core.WatermarkRecordKey(), Value: causal.AppendContext(nil, w)}
}

func TestCopyIsKeptForUniqueWrites(t *testing.T) {
	c := view.InitialConfiguration(view.BootstrapProposal{ShardCount: 1, Founders: []view.InitialMember{{Address: "m", Life: 1}, {Address: "n", Life: 2}}})
	own, sibling := causal.Dot{Replica: c.Members[0].Replica, Seq: 1}, causal.Dot{Replica: c.Members[1].Replica, Seq: 1}
	version := func(dot causal.Dot, clock hlc.Time, value string) core.Record {
		v := store.Version{Key: "k", Dot: dot, Context: causal.Pack(causal.Context{Clock: clock, Vector: causal.Vector{dot}}), Deleted: value == ""}
		if !v.Deleted {
			v.Value = []byte(value)
		}
		return core.Record{Key: core.VersionRecordKey(v.Key), Value: store.AppendVersion(nil, &v)}
	}
	type records = []core.Record
	put := version(own, 5, "1")
	for name, test := range map[string]struct {
		old, current records
		kept         bool
	}{
		"replicated":                  {records{put}, records{put}, false},
		"overwritten":                 {records{put}, records{version(sibling, 6, "2")}, false},
		"deleted":                     {records{put}, records{version(sibling, 6, "")}, false},
		"deleted and dropped":         {records{put}, records{watermarkRecord(c.Epoch, 6)}, false},
		"below the old watermark":     {records{put, watermarkRecord(c.Epoch, 5)}, records{watermarkRecord(c.Epoch+1, 6)}, false},
		"a sibling's write, dropped":  {records{version(sibling, 5, "1")}, records{watermarkRecord(c.Epoch+1, 6)}, false},
		"a dropped tombstone":         {records{version(own, 5, "")}, nil, false},
		"missing":                     {records{put}, nil, true},
		"missing, with a reused dot":  {records{put}, records{watermarkRecord(c.Epoch, 4)}, true},
		"newer, with a reused dot":    {records{put}, records{version(own, 4, "2")}, true},
		"an unreplicated deletion":    {records{version(own, 5, "")}, records{version(sibling, 4, "2")}, true},
		"watermark after an eviction": {records{put}, records{watermarkRecord(c.Epoch+1, 6)}, true},
	} {
		log, _, _ := open(t, vfs.NewMem())
		for _, extra := range []records{test.old, test.current} {
			all := append(replica(true), extra...)
			all[0].Value = view.AppendConfiguration(nil, c)
			must(t, log.startOver(all))
		}
		log.becomeReady(true)
		if aside, problem := keysAside(t, log.Log), log.SetAsideProblem(false); (aside != "[]") != test.kept || (problem != "") != test.kept {
			t.Errorf("%s: the keys %s are set aside, with the problem %q; want kept = %t", name, aside, problem, test.kept)
		}
		mustClose(t, log)
	}
}

func TestKeptCopyStays(t *testing.T) {
	fs := vfs.NewMem()
	log, _, _ := open(t, fs)
	for _, records := range [][]core.Record{replica(true, "a"), replica(false, "b\n", "c"), replica(true)} {
		must(t, log.startOver(records))
	}
	log.becomeReady(true)
	mustClose(t, log)

	log, _, _ = open(t, fs)
	defer mustClose(t, log)
	must(t, log.startOver(replica(true, "a", "b\n", "c")))
	must(t, log.startOver(replica(true, "a", "b\n", "c"))) // the partial copy is neither the oldest nor the newest now
	log.becomeReady(true)
	if wantAside(t, log, "[[a] [b\n c]]"); log.SetAsideProblem(false) == "" {
		t.Error("the problem has ended")
	}
	if text, err := readFile(fs, fs.PathJoin(dir, incarnationPrefix+"2", uniqueKeysName)); string(text) != "written \"b\\n\"\nwritten \"c\"\n" {
		t.Errorf("the list of keys is %q, %v", text, err)
	}
}

// TestStartingOverStopsComparison starts over while the comparison opens the copy, which it would otherwise remove.
func TestStartingOverStopsComparison(t *testing.T) {
	var log *appender
	var armed atomic.Bool
	log, _, _ = open(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if strings.Contains(op.Path, incarnationPrefix+"1") && armed.CompareAndSwap(true, false) {
			log.Append(true, replica(false), 3)
		}
		return nil
	})))
	defer mustClose(t, log)
	must(t, log.startOver(replica(true, "a")))
	must(t, log.startOver(replica(true, "a", "b")))
	armed.Store(true)
	log.becomeReady(true)
	must(t, log.wait(3))
	wantAside(t, log, "[[a] [a b]]")
}

// TestKeyDroppedDuringComparison deletes a key and drops its tombstone after the comparison has read the watermark,
// when it looks for the configuration of the deleted incarnation.
func TestKeyDroppedDuringComparison(t *testing.T) {
	c := view.InitialConfiguration(view.BootstrapProposal{ShardCount: 1, Founders: []view.InitialMember{{Address: "n", Life: 2}}})
	var log *appender
	var dropped atomic.Bool
	log, _, _ = open(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if strings.HasSuffix(op.Path, membershipName) && dropped.CompareAndSwap(false, true) {
			log.Append(false, []core.Record{{Key: core.VersionRecordKey("k")}, watermarkRecord(c.Epoch, 6)}, 3)
			return log.wait(3)
		}
		return nil
	})))
	defer mustClose(t, log)
	for range 2 {
		must(t, log.startOver(append(replica(true, "k"), configurationRecord(c))))
	}
	log.becomeReady(true)
	if wantAside(t, log, "[]"); !dropped.Load() {
		t.Error("the key was not dropped")
	}
}
