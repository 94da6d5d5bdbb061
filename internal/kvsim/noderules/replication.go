package noderules

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = define(harness.ReplicationRules, harness.Rule{
	Name: "write.is_of_a_known_epoch", Spec: 8, At: harness.AtReceiveBatch,
	Description: "A node applies a replicated write only if it knows the epoch of that write.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		batch, ok := harness.ReceivedBody[*wire.Batch](r)
		if !ok || o.Server.Adopted == nil {
			return nil
		}
		for w := range harness.PointersTo(batch.Writes) {
			if w.Context.Epoch() <= o.Server.Adopted.Epoch {
				continue
			}
			// After a false sync, the dot alone may name an earlier write.
			if v := o.Server.Machine.Lookup(w.Key); v != nil && v.Dot == w.Dot && v.Context.Epoch() >= w.Context.Epoch() {
				return fmt.Errorf("%s applied the write %s of epoch %d, but only knows epoch %d", r.Names[o.Server.Index], w.Dot, w.Context.Epoch(), o.Server.Adopted.Epoch)
			}
		}
		return nil
	},
})

var _ = define(harness.ReplicationRules, harness.Rule{
	Name: "have.covers_what_is_held", Spec: 8, At: harness.AtAppliedChange,
	Description: "After a state transfer, a node's applied vector covers all versions that it stores.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		_, ok := harness.ReceivedBody[*wire.State](r)
		c := o.Server.Adopted
		if !ok || c == nil || !o.Server.IsSampled(1) {
			return nil
		}
		for _, key := range r.Keys {
			v := o.Server.Machine.Lookup(key)
			if v == nil || c.Assignment(v.Dot.Replica) == nil {
				continue // vectors omit retired replica ids
			}
			if !o.Server.Machine.Applied().At(shard.SlotOf(key)).Covers(v.Dot) {
				return fmt.Errorf("%s received the write %s of %s in a state transfer, but its applied vector does not cover it", r.Names[o.Server.Index], v.Dot, key)
			}
		}
		return nil
	},
})

// ReceivedTransfers records the writes that an incarnation has received through state transfers.
type ReceivedTransfers struct {
	transfer  uint64
	pending   map[transferAttempt]causal.Coverage // the writes that each transfer will cover
	Completed causal.Coverage                     // the writes that the last completed transfer covered
}

// transferAttempt identifies the parts of a transfer that come from one boot of its source.
type transferAttempt struct{ transfer, boot uint64 }

var _ = define(harness.ReplicationRules, harness.Rule{
	Name: "copy.brings_nothing_twice", Spec: 8, At: harness.AtSendTransfer,
	Description: "A node does not request a write again after a state transfer has delivered it.",
	Updates: harness.StateUpdates{
		harness.AtReceiveState: func(r *harness.Run, o *harness.Observation) {
			part, ok := harness.ReceivedBody[*wire.State](r)
			if !ok {
				return
			}
			s, c := o.Server, harness.ProcessState[ReceivedTransfers](o.Server)
			attempt := transferAttempt{part.Transfer, part.Boot}
			// A repeated request gets another first part, which may cover more writes. The node ignores it.
			if c.transfer = part.Transfer; part.First && c.pending[attempt] == nil {
				harness.SetMapEntry(&c.pending, attempt, part.To.CopyInto(nil))
			}
			slots := harness.RunState[TransferLog](r).Slots[TransferID{s.Life, part.Transfer}] // a part may have left the others to later pulls
			if to := c.pending[attempt].RestrictToSlots(&slots); part.Last && !s.Have.CoversAll(to) && s.Machine.Applied().CoversAll(to) {
				c.Completed = to.CopyInto(c.Completed)
			}
		},
		harness.AtAdopt: func(_ *harness.Run, o *harness.Observation) {
			c, left := harness.ProcessState[ReceivedTransfers](o.Server), o.Server.SlotsGivenUp()
			c.Completed = c.Completed.RemoveSlots(&left)
		},
		harness.AtNewIncarnation: func(_ *harness.Run, o *harness.Observation) {
			*harness.ProcessState[ReceivedTransfers](o.Server) = ReceivedTransfers{}
		},
	},
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		for _, pull := range harness.SentBodies[*wire.Pull](r) {
			if pull.Full || pull.Boot != 0 || s.Adopted == nil || pull.Transfer == harness.ProcessState[ReceivedTransfers](s).transfer {
				continue // the response may have arrived in the step that repeated the request
			}
			for _, part := range harness.ProcessState[ReceivedTransfers](s).Completed {
				slot, ok := pull.Slots.First()
				if !ok || !part.Slots.Contains(&pull.Slots) { // a request for more slots lists only the writes applied in all of them
					continue
				}
				if again, lacks := s.Adopted.Missing(slot, pull.Have, part.Vector); lacks {
					return fmt.Errorf("%s has received all writes up to %s, but requests those after %s, so %s would be sent again",
						r.Names[s.Index], part.Vector, pull.Have, again)
				}
			}
		}
		return nil
	},
})

