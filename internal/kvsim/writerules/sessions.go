package writerules

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

// isPartOfLargerWrite reports whether a new write belongs to a transaction, or is a record that accompanies a value.
func isPartOfLargerWrite(o *harness.Observation) bool {
	v := o.Accepted.Made
	return v != nil && (shard.IsSystemKey(v.Key) || v.Metadata().Joint != 0)
}

// isTransactionTable reports whether w is the write of such a table. A resolved intent has the timestamp of its commit,
// but its context includes the later write that removes it from the table.
func isTransactionTable(w *harness.Write) bool {
	return w != nil && w.Key == store.TransactionTableKey(w.Slot)
}

var _ = define(harness.SessionsRules, harness.Rule{
	Name: "clock.above_its_past", Spec: 7, At: harness.AtNewWrite, NeedsHonestDisk: true,
	Description: "A write has a higher timestamp than every write on which it causally depends.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		dot, context := o.NewWrite.Order.Dot, &o.NewWrite.Context
		if isPartOfLargerWrite(o) {
			return nil // those share a timestamp
		}
		if context.IsZero() {
			return nil // overwritten within its own step and not sent anywhere
		}
		need := &causal.Context{}
		if o.NewWrite.Call != nil {
			need = &o.NewWrite.Call.Need
		}
		if context.Clock <= need.Clock {
			return fmt.Errorf("the write %s has the timestamp %s, which is not above its token's %s", dot, context.Clock, need.Clock)
		}
		if context.Reached < need.Reached {
			return fmt.Errorf("the write %s has the reached time %d, which is below its token's %d", dot, context.Reached, need.Reached)
		}
		for _, past := range need.Vector {
			if !context.Vector.Covers(past) && !r.Known.Newest.Retired(past.Replica, context.Epoch) {
				return fmt.Errorf("the write %s has the causal context %s, which does not include its token's %s", dot, context.Vector, need.Vector)
			}
		}
		for _, past := range context.Vector {
			if past.Replica == dot.Replica && past.Seq >= dot.Seq {
				continue
			}
			clock, ok := r.Known.TimestampOfDependency(past)
			if !ok {
				return fmt.Errorf("the write %s depends on %s, which was never written", dot, past)
			}
			if context.Clock <= clock && !isTransactionTable(r.Known.LookupWrite(past)) {
				return fmt.Errorf("the write %s has the timestamp %s, but depends on %s, which has the timestamp %s", dot, context.Clock, past, clock)
			}
		}
		return nil
	},
})

var _ = define(harness.SessionsRules, harness.Rule{
	Name: "write.has_the_copies_it_wants", Spec: 7, Scenario: "confirming", At: harness.AtReply, NeedsHonestDisk: true,
	Description: "A write with w= is on that many disks when it is acknowledged, and one without options on most owners' unless it is " +
		"unconfirmed. So is the earlier deletion that such a DELETE finds.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		request, response := o.Call.Request, o.Response
		deletedBefore := response.Status == wire.StatusNotFound && !request.If.Asked && !o.Call.TombstoneDropped && !r.IsExpiredResponse(response)
		if request.Copies == core.CopiesOne || !request.Op.AppliesToKey() || !deletedBefore && (response.Status < wire.StatusCreated || response.Status > wire.StatusDeleted) {
			return nil
		}
		w, c := r.Known.LookupWrite(response.Dot), o.Server.Machine.Configuration()
		if w == nil || c == nil || response.Unconfirmed {
			return nil
		}
		if request.Copies == core.CopiesDefault && (response.Committed || c.Log(response.Dot.Replica) != nil) {
			return nil // shard_log.is_safe checks commits
		}
		if r.Known.IsDeclaredLost(response.Dot, w) && c.Assignment(response.Dot.Replica) == nil && r.Impact.Wipes+r.World.Killed().Len() < 2 && len(c.Ended) < 2 &&
			!anyServerHas(r, w, func(s *harness.Server) bool { return s != nil }) {
			return fmt.Errorf("%s was acknowledged as replicated, but was lost with the node that wrote it", r.NameOf(o.Call))
		}
		replicas := c.Shard(c.Layout.Owner(w.Slot)).Members
		if request.Copies == core.CopiesDefault {
			replicas = c.Shard(c.Layout.Owner(w.Slot)).Serving
		}
		if request.Copies == core.CopiesLocal {
			isRemote := func(i int) bool { return c.Members[i].Location.Region != o.Server.Settings.Location.Region }
			if local := slices.DeleteFunc(slices.Clone(replicas), isRemote); len(local) > 0 {
				replicas = local
			}
		}
		have, want := 0, len(replicas)
		for _, i := range replicas {
			life := c.Members[i].Life
			s := r.Servers[r.Known.ServerOf(life)]
			switch own := r.Known.Replica(response.Dot.Replica); {
			case s == o.Server: // the response waits for this node's sync
				have++
			case s == nil || s.Life != life || s.HasLostSyncedRecords():
				have++ // it may have had the write before it lost its data
			case own.Life == life, isWriteOnDisk(s, w.Slot, response.Dot), c.Assignment(response.Dot.Replica) == nil:
				have++
			}
		}
		if request.Copies != core.CopiesAll {
			want = want/2 + 1
		}
		if !deletedBefore && w.Call == o.Call {
			w.Confirmations = want
		}
		if have < want {
			return fmt.Errorf("%s was acknowledged as confirmed by %s, but at most %d can have it on disk", r.NameOf(o.Call), words.Counted(want, "replica"), have)
		}
		return nil
	},
})

var _ = define(harness.SessionsRules, harness.Rule{
	Name: "write.outlives_fewer_losses", Spec: 7, Scenario: "confirming", At: harness.AtSettled, NeedsHonestDisk: true,
	Description: "A write survives as long as fewer nodes lose their disks than have confirmed it.",
	Check: func(r *harness.Run, _ *harness.Observation) error {
		losses := r.CountLosses()
		for dot, w := range r.Known.AllWrites {
			if copies := w.Confirmations; copies > losses && r.Known.IsDeclaredLost(dot, w) {
				return fmt.Errorf("%s was confirmed by %s, but is lost after only %s", r.NameOf(w.Call),
					words.Counted(copies, "replica"), words.Counted(losses, "loss"))
			}
		}
		return nil
	},
})
