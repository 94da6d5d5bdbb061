package protocol

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// log holds the durable facts about one shard log.
type log struct {
	replica      causal.ReplicaID
	voters       []view.IncarnationID
	transactions *transactions // of its cluster

	terms   map[view.IncarnationID]uint64    // the latest term of each voter
	votes   map[voterTerm]view.IncarnationID // the candidate
	held    map[voterTerm]uint64             // the last entry of the term that the voter has appended during that term
	leaders map[uint64]view.IncarnationID    // by term

	lastAppended map[view.IncarnationID]uint64 // the entry that each voter has persisted last

	// entries has every entry that a voter has persisted. A voter that is a quorum by itself persists none.
	entries   map[uint64]*wire.LogEntry
	committed map[uint64]bool
	head      uint64 // the last committed entry

	writes map[uint64]*loggedWrite // by sequence number
}

type voterTerm struct {
	voter view.IncarnationID
	term  uint64
}

func newLog(replica causal.ReplicaID, t *transactions) *log {
	return &log{
		replica: replica, transactions: t, terms: make(map[view.IncarnationID]uint64), votes: make(map[voterTerm]view.IncarnationID),
		held: make(map[voterTerm]uint64), leaders: make(map[uint64]view.IncarnationID),
		lastAppended: make(map[view.IncarnationID]uint64),
		entries:      make(map[uint64]*wire.LogEntry), committed: map[uint64]bool{0: true},
	}
}

func termOf(id uint64) uint64 { return id / wire.IDsPerTerm }

// name formats the id of an entry as its term and its number in that term.
func name(id uint64) string { return fmt.Sprintf("%d.%d", termOf(id), id%wire.IDsPerTerm) }

func (l *log) errorf(format string, args ...any) error {
	return fmt.Errorf("shard log %d: %s", l.replica, fmt.Sprintf(format, args...))
}

// isQuorum reports whether the voters for which agrees is true are a majority, or all that are left after exactly half
// have ended according to c. If c is nil, only a majority counts.
func (l *log) isQuorum(c *view.Configuration, agrees func(view.IncarnationID) bool) bool {
	agreeing, ended, left := 0, 0, 0
	for _, voter := range l.voters {
		hasEnded := c != nil && c.HasEnded(voter)
		if hasEnded {
			ended++
		}
		if agrees(voter) {
			agreeing++
		} else if !hasEnded {
			left++
		}
	}
	return 2*agreeing > len(l.voters) || 2*ended == len(l.voters) && left == 0
}

// holds reports whether a voter has durably appended an entry, or a later one, during the entry's term.
func (l *log) holds(voter view.IncarnationID, id uint64) bool {
	return l.held[voterTerm{voter, termOf(id)}] >= id
}

// recordVote records that a voter has durably entered a term, and voted for a candidate unless that is zero.
func (l *log) recordVote(voter view.IncarnationID, term uint64, candidate view.IncarnationID) error {
	if earlier := l.votes[voterTerm{voter, term}]; earlier != 0 && earlier != candidate {
		return l.errorf("voter %s changes its vote in term %d from %s to %s", voter, term, earlier, candidate)
	}
	if term < l.terms[voter] {
		return l.errorf("voter %s goes back from term %d to %d", voter, l.terms[voter], term)
	}
	l.terms[voter], l.votes[voterTerm{voter, term}] = term, candidate
	return nil
}

// recordEntry records that an entry is on a disk.
func (l *log) recordEntry(e *wire.LogEntry) error {
	if known := l.entries[e.ID]; known != nil {
		if !bytes.Equal(wire.AppendLogEntry(nil, known), wire.AppendLogEntry(nil, e)) {
			return l.errorf("two different entries have the id %s", name(e.ID))
		}
		return nil
	}
	if previous := l.entries[e.Prev]; previous != nil && e.Time <= previous.Time {
		return l.errorf("entry %s has the time %s, but the entry before it has %s", name(e.ID), e.Time, previous.Time)
	}
	l.entries[e.ID] = e
	if _, ok := l.pathFromHead(e.ID); !ok && termOf(e.ID) > termOf(l.head) {
		return l.errorf("the leader of term %d appends entry %s without the committed entry %s", termOf(e.ID), name(e.ID), name(l.head))
	}
	return nil
}

// recordHeld records that a voter has durably appended an entry during the entry's term.
func (l *log) recordHeld(voter view.IncarnationID, id uint64) error {
	l.held[voterTerm{voter, termOf(id)}] = max(id, l.held[voterTerm{voter, termOf(id)}])
	if l.isQuorum(nil, func(v view.IncarnationID) bool { return l.holds(v, id) }) {
		return l.commit(id)
	}
	return nil
}

// commitOwnEntries records that a voter which is a quorum by itself has committed an entry of its own without persisting
// it. That commits the entries which it has appended in earlier terms, unless later ones have replaced them.
func (l *log) commitOwnEntries(voter view.IncarnationID) error {
	if last := l.lastAppended[voter]; last > l.head {
		return l.commit(last)
	}
	return nil
}

// commit records that an entry is committed, with all entries before it.
func (l *log) commit(id uint64) error {
	if l.committed[id] {
		return nil
	}
	path, ok := l.pathFromHead(id)
	if !ok {
		return l.errorf("the entries %s and %s are both committed, but neither follows the other", name(l.head), name(id))
	}
	for _, id := range slices.Backward(path) {
		l.committed[id], l.head = true, id
		if err := cmp.Or(l.commitWrites(l.entries[id]), l.transactions.apply(l.entries[id])); err != nil {
			return l.errorf("entry %s: %v", name(id), err)
		}
	}
	return nil
}

// pathFromHead returns the entries after the head up to id, the last one first, and reports whether id follows the head.
func (l *log) pathFromHead(id uint64) (path []uint64, ok bool) {
	for id > l.head {
		path = append(path, id)
		e := l.entries[id]
		if e == nil { // its only voter has applied it at once, so there is no other copy that could differ
			return path, true
		}
		id = e.Prev
	}
	return path, id == l.head
}

// commandAfter returns the first committed entry after the given one that writes keys, or zero.
func (l *log) commandAfter(final uint64) (first uint64) {
	for e := l.entries[l.head]; e != nil && e.ID > final; e = l.entries[e.Prev] {
		if len(e.Versions) > 0 {
			first = e.ID
		}
	}
	return first
}
