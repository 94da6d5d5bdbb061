package recovery

import (
	"bytes"
	"cmp"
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

	held    shard.Set // the slots whose versions count; the records of dropped slots are outdated
	whole   shard.Set // the slots of which it has a complete copy, apart from its gaps
	current shard.Set // those of them in which it is not known to be outdated
	counted shard.Set // the current slots, and the outdated ones that its node still serves, as in a volume snapshot

	isPartlyLeftOut bool // see leaveOutMovedSlots

	// These fields concern gaps.
	hidesAssignments bool // the configuration or the incarnation is hidden
	hidesState       bool
	hidesWatermark   bool
	earlier          map[uint64]*replica // caches stateBefore

	readable int           // the number of versions
	latest   causal.Vector // the latest write of each replica id among its versions
	open     []string      // the system keys that may hold intents or unfinished decisions
	imports  []*storedImport
}

// loadReplica reads all records of db.
func loadReplica(db Database, tick func() error) (*replica, error) {
	r := &replica{Database: db, earlier: map[uint64]*replica{}}
	r.Gaps = slices.Clone(db.Gaps)
	for record, err := range db.Records(nil) {
		if err := errors.Join(err, tick()); err != nil {
			return nil, err
		}
		if err := r.add(record); errors.Is(err, core.ErrDamaged) {
			r.Damage = cmp.Or(r.Damage, err)
			r.Gaps = append(r.Gaps, Gap{File: malformedRecord, From: string(record.Key), End: string(record.Key) + "\x00", Last: Latest})
		} else if err != nil {
			return nil, err
		}
	}
	r.held = r.slotsIn(r.Configuration, isAny)
	isDeleted := r.Configuration != nil && r.Incarnation != 0 && r.Configuration.MemberOf(r.Incarnation) < 0
	if isDeleted { // it may have the only copy of any of its keys
		r.held = shard.All()
	}
	r.whole = r.held.Intersect(&r.Complete)
	return r, nil
}

// slotsIn returns the slots of the matching assignments of r in a configuration, which may be nil.
func (r *replica) slotsIn(c *view.Configuration, matches func(*view.Assignment) bool) (slots shard.Set) {
	if c == nil || r.Incarnation == 0 {
		return slots
	}
	for _, a := range c.AssignmentsOf(r.Incarnation) {
		if matches(a) {
			slots = slots.Union(&a.Slots)
		}
	}
	return slots
}

// addToState is like StoredState.Add, but a malformed record changes nothing.
func (r *replica) addToState(record core.Record) (*store.Version, error) {
	if v, err := decodeVersion(record); v != nil || err != nil {
		return v, err
	}
	return r.Add(record)
}

func (r *replica) add(record core.Record) error {
	v, err := r.addToState(record)
	if err != nil {
		return err
	}
	if v == nil {
		return r.addImport(record)
	}
	r.readable++
	r.latest = r.latest.Raise(v.Dot)
	r.Clock = max(r.Clock, v.Clock())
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
		for record, err := range r.Records(core.VersionRecordKey("")) {
			if err != nil {
				yield(nil, err)
				return
			}
			v := versionOf(record)
			if v != nil && r.held.Has(shard.SlotOf(v.Key)) && !yield(v, nil) {
				return
			}
		}
	}
}

// decodeVersion checks a record, and returns its version, if it has one. That is cold if its value is lost.
func decodeVersion(record core.Record) (*store.Version, error) {
	lost := record.LostVersion()
	if lost != nil {
		return lost, nil
	}
	return new(core.StoredState).Add(record)
}

// versionOf returns the version in a record, or nil.
func versionOf(record core.Record) *store.Version {
	v, _ := decodeVersion(record) // loadReplica has handled the error
	return v
}

// lookup returns the stored version of key, or nil.
func (r *replica) lookup(key string) (v *store.Version, err error) {
	if !r.held.Has(shard.SlotOf(key)) {
		return nil, nil
	}
	record, err := r.readRecord(core.VersionRecordKey(key))
	if record.Value == nil {
		return nil, err
	}
	return versionOf(record), nil
}

// readRecord returns the record with the given key. Its value is nil if there is none.
func (r *replica) readRecord(key []byte) (found core.Record, err error) {
	found.Key = key
	for record, failed := range r.Records(key) {
		err = failed
		if err == nil && bytes.Equal(record.Key, key) {
			found.Value = bytes.Clone(record.Value)
		}
		break
	}
	return found, err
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
	result := seen
	slot := shard.SlotOf(v.Key)
	for _, dot := range v.Writes(nil) {
		switch {
		case r.Applied.At(slot).Covers(dot):
		case r.hidesState && r.whole.Has(slot) && r.WatermarkVector.Covers(dot):
		case !r.whole.Has(slot) || !r.hasRetired(dot.Replica):
			return unseen
		case source.Configuration == nil:
			result = possiblySeen
		case !source.hasSurvivingOwner(slot, r.Configuration),
			!r.latest.Covers(dot) && source.mayHaveBeenLost(dot.Replica, r.Configuration):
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
