package view

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// ReportedProgress combines all progress reports that one node has made through the log. Have is a lower bound on the
// writes that the node holds in its assigned slots.
type ReportedProgress struct {
	Life  IncarnationID
	Epoch uint64 // epoch of the last report
	Have  causal.Coverage
}

// LastReportEpoch returns the configuration epoch in which a node made its last progress report, or zero if it has made
// none.
func (c *Configuration) LastReportEpoch(incarnation IncarnationID) uint64 {
	if r := c.lastReport(incarnation); r != nil {
		return r.Epoch
	}
	return 0
}

// apply records a node's progress report. Version vectors never shrink while a node holds the slots, so reports of one
// epoch can be merged in any order. A report from an earlier epoch than the last one adds nothing.
func (e Report) apply(c *pendingConfig) Outcome {
	if c.MemberOf(e.Life) < 0 || e.Epoch > c.Epoch || e.Epoch < c.LastReportEpoch(e.Life) {
		return Outcome{}
	}
	held := c.assignedSlotsAsOf(e.Life, e.Epoch)
	have := e.Have.RestrictToSlots(&held) // data in slots that it has lost since is gone, even if it has regained them
	have = have.RemoveReplicas(func(replica causal.ReplicaID) bool { return c.searchAssignment(replica) == nil })
	at, known := slices.BinarySearchFunc(c.Reports, e.Life, func(r ReportedProgress, incarnation IncarnationID) int { return cmp.Compare(r.Life, incarnation) })
	if !known {
		c.Reports = slices.Insert(c.Reports, at, ReportedProgress{Life: e.Life}) // epoch 0, so that this report counts as a change
	}
	r := &c.Reports[at]
	merged := r.Have.Clone().Join(have)
	if r.Epoch != e.Epoch || !r.Have.Equal(merged) {
		r.Epoch, r.Have, c.changed = e.Epoch, merged, true
	}
	e.recordFinalWrites(c)
	e.recordCompletedTransfers(c)
	if !c.changed {
		return Outcome{}
	}
	return Outcome{Result: Done}
}

// recordFinalWrites records the sequence number of the last write under each replica id that the reporting node has
// stopped using (Report.Sealed). Only the incarnation that made these writes may report that.
func (e Report) recordFinalWrites(c *pendingConfig) {
	for _, dot := range e.Sealed {
		a := c.searchAssignment(dot.Replica)
		if a == nil || a.Life != e.Life || a.Stage != Closed || a.Fixed || e.Epoch < a.Round {
			continue // a report from an earlier epoch predates the close, and writes may have followed
		}
		a.Fixed, c.changed = true, true
		if dot.Seq > 0 {
			a.Finals = []FinalSeqInSlots{{Slots: a.Slots, Seq: dot.Seq}}
		}
	}
}

// recordCompletedTransfers marks the new replicas that, according to this report, have finished copying their shard.
func (e Report) recordCompletedTransfers(c *pendingConfig) {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Life == e.Life && a.Stage == Learning && a.Claimed < e.Epoch && slices.Contains(e.Ready, a.Replica) {
			a.Claimed, c.changed = e.Epoch, true
		}
	}
}

// assignedSlotsAsOf returns the slots that were assigned to a node in the given epoch or earlier, including those that
// it is handing over.
func (c *Configuration) assignedSlotsAsOf(incarnation IncarnationID, epoch uint64) (slots shard.Set) {
	return c.slotsWhere(func(a *Assignment) bool { return a.Life == incarnation && a.Born <= epoch })
}

// finalizeDeadReplicas records the last surviving write of each replica that lost its data or was expelled, once all
// other replicas have reported which of its writes they hold. It reports whether it recorded any.
func (c *pendingConfig) finalizeDeadReplicas() (changed bool) {
	for a := range c.Writers {
		if !a.Dead || a.Fixed {
			continue
		}
		if finals, complete := c.lastSurvivingWritesOf(a); complete {
			a.Fixed, a.Finals = true, finals
			c.Rounds++
			changed = true
		}
	}
	return changed
}

// lastSurvivingWritesOf returns, for each slot, the sequence number of the last surviving write of dead, a replica that
// lost its data or was expelled. That is the highest one that any node holds, or zero if no holder is left. complete is
// false until all nodes that may hold such writes have reported. Assignments created later need not report, since they
// got their data from these nodes.
func (c *Configuration) lastSurvivingWritesOf(dead *Assignment) (finals []FinalSeqInSlots, complete bool) {
	reports := make([]*ReportedProgress, 0, 16)
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if !a.mayHoldWritesOf(dead) {
			continue
		}
		r := c.lastReport(a.Life)
		if r == nil || r.Epoch < dead.Round {
			return nil, false
		}
		reports = append(reports, r)
	}
	var most [shard.Slots]uint64
	for _, r := range reports {
		for k := range r.Have {
			seq := r.Have[k].Vector.Get(dead.Replica)
			if seq == 0 {
				continue
			}
			part := r.Have[k].Slots.Intersect(&dead.Slots)
			for slot := range most {
				if part.Has(shard.Slot(slot)) {
					most[slot] = max(most[slot], seq)
				}
			}
		}
	}
	return groupSlotsBySeq(&most), true
}

// mayHoldWritesOf reports whether the node with the assignment a may hold writes of dead, a replica that lost its data
// or was expelled, and so must report which ones it has.
func (a *Assignment) mayHoldWritesOf(dead *Assignment) bool {
	return !a.Dead && a.Born < dead.Round && a.Slots.Intersects(&dead.Slots)
}

// groupSlotsBySeq groups the slots that have the same nonzero sequence number in seqs.
func groupSlotsBySeq(seqs *[shard.Slots]uint64) (extents []FinalSeqInSlots) {
	for slot, seq := range seqs {
		if seq == 0 {
			continue
		}
		at, known := slices.BinarySearchFunc(extents, seq, func(e FinalSeqInSlots, seq uint64) int { return cmp.Compare(e.Seq, seq) })
		if !known {
			extents = slices.Insert(extents, at, FinalSeqInSlots{Seq: seq})
		}
		extents[at].Slots.Add(shard.Slot(slot))
	}
	return extents
}
