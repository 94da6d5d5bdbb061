package protocol

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// stepChecker checks one step of a member.
type stepChecker struct {
	*Observer
	*Step
	*process
}

func (s *stepChecker) check() error {
	if s.configuration != s.Configuration {
		s.configuration = s.Configuration
		if t := s.clusterTransactions(); t.configuration == nil || t.configuration.Index < s.Configuration.Index {
			t.configuration = s.Configuration
		}
	}
	for i := range s.Output.Accepted {
		if w := &s.Output.Accepted[i]; w.Made != nil {
			s.clusterTransactions().recordIntents(w.Made)
		}
	}
	if m := s.Received; m != nil && concernsLogs(m) && m.Cluster == s.Configuration.Cluster && !m.IsRelayedBy(s.Incarnation) {
		if err := s.checkReceived(m); err != nil {
			return err
		}
		s.noteReceived(m)
	}
	if len(s.commands) > 0 {
		s.noteSoleVoters()
	}
	if out := s.Output; len(out.Records)+len(out.Accepted)+len(out.Probes)+len(out.Replies) > 0 {
		if err := s.checkWrites(); err != nil {
			return err
		}
	}
	for i := range s.Output.Sends {
		if m := s.Output.Sends[i].Message; concernsLogs(m) && !m.IsRelayedBy(s.Incarnation) {
			if err := cmp.Or(s.checkSent(m), s.checkDisowned(m)); err != nil {
				return err
			}
		}
	}
	return nil
}

// concernsLogs reports whether m is of a type that the checks examine. Most messages are not.
func concernsLogs(m *wire.Message) bool {
	switch m.Body.(type) {
	case *wire.Forward, *wire.Reply, *wire.LogVote, *wire.LogAck, *wire.LogAppend:
		return true
	default:
		return false
	}
}

// checkWrites checks the records and the writes of this step, and its responses to clients.
func (s *stepChecker) checkWrites() error {
	records := decodeRecords(s.Output.Records)
	for i := 0; i < len(s.Configuration.Logs) && len(s.Output.Records) > 0; i++ {
		if err := s.checkRecords(&s.Configuration.Logs[i], records); err != nil {
			return err
		}
	}
	s.noteLeaderPhases(records)
	if err := s.checkLogged(); err != nil {
		return err
	}
	return s.checkRejections()
}

// clusterTransactions returns the transactions of this node's cluster.
func (s *stepChecker) clusterTransactions() *transactions {
	cluster := s.Configuration.Cluster
	if s.transactions[cluster] == nil {
		setEntry(&s.transactions, cluster, new(transactions))
	}
	return s.transactions[cluster]
}

func (s *stepChecker) logOf(replica causal.ReplicaID) *log {
	id := logID{s.Configuration.Cluster, replica}
	l := s.logs[id]
	if l == nil {
		l = newLog(replica, s.clusterTransactions())
		setEntry(&s.logs, id, l)
	}
	if config := s.Configuration.Log(replica); config != nil {
		l.voters, l.transactions.hasGap = config.Voters, l.transactions.hasGap || config.Dead
	}
	return l
}

// setEntry sets an element of a map, which may be nil.
func setEntry[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = make(map[K]V)
	}
	(*m)[key] = value
}

// whenDurable calls record once the records of this step are durable, or never if a crash loses them.
func (s *stepChecker) whenDurable(record func() error) {
	s.pending, s.hasPending = append(s.pending, pendingFact{s.Output.Position, record}), true
}

// checkReceived checks that a message has not left its sender before the records that it reports were durable.
func (s *stepChecker) checkReceived(m *wire.Message) error {
	switch body := m.Body.(type) {
	case *wire.Forward:
		step := stepOf(body)
		if id := (commandID{m.From, body.Counter}); body.If.Asked && !s.arrived[id] {
			setEntry(&s.forwarded, id, requestIDsOf(m.From, body, step))
		}
		return s.clusterTransactions().checkRequest(cmp.Or(body.Client, m.From), body, step)
	case *wire.LogVote:
		l := s.logOf(body.Log)
		if vote := l.votes[voterTerm{m.From, body.Term}]; body.Granted && vote != m.To || !body.Response && vote != m.From {
			return l.errorf("voter %s has sent a vote in term %d that is not on its disk", m.From, body.Term)
		}
	case *wire.LogAck:
		if l := s.logOf(body.Log); !l.committed[body.Match] && !l.holds(m.From, body.Match) {
			return l.errorf("voter %s has acknowledged entry %s, but has not durably appended it during that term", m.From, name(body.Match))
		}
	case *wire.LogAppend:
		if l, e := s.logOf(body.Log), body.Entry; e != nil && l.entries[e.ID] == nil && !l.committed[e.ID] {
			return l.errorf("leader %s has sent entry %s before it was on its disk", m.From, name(e.ID))
		}
	}
	return nil
}

// checkLeader checks that this node may lead a term.
func (s *stepChecker) checkLeader(l *log, term uint64) error {
	self := s.Incarnation
	if leader := l.leaders[term]; leader == self {
		return nil
	} else if leader != 0 {
		return l.errorf("both %s and %s lead term %d", leader, self, term)
	}
	if !l.isQuorum(s.Configuration, func(v view.IncarnationID) bool { return v == self || l.votes[voterTerm{v, term}] == self }) {
		return l.errorf("%s leads term %d without the durable votes of a quorum", self, term)
	}
	l.leaders[term] = self
	s.reach(Elected)
	return nil
}

