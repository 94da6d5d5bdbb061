package protocol

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A leader may respond to a command without an entry, as Raft does for a read (section 6.4 of the thesis). So before
// any response, a quorum must have confirmed its term after the command arrived, and it must have applied all that was
// committed by then. These checks see the commands that another node has forwarded.

// commandID identifies a forwarded command.
type commandID struct {
	from    view.IncarnationID
	counter uint64
}

// command is a forwarded command that a process has yet to respond to.
type command struct {
	key       string
	barriers  int          // how many the process had begun when it arrived
	committed []causal.Dot // the last committed entry of each log of its key at that time
	isSole    bool         // the process has been the only voter of such a log, which needs no messages
}

type barrierID struct {
	log          *log
	term, number uint64
}

// barrier is a barrier that a process has begun in an open log, with the responses to it.
type barrier struct {
	log       *log
	slots     *shard.Set
	responses map[view.IncarnationID][]causal.Coverage // the applied vector in each response of a voter
}

// needsBarrier reports whether f is a command that reads keys which plain writes can change.
func needsBarrier(f *wire.Forward) bool {
	if !f.If.Asked || f.Op != wire.OpStep {
		return f.If.Asked
	}
	step := stepOf(f)
	return step != nil && (step.Kind == hidden.Apply && !step.Change.IsQueueing() || step.Kind == hidden.Transact ||
		step.Kind == hidden.Lock || step.Kind == hidden.Commit)
}

// noteReceived records an arriving command, or a response to a barrier.
func (s *stepChecker) noteReceived(m *wire.Message) {
	switch body := m.Body.(type) {
	case *wire.Forward:
		if id := (commandID{m.From, body.Counter}); !s.arrived[id] && needsBarrier(body) {
			setEntry(&s.arrived, id, true)
			c := &command{key: body.Key, barriers: len(s.barriers)}
			for i := range s.Configuration.Logs {
				if config := &s.Configuration.Logs[i]; config.Slots.Has(shard.SlotOf(c.key)) {
					c.committed = append(c.committed, causal.Dot{Replica: config.Replica, Seq: s.logOf(config.Replica).head})
				}
			}
			setEntry(&s.commands, id, c)
		}
	case *wire.LogAck:
		if b := s.barrierOf[barrierID{s.logOf(body.Log), body.Term, body.Barrier}]; b != nil {
			setEntry(&b.responses, m.From, append(b.responses[m.From], body.Have))
		}
	}
}

// noteSoleVoters marks the commands for which this node needs no other voter.
func (s *stepChecker) noteSoleVoters() {
	for i := range s.Configuration.Logs {
		if config := &s.Configuration.Logs[i]; len(config.Voters) == 1 && config.Voters[0] == s.Incarnation {
			for _, c := range s.commands {
				c.isSole = c.isSole || config.Slots.Has(shard.SlotOf(c.key))
			}
		}
	}
}

// checkSent records the barriers that this node begins and the commands that it passes on, and checks its responses.
func (s *stepChecker) checkSent(m *wire.Message) error {
	switch body := m.Body.(type) {
	case *wire.LogAppend:
		l := s.logOf(body.Log)
		id, config := barrierID{l, body.Term, body.Barrier}, s.Configuration.Log(body.Log)
		if body.Barrier != 0 && s.barrierOf[id] == nil && config != nil && config.Stage == view.Serving {
			b := &barrier{log: l, slots: &config.Slots}
			s.barriers = append(s.barriers, b)
			setEntry(&s.barrierOf, id, b)
		}
		return s.checkLeader(l, body.Term)
	case *wire.Forward: // its next node is checked instead
		for id, c := range s.commands {
			if body.If.Asked && c.key == body.Key {
				delete(s.commands, id)
			}
		}
	case *wire.Reply:
		id := commandID{m.To, body.Counter}
		if c := s.commands[id]; c != nil && body.Status != wire.StatusWaiting {
			if delete(s.commands, id); body.Status.RevealsState() {
				return s.checkResponse(c)
			}
		}
	}
	return nil
}

// checkResponse checks that this node may respond with the result of a command.
func (s *stepChecker) checkResponse(c *command) error {
	slot := shard.SlotOf(c.key)
	have := s.Applied.At(slot)
	isApplied := func(need causal.Vector) bool {
		_, isMissing := s.Configuration.Missing(slot, have, slices.DeleteFunc(need.Clone(), s.hasUnknownFinal))
		return !isMissing || have == nil // it may have handed over the slot since it evaluated the command
	}
	for _, dot := range c.committed {
		if dot.Seq != 0 && !isApplied(causal.Vector{dot}) {
			return s.logOf(dot.Replica).errorf("%s responds to a command on %q without entry %s, which was committed before the command arrived", s.Incarnation, c.key, name(dot.Seq))
		}
	}
	if c.isSole || slices.ContainsFunc(s.barriers[c.barriers:], func(b *barrier) bool {
		return b.slots.Has(slot) && b.log.isQuorum(s.Configuration, func(v view.IncarnationID) bool {
			return v == s.Incarnation || slices.ContainsFunc(b.responses[v], func(theirs causal.Coverage) bool { return isApplied(theirs.At(slot)) })
		})
	}) {
		return nil
	}
	return fmt.Errorf("%s responds to a command on %q, but has completed no barrier that began after the command arrived", s.Incarnation, c.key)
}

// hasUnknownFinal reports whether a write belongs to a dead replica id whose final is being determined. A lower final
// may have been in force when a command was evaluated (SPEC §13).
func (s *stepChecker) hasUnknownFinal(dot causal.Dot) bool {
	for a := range s.Configuration.Writers {
		if a.Replica == dot.Replica {
			return a.Dead && !a.Fixed
		}
	}
	return false
}
