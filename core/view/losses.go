package view

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// lossHistory records where the cluster may have lost writes, once its minimum release is 0.7.0 (SPEC §13). With it, a
// node that returns can distinguish a lost write from one whose key was deleted. Configurations share its slices.
type lossHistory struct {
	finals   []retiredFinals // sorted by replica id
	orphaned []orphanedSlots // disjoint, oldest first
}

// retiredFinals holds the finals of a replica id that was dead when it retired.
type retiredFinals struct {
	replica causal.ReplicaID
	finals  []FinalSeqInSlots
}

// orphanedSlots had no owner until a learner began to serve them in the epoch.
type orphanedSlots struct {
	epoch uint64
	slots shard.Set
}

func (h *lossHistory) isEmpty() bool { return len(h.finals)+len(h.orphaned) == 0 }

func (h *lossHistory) search(replica causal.ReplicaID) (at int, found bool) {
	return slices.BinarySearchFunc(h.finals, replica, func(f retiredFinals, id causal.ReplicaID) int { return cmp.Compare(f.replica, id) })
}

// keepFinals records the finals of a retiring assignment, if it is dead.
func (c *pendingConfig) keepFinals(a *Assignment) {
	if !a.Dead || !c.Enables(release.LossHistory) {
		return
	}
	kept := retiredFinals{replica: a.Replica, finals: a.Finals}
	if len(a.Finals) == 1 && a.Finals[0].Slots == a.Slots { // the usual case, whose encoding is then a few bytes
		kept.finals = []FinalSeqInSlots{{Slots: shard.All(), Seq: a.Finals[0].Seq}}
	}
	at, _ := c.losses.search(a.Replica)
	c.losses.finals = slices.Insert(slices.Clip(c.losses.finals), at, kept)
}

// noteOrphanedSlots records that slots without an owner get one in the next epoch.
func (c *pendingConfig) noteOrphanedSlots(slots *shard.Set) {
	if slots.IsEmpty() || !c.Enables(release.LossHistory) {
		return
	}
	var orphaned []orphanedSlots
	for _, earlier := range c.losses.orphaned {
		earlier.slots = earlier.slots.Minus(slots)
		if !earlier.slots.IsEmpty() {
			orphaned = append(orphaned, earlier)
		}
	}
	orphaned = append(orphaned, orphanedSlots{epoch: c.nextEpoch, slots: *slots})
	c.losses.orphaned = orphaned
}

// FinalOfDeadReplica is like Assignment.FinalSeq for one of the slots of a dead replica id, even if that has retired.
// ok is false if the id is not dead, or has retired before the minimum release was 0.7.0.
func (c *Configuration) FinalOfDeadReplica(replica causal.ReplicaID, slot shard.Slot) (seq uint64, ok bool) {
	if a := c.Assignment(replica); a != nil && a.Dead {
		return a.FinalSeq(slot), true
	}
	at, found := c.losses.search(replica)
	if !found {
		return 0, false
	}
	retired := Assignment{Fixed: true, Finals: c.losses.finals[at].finals}
	return retired.FinalSeq(slot), true
}

// SlotsOwnedSince returns the slots that have had an owner ever since an epoch whose minimum release was at least 0.7.0.
func (c *Configuration) SlotsOwnedSince(epoch uint64) shard.Set {
	slots := c.servedSlots()
	for i := range c.losses.orphaned {
		if o := &c.losses.orphaned[i]; o.epoch > epoch {
			slots = slots.Minus(&o.slots)
		}
	}
	return slots
}

func appendLossHistory(buf []byte, h *lossHistory) []byte {
	buf = codec.AppendUint(buf, uint64(len(h.finals)))
	for _, f := range h.finals {
		buf = codec.AppendUint(buf, uint64(f.replica))
		buf = appendFinals(buf, f.finals)
	}
	buf = codec.AppendUint(buf, uint64(len(h.orphaned)))
	for i := range h.orphaned {
		buf = codec.AppendUint(buf, h.orphaned[i].epoch)
		buf = shard.AppendSet(buf, &h.orphaned[i].slots)
	}
	return buf
}

func readLossHistory(r *codec.Reader) (h lossHistory) {
	for n := r.Count(2); n > 0 && r.Err() == nil; n-- {
		h.finals = append(h.finals, retiredFinals{replica: readReplica(r), finals: readFinals(r, shard.All())})
	}
	for n := r.UintMax(shard.Slots); n > 0 && r.Err() == nil; n-- {
		h.orphaned = append(h.orphaned, orphanedSlots{epoch: r.Uint(), slots: shard.ReadSet(r)})
	}
	if !isStrictlyAscending(h.finals, func(a, b *retiredFinals) bool { return a.replica < b.replica }) {
		r.Fail()
	}
	return h
}
