package kvsim

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
)

var _ = breaks("restore.starts_whole", func(r *run, o *observation) func() {
	if len(r.restoredRecords(o.server.index)) == 0 {
		return nil
	}
	return replace(&o.server.settings.Address, "") // the complaint is another one
})

var _ = breaks("import.is_the_original", func(r *run, o *observation) func() {
	if plan := imported(r, o); plan != nil {
		return replace(&plan.Value, "other")
	}
	return nil
}, func(r *run, o *observation) func() {
	if plan := imported(r, o); plan != nil {
		return replace(&plan.Time, plan.Time+1)
	}
	return nil
}, func(r *run, o *observation) func() {
	if plan := imported(r, o); plan != nil {
		return replace(&plan.TTL, plan.TTL+1)
	}
	return nil
})

// imported is the import that a step has written, nil if the key has something else by now.
func imported(r *run, o *observation) *Operation {
	plan := &r.plan[o.accepted.Request-1]
	if v := o.server.machine.Lookup(plan.Key); v == nil || v.Dot != o.accepted.Dot || v.Deleted {
		return nil
	}
	return plan
}

var _ = breaks("import.beats_nothing_newer", func(r *run, o *observation) func() {
	plan := &r.plan[o.accepted.Request-1]
	if !slices.ContainsFunc(r.oracle.byKey[r.keyIndex(plan.Key)], func(dot causal.Dot) bool {
		return dot.Replica == o.accepted.Dot.Replica && !r.oracle.isWriteLost(dot)
	}) {
		return nil
	}
	return replace(&plan.Time, 1)
})

var _ = wrecks("restore.ends", restoresStill)

// restoresStill has a member that is not done with its backup.
func restoresStill(t *testing.T, r *run) {
	config := core.Config{Address: r.names[0], View: r.names[:1], ShardCount: 1}
	saved := core.Saved{Key: r.keys[0], Deleted: true, Time: 1}
	machine, err := core.New(config, append([]core.Record{core.ImportRecord(1, &saved)}, core.ImportsEnd(1)...), 1)
	if err != nil {
		t.Fatal(err)
	}
	newest := *r.oracle.newest
	newest.Members = append([]view.Member(nil), newest.Members...)
	newest.Members[newest.MemberAt(r.names[0])].Life = machine.Incarnation()
	r.oracle.newest, r.servers[0].machine = &newest, machine
}

var _ = wrecks("restore.brings_everything", restoredLater)

// restoredLater has a backup that is newer than all that there is.
func restoredLater(t *testing.T, r *run) {
	for i := range r.servers {
		if from, to := r.importRange(i); from < to && r.hasRestored(i) {
			r.plan[from].Time = 1 << 62
			return
		}
	}
	t.Fatal("nobody has restored anything")
}
