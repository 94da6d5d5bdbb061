package disk

import (
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// readState reads the records that precede the versions of keys, and reports whether there is any version.
func readState(s *pebbleStore) (state core.StoredState, hasVersions bool, err error) {
	for record, err := range s.recordsFrom(firstRecord) {
		if err != nil {
			return state, false, err
		}
		if v, err := state.Add(record); v != nil || err != nil {
			return state, v != nil, err
		}
	}
	return state, false, nil
}

// mayHoldKeys reports whether s has a version or a log entry, or cannot be read.
func mayHoldKeys(s *pebbleStore) bool {
	state, hasVersions, err := readState(s)
	return err != nil || hasVersions || len(state.Entries) > 0
}

// isPartialCopy reports whether the named copy is known to hold less than a whole shard.
func (l *Log) isPartialCopy(name string) bool {
	s, err := openPebbleStore(l, name, forReading)
	if err != nil {
		return false
	}
	defer func() { _ = s.close() }() // nothing was written
	state, _, err := readState(s)
	isCopying := func(a *view.Assignment) bool { return a.Stage == view.Learning && !a.Target }
	return err == nil && (state.Configuration == nil || state.Complete.IsEmpty() ||
		slices.ContainsFunc(state.Configuration.AssignmentsOf(state.Incarnation), isCopying))
}

// isReplaced reports whether the cluster has taken over from the named copy. A node can also become ready without the
// old keys: if all replicas of a shard have ended, it starts empty or from partial copies, and if all members have, they
// bootstrap another cluster. So for each live key, either another owner must have survived, or the store must have it.
func (l *Log) isReplaced(name string) (bool, error) {
	current, _, err := readState(l.store)
	if err != nil {
		return false, err
	}
	s, err := openPebbleStore(l, name, forReading)
	if err != nil {
		return false, err
	}
	defer func() { _ = s.close() }() // nothing was written
	old, _, err := readState(s)
	if err != nil || old.Configuration != nil && (current.Configuration == nil || current.Configuration.Cluster != old.Configuration.Cluster) {
		return false, err
	}
	survived := survivingSlots(&old, current.Configuration)
	for record, err := range s.recordsFrom(core.VersionRecordKey("")) {
		if err != nil {
			return false, err
		}
		v, err := old.Add(record)
		switch {
		case err != nil:
			return false, err
		case l.isClosing():
			return false, ErrClosed
		case v == nil || v.Deleted || v.ExpiredBy(current.Clock) || shard.IsSystemKey(v.Key) || survived.Has(shard.SlotOf(v.Key)):
			continue
		}
		if found, err := l.store.has(record.Key); !found {
			return false, err
		}
	}
	return true, nil
}

// survivingSlots returns the slots that had another owner than old, which has not ended in the later configuration.
func survivingSlots(old *core.StoredState, later *view.Configuration) (slots shard.Set) {
	if old.Configuration == nil {
		return slots
	}
	for i := range old.Configuration.Assignments {
		if a := &old.Configuration.Assignments[i]; a.Stage == view.Serving && a.Life != old.Incarnation && !later.HasEnded(a.Life) {
			slots = slots.Union(&a.Slots)
		}
	}
	return slots
}

// has reports whether the database has a record with the given key.
func (s *pebbleStore) has(key []byte) (bool, error) {
	_, closer, err := s.db.Get(key)
	switch {
	case errors.Is(err, pebble.ErrNotFound):
		return false, nil
	case err != nil:
		return false, err
	}
	return true, closer.Close()
}
