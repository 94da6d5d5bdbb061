package disk

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/base/keylist"
)

// A write of a copy is unique unless lossEvidence shows that the cluster has had it, or the cluster's version of its key
// includes or supersedes it.

// compareBatchSize is the number of keys that a comparison reads from the cluster at once.
const compareBatchSize = 32

// errClusterUnavailable means that a comparison must be repeated later.
var errClusterUnavailable = errors.New("replicas of its keys are unavailable")

// versionReader is the argument of Log.ReadClusterWith.
type versionReader = func(ctx context.Context, key string) (v *store.Version, watermarkEpoch uint64, err error)

// copyComparison compares a copy with the cluster.
type copyComparison struct {
	records      pebble.Reader // a snapshot of the current records
	readCluster  versionReader // for the slots that records lacks; may be nil
	old, current core.StoredState
	isForeign    bool // the copy belongs to another cluster
	evidence     *lossEvidence
	earlier      keylist.List // if not nil, the result of an earlier comparison, which replaces evidence

	probed shard.Set // the slots of the shards from which a key is read
	batch  []*store.Version
	unique keylist.List
}

// findUniqueWrites returns the keys of the named copy whose writes the cluster lacks. If earlier is not nil, it checks
// only those keys again. It returns ErrClosed once the log closes or the given incarnation ends.
func (l *Log) findUniqueWrites(ctx context.Context, name string, incarnation int, earlier keylist.List) (keylist.List, error) {
	s, err := openPebbleStore(l, name, forReading)
	if err != nil {
		return nil, err
	}
	defer func() { _ = s.close() }() // nothing was written
	if l.store.beginRead() != nil {
		return nil, ErrClosed
	}
	defer l.store.endRead()
	snapshot := l.store.db.NewSnapshot()
	defer func() { _ = snapshot.Close() }()
	if !l.isRunningAs(incarnation) { // the snapshot may be of the next one
		return nil, ErrClosed
	}
	c, err := l.newCopyComparison(s.db, snapshot, earlier)
	if err != nil {
		return nil, err
	}
	for record, err := range recordsFrom(s.db, core.VersionRecordKey("")) {
		if !l.isRunningAs(incarnation) {
			return nil, ErrClosed
		}
		var v *store.Version
		if err == nil {
			v, err = addRecord(&c.old, record)
		}
		if v != nil {
			err = c.add(ctx, v)
		}
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
	}
	if err := c.addLogEntries(ctx); err != nil {
		return nil, err
	}
	return c.unique, c.compareBatch(ctx)
}

func (l *Log) newCopyComparison(old, current pebble.Reader, earlier keylist.List) (*copyComparison, error) {
	l.mu.Lock()
	c := &copyComparison{records: current, readCluster: l.aside.readCluster, earlier: earlier, unique: keylist.List{}}
	l.mu.Unlock()
	var errOld, errCurrent error
	c.old, errOld = readStateWithWatermark(old)
	c.current, errCurrent = readStateWithWatermark(current)
	if err := errors.Join(errOld, errCurrent); err != nil {
		return nil, err
	}
	var membership *view.Configuration
	switch {
	case c.current.Configuration == nil:
		return nil, errClusterUnavailable
	case c.old.Configuration == nil:
	case c.old.Configuration.Cluster != c.current.Configuration.Cluster:
		c.isForeign = true
	default:
		membership = l.lastMembership(&c.old)
	}
	c.evidence = newLossEvidence(&c.old, &c.current, membership)
	if earlier == nil && c.evidence.awaitsFinals() {
		return nil, errClusterUnavailable
	}
	return c, nil
}

// addLogEntries adds the unapplied entries of the logs that may have lost committed entries.
func (c *copyComparison) addLogEntries(ctx context.Context) (err error) {
	for id, entries := range c.old.Entries {
		for _, e := range entries {
			for i := 0; i < len(e.Versions) && err == nil; i++ {
				if v := &e.Versions[i]; !c.evidence.hasWriterSurvived(id, shard.SlotOf(v.Key)) {
					err = c.add(ctx, v)
				}
			}
		}
	}
	return err
}

// add queues v, a version of the copy, unless the cluster is known to have had it.
func (c *copyComparison) add(ctx context.Context, v *store.Version) error {
	if shard.IsSystemKey(v.Key) || c.fateOf(v) == replicated && !c.needsProbe(v) {
		return nil
	}
	if v.ExpiredBy(c.current.Expired) {
		v = v.ExpiryTombstone()
	}
	c.batch = append(c.batch, v)
	if len(c.batch) < compareBatchSize {
		return nil
	}
	return c.compareBatch(ctx)
}

