package protocol

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A leader that has logged a command may reject it, pass it on or evaluate it again only if that entry can never commit
// (SPEC §22). These checks see the commands that their writes identify: a conditional PUT or DELETE, a
// transaction within one shard, and the locks and the Commit of one across shards.

// requestID identifies a command at all nodes that it passes through.
type requestID struct {
	origin  view.IncarnationID // for a PUT or DELETE: the node that the client has contacted
	request core.RequestID     // and its id there
	nonce   uint64             // for a transaction: that of its attempt
	key     string             // and one of the keys of the command, or for a Commit that of its decision
}

// loggedWrite is the write that a leader has logged for a command.
type loggedWrite struct {
	log       *log
	seq       uint64
	leader    view.IncarnationID
	committed bool
	disowned  string // how the leader has treated the command as one without effect, if it has
}

// check returns an error if the write is both committed and disowned.
func (w *loggedWrite) check() error {
	if !w.committed || w.disowned == "" {
		return nil
	}
	return fmt.Errorf("%s has %s a command, but the write %s that it has logged for it is committed", w.leader, w.disowned, name(w.seq))
}

// stepOf returns the step that f carries, or nil.
func stepOf(f *wire.Forward) *hidden.Step {
	if f.Op != wire.OpStep {
		return nil
	}
	step, err := hidden.ReadStep(f.Value)
	if err != nil {
		return nil
	}
	return step
}

// requestIDsOf returns the ids under which the writes of a forwarded command are known.
func requestIDsOf(from view.IncarnationID, f *wire.Forward, step *hidden.Step) (ids []requestID) {
	switch {
	case !f.If.Asked:
	case step == nil:
		ids = append(ids, requestID{origin: cmp.Or(f.Client, from), request: core.RequestID(f.Request)})
	case step.Kind == hidden.Commit:
		ids = append(ids, requestID{nonce: step.Attempt.Nonce, key: step.Attempt.Decision})
	case step.Kind == hidden.Lock || step.Kind == hidden.Transact:
		for i := range step.Changes {
			ids = append(ids, requestID{nonce: step.Attempt.Nonce, key: step.Changes[i].Key})
		}
	}
	return ids
}

// addedTo returns the intents and decisions of a table that have its timestamp, so that its entry has added them.
func addedTo(table *store.Version) []store.Version {
	return slices.DeleteFunc(store.TransactionTableOf(table).Open, func(v store.Version) bool { return v.Clock() != table.Clock() })
}

// checkLogged records the writes that this step has logged for commands.
func (s *stepChecker) checkLogged() error {
	for _, w := range s.Output.Accepted {
		if s.Configuration.Log(w.Dot.Replica) == nil {
			continue
		}
		var ids []requestID
		switch {
		case w.Made == nil:
			ids = append(ids, requestID{origin: w.Life, request: w.Request})
		case store.SystemKeyKind(w.Made.Key) == store.KindTable:
			for _, v := range store.TransactionTableOf(w.Made).Open {
				if key, ok := hidden.KeyOf(v.Key); ok && v.Dot == w.Dot { // an intent has the first dot of its command
					ids = append(ids, requestID{nonce: hidden.IntentOf(&v).Nonce, key: key})
				}
			}
			for _, v := range addedTo(w.Made) {
				if store.SystemKeyKind(v.Key) == store.KindDecision {
					ids = append(ids, requestID{nonce: hidden.DecisionOf(v.Value).Attempt.Nonce, key: v.Key})
				}
			}
		default: // the resolution of an intent has a nonce too, but may be repeated
			if nonce := w.Made.Metadata().Joint; nonce != 0 && !s.clusterTransactions().hasIntents[nonce] {
				ids = append(ids, requestID{nonce: nonce, key: w.Made.Key})
			}
		}
		if err := s.disown(ids, "repeated"); err != nil {
			return err
		}
		l := s.logOf(w.Dot.Replica)
		write := &loggedWrite{log: l, seq: w.Dot.Seq, leader: s.Incarnation}
		setEntry(&l.writes, w.Dot.Seq, write)
		for _, id := range ids {
			setEntry(&s.logged, id, write)
		}
	}
	return nil
}

// checkRejections checks the responses of this step to its own clients.
func (s *stepChecker) checkRejections() error {
	for i := range s.Output.Replies {
		r := &s.Output.Replies[i]
		if err := s.checkOutcome([]requestID{{origin: s.Incarnation, request: r.ID}}, r.Status); err != nil {
			return err
		}
	}
	return nil
}

// checkDisowned checks a message that passes on a command or responds to it.
func (s *stepChecker) checkDisowned(m *wire.Message) error {
	switch body := m.Body.(type) {
	case *wire.Forward:
		step := stepOf(body)
		s.noteCoordinatorPhase(body, step)
		// A command can return to the node that has passed it on, which may then log it and still repeat the old message.
		if id := (commandID{m.To, body.Counter}); body.If.Asked && !s.passedOn[id] {
			setEntry(&s.passedOn, id, true)
			return s.disown(requestIDsOf(s.Incarnation, body, step), "passed on")
		}
	case *wire.Reply:
		id := commandID{m.To, body.Counter}
		if ids := s.forwarded[id]; body.Status != wire.StatusWaiting {
			delete(s.forwarded, id)
			return s.checkOutcome(ids, body.Status)
		}
	}
	return nil
}

// checkOutcome checks the status with which this node responds to a command.
func (s *stepChecker) checkOutcome(ids []requestID, status wire.Status) error {
	switch status {
	case wire.StatusMoved, wire.StatusUnsatisfied, wire.StatusShardDown, wire.StatusOverloaded, wire.StatusRefused,
		wire.StatusNoMajority, wire.StatusUnmet, wire.StatusBusy, wire.StatusInvalid:
		return s.disown(ids, "rejected")
	default:
		return nil
	}
}

// disown records that this node treats a command as if it had logged nothing for it.
func (s *stepChecker) disown(ids []requestID, how string) error {
	for _, id := range ids {
		if w := s.logged[id]; w != nil {
			delete(s.logged, id)
			w.disowned = how
			if err := w.check(); err != nil {
				return w.log.errorf("%v", err)
			}
		}
	}
	return nil
}

// commitWrites records the commit of the writes in an entry, which is nil if it is unknown.
func (l *log) commitWrites(e *wire.LogEntry) error {
	for i := 0; e != nil && i < len(e.Versions); i++ {
		if w := l.writes[e.Versions[i].Dot.Seq]; w != nil {
			w.committed = true
			if err := w.check(); err != nil {
				return err
			}
		}
	}
	return nil
}
