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

// A state transfer arrives in parts. It is staged, and installed in the local store once it is complete (§8).

// receiveState stages one part of a transfer, and installs the transfer after the last part.
func (c *transferManager) receiveState(from int, epoch uint64, s *wire.State) {
	t := c.find(s.Transfer)
	switch {
	case t == nil || t.source != from || t.cursor != s.Asked || epoch != c.configuration.Epoch:
		return // late or duplicate
	case s.First && t.catchingUp && s.Boot != t.boot:
		t.attempts, t.due = maxPullAttempts, c.mono // the source has restarted, so its parts do not fit together: start a new transfer
		return
	case s.First:
		if sourceSlots := s.To.Slots(); !sourceSlots.Contains(&t.slots) {
			c.probe(ProbeSlotSet) // the part omits some slots, which must not count as transferred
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
			c.abandoned += t.keys - t.copied // the next transfer counts the remaining keys again
		} else {
			c.updateProgress(t, t.copied, t.copied) // keys may have been deleted or added meanwhile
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

// split leaves the slots that a large transfer has not reached to a later transfer. Each transfer is persisted as one
// unit, which costs memory and time. The source sends slots in order, so all slots up to the last version's have at
// least been started.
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

// updateBackoff counts consecutive repairs that brought nothing.
func (c *transferManager) updateBackoff(t *transfer) {
	if t.staged.Len() > 0 || !c.store.Applied().CoversAll(t.staged.To()) {
		c.emptyRepairs, c.backoffUntil = 0, 0
	} else {
		c.emptyRepairs, c.backoffUntil = c.emptyRepairs+1, c.mono+c.config.HeartbeatInterval/4
	}
}

// abortFull abandons the full transfer in progress, if any. Its keys still have to be transferred, and the next
// transfer counts them again.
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

// updateProgress sets the progress of a transfer for a reshard. It replaces the transfer's earlier counts, so that a
// restarted transfer is counted once.
func (c *transferManager) updateProgress(t *transfer, keys, copied uint64) {
	if !t.forReshard {
		return
	}
	c.toCopy += keys - t.keys - c.abandoned
	c.copied += copied - t.copied
	t.keys, t.copied, c.abandoned = keys, copied, 0
}

// continueOvertaken extends a transfer that contains versions newer than its vector, because the source received them
// during the transfer. It continues until the vector covers everything that the source has at the last part.
// Installing the transfer earlier would expose versions that the applied vector does not cover. If their authors then
// lost their data, these writes would be neither counted in a final nor sent to other replicas.
func (c *transferManager) continueOvertaken(t *transfer) {
	c.probe(ProbeInstallOvertaken)
	t.catchingUp, t.have, t.cursor = true, t.staged.To().Least(&t.slots), 0
	c.begin(t)
}

// pause delays the next part of a full transfer, to leave time for requests; no request is waiting for the transfer.
// The pause is proportional to the duration of the last part, so it grows when the nodes are busy.
func (c *transferManager) pause(t *transfer) {
	const times = 8 // multiple of the last part's duration
	took := c.mono - (t.due - c.config.RetryInterval)
	t.due = c.mono + min(times*took, c.config.CopyPause)
}

// install applies a complete transfer to the local store, as one atomic unit of records.
func (c *transferManager) install(t *transfer) {
	to := t.staged.To()
	if c.host.detectDataLoss(to) {
		return
	}
	had := c.store.Applied().At(t.wantSlot).Covers(t.want)
	if c.store.Applied().CoversAll(to) && t.staged.Len() == 0 && !t.full {
		return
	}
	position := c.markDirty()
	c.installed = position
	c.clock.Observe(t.staged.Clock())
	if t.full {
		c.complete = c.complete.Union(&t.complete)
		c.collector.expiredUpTo = max(c.collector.expiredUpTo, c.collector.watermark.Clock) // the source may have dropped their tombstones
		c.collector.rescan = c.collector.rescan || c.collector.below != 0                   // or it may have sent tombstones that can be dropped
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

// installed resumes everything that may have been waiting for a transfer: the report to the configuration log,
// streams and calls.
func (m *Machine) installed() {
	m.raft.nextReport = m.mono
	m.drain()
	for _, list := range m.waiting.missing {
		m.wake(list.replica)
	}
}

// fetchMissing fetches the data that this node needs before it may serve: first a full transfer of its new slots,
// then the last writes of closed replica ids.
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

// startFullTransfer starts a full transfer of slots that are new to this node. The source is an owner. If a slot has
// no owner, the node fetches it from each of its holders in turn, until one has the complete slot. If none has, the
// node starts with the union of their data. It waits for a holder that is down, which may have the only copy of a
// write of a retired replica id (§20).
func (c *transferManager) startFullTransfer() {
	fresh := c.active.Minus(&c.complete)
	if fresh.IsEmpty() { // the common case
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
		c.alarm("possible data loss: no node has a complete copy of %s; this node will serve the data that remains", pluralize(left.Len(), "slot"))
	}
}

// reportDownHolders raises an alarm that names the down members for which ownerless slots are waiting.
func (c *transferManager) reportDownHolders(down []string, slots int) {
	if len(down) == 0 {
		return
	}
	slices.Sort(down)
	text := fmt.Sprintf("no node has a complete copy of %s; the remaining data may be on %s (down), so this node is waiting: restart each such node, or delete it from the view",
		pluralize(slots, "slot"), strings.Join(down, ", "))
	if text != c.logged {
		c.logged = text
		c.alarm("%s", text)
	}
}

// classify restricts a full transfer to one kind of slot. Slots that this node needs in the current layout, for
// example after data loss, come first. Slots that it gains only through a reshard come afterwards.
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

// missingFinalWrite returns a write of a closed replica id that is within its final, and that this node lacks.
func (c *transferManager) missingFinalWrite() (missing causal.Dot, slot shard.Slot, ok bool) {
	for i := range c.configuration.Assignments {
		a := &c.configuration.Assignments[i]
		for j := range a.Finals { // empty until the replica id is closed and its final is known
			f := &a.Finals[j]
			for k := range c.store.Applied() {
				p := &c.store.Applied()[k]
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
