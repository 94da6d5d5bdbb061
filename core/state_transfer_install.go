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

// A state transfer arrives in parts. The parts are buffered, and the transfer is installed in the local store once it
// is complete (§8).

// receiveTransferPart buffers one part of an incoming state transfer, and installs the transfer after the last part.
func (tm *transferManager) receiveTransferPart(from int, epoch uint64, s *wire.State) {
	t := tm.transferByID(s.Transfer)
	switch {
	case t == nil || t.source != from || t.cursor != s.Asked || epoch != tm.configuration.Epoch:
		return // late or duplicate
	case s.First && t.catchingUp && s.Boot != t.boot:
		t.attempts, t.due = maxPullAttempts, tm.mono // the source has restarted, so its parts do not fit together: start a new transfer
		return
	case s.First:
		if sourceSlots := s.To.Slots(); !sourceSlots.Contains(&t.slots) {
			tm.probe(ProbeSlotSet) // the part omits some slots, which must not count as transferred
			return
		}
		if t.catchingUp {
			t.staged.ExtendTarget(s.To.RestrictToSlots(&t.slots))
			break
		}
		t.boot, t.staged, t.gotWant = s.Boot, store.NewStagedTransfer(s.To.RestrictToSlots(&t.slots)), false
		t.complete = s.Whole.Intersect(&t.slots)
		tm.updateProgress(t, s.Keys, 0)
	case s.Boot != t.boot:
		return
	}
	t.staged.Add(s.Versions)
	for i := range s.Versions {
		t.gotWant = t.gotWant || s.Versions[i].Dot == t.want
	}
	if !t.catchingUp {
		tm.updateProgress(t, t.keys, t.copied+uint64(len(s.Versions)))
	}
	t.cursor, t.attempts = s.Cursor, 0
	if t.full && !t.catchingUp && !s.Last && t.staged.Bytes() >= tm.config.CopyBytes {
		tm.splitLargeTransfer(t, s.Versions)
	}
	switch {
	case s.Last && !s.First && t.staged.HasVersionsBeyondTarget(tm.isRetired):
		tm.extendTransferWithNewerWrites(t)
	case s.Last && t.full:
		if t.split {
			tm.abandoned += t.keys - t.copied // the next transfer counts the remaining keys again
		} else {
			tm.updateProgress(t, t.copied, t.copied) // keys may have been deleted or added meanwhile
		}
		tm.full = nil
		tm.installTransfer(t)
	case s.Last:
		tm.repair = nil
		tm.updateBackoff(t)
		tm.installTransfer(t)
	case t.full && !t.catchingUp:
		tm.delayNextPart(t)
	default:
		tm.requestNextPart(t)
	}
}

// splitLargeTransfer shortens a state transfer that has grown too large: the slots that it has not reached yet are left
// for a later transfer. Each transfer is persisted as one unit, which costs memory and time. The source sends slots in
// order, so all slots up to the last version's have at least been started.
func (tm *transferManager) splitLargeTransfer(t *stateTransfer, last []store.Version) {
	if len(last) == 0 {
		return
	}
	at := shard.SlotOf(last[len(last)-1].Key)
	slots := t.slots.UpTo(at)
	if slots == t.slots {
		return
	}
	tm.probe(ProbeCopySplit)
	t.slots, t.split = slots, true
	t.complete = t.complete.Intersect(&slots)
	t.staged.Restrict(&slots)
}

// updateBackoff counts consecutive incremental state transfers that returned no new writes, and delays the next
// transfer after each of them.
func (tm *transferManager) updateBackoff(t *stateTransfer) {
	if t.staged.Len() > 0 || !tm.store.Applied().CoversAll(t.staged.TargetCoverage()) {
		tm.emptyRepairs, tm.backoffUntil = 0, 0
	} else {
		tm.emptyRepairs, tm.backoffUntil = tm.emptyRepairs+1, tm.mono+tm.config.HeartbeatInterval/4
	}
}

// abortFullTransfer abandons the full transfer in progress, if any. Its keys still have to be transferred, and the next
// transfer counts them again.
func (tm *transferManager) abortFullTransfer() {
	if t := tm.full; t != nil {
		tm.copied -= t.copied
		tm.abandoned += t.keys
	}
	tm.full = nil
}

