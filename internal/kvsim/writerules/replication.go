package writerules

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

var _ = define(harness.ReplicationRules, harness.Rule{
	Name: "dot.is_an_owners", Spec: 8, At: harness.AtNewWrite | harness.AtImport, Severity: harness.SeverityGuard,
	Description: "A node writes only to slots that it owns, in the configuration before or after the step.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		dot := o.Accepted.Dot
		for _, c := range []*view.Configuration{o.Server.Machine.Configuration(), o.Server.Former} {
			if c == nil {
				continue
			}
			a := c.Assignment(dot.Replica)
			isAssigned := a != nil && a.Stage == view.Serving && a.Slots.Has(o.NewWrite.Slot)
			if isAssigned && harness.HoldsSlotAtStage(c, o.Server.Life, o.NewWrite.Slot, view.Serving) {
				return nil
			}
		}
		return fmt.Errorf("%s wrote %s as %s, but does not own slot %d", r.Names[o.Server.Index], o.NewWrite.Key, dot, o.NewWrite.Slot)
	},
})

var _ = define(harness.ReplicationRules, harness.Rule{
	Name: "dot.is_new", Spec: 8, At: harness.AtNewWrite | harness.AtImport, NeedsHonestDisk: true,
	Description: "A dot identifies one write, and the writes of a node are numbered without gaps.",
	Check:       func(r *harness.Run, o *harness.Observation) error { return r.Known.CheckNextDot(o.Accepted.Dot) },
})

var _ = define(harness.ReplicationRules, harness.Rule{
	Name: "write.is_sent_to_every_holder", Spec: 15, At: harness.AtNewWrite | harness.AtImport,
	Description: "The step that makes a write also sends it to all replicas of its slot that the writer considers " +
		"up, and that have not just deferred the slot. The leader of a shard's log sends it to the voters.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s, dot := o.Server, o.Accepted.Dot
		c := s.Adopted
		if c == nil || c != s.Former || slices.Contains(r.Output.Probes, core.ProbePeerReturned) {
			return nil // the configuration or the set of live peers changed during the step
		}
		for a := range harness.PointersTo(c.Assignments) {
			member := c.MemberOf(a.Life)
			if a.Life == s.Life || !a.IsActive() || member < 0 || !a.Slots.Has(o.NewWrite.Slot) || !s.Machine.IsMemberUp(member) {
				continue
			}
			if r.Known.Log(dot.Replica) != nil && a.Stage != view.Serving {
				continue // it gets the entry in a state transfer
			}
			if r.Known.Log(dot.Replica) == nil && s.IsDeferredBy(a.Life, o.NewWrite.Slot) {
				continue
			}
			address := c.Members[member].Address
			isWrite := func(v store.Version) bool { return v.Dot == dot }
			if !slices.ContainsFunc(r.Output.Sends, func(send core.OutgoingMessage) bool {
				if b, ok := send.Message.Body.(*wire.LogAppend); ok {
					return send.Message.To == a.Life && b.Entry != nil && slices.ContainsFunc(b.Entry.Versions, isWrite)
				}
				batch, ok := send.Message.Body.(*wire.Batch)
				return ok && send.Message.To == a.Life && batch.Replica == dot.Replica && batch.Slots.Has(o.NewWrite.Slot) && slices.ContainsFunc(batch.Writes, isWrite)
			}) {
				return fmt.Errorf("%s wrote %s as %s but did not send it to %s, which is up and replicates the slot", r.Names[s.Index], o.NewWrite.Key, dot, address)
			}
		}
		return nil
	},
})

var _ = define(harness.ReplicationRules, harness.Rule{
	Name: "have.is_applied", Spec: 8, At: harness.AtAppliedChange, NeedsHonestDisk: true,
	Description: "A node has every write that its applied vector covers, or a later write of the same key.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		have := s.Machine.Applied()
		for i := range have {
			for _, dot := range have[i].Vector {
				from := harness.MinAppliedSeqInSlots(s.Have, &have[i].Slots, dot.Replica)
				if err := checkWritesApplied(r, s, &have[i].Slots, from, dot); err != nil {
					return err
				}
			}
		}
		return nil
	},
})

// checkWritesApplied returns an error unless s has applied the writes of dot's replica in (from, dot.Seq] that fall
// into the given slots.
func checkWritesApplied(r *harness.Run, s *harness.Server, slots *shard.Set, from uint64, dot causal.Dot) error {
	if r.Known.Log(dot.Replica) == nil && dot.Seq > max(from, r.Known.LastSeqOf(dot.Replica)) {
		return fmt.Errorf("%s covers %s, which was never written", r.Names[s.Index], dot)
	}
	for covered, w := range r.Known.WritesOf(dot.Replica, from) {
		if covered.Seq > dot.Seq {
			break
		}
		if !slots.Has(w.Slot) || s.Have.At(w.Slot).Covers(covered) {
			continue
		}
		v := s.Machine.Lookup(w.Key)
		switch {
		case r.HasWriteOrNewer(s, w):
		case v == nil:
			return fmt.Errorf("%s covers %s, a write of %s, but holds nothing for that key", r.Names[s.Index], covered, w.Key)
		default:
			return fmt.Errorf("%s covers %s, a write of %s, but holds the older %s", r.Names[s.Index], covered, w.Key, v.Dot)
		}
	}
	return nil
}
