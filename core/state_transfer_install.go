package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A copy comes part by part, and becomes a part of the store once it is whole.

// receiveState takes one part of a copy under way, and installs the copy when it is whole.
func (c *transferManager) receiveState(from int, epoch uint64, s *wire.State) {
	t := c.find(s.Transfer)
	switch {
	case t == nil || t.source != from || t.cursor != s.Asked || epoch != c.configuration.Epoch:
		return // late, or repeated
	case s.First && t.catchingUp && s.Boot != t.boot:
		t.attempts, t.due = maxPullAttempts, c.mono // what it told before it restarted is no part of this copy: another one begins
		return
	case s.First:
		if sourceSlots := s.To.Slots(); !sourceSlots.Contains(&t.slots) {
			c.probe(ProbeSlotSet) // it says nothing about some of the slots, which may not count as copied
			return
		}
		if t.catchingUp {
			t.staged.Follow(s.To.Within(&t.slots))
			break
		}
		t.boot, t.staged, t.gotWant = s.Boot, store.NewCopy(s.To.Within(&t.slots)), false
		t.complete = s.Whole.Intersect(&t.slots)
		c.updateProgress(t, s.Keys, 0)
	case s.Boot != t.boot:
		return
	}
	t.staged.Add(s.Versions)
	for i := range s.Versions {
		t.gotWant = t.gotWant || s.Versions[i].Dot == t.want
	}
	if !t.catchingUp {
		c.updateProgress(t, t.keys, t.copied+uint64(len(s.Versions)))
	}
	t.cursor, t.attempts = s.Cursor, 0
	if t.full && !t.catchingUp && !s.Last && t.staged.Bytes() >= c.config.CopyBytes {
		c.split(t, s.Versions)
	}
	switch {
	case s.Last && !s.First && t.staged.Overtaken(c.isRetired):
		c.continueOvertaken(t)
	case s.Last && t.full:
		if t.split {
			c.abandoned += t.keys - t.copied // the next copy says anew how many are left
		} else {
			c.updateProgress(t, t.copied, t.copied) // some keys may have been deleted meanwhile, and some come
		}
		c.full = nil
		c.install(t)
	case s.Last:
		c.repair = nil
		c.updateBackoff(t)
		c.install(t)
	case t.full && !t.catchingUp:
		c.pause(t)
	default:
		c.pullPart(t)
	}
}

// split leaves the slots that a large copy has not come to for another one: each is put on record as a whole, which takes memory
// and time. A source goes from slot to slot, so that all up to the one of the last version have come, or begun to.
func (c *transferManager) split(t *transfer, last []store.Version) {
	if len(last) == 0 {
		return
	}
	at := shard.SlotOf(last[len(last)-1].Key)
	slots := t.slots.UpTo(at)
	if slots == t.slots {
		return
	}
	c.probe(ProbeCopySplit)
	t.slots, t.split = slots, true
	t.complete = t.complete.Intersect(&slots)
	t.staged.Restrict(&slots)
}

// updateBackoff notes whether a copy brings anything.
func (c *transferManager) updateBackoff(t *transfer) {
	if t.staged.Len() > 0 || !c.store.Have().CoversAll(t.staged.To()) {
		c.emptyRepairs, c.backoffUntil = 0, 0
	} else {
		c.emptyRepairs, c.backoffUntil = c.emptyRepairs+1, c.mono+c.config.HeartbeatInterval/4
	}
}

// abortFull ends the full copy that is under way, if there is one. What it was to bring is still to be copied: the next
// one says anew how much that is.
func (c *transferManager) abortFull() {
	if t := c.full; t != nil {
		c.copied -= t.copied
		c.abandoned += t.keys
	}
	c.full = nil
}

func (c *transferManager) abortAll() {
	c.repair = nil
	c.abortFull()
}

// updateProgress notes how far a copy has come that moves slots, in the place of what was noted of it before: a copy that is
// made anew counts once.
func (c *transferManager) updateProgress(t *transfer, keys, copied uint64) {
	if !t.forReshard {
		return
	}
	c.toCopy += keys - t.keys - c.abandoned
	c.copied += copied - t.copied
	t.keys, t.copied, c.abandoned = keys, copied, 0
}

// continueOvertaken goes on with a copy to which the source added, while it made it, what the vector of the copy does
// not cover, until nothing is missing that the source has when it makes the last part. To install it
// as it is would show versions of which this node does not say that it has them: if their writers forget,
// nobody would count them, and nobody else get them.
func (c *transferManager) continueOvertaken(t *transfer) {
	c.probe(ProbeInstallOvertaken)
	t.catchingUp, t.have, t.cursor = true, t.staged.To().Least(&t.slots), 0
	c.begin(t)
}

// pause lets a full copy pause before its next part: nobody waits for it, and requests want to be served
// meanwhile. Where nodes are busy, parts take long and pauses are long.
func (c *transferManager) pause(t *transfer) {
	const times = 8 // as long as the last part took
	took := c.mono - (t.due - c.config.RetryInterval)
	t.due = c.mono + min(times*took, c.config.CopyPause)
}

