package invariants

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// replicationRules check that every write has a unique dot and reaches all replicas, and that a node has the writes
// that its applied vector covers. Vectors are compared slot by slot, because a node may give up slots and forget
// retired replica ids.
const replicationRules ruleGroup = "replication"

var _ = replicationRules.define(rule{
	name: "dot.is_an_owners", spec: 8, at: atNewWrite | atImport, severity: severityGuard,
	description: "A node writes only to slots that it owns in the configuration before or after the step.",
	check: func(r *run, o *observation) error {
		dot := o.accepted.Dot
		for _, c := range []*view.Configuration{o.server.machine.Configuration(), o.server.former} {
			if c == nil {
				continue
			}
			if a := c.Assignment(dot.Replica); a != nil && a.Stage == view.Serving && a.Slots.Has(o.newWrite.slot) &&
				holdsSlotAtStage(c, o.server.life, o.newWrite.slot, view.Serving) {
				return nil
			}
		}
		return fmt.Errorf("%s wrote %s as %s, but does not own slot %d", r.names[o.server.index], o.newWrite.key, dot, o.newWrite.slot)
	},
})

var _ = replicationRules.define(rule{
	name: "dot.is_new", spec: 8, at: atNewWrite | atImport, needsHonestDisk: true,
	description: "A dot identifies one write, and the writes of a node are numbered without gaps.",
	check:       func(r *run, o *observation) error { return r.oracle.checkNextDot(o.accepted.Dot) },
})

var _ = replicationRules.define(rule{
	name: "write.is_sent_to_every_holder", spec: 15, at: atNewWrite | atImport,
	description: "The step that makes a write also sends it to all replicas of its slot that the writer considers " +
		"up. The leader of a shard's log sends it to the voters.",
	check: func(r *run, o *observation) error {
		s, dot := o.server, o.accepted.Dot
		c := s.adopted
		if c == nil || c != s.former || slices.Contains(r.output.Probes, core.ProbePeerReturned) {
			return nil // the configuration or the set of live peers changed during the step
		}
		for a := range pointersTo(c.Assignments) {
			member := c.MemberOf(a.Life)
			if a.Life == s.life || a.Stage == view.Closed || member < 0 || !a.Slots.Has(o.newWrite.slot) || !s.machine.IsMemberUp(member) {
				continue
			}
			if r.oracle.log(dot.Replica) != nil && a.Stage != view.Serving {
				continue // it gets the entry in a state transfer
			}
			address := c.Members[member].Address
			isWrite := func(v store.Version) bool { return v.Dot == dot }
			if !slices.ContainsFunc(r.output.Sends, func(send core.OutgoingMessage) bool {
				if b, ok := send.Message.Body.(*wire.LogAppend); ok {
					return send.Message.To == a.Life && b.Entry != nil && slices.ContainsFunc(b.Entry.Versions, isWrite)
				}
				batch, ok := send.Message.Body.(*wire.Batch)
				return ok && send.Message.To == a.Life && batch.Replica == dot.Replica && batch.Slots.Has(o.newWrite.slot) && slices.ContainsFunc(batch.Writes, isWrite)
			}) {
				return fmt.Errorf("%s wrote %s as %s but did not send it to %s, which is up and replicates the slot", r.names[s.index], o.newWrite.key, dot, address)
			}
		}
		return nil
	},
})

var _ = replicationRules.define(rule{
	name: "write.is_of_a_known_epoch", spec: 8, at: atReceiveBatch,
	description: "A node applies a replicated write only if it knows the epoch of that write.",
	check: func(r *run, o *observation) error {
		batch, ok := receivedBody[*wire.Batch](r)
		if !ok || o.server.adopted == nil {
			return nil
		}
		for w := range pointersTo(batch.Writes) {
			if w.Context.Epoch() <= o.server.adopted.Epoch {
				continue
			}
			if v := o.server.machine.Lookup(w.Key); v != nil && v.Dot == w.Dot {
				return fmt.Errorf("%s applied the write %s of epoch %d, but only knows epoch %d", r.names[o.server.index], w.Dot, w.Context.Epoch(), o.server.adopted.Epoch)
			}
		}
		return nil
	},
})

