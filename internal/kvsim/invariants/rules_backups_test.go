package invariants

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = injectDuringRun("restore.starts_whole", func(r *run, o *observation) func() {
	if len(r.restoredRecords(o.server.index)) == 0 {
		return nil
	}
	return replace(&o.server.settings.Address, "") // core.New then fails with a different error
})

var _ = injectDuringRun("import.beats_nothing_newer", func(r *run, o *observation) func() {
	plan := &r.plan[o.accepted.Request-1]
	if !slices.ContainsFunc(r.oracle.byKey[r.keyIndex(plan.Key)], func(dot causal.Dot) bool {
		return dot.Replica == o.accepted.Dot.Replica && !r.oracle.isWriteLost(dot)
	}) {
		return nil
	}
	return replace(&plan.Time, 1)
})

var _ = injectDuringRun("restore.precedes_service", func(r *run, o *observation) func() {
	if f := o.server.machine.Stats(); f.Restored == f.ToRestore || !r.plan[o.response.ID-1].Op.AppliesToKey() {
		return nil
	}
	return replace(&o.response.Status, wire.StatusNotFound)
})

var _ = injectAfterRun("restore.ends", leaveImportPending)

// leaveImportPending replaces a member with one that has not finished importing its backup.
func leaveImportPending(t *testing.T, r *run) {
	config := core.Config{Address: r.names[0], View: r.names[:1], ShardCount: 1}
	saved := core.BackupEntry{Key: r.keys[0], Deleted: true, Time: 1}
	machine, err := core.New(config, append([]core.Record{core.ImportRecord(1, &saved)}, core.EndOfImportRecords(1)...), 1)
	if err != nil {
		t.Fatal(err)
	}
	newest := *r.oracle.newest
	newest.Members = append([]view.Member(nil), newest.Members...)
	newest.Members[newest.MemberAt(r.names[0])].Life = machine.Incarnation()
	r.oracle.newest, r.servers[0].machine = &newest, machine
}

var _ = injectAfterRun("restore.brings_everything", postdateImport)

// postdateImport makes an import newer than every version in the cluster.
func postdateImport(t *testing.T, r *run) {
	for i := range r.servers {
		if from, to := r.importRange(i); from < to && r.hasRestored(i) {
			r.plan[from].Time = 1 << 62
			return
		}
	}
	t.Fatal("no server has restored a backup")
}
