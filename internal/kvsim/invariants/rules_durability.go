package invariants

import (
	"fmt"
	"io"
	"reflect"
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

// durabilityRules check that a crash loses no state that a client or another node has seen.
const durabilityRules ruleGroup = "durability"

var _ = durabilityRules.define(rule{
	name: "settled.nothing_lost", spec: 28, at: atSettled, needsHonestDisk: true,
	description: "The final state has every acknowledged write, or a later write of the same key.",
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
		return nil // if the result is undecided, the check of causal consistency explains why
	},
})

var _ = durabilityRules.define(rule{
	name: "order.answer_waits_for_what_it_tells", spec: 3, at: atReply,
	description: "A response waits until its version and its configuration are durable. This is checked on the " +
		"records of each step, so it needs no crash.",
	check: func(r *run, o *observation) error {
		s, response := o.server, o.response
		plan := &r.plan[o.number]
		if err := s.checkWaitsForConfiguration(response.After, 0); err != nil {
			return err
		}
		if own := !r.opStates[o.number].forwarded; own && plan.Op == wire.OpKeyCount && response.Status == wire.StatusAnswered {
			return s.checkWaitsForEarlierRecords(response.After, "its key count")
		}
		own := r.oracle.replica(response.Dot.Replica)
		confirmed := plan.Copies != core.CopiesOne && own != nil && own.life != s.life // the owner responded in an earlier step
		if response.Dot == (causal.Dot{}) || r.isRelayingReplyAbout(response.Dot) || r.opStates[o.number].tombstoneDropped || confirmed {
			return nil
		}
		return s.checkWaitsForVersion(r, response.After, response.Dot)
	},
})

var _ = durabilityRules.define(rule{
	name: "order.message_waits_for_what_it_tells", spec: 3, scenario: "membership", at: atSend,
	description: "A message waits until all state that it reveals about its sender is durable.",
	check: func(r *run, o *observation) error {
		for i := range r.output.Sends {
			send := &r.output.Sends[i]
			if i > 0 && differOnlyInReceiver(&r.output.Sends[i-1], send) {
				continue
			}
			if err := o.server.checkMessageWaitsForSync(r, send.After, send.Message); err != nil {
				return fmt.Errorf("%s sends a message of type %s to %s too early: %w", r.names[o.server.index], reflect.TypeOf(send.Message.Body).Elem().Name(), send.To, err)
			}
		}
		return nil
	},
})

// differOnlyInReceiver reports whether two messages are equal except for their receivers. It returns false for replies,
// whose check depends on the receiver.
func differOnlyInReceiver(a, b *core.OutgoingMessage) bool {
	redirected := *a.Message
	redirected.To = b.Message.To
	_, isReply := b.Message.Body.(*wire.Reply)
	return redirected == *b.Message && a.After == b.After && !isReply
}

var _ = durabilityRules.define(rule{
	name: "disk.full_writes_nothing", spec: 3, at: atRecord,
	description: "A node with a full disk writes no records except reservations of counters for forwarded requests. " +
		"A step writes one reservation, and more only if it uses that up.",
	check: func(r *run, o *observation) error {
		if !o.server.input.Full || r.writesOnlyReservations(o.server) {
			return nil
		}
		return fmt.Errorf("%s has a full disk but wrote %s, the first with key %q", r.names[o.server.index],
			words.Counted(len(r.output.Records), "record"), r.output.Records[0].Key)
	},
})

// writesOnlyReservations reports whether all records of a read-only server's step are counter reservations that its
// forwarded requests need.
func (r *run) writesOnlyReservations(s *server) bool {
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
	description: "A node discards its data because of lost durable records only if its disk has falsely reported a " +
		"sync.",
	check: func(r *run, o *observation) error {
		if slices.Contains(r.output.Probes, core.ProbeRollback) {
			return fmt.Errorf("%s discarded its data because its disk supposedly lost durable records, but the disk has lost nothing",
				r.names[o.server.index])
		}
		return nil
	},
})

var _ = durabilityRules.define(rule{
	name: "memory.short_makes_no_values", spec: 3, at: atNewWrite | atImport,
	description: "A node that is low on memory writes no value for a client.",
	check: func(r *run, o *observation) error {
		if o.server.input.Memory == core.MemoryFree || r.plan[o.accepted.Request-1].Op != wire.OpPut {
			return nil
		}
		return fmt.Errorf("%s is low on memory but wrote a value of %s", r.names[o.server.index], o.newWrite.key)
	},
})

var _ = durabilityRules.define(rule{
	name: "memory.full_takes_no_values", spec: 3, at: atRecord,
	description: "A node whose memory is full also stores no value that it receives from other nodes.",
	check: func(r *run, o *observation) error {
		if o.server.input.Memory != core.MemoryFull || r.received == nil {
			return nil
		}
		var received []store.Version
		switch b := r.received.Body.(type) {
		case *wire.Batch:
			received = b.Writes
		case *wire.State:
			received = b.Versions
		default:
		}
		for _, record := range r.output.Records {
			if record.Key[0] != recordVersion || len(record.Value) == 0 {
				continue
			}
			reader := codec.NewReader(record.Value)
			v := store.ReadVersion(&reader)
			if !v.Deleted && slices.ContainsFunc(received, func(other store.Version) bool { return other.Dot == v.Dot }) {
				return fmt.Errorf("the memory of %s is full, but it stored the replicated write %s of %s", r.names[o.server.index], v.Dot, v.Key)
			}
		}
		return nil
	},
})

