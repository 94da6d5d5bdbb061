package kvsim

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

// Replication: every write has one name and reaches all replicas, and a node has the writes that it
// claims. Claims are judged slot by slot: a node may give up slots, and forget retired replica ids.
const replicationRules ruleGroup = "replication"

var _ = replicationRules.define(rule{
	name: "dot.belongs_to_its_minter", spec: 8, at: atNewWrite | atImport | atTxnVersion, severity: severityGuard,
	says: "A node writes only under its own replica id.",
	check: func(r *run, o *observation) error {
		life := o.server.machine.Incarnation()
		if of := r.oracle.replica(o.accepted.Dot.Replica); of == nil || of.life != life {
			return fmt.Errorf("%s, life %s, made the write %s under a replica id that is not its own", r.names[o.server.index], life, o.accepted.Dot)
		}
		return nil
	},
})

var _ = replicationRules.define(rule{
	name: "dot.is_an_owners", spec: 8, at: atNewWrite | atImport | atTxnVersion, severity: severityGuard,
	says: "A node writes only in slots that it owns, by the configuration before or after the step.",
	check: func(r *run, o *observation) error {
		dot := o.accepted.Dot
		for _, c := range []*view.Configuration{o.server.machine.Configuration(), o.server.former} {
			if c == nil {
				continue
			}
			if a := c.Assignment(dot.Replica); a != nil && a.Stage == view.Serving && a.Life == o.server.life && a.Slots.Has(o.newWrite.slot) {
				return nil
			}
		}
		return fmt.Errorf("%s writes %s as %s, but does not own slot %d", r.names[o.server.index], o.newWrite.key, dot, o.newWrite.slot)
	},
})

var _ = replicationRules.define(rule{
	name: "dot.follows_a_request", spec: 8, at: atNewWrite, severity: severityGuard,
	says: "A write comes from a client's request, at the node that the write names.",
	check: func(r *run, o *observation) error {
		number := int(o.accepted.Request) - 1
		switch {
		case number < 0 || number >= len(r.plan):
			return fmt.Errorf("the write %s comes from a request, number %d, that nobody made", o.accepted.Dot, o.accepted.Request)
		case !r.opStates[number].delivered || !r.plan[number].Op.Writes():
			return fmt.Errorf("the write %s comes from %s, which is no write that was delivered", o.accepted.Dot, r.plan[number].name())
		case r.opStates[number].life != o.accepted.Life:
			return fmt.Errorf("the write %s comes from %s as asked of life %s, but it was asked of life %s", o.accepted.Dot, r.plan[number].name(),
				o.accepted.Life, r.opStates[number].life)
		}
		return nil
	},
})

var _ = replicationRules.define(rule{
	name: "dot.is_new", spec: 8, at: atNewWrite | atImport | atTxnVersion, needsHonestDisk: true,
	says:  "A dot names one write, and the writes of a replica id are numbered without gaps.",
	check: func(r *run, o *observation) error { return r.oracle.checkNextDot(o.accepted.Dot) },
})

var _ = replicationRules.define(rule{
	name: "write.is_sent_to_every_holder", spec: 22, at: atNewWrite | atImport | atTxnVersion,
	says: "The step that makes a write also sends it to all holders of its slot that are up, as the writer sees " +
		"them.",
	check: func(r *run, o *observation) error {
		s, dot := o.server, o.accepted.Dot
		c := s.adopted
		if c == nil || c != s.former || slices.Contains(r.output.Probes, core.ProbePeerReturned) {
			return nil // it is not known which configuration the write was made in, and who was up then
		}
		for a := range pointersTo(c.Assignments) {
			member := c.MemberOf(a.Life)
			if a.Life == s.life || a.Stage == view.Closed || member < 0 || !a.Slots.Has(o.newWrite.slot) || !s.machine.Up(member) {
				continue
			}
			address := c.Members[member].Address
			if !slices.ContainsFunc(r.output.Sends, func(send core.Send) bool {
				batch, ok := send.Message.Body.(*wire.Batch)
				return ok && send.To == address && batch.Replica == dot.Replica && batch.Slots.Has(o.newWrite.slot) &&
					slices.ContainsFunc(batch.Writes, func(v store.Version) bool { return v.Dot == dot })
			}) {
				return fmt.Errorf("%s writes %s as %s and does not send that to %s, which is up and holds the slot", r.names[s.index], o.newWrite.key, dot, address)
			}
		}
		return nil
	},
})