func (tm *transferManager) abortAllTransfers() {
	tm.repair = nil
	tm.abortFullTransfer()
}

// updateProgress sets the progress of a transfer for a reshard. It replaces the transfer's earlier counts, so that a
// restarted transfer is counted once.
func (tm *transferManager) updateProgress(t *stateTransfer, keys, copied uint64) {
	if !t.forReshard {
		return
	}
	tm.toCopy += keys - t.keys - tm.abandoned
	tm.copied += copied - t.copied
	t.keys, t.copied, tm.abandoned = keys, copied, 0
}

// extendTransferWithNewerWrites prolongs a state transfer during which the source received more writes, so that the
// transfer contains versions that its version vector does not include. It continues until the vector covers everything
// that the source has at the last part. Installing the transfer earlier would expose versions that the applied vector
// does not cover. If their authors then lost their data, these writes would be neither counted in the authors' last
// sequence numbers nor sent to other replicas.
func (tm *transferManager) extendTransferWithNewerWrites(t *stateTransfer) {
	tm.probe(ProbeInstallOvertaken)
	t.catchingUp, t.have, t.cursor = true, t.staged.TargetCoverage().MinVector(&t.slots), 0
	tm.beginTransfer(t)
}

// delayNextPart delays the next part of a full transfer, to leave time for requests; no request is waiting for the
// transfer. The pause is proportional to the duration of the last part, so it grows when the nodes are busy.
func (tm *transferManager) delayNextPart(t *stateTransfer) {
	const times = 8 // multiple of the last part's duration
	took := tm.mono - (t.due - tm.config.RetryInterval)
	t.due = tm.mono + min(times*took, tm.config.CopyPause)
}

// installTransfer applies a complete transfer to the local store, and persists it atomically.
func (tm *transferManager) installTransfer(t *stateTransfer) {
	to := t.staged.TargetCoverage()
	if tm.host.detectDataLoss(to) {
		return
	}
	had := tm.store.Applied().At(t.wantSlot).Covers(t.want)
	if tm.store.Applied().CoversAll(to) && t.staged.Len() == 0 && !t.full {
		return
	}
	position := tm.markDirty()
	tm.installed = position
	tm.clock.Observe(t.staged.Clock())
	if t.full {
		tm.complete = tm.complete.Union(&t.complete)
		tm.collector.expiredUpTo = max(tm.collector.expiredUpTo, tm.collector.watermark.Clock) // the source may have dropped their tombstones
		tm.collector.rescan = tm.collector.rescan || tm.collector.dropBelow != 0               // or it may have sent tombstones that can be dropped
		gave := &tm.peers[t.source].transferred
		*gave = gave.Union(&t.slots)
	}
	n := tm.store.Install(t.staged, tm.isRetired, t.full, uint64(position), tm.versionPersister())
	tm.persistReplicaState()
	if n.Skipped {
		tm.probe(ProbeInstallCovered)
	}
	isEntry := tm.configuration.Log(t.want.Replica) != nil // an entry of a shard log may have no version at all
	if !t.full && !t.gotWant && !had && !isEntry && to.At(t.wantSlot).Covers(t.want) {
		tm.probe(ProbePullOverwritten)
	}
	tm.host.resumeAfterTransfer()
	tm.fetchMissingData()
}

// resumeAfterTransfer resumes everything that may have been waiting for a state transfer: this node's progress report
// to the Raft log, buffered replicated writes, and client requests.
func (m *Machine) resumeAfterTransfer() {
	m.raft.nextReport = m.mono
	m.commands.unblock()
	m.applyBufferedBatches()
	for _, list := range m.waiting.missing {
		m.wakeCallsWaitingFor(list.replica)
	}
}

// fetchMissingData fetches the data that this node needs before it may serve: first a full transfer of its new slots,
// then the last writes of the former replicas of these slots.
func (tm *transferManager) fetchMissingData() {
	if tm.readOnly {
		return
	}
	if tm.full == nil {
		tm.startFullTransfer()
	}
	if tm.repair != nil {
		return
	}
	if missing, slot, ok := tm.findMissingWriteOfFormerReplica(); ok {
		if tm.configuration.Assignment(missing.Replica).Dead {
			tm.probe(ProbeFinalRaised)
		}
		tm.startRepair(missing, slot, -1)
	}
}

