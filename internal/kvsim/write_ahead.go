package kvsim

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// This file checks write-ahead ordering: an output must wait until everything it reveals is durable. The harness
// decodes the disk records, so it detects a premature output in the step that produces it, without needing a crash to
// expose it.

// The first byte of a record's key gives its type.
const (
	recordLife          = 'l'
	recordPledge        = 'p'
	recordConfiguration = 'g'
	recordLog           = 'r'
	recordState         = 's'
	recordCounters      = 'c'
	recordExecuted      = 'x'
	recordVersion       = 'v'
)

// unsynced is a record that is not known to be durable.
type unsynced struct {
	at  core.Position
	key []byte
	// value is empty for a deletion.
	value []byte
}

// ledger tracks the records that a process has written since it started.
type ledger struct {
	pending  []unsynced      // in write order
	before   core.Position   // disk position before the latest step
	have     causal.Coverage // all coverage that has been durable in this process
	reserved uint64          // highest durably reserved forward counter
	taken    []unsynced      // durable markers of executed forwards, at position 0
}

// append records the disk records of a step. It retains their memory.
func (l *ledger) append(at core.Position, records []core.Record) {
	for i := range records {
		l.pending = append(l.pending, unsynced{at: at, key: records[i].Key, value: records[i].Value})
	}
}

// synced marks all records up to a position as durable.
func (l *ledger) synced(upTo core.Position) {
	count, last := 0, -1
	join := func() {
		if last >= 0 {
			l.have, last = l.have.Join(l.pending[last].coverage()), -1
		}
	}
	for count < len(l.pending) && l.pending[count].at <= upTo {
		switch p := &l.pending[count]; p.key[0] {
		case recordState:
			last = count
		case recordConfiguration: // coverage may shrink from here on
			join()
		case recordCounters:
			l.reserved = max(l.reserved, p.counter())
		case recordExecuted:
			l.taken = append(l.taken, unsynced{key: p.key, value: p.value})
		}
		count++
	}
	join()
	l.pending = append(l.pending[:0], l.pending[count:]...)
}

// coveredAt returns the coverage that is durable once the log is durable up to a position.
func (l *ledger) coveredAt(after core.Position) causal.Coverage {
	have := l.have
	for i := range l.pending {
		if p := &l.pending[i]; p.key[0] == recordState && p.at <= after {
			have = have.Clone().Join(p.coverage())
		}
	}
	return have
}

// waits returns an error if an output that waits for position after would leave before a record selected by means is
// durable.
func (l *ledger) waits(after core.Position, what string, means func(p *unsynced) bool) error {
	for i := range l.pending {
		if p := &l.pending[i]; p.at > after && means(p) {
			return tooEarly(after, what, p.at)
		}
	}
	return nil
}

func tooEarly(after core.Position, what string, at core.Position) error {
	return fmt.Errorf("it waits for log position %d but reveals %s, recorded at position %d", after, what, at)
}

func (p *unsynced) coverage() causal.Coverage {
	r := codec.NewReader(p.value)
	_ = hlc.Time(r.Uint())
	shard.ReadSet(&r)
	return causal.ReadCoverage(&r)
}

func (p *unsynced) counter() uint64 {
	r := codec.NewReader(p.value)
	return r.Uint()
}

// version returns the dot of a version record, which follows the key in its encoding, or zero for any other record.
func (p *unsynced) version() causal.Dot {
	if p.key[0] != recordVersion || len(p.value) == 0 {
		return causal.Dot{}
	}
	r := codec.NewReader(p.value)
	r.Bytes()
	return causal.Dot{Replica: causal.ReplicaID(r.Uint()), Seq: r.Uint()}
}

// relays reports whether the current step relays another node's reply about a version. That node had it on disk.
func (r *run) relays(dot causal.Dot) bool {
	b, ok := received[*wire.Reply](r)
	return ok && b.Dot == dot
}

func describeBody(b wire.Body) string {
	switch b.(type) {
	case *wire.Heartbeat:
		return "a heartbeat"
	case *wire.DurabilityReport:
		return "a durability report"
	case *wire.Pull:
		return "a pull"
	case *wire.Batch:
		return "writes"
	case *wire.State:
		return "part of a state transfer"
	case *wire.BootstrapVote:
		return "a bootstrap vote"
	case *wire.Forward:
		return "a forward"
	case *wire.Reply:
		return "the reply to a forward"
	case *wire.Raft, *wire.Propose:
		return "a message of the configuration log"
	case *wire.Configuration, *wire.Welcome:
		return "its configuration"
	case *wire.Notice:
		return "a notice"
	default:
		return "a handshake message"
	}
}

