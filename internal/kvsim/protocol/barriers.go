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
	isSole    bool         // the process has been a quorum of such a log by itself, which needs no messages
}

// barrier is a barrier that a process has begun, with the responses to it.
type barrier struct {
	log          *log
	term, number uint64
	responses    map[view.IncarnationID][]causal.Coverage // the applied vector in each response of a voter
}

// needsBarrier reports whether f is a command that reads keys which plain writes can change.
func needsBarrier(f *wire.Forward) bool {
	if !f.If.Asked || f.Op != wire.OpStep {
		return f.If.Asked
	}
	step, err := hidden.ReadStep(f.Value)
	return err == nil && (step.Kind == hidden.Apply && !step.Change.IsQueueing() || step.Kind == hidden.Transact || step.Kind == hidden.Lock)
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
		if b := s.findBarrier(s.logOf(body.Log), body.Term, body.Barrier); b != nil {
			setEntry(&b.responses, m.From, append(b.responses[m.From], body.Have))
		}
	}
}

func (s *stepChecker) findBarrier(l *log, term, number uint64) *barrier {
	for i := len(s.barriers) - 1; i >= 0 && number != 0 && s.barriers[i].number >= number; i-- {
		if b := &s.barriers[i]; b.log == l && b.term == term && b.number == number {
			return b
		}
	}
	return nil
}

// noteSoleQuorums marks the commands for which this node needs no other voter.
func (s *stepChecker) noteSoleQuorums() {
	for i := 0; i < len(s.Configuration.Logs) && len(s.commands) > 0; i++ {
		if l := s.logOf(s.Configuration.Logs[i].Replica); l.isQuorum(s.Configuration, func(v view.IncarnationID) bool { return v == s.Incarnation }) {
			for _, c := range s.commands {
				c.isSole = true
			}
		}
	}
}

// checkSent records the barriers that this node begins and the commands that it passes on, and checks its responses.
func (s *stepChecker) checkSent(m *wire.Message) error {
	switch body := m.Body.(type) {
	case *wire.LogAppend:
		l := s.logOf(body.Log)
		if body.Barrier != 0 && s.findBarrier(l, body.Term, body.Barrier) == nil {
			s.barriers = append(s.barriers, barrier{log: l, term: body.Term, number: body.Barrier})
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
		_, isMissing := s.Configuration.Missing(slot, have, need)
		return !isMissing || have == nil // it may have handed over the slot since it evaluated the command
	}
	for _, dot := range c.committed {
		if dot.Seq != 0 && !isApplied(causal.Vector{dot}) {
			return s.logOf(dot.Replica).errorf("%s responds to a command on %q without entry %s, which was committed before the command arrived", s.Incarnation, c.key, name(dot.Seq))
		}
	}
	if c.isSole || slices.ContainsFunc(s.barriers[c.barriers:], func(b barrier) bool {
		return b.log.isQuorum(s.Configuration, func(v view.IncarnationID) bool {
			return v == s.Incarnation || slices.ContainsFunc(b.responses[v], func(theirs causal.Coverage) bool { return isApplied(theirs.At(slot)) })
		})
	}) {
		return nil
	}
	return fmt.Errorf("%s responds to a command on %q, but has completed no barrier that began after the command arrived", s.Incarnation, c.key)
}
