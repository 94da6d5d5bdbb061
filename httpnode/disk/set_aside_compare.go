package disk

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A ready node can miss writes of its earlier incarnation: those that it had not replicated, and all of them if its
// shard has started empty. A node that was rolled back reuses sequence numbers, so vectors do not reveal these writes,
// and each key is compared. A key that is absent counts as deleted only if the cluster is known to have had the write.

// maxNamedKeys limits the keys that the log names for a copy.
const maxNamedKeys = 20

// uniqueWrites describes the keys whose latest write may exist only in a copy.
type uniqueWrites struct {
	count int
	keys  []string // the first maxNamedKeys
	list  []byte   // the content of the file uniqueKeysName
}

func (u *uniqueWrites) add(v *store.Version) {
	if u.count++; u.count <= maxNamedKeys {
		u.keys = append(u.keys, v.Key)
	}
	change := "written"
	if v.Deleted {
		change = "deleted"
	}
	u.list = fmt.Appendf(u.list, "%s %q\n", change, v.Key)
}

// copyComparison compares a copy with the records of the current incarnation.
type copyComparison struct {
	records      pebble.Reader // a snapshot of the current records
	old, current core.StoredState
	sameCluster  bool
	membership   *view.Configuration // the last one that lists the old incarnation; nil if unknown or of another cluster
	survived     shard.Set           // the slots of which another owner has not ended
	unique       uniqueWrites
}

// findUniqueWrites returns the writes of the named copy that the cluster may be missing. It returns ErrClosed
// once the log closes or the given incarnation ends.
func (l *Log) findUniqueWrites(name string, incarnation int) (uniqueWrites, error) {
	s, err := openPebbleStore(l, name, forReading)
	if err != nil {
		return uniqueWrites{}, err
	}
	defer func() { _ = s.close() }() // nothing was written
	snapshot := l.store.db.NewSnapshot()
	defer func() { _ = snapshot.Close() }()
	if !l.isRunningAs(incarnation) { // the snapshot may be of the next one
		return uniqueWrites{}, ErrClosed
	}
	c, err := l.newCopyComparison(s.db, snapshot)
	if err != nil {
		return uniqueWrites{}, err
	}
	for record, err := range recordsFrom(s.db, core.VersionRecordKey("")) {
		if !l.isRunningAs(incarnation) {
			return c.unique, ErrClosed
		}
		var v *store.Version
		if err == nil {
			v, err = c.old.Add(record)
		}
		if v != nil {
			err = c.compare(v)
		}
		if err != nil {
			return c.unique, err
		}
	}
	err = c.compareLogEntries()
	return c.unique, err
}

func (l *Log) newCopyComparison(old, current pebble.Reader) (*copyComparison, error) {
	c := &copyComparison{records: current}
	var errOld, errCurrent error
	c.old, errOld = readStateWithWatermark(old)
	c.current, errCurrent = readStateWithWatermark(current)
	if err := errors.Join(errOld, errCurrent); err != nil {
		return nil, err
	}
	before, now := c.old.Configuration, c.current.Configuration
	if c.sameCluster = before != nil && now != nil && before.Cluster == now.Cluster; c.sameCluster {
		c.membership = l.lastMembership(&c.old)
	}
	if c.membership != nil {
		for i := range c.membership.Assignments {
			if a := &c.membership.Assignments[i]; a.Stage == view.Serving && !c.hasEnded(a.Life) {
				c.survived = c.survived.Union(&a.Slots)
			}
		}
	}
	return c, nil
}

func readStateWithWatermark(r pebble.Reader) (core.StoredState, error) {
	state, _, err := readState(r)
	if err == nil {
		_, err = addRecordTo(&state, r, core.WatermarkRecordKey())
	}
	return state, err
}

// addRecordTo passes the record with the given key, if there is one, to state.Add.
func addRecordTo(state *core.StoredState, r pebble.Reader, key []byte) (*store.Version, error) {
	value, closer, err := r.Get(key)
	switch {
	case errors.Is(err, pebble.ErrNotFound):
		return nil, nil
	case err != nil:
		return nil, err
	}
	v, err := state.Add(core.Record{Key: key, Value: bytes.Clone(value)})
	return v, errors.Join(err, closer.Close())
}

