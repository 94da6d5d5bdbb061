package disk

import (
	"bytes"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// replicaContent is how much of its shard a database holds. A higher value is more worth keeping.
type replicaContent int

const (
	noKeys   replicaContent = iota
	someKeys                // also for records that cannot be read
	wholeShard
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

func contentOf(s *pebbleStore) replicaContent {
	state, hasVersions, err := readState(s)
	isCopying := func(a *view.Assignment) bool { return a.Stage == view.Learning && !a.Target }
	switch {
	case err != nil:
		return someKeys
	case !hasVersions && len(state.Entries) == 0:
		return noKeys
	case state.Configuration == nil || state.Complete.IsEmpty() || slices.ContainsFunc(state.Configuration.AssignmentsOf(state.Incarnation), isCopying):
		return someKeys
	}
	return wholeShard
}

func (l *Log) contentOfCopy(name string) replicaContent {
	s, err := openPebbleStore(l, name, forReading)
	if err != nil {
		return someKeys
	}
	defer func() { _ = s.close() }() // nothing was written
	return contentOf(s)
}

// isReplaced reports whether the store has taken over from the named copy. A node can also become ready without the
// old keys: if all replicas of a shard have ended, it starts empty, and if all members have, they bootstrap another
// cluster. A missing key alone does not show that, since it may have been deleted. So the copy counts as replaced
// unless the store is missing some of its keys, and has none of them unchanged.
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
	missing := false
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
		case v == nil || v.Deleted || v.TTL != 0 || shard.IsSystemKey(v.Key) || !current.Complete.Has(shard.SlotOf(v.Key)):
			continue
		}
		switch same, err := l.store.has(record); {
		case errors.Is(err, pebble.ErrNotFound):
			missing = true
		case err != nil || same:
			return err == nil, err
		}
	}
	return !missing, nil
}

// has reports whether the database has the given record. It returns pebble.ErrNotFound if it has none with that key.
func (s *pebbleStore) has(record core.Record) (bool, error) {
	value, closer, err := s.db.Get(record.Key)
	if err != nil {
		return false, err
	}
	return bytes.Equal(value, record.Value), closer.Close()
}
