package writerules

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

// This file checks write-ahead ordering: an output must wait until everything it reveals is durable. The harness
// decodes the disk records, so it detects a premature output in the step that produces it, without needing a crash to
// expose it.

// isRelayingReplyAbout reports whether the current step relays another node's reply about a version. That node had it
// on disk.
func isRelayingReplyAbout(r *harness.Run, dot causal.Dot) bool {
	b, ok := harness.ReceivedBody[*wire.Reply](r)
	return ok && b.Dot == dot
}

// checkMessageWaitsForSync returns an error if message m, which is released at log position after, reveals anything
// that is not durable by then.
func checkMessageWaitsForSync(s *harness.Server, r *harness.Run, after core.Position, m *wire.Message) error {
	if m.From != s.Life {
		return nil // the sending incarnation ended within this step
	}
	l := &s.Ledger
	isIncarnationRecord := func(p *harness.UnsyncedRecord) bool { return p.Key[0] == harness.RecordIncarnation }
	if err := checkWaitsForRecords(l, after, "its incarnation", isIncarnationRecord); err != nil {
		return err
	}
	_, joins := m.Body.(*wire.Enter)
	_, isProxy := m.Body.(*wire.Proxy)
	if !joins && !isProxy && m.Cluster != 0 {
		if err := checkWaitsForConfiguration(s, after, m.Epoch); err != nil {
			return err
		}
	}
	switch b := m.Body.(type) {
	case *wire.BootstrapVote:
		return checkWaitsForRecords(l, after, "its bootstrap vote", func(p *harness.UnsyncedRecord) bool { // one step may repeat a vote, and then replace it
			return p.Key[0] == harness.RecordBootstrapVote && bytes.Equal(p.Value, view.AppendBootstrapProposal(nil, b.Founding))
		})
	case *wire.Heartbeat:
		return checkWaitsForAppliedVector(s, after, b.Have)
	case *wire.DurabilityReport:
		if err := checkWaitsForAppliedVector(s, after, b.Have); err != nil {
			return err
		}
		return checkWaitsForEarlierRecords(s, after, "its watermark")
	case *wire.Pull:
		return checkPullWaitsForSync(s, after, b)
	case *wire.Batch:
		if err := checkWaitsForVersion(s, r, after, causal.Dot{Replica: b.Replica, Seq: b.To}); err != nil {
			return err
		}
		for i := range b.Writes {
			if err := checkWaitsForVersion(s, r, after, b.Writes[i].Dot); err != nil {
				return err
			}
		}
	case *wire.State:
		for i := range b.Versions {
			if err := checkWaitsForVersion(s, r, after, b.Versions[i].Dot); err != nil {
				return err
			}
		}
		return checkWaitsForEarlierRecords(s, after, "its stored state")
	case *wire.Mismatches:
		return checkWaitsForEarlierRecords(s, after, "its stored state")
	case *wire.Forward:
		if b.Counter>>63 != 0 && !b.Op.Writes() {
			return nil // a node with a full disk reserves no counters, and a read may run twice
		}
		return checkCounterReserved(l, after, b.Counter)
	case *wire.Reply:
		return checkReplyWaitsForSync(s, r, after, m, b)
	case *wire.LogVote:
		return checkLogMessageWaitsForSync(s, after, b.LogHeader, 0)
	case *wire.LogAck:
		return checkLogMessageWaitsForSync(s, after, b.LogHeader, b.Match)
	case *wire.LogAppend:
		return checkLogMessageWaitsForSync(s, after, b.LogHeader, cmp.Or(b.Entry, &wire.LogEntry{}).ID)
	case *wire.Raft:
		isLogRecord := func(p *harness.UnsyncedRecord) bool { return p.Key[0] == harness.RecordLog }
		if err := checkWaitsForRecords(l, after, "the state of its configuration log", isLogRecord); err != nil {
			return err
		}
		return checkWaitsForEarlierRecords(s, after, "its configuration log")
	case *wire.Propose, *wire.Configuration, *wire.Welcome:
		return checkWaitsForEarlierRecords(s, after, "its configuration")
	default:
	}
	return nil
}