// compareLogEntries compares the unapplied entries of the logs that may have lost committed entries.
func (c *copyComparison) compareLogEntries() (err error) {
	for id, entries := range c.old.Entries {
		if c.membership != nil && c.hasWriterSurvived(id) {
			continue
		}
		for _, e := range entries {
			for i := 0; i < len(e.Versions) && err == nil; i++ {
				err = c.compare(&e.Versions[i])
			}
		}
	}
	return err
}

// compare adds the key of v, a version of the copy, to c.unique if the cluster may not have it.
func (c *copyComparison) compare(v *store.Version) error {
	if shard.IsSystemKey(v.Key) || v.ExpiredBy(c.current.Expired) || c.wasReplicated(v) {
		return nil
	}
	if (c.sameCluster || c.old.Configuration == nil) && c.current.Complete.Has(shard.SlotOf(v.Key)) {
		if now, err := addRecordTo(&c.current, c.records, core.VersionRecordKey(v.Key)); err != nil || includes(now, v) {
			return err
		}
	}
	c.unique.add(v)
	return nil
}

// includes reports whether now, which may be nil, has or supersedes the writes of old.
func includes(now, old *store.Version) bool {
	switch {
	case now == nil:
		return old.Deleted
	case now.Clock() < old.Clock():
		return now.Deleted && old.Deleted
	case now.Deleted && !now.IsCounterOrSet(), !old.IsCounterOrSet():
		return true
	}
	// The order matters if the two have different updates with the same sequence number.
	return bytes.Equal(store.MergeVersions(now, old).Value, now.Value) && bytes.Equal(store.MergeVersions(old, now).Value, now.Value)
}

// wasReplicated reports whether a surviving owner is known to have had v, so that its key needs no comparison.
func (c *copyComparison) wasReplicated(v *store.Version) bool {
	slot, now := shard.SlotOf(v.Key), &c.current
	switch {
	case !c.survived.Has(slot):
		return false
	case v.Clock() <= c.old.Watermark, c.wasHandedOver(slot):
		return true
	case !now.Complete.Has(slot): // the node serves another shard now
		return c.hasWriterSurvived(v.Dot.Replica)
	case v.Clock() > now.Watermark: // a tombstone that replaced it would still exist
		return false
	}
	// A watermark of a later epoch may have been agreed without the old incarnation, and so proves nothing.
	return c.hasWriterSurvived(v.Dot.Replica) || now.WatermarkEpoch <= c.membership.Epoch && now.WatermarkVector.Covers(v.Dot)
}

// wasHandedOver reports whether the old incarnation has completed the handover of the slot. The replica id
// of a member that is removed without a handover retires too, but at least one epoch after that removal.
func (c *copyComparison) wasHandedOver(slot shard.Slot) bool {
	for i := range c.membership.Assignments {
		if a := &c.membership.Assignments[i]; a.Life == c.old.Incarnation && a.Slots.Has(slot) &&
			(a.Stage != view.Closed || !c.current.Configuration.Retired(a.Replica, c.membership.Epoch+1)) {
			return false
		}
	}
	return true
}

// hasWriterSurvived reports whether the acknowledged writes of a replica id are at a node that has not ended. All owners
// have the writes of a retired id.
func (c *copyComparison) hasWriterSurvived(id causal.ReplicaID) bool {
	if log := c.membership.Log(id); log != nil {
		return 2*len(slices.DeleteFunc(slices.Clone(log.Voters), c.hasEnded)) >= len(log.Voters)
	}
	if a := c.membership.Assignment(id); a != nil {
		return !c.hasEnded(a.Life)
	}
	return c.membership.Retired(id, c.membership.Epoch)
}

func (c *copyComparison) hasEnded(life view.IncarnationID) bool {
	return life == c.old.Incarnation || c.current.Configuration.HasEnded(life)
}
