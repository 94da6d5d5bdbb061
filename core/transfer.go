package core

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// copier is what this node copies from others.
type copier struct {
	begun  uint64    // number of the last copy, not used by an earlier boot
	repair *transfer // of what is missing here and there, nil for none
	full   *transfer // of everything in slots that are new here, nil for none

	installed Position // of the last one that came; zero for none
	vain      vain

	// Keys that the last reshard made necessary to copy.
	copied, toCopy uint64
	lapsed         uint64 // of toCopy, those of copies that were given up and have not been begun anew
}

// vain counts copies in a row that brought nothing: who has what is missing may be away. Each source is asked at once, then all rest.
type vain struct {
	times int
	until time.Duration
}

// transfer is a copy under way: state and coverage of one source in one of its boots, staged until
// it is whole. A copy of two sources, or half of one, would claim writes that it has not got.
type transfer struct {
	id     uint64
	full   bool // of everything, also of what retired replicas wrote; else of what is missing here
	moves  bool // a full one, of slots that a reshard brings here
	ending bool // what the source got while the copy was made is all that is missing
	source int
	slots  shard.Set
	whole  shard.Set     // of them, those of which the source has everything
	want   causal.Dot    // why it was begun; zero for a full one
	at     shard.Slot    // where
	due    time.Duration // when the next part is asked for, perhaps again
	asked  int           // times that the next part was asked for
	have   causal.Vector // what the source need not send
	after  Position      // when that is durable
	boot   uint64
	cursor uint64
	staged *store.Copy // nil: nothing came yet
	wanted bool        // the write that it was begun for came

	keys, copied uint64 // if it moves slots: what is to be copied, and what of it has come
	rest         bool   // keys are also those of slots that were put off
}

// check compares what is to be copied with what has been: the difference is what the copy under way has yet to bring, and what
// others did not come to. And a copy brings what it was begun for.
func (c *copier) check() error {
	left := c.lapsed
	if t := c.full; t != nil {
		left += t.keys - t.copied
		if came := t.staged; came != nil && t.moves && !t.ending && t.copied != uint64(came.Len()) {
			return fmt.Errorf("%d keys of a copy are counted, and %d have come", t.copied, came.Len())
		}
	}
	if c.toCopy-c.copied != left {
		return fmt.Errorf("%d of %d keys are said to be copied, and %d are left", c.copied, c.toCopy, int64(left))
	}
	if t := c.repair; t != nil && !t.slots.Has(t.at) {
		return fmt.Errorf("a copy is to bring the write %s, and leaves its slot out", t.want)
	}
	return nil
}

// find is the copy under way that has a number, nil for none.
func (c *copier) find(id uint64) *transfer {
	for _, t := range []*transfer{c.repair, c.full} {
		if t != nil && t.id == id {
			return t
		}
	}
	return nil
}

// started tells whether versions have come.
func (t *transfer) started() bool { return t != nil && t.staged != nil && t.staged.Len() > 0 }

// maxAsked is how often one source is asked for one part. The answer to the first time is as good as
// any, so that a copy makes progress over a link that is slower than the retry interval.
const maxAsked = 4

// pull begins a copy to get a write that is missing in a slot: from preferred, if that is not -1;
// else from one that told that it has it, or its origin, or any. One such copy goes on at a time:
// what still misses something when it ends asks again.
func (m *Machine) pull(missing causal.Dot, slot shard.Slot, preferred int) {
	if m.noRoom || m.copier.repair != nil || !m.based.Has(slot) || !m.growing.Has(slot) {
		return // a slot that is new here gets a full copy, one that is given up nothing more
	}
	if v := &m.copier.vain; preferred < 0 && v.times >= len(m.sources) && m.mono < v.until {
		return
	}
	source := m.siblingAt(preferred, slot)
	if source == nil {
		source = m.sourceFor(missing, slot)
	}
	if source == nil {
		return
	}
	t := &transfer{source: source.member, want: missing, at: slot}
	for i := range m.store.Have() {
		if p := &m.store.Have()[i]; p.Slots.Has(slot) {
			t.slots = p.Slots.Intersect(&source.slots)
			t.slots = t.slots.Intersect(&m.based) // it brings nothing of what retired, which slots that are new lack
		}
	}
	// What is durable is not sent again, and the pull leaves at once. Only for what a copy has just brought it waits: that takes less
	// than to get it once more.
	t.have = m.claim.have.Least(&t.slots)
	if m.copier.installed > m.claim.at {
		t.have, t.after = m.store.Have().Least(&t.slots), m.latest()
	}
	m.copier.repair = t
	m.begin(t)
}

// begin asks for the first part of a copy.
func (m *Machine) begin(t *transfer) {
	m.copier.begun++
	t.id = m.copier.begun
	m.pullPart(t)
}

