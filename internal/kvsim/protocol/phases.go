package protocol

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Phase is a moment in an election, a command or a transaction at which a fault is most likely to expose a mistake. Its value can be
// the probe of a netsim.Trigger.
type Phase string

// The phases, each with the last action of the node that reaches it.
const (
	Voted           Phase = "phase.voted"             // voted for another candidate
	Elected         Phase = "phase.elected"           // acted as the leader of its term for the first time
	CommandLogged   Phase = "phase.command_logged"    // as leader, logged the write of a client's key
	LoggedAfterLock Phase = "phase.logged_after_lock" // the same, or an intent, after a command had to wait for a lock
	IntentLogged    Phase = "phase.intent_logged"     // as leader, logged an intent
	CommitLogged    Phase = "phase.commit_logged"     // as leader, logged the commit of a transaction across shards
	TermBegun       Phase = "phase.term_begun"        // as leader, logged the first entry of its term, without a write
	EmptyEntry      Phase = "phase.empty_entry"       // as leader, followed a barrier with no write, as before a transfer
	LockSent        Phase = "phase.lock_sent"         // as coordinator, requested a lock
	LockRepeated    Phase = "phase.lock_repeated"     // the same, for a transaction that another attempt has committed
	CommitProposed  Phase = "phase.commit_proposed"   // as coordinator, proposed a commit
	ResolveSent     Phase = "phase.resolve_sent"      // as coordinator, requested the resolution of intents
)

// Phases returns the phases that the node of the last Step has reached in it. They are valid until the next Step.
func (o *Observer) Phases() []Phase { return o.phases }

// ObserveAlone is like Observe for an Observer that sees the steps of only one process. It checks nothing, and finds all
// phases except LockRepeated, TermBegun and EmptyEntry.
func (o *Observer) ObserveAlone(step Step) {
	if o.phases = o.phases[:0]; step.Configuration == nil {
		return
	}
	if o.processes == nil {
		o.processes = make([]process, 1)
	}
	s := stepChecker{Observer: o, Step: &step, process: &o.processes[0]}
	s.noteLeaderPhases(nil)
	for _, send := range step.Output.Sends {
		if send.Message.IsRelayedBy(step.Incarnation) {
			continue
		}
		switch body := send.Message.Body.(type) {
		case *wire.Forward:
			s.noteCoordinatorPhase(body, stepOf(body))
		case *wire.LogVote:
			if body.Granted {
				s.reach(Voted)
			}
		case *wire.LogAppend:
			if l := s.logOf(body.Log); l.leaders[body.Term] == 0 {
				l.leaders[body.Term] = step.Incarnation
				s.reach(Elected)
			}
		}
	}
}

func (o *Observer) reach(p Phase) {
	if !slices.Contains(o.phases, p) {
		o.phases = append(o.phases, p)
	}
}

// noteLeaderPhases records the phases that the writes and the records of this step show.
func (s *stepChecker) noteLeaderPhases(records []logRecord) {
	for _, w := range s.Output.Accepted {
		switch {
		case s.Configuration.Log(w.Dot.Replica) == nil:
		case w.Made == nil || store.SystemKeyKind(w.Made.Key) == 0:
			s.reach(CommandLogged)
		case store.SystemKeyKind(w.Made.Key) == store.KindTable:
			for _, v := range addedTo(w.Made) {
				if store.SystemKeyKind(v.Key) == store.KindIntent {
					s.reach(IntentLogged)
				} else {
					s.reach(CommitLogged)
				}
			}
		}
	}
	if s.awaitsLock && (slices.Contains(s.phases, CommandLogged) || slices.Contains(s.phases, IntentLogged)) {
		s.reach(LoggedAfterLock)
		s.awaitsLock = false
	}
	s.awaitsLock = s.awaitsLock || slices.Contains(s.Output.Probes, core.ProbeKeyLocked)
	if s.Received == nil {
		return
	}
	if ack, ok := s.Received.Body.(*wire.LogAck); !ok || ack.Barrier == 0 {
		return
	}
	for _, r := range records { // only a leader receives the response to a barrier
		if e := r.entry; e != nil && len(e.Versions) == 0 && termOf(e.Prev) == termOf(e.ID) {
			s.reach(EmptyEntry)
		} else if e != nil && len(e.Versions) == 0 {
			s.reach(TermBegun)
		}
	}
}

// noteCoordinatorPhase records the phase that a request of this node shows. step is nil if the request has none.
func (s *stepChecker) noteCoordinatorPhase(f *wire.Forward, step *hidden.Step) {
	switch {
	case step == nil || f.Client != 0:
	case step.Kind == hidden.Lock:
		if s.reach(LockSent); s.clusterTransactions().hasCommit[step.Attempt.Decision] {
			s.reach(LockRepeated)
		}
	case step.Kind == hidden.Decide && step.Proposal.Verdict == hidden.Committed, step.Kind == hidden.Commit:
		s.reach(CommitProposed)
	case step.Kind == hidden.Resolve && step.Attempt.Life == s.Incarnation:
		s.reach(ResolveSent)
	}
}
