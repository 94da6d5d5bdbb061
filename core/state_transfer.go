package core

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// transferManager gets from other replicas what this node lacks, and answers their pulls.
type transferManager struct {
	*replicaState
	host interface {
		detectDataLoss(causal.Coverage) bool
		installed()
	}
	collector *collector
	logged    string // the last alarm about slots that nobody serves
	transferState
}

// transferState are those that this node makes. They end with its membership.
type transferState struct {
	lastID uint64    // number of the last copy, not used by an earlier boot
	repair *transfer // of what is missing here and there, nil for none
	full   *transfer // of everything in slots that are new here, nil for none

	installed Position // of the last one that came; zero for none

	// Copies in a row that brought nothing: the replica that has the write may be away. Each source is asked at once, then all rest.
	emptyRepairs int
	backoffUntil time.Duration

	// Keys that the last reshard made necessary to copy.
	copied, toCopy uint64
	abandoned      uint64 // of toCopy, those of copies that were given up and have not been begun anew
}

// transfer is a copy under way: state and coverage of one source in one of its boots, staged until
// it is whole. A copy of two sources, or half of one, would claim writes that it has not got.
type transfer struct {
	id         uint64
	full       bool // of everything, also of what retired replicas wrote; else of what is missing here
	forReshard bool // a full one, of slots that a reshard brings here
	catchingUp bool // what the source got while the copy was made is all that is missing
	source     int
	slots      shard.Set
	complete   shard.Set     // of them, those of which the source has everything
	want       causal.Dot    // why it was begun; zero for a full one
	wantSlot   shard.Slot    // where
	due        time.Duration // when the next part is asked for, perhaps again
	attempts   int           // times that the next part was asked for
	have       causal.Vector // what the source need not send
	after      Position      // when that is durable
	boot       uint64
	cursor     uint64
	staged     *store.Copy // nil: nothing came yet
	gotWant    bool        // the write that it was begun for came

	keys, copied uint64 // if it moves slots: what is to be copied, and what of it has come
	split        bool   // keys are also those of slots that were put off
}

// check compares what is to be copied with what has been: the difference is what the copy under way has yet to bring, and what
// others did not come to. And a copy brings what it was begun for.
func (c *transferState) check() error {
	left := c.abandoned
	if t := c.full; t != nil {
		left += t.keys - t.copied
		if came := t.staged; came != nil && t.forReshard && !t.catchingUp && t.copied != uint64(came.Len()) {
			return fmt.Errorf("%d keys of a copy are counted, and %d have come", t.copied, came.Len())
		}
	}
	if c.toCopy-c.copied != left {
		return fmt.Errorf("%d of %d keys are said to be copied, and %d are left", c.copied, c.toCopy, int64(left))
	}
	if t := c.repair; t != nil && !t.slots.Has(t.wantSlot) {
		return fmt.Errorf("a copy is to bring the write %s, and leaves its slot out", t.want)
	}
	return nil
}

// find is the copy under way that has a number, nil for none.
func (c *transferManager) find(id uint64) *transfer {
	for _, t := range []*transfer{c.repair, c.full} {
		if t != nil && t.id == id {
			return t
		}
	}
	return nil
}

// started tells whether versions have come.
func (t *transfer) started() bool { return t != nil && t.staged != nil && t.staged.Len() > 0 }

// maxPullAttempts is how often one source is asked for one part. The answer to the first time is as good as
// any, so that a copy makes progress over a link that is slower than the retry interval.
const maxPullAttempts = 4

// pull begins a copy to get a write that is missing in a slot: from preferred, if that is not -1;
// else from one that told that it has it, or its origin, or any. One such copy goes on at a time:
// what still misses something when it ends asks again.
func (c *transferManager) pull(missing causal.Dot, slot shard.Slot, preferred int) {
	if c.readOnly || c.repair != nil || !c.complete.Has(slot) || !c.active.Has(slot) {
		return // a slot that is new here gets a full copy, one that is given up nothing more
	}
	if preferred < 0 && c.emptyRepairs >= len(c.sources) && c.mono < c.backoffUntil {
		return
	}
	source := c.siblingAt(preferred, slot)
	if source == nil {
		source = c.sourceFor(missing, slot)
	}
	if source == nil {
		return
	}
	t := &transfer{source: source.member, want: missing, wantSlot: slot}
	for i := range c.store.Have() {
		if p := &c.store.Have()[i]; p.Slots.Has(slot) {
			t.slots = p.Slots.Intersect(&source.slots)
			t.slots = t.slots.Intersect(&c.complete) // it brings nothing of what retired, which slots that are new lack
		}
	}
	// What is durable is not sent again, and the pull leaves at once. Only for what a copy has just brought it waits: that takes less
	// than to get it once more.
	t.have = c.advertised.have.Least(&t.slots)
	if c.installed > c.advertised.at {
		t.have, t.after = c.store.Have().Least(&t.slots), c.latest()
	}
	c.repair = t
	c.begin(t)
}

// begin asks for the first part of a copy.
func (c *transferManager) begin(t *transfer) {
	c.lastID++
	t.id = c.lastID
	c.pullPart(t)
}

// sourceFor picks a source that is up; nil when there is none. Each copy begins its search at
// another one, so that a bad choice is not made again and again.
func (c *transferManager) sourceFor(missing causal.Dot, slot shard.Slot) *sibling {
	var found *sibling
	for i := range c.sources {
		s := &c.sources[(i+int(c.lastID%uint64(len(c.sources))))%len(c.sources)]
		switch {
		case !c.detector.Up(s.member) || !s.slots.Has(slot):
		case c.peers[s.member].have.At(slot).Covers(missing):
			return s
		case found == nil || c.ownsReplica(s.member, missing.Replica):
			found = s
		}
	}
	return found
}

