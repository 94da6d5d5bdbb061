package writerules

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = define(harness.BackupsRules, harness.Rule{
	Name: "import.beats_nothing_newer", Spec: 27, Scenario: "restoring", At: harness.AtImport, NeedsHonestDisk: true,
	Description: "An owner does not import a key if it has a version that is at least as new, so it never repeats an " +
		"import.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		imported, dot := o.NewWrite.Imported, o.Accepted.Dot
		for _, other := range r.Known.ByKey[r.KeyIndex(imported.Key)] {
			w := r.Known.LookupWrite(other)
			if w == nil || w.Order.Clock < imported.Time || w.Collected || r.Known.IsWriteLost(other) {
				continue
			}
			if gone := r.DroppedTombstone(o.Server, imported.Key); gone != nil && gone.Order.Compare(w.Order) >= 0 && r.Exempt(harness.BackupRevives, 0) {
				continue
			}
			if other.Replica == dot.Replica || o.Server.Have.At(w.Slot).Covers(other) {
				return fmt.Errorf("%s imported %s from %s with timestamp %s, although it has the write %s with timestamp %s",
					r.Names[o.Server.Index], imported.Key, imported, imported.Time, other, w.Order.Clock)
			}
		}
		return nil
	},
})

// interruptedRestores holds the servers that lost their disks before they had finished importing.
type interruptedRestores struct{ servers netsim.NodeSet }

var _ = define(harness.BackupsRules, harness.Rule{
	Name: "restore.brings_everything", Spec: 27, Scenario: "restoring", At: harness.AtSettled, NeedsHonestDisk: true,
	Description: "All owners have each restored key, in the version of the backup or a later one. Imports that were " +
		"lost with a disk are not required.",
	Updates: harness.StateUpdates{harness.AtBootstrap: func(r *harness.Run, _ *harness.Observation) { // imports into an earlier cluster were lost with that cluster
		for i := range r.Servers {
			if len(r.BackupOf(i)) > 0 && r.Impact.Wipes > 0 && r.ExemptAt(harness.LostForGood, 0, netsim.Nodes(netsim.NodeID(i))) {
				harness.RunState[interruptedRestores](r).servers |= netsim.Nodes(netsim.NodeID(i))
			}
		}
	}, harness.AtBoot: func(r *harness.Run, o *harness.Observation) {
		harness.RunState[interruptedRestores](r).servers &^= r.Impact.RestoredAgain & netsim.Nodes(o.Server.ID())
	}, harness.AtWipe: func(r *harness.Run, o *harness.Observation) {
		if o.Server.Machine.Stats().ToRestore != 0 && r.ExemptAt(harness.LostForGood, 0, netsim.Nodes(o.Server.ID())) {
			harness.RunState[interruptedRestores](r).servers |= netsim.Nodes(o.Server.ID())
		}
	}},
	Check: func(r *harness.Run, _ *harness.Observation) error {
		for i := range r.Servers {
			if len(r.BackupOf(i)) > 0 && HasRestored(r, i) {
				if err := checkImportsArePresent(r, i); err != nil {
					return err
				}
			}
		}
		return nil
	},
})

// HasRestored reports whether a server has finished all of its imports, regardless of what happened to it later.
func HasRestored(r *harness.Run, server int) bool {
	return !harness.RunState[interruptedRestores](r).servers.Has(netsim.NodeID(server)) && r.Servers[server].Machine.Configuration() != nil && r.Servers[server].Machine.Stats().ToRestore == 0
}

// checkImportIsPresent returns an error if an owner has neither the imported version of a key nor a newer one.
func checkImportIsPresent(r *harness.Run, o *harness.Import) error {
	for _, dot := range r.Known.ByKey[r.KeyIndex(o.Key)] {
		if r.Known.IsWriteLost(dot) {
			return nil // the lost write may have superseded the import
		}
	}
	slot := shard.SlotOf(o.Key)
	for i, s := range r.Servers {
		// The node's own configuration may still have an assignment that has been rolled back.
		isOwner := func(a view.Assignment) bool { return a.Life == s.Life && a.Slots.Has(slot) }
		if !r.IsMember(i) || !slices.ContainsFunc(r.Known.Newest.Assignments, isOwner) {
			continue
		}
		v := s.Machine.Lookup(o.Key)
		gone := r.DroppedTombstone(s, o.Key)
		if gone != nil && gone.Order.Clock >= o.Time && (v == nil || r.RevivesDeletedKey(v.Dot, gone)) {
			continue
		}
		if v == nil || v.Clock() < o.Time {
			return fmt.Errorf("%s was imported by %s with timestamp %s, but %s has %s",
				o.Key, o, o.Time, r.Names[i], describeVersionAndTime(v))
		}
	}
	return nil
}

func describeVersionAndTime(v *store.Version) string {
	if v == nil {
		return "nothing"
	}
	return fmt.Sprintf("%s with timestamp %s", v.Dot, v.Clock())
}

var _ = define(harness.BackupsRules, harness.Rule{
	Name: "restore.reaches_all_owners", Spec: 27, Scenario: "standard+snapshot", At: harness.AtNewestConfig, NeedsHonestDisk: true,
	Description: "When a cluster that starts from a snapshot begins to serve, all owners have each restored key. This is " +
		"checked for the backups of the nodes that were not lost or removed, unless the owners are changing.",
	Only: func(s *harness.Cluster) bool { return s.RestoresSnapshot && !s.RestoresParts },
	Check: func(r *harness.Run, o *harness.Observation) error {
		c := r.Known.Newest
		isChanging := slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool { return a.Stage != view.Serving })
		if !o.Before.AwaitsRestore() || c.AwaitsRestore() || isChanging {
			return nil
		}
		for i := range r.Cluster.NumInitialMembers() {
			if r.HasLostDisk(i) || c.MemberOf(r.Servers[i].Life) < 0 || r.Impact.Removed.Has(netsim.NodeID(i)) {
				continue
			}
			if err := checkImportsArePresent(r, i); err != nil {
				return fmt.Errorf("the restore has ended too early: %w", err)
			}
		}
		return nil
	},
})

// checkImportsArePresent calls checkImportIsPresent for each client's key in the backup of a server.
func checkImportsArePresent(r *harness.Run, server int) error {
	for imported := range harness.PointersTo(r.BackupOf(server)) {
		if imported.IsIdempotencyRecord() {
			continue
		}
		if err := checkImportIsPresent(r, imported); err != nil {
			return err
		}
	}
	return nil
}
