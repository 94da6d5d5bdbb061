package disk

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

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
	watermark := func(epoch uint64, clock hlc.Time) core.Record {
		return core.Record{Key: core.WatermarkRecordKey(), Value: causal.AppendContext(nil, causal.Context{Epoch: epoch, Clock: clock, Vector: causal.Vector{own}})}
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
		"deleted and dropped":         {records{put}, records{watermark(c.Epoch, 6)}, false},
		"below the old watermark":     {records{put, watermark(c.Epoch, 5)}, records{watermark(c.Epoch+1, 6)}, false},
		"a sibling's write, dropped":  {records{version(sibling, 5, "1")}, records{watermark(c.Epoch+1, 6)}, false},
		"a dropped tombstone":         {records{version(own, 5, "")}, nil, false},
		"missing":                     {records{put}, nil, true},
		"missing, with a reused dot":  {records{put}, records{watermark(c.Epoch, 4)}, true},
		"newer, with a reused dot":    {records{put}, records{version(own, 4, "2")}, true},
		"an unreplicated deletion":    {records{version(own, 5, "")}, records{version(sibling, 4, "2")}, true},
		"watermark after an eviction": {records{put}, records{watermark(c.Epoch+1, 6)}, true},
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