// siblingAt is the source that a member is for a slot, nil if it is none now.
func (m *Machine) siblingAt(member int, slot shard.Slot) *sibling {
	for i := range m.sources {
		if s := &m.sources[i]; s.member == member && m.detector.Up(member) && s.slots.Has(slot) {
			return s
		}
	}
	return nil
}

// sourceFor picks a source that is up; nil when there is none. Each copy begins its search at
// another one, so that a bad choice is not made again and again.
func (m *Machine) sourceFor(missing causal.Dot, slot shard.Slot) *sibling {
	var found *sibling
	for i := range m.sources {
		s := &m.sources[(i+int(m.copier.begun%uint64(len(m.sources))))%len(m.sources)]
		switch {
		case !m.detector.Up(s.member) || !s.slots.Has(slot):
		case m.peers[s.member].have.At(slot).Covers(missing):
			return s
		case found == nil || m.writes(s.member, missing.Replica):
			found = s
		}
	}
	return found
}

// writes tells whether a replica id is one of a member.
func (m *Machine) writes(member int, replica causal.ReplicaID) bool {
	a := m.configuration.Assignment(replica)
	return a != nil && a.Life == m.lifeOf(member)
}

// pullPart asks for the next part of a copy under way.
func (m *Machine) pullPart(t *transfer) {
	t.asked++
	t.due = m.mono + m.config.RetryInterval
	pull := &wire.Pull{Transfer: t.id, Full: t.full && !t.ending, Slots: t.slots, Have: t.have, Boot: t.boot, Cursor: t.cursor}
	if pull.Full && pull.Cursor == 0 {
		pull.Watermark, t.after = max(m.collector.watermark.Clock, 1), m.collector.raised
	}
	m.send(t.source, t.after, pull)
}

// askAgain repeats a question that a source may not have answered because its configuration was older.
func (m *Machine) askAgain(source int) {
	for _, t := range []*transfer{m.copier.repair, m.copier.full} {
		if t != nil && t.source == source && t.boot == 0 && t.asked < maxAsked {
			m.pullPart(t)
		}
	}
}

// expireCopies asks again for parts that do not come, and after a while looks for other sources.
func (m *Machine) expireCopies() {
	if t := m.copier.repair; t != nil && m.mono >= t.due {
		switch {
		case m.detector.Up(t.source) && t.asked < maxAsked:
			m.pullPart(t)
		default:
			m.copier.repair = nil
			if m.store.Have().At(t.at).Covers(t.want) {
				break
			}
			if source := m.sourceFor(t.want, t.at); source != nil && source.member != t.source {
				m.probe(ProbePullOtherSource)
			}
			m.pull(t.want, t.at, -1)
		}
	}
	if t := m.copier.full; t != nil && m.mono >= t.due {
		if m.detector.Up(t.source) && t.asked < maxAsked {
			m.pullPart(t)
			return
		}
		m.giveUpCopy()
		m.learn()
	}
}

// answerPull sends one part of a copy. It keeps no memory of the requester: the cursor says where
// to go on, and a cursor of an earlier boot starts the copy anew. Between nodes of different epochs
// the one may have retired a replica that the other one asks about, so they agree on the epoch first.
func (m *Machine) answerPull(from int, epoch uint64, p *wire.Pull) {
	held := m.store.Have().Slots()
	if epoch != m.configuration.Epoch || p.Slots.IsEmpty() || !held.Contains(&p.Slots) {
		m.probe(ProbeSlotSet)
		return
	}
	if m.withholds(from, p) {
		return
	}
	request := store.Request{Slots: p.Slots, Have: p.Have}
	if !p.Full {
		request.Gone = m.gone
	}
	state := &wire.State{Transfer: p.Transfer, Asked: p.Cursor, Boot: m.boot}
	cursor := p.Cursor
	if p.Boot != m.boot || cursor == 0 {
		state.First = true
		state.To = m.store.Have().Within(&p.Slots)
		state.Keys = m.store.LiveIn(&p.Slots)
		if p.Full {
			state.Whole = m.based.Intersect(&p.Slots)
		}
		cursor = 0
		if p.Cursor != 0 {
			m.probe(ProbePullRestarted)
		}
	}
	state.Versions, state.Cursor, state.Last = m.store.Part(cursor, &request, m.config.ChunkBytes)
	m.send(from, m.latest(), state)
}

// gone tells whether a replica id has retired: whoever holds one of its slots has all that it wrote there.
func (m *Machine) gone(replica causal.ReplicaID) bool {
	return m.configuration.Assignment(replica) == nil
}

// latest is the position of all state up to now, that of this Step included.
func (m *Machine) latest() Position {
	if m.dirty {
		return m.position + 1
	}
	return m.position
}
