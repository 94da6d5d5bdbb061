package shardlog

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// receiveAppend handles a message from the leader of the current term.
func (l *Log) receiveAppend(from view.IncarnationID, a *wire.LogAppend) {
	l.stepDown()
	l.leader = from
	l.due = 0
	l.wanted = false
	l.commit = max(l.commit, a.Commit)
	if a.Barrier != 0 { // the response does not wait for a sync, so it must not acknowledge entries
		l.observeBarrier(a.Barrier)
		l.replica.Send(from, l.savedAt, &wire.LogAck{LogHeader: l.header(), Barrier: a.Barrier, Have: l.appliedInSlots()})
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
		if e.ID <= l.commit && (size > l.config.MaxBufferedSize || len(l.pending)-i > l.config.MaxBuffered) {
			l.pending = slices.Delete(l.pending, 0, i+1)
			break
		}
		size += sizeOf(e)
	}
}

func searchEntry(entries []*wire.LogEntry, id uint64) (at int, found bool) {
	return slices.BinarySearchFunc(entries, id, func(e *wire.LogEntry, id uint64) int { return cmp.Compare(e.ID, id) })
}

// follow is the first stage of a follower or candidate. It appends the received entries that it can, and applies those
// that the leader has committed.
func (l *Log) follow() stage {
	if !l.isPeerUp(l.leader) {
		l.pending, l.ackDue = nil, false
	}
	for len(l.pending) > 0 && l.acceptEntry(l.pending[0]) {
		l.pending, l.ackDue, l.repairAt = slices.Delete(l.pending, 0, 1), true, 0
	}
	if len(l.pending) == 0 {
		l.repairAt = 0
	}
	l.commitThrough(l.commit)
	return (*Log).commitOnAppend
}

// match returns the id up to which this node acknowledges the leader's log. Entries of earlier terms are committed only
// together with one of this term.
func (l *Log) match() uint64 {
	if termOf(l.lastID()) != l.term {
		return 0
	}
	return l.lastID()
}

// commitOnAppend commits the appended entries if the leader and this node are a quorum. That is safe because a leader
// syncs an entry before it sends it.
func (l *Log) commitOnAppend() stage {
	if l.ackDue && l.configuration.IsQuorum(l.ShardLog, func(voter int) bool { return voter == l.self || l.Voters[voter] == l.leader }) {
		l.commitThrough(l.match())
	}
	return (*Log).acknowledge
}

// acknowledge persists the appended entries, and acknowledges them once they are durable.
func (l *Log) acknowledge() stage {
	l.persistEntries()
	if l.ackDue && l.match() != 0 {
		l.replica.Send(l.leader, l.replica.Latest(), &wire.LogAck{LogHeader: l.header(), Match: l.match()})
	}
	l.ackDue = false
	l.ready.Forward = l == l.open && l.in.Unevaluated && l.AvailableLeader() != 0
	return (*Log).campaign
}

// acceptEntry appends e, an entry from the current leader, and reports whether the log now includes it. It needs the
// previous entry, and all writes that the leader had. So every dependency of a committed entry is on a quorum.
func (l *Log) acceptEntry(e *wire.LogEntry) bool {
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
			l.repairSoon(causal.Dot{Replica: l.id, Seq: l.commit}, l.slowestSlot(), l.leader)
		}
		return false
	}
	if !l.awaitWrites(e.Needs, l.leader) {
		return false
	}
	l.truncate(keep)
	l.entries = append(l.entries, e)
	l.replica.ObserveTime(e.Time, l.leader) // persisted with the entry, or when it is applied
	return true
}