// checkRecords checks the votes and entries that this step has written to a log, and the entries that it has applied.
func (s *stepChecker) checkRecords(config *view.ShardLog, records []logRecord) error {
	l, self := s.logOf(config.Replica), s.Incarnation
	first := cmp.Or(s.terms[l], l.terms[self]) // the step has passed through the terms from first to term
	term := first
	for _, r := range records {
		switch {
		case r.replica != l.replica:
		case r.entry == nil:
			if term = r.term; r.vote != 0 && r.vote != self {
				s.reach(Voted)
			}
			setEntry(&s.terms, l, term)
			s.whenDurable(func() error { return l.recordVote(self, r.term, r.vote) })
		default:
			if err := s.checkAppended(l, config, r.entry); err != nil {
				return err
			}
			s.whenDurable(func() error { l.lastAppended[self] = r.entry.ID; return l.recordEntry(r.entry) })
			if termOf(r.entry.ID) == term {
				s.whenDurable(func() error { return l.recordHeld(self, r.entry.ID) })
			}
		}
	}
	for i := range s.Applied {
		if id := s.Applied[i].Vector.Get(l.replica); !l.committed[id] && id != s.applied[l] && s.Applied[i].Slots.Intersects(&config.Slots) {
			if err := s.checkApplied(l, config, id, first <= termOf(id) && termOf(id) <= term); err != nil {
				return err
			}
		}
	}
	if len(config.Finals) == 1 && !config.Dead { // it is sealed
		if id := l.commandAfter(config.Finals[0].Seq); id != 0 {
			return l.errorf("its final is %s, but the later entry %s is committed and writes keys", name(config.Finals[0].Seq), name(id))
		}
	}
	return nil
}

// checkApplied checks an entry that this node has applied, although no majority holds it durably yet. The node's own
// copy may complete the quorum if it has appended the entry during its term, because its outputs wait for the sync.
func (s *stepChecker) checkApplied(l *log, config *view.ShardLog, id uint64, isOwnTerm bool) error {
	self := s.Incarnation
	// A sole voter persists no entries, and shows only the last one of each step. A transfer can end at an earlier one.
	if l.entries[id] == nil && id < l.head && l.isQuorum(s.Configuration, func(v view.IncarnationID) bool { return l.holds(v, id) }) {
		l.committed[id] = true
		return nil
	}
	if !l.isQuorum(s.Configuration, func(v view.IncarnationID) bool { return l.holds(v, id) || v == self && isOwnTerm }) {
		return l.errorf("%s applies entry %s, which is not committed", self, name(id))
	}
	// Without a majority, the commit is recorded only after this node's sync, but other logs may act on it sooner.
	if !l.isQuorum(nil, func(v view.IncarnationID) bool { return l.holds(v, id) || v == self }) {
		l.transactions.hasGap = true
	}
	setEntry(&s.applied, l, id)
	if l.entries[id] == nil && l.isQuorum(s.Configuration, func(v view.IncarnationID) bool { return v == self }) {
		s.whenDurable(func() error { return l.commitOwnEntries(self) })
	}
	if isOwnTerm && slices.Contains(l.voters, self) {
		s.whenDurable(func() error { return l.recordHeld(self, id) })
	}
	s.whenDurable(func() error { return l.commit(id) })
	if e := l.entries[id]; e != nil {
		return s.checkDependencies(l, config, e)
	}
	return nil
}

// checkAppended checks an entry that this node has added to its log.
func (s *stepChecker) checkAppended(l *log, config *view.ShardLog, e *wire.LogEntry) error {
	if l.entries[e.ID] != nil {
		return s.checkDependencies(l, config, e)
	}
	if err := s.checkLeader(l, termOf(e.ID)); err != nil || len(e.Versions) == 0 {
		return err
	}
	if config.Stage == view.Closed {
		return l.errorf("its leader knows that it is closed, but appends the commands of entry %s", name(e.ID))
	}
	for i := range s.Configuration.Logs {
		earlier := &s.Configuration.Logs[i]
		if earlier.Replica >= l.replica || !earlier.Slots.Intersects(&config.Slots) {
			continue
		}
		if !earlier.Fixed {
			return l.errorf("its leader appends the commands of entry %s before the earlier log %d has a final", name(e.ID), earlier.Replica)
		}
		for _, final := range earlier.Finals {
			needs := causal.Coverage{{Slots: final.Slots, Vector: causal.Vector{{Replica: earlier.Replica, Seq: final.Seq}}}}
			if _, ok := s.findMissing(config, needs); ok {
				return l.errorf("its leader appends the commands of entry %s before it has applied the earlier log %d", name(e.ID), earlier.Replica)
			}
		}
	}
	return nil
}

// checkDependencies checks that this node has the writes that the leader of an entry had.
func (s *stepChecker) checkDependencies(l *log, config *view.ShardLog, e *wire.LogEntry) error {
	if dot, ok := s.findMissing(config, e.Needs); ok {
		return l.errorf("voter %s appends entry %s without the write %s, on which it depends", s.Incarnation, name(e.ID), dot)
	}
	return nil
}

// findMissing returns a write of needs that this node has not applied in the slots of a log, if there is one.
func (s *stepChecker) findMissing(config *view.ShardLog, needs causal.Coverage) (missing causal.Dot, ok bool) {
	for i := range needs {
		needed := needs[i].Slots.Intersect(&config.Slots)
		for j := range s.Applied {
			slots := needed.Intersect(&s.Applied[j].Slots)
			if slot, exists := slots.First(); exists {
				if missing, ok = s.Configuration.Missing(slot, s.Applied[j].Vector, needs[i].Vector); ok {
					return missing, true
				}
			}
		}
	}
	return missing, false
}