// pullPart asks for the next part of a copy under way.
func (c *transferManager) pullPart(t *transfer) {
	t.attempts++
	t.due = c.mono + c.config.RetryInterval
	pull := &wire.Pull{Transfer: t.id, Full: t.full && !t.catchingUp, Slots: t.slots, Have: t.have, Boot: t.boot, Cursor: t.cursor}
	if pull.Full && pull.Cursor == 0 {
		pull.Watermark, t.after = max(c.collector.watermark.Clock, 1), c.collector.raised
	}
	c.send(t.source, t.after, pull)
}

// resendPulls repeats a question that a source may not have answered because its configuration was older.
func (c *transferManager) resendPulls(source int) {
	for _, t := range []*transfer{c.repair, c.full} {
		if t != nil && t.source == source && t.boot == 0 && t.attempts < maxPullAttempts {
			c.pullPart(t)
		}
	}
}

// isOutdated tells whether the watermark has passed the vector of a repair, and this node has the writes
// below it by now. No source answers that vector: it looks like that of a disk that has lied.
func (c *transferManager) isOutdated(t *transfer) bool {
	lacks := func(have causal.Vector) bool {
		_, lacks := c.missingIn(&t.slots, have, c.collector.watermark.Vector, true)
		return lacks
	}
	return t.boot == 0 && lacks(t.have) && !lacks(c.advertised.have.Least(&t.slots))
}

// alternativeSource is a member that has what the repair under way is for, if its source has announced its stop
// and answers no more; else -1. Requests would wait until that source counts as down.
func (c *transferManager) alternativeSource() int {
	t := c.repair
	if t == nil || !c.peers[t.source].stopping || c.mono < t.due-c.config.RetryInterval*3/4 {
		return -1
	}
	for i := range c.sources {
		if s := &c.sources[i]; c.available(s.member) && s.slots.Has(t.wantSlot) && c.peers[s.member].holds(t.wantSlot, t.want) {
			return s.member
		}
	}
	return -1
}

// retry asks again for parts that do not come, and after a while looks for other sources.
func (c *transferManager) retry() {
	if other := c.alternativeSource(); other >= 0 {
		t := c.repair
		c.repair = nil
		c.probe(ProbePullOtherSource)
		c.pull(t.want, t.wantSlot, other)
	}
	if t := c.repair; t != nil && c.mono >= t.due {
		switch {
		case c.isOutdated(t):
			c.repair = nil
			c.pull(t.want, t.wantSlot, -1)
		case c.detector.Up(t.source) && t.attempts < maxPullAttempts:
			c.pullPart(t)
		default:
			c.repair = nil
			if c.store.Have().At(t.wantSlot).Covers(t.want) {
				break
			}
			if source := c.sourceFor(t.want, t.wantSlot); source != nil && source.member != t.source {
				c.probe(ProbePullOtherSource)
			}
			c.pull(t.want, t.wantSlot, -1)
		}
	}
	if t := c.full; t != nil && c.mono >= t.due {
		if c.detector.Up(t.source) && t.attempts < maxPullAttempts {
			c.pullPart(t)
			return
		}
		c.abortFull()
		c.fetchMissing()
	}
}

// answerPull sends one part of a copy. It keeps no memory of the requester: the cursor says where
// to go on, and a cursor of an earlier boot starts the copy anew. Between nodes of different epochs
// the one may have retired a replica that the other one asks about, so they agree on the epoch first.
func (c *transferManager) answerPull(from int, epoch uint64, p *wire.Pull) {
	held := c.store.Have().Slots()
	if epoch != c.configuration.Epoch || p.Slots.IsEmpty() || !held.Contains(&p.Slots) {
		c.probe(ProbeSlotSet)
		return
	}
	if c.collector.withholds(from, p) {
		return
	}
	request := store.Request{Slots: p.Slots, Have: p.Have}
	if !p.Full {
		request.Gone = c.isRetired
	}
	state := &wire.State{Transfer: p.Transfer, Asked: p.Cursor, Boot: c.boot}
	cursor := p.Cursor
	if p.Boot != c.boot || cursor == 0 {
		state.First = true
		state.To = c.store.Have().Within(&p.Slots)
		state.Keys = c.store.LiveIn(&p.Slots)
		if p.Full {
			state.Whole = c.complete.Intersect(&p.Slots)
		}
		cursor = 0
		if p.Cursor != 0 {
			c.probe(ProbePullRestarted)
		}
	}
	state.Versions, state.Cursor, state.Last = c.store.Part(cursor, &request, c.config.ChunkBytes)
	c.send(from, c.latest(), state)
}

// progress sums up what all members say of their full copies.
func (c *transferManager) progress() Progress {
	p := Progress{Moved: c.copied, ToMove: c.toCopy}
	for i := range c.peers {
		p.Moved += c.peers[i].copied
		p.ToMove += c.peers[i].toCopy
	}
	return p
}

// progress says how far the last reshard has come.
func (c *transferManager) progressOfReshard() Progress {
	p := c.progress()
	switch c.configuration.Reshard.Phase {
	case view.Copying:
		p.Phase = PhaseCopying
	case view.Switched:
		for i := range c.configuration.Assignments {
			if c.configuration.Assignments[i].Stage == view.Closed {
				p.Phase = PhaseSwitched
			}
		}
	case view.NoReshard, view.Aborted:
	}
	p.ToMove = max(p.ToMove, p.Moved)
	return p
}
