package core

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/internal/transfer"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A node copies the slots that it gains with a full transfer, before it may serve them (§8, §14).

// fetchMissingData fetches the data that this node needs before it may serve: first a full transfer of its new slots,
// then the last writes of the former replicas of these slots.
func (tm *transferManager) fetchMissingData() {
	if tm.readOnly {
		return
	}
	if tm.receiver.Running(transfer.Full) == nil {
		tm.startFullTransfer()
	}
	if tm.receiver.Running(transfer.Repair) != nil {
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
	if fresh.IsEmpty() {
		return
	}
	orphans := fresh
	awaited := shard.Set{}
	down := []string(nil)
	for i := range tm.configuration.Assignments {
		if a := &tm.configuration.Assignments[i]; a.Stage == view.Serving {
			orphans = orphans.Minus(&a.Slots)
		}
	}
	for i := range tm.sources {
		s := &tm.sources[(i+int(tm.receiver.Turn()%uint64(len(tm.sources))))%len(tm.sources)]
		more := s.slots.Intersect(&orphans)
		more = more.Minus(&tm.peers[s.member].transferred)
		slots := s.serves.Intersect(&fresh)
		if slots.IsEmpty() {
			slots = more
		}
		switch {
		case slots.IsEmpty() || tm.hasBetterOwner(s.member, &slots):
		case tm.detector.Up(s.member):
			if uncopied := slots.Minus(new(tm.voided.Slots())); !uncopied.IsEmpty() {
				slots = uncopied // a pull for both kinds could omit nothing
			}
			slots, forReshard := tm.prioritizeTransferSlots(slots)
			tm.start(transfer.Request{Kind: transfer.Full, Source: s.member, Slots: slots, ForReshard: forReshard})
			return
		case !more.IsEmpty():
			awaited = awaited.Union(&more)
			down = append(down, tm.addressOf(s.member))
		}
	}
	tm.alarmAboutUnreachableData(down, awaited.Len())
	if left := orphans.Minus(&awaited); !left.IsEmpty() {
		tm.markComplete(&left)
		tm.persistReplicaState()
		tm.probe(ProbeStartedEmpty)
		tm.alarm("possible data loss: no node has a complete copy of %s; this node will serve the data that remains",
			formatCount(left.Len(), "slot"))
	}
}

// rememberVoidedCopies records this node's writes in the slots whose copies a new configuration has voided, so that
// the next transfer brings only the rest. Such a copy has every write of the replica ids that had retired in the
// configuration old, provided that its slot had an owner. The node forgets the slots that are not in kept.
func (tm *transferManager) rememberVoidedCopies(old *view.Configuration, stale, kept *shard.Set) {
	tm.voided = tm.voided.RestrictToSlots(kept)
	isRevoked := func(r view.Retirement) bool { return !tm.configuration.Retired(r.Replica, math.MaxUint64) }
	if old != nil && slices.ContainsFunc(old.Retirements, isRevoked) {
		tm.voided = nil // a disk has lost the entries that old rests on, and the replica id may write again
		return
	}
	if old == nil || !stale.Intersects(&tm.complete) {
		return
	}
	var owned, learning shard.Set
	for i := range old.Assignments {
		if a := &old.Assignments[i]; a.Stage == view.Serving {
			owned = owned.Union(&a.Slots)
		} else if a.Stage == view.Learning && a.Life == tm.identity.Life {
			learning = learning.Union(&a.Slots)
		}
	}
	slots := tm.complete
	for _, also := range []*shard.Set{stale, kept, &owned, &learning} {
		slots = slots.Intersect(also)
	}
	have := tm.store.Applied().RestrictToSlots(&slots)
	for _, r := range old.Retirements {
		have, _ = have.Raise(&slots, 0, causal.Dot{Replica: r.Replica, Seq: math.MaxInt64})
	}
	tm.voided = tm.voided.Join(have)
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
	text := fmt.Sprintf("no node has a complete copy of %s; the remaining data may be on %s (down), so this node is waiting: restart each such node, or run kvnode member remove --force",
		formatCount(slots, "slot"), strings.Join(down, ", "))
	if text != tm.logged {
		tm.logged = text
		tm.alarm("%s", text)
	}
}

// prioritizeTransferSlots returns the subset of slots that a full transfer should bring first. Slots that this
// node needs in the current layout, for example after data loss, come first. Slots that it gains only through a reshard
// come afterwards.
func (tm *transferManager) prioritizeTransferSlots(slots shard.Set) (urgent shard.Set, forReshard bool) {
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
	if rest := slots.Minus(&brought); !rest.IsEmpty() {
		return rest, false
	}
	return slots, true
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