func (s *server) messageWaits(r *run, after core.Position, m *wire.Message) error {
	if m.From != s.life {
		return nil // the sending incarnation ended within this step
	}
	l := &s.ledger
	if err := l.waits(after, "its incarnation", func(p *unsynced) bool { return p.key[0] == recordLife }); err != nil {
		return err
	}
	if _, outside := m.Body.(*wire.Enter); !outside && m.Cluster != 0 {
		if err := s.configurationWaits(after, m.Epoch); err != nil {
			return err
		}
	}
	switch b := m.Body.(type) {
	case *wire.BootstrapVote:
		return l.waits(after, "its bootstrap vote", func(p *unsynced) bool { return p.key[0] == recordPledge })
	case *wire.Heartbeat:
		return s.coverageWaits(after, b.Have)
	case *wire.DurabilityReport:
		if err := s.coverageWaits(after, b.Have); err != nil {
			return err
		}
		return s.everythingWaits(after, "its watermark")
	case *wire.Pull:
		if b.Boot != 0 {
			return nil // continues a state transfer from a position that the source supplied
		}
		return s.coverageWaits(after, causal.Coverage{{Slots: b.Slots, Vector: b.Have}})
	case *wire.Batch:
		if err := s.versionWaits(r, after, causal.Dot{Replica: b.Replica, Seq: b.To}); err != nil {
			return err
		}
		for i := range b.Writes {
			if err := s.versionWaits(r, after, b.Writes[i].Dot); err != nil {
				return err
			}
		}
	case *wire.State:
		for i := range b.Versions {
			if err := s.versionWaits(r, after, b.Versions[i].Dot); err != nil {
				return err
			}
		}
		return s.everythingWaits(after, "its stored state")
	case *wire.Forward:
		if b.Counter>>63 != 0 && !b.Op.Writes() {
			return nil // a node with a full disk reserves no counters, and a read may run twice
		}
		return l.reserves(after, b.Counter)
	case *wire.Reply:
		return s.replyWaits(r, after, m, b)
	case *wire.Raft:
		if err := l.waits(after, "the state of its configuration log", func(p *unsynced) bool { return p.key[0] == recordLog }); err != nil {
			return err
		}
		return s.everythingWaits(after, "its configuration log")
	case *wire.Propose, *wire.Configuration, *wire.Welcome:
		return s.everythingWaits(after, "its configuration")
	default:
	}
	return nil
}

// replyWaits checks a reply to a forward. The reply to a write must wait for the marker that prevents the forward
// from running again.
func (s *server) replyWaits(r *run, after core.Position, m *wire.Message, b *wire.Reply) error {
	if b.Status == wire.StatusWaiting || b.Status == wire.StatusFull { // these guarantee nothing
		return nil
	}
	if r.forwards[forward{m.To, b.Counter}].op.Writes() && !r.impact.diskLied { // after a false sync, two forwards may share a counter
		from := codec.AppendFixed64([]byte{recordExecuted}, uint64(m.To))
		taken := func(p *unsynced) bool { // its own marker, or one that makes it too old
			return p.at > s.ledger.before && bytes.HasPrefix(p.key, from) && (p.counter() == b.Counter || p.counter() >= b.Counter+s.window())
		}
		err := s.ledger.waits(after, "the execution of a forward", taken)
		if err == nil && !slices.ContainsFunc(s.ledger.pending, func(p unsynced) bool { return taken(&p) }) {
			err = fmt.Errorf("it completes forward %d of incarnation %s, which is not recorded as executed", b.Counter, m.To)
		}
		if err != nil && !s.wasMarkedAtDecision(r, after, forward{m.To, b.Counter}) {
			return err
		}
	}
	if question := r.forwards[forward{m.To, b.Counter}].listing; question != nil && b.Status == wire.StatusAnswered {
		return s.listingWaits(after, question, b.Value)
	}
	if b.Dot == (causal.Dot{}) || r.relays(b.Dot) {
		return nil
	}
	return s.versionWaits(r, after, b.Dot)
}

// wasMarkedAtDecision reports whether an earlier step marked the forward of a conditional write as executed, and the
// reply waits for that record.
func (s *server) wasMarkedAtDecision(r *run, after core.Position, f forward) bool {
	if !r.forwards[f].decided {
		return false
	}
	from := codec.AppendFixed64([]byte{recordExecuted}, uint64(f.life))
	marks := func(p unsynced) bool {
		return p.at <= after && bytes.HasPrefix(p.key, from) && (p.counter() == f.counter || p.counter() >= f.counter+s.window())
	}
	return slices.ContainsFunc(s.ledger.pending, marks) || slices.ContainsFunc(s.ledger.taken, marks)
}

// window returns how many forward counters per incarnation the node tracks for deduplication.
func (s *server) window() uint64 {
	if n := s.settings.Limits.Executed; n > 0 {
		return uint64(n)
	}
	return 1 << 16
}

