package invariants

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
)

// This file checks write-ahead ordering: an output must wait until everything it reveals is durable. The harness
// decodes the disk records, so it detects a premature output in the step that produces it, without needing a crash to
// expose it.

// isRelayingReplyAbout reports whether the current step relays another node's reply about a version. That node had it
// on disk.
func (r *run) isRelayingReplyAbout(dot causal.Dot) bool {
	b, ok := receivedBody[*wire.Reply](r)
	return ok && b.Dot == dot
}

// checkMessageWaitsForSync returns an error if message m, which is released at log position after, reveals anything
// that is not durable by then.
func (s *server) checkMessageWaitsForSync(r *run, after core.Position, m *wire.Message) error {
	if m.From != s.life {
		return nil // the sending incarnation ended within this step
	}
	l := &s.ledger
	if err := l.checkWaitsForRecords(after, "its incarnation", func(p *unsyncedRecord) bool { return p.key[0] == recordIncarnation }); err != nil {
		return err
	}
	if _, outside := m.Body.(*wire.Enter); !outside && m.Cluster != 0 {
		if err := s.checkWaitsForConfiguration(after, m.Epoch); err != nil {
			return err
		}
	}
	switch b := m.Body.(type) {
	case *wire.BootstrapVote:
		return l.checkWaitsForRecords(after, "its bootstrap vote", func(p *unsyncedRecord) bool { // one step may repeat a vote, and then replace it
			return p.key[0] == recordBootstrapVote && bytes.Equal(p.value, view.AppendBootstrapProposal(nil, b.Founding))
		})
	case *wire.Heartbeat:
		return s.checkWaitsForAppliedVector(after, b.Have)
	case *wire.DurabilityReport:
		if err := s.checkWaitsForAppliedVector(after, b.Have); err != nil {
			return err
		}
		return s.checkWaitsForEarlierRecords(after, "its watermark")
	case *wire.Pull:
		if b.Boot != 0 {
			return nil // continues a state transfer from a position that the source supplied
		}
		claim := causal.Coverage{{Slots: b.Slots, Vector: b.Have}}
		if b.Full && s.adopted != nil { // no applied vector names the retired replica ids of a voided copy
			claim = claim.Clone().RemoveReplicas(func(id causal.ReplicaID) bool { return s.adopted.Assignment(id) == nil })
		}
		return s.checkWaitsForAppliedVector(after, claim)
	case *wire.Batch:
		if err := s.checkWaitsForVersion(r, after, causal.Dot{Replica: b.Replica, Seq: b.To}); err != nil {
			return err
		}
		for i := range b.Writes {
			if err := s.checkWaitsForVersion(r, after, b.Writes[i].Dot); err != nil {
				return err
			}
		}
	case *wire.State:
		for i := range b.Versions {
			if err := s.checkWaitsForVersion(r, after, b.Versions[i].Dot); err != nil {
				return err
			}
		}
		return s.checkWaitsForEarlierRecords(after, "its stored state")
	case *wire.Forward:
		if b.Counter>>63 != 0 && !b.Op.Writes() {
			return nil // a node with a full disk reserves no counters, and a read may run twice
		}
		return l.checkCounterReserved(after, b.Counter)
	case *wire.Reply:
		return s.checkReplyWaitsForSync(r, after, m, b)
	case *wire.LogVote:
		return s.checkLogMessageWaitsForSync(after, b.LogHeader, 0)
	case *wire.LogAck:
		return s.checkLogMessageWaitsForSync(after, b.LogHeader, b.Match)
	case *wire.LogAppend:
		return s.checkLogMessageWaitsForSync(after, b.LogHeader, cmp.Or(b.Entry, &wire.LogEntry{}).ID)
	case *wire.Raft:
		if err := l.checkWaitsForRecords(after, "the state of its configuration log", func(p *unsyncedRecord) bool { return p.key[0] == recordLog }); err != nil {
			return err
		}
		return s.checkWaitsForEarlierRecords(after, "its configuration log")
	case *wire.Propose, *wire.Configuration, *wire.Welcome:
		return s.checkWaitsForEarlierRecords(after, "its configuration")
	default:
	}
	return nil
}

