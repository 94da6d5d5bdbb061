package disk

import (
	"bytes"
	"errors"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// addRecord is like state.Add, but returns a lost version as a cold one.
func addRecord(state *core.StoredState, record core.Record) (*store.Version, error) {
	lost := record.LostVersion()
	if lost != nil {
		return lost, nil
	}
	return state.Add(record)
}

// readState reads the records that precede the versions of keys, and reports whether there is any version.
func readState(r pebble.Reader) (state core.StoredState, hasVersions bool, err error) {
	for record, err := range recordsFrom(r, firstRecord) {
		if err != nil {
			return state, false, err
		}
		if v, err := addRecord(&state, record); v != nil || err != nil {
			return state, v != nil, err
		}
	}
	return state, false, nil
}

func readStateWithWatermark(r pebble.Reader) (core.StoredState, error) {
	state, _, err := readState(r)
	if err == nil {
		_, err = addRecordTo(&state, r, core.WatermarkRecordKey())
	}
	return state, err
}

// addRecordTo passes the record with the given key, if there is one, to addRecord.
func addRecordTo(state *core.StoredState, r pebble.Reader, key []byte) (*store.Version, error) {
	value, closer, err := r.Get(key)
	switch {
	case errors.Is(err, pebble.ErrNotFound):
		return nil, nil
	case err != nil:
		return nil, err
	}
	v, err := addRecord(state, core.Record{Key: key, Value: bytes.Clone(value)})
	return v, errors.Join(err, closer.Close())
}

// mayHoldKeys reports whether s has a version or a log entry, or cannot be read.
func mayHoldKeys(s *pebbleStore) bool {
	state, hasVersions, err := readState(s.db)
	return err != nil || hasVersions || len(state.Entries) > 0
}

// isMarkedUnique reports whether a comparison may have found unique writes in the named copy. That result is final,
// because a later comparison can mistake a lost write for a deleted one.
func (l *Log) isMarkedUnique(name string) bool {
	_, err := l.fs.Stat(l.uniqueKeysPath(name))
	return !errors.Is(err, os.ErrNotExist)
}

func (l *Log) uniqueKeysPath(name string) string { return l.fs.PathJoin(l.dir, name, uniqueKeysName) }

// isPartialCopy reports whether the named copy is known to hold less than a whole shard.
func (l *Log) isPartialCopy(name string) bool {
	s, err := openPebbleStore(l, name, forReading)
	if err != nil {
		return false
	}
	defer func() { _ = s.close() }() // nothing was written
	state, _, err := readState(s.db)
	isCopying := func(a *view.Assignment) bool { return a.Stage == view.Learning && !a.Target }
	return err == nil && (state.Configuration == nil || state.Complete.IsEmpty() ||
		slices.ContainsFunc(state.Configuration.AssignmentsOf(state.Incarnation), isCopying))
}
