package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// A node removes the slots that it has given up from its store at once, and deletes their disk records in the
// background (§14). Until the last record of a slot is gone, the persisted applied vector lists the slot without any
// writes. After a restart, every release therefore finds that it holds a slot that is not assigned to it, and drops
// that slot again.

// dropSlots removes slots from the store. The caller must persist the replica state, unless it has just been
// restored.
func (rs *replicaState) dropSlots(slots *shard.Set) {
	if rs.config.Volatile {
		rs.store.DropSlots(slots, nil)
	} else {
		rs.store.DetachSlots(slots, &rs.dropped)
	}
}

// addSlots makes the store hold slots. It first deletes the records that remain from an earlier assignment of these
// slots. That cannot wait: a restart would take them for current versions, although their keys may have been deleted.
func (rs *replicaState) addSlots(slots *shard.Set) {
	rs.dropped.Remove(slots, rs.dropped.Len(), rs.keyRecordDeleter())
	rs.store.AddSlots(slots)
}

// hasDroppedRecords reports whether deleteDroppedRecordBatch has work.
func (rs *replicaState) hasDroppedRecords() bool { return rs.dropped.Len() > 0 && !rs.readOnly }

// deleteDroppedRecordBatch deletes a bounded number of the disk records of dropped slots.
func (rs *replicaState) deleteDroppedRecordBatch() {
	if rs.hasDroppedRecords() && rs.pacer.startBatch() {
		rs.dropped.Remove(new(shard.All()), rs.config.Limits.Dropped, rs.keyRecordDeleter())
		rs.persistReplicaState()
	}
}

// persistedCoverage returns the applied vector as it is stored on disk.
func (rs *replicaState) persistedCoverage() causal.Coverage {
	if rs.dropped.Len() == 0 {
		return rs.store.Applied()
	}
	return rs.store.Applied().Clone().AddSlots(new(rs.dropped.Slots()))
}