// versionWaits checks that an output waits for a version that the node is persisting, or for one of its own writes.
func (s *server) versionWaits(r *run, after core.Position, dot causal.Dot) error {
	own := r.oracle.replica(dot.Replica)
	if w := r.oracle.lookup(dot); w != nil && own != nil && own.life == s.life && w.at > max(after, s.durable) && !r.impact.diskLied {
		return tooEarly(after, "the write "+dot.String(), w.at)
	}
	for i := range s.ledger.pending {
		if p := &s.ledger.pending[i]; p.at > after && p.version() == dot && !r.notesExpiry(p) && !s.durableBy(after, dot) {
			return tooEarly(after, "the version "+dot.String(), p.at)
		}
	}
	return nil
}

// durableBy reports whether a write is durable once the log is durable up to a position. A later record can repeat
// such a write: a full copy rewrites the versions of a slot, and so does the merge of a counter or set.
func (s *server) durableBy(after core.Position, dot causal.Dot) bool {
	w := s.run.oracle.lookup(dot)
	return w != nil && s.ledger.coveredAt(after).At(w.slot).Covers(dot)
}

// notesExpiry reports whether a record marks a value as expired. Such a record may be lost, because the expiry time
// is already persisted.
func (r *run) notesExpiry(p *unsynced) bool {
	w := r.oracle.lookup(p.version())
	if w == nil || r.expires(w) == 0 {
		return false
	}
	reader := codec.NewReader(p.value)
	v := store.ReadVersion(&reader)
	return v.Deleted
}

// coverageWaits checks that an output waits until the coverage it claims is durable.
func (s *server) coverageWaits(after core.Position, claim causal.Coverage) error {
	if s.ledger.have.CoversAll(claim) { // the common case
		return nil
	}
	if have := s.ledger.coveredAt(after); !have.CoversAll(claim) {
		return fmt.Errorf("it waits for log position %d and claims %s, but only %s is durable at that position", after, formatCoverage(claim), formatCoverage(have))
	}
	return nil
}

// everythingWaits checks that an output waits for all records written before this step.
func (s *server) everythingWaits(after core.Position, what string) error {
	if after < s.ledger.before {
		return fmt.Errorf("it waits for log position %d and reveals %s, but the log already ended at %d before this step", after, what, s.ledger.before)
	}
	return nil
}

// configurationWaits checks that an output waits for the configuration under which it was made. For a configuration
// adopted in this step, epoch shows whether the output used it.
func (s *server) configurationWaits(after core.Position, epoch uint64) error {
	switched := s.adopted != nil && s.adopted.Epoch == epoch && (s.former == nil || s.former.Epoch != epoch)
	return s.ledger.waits(after, "its configuration", func(p *unsynced) bool {
		return p.key[0] == recordConfiguration && (p.at <= s.ledger.before || switched)
	})
}

// reserves checks that a forward counter is not used before its reservation is durable.
func (l *ledger) reserves(after core.Position, counter uint64) error {
	reserved := l.reserved
	for i := range l.pending {
		if p := &l.pending[i]; p.key[0] == recordCounters && p.at <= after {
			reserved = max(reserved, p.counter())
		}
	}
	if counter > reserved {
		return fmt.Errorf("it waits for log position %d and uses counter %d, but only counters up to %d are durably reserved at that position", after, counter, reserved)
	}
	return nil
}

// listingWaits checks that a part of a listing waits for the versions that it shows and for the tombstones of the
// keys that it omits.
func (s *server) listingWaits(after core.Position, question *wire.Listing, part []byte) error {
	if question.Since != nil && !question.Decisions {
		return s.everythingWaits(after, "watch events")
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
	return s.ledger.waits(after, "a key", func(p *unsynced) bool {
		if p.key[0] != recordVersion || len(p.value) == 0 { // an empty value drops a tombstone
			return false
		}
		key, w := string(p.key[1:]), r.oracle.lookup(p.version())
		switch {
		case question.Decisions:
			return shown[key] != "" && p.at <= s.ledger.before
		case r.notesExpiry(p), shard.IsHidden(key), p.at > s.ledger.before && isTxnKey(key):
			return false
		case p.at > s.ledger.before && (w == nil || r.plan[w.operation].Op == wire.OpDelete || shown[key] != r.plan[w.operation].Value):
			return false // written in the same step, after the part; for a deletion the order is unknown
		}
		return key > question.After && (told.Last || key <= told.Up) && question.Asks(key) &&
			holdsAs(s.machine.Configuration(), s.life, shard.SlotOf(key), view.Serving)
	})
}

// onDisk reports whether a write is durable on a server's disk, whether or not the process knows it.
func (s *server) onDisk(slot shard.Slot, dot causal.Dot) bool {
	return s.ledger.coveredAt(core.Position(s.run.world.Durable(s.id()))).At(slot).Covers(dot)
}
