package recovery

import (
	"bytes"
	"errors"
	"iter"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// replica is a Database, with the results of a first pass over its records. Its Clock covers all of them.
type replica struct {
	Database
	core.StoredState

	held  shard.Set // the slots whose versions count; the records of dropped slots are outdated
	whole shard.Set // the slots of which it has a complete, undamaged copy

	readable int           // the number of versions before any damage
	latest   causal.Vector // the latest write of each replica id among its versions
	open     []string      // the system keys that may hold intents or unfinished decisions
	imports  []core.BackupEntry
}

// loadReplica reads db up to its end or its first damaged record.
func loadReplica(db Database, tick func() error) (*replica, error) {
	r := &replica{Database: db}
	for record, err := range db.Records(nil) {
		if err == nil {
			err = r.add(record)
		}
		if errors.Is(err, core.ErrDamaged) {
			r.Damage = err
			break
		}
		if err = errors.Join(err, tick()); err != nil {
			return nil, err
		}
	}
	if r.Configuration == nil {
		return r, nil
	}
	if r.Configuration.MemberOf(r.Incarnation) < 0 { // a deleted node may have the only copy of any of its keys
		r.held = shard.All()
	}
	for _, a := range r.Configuration.AssignmentsOf(r.Incarnation) {
		r.held = r.held.Union(&a.Slots)
	}
	if r.Damage == nil {
		r.whole = r.held.Intersect(&r.Complete)
	}
	return r, nil
}

func (r *replica) add(record core.Record) error {
	v, err := r.Add(record)
	if err != nil {
		return err
	}
	if v == nil {
		e, isImport, err := core.BackupEntryOf(record)
		if err != nil {
			return errors.Join(core.ErrDamaged, err)
		}
		if isImport {
			r.imports, r.Clock = append(r.imports, e), max(r.Clock, e.Time)
		}
		return nil
	}
	r.readable++
	r.latest, r.Clock = r.latest.Raise(v.Dot), max(r.Clock, v.Clock())
	if len(openRecords(v)) > 0 {
		r.open = append(r.open, v.Key)
	}
	return nil
}

// isUnused reports whether r is intact, and shows no trace of any key.
func (r *replica) isUnused() bool {
	return r.Damage == nil && r.readable == 0 && r.Watermark == 0 && len(r.imports) == 0 && len(r.Entries) == 0
}

// versions returns the versions of the held slots, in the order of their keys.
func (r *replica) versions() iter.Seq2[*store.Version, error] {
	return func(yield func(*store.Version, error) bool) {
		left := r.readable
		if left == 0 {
			return
		}
		for record, err := range r.Records(core.VersionRecordKey("")) {
			var v *store.Version
			if err == nil {
				v, err = new(core.StoredState).Add(record)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			if left--; v == nil || r.held.Has(shard.SlotOf(v.Key)) && !yield(v, nil) || left == 0 {
				return
			}
		}
	}
}

// lookup returns the stored version of key, or nil.
func (r *replica) lookup(key string) (v *store.Version, err error) {
	if !r.held.Has(shard.SlotOf(key)) {
		return nil, nil
	}
	want := core.VersionRecordKey(key)
	for record, failed := range r.Records(want) {
		if err = failed; err == nil && bytes.Equal(record.Key, want) {
			v, err = new(core.StoredState).Add(record)
		}
		break
	}
	if r.Damage != nil && errors.Is(err, core.ErrDamaged) {
		return nil, nil
	}
	return v, err
}

// certainty is how well the disks prove that a replica has seen a write.
type certainty int

const (
	unseen certainty = iota
	possiblySeen
	seen
)

// hasSeen reports whether r has applied all writes of v, which is a version of the replica source.
func (r *replica) hasSeen(v *store.Version, source *replica) certainty {
	result, slot := seen, shard.SlotOf(v.Key)
	for _, dot := range v.Writes(nil) {
		switch {
		case r.Applied.At(slot).Covers(dot):
		case !r.whole.Has(slot) || !r.hasRetired(dot.Replica):
			return unseen
		case !source.hasSurvivingOwner(slot, r.Configuration), !r.latest.Covers(dot) && source.mayHaveBeenLost(dot.Replica, r.Configuration):
			result = possiblySeen
		}
	}
	return result
}

func (r *replica) hasRetired(id causal.ReplicaID) bool {
	return r.Configuration != nil && r.Configuration.Retired(id, r.Configuration.Epoch)
}

// hasSurvivingOwner reports whether an owner of the slot, as r knows them, has not ended in the later configuration.
// Otherwise the shard may have started empty, or from partial copies.
func (r *replica) hasSurvivingOwner(slot shard.Slot, later *view.Configuration) bool {
	return slices.ContainsFunc(r.Configuration.Assignments, func(a view.Assignment) bool {
		return a.Stage == view.Serving && a.Slots.Has(slot) && !later.HasEnded(a.Life)
	})
}

// mayHaveBeenLost reports whether the cluster may have lost writes of the replica id that r has, before it retired that
// id in the later configuration. Owners have all writes of a retired id, except those that only ended incarnations had
// (SPEC §13).
func (r *replica) mayHaveBeenLost(id causal.ReplicaID, later *view.Configuration) bool {
	c := r.Configuration
	if log := c.Log(id); log != nil {
		return 2*len(slices.DeleteFunc(slices.Clone(log.Voters), later.HasEnded)) < len(log.Voters)
	}
	a := c.Assignment(id)
	return a != nil && later.HasEnded(a.Life)
}
