package noderules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "disk.full_writes_nothing", Spec: 3, At: harness.AtRecord,
	Description: "A node with a full disk writes no records except reservations of counters for forwarded requests. " +
		"A step writes one reservation, and more only if it uses that up.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		if !o.Server.HasFullDisk() || writesOnlyReservations(r, o.Server) {
			return nil
		}
		return fmt.Errorf("%s has a full disk but wrote %s, the first with key %q", r.Names[o.Server.Index],
			words.Counted(len(r.Output.Records), "record"), r.Output.Records[0].Key)
	},
})

// writesOnlyReservations reports whether all records of a read-only server's step are counter reservations that its
// forwarded requests need.
func writesOnlyReservations(r *harness.Run, s *harness.Server) bool {
	records, writes := r.Output.Records, 0
	for _, f := range harness.SentBodies[*wire.Forward](r) {
		if f.Op.Writes() {
			writes++
		}
	}
	return len(records) > 0 && !slices.ContainsFunc(records, func(record core.Record) bool { return string(record.Key) != "c" }) &&
		len(records)-1 <= writes/s.Settings.Limits.WithDefaults().ReadOnlyCounters
}

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "disk.low_keeps_deleting", Spec: 3, At: harness.AtSend,
	Description: "In an upgraded cluster, a node whose disk is only low on space does not become read-only, which would " +
		"stop deletions, expiry and the collection of tombstones.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		if s.Input.Disk == core.DiskFree || s.Input.Full || s.Durable < s.Position { // in the last case the disk may hang
			return nil
		}
		if s.Machine.Configuration() == nil {
			return nil
		}
		for _, heartbeat := range harness.SentBodies[*wire.Heartbeat](r) {
			if heartbeat.Full {
				return fmt.Errorf("%s has room for deletions, but reports that it is read-only", r.Names[s.Index])
			}
		}
		return nil
	},
})

// AdviceToDelete is in the reason of each rejection that tells the client to delete keys.
const AdviceToDelete = "deleting go on"

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "disk.low_rejects_no_deletion", Spec: 3, At: harness.AtReply,
	Description: "A node never rejects a deletion with the advice to delete keys.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		if o.Call != nil && o.Call.Request.Op == wire.OpDelete && o.Response.Status == wire.StatusFull && strings.Contains(o.Response.Reason, AdviceToDelete) {
			return fmt.Errorf("%s rejected %s: %s", r.Names[o.Server.Index], r.NameOf(o.Call), o.Response.Reason)
		}
		return nil
	},
})

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "disk.is_blamed_rightly", Spec: 8, At: harness.AtProbe, NeedsHonestDisk: true,
	Description: "A node discards its data because of lost durable records only if its disk has falsely reported a " +
		"sync.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		if slices.Contains(r.Output.Probes, core.ProbeRollback) {
			return fmt.Errorf("%s discarded its data because its disk supposedly lost durable records, but the disk has lost nothing",
				r.Names[o.Server.Index])
		}
		return nil
	},
})

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "memory.full_takes_no_values", Spec: 3, At: harness.AtRecord,
	Description: "A node whose memory is full, or whose disk space is scarce, also stores no value that it receives from other nodes.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		if o.Server.Input.Memory != core.MemoryFull && o.Server.Input.Disk != core.DiskScarce || r.Received == nil {
			return nil
		}
		var received []store.Version
		switch b := r.Received.Body.(type) {
		case *wire.Batch:
			received = b.Writes
		case *wire.State:
			received = b.Versions
		default:
		}
		for _, record := range r.Output.Records {
			if record.Key[0] != harness.RecordVersion || len(record.Value) == 0 {
				continue
			}
			reader := codec.NewReader(record.Value)
			v := store.ReadVersion(&reader)
			if !v.Deleted && slices.ContainsFunc(received, func(other store.Version) bool { return other.Dot == v.Dot }) {
				return fmt.Errorf("%s is out of space, but stored the replicated write %s of %s", r.Names[o.Server.Index], v.Dot, v.Key)
			}
		}
		return nil
	},
})

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "machine.agrees_with_itself", Spec: 3, At: harness.AtSample, Severity: harness.SeverityMinor,
	Description: "A machine's derived counts, heaps and lists are consistent with the rest of its state. One step in " +
		"128 is checked.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		if err := o.Server.Machine.Check(); err != nil {
			return fmt.Errorf("the state of %s is inconsistent: %w", r.Names[o.Server.Index], err)
		}
		return nil
	},
})

// RecoveryCheckInterval is the average number of steps between recovery checks. Such a check starts a second machine
// from all records on the node's disk.
const RecoveryCheckInterval = 8 * harness.SelfCheckInterval

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "machine.agrees_with_its_records", Spec: 29, At: harness.AtSample | harness.AtReplies, Severity: harness.SeverityMinor,
	Description: "A process that starts from a node's records recovers its durable state, field by field. One step " +
		"in 1,024 is checked.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		if !needsRecoveryCheck(r, s) {
			return nil
		}
		next, err := s.Recover()
		if err == nil {
			err = s.Machine.CheckRestored(next)
		}
		if err != nil {
			return fmt.Errorf("%s would not recover its current state after a restart: %w", r.Names[s.Index], err)
		}
		return nil
	},
})

// needsRecoveryCheck reports whether a recovery check follows the current step. One always does if a response reports
// that a key has expired, because a restart must not forget that.
func needsRecoveryCheck(r *harness.Run, s *harness.Server) bool {
	if s.Position == 0 {
		return false
	}
	for i := range r.Output.Replies {
		if reply := &r.Output.Replies[i]; r.CallOf(reply.ID) != nil && r.IsExpiredResponse(reply) {
			return s.IsSampled(1)
		}
	}
	return s.IsSampled(RecoveryCheckInterval)
}