// install makes a whole copy part of the store, as one unit of the log.
func (c *transferManager) install(t *transfer) {
	to := t.staged.To()
	if c.host.detectDataLoss(to) {
		return
	}
	had := c.store.Have().At(t.wantSlot).Covers(t.want)
	if c.store.Have().CoversAll(to) && t.staged.Len() == 0 && !t.full {
		return
	}
	position := c.markDirty()
	c.installed = position
	c.clock.Observe(t.staged.Clock())
	if t.full {
		c.complete = c.complete.Union(&t.complete)
		c.collector.expiredUpTo = max(c.collector.expiredUpTo, c.collector.watermark.Clock) // the source may have dropped them
		c.collector.rescan = c.collector.rescan || c.collector.below != 0                   // or may not, though they can go
		gave := &c.peers[t.source].transferred
		*gave = gave.Union(&t.slots)
	}
	n := c.store.Install(t.staged, c.isRetired, t.full, uint64(position), c.recorder())
	c.recordState()
	if n.Skipped {
		c.probe(ProbeInstallCovered)
	}
	if !t.full && !t.gotWant && !had && to.At(t.wantSlot).Covers(t.want) {
		c.probe(ProbePullOverwritten)
	}
	c.host.installed()
	c.fetchMissing()
}

// installed goes on with what may have waited for a copy: the configuration log, streams and calls.
func (m *Machine) installed() {
	m.raft.nextReport = m.mono
	m.drain()
	for _, list := range m.waiting.missing {
		m.wake(list.replica)
	}
}

// fetchMissing goes on with what this node has to get before it may serve: a full copy of the slots that
// are new here, then what closed replicas wrote last.
func (c *transferManager) fetchMissing() {
	if c.readOnly {
		return
	}
	if c.full == nil {
		c.startFullTransfer()
	}
	if c.repair != nil {
		return
	}
	if missing, slot, ok := c.missingFinalWrite(); ok {
		if c.configuration.Assignment(missing.Replica).Dead {
			c.probe(ProbeFinalRaised)
		}
		c.pull(missing, slot, -1)
	}
}

// startFullTransfer begins a full copy of slots that are new here: from an owner, or if nobody serves a slot from all
// who hold it, one after the other, until one of them has everything. If none has, what they have together
// is what is left. One that is down may be the only one to have a write of a replica that retired, and is
// waited for.
func (c *transferManager) startFullTransfer() {
	fresh := c.active.Minus(&c.complete)
	if fresh.IsEmpty() { // nearly always
		return
	}
	orphans, awaited, down := fresh, shard.Set{}, []string(nil)
	for i := range c.configuration.Assignments {
		if a := &c.configuration.Assignments[i]; a.Stage == view.Serving {
			orphans = orphans.Minus(&a.Slots)
		}
	}
	for i := range c.sources {
		s := &c.sources[(i+int(c.lastID%uint64(len(c.sources))))%len(c.sources)]
		more := s.slots.Intersect(&orphans)
		more = more.Minus(&c.peers[s.member].transferred)
		slots := s.serves.Intersect(&fresh)
		if slots.IsEmpty() {
			slots = more
		}
		switch {
		case slots.IsEmpty():
		case c.detector.Up(s.member):
			c.full = &transfer{full: true, source: s.member, slots: slots}
			c.classify(c.full)
			c.begin(c.full)
			return
		case !more.IsEmpty():
			awaited = awaited.Union(&more)
			down = append(down, c.addressOf(s.member))
		}
	}
	c.reportDownHolders(down, awaited.Len())
	if left := orphans.Minus(&awaited); !left.IsEmpty() {
		c.markDirty()
		c.complete = c.complete.Union(&left)
		c.recordState()
		c.probe(ProbeStartedEmpty)
		c.alarm("nobody has a full copy of %s any more: this node starts them from what is left of them", pluralize(left.Len(), "slot"))
	}
}

// reportDownHolders logs for whom slots wait that nobody serves.
func (c *transferManager) reportDownHolders(down []string, slots int) {
	if len(down) == 0 {
		return
	}
	slices.Sort(down)
	text := fmt.Sprintf("nobody has a full copy of %s any more; what is left of them may be with %s: this node waits until that is up again, or deleted",
		pluralize(slots, "slot"), strings.Join(down, ", "))
	if text != c.logged {
		c.logged = text
		c.alarm("%s", text)
	}
}

// classify makes a full copy one of slots that a reshard brings here or one of those that this node has to hold anyway,
// as after a loss of its memory; those first.
func (c *transferManager) classify(t *transfer) {
	var brought shard.Set
	for _, a := range c.configuration.AssignmentsOf(c.identity.Life) {
		if a.Target {
			brought = brought.Union(&a.Slots)
		}
	}
	for _, a := range c.configuration.AssignmentsOf(c.identity.Life) {
		if !a.Target && a.Stage != view.Closed {
			brought = brought.Minus(&a.Slots)
		}
	}
	if rest := t.slots.Minus(&brought); !rest.IsEmpty() {
		t.slots = rest
		return
	}
	t.forReshard = true
}

// missingFinalWrite finds a write of a closed replica that counts and that is missing here.
func (c *transferManager) missingFinalWrite() (missing causal.Dot, slot shard.Slot, ok bool) {
	for i := range c.configuration.Assignments {
		a := &c.configuration.Assignments[i]
		for j := range a.Finals { // of one that has closed, once it is known what counts
			f := &a.Finals[j]
			for k := range c.store.Have() {
				p := &c.store.Have()[k]
				common := p.Slots.Intersect(&f.Slots)
				common = common.Intersect(&c.complete)
				common = common.Intersect(&c.active)
				if slot, ok = common.First(); ok && p.Vector.Get(a.Replica) < f.Seq {
					return causal.Dot{Replica: a.Replica, Seq: f.Seq}, slot, true
				}
			}
		}
	}
	return causal.Dot{}, 0, false
}