// needsProbe reports whether v is the first version of its shard. Its key is read in any case, because the copy may be
// the last one of a shard that does not respond.
func (c *copyComparison) needsProbe(v *store.Version) bool {
	slot := shard.SlotOf(v.Key)
	if c.probed.Has(slot) {
		return false
	}
	for i := range c.current.Configuration.Shards {
		if slots := &c.current.Configuration.Shards[i].Slots; slots.Has(slot) {
			c.probed = c.probed.Union(slots)
		}
	}
	return true
}

// isMissing reports whether the cluster is missing old, given the state of its key.
func (c *copyComparison) isMissing(now clusterKey, old *store.Version) bool {
	switch fate := c.fateOf(old); {
	case now.version != nil && now.version.IsCold() && now.version.Cold == store.ColdValueOf(old.Value):
		return true // this node has lost the value
	case fate == replicated:
		return false
	case c.isForeign && now.version != nil: // the timestamps of two clusters are unrelated
		return now.version.ValueHash() != old.ValueHash()
	case fate == presumed && now.version == nil && now.mayBeDropped:
		return false
	case fate == presumed && now.version != nil && now.version.Clock() >= old.Clock():
		return false
	}
	return !c.includes(now.version, old)
}

func (c *copyComparison) fateOf(v *store.Version) writeFate {
	switch label, isListed := c.earlier[v.Key]; {
	case c.earlier == nil && c.isForeign:
		return lost
	case c.earlier == nil:
		return c.evidence.fateOf(v)
	case !isListed:
		return replicated
	case label == keylist.Written:
		return lost
	}
	return unproven
}

// clusterKey is the cluster's state of the key of a version of the copy.
type clusterKey struct {
	version      *store.Version // nil if there is none
	mayBeDropped bool           // a later tombstone may have been dropped
	err          error
}

// compareBatch adds the queued versions that the cluster lacks to c.unique.
func (c *copyComparison) compareBatch(ctx context.Context) error {
	keys := make([]clusterKey, len(c.batch))
	var reading sync.WaitGroup
	for i, v := range c.batch {
		switch {
		case c.isForeign && c.earlier == nil: // the keys of two clusters are unrelated, so the operator must decide
		case c.isLocal(v):
			keys[i].version, keys[i].err = addRecordTo(&c.current, c.records, core.VersionRecordKey(v.Key))
			keys[i].mayBeDropped = v.Clock() <= c.current.Watermark
		case c.readCluster != nil:
			reading.Go(func() { keys[i] = c.readFromOwner(ctx, v) })
		}
	}
	reading.Wait()
	for i, v := range c.batch {
		if keys[i].err != nil {
			return keys[i].err
		}
		if c.isMissing(keys[i], v) {
			c.unique[v.Key] = c.labelOf(keys[i], v)
		}
	}
	c.batch = c.batch[:0]
	return nil
}

func (c *copyComparison) readFromOwner(ctx context.Context, old *store.Version) clusterKey {
	now, watermarkEpoch, err := c.readCluster(ctx, old.Key)
	if err != nil {
		return clusterKey{err: fmt.Errorf("%w: %w", errClusterUnavailable, err)}
	}
	// The writer has agreed on the watermarks of its own epoch, so these have not passed an unreplicated write.
	return clusterKey{version: now, mayBeDropped: watermarkEpoch > old.Context.Unpack().Epoch}
}

func (c *copyComparison) isLocal(v *store.Version) bool {
	return c.current.Complete.Has(shard.SlotOf(v.Key))
}

// includes reports whether now, which may be nil, has or supersedes the writes of old.
func (c *copyComparison) includes(now, old *store.Version) bool {
	switch {
	case now == nil:
		return old.Deleted
	case now.Clock() < old.Clock():
		return now.Deleted && old.Deleted
	case now.Deleted && !now.IsCounterOrSet(), !old.IsCounterOrSet():
		return true
	case !c.isLocal(old): // a response does not show the updates that a value includes
		return now.Dot == old.Dot && bytes.Equal(now.Value, old.Value)
	}
	// The order matters if the two have different updates with the same sequence number.
	return bytes.Equal(store.MergeVersions(now, old).Value, now.Value) && bytes.Equal(store.MergeVersions(old, now).Value, now.Value)
}

// labelOf describes old, which now does not include.
func (c *copyComparison) labelOf(now clusterKey, old *store.Version) keylist.Label {
	switch {
	case old.Deleted:
		return keylist.Deleted
	case c.isForeign, now.version == nil && (now.mayBeDropped || c.fateOf(old) == unproven):
		return keylist.Unknown
	case now.version != nil && !now.version.Deleted && old.IsCounterOrSet():
		return keylist.Updated
	}
	return keylist.Written
}
