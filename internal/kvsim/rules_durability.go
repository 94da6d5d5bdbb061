package kvsim

import (
	"fmt"
	"io"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Durability: a crash takes nothing back that a client or a node has seen.
const durabilityRules ruleGroup = "durability"

var _ = durabilityRules.define(rule{
	name: "settled.nothing_lost", spec: 24, at: atSettled, needsHonestDisk: true,
	says: "Every acknowledged write is there in the end, or a later write of its key.",
	check: func(r *run, _ *observation) error {
		final := slices.DeleteFunc(r.finalContents(), func(f checker.Final) bool { return r.isKeyUnchecked(f.Key) })
		r.completeHistory()
		operations, _ := r.checkedHistory()
		operations = slices.DeleteFunc(slices.Clone(operations), func(o checker.Operation) bool { return r.isKeyUnchecked(o.Key) })
		history := checker.History{Operations: operations, Sessions: r.history.sessions}
		losses, err := checker.CheckNothingLost(history, final)
		if err != nil {
			return err
		}
		if losses.Status == checker.Violated {
			return errorFromExplanation(func(w io.Writer) error { return losses.Explain(w, history) })
		}
		return nil // undecided: the verdict on causal consistency says why
	},
})

var _ = durabilityRules.define(rule{
	name: "crash.keeps_what_was_shown", spec: 3, at: atRestored, needsHonestDisk: true,
	says: "A restarted node has all state that other nodes have seen of it.",
	check: func(r *run, o *observation) error {
		s, g := o.server, &r.oracle
		if g.newest != nil && g.newest.HasEnded(s.life) {
			return nil // the store has given up what it held
		}
		c, have := s.machine.Configuration(), s.machine.Applied()
		if err := checkRetained(s.machine, g.shown[s.index], have); err != nil {
			return fmt.Errorf("after its crash %s covers %s, but it had shown that it covers %s: %w", r.names[s.index], formatCoverage(have), formatCoverage(g.shown[s.index]), err)
		}
		for id := range g.replicas {
			of, own := &g.replicas[id], causal.ReplicaID(id)
			if of.life != s.machine.Incarnation() || of.shown == 0 || c != nil && own < c.NextReplica && c.Assignment(own) == nil {
				continue // another's, or it has retired
			}
			if c == nil || c.Assignment(own) == nil {
				return fmt.Errorf("after its crash %s knows nothing of replica id %d, under which it wrote", r.names[s.index], id)
			}
			if has, held := minAppliedSeq(have, c.Assignment(own)); held && has < of.shown {
				return fmt.Errorf("after its crash %s has %s of its own replica id %d, but it had shown %d", r.names[s.index], words.Counted(int(has), "write"), id, of.shown)
			}
		}
		return nil
	},
})

var _ = durabilityRules.define(rule{
	name: "crash.keeps_what_was_answered", spec: 2, at: atRestored, needsHonestDisk: true,
	says: "A restarted node has every version that it has answered with.",
	check: func(r *run, o *observation) error {
		s := o.server
		for _, dot := range r.oracle.answers[s.index] {
			w := r.oracle.lookupWrite(dot)
			if w == nil || s.machine.Applied().At(w.slot) == nil && !isSlotAssigned(s.machine, w.slot) {
				continue // said elsewhere; or it is in charge of other slots now
			}
			dropped := slices.ContainsFunc(r.output.Collected, func(c core.Collected) bool { // in this very step: see collects
				gone := r.oracle.lookupWrite(c.Dot)
				return gone != nil && gone.key == w.key && gone.order.compare(w.order) >= 0
			})
			if !dropped && !r.hasWriteOrNewer(s, w) {
				return fmt.Errorf("after its crash %s does not have %s, a write of %s that it had answered with", r.names[s.index], dot, w.key)
			}
		}
		return nil
	},
})

var _ = durabilityRules.define(rule{
	name: "order.answer_waits_for_what_it_tells", spec: 3, at: atReply,
	says: "An answer waits until its version and its configuration are durable. The records of the step show that, " +
		"without a crash.",
	check: func(r *run, o *observation) error {
		s, response := o.server, o.response
		plan := &r.plan[o.number]
		if err := s.checkWaitsForConfiguration(response.After, 0); err != nil {
			return err
		}
		if own := !r.opStates[o.number].forwarded; own && plan.Op == wire.OpKeyCount && response.Status == wire.StatusAnswered {
			return s.checkWaitsForEarlierRecords(response.After, "the number of its keys")
		}
		own := r.oracle.replica(response.Dot.Replica)
		confirmed := (plan.Copies != core.CopiesOne || plan.Op == wire.OpChange) && own != nil && own.life != s.life // its owner answered long ago
		if response.Dot == (causal.Dot{}) || r.isRelayingReplyAbout(response.Dot) || r.opStates[o.number].tombstoneDropped || confirmed {
			return nil
		}
		return s.checkWaitsForVersion(r, response.After, response.Dot)
	},
})

var _ = durabilityRules.define(rule{
	name: "order.message_waits_for_what_it_tells", spec: 3, scenario: "membership", at: atSend,
	says: "A message waits until all that it reveals of its sender is durable.",
	check: func(r *run, o *observation) error {
		for i := range r.output.Sends {
			send := &r.output.Sends[i]
			if i > 0 && tellsTheSame(&r.output.Sends[i-1], send) {
				continue
			}
			if err := o.server.checkMessageWaitsForSync(r, send.After, send.Message); err != nil {
				return fmt.Errorf("%s sends %s to %s too early: %w", r.names[o.server.index], describeBody(send.Message.Body), send.To, err)
			}
		}
		return nil
	},
})

// tellsTheSame tells whether two messages differ in their receivers only. To whom an answer goes matters.
func tellsTheSame(a, b *core.Send) bool {
	redirected := *a.Message
	redirected.To = b.Message.To
	_, answer := b.Message.Body.(*wire.Reply)
	return redirected == *b.Message && a.After == b.After && !answer
}

var _ = durabilityRules.define(rule{
	name: "order.part_waits_for_what_it_tells", spec: 3, scenario: "listing", at: atPart,
	says: "A part of a listing waits until its keys, and the deletions that it leaves out, are durable.",
	check: func(r *run, o *observation) error {
		s := o.server
		if _, passed := receivedBody[*wire.Reply](r); passed {
			return nil // by another node, on whose disk all of it was
		}
		if err := s.checkWaitsForConfiguration(o.response.After, 0); err != nil {
			return err
		}
		return s.checkListingWaitsForSync(o.response.After, o.question, o.response.Value)
	},
})

var _ = durabilityRules.define(rule{
	name: "disk.full_writes_nothing", spec: 3, at: atRecord,
	says: "A node with a full disk records nothing but reservations of numbers for its forwards: one in a step, unless " +
		"the step uses that up.",
	check: func(r *run, o *observation) error {
		if !o.server.input.Full || r.onlyReserves(o.server) {
			return nil
		}
		return fmt.Errorf("%s was told that its disk is full and puts %s on record, the first with key %q", r.names[o.server.index],
			words.Counted(len(r.output.Records), "record"), r.output.Records[0].Key)
	},
})

// onlyReserves tells whether all records of a step of a read-only server are reservations that its forwards need.
func (r *run) onlyReserves(s *server) bool {
	records, writes := r.output.Records, 0
	for _, f := range sentBodies[*wire.Forward](r) {
		if f.Op.Writes() {
			writes++
		}
	}
	return len(records) > 0 && !slices.ContainsFunc(records, func(record core.Record) bool { return string(record.Key) != "c" }) &&
		len(records)-1 <= writes/s.settings.Limits.WithDefaults().ReadOnlyCounters
}

var _ = durabilityRules.define(rule{
	name: "disk.is_blamed_rightly", spec: 8, at: atProbe, needsHonestDisk: true,
	says: "A node gives up its data for a disk that lost durable records only if that disk has lied.",
	check: func(r *run, o *observation) error {
		if slices.Contains(r.output.Probes, core.ProbeRollback) {
			return fmt.Errorf("%s says that its disk has lost what was durable, and gives up all that it holds; its disk has kept everything",
				r.names[o.server.index])
		}
		return nil
	},
})

var _ = durabilityRules.define(rule{
	name: "memory.short_makes_no_values", spec: 3, at: atNewWrite | atImport,
	says: "A node that is short of memory writes no value for a client.",
	check: func(r *run, o *observation) error {
		if o.server.input.Memory == core.MemoryFree || r.plan[o.accepted.Request-1].Op != wire.OpPut {
			return nil
		}
		return fmt.Errorf("%s was told that its memory is short and writes a value of %s", r.names[o.server.index], o.newWrite.key)
	},
})

var _ = durabilityRules.define(rule{
	name: "memory.full_takes_no_values", spec: 3, at: atRecord,
	says: "A node whose memory is full takes no value from other nodes either.",
	check: func(r *run, o *observation) error {
		if o.server.input.Memory != core.MemoryFull || r.received == nil {
			return nil
		}
		var came []store.Version
		switch b := r.received.Body.(type) {
		case *wire.Batch:
			came = b.Writes
		case *wire.State:
			came = b.Versions
		default:
		}
		for _, record := range r.output.Records {
			if record.Key[0] != recordVersion || len(record.Value) == 0 {
				continue
			}
			reader := codec.NewReader(record.Value)
			v := store.ReadVersion(&reader)
			if !v.Deleted && slices.ContainsFunc(came, func(other store.Version) bool { return other.Dot == v.Dot }) {
				return fmt.Errorf("%s was told that its memory is full, and takes the value %s of %s", r.names[o.server.index], v.Dot, v.Key)
			}
		}
		return nil
	},
})

// hanging is since when the disk of a process has finished nothing, though it has work.
type hanging struct {
	durable core.Position
	since   netsim.Time // zero: it does not hang
}

var _ = durabilityRules.define(rule{
	name: "hang.others_serve", spec: 3, scenario: "hanging", at: atOperationEnd, severity: severityMinor,
	says: "While a disk hangs, requests at other nodes are answered within 5 s. They succeed once the disk has hung " +
		"for 5 s.",
	only: func(s *Scenario) bool { return s.DiskHangTolerance > 0 },
	notes: stateUpdates{atStep: func(r *run, o *observation) {
		s, h := o.server, processState[hanging](o.server)
		if s.durable >= s.position {
			*h = hanging{}
		} else if h.since == 0 || h.durable != s.durable {
			*h = hanging{s.durable, netsim.Time(s.input.Mono)}
		}
	}},
	check: func(r *run, o *observation) error {
		f, plan, most := &r.opStates[o.number], &r.plan[o.number], r.scenario.DiskHangTolerance
		if !r.oracle.witnessed || !plan.Op.OnKey() || f.outcome == succeeded || f.waited { // forming takes the disks of all founders
			return nil
		}
		hangs, known := false, false
		for _, s := range r.servers {
			if s != nil {
				since := processState[hanging](s).since
				known = known || since != 0 && f.invoked >= since+most
			}
		}
		for _, fault := range r.world.Faults() {
			if fault.Effect.Kind != netsim.SlowSync || f.returned < fault.Began || fault.Ended != 0 && fault.Ended+netsim.Second < f.invoked {
				continue
			}
			if fault.Effect.Nodes.Has(netsim.NodeID(f.server)) {
				return nil
			}
			hangs = true
		}
		switch name := r.names[f.server]; {
		case hangs && f.outcome == timedOut && f.returned-f.invoked > most:
			return fmt.Errorf("%s had no answer to %s for %s, though only the disk of another node hangs", name, plan.name(), formatSeconds(f.returned-f.invoked))
		case hangs && known && f.outcome != timedOut:
			return fmt.Errorf("%s answers %s with \"%s\", though the disk of another node has hung for more than %s", name, plan.name(), o.status(), formatSeconds(most))
		}
		return nil
	},
})

// insideEvery is in how many steps of a machine one is followed by a look at everything inside: that takes as long as many steps. What
// is wrong there mostly stays wrong.
const insideEvery = 128

// looksInside draws whether a machine is looked into after a step.
func (s *server) looksInside() bool {
	return s.chance%insideEvery == 0
}

var _ = durabilityRules.define(rule{
	name: "machine.agrees_with_itself", spec: 3, at: atSample, severity: severityMinor,
	says: "The counts, heaps and lists of a machine follow from the rest of its state. One step in 128 is tried.",
	check: func(r *run, o *observation) error {
		if err := o.server.machine.Check(); err != nil {
			return fmt.Errorf("%s contradicts itself: %w", r.names[o.server.index], err)
		}
		return nil
	},
})

// restartedEvery is in how many steps of a machine one is followed by a restart beside it, which reads all that is on its disk.
const restartedEvery = 8 * insideEvery

// restarts draws whether that is done after a step. It always is if somebody was told that a key has expired, which must not be forgotten.
func (r *run) restarts(s *server) bool {
	if s.position == 0 {
		return false
	}
	for i := range r.output.Replies {
		if reply := &r.output.Replies[i]; int(reply.ID) <= len(r.plan) && r.isExpiredResponse(reply) {
			return true
		}
	}
	return s.chance%restartedEvery == 0
}

var _ = durabilityRules.define(rule{
	name: "machine.agrees_with_its_records", spec: 10, at: atSample | atReplies, severity: severityMinor,
	says: "A process that starts from the records of a node has its durable state, field by field. One step in " +
		"1,024 is tried.",
	check: func(r *run, o *observation) error {
		s := o.server
		if !r.restarts(s) {
			return nil
		}
		records := r.buffers.records[:0]
		for _, step := range r.world.Log(s.id()) {
			records = shell.ReadRecords(step, records)
		}
		r.buffers.records = records
		next, err := core.New(s.settings, records, s.position)
		if err == nil {
			err = s.machine.CheckAgain(next)
		}
		if err != nil {
			return fmt.Errorf("%s would not go on after a restart as it is: %w", r.names[s.index], err)
		}
		return nil
	},
})

var _ = durabilityRules.define(rule{
	name: "loss.has_a_cause", spec: 20, scenario: "membership", at: atSettled, severity: severityGuard, needsHonestDisk: true,
	says: "The cluster gives up a write that a client has seen only if faults or removals have destroyed every durable copy of it.",
	check: func(r *run, _ *observation) error {
		for dot, w := range r.oracle.allWrites {
			if w.told && r.oracle.isWriteLost(dot) && (!w.wasDestroyed || !r.mayHaveLostWrites()) {
				return fmt.Errorf("the cluster has given up the write %s of %s, although no fault or removal destroyed all its copies", dot, w.key)
			}
		}
		return nil
	},
})

// isKeyUnchecked reports whether the final value of a key is exempt from settled.nothing_lost.
func (r *run) isKeyUnchecked(key string) bool {
	return r.isKeyStuck(key) || slices.Contains(r.oracle.revived, key)
}