var _ = replicationRules.define(rule{
	name: "have.is_applied", spec: 8, at: atAppliedChange, needsHonestDisk: true,
	description: "A node has every write that its applied vector covers, or a later write of the same key.",
	check: func(r *run, o *observation) error {
		s := o.server
		have := s.machine.Applied()
		for i := range have {
			for _, dot := range have[i].Vector {
				from := minAppliedSeqInSlots(s.have, &have[i].Slots, dot.Replica)
				if err := r.checkWritesApplied(s, &have[i].Slots, from, dot); err != nil {
					return err
				}
			}
		}
		return nil
	},
})

var _ = replicationRules.define(rule{
	name: "have.covers_what_is_held", spec: 8, at: atAppliedChange,
	description: "After a state transfer, a node's applied vector covers all versions that it stores.",
	check: func(r *run, o *observation) error {
		_, ok := receivedBody[*wire.State](r)
		c := o.server.adopted
		if !ok || c == nil {
			return nil
		}
		for _, key := range r.keys {
			v := o.server.machine.Lookup(key)
			if v == nil || c.Assignment(v.Dot.Replica) == nil {
				continue // vectors omit retired replica ids
			}
			if !o.server.machine.Applied().At(shard.SlotOf(key)).Covers(v.Dot) {
				return fmt.Errorf("%s received the write %s of %s in a state transfer, but its applied vector does not cover it", r.names[o.server.index], v.Dot, key)
			}
		}
		return nil
	},
})

// receivedTransfers records the writes that an incarnation has received through state transfers.
type receivedTransfers struct {
	transfer  uint64
	pending   map[transferAttempt]causal.Coverage // the writes that each transfer will cover
	completed causal.Coverage                     // the writes that the last completed transfer covered
}

// transferAttempt identifies the parts of a transfer that come from one boot of its source.
type transferAttempt struct{ transfer, boot uint64 }

var _ = replicationRules.define(rule{
	name: "copy.brings_nothing_twice", spec: 8, at: atSendTransfer,
	description: "A node does not request a write again after a state transfer has delivered it.",
	updates: stateUpdates{
		atReceiveState: func(r *run, o *observation) {
			part, ok := receivedBody[*wire.State](r)
			if !ok {
				return
			}
			s, c := o.server, processState[receivedTransfers](o.server)
			attempt := transferAttempt{part.Transfer, part.Boot}
			// A repeated request gets another first part, which may cover more writes. The node ignores it.
			if c.transfer = part.Transfer; part.First && c.pending[attempt] == nil {
				setMapEntry(&c.pending, attempt, part.To.CopyInto(nil))
			}
			slots := runState[transferLog](r).slots[transferID{s.life, part.Transfer}] // a part may have left the others to later pulls
			if to := c.pending[attempt].RestrictToSlots(&slots); part.Last && !s.have.CoversAll(to) && s.machine.Applied().CoversAll(to) {
				c.completed = to.CopyInto(c.completed)
			}
		},
		atAdopt: func(_ *run, o *observation) {
			c, left := processState[receivedTransfers](o.server), o.server.slotsGivenUp()
			c.completed = c.completed.RemoveSlots(&left)
		},
		atNewIncarnation: func(_ *run, o *observation) { *processState[receivedTransfers](o.server) = receivedTransfers{} },
	},
	check: func(r *run, o *observation) error {
		s := o.server
		for _, pull := range sentBodies[*wire.Pull](r) {
			if pull.Full || pull.Boot != 0 || s.adopted == nil || pull.Transfer == processState[receivedTransfers](s).transfer {
				continue // the response may have arrived in the step that repeated the request
			}
			for _, part := range processState[receivedTransfers](s).completed {
				slot, ok := pull.Slots.First()
				if !ok || !part.Slots.Contains(&pull.Slots) { // a request for more slots lists only the writes applied in all of them
					continue
				}
				if again, lacks := s.adopted.Missing(slot, pull.Have, part.Vector); lacks {
					return fmt.Errorf("%s has received all writes up to %s, but requests those after %s, so %s would be sent again",
						r.names[s.index], part.Vector, pull.Have, again)
				}
			}
		}
		return nil
	},
})

// transferID identifies a state transfer by the requesting incarnation and its transfer number.
type transferID struct {
	by     view.IncarnationID
	number uint64
}

// transferLog records the state transfers of a run.
type transferLog struct {
	requester map[transferID]*server   // the process that requested the transfer
	slots     map[transferID]shard.Set // the slots whose missing writes it requests
	source    map[transferID]*server   // the process that sends it
}

