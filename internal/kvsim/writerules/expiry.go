package writerules

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

var _ = define(harness.ExpiryRules, harness.Rule{
	Name: "tombstone.did_its_work", Spec: 18, Scenario: "confirming", At: harness.AtCollect, NeedsHonestDisk: true,
	Description: "A tombstone is collected only when all owners of its slot have it, and all writes that it " +
		"supersedes.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		c, gone := o.Server.Machine.Configuration(), o.NewWrite
		for a := range harness.PointersTo(c.Assignments) {
			if a.Stage != view.Serving || !a.Slots.Has(gone.Slot) {
				continue
			}
			s := r.Servers[r.Known.ServerOf(a.Life)]
			if s == nil || s.Life != a.Life || s.HasLostSyncedRecords() || r.IsDead(s.Index) || r.Known.Newest.HasEnded(a.Life) || !r.WillKeepSlot(s, gone.Slot) {
				continue
			}
			durable := s.Ledger.DurableVectorAt(core.Position(r.World.Durable(s.ID()))) // a paused process may not know it yet
			for _, dot := range r.Known.ByKey[r.KeyIndex(gone.Key)] {
				if c.Assignment(dot.Replica) == nil {
					continue // the replica id has retired, which retired.is_inherited checks
				}
				if w := r.Known.LookupWrite(dot); gone.Supersedes(w) && !r.Known.IsWriteLost(dot) &&
					!durable.At(w.Slot).Covers(dot) && !r.IsWriteSafeOn(s, w, dot) {
					return fmt.Errorf("%s collected the tombstone %s of %s, although %s may lack %s",
						r.Names[o.Server.Index], gone.Order.Dot, gone.Key, r.Names[s.Index], dot)
				}
			}
		}
		return nil
	},
})