// checkPullWaitsForSync checks that a request for a state transfer waits for the writes that it claims to have.
func checkPullWaitsForSync(s *harness.Server, after core.Position, b *wire.Pull) error {
	if b.Boot != 0 {
		return nil // continues a state transfer from a position that the source supplied
	}
	claim := causal.Coverage{{Slots: b.Slots, Vector: b.Have}}
	if b.Full && s.Adopted != nil { // no applied vector names the retired replica ids of a voided copy
		claim = claim.Clone().RemoveReplicas(func(id causal.ReplicaID) bool { return s.Adopted.Assignment(id) == nil })
	}
	return checkWaitsForAppliedVector(s, after, claim)
}

// checkReplyWaitsForSync checks the reply to a forwarded request. The reply to a write must wait for the record that
// prevents the request from being executed again.
func checkReplyWaitsForSync(s *harness.Server, r *harness.Run, after core.Position, m *wire.Message, b *wire.Reply) error {
	if b.Status == wire.StatusWaiting || b.Status == wire.StatusFull { // these guarantee nothing
		return nil
	}
	if first := r.Forwards[harness.ForwardID{Life: m.To, Counter: b.Counter}]; first.Reply == b && after >= first.RepliedAfter {
		return nil // a repetition, which waits at least as long as the reply that was checked
	}
	if r.Forwards[harness.ForwardID{Life: m.To, Counter: b.Counter}].Op.Writes() && !r.Impact.DiskLied { // after a false sync, two forwarded requests may share a counter
		from := codec.AppendFixed64([]byte{harness.RecordExecuted}, uint64(m.To))
		taken := func(p *harness.UnsyncedRecord) bool { // its own marker, or one that makes it too old
			return p.At > s.Ledger.Before && bytes.HasPrefix(p.Key, from) && (p.DecodeForwardCounter() == b.Counter || p.DecodeForwardCounter() >= b.Counter+deduplicationWindow(s))
		}
		err := checkWaitsForRecords(&s.Ledger, after, "the execution of a forwarded request", taken)
		if err == nil && !slices.ContainsFunc(s.Ledger.Pending, func(p harness.UnsyncedRecord) bool { return taken(&p) }) {
			err = fmt.Errorf("the reply completes forwarded request %d of incarnation %s, which is not recorded as executed", b.Counter, m.To)
		}
		if err != nil && !wasMarkedAtDecision(s, r, after, harness.ForwardID{Life: m.To, Counter: b.Counter}) {
			return err
		}
	}
	if question := r.Forwards[harness.ForwardID{Life: m.To, Counter: b.Counter}].Listing; question != nil && !question.Decisions && b.Status == wire.StatusAnswered {
		return checkListingWaitsForSync(s, after, question, b)
	}
	if b.Dot == (causal.Dot{}) || isRelayingReplyAbout(r, b.Dot) {
		return nil
	}
	return checkWaitsForVersion(s, r, after, b.Dot)
}

// wasMarkedAtDecision reports whether an earlier step marked a forwarded command as executed, and the reply
// waits for that record.
func wasMarkedAtDecision(s *harness.Server, r *harness.Run, after core.Position, f harness.ForwardID) bool {
	if way := r.Forwards[f]; !way.Decided && !r.Known.Posted[way.Key] && !r.Known.Conditional[way.Key] {
		return false
	}
	from := codec.AppendFixed64([]byte{harness.RecordExecuted}, uint64(f.Life))
	marks := func(p harness.UnsyncedRecord) bool {
		return p.At <= after && bytes.HasPrefix(p.Key, from) && (p.DecodeForwardCounter() == f.Counter || p.DecodeForwardCounter() >= f.Counter+deduplicationWindow(s))
	}
	return slices.ContainsFunc(s.Ledger.Pending, marks) || slices.ContainsFunc(s.Ledger.Taken, marks)
}

// deduplicationWindow returns how many forwarded requests per sending incarnation the node tracks to detect duplicates.
func deduplicationWindow(s *harness.Server) uint64 {
	if n := s.Settings.Limits.Executed; n > 0 {
		return uint64(n)
	}
	return 1 << 16
}