// TransferID identifies a state transfer by the requesting incarnation and its transfer number.
type TransferID struct {
	By     view.IncarnationID
	Number uint64
}

// TransferLog records the state transfers of a run.
type TransferLog struct {
	Requester map[TransferID]*harness.Server // the process that requested the transfer
	Slots     map[TransferID]shard.Set       // the slots whose missing writes it requests
	source    map[TransferID]*harness.Server // the process that sends it
}

var _ = define(harness.ReplicationRules, harness.Rule{
	Name: "copy.is_of_one_source", Spec: 8, Scenario: "restarts", At: harness.AtSendTransfer,
	Description: "A state transfer runs between the same two processes, in one epoch, and gains no slots on " +
		"the way.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		for i := range r.Output.Sends {
			m := r.Output.Sends[i].Message
			switch b := m.Body.(type) {
			case *wire.Pull:
				t, name := harness.RunState[TransferLog](r), TransferID{m.From, b.Transfer}
				if by := t.Requester[name]; by != nil && by != s {
					return fmt.Errorf("%s reused the state transfer number %d of an earlier process", r.Names[s.Index], b.Transfer)
				}
				harness.SetMapEntry(&t.Requester, name, s)
				if slots, continues := t.Slots[name]; continues && !slots.Contains(&b.Slots) {
					return fmt.Errorf("%s continued state transfer %d with slots that it had not requested", r.Names[s.Index], b.Transfer)
				}
				harness.SetMapEntry(&t.Slots, name, b.Slots)
			case *wire.State:
				t, name := harness.RunState[TransferLog](r), TransferID{m.To, b.Transfer}
				if b.First {
					harness.SetMapEntry(&t.source, name, s)
				}
				if t.source[name] != s {
					return fmt.Errorf("%s continued state transfer %d, which another process began", r.Names[s.Index], b.Transfer)
				}
				if pull, ok := harness.ReceivedBody[*wire.Pull](r); ok && pull.Transfer == b.Transfer && r.Received.Epoch != m.Epoch {
					return fmt.Errorf("%s is in epoch %d, but sent a state transfer that was requested in epoch %d", r.Names[s.Index], m.Epoch, r.Received.Epoch)
				}
			default:
			}
		}
		return nil
	},
})

var _ = define(harness.ReplicationRules, harness.Rule{
	Name: "copy.mends_what_is_complete", Spec: 8, At: harness.AtSendTransfer, NeedsHonestDisk: true,
	Description: "A node requests missing writes only for slots of which it has completed a full state transfer.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		if o.Server.Adopted != o.Server.Former || r.Output.Forget {
			return nil // it may have sent the request before a new configuration or incarnation invalidated its transfer
		}
		complete := o.Server.Machine.FullyCopiedSlots()
		for _, pull := range harness.SentBodies[*wire.Pull](r) {
			if !pull.Full && pull.Boot == 0 && !complete.Contains(&pull.Slots) {
				return fmt.Errorf("%s requested missing writes for slots of which it has not completed a full state transfer", r.Names[o.Server.Index])
			}
		}
		return nil
	},
})

