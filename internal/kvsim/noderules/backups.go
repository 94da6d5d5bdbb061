package noderules

import (
	"errors"
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
)

var _ = define(harness.BackupsRules, harness.Rule{
	Name: "restore.starts_whole", Spec: 27, Scenario: "restoring", At: harness.AtBoot,
	Description: "A node refuses to start from an incomplete restore.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		steps := r.RestoredRecords(s.Index)
		if len(steps) == 0 || s.Position != core.Position(len(steps)) {
			return nil // the node has nothing to import, or this is not its first start
		}
		var records []core.Record
		for _, step := range steps {
			records = append(records, step...)
		}
		random := r.Seed.Stream("cut short", uint64(s.Index))
		kept := 1 + int(random.Below(uint64(len(records)-1)))
		if _, err := core.New(s.Settings, records[:kept], 1); !errors.Is(err, core.ErrRecords) {
			return fmt.Errorf("%s does not reject an incomplete restore that has only %d of %s",
				r.Names[s.Index], kept, words.Counted(len(records), "record"))
		}
		return nil
	},
})

var _ = define(harness.BackupsRules, harness.Rule{
	Name: "backup.has_every_key", Spec: 27, Scenario: "membership", At: harness.AtSample,
	Description: "A backup of a node has each of its keys in the slots that are assigned to it, and no older value. " +
		"One step in 1,024 is checked.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s, c := o.Server, o.Server.Machine.Configuration()
		if c == nil || !s.IsSampled(RecoveryCheckInterval) {
			return nil
		}
		saved, err := backUp(s.AllRecords())
		if err != nil {
			return fmt.Errorf("a backup of %s fails: %w", r.Names[s.Index], err)
		}
		var assigned shard.Set
		for _, a := range c.AssignmentsOf(s.Life) {
			assigned = assigned.Union(&a.Slots)
		}
		for v := range s.Machine.Versions {
			// An unapplied entry may reset a counter or set, and discard its later updates.
			isSaved := saved[v.Key] >= v.Clock() || saved[v.Key] != 0 && v.IsCounterOrSet()
			if !isSaved && !shard.IsSystemKey(v.Key) && assigned.Has(shard.SlotOf(v.Key)) {
				return fmt.Errorf("a backup of %s does not have the write %s of %s", r.Names[s.Index], v.Dot, v.Key)
			}
		}
		return nil
	},
})

// backUp returns the latest timestamp of each key in the backup of a disk to which the given records were written.
func backUp(written []core.Record) (map[string]hlc.Time, error) {
	saved := make(map[string]hlc.Time)
	scanner := core.BackupScanner{Emit: func(e *core.BackupEntry) error {
		saved[e.Key] = max(saved[e.Key], e.Time)
		return nil
	}}
	for _, record := range shell.LatestRecords(written) {
		if err := scanner.Add(record); err != nil {
			return nil, err
		}
	}
	return saved, scanner.Finish()
}

var _ = define(harness.BackupsRules, harness.Rule{
	Name: "restore.ends", Spec: 27, Scenario: "restoring", At: harness.AtSettled,
	Description: "No member of a settled cluster has keys left to import.",
	Check: func(r *harness.Run, _ *harness.Observation) error {
		for i, s := range r.Servers {
			if f := s.Machine.Stats(); r.IsMember(i) && f.ToRestore != 0 && !r.MayHaveIgnoredForward(r.World.Now()-r.RecoveryPeriod()) {
				return fmt.Errorf("%s has imported only %d of %s", r.Names[i], f.Restored, words.Counted(int(f.ToRestore), "key"))
			}
		}
		return nil
	},
})

var _ = define(harness.BackupsRules, harness.Rule{
	Name: "restore.precedes_service", Spec: 27, Scenario: "standard+snapshot", At: harness.AtReply, NeedsHonestDisk: true,
	Description: "A cluster that starts from a snapshot serves no key while an initial member has keys left to import.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		if op := o.Call.Request.Op; !r.Cluster.RestoresSnapshot || !op.AppliesToKey() && op != wire.OpChange || !o.Status().Succeeded() {
			return nil
		}
		for i, s := range r.Servers[:r.Cluster.NumInitialMembers()] {
			if !r.World.Up(s.ID()) || r.Impact.Removed.Has(s.ID()) {
				continue
			}
			if f := s.Machine.Stats(); f.Restored < f.ToRestore {
				return fmt.Errorf("%s serves keys, although %s has imported only %d of %d", r.Names[o.Server.Index], r.Names[i], f.Restored, f.ToRestore)
			}
		}
		return nil
	},
})

var _ = define(harness.BackupsRules, harness.Rule{
	Name: "restore.needs_all_parts", Spec: 27, Scenario: "standard+parts", At: harness.AtReply,
	Description: "While an initial member has a wrong part of a snapshot, and the operator has not accepted that, the " +
		"cluster serves no key and imports none.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		wrong := r.ServerWithWrongPart()
		if wrong < 0 {
			return nil
		}
		if op := o.Call.Request.Op; (op.AppliesToKey() || op == wire.OpChange) && o.Status().Succeeded() {
			return fmt.Errorf("%s serves keys, although %s has a wrong part", r.Names[o.Server.Index], r.Names[wrong])
		}
		for v := range o.Server.Machine.Versions {
			if !shard.IsSystemKey(v.Key) && r.Cluster.NumInitialMembers() == r.Cluster.Servers { // a later node's backup is not a part
				return fmt.Errorf("%s has imported %s, although %s has a wrong part", r.Names[o.Server.Index], v.Key, r.Names[wrong])
			}
		}
		return nil
	},
})
