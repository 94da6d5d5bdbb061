package core

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// receiveAppend handles a message from the leader of the current term.
func (s *shardLogs) receiveAppend(l *shardLog, from int, a *wire.LogAppend) {
	s.stepDown(l)
	l.leader, l.due, l.wanted, l.commit = s.incarnationOf(from), 0, false, max(l.commit, a.Commit)
	if a.Barrier != 0 { // the response does not wait for a sync, so it must not acknowledge entries
		s.sendToMember(from, l.savedAt, &wire.LogAck{LogHeader: l.header(), Barrier: a.Barrier, Have: s.appliedInLogSlots(l)})
	}
	if a.Entry == nil {
		return
	}
	at, isDuplicate := searchEntry(l.pending, a.Entry.ID)
	if !isDuplicate {
		l.pending = slices.Insert(l.pending, at, a.Entry)
	}
	// A state transfer can replace committed entries. The few others must stay, or the log could never continue.
	size := 0
	for i, e := range slices.Backward(l.pending) {
		if e.ID <= l.commit && (size > s.config.MaxBufferedSize || len(l.pending)-i > s.config.MaxBuffered) {
			l.pending = slices.Delete(l.pending, 0, i+1)
			break
		}
		size += versionBytes(e.Versions)
	}
}

func searchEntry(entries []*wire.LogEntry, id uint64) (at int, found bool) {
	return slices.BinarySearchFunc(entries, id, func(e *wire.LogEntry, id uint64) int { return cmp.Compare(e.ID, id) })
}

// follow appends the received entries that it can, applies those that are committed, and acknowledges them. It also
// passes waiting commands on to the leader.
func (s *shardLogs) follow(l *shardLog) {
	leader := s.configuration.MemberOf(l.leader)
	if leader < 0 || leader == s.self || !s.detector.Up(leader) {
		l.pending, l.ackDue = nil, false
	}
	for len(l.pending) > 0 && s.acceptEntry(l, l.pending[0], leader) {
		l.pending, l.ackDue, l.repairAt = slices.Delete(l.pending, 0, 1), true, 0
	}
	if len(l.pending) == 0 {
		l.repairAt = 0
	}
	s.commitThrough(l, l.commit)
	match := l.lastID()
	if termOf(match) != l.term {
		match = 0 // entries of earlier terms are committed only together with one of this term
	}
	// A leader syncs an entry before it sends it. So the entry is committed if the leader and this node are a quorum.
	if l.ackDue && s.configuration.IsQuorum(l.ShardLog, func(voter int) bool { return voter == l.self || l.Voters[voter] == l.leader }) {
		s.commitThrough(l, match)
	}
	s.persistEntries(l)
	if l.ackDue && match != 0 {
		s.sendToMember(leader, s.latestPosition(), &wire.LogAck{LogHeader: l.header(), Match: match})
	}
	l.ackDue = false
	if l == s.open && s.commands.len() > 0 && s.availableLeader(l) >= 0 {
		for _, c := range s.commands.all() {
			if c.awaitsLeader() {
				s.host.routeCall(c)
			}
		}
	}
}

// acceptEntry appends e, an entry from the current leader, and reports whether the log now includes it. It needs the
// previous entry, and all writes that the leader had. So every dependency of a committed entry is on a quorum.
func (s *shardLogs) acceptEntry(l *shardLog, e *wire.LogEntry, leader int) bool {
	if _, known := searchEntry(l.entries, e.ID); known || e.ID <= l.applied {
		return true
	}
	keep, follows := searchEntry(l.entries, e.Prev)
	if follows {
		keep++
	} else if e.Prev != l.applied {
		if l.commit <= l.applied { // the leader will send the missing entry again
			l.repairAt = 0
		} else {
			s.repairSoon(l, causal.Dot{Replica: l.id, Seq: l.commit}, s.slowestSlot(l), leader)
		}
		return false
	}
	if !s.awaitWrites(l, e.Needs, leader) {
		return false
	}
	s.truncate(l, keep)
	l.entries = append(l.entries, e)
	s.clocks.observeTimestamp(e.Time, l.leader) // persisted with the entry, or when it is applied
	return true
}