// checkWaitsForVersion checks that an output waits for a version that the node is persisting, or for one of its own
// writes.
func checkWaitsForVersion(s *harness.Server, r *harness.Run, after core.Position, dot causal.Dot) error {
	own := r.Known.Replica(dot.Replica)
	if w := r.Known.LookupWrite(dot); w != nil && own != nil && own.Life == s.Life && w.At > max(after, s.Durable) && !r.Impact.DiskLied {
		return prematureOutputError(after, "the write "+dot.String(), w.At)
	}
	if own != nil && own.Log != nil && s.IsEntryDurableAt(after, dot) {
		return nil
	}
	for i := range s.Ledger.Pending {
		if p := &s.Ledger.Pending[i]; p.At > after && p.DecodeDot() == dot && !isExpiryRecord(r, p) && !isWriteDurableAt(s, after, dot) {
			return prematureOutputError(after, "the version "+dot.String(), p.At)
		}
	}
	return nil
}

// isWriteDurableAt reports whether a write is durable once the log is durable up to a position. A later record can
// repeat such a write: a full copy rewrites the versions of a slot.
func isWriteDurableAt(s *harness.Server, after core.Position, dot causal.Dot) bool {
	w := s.Run.Known.LookupWrite(dot)
	return w != nil && s.Ledger.DurableVectorAt(after).At(w.Slot).Covers(dot)
}

// isExpiryRecord reports whether a record marks a value as expired. Such a record may be lost, because the expiry time
// is already persisted.
func isExpiryRecord(r *harness.Run, p *harness.UnsyncedRecord) bool {
	w := r.Known.LookupWrite(p.DecodeDot())
	if w == nil || w.Expires() == 0 {
		return false
	}
	reader := codec.NewReader(p.Value)
	v := store.ReadVersion(&reader)
	return v.Deleted
}

// checkWaitsForAppliedVector checks that an output waits until the applied vector that it claims is durable.
func checkWaitsForAppliedVector(s *harness.Server, after core.Position, claim causal.Coverage) error {
	if s.Ledger.Have.CoversAll(claim) { // the common case
		return nil
	}
	if have := s.Ledger.DurableVectorAt(after); !have.CoversAll(claim) {
		return fmt.Errorf("the output waits for log position %d and claims %s, but only %s is durable at that position", after, harness.FormatCoverage(claim), harness.FormatCoverage(have))
	}
	return nil
}

// checkWaitsForEarlierRecords checks that an output waits for all records written before this step.
func checkWaitsForEarlierRecords(s *harness.Server, after core.Position, what string) error {
	if after < s.Ledger.Before {
		return fmt.Errorf("the output waits for log position %d and reveals %s, but the log already ended at %d before this step", after, what, s.Ledger.Before)
	}
	return nil
}

// checkWaitsForConfiguration checks that an output waits for the configuration under which it was made. For a
// configuration adopted in this step, epoch shows whether the output used it.
func checkWaitsForConfiguration(s *harness.Server, after core.Position, epoch uint64) error {
	switched := s.Adopted != nil && s.Adopted.Epoch == epoch && (s.Former == nil || s.Former.Epoch != epoch)
	return checkWaitsForRecords(&s.Ledger, after, "its configuration", func(p *harness.UnsyncedRecord) bool {
		return p.Key[0] == harness.RecordConfiguration && (p.At <= s.Ledger.Before || switched)
	})
}

// checkCounterReserved checks that the sequence number of a forwarded request is not used before its reservation is
// durable.
func checkCounterReserved(l *harness.DiskRecordTracker, after core.Position, counter uint64) error {
	reserved := l.Reserved
	for i := range l.Pending {
		if p := &l.Pending[i]; p.Key[0] == harness.RecordCounters && p.At <= after {
			reserved = max(reserved, p.DecodeForwardCounter())
		}
	}
	if counter > reserved {
		return fmt.Errorf("the output waits for log position %d and uses counter %d, but only counters up to %d are durably reserved at that position", after, counter, reserved)
	}
	return nil
}

