package noderules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "verify.raises_no_false_alarm", Spec: 8, At: harness.AtProbe, NeedsHonestDisk: true,
	Description: "The comparison of replicas reports and repairs no key, unless a disk has falsely reported a sync or was rolled back.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		if slices.Contains(r.Output.Probes, core.ProbeReplicaRepaired) {
			keys := strings.Join(o.Server.Machine.Verification().Keys, ", ")
			return fmt.Errorf("no disk has lost anything, but %s has repaired these keys: %s", r.Names[o.Server.Index], keys)
		}
		return nil
	},
})

// CollectedDeletions has, for each key, the timestamp of the latest deletion whose tombstone a node has dropped. It does
// not use dots, which are ambiguous after a rollback.
type CollectedDeletions struct{ Latest map[string]hlc.Time }

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "verify.revives_no_key", Spec: 8, Scenario: "collecting-lying", At: harness.AtProbe,
	Description: "A repair never stores a value that is older than a deletion whose tombstone was collected.",
	Only:        func(s *harness.Cluster) bool { return (s.RollsBack || s.FalseSyncs.Count > 0) && s.Restores.Num == 0 }, // an import may be older
	Updates: harness.StateUpdates{harness.AtProbe: func(r *harness.Run, _ *harness.Observation) {
		for _, gone := range r.Output.Collected {
			d := harness.RunState[CollectedDeletions](r)
			harness.SetMapEntry(&d.Latest, gone.Key, max(d.Latest[gone.Key], gone.Clock))
		}
	}},
	Check: func(r *harness.Run, o *harness.Observation) error {
		if !slices.Contains(r.Output.Probes, core.ProbeReplicaRepaired) {
			return nil
		}
		for _, record := range r.Output.Records {
			if record.Key[0] != harness.RecordVersion || len(record.Value) == 0 {
				continue
			}
			reader := codec.NewReader(record.Value)
			v := store.ReadVersion(&reader)
			if deleted := harness.RunState[CollectedDeletions](r).Latest[v.Key]; !v.Deleted && !v.IsCounterOrSet() && v.Clock() < deleted {
				return fmt.Errorf("%s repaired %s with the write %s from %s, but the key was deleted at %s", r.Names[o.Server.Index], v.Key, v.Dot, v.Clock(), deleted)
			}
		}
		return nil
	},
})