// diskStall records since when a process's disk has had pending records without syncing any.
type diskStall struct {
	durable core.Position
	since   netsim.Time // zero if the disk is not stalled
}

var _ = durabilityRules.define(rule{
	name: "hang.others_serve", spec: 3, scenario: "hanging", at: atOperationEnd, severity: severityMinor,
	description: "While one node's disk hangs, the other nodes respond within 5 s. Their requests succeed once the " +
		"disk has hung for 5 s.",
	only: func(s *Scenario) bool { return s.DiskHangTolerance > 0 },
	updates: stateUpdates{atStep: func(r *run, o *observation) {
		s, h := o.server, processState[diskStall](o.server)
		if s.durable >= s.position {
			*h = diskStall{}
		} else if h.since == 0 || h.durable != s.durable {
			*h = diskStall{s.durable, netsim.Time(s.input.Mono)}
		}
	}},
	check: func(r *run, o *observation) error {
		f, plan, tolerance := &r.opStates[o.number], &r.plan[o.number], r.scenario.DiskHangTolerance
		if !r.oracle.witnessed || !plan.Op.AppliesToKey() || f.outcome == succeeded || f.waited { // bootstrapping needs the disks of all initial members
			return nil
		}
		hangs, known := false, false
		for _, s := range r.servers {
			if s != nil {
				since := processState[diskStall](s).since
				known = known || since != 0 && f.invoked >= since+tolerance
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
		case hangs && f.outcome == timedOut && f.returned-f.invoked > tolerance:
			return fmt.Errorf("%s did not respond to %s for %s, although only another node's disk hangs", name, plan.name(), formatSeconds(f.returned-f.invoked))
		case hangs && known && f.outcome != timedOut:
			return fmt.Errorf("%s responded to %s with \"%s\", although another node's disk has hung for more than %s", name, plan.name(), o.status(), formatSeconds(tolerance))
		}
		return nil
	},
})

// selfCheckInterval is the average number of steps between checks of a machine's internal consistency. A check costs as
// much as many steps, and sampling is enough because an inconsistency usually persists.
const selfCheckInterval = 128

// isSampledForSelfCheck reports whether the machine's internal consistency is checked after the current step.
func (s *server) isSampledForSelfCheck() bool {
	return s.chance%selfCheckInterval == 0
}

var _ = durabilityRules.define(rule{
	name: "machine.agrees_with_itself", spec: 3, at: atSample, severity: severityMinor,
	description: "A machine's derived counts, heaps and lists are consistent with the rest of its state. One step in " +
		"128 is checked.",
	check: func(r *run, o *observation) error {
		if err := o.server.machine.Check(); err != nil {
			return fmt.Errorf("the state of %s is inconsistent: %w", r.names[o.server.index], err)
		}
		return nil
	},
})

// recoveryCheckInterval is the average number of steps between recovery checks. Such a check starts a second machine
// from all records on the node's disk.
const recoveryCheckInterval = 8 * selfCheckInterval

// needsRecoveryCheck reports whether a recovery check follows the current step. One always does if a response reports
// that a key has expired, because a restart must not forget that.
func (r *run) needsRecoveryCheck(s *server) bool {
	if s.position == 0 {
		return false
	}
	for i := range r.output.Replies {
		if reply := &r.output.Replies[i]; int(reply.ID) <= len(r.plan) && r.isExpiredResponse(reply) {
			return true
		}
	}
	return s.chance%recoveryCheckInterval == 0
}

var _ = durabilityRules.define(rule{
	name: "machine.agrees_with_its_records", spec: 29, at: atSample | atReplies, severity: severityMinor,
	description: "A process that starts from a node's records recovers its durable state, field by field. One step " +
		"in 1,024 is checked.",
	check: func(r *run, o *observation) error {
		s := o.server
		if !r.needsRecoveryCheck(s) {
			return nil
		}
		records := r.buffers.records[:0]
		for _, step := range r.world.Log(s.id()) {
			records = shell.ReadRecords(step, records)
		}
		r.buffers.records = records
		next, err := core.New(s.settings, records, s.position)
		if err == nil {
			err = s.machine.CheckRestored(next)
		}
		if err != nil {
			return fmt.Errorf("%s would not recover its current state after a restart: %w", r.names[s.index], err)
		}
		return nil
	},
})

var _ = durabilityRules.define(rule{
	name: "loss.has_a_cause", spec: 13, scenario: "membership", at: atSettled, severity: severityGuard, needsHonestDisk: true,
	description: "The cluster gives up a write that a client has seen only if faults or removals have destroyed every durable copy of it.",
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
	return r.isKeyStuck(key) || r.oracle.revived[key] != 0
}
