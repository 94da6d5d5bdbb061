package store

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// StagedTransfer stages a state transfer in progress. It keeps the received versions in slot tables, so that little
// work is left for Install. Readers do not see them until then. Create one with NewStagedTransfer.
type StagedTransfer struct {
	to     causal.Coverage
	tables slotTables
	last   *slotTable    // table of the last version received
	count  int           // number of versions received
	bytes  int           // their estimated size
	clock  hlc.Time      // their highest hybrid time
	beyond causal.Vector // for each replica id, the last received write that is newer than the vector to
	traces VersionKinds
}

// NewStagedTransfer returns an empty StagedTransfer for a state transfer that will contain all writes in to.
func NewStagedTransfer(to causal.Coverage) *StagedTransfer { return &StagedTransfer{to: to} }

// TargetCoverage returns the writes that the transfer will contain once it is complete. The caller must not modify the
// result.
func (c *StagedTransfer) TargetCoverage() causal.Coverage { return c.to }

// Len returns the number of versions received.
func (c *StagedTransfer) Len() int { return c.count }

// entryBytes is the size counted for a version besides its key and value. It exceeds the real overhead.
const entryBytes = 256

// Bytes returns a high estimate of the memory that the received versions use.
func (c *StagedTransfer) Bytes() int { return c.bytes }

// Clock returns the highest timestamp of the received versions, or zero if there are none. The sender's clock has
// reached that time.
func (c *StagedTransfer) Clock() hlc.Time { return c.clock }

// HasVersionsBeyondTarget reports whether the transfer contains versions newer than the vector c.TargetCoverage,
// because the source received them while it was sending. It ignores the replica ids that gone reports as retired.
func (c *StagedTransfer) HasVersionsBeyondTarget(gone func(causal.ReplicaID) bool) bool {
	return slices.ContainsFunc(c.beyond, func(dot causal.Dot) bool { return !gone(dot.Replica) })
}

// ExtendTarget extends the transfer to the source's newer applied vector to, which must include all versions received
// so far. The additional writes have yet to arrive.
func (c *StagedTransfer) ExtendTarget(to causal.Coverage) { c.to, c.beyond = c.to.RaiseAll(to), nil }

// Add stages the versions of one part. A key may be sent again, with the source's newer version.
func (c *StagedTransfer) Add(versions []Version) {
	for i := range versions {
		v := &versions[i]
		slot := shard.SlotOf(v.Key)
		c.tableFor(slot).stageTransferredVersion(v)
		c.clock = max(c.clock, v.ObservedTime())
		c.bytes += len(v.Key) + len(v.Value) + len(v.Notes) + entryBytes
		var one [1]causal.Dot
		for _, dot := range v.Writes(one[:0]) {
			if !c.to.At(slot).Covers(dot) {
				c.beyond = c.beyond.Raise(dot)
			}
		}
		if v.HasMetadataOrSystemKey() {
			c.traces |= versionKindsOf(v)
		}
	}
	c.count += len(versions)
}

// tableFor returns the table of a slot. A transfer proceeds slot by slot, and slots have similar sizes, so a new
// table reserves space for as many keys as the previous one has.
func (c *StagedTransfer) tableFor(slot shard.Slot) *slotTable {
	st := c.tables.getOrCreate(slot)
	if st.order == nil && c.last != nil {
		st.reserve(c.last.entries.count)
	}
	c.last = st
	return st
}
