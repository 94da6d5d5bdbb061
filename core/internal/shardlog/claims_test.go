package shardlog_test

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// This file checks the rules that concern a single node, and reports the rest to the oracle. The numbers are those of
// the rules in SPEC §22.

// claim is a statement of a node about the cluster. It counts once a position is durable, since a crash may erase it
// before anyone has seen its effects.
type claim struct {
	after shardlog.Position
	check func(*oracle) error
}

func termOf(id uint64) uint64 { return id / wire.IDsPerTerm }

func (n *node) claim(after shardlog.Position, check func(*oracle) error) {
	n.claims = append(n.claims, claim{after, check})
}

func (n *node) fail(format string, args ...any) {
	err := fmt.Errorf(format, args...)
	n.claim(0, func(*oracle) error { return err })
}

// claimResults reports the entries that the last call has applied.
func (n *node) claimResults() {
	r, entries := &n.ready, n.applied
	n.applied = nil
	if !slices.EqualFunc(entries, r.Committed, func(e *wire.LogEntry, id uint64) bool { return e.ID == id }) {
		n.fail("Ready.Committed is %v, which does not match the %d applied entries", r.Committed, len(entries))
	}
	if r.Skipped != 0 {
		n.probes = append(n.probes, "skipped")
	}
	if len(entries) > 0 {
		log, term := r.Log, n.logs.Find(r.Log).Term()
		n.claim(r.After, func(o *oracle) error { return o.commit(log, term, entries) })
	}
}

func (n *node) claimOutcome(c *command, outcome shardlog.Outcome) {
	dot, saw := c.awaits, c.response.Saw
	isPassed := n.logs.Find(dot.Replica).LastApplied() >= dot.Seq
	if isPassed == (outcome == shardlog.Undecided) {
		n.fail("the outcome of %v is %d, but the log is applied up to %d", dot, outcome, n.logs.Find(dot.Replica).LastApplied())
	}
	if outcome == shardlog.Committed || outcome == shardlog.Replaced {
		n.claim(n.ready.After, func(o *oracle) error { return o.checkOutcome(dot, outcome == shardlog.Committed) })
	}
	if outcome == shardlog.Committed && c.logged {
		n.claim(n.ready.After, func(o *oracle) error { return o.checkDependencies(dot, saw) })
	}
}

// checkEvaluation checks that this node may evaluate a command in a log.
func (n *node) checkEvaluation(log causal.ReplicaID) {
	if log != openLog(n.config).Replica {
		n.fail("rule 20: a command is evaluated in log %d, which is closed", log)
	}
	term := n.logs.Find(log).Term()
	for k := range n.records {
		if k.log == log && k.entry != 0 && termOf(k.entry) < term {
			n.fail("rule 9: a command is evaluated in term %d, while an entry of an earlier term is not committed", term)
		}
	}
}

// checkStep checks the state and the messages at the end of a step.
func (n *node) checkStep(wrote bool) {
	sent := false
	for i := range n.outbox {
		switch o := &n.outbox[i]; o.Kind {
		case kindLog:
			sent = true
			n.checkMessage(o, &n.disk[max(o.after, n.in.Durable)])
		case kindSeal:
			seal := *o.Seal
			n.claim(o.after, func(o *oracle) error { return o.seal(seal) })
		}
	}
	if err := n.logs.Check(); err != nil {
		n.fail("%w", err)
	}
	if !wrote && !sent {
		return
	}
	if err := n.logs.CheckRestored(n.restore()); err != nil {
		n.fail("%w", err)
	}
	for i := range n.config.Logs {
		if l := n.logs.Find(n.config.Logs[i].Replica); l != nil && l.IsLeader() {
			term, life, clock := termKey{l.Replica, l.Term()}, n.life, n.hybrid.Highest()
			n.claim(n.Latest(), func(o *oracle) error { return o.lead(term, life, clock) })
		}
	}
}

// checkMessage checks a message against what is certain to be durable when it leaves.
func (n *node) checkMessage(o *outgoing, durable *image) {
	log := o.Body.Header().Log
	switch m := o.Body.(type) {
	case *wire.LogAppend:
		if m.Entry != nil && !durable.holds(log, m.Entry.ID) {
			n.fail("rule 16: entry %d is sent before it is durable", m.Entry.ID)
		}
	case *wire.LogAck:
		if m.Match != 0 && !durable.holds(log, m.Match) {
			n.fail("rule 18: entry %d is acknowledged before it is durable", m.Match)
		}
	case *wire.LogVote:
		if !m.Granted {
			return
		}
		saved := codec.NewReader(durable.records[recordKey{log: log}].value)
		if term, vote := saved.Uint(), view.IncarnationID(saved.Fixed64()); term < m.Term || term == m.Term && vote == 0 {
			n.fail("rule 8: a vote in term %d is sent before it is durable", m.Term)
		}
		vote, candidate := voteKey{termKey{log, m.Term}, n.life}, o.to
		n.claim(o.after, func(o *oracle) error { return o.vote(vote, candidate) })
	}
}