var _ = replicationRules.define(rule{
	name: "write.is_of_a_known_epoch", spec: 8, at: atReceiveBatch,
	says: "A node takes a write only if it knows the epoch of that write.",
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
				return fmt.Errorf("%s takes %s, of epoch %d, and knows epoch %d", r.names[o.server.index], w.Dot, w.Context.Epoch(), o.server.adopted.Epoch)
			}
		}
		return nil
	},
})

var _ = replicationRules.define(rule{
	name: "have.never_falls", spec: 8, at: atAppliedChange,
	says: "A process keeps the writes that it covers, as long as they count.",
	check: func(r *run, o *observation) error {
		have := o.server.machine.Applied()
		if o.server.machine.Configuration() == nil {
			return nil // its life has ended
		}
		if err := checkRetained(o.server.machine, o.server.have, have); err != nil {
			return fmt.Errorf("%s covered %s and now covers %s: %w", r.names[o.server.index], formatCoverage(o.server.have), formatCoverage(have), err)
		}
		return nil
	},
})

var _ = replicationRules.define(rule{
	name: "have.is_applied", spec: 8, at: atAppliedChange, needsHonestDisk: true,
	says: "A node holds every write that it covers, or a later write of that key.",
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
	says: "After a copy, a node covers all versions that it holds.",
	check: func(r *run, o *observation) error {
		part, ok := receivedBody[*wire.State](r)
		c := o.server.adopted
		if !ok || !part.Last || c == nil {
			return nil
		}
		for _, key := range r.keys {
			v := o.server.machine.Lookup(key)
			if v == nil || c.Assignment(v.Dot.Replica) == nil {
				continue // nobody speaks any more of who has retired
			}
			if !o.server.machine.Applied().At(shard.SlotOf(key)).Covers(v.Dot) {
				return fmt.Errorf("%s has copied %s, a write of %s, and does not say that it has it", r.names[o.server.index], v.Dot, key)
			}
		}
		return nil
	},
})

// copying is what a life has got by copies.
type copying struct {
	transfer uint64
	to       causal.Coverage // that the copy under way will cover
	came     causal.Coverage // that the last installed copy covered
}

var _ = replicationRules.define(rule{
	name: "copy.brings_nothing_twice", spec: 8, at: atSendTransfer,
	says: "A node does not ask again for a write that a copy has brought.",
	notes: stateUpdates{
		atAppliedChange: func(r *run, o *observation) {
			part, ok := receivedBody[*wire.State](r)
			if !ok {
				return
			}
			s, c := o.server, processState[copying](o.server)
			if part.First {
				c.transfer, c.to = part.Transfer, part.To.CopyInto(c.to)
			}
			if part.Last && part.Transfer == c.transfer && !s.have.CoversAll(c.to) && s.machine.Applied().CoversAll(c.to) {
				c.came = c.to.CopyInto(c.came)
			}
		},
		atAdopt: func(_ *run, o *observation) {
			c, left := processState[copying](o.server), o.server.slotsGivenUp()
			c.came = c.came.Drop(&left)
		},
		atNewIncarnation: func(_ *run, o *observation) { *processState[copying](o.server) = copying{} },
	},
	check: func(r *run, o *observation) error {
		s := o.server
		for _, pull := range sentBodies[*wire.Pull](r) {
			if pull.Full || pull.Boot != 0 || s.adopted == nil || pull.Transfer == processState[copying](s).transfer {
				continue // the answer came in the step in which it was asked for again
			}
			for _, part := range processState[copying](s).came {
				slot, ok := pull.Slots.First()
				if !ok || !part.Slots.Contains(&pull.Slots) { // a question about more slots names what is held in all of them
					continue
				}
				if again, lacks := s.adopted.Missing(slot, pull.Have, part.Vector); lacks {
					return fmt.Errorf("%s has copied everything up to %s, and asks for all beyond %s: %s would come again",
						r.names[s.index], part.Vector, pull.Have, again)
				}
			}
		}
		return nil
	},
})