// startFullTransfer starts a full state transfer of slots that are new to this node. The source is an owner. If a slot
// has no owner, the node fetches it in turn from each member that holds some of it, until one has the complete slot. If
// none has, the node starts with the union of their data. It waits for such a member if it is down, since it may have
// the only copy of a write of a retired replica id (§13).
func (tm *transferManager) startFullTransfer() {
	fresh := tm.active.Minus(&tm.complete)
	if fresh.IsEmpty() { // the common case
		return
	}
	orphans, awaited, down := fresh, shard.Set{}, []string(nil)
	for i := range tm.configuration.Assignments {
		if a := &tm.configuration.Assignments[i]; a.Stage == view.Serving {
			orphans = orphans.Minus(&a.Slots)
		}
	}
	for i := range tm.sources {
		s := &tm.sources[(i+int(tm.lastID%uint64(len(tm.sources))))%len(tm.sources)]
		more := s.slots.Intersect(&orphans)
		more = more.Minus(&tm.peers[s.member].transferred)
		slots := s.serves.Intersect(&fresh)
		if slots.IsEmpty() {
			slots = more
		}
		switch {
		case slots.IsEmpty() || tm.hasBetterOwner(s.member, &slots):
		case tm.detector.Up(s.member):
			tm.full = &stateTransfer{full: true, source: s.member, slots: slots}
			tm.prioritizeTransferSlots(tm.full)
			tm.beginTransfer(tm.full)
			return
		case !more.IsEmpty():
			awaited = awaited.Union(&more)
			down = append(down, tm.addressOf(s.member))
		}
	}
	tm.alarmAboutUnreachableData(down, awaited.Len())
	if left := orphans.Minus(&awaited); !left.IsEmpty() {
		tm.complete = tm.complete.Union(&left)
		tm.persistReplicaState()
		tm.probe(ProbeStartedEmpty)
		tm.alarm("possible data loss: no node has a complete copy of %s; this node will serve the data that remains", formatCount(left.Len(), "slot"))
	}
}

// hasBetterOwner reports whether a member that is up serves some of slots, and is clearly a better source than member.
func (tm *transferManager) hasBetterOwner(member int, slots *shard.Set) bool {
	return slices.ContainsFunc(tm.sources, func(s siblingReplica) bool {
		return tm.isWorseThan(member, s.member) && tm.detector.Up(s.member) && s.serves.Intersects(slots)
	})
}

// alarmAboutUnreachableData alerts the operator that some slots have no serving replica, and names the members that are
// down and may hold the remaining data of these slots.
func (tm *transferManager) alarmAboutUnreachableData(down []string, slots int) {
	if len(down) == 0 {
		return
	}
	slices.Sort(down)
	text := fmt.Sprintf("no node has a complete copy of %s; the remaining data may be on %s (down), so this node is waiting: restart each such node, or delete it from the view",
		formatCount(slots, "slot"), strings.Join(down, ", "))
	if text != tm.logged {
		tm.logged = text
		tm.alarm("%s", text)
	}
}

// prioritizeTransferSlots restricts a full state transfer to the slots that are needed most urgently. Slots that this
// node needs in the current layout, for example after data loss, come first. Slots that it gains only through a reshard
// come afterwards.
func (tm *transferManager) prioritizeTransferSlots(t *stateTransfer) {
	var brought shard.Set
	for _, a := range tm.own {
		if a.Target {
			brought = brought.Union(&a.Slots)
		}
	}
	for _, a := range tm.own {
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

// findMissingWriteOfFormerReplica returns the last write of a former replica, one that has given up its shard, if this
// node should have that write but lacks it.
func (tm *transferManager) findMissingWriteOfFormerReplica() (missing causal.Dot, slot shard.Slot, ok bool) {
	for a := range tm.configuration.Writers {
		for j := range a.Finals { // empty until the replica id is closed and its last write is known
			f := &a.Finals[j]
			for k := range tm.store.Applied() {
				p := &tm.store.Applied()[k]
				common := p.Slots.Intersect(&f.Slots)
				common = common.Intersect(&tm.complete)
				common = common.Intersect(&tm.active)
				if slot, ok = common.First(); ok && p.Vector.Get(a.Replica) < f.Seq {
					return causal.Dot{Replica: a.Replica, Seq: f.Seq}, slot, true
				}
			}
		}
	}
	return causal.Dot{}, 0, false
}
