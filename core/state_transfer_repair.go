package core

import (
	"cmp"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/internal/transfer"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// A repair fetches the writes that a node has missed. One that needs several parts becomes the backlog, and further
// repairs keep the slots that it has finished up to date (§8).

// startRepair fetches a write that is missing in slot, unless a transfer is about to bring that slot. It fetches from
// the member preferred, unless that is -1 or clearly worse than a replica that has reported the write. Otherwise it
// picks such a replica, the write's author, or any replica, in that order. Only one repair runs at a time; callers that
// still lack a write afterwards call startRepair again.
func (tm *transferManager) startRepair(missing causal.Dot, slot shard.Slot, preferred int) {
	if tm.readOnly || !tm.complete.Has(slot) && !tm.servesSlot(slot) || !tm.active.Has(slot) {
		return // a new slot gets a full transfer, and a slot being given up gets nothing
	}
	blocking := transfer.Repair
	if backlog := tm.receiver.Pending(transfer.Backlog); backlog.Has(slot) {
		blocking = transfer.Backlog
	}
	isBlocked := tm.receiver.Running(blocking) != nil
	if isBlocked && !tm.shouldReplaceRepair(blocking, missing, slot, preferred) {
		return
	}
	if preferred < 0 && tm.emptyRepairs >= len(tm.sources) && tm.mono < tm.backoffUntil {
		return
	}
	source, hasWrite := tm.chooseRepairSource(missing, slot, preferred)
	if source == nil {
		return
	}
	if isBlocked {
		tm.probe(ProbePullOtherSource)
		tm.receiver.Abort(blocking)
	}
	if tm.receiver.Running(transfer.Repair) == nil {
		slots := tm.slotsToRepair(missing, slot, hasWrite)
		tm.start(transfer.Request{
			Kind:     transfer.Repair,
			Source:   source.member,
			Slots:    slots.Intersect(&source.slots),
			Want:     missing,
			WantSlot: slot,
		})
	}
}

// repairForRequest is like startRepair, for a write that a client is waiting for. A long transfer fetches its slot next.
func (tm *transferManager) repairForRequest(missing causal.Dot, slot shard.Slot) {
	tm.startRepair(missing, slot, -1)
	tm.receiver.Hurry(slot)
}

// slotsToRepair returns the slots of a repair: those with the same applied vector as slot. If the source is known
// to have the missing write, it adds the slots that also lack it and have the same writers. Others have no vector in
// common with slot that a pull could name.
func (tm *transferManager) slotsToRepair(missing causal.Dot, slot shard.Slot, sourceHasWrite bool) (slots shard.Set) {
	alike := shard.All()
	for a := range tm.configuration.Writers {
		if a.Slots.Has(slot) {
			alike = alike.Intersect(&a.Slots)
		} else {
			alike = alike.Minus(&a.Slots)
		}
	}
	for i := range tm.store.Applied() {
		switch p := &tm.store.Applied()[i]; {
		case p.Slots.Has(slot):
			slots = slots.Union(&p.Slots)
		case sourceHasWrite && (missing == causal.Dot{} || !p.Vector.Covers(missing)):
			lacking := p.Slots.Intersect(&alike)
			slots = slots.Union(&lacking)
		}
	}
	repairable := tm.repairableSlots()
	return slots.Intersect(&repairable)
}

// repairableSlots returns the slots that a new repair may include. A repair omits the writes of retired replica ids,
// which new slots need.
func (tm *transferManager) repairableSlots() shard.Set {
	slots := tm.complete.Intersect(&tm.active)
	backlog := tm.receiver.Pending(transfer.Backlog)
	return slots.Minus(&backlog)
}

// mergeThreshold returns the number of distinct applied vectors above which a node merges them.
func (tm *transferManager) mergeThreshold() int { return tm.config.Limits.Pulls/4 + 1 }

// holdThreshold returns the number of distinct applied vectors above which long transfers wait for a merge. The pulls in
// flight can add one vector each, so a lower number would leave the link idle during most merges.
func (tm *transferManager) holdThreshold() int { return tm.mergeThreshold() + tm.config.Limits.Pulls }

// mergeInstalledRanges starts a repair of the ranges that a long transfer has installed, if they have many different
// applied vectors. Each has the source's vector of another moment, unless the replication streams have evened them out.
func (tm *transferManager) mergeInstalledRanges(last *transfer.Range) {
	applied := tm.store.Applied()
	if len(applied) <= tm.mergeThreshold() {
		return
	}
	slot, _ := last.Slots.First()
	slots := tm.slotsToRepair(causal.Dot{}, slot, true)
	for i := range applied {
		if applied[i].Slots.Contains(&slots) {
			return // the other vectors are of slots that it cannot include, so the repair would only hold the transfer back
		}
	}
	tm.startRepair(causal.Dot{}, slot, last.Source)
}

// shouldReplaceRepair reports whether the transfer k is waiting for an impaired source, while a clearly better one has
// a missing write. The other arguments are those of startRepair.
func (tm *transferManager) shouldReplaceRepair(k transfer.Kind, missing causal.Dot, slot shard.Slot, preferred int) bool {
	current := tm.receiver.OverdueSource(k, tm.mono)
	if current < 0 || tm.costOfUsing(current) == 0 {
		return false
	}
	source, hasWrite := tm.chooseRepairSource(missing, slot, preferred)
	return hasWrite && tm.isWorseThan(current, source.member)
}

// chooseRepairSource returns the source for startRepair, or nil, and reports whether it is known to have the write.
func (tm *transferManager) chooseRepairSource(missing causal.Dot, slot shard.Slot, preferred int) (source *siblingReplica, hasWrite bool) {
	source = tm.pickRepairSource(missing, slot)
	hasWrite = source != nil && tm.peers[source.member].have.At(slot).Covers(missing)
	if first := tm.replicaIfUpAndHoldsSlot(preferred, slot); first != nil && !(hasWrite && tm.isWorseThan(preferred, source.member)) {
		return first, true
	}
	return source, hasWrite
}

// pickRepairSource picks a replica that is up to fetch the missing write from, or returns nil. The search starts at a
// different replica for each transfer, so that a bad choice is not repeated.
func (tm *transferManager) pickRepairSource(missing causal.Dot, slot shard.Slot) *siblingReplica {
	var found, holder *siblingReplica
	for i := range tm.sources {
		s := &tm.sources[(i+int(tm.receiver.Turn()%uint64(len(tm.sources))))%len(tm.sources)]
		switch {
		case !tm.detector.Up(s.member) || !s.slots.Has(slot):
		case tm.peers[s.member].have.At(slot).Covers(missing):
			if holder == nil || tm.isBetterSource(s.member, holder.member) {
				holder = s
			}
		case found == nil || tm.memberOwnsReplicaID(s.member, missing.Replica):
			found = s
		}
	}
	return cmp.Or(holder, found)
}

// isBetterSource reports whether member is clearly healthier than other, or nearer without being clearly worse.
func (tm *transferManager) isBetterSource(member, other int) bool {
	return tm.isWorseThan(other, member) || tm.affinityTo(member) > tm.affinityTo(other) && !tm.isWorseThan(member, other)
}

// redirect makes the transfer k continue at a better source. For a backlog, it also matters which of the missing writes
// the sources have.
func (tm *transferManager) redirect(k transfer.Kind) {
	t := tm.receiver.Running(k)
	if t == nil {
		return
	}
	pending := tm.receiver.Pending(k)
	for i := range tm.sources {
		s := &tm.sources[i]
		if s.member == t.Source || !tm.isPeerAvailable(s.member) || !s.serves.Contains(&pending) {
			continue
		}
		isBetter := tm.isBetterSource(s.member, t.Source)
		if k == transfer.Backlog {
			gap := transfer.Gap{Slots: pending, Applied: tm.store.Applied(), RequiredSeq: tm.configuration.RequiredSeq}
			isBetter = gap.ShouldMove(tm.peers[t.Source].have, transfer.Candidate{
				Applied: tm.peers[s.member].have, IsBetter: isBetter, IsWorse: tm.isWorseThan(s.member, t.Source),
			})
		}
		if isBetter {
			tm.receiver.Redirect(k, s.member)
		}
	}
}

// replaceFailedRepair starts the transfer k again, from another source if possible, when its source no longer responds.
func (tm *transferManager) replaceFailedRepair(k transfer.Kind) {
	t := tm.receiver.Running(k)
	if t == nil {
		return
	}
	other := tm.alternativeSource(k)
	if other < 0 && !tm.receiver.HasFailed(k, tm.mono, func(source int) bool { return !tm.detector.Up(source) }) {
		return
	}
	pending := tm.receiver.Pending(k)
	tm.receiver.Abort(k)
	slot := t.WantSlot
	if !pending.Has(slot) {
		slot, _ = pending.First()
	}
	if other < 0 && tm.store.Applied().At(slot).Covers(t.Want) {
		return
	}
	if source := tm.pickRepairSource(t.Want, slot); other >= 0 || source != nil && source.member != t.Source {
		tm.probe(ProbePullOtherSource)
	}
	tm.startRepair(t.Want, slot, other)
}

// alternativeSource returns another member that has the write that the transfer k is fetching, if that transfer's source
// has announced its shutdown and stopped responding. Otherwise it returns -1. Without switching sources, requests would
// wait until that source counts as down.
func (tm *transferManager) alternativeSource(k transfer.Kind) int {
	t := tm.receiver.Running(k)
	if late := tm.receiver.OverdueSource(k, tm.mono); late < 0 || !tm.peers[late].stopping {
		return -1
	}
	for i := range tm.sources {
		if s := &tm.sources[i]; tm.isPeerAvailable(s.member) && s.slots.Has(t.WantSlot) && tm.peers[s.member].hasDurableWrite(t.WantSlot, t.Want) {
			return s.member
		}
	}
	return -1
}

// updateBackoff counts consecutive repairs that returned no new writes, and delays the next one after each of them.
func (tm *transferManager) updateBackoff(r *transfer.Range) {
	wasOvertaken := r.Staged.Len() > 0 && tm.store.Applied().At(r.WantSlot).Covers(r.Want) // by a stream
	if wasOvertaken || !tm.store.Applied().CoversAll(r.Staged.TargetCoverage()) {
		tm.emptyRepairs, tm.backoffUntil = 0, 0
	} else if r.IsLast {
		tm.emptyRepairs, tm.backoffUntil = tm.emptyRepairs+1, tm.mono+tm.config.HeartbeatInterval/4
	}
}

// ownerWithoutBacklog returns an owner that should serve listings in place of this node, or -1. While this node works
// through a long backlog, its newer slots depend on writes that are missing in its older ones, and a page would be torn.
func (tm *transferManager) ownerWithoutBacklog() int {
	if tm.servedShard == nil || tm.receiver.TimeLeft(transfer.Backlog, tm.mono) < tm.config.HeartbeatInterval {
		return -1
	}
	if pending := tm.receiver.Pending(transfer.Backlog); !pending.Intersects(&tm.servedShard.Slots) {
		return -1 // it is for the slots of a reshard
	}
	best := -1
	for _, member := range tm.servedShard.Serving {
		isFit := tm.canPeerAcceptWrites(member) && !tm.isWorseThan(member, tm.self)
		if isFit && tm.peers[member].hasOneVectorIn(&tm.servedShard.Slots) && (best < 0 || tm.isBetterSource(member, best)) {
			best = member
		}
	}
	return best
}
