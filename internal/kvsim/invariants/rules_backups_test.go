package invariants

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/writerules"
)

var _ = injectDuringRun("restore.starts_whole", func(r *run, o *harness.Observation) func() {
	if len(r.RestoredRecords(o.Server.Index)) == 0 {
		return nil
	}
	return replace(&o.Server.Settings.Address, "") // core.New then fails with a different error
})

// The node's keys are compared with the disk of another node.
var _ = injectDuringRun("backup.has_every_key", func(r *run, o *harness.Observation) func() {
	return keepIfDetected("backup.has_every_key", r, o, replace(&o.Server.Index, (o.Server.Index+3)%r.Cluster.NumInitialMembers()))
})

var _ = injectDuringRun("import.beats_nothing_newer", func(r *run, o *harness.Observation) func() {
	imported := o.NewWrite.Imported
	if !slices.ContainsFunc(r.Known.ByKey[r.KeyIndex(imported.Key)], func(dot causal.Dot) bool {
		return dot.Replica == o.Accepted.Dot.Replica && !r.Known.IsWriteLost(dot)
	}) {
		return nil
	}
	return replace(&imported.Time, 1)
})

var _ = injectDuringRun("restore.precedes_service", func(r *run, o *harness.Observation) func() {
	if f := o.Server.Machine.Stats(); f.Restored == f.ToRestore || !r.plan[o.Response.ID-1].Op.AppliesToKey() {
		return nil
	}
	return replace(&o.Response.Status, wire.StatusNotFound)
})

var _ = injectDuringRun("restore.needs_all_parts", func(r *run, o *harness.Observation) func() {
	if r.ServerWithWrongPart() < 0 || !r.plan[o.Response.ID-1].Op.AppliesToKey() {
		return nil
	}
	return replace(&o.Response.Status, wire.StatusNotFound)
})

var _ = injectAfterRun("restore.ends", leaveImportPending)

// leaveImportPending replaces a member with one that has not finished importing its backup.
func leaveImportPending(t *testing.T, r *run) {
	config := core.Config{Address: r.Names[0], View: r.Names[:1], ShardCount: 1}
	saved := core.BackupEntry{Key: r.Keys[0], Deleted: true, Time: 1}
	machine, err := core.New(config, append([]core.Record{core.ImportRecord(1, &saved)}, core.EndOfImportRecords(1)...), 1)
	if err != nil {
		t.Fatal(err)
	}
	newest := *r.Known.Newest
	newest.Members = append([]view.Member(nil), newest.Members...)
	newest.Members[newest.MemberAt(r.Names[0])].Life = machine.Incarnation()
	r.Known.Newest, r.Servers[0].Machine = &newest, machine
}

var _ = injectAfterRun("restore.brings_everything", postdateImport)

// postdateImport makes an import newer than every version in the cluster.
func postdateImport(t *testing.T, r *run) {
	for i := range r.Servers {
		if len(r.BackupOf(i)) > 0 && writerules.HasRestored(r.Run, i) {
			r.Backups[i][0].Time = 1 << 62
			return
		}
	}
	t.Fatal("no server has restored a backup")
}

var _ = injectDuringRun("restore.reaches_all_owners", func(r *run, o *harness.Observation) func() {
	if !o.Before.AwaitsRestore() || r.Known.Newest.AwaitsRestore() {
		return nil
	}
	backup := r.Backups[slices.IndexFunc(r.Backups, func(b []harness.Import) bool { return len(b) > 0 })]
	return replace(&backup[0].Time, 1<<62)
})
