package recovery

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// A disk does not show whether an unapplied entry is committed, and it may be the only copy of an acknowledged command.
// So an entry counts unless another disk has applied or replaced it.

// addLogEntries adds the writes of unapplied entries to p.unapplied.
func (p *Plan) addLogEntries() {
	for _, r := range p.replicas {
		for log, entries := range r.Entries {
			// As in an election, the copy of the log with the highest last id has all entries that were committed.
			isOutdated := slices.ContainsFunc(p.replicas, func(other *replica) bool {
				return !other.mayLackPendingWrites() && other.lastEntry(log) > r.lastEntry(log)
			})
			for _, e := range entries {
				p.Clock = max(p.Clock, e.Time)
				for i := range e.Versions {
					if v := &e.Versions[i]; !isOutdated && !p.isApplied(v, r) {
						p.addUnapplied(v)
					}
				}
			}
		}
	}
}

func (p *Plan) addUnapplied(v *store.Version) {
	p.unapplied[v.Key] = mergeOptional(p.unapplied[v.Key], v)
}

// lastEntry returns the id of the last unapplied entry of a log, or 0.
func (r *replica) lastEntry(log causal.ReplicaID) (id uint64) {
	for _, e := range r.Entries[log] {
		id = max(id, e.ID)
	}
	return id
}

// isApplied reports whether a replica has applied the log beyond v, a write in an entry of source.
func (p *Plan) isApplied(v *store.Version, source *replica) bool {
	write := &store.Version{Key: v.Key, Dot: v.Dot} // without the earlier writes of a counter or set
	if source.Configuration == nil && !source.hidesAssignments || source.isPartlyLeftOut && !source.held.Has(shard.SlotOf(v.Key)) {
		return true
	}
	return slices.ContainsFunc(p.replicas, func(r *replica) bool {
		state := r
		if r != source {
			state = p.stateFor(r, v.Key)
		}
		return r.held.Has(shard.SlotOf(v.Key)) && state.hasSeen(write, source) == seen
	})
}