var _ = replicationRules.define(rule{
	name: "copy.is_of_one_source", spec: 8, scenario: "restarts", at: atSendTransfer,
	description: "A state transfer runs between the same two processes, in one epoch, and gains no slots on " +
		"the way.",
	check: func(r *run, o *observation) error {
		s := o.server
		for i := range r.output.Sends {
			m := r.output.Sends[i].Message
			switch b := m.Body.(type) {
			case *wire.Pull:
				t, name := runState[transferLog](r), transferID{m.From, b.Transfer}
				if by := t.requester[name]; by != nil && by != s {
					return fmt.Errorf("%s reused the state transfer number %d of an earlier process", r.names[s.index], b.Transfer)
				}
				setMapEntry(&t.requester, name, s)
				if slots, continues := t.slots[name]; continues && !slots.Contains(&b.Slots) {
					return fmt.Errorf("%s continued state transfer %d with slots that it had not requested", r.names[s.index], b.Transfer)
				}
				setMapEntry(&t.slots, name, b.Slots)
			case *wire.State:
				t, name := runState[transferLog](r), transferID{m.To, b.Transfer}
				if b.First {
					setMapEntry(&t.source, name, s)
				}
				if t.source[name] != s {
					return fmt.Errorf("%s continued state transfer %d, which another process began", r.names[s.index], b.Transfer)
				}
				if pull, ok := receivedBody[*wire.Pull](r); ok && pull.Transfer == b.Transfer && r.received.Epoch != m.Epoch {
					return fmt.Errorf("%s is in epoch %d, but sent a state transfer that was requested in epoch %d", r.names[s.index], m.Epoch, r.received.Epoch)
				}
			default:
			}
		}
		return nil
	},
})

var _ = replicationRules.define(rule{
	name: "copy.mends_what_is_complete", spec: 8, at: atSendTransfer, needsHonestDisk: true,
	description: "A node requests missing writes only for slots of which it has completed a full state transfer.",
	check: func(r *run, o *observation) error {
		if o.server.adopted != o.server.former {
			return nil // it may have sent the request before the new configuration invalidated its transfer
		}
		complete := o.server.machine.FullyCopiedSlots()
		for _, pull := range sentBodies[*wire.Pull](r) {
			if !pull.Full && pull.Boot == 0 && !complete.Contains(&pull.Slots) {
				return fmt.Errorf("%s requested missing writes for slots of which it has not completed a full state transfer", r.names[o.server.index])
			}
		}
		return nil
	},
})

var _ = replicationRules.define(rule{
	name: "settled.vectors_are_equal", spec: 2, at: atSettled,
	description: "In a settled cluster, all replicas of a slot have the same applied vector for it, " +
		"apart from the seals that follow the final of a shard log.",
	check: func(r *run, _ *observation) error {
		settled := func(s *server) causal.Coverage {
			slots := r.settledSlotsOf(s)
			return withoutLaterSeals(r.oracle.newest, s.machine.Applied().RestrictToSlots(&slots))
		}
		for i, s := range r.servers {
			for j, other := range r.servers[:i] {
				if r.isMember(i) && r.isMember(j) && !equalOnSharedSlots(settled(s), settled(other)) {
					return fmt.Errorf("the applied vectors of %s and %s differ on their common slots: %s has %s, and %s has %s",
						r.names[i], r.names[j], r.names[i], formatCoverage(s.machine.Applied()), r.names[j], formatCoverage(other.machine.Applied()))
				}
			}
		}
		return nil
	},
})

var _ = replicationRules.define(rule{
	name: "settled.replicas_agree", spec: 7, at: atSettled,
	description: "In a settled cluster, the replicas of a shard store the same versions. After a false sync, they " +
		"may differ on the keys of two writes that share a dot.",
	check: func(r *run, _ *observation) error {
		var replicas []checker.Replica
		for i, s := range r.servers {
			if r.isMember(i) && s.machine.Shard() != 0 {
				entries := r.normalizeEarlyExpiries(r.withoutDisputedKeys(r.storedEntries(s)))
				replicas = append(replicas, checker.Replica{Name: r.names[i], Shard: s.machine.Shard().String(), Entries: entries})
			}
		}
		if len(replicas) == 0 && r.describeUnrecoverableDamage() != "" {
			return nil
		}
		agreement, err := checker.CheckAgreement(replicas)
		if err != nil {
			return err
		}
		if !agreement.OK() {
			return errorFromExplanation(agreement.Explain)
		}
		return nil
	},
})