// checkListingWaitsForSync checks that a part of a listing waits for the versions that it shows and for the tombstones
// of the keys that it omits. It says nothing about the keys of a child after the last one that it shows.
func checkListingWaitsForSync(s *harness.Server, after core.Position, question *wire.Listing, reply *wire.Reply) error {
	if question.Since != nil {
		return checkWaitsForEarlierRecords(s, after, "watch events")
	}
	told, err := wire.ReadPart(reply.Value)
	if err != nil {
		return err
	}
	r := s.Run
	shown := make(map[string]string)
	observed := reply.Context.Unpack()
	directory := store.Range{Prefix: question.Prefix, Delimiter: question.Delimiter}
	lastShown := make(map[string]string) // by child
	for e, ok := told.Next(); ok; e, ok = told.Next() {
		shown[string(e.Key)] = string(e.Value)
		if child := directory.ChildOf(string(e.Key)); child != "" {
			lastShown[child] = string(e.Key)
		}
	}
	return checkWaitsForRecords(&s.Ledger, after, "a key", func(p *harness.UnsyncedRecord) bool {
		if p.Key[0] != harness.RecordVersion || len(p.Value) == 0 { // an empty value drops a tombstone
			return false
		}
		key := string(p.Key[1:])
		w := r.Known.LookupWrite(p.DecodeDot())
		if isExpiryRecord(r, p) {
			return false
		}
		if p.At > s.Ledger.Before && (w == nil || w.Deleted || !showsRecord(s, shown[key], observed, p)) {
			return false // written in the same step, after the part; for a deletion the order is unknown
		}
		last, isInChild := lastShown[directory.ChildOf(key)]
		isSkipped := isInChild && key != last && (key > last) != question.Reverse
		return !isSkipped && question.PartCovers(key, told.Up, told.Last) &&
			harness.HoldsSlotAtStage(s.Machine.Configuration(), s.Life, shard.SlotOf(key), view.Serving)
	})
}

// showsRecord reports whether a value that was read with the given dependencies is the version in a record. The dot does
// not identify a counter or a set, because a merge can keep it.
func showsRecord(s *harness.Server, value string, observed causal.Context, p *harness.UnsyncedRecord) bool {
	reader := codec.NewReader(p.Value)
	v := store.ReadVersion(&reader)
	if v.IsCounterOrSet() && s.Adopted != nil && !observed.Vector.CoversAll(s.Adopted.RemoveRetiredReplicas(v.Context.Unpack().Vector, observed.Epoch)) {
		return false
	}
	return value == string(v.Value) && observed.Vector.Covers(v.Dot)
}

// isWriteOnDisk reports whether a write is durable on a server's disk, in its store or in a log entry, whether or not
// the process knows it.
func isWriteOnDisk(s *harness.Server, slot shard.Slot, dot causal.Dot) bool {
	durable := core.Position(s.Run.World.Durable(s.ID()))
	return s.Ledger.DurableVectorAt(durable).At(slot).Covers(dot) || s.IsEntryDurableAt(durable, dot)
}

// checkLogMessageWaitsForSync checks that a message of a shard's log waits for the sender's term and vote, and for the
// entries up to last.
func checkLogMessageWaitsForSync(s *harness.Server, after core.Position, h wire.LogHeader, last uint64) error {
	if err := checkWaitsForRecords(&s.Ledger, after, "its term, its vote or a log entry", func(p *harness.UnsyncedRecord) bool {
		record, ok := harness.DecodeLogRecord(p.Key, p.Value)
		return ok && len(p.Value) > 0 && record.Log == h.Log && record.Term <= h.Term && record.ID <= last
	}); err != nil {
		return err
	}
	// An entry that is applied in the step that appends it has no record.
	if dot := (causal.Dot{Replica: h.Log, Seq: last}); last != 0 && harness.CoversAnywhere(s.Machine.Applied(), dot) && !harness.CoversAnywhere(s.Ledger.DurableVectorAt(after), dot) {
		return fmt.Errorf("the output waits for log position %d, but entry %d of shard log %d is not durable at that position", after, last, h.Log)
	}
	return nil
}

// checkWaitsForRecords returns an error if an output that is released at log position after would leave before a
// matching record is durable. The argument what describes those records in the error.
func checkWaitsForRecords(l *harness.DiskRecordTracker, after core.Position, what string, matches func(p *harness.UnsyncedRecord) bool) error {
	for i := range l.Pending {
		if p := &l.Pending[i]; p.At > after && matches(p) {
			return prematureOutputError(after, what, p.At)
		}
	}
	return nil
}

func prematureOutputError(after core.Position, what string, at core.Position) error {
	return fmt.Errorf("the output waits for log position %d but reveals %s, recorded at position %d", after, what, at)
}