// checkReplyWaitsForSync checks the reply to a forwarded request. The reply to a write must wait for the record that
// prevents the request from being executed again.
func (s *server) checkReplyWaitsForSync(r *run, after core.Position, m *wire.Message, b *wire.Reply) error {
	if b.Status == wire.StatusWaiting || b.Status == wire.StatusFull { // these guarantee nothing
		return nil
	}
	if first := r.forwards[forwardID{m.To, b.Counter}]; first.reply == b && after >= first.repliedAfter {
		return nil // a repetition, which waits at least as long as the reply that was checked
	}
	if r.forwards[forwardID{m.To, b.Counter}].op.Writes() && !r.impact.diskLied { // after a false sync, two forwarded requests may share a counter
		from := codec.AppendFixed64([]byte{recordExecuted}, uint64(m.To))
		taken := func(p *unsyncedRecord) bool { // its own marker, or one that makes it too old
			return p.at > s.ledger.before && bytes.HasPrefix(p.key, from) && (p.decodeForwardCounter() == b.Counter || p.decodeForwardCounter() >= b.Counter+s.deduplicationWindow())
		}
		err := s.ledger.checkWaitsForRecords(after, "the execution of a forwarded request", taken)
		if err == nil && !slices.ContainsFunc(s.ledger.pending, func(p unsyncedRecord) bool { return taken(&p) }) {
			err = fmt.Errorf("the reply completes forwarded request %d of incarnation %s, which is not recorded as executed", b.Counter, m.To)
		}
		if err != nil && !s.wasMarkedAtDecision(r, after, forwardID{m.To, b.Counter}) {
			return err
		}
	}
	if question := r.forwards[forwardID{m.To, b.Counter}].listing; question != nil && b.Status == wire.StatusAnswered {
		return s.checkListingWaitsForSync(after, question, b.Value)
	}
	if b.Dot == (causal.Dot{}) || r.isRelayingReplyAbout(b.Dot) {
		return nil
	}
	return s.checkWaitsForVersion(r, after, b.Dot)
}

// wasMarkedAtDecision reports whether an earlier step marked a forwarded conditional write as executed, and the reply
// waits for that record.
func (s *server) wasMarkedAtDecision(r *run, after core.Position, f forwardID) bool {
	if !r.forwards[f].decided {
		return false
	}
	from := codec.AppendFixed64([]byte{recordExecuted}, uint64(f.life))
	marks := func(p unsyncedRecord) bool {
		return p.at <= after && bytes.HasPrefix(p.key, from) && (p.decodeForwardCounter() == f.counter || p.decodeForwardCounter() >= f.counter+s.deduplicationWindow())
	}
	return slices.ContainsFunc(s.ledger.pending, marks) || slices.ContainsFunc(s.ledger.taken, marks)
}

// deduplicationWindow returns how many forwarded requests per sending incarnation the node tracks to detect duplicates.
func (s *server) deduplicationWindow() uint64 {
	if n := s.settings.Limits.Executed; n > 0 {
		return uint64(n)
	}
	return 1 << 16
}

// checkWaitsForVersion checks that an output waits for a version that the node is persisting, or for one of its own
// writes.
func (s *server) checkWaitsForVersion(r *run, after core.Position, dot causal.Dot) error {
	own := r.oracle.replica(dot.Replica)
	if w := r.oracle.lookupWrite(dot); w != nil && own != nil && own.life == s.life && w.at > max(after, s.durable) && !r.impact.diskLied {
		return prematureOutputError(after, "the write "+dot.String(), w.at)
	}
	if own != nil && own.log != nil && s.isEntryDurableAt(after, dot) {
		return nil
	}
	for i := range s.ledger.pending {
		if p := &s.ledger.pending[i]; p.at > after && p.decodeDot() == dot && !r.isExpiryRecord(p) && !s.isWriteDurableAt(after, dot) {
			return prematureOutputError(after, "the version "+dot.String(), p.at)
		}
	}
	return nil
}

// isWriteDurableAt reports whether a write is durable once the log is durable up to a position. A later record can
// repeat such a write: a full copy rewrites the versions of a slot.
func (s *server) isWriteDurableAt(after core.Position, dot causal.Dot) bool {
	w := s.run.oracle.lookupWrite(dot)
	return w != nil && s.ledger.durableVectorAt(after).At(w.slot).Covers(dot)
}

