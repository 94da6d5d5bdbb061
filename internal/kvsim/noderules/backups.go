package noderules

import (
	"errors"
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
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
	Name: "restore.ends", Spec: 27, Scenario: "restoring", At: harness.AtSettled,
	Description: "No member of a settled cluster has keys left to import.",
	Check: func(r *harness.Run, _ *harness.Observation) error {
		if r.IsRestoreStuck() {
			return nil
		}
		for i, s := range r.Servers {
			if f := s.Machine.Stats(); r.IsMember(i) && f.ToRestore != 0 && !r.HasAbandonedShard() && !r.IsConfigChangeStuck() && !r.MayHaveIgnoredForward(r.World.Now()-r.RecoveryPeriod()) {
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
		if !r.Cluster.RestoresSnapshot || !o.Call.Request.Op.AppliesToKey() || !o.Status().Succeeded() {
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