// transfer is the name of a copy: who asks for it, and its number there.
type transfer struct {
	by     view.IncarnationID
	number uint64
}

// transfers is what is known of the copies of a run.
type transfers struct {
	asked map[transfer]*server   // by which process
	lacks map[transfer]shard.Set // where it is to bring what is missing
	begun map[transfer]*server   // which process gives it
}

var _ = replicationRules.define(rule{
	name: "copy.is_of_one_source", spec: 8, at: atSendTransfer,
	says: "A copy goes from one process to one process, in one epoch, and covers the same slots throughout.",
	check: func(r *run, o *observation) error {
		s := o.server
		for i := range r.output.Sends {
			m := r.output.Sends[i].Message
			switch b := m.Body.(type) {
			case *wire.Pull:
				t, name := runState[transfers](r), transfer{m.From, b.Transfer}
				if by := t.asked[name]; by != nil && by != s {
					return fmt.Errorf("%s calls a copy number %d, as the process before it called another one", r.names[s.index], b.Transfer)
				}
				setMapEntry(&t.asked, name, s)
				if slots, goesOn := t.lacks[name]; goesOn && !b.Full && slots != b.Slots {
					return fmt.Errorf("%s goes on with copy %d in other slots than those where something is missing", r.names[s.index], b.Transfer)
				}
				if !b.Full {
					setMapEntry(&t.lacks, name, b.Slots)
				}
			case *wire.State:
				t, name := runState[transfers](r), transfer{m.To, b.Transfer}
				if b.First {
					setMapEntry(&t.begun, name, s)
				}
				if t.begun[name] != s {
					return fmt.Errorf("%s goes on with copy %d, which another process has begun", r.names[s.index], b.Transfer)
				}
				if pull, ok := receivedBody[*wire.Pull](r); ok && pull.Transfer == b.Transfer && r.received.Epoch != m.Epoch {
					return fmt.Errorf("%s, in epoch %d, gives a copy to a node that asked in epoch %d", r.names[s.index], m.Epoch, r.received.Epoch)
				}
			default:
			}
		}
		return nil
	},
})

var _ = replicationRules.define(rule{
	name: "copy.mends_what_is_complete", spec: 8, at: atSendTransfer, needsHonestDisk: true,
	says: "A node asks for missing writes only in slots that it has once copied in full.",
	check: func(r *run, o *observation) error {
		if o.server.adopted != o.server.former {
			return nil // it has asked before a copy was voided
		}
		complete := o.server.machine.Complete()
		for _, pull := range sentBodies[*wire.Pull](r) {
			if !pull.Full && pull.Boot == 0 && !complete.Contains(&pull.Slots) {
				return fmt.Errorf("%s asks for what it lacks in slots that it has never copied", r.names[o.server.index])
			}
		}
		return nil
	},
})

var _ = replicationRules.define(rule{
	name: "settled.vectors_are_equal", spec: 2, at: atSettled, atRest: true,
	says: "All holders of a slot cover the same writes there.",
	check: func(r *run, _ *observation) error {
		for i, s := range r.servers {
			for j, other := range r.servers[:i] {
				if r.isMember(i) && r.isMember(j) && !equalOnSharedSlots(s.machine.Applied(), other.machine.Applied()) {
					return fmt.Errorf("%s and %s do not cover the same writes of what both hold: %s covers %s, %s covers %s",
						r.names[i], r.names[j], r.names[i], formatCoverage(s.machine.Applied()), r.names[j], formatCoverage(other.machine.Applied()))
				}
			}
		}
		return nil
	},
})

var _ = replicationRules.define(rule{
	name: "settled.replicas_agree", spec: 7, at: atSettled,
	says: "The replicas of a shard hold the same versions. After a disk has lied, they may differ in the keys of " +
		"two writes with one dot.",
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