// isExpiryRecord reports whether a record marks a value as expired. Such a record may be lost, because the expiry time
// is already persisted.
func (r *run) isExpiryRecord(p *unsyncedRecord) bool {
	w := r.oracle.lookupWrite(p.decodeDot())
	if w == nil || r.expiryTime(w) == 0 {
		return false
	}
	reader := codec.NewReader(p.value)
	v := store.ReadVersion(&reader)
	return v.Deleted
}

// checkWaitsForAppliedVector checks that an output waits until the applied vector that it claims is durable.
func (s *server) checkWaitsForAppliedVector(after core.Position, claim causal.Coverage) error {
	if s.ledger.have.CoversAll(claim) { // the common case
		return nil
	}
	if have := s.ledger.durableVectorAt(after); !have.CoversAll(claim) {
		return fmt.Errorf("the output waits for log position %d and claims %s, but only %s is durable at that position", after, formatCoverage(claim), formatCoverage(have))
	}
	return nil
}

// checkWaitsForEarlierRecords checks that an output waits for all records written before this step.
func (s *server) checkWaitsForEarlierRecords(after core.Position, what string) error {
	if after < s.ledger.before {
		return fmt.Errorf("the output waits for log position %d and reveals %s, but the log already ended at %d before this step", after, what, s.ledger.before)
	}
	return nil
}

// checkWaitsForConfiguration checks that an output waits for the configuration under which it was made. For a
// configuration adopted in this step, epoch shows whether the output used it.
func (s *server) checkWaitsForConfiguration(after core.Position, epoch uint64) error {
	switched := s.adopted != nil && s.adopted.Epoch == epoch && (s.former == nil || s.former.Epoch != epoch)
	return s.ledger.checkWaitsForRecords(after, "its configuration", func(p *unsyncedRecord) bool {
		return p.key[0] == recordConfiguration && (p.at <= s.ledger.before || switched)
	})
}

// checkCounterReserved checks that the sequence number of a forwarded request is not used before its reservation is
// durable.
func (l *diskRecordTracker) checkCounterReserved(after core.Position, counter uint64) error {
	reserved := l.reserved
	for i := range l.pending {
		if p := &l.pending[i]; p.key[0] == recordCounters && p.at <= after {
			reserved = max(reserved, p.decodeForwardCounter())
		}
	}
	if counter > reserved {
		return fmt.Errorf("the output waits for log position %d and uses counter %d, but only counters up to %d are durably reserved at that position", after, counter, reserved)
	}
	return nil
}

// checkListingWaitsForSync checks that a part of a listing waits for the versions that it shows and for the tombstones
// of the keys that it omits.
func (s *server) checkListingWaitsForSync(after core.Position, question *wire.Listing, part []byte) error {
	if question.Since != nil {
		return s.checkWaitsForEarlierRecords(after, "watch events")
	}
	told, err := wire.ReadPart(part)
	if err != nil {
		return err
	}
	r := s.run
	shown := make(map[string]string)
	for e, ok := told.Next(); ok; e, ok = told.Next() {
		shown[string(e.Key)] = string(e.Value)
	}
	return s.ledger.checkWaitsForRecords(after, "a key", func(p *unsyncedRecord) bool {
		if p.key[0] != recordVersion || len(p.value) == 0 { // an empty value drops a tombstone
			return false
		}
		key, w := string(p.key[1:]), r.oracle.lookupWrite(p.decodeDot())
		if r.isExpiryRecord(p) {
			return false
		}
		if p.at > s.ledger.before && (w == nil || r.plan[w.operation].Op == wire.OpDelete || shown[key] != r.plan[w.operation].Value) {
			return false // written in the same step, after the part; for a deletion the order is unknown
		}
		return question.PartCovers(key, told.Up, told.Last) &&
			holdsSlotAtStage(s.machine.Configuration(), s.life, shard.SlotOf(key), view.Serving)
	})
}

// isWriteOnDisk reports whether a write is durable on a server's disk, in its store or in a log entry, whether or not
// the process knows it.
func (s *server) isWriteOnDisk(slot shard.Slot, dot causal.Dot) bool {
	durable := core.Position(s.run.world.Durable(s.id()))
	return s.ledger.durableVectorAt(durable).At(slot).Covers(dot) || s.isEntryDurableAt(durable, dot)
}