var _ = define(harness.ReplicationRules, harness.Rule{
	Name: "settled.vectors_are_equal", Spec: 2, At: harness.AtSettled,
	Description: "In a settled cluster, all replicas of a slot have the same applied vector for it, " +
		"apart from the seals that follow the final of a shard log, and from an empty entry of the last second.",
	Check: func(r *harness.Run, _ *harness.Observation) error {
		settled := func(s *harness.Server) causal.Coverage {
			applied := withoutLaterSeals(r.Known.Newest, s.Machine.Applied())
			if r.World.Now()-r.Impact.EmptyEntryAt < netsim.Second { // leadership may return to the preferred region at any time
				for i := range applied {
					applied[i].Vector = slices.DeleteFunc(applied[i].Vector, func(dot causal.Dot) bool { return r.Known.Newest.Log(dot.Replica) != nil })
				}
			}
			return applied
		}
		for i, s := range r.Servers {
			for j, other := range r.Servers[:i] {
				if r.IsMember(i) && r.IsMember(j) && !equalOnSharedSlots(settled(s), settled(other)) {
					return fmt.Errorf("the applied vectors of %s and %s differ on their common slots: %s has %s, and %s has %s",
						r.Names[i], r.Names[j], r.Names[i], harness.FormatCoverage(s.Machine.Applied()), r.Names[j], harness.FormatCoverage(other.Machine.Applied()))
				}
			}
		}
		return nil
	},
})

// equalOnSharedSlots reports whether two applied vectors agree on the slots that both include.
func equalOnSharedSlots(a, b causal.Coverage) bool {
	for i := range a {
		for j := range b {
			if a[i].Slots.Intersects(&b[j].Slots) && !slices.Equal(a[i].Vector, b[j].Vector) {
				return false
			}
		}
	}
	return true
}

// withoutLaterSeals returns applied without the entries that follow the finals of the shard logs in c. These are empty,
// and no replica needs to fetch them (SPEC §22).
func withoutLaterSeals(c *view.Configuration, applied causal.Coverage) causal.Coverage {
	applied = applied.Clone()
	for i := range applied {
		slot, _ := applied[i].Slots.First()
		for dot := range harness.PointersTo(applied[i].Vector) {
			if c != nil && c.Log(dot.Replica) != nil {
				dot.Seq = c.RequiredSeq(slot, *dot)
			}
		}
	}
	return applied
}

var _ = define(harness.ReplicationRules, harness.Rule{
	Name: "settled.values_are_equal", Spec: 7, At: harness.AtSettled, Severity: harness.SeverityMinor,
	Description: "In a settled cluster, the replicas of a shard hold the same values, counters and sets, even after a " +
		"false sync or a rollback. A value that expires may already be gone at some of them.",
	Check: func(r *harness.Run, _ *harness.Observation) error {
		for _, key := range r.Keys {
			var first *harness.Server
			for i, s := range r.Servers {
				if !r.IsMember(i) || !harness.IsSlotAssigned(s.Machine, shard.SlotOf(key)) {
					continue
				}
				first = cmp.Or(first, s)
				if one, other := liveVersion(first, key), liveVersion(s, key); !haveSameValue(one, other) {
					return fmt.Errorf("the replicas of %s differ: %s has %s, and %s has %s",
						key, r.Names[first.Index], describeValue(one), r.Names[i], describeValue(other))
				}
			}
		}
		return nil
	},
})

// liveVersion returns a server's version of a key, or nil if it has no value.
func liveVersion(s *harness.Server, key string) *store.Version {
	if v := s.Lookup(key); v != nil && !v.Deleted {
		return v
	}
	return nil
}

// haveSameValue reports whether two results of liveVersion agree. Replicas do not expire a value at the same moment.
func haveSameValue(a, b *store.Version) bool {
	if a == nil || b == nil {
		return a == b || cmp.Or(a, b).Expires() != 0
	}
	return bytes.Equal(a.Value, b.Value) && a.Expires() == b.Expires()
}

func describeValue(v *store.Version) string {
	switch {
	case v == nil:
		return "no value"
	case v.Expires() != 0:
		return fmt.Sprintf("%s until %s", v.Value, v.Expires())
	default:
		return string(v.Value)
	}
}
