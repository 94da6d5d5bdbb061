package recovery

import (
	"bytes"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// mergedKey is the state of a key on all disks together.
type mergedKey struct {
	key       string
	version   *store.Version // nil if there is none; cold if its value is on no disk
	readable  *store.Version // differs only if version is cold: an older one, or nil
	imported  *storedImport  // nil if there is none
	doubtful  bool           // a later disk has no trace of the key, which was either deleted or lost
	isSuspect bool           // its versions are all hidden, and an intact disk has none
}

// isImported reports whether the newest readable state of the key is its import.
func (k *mergedKey) isImported() bool {
	return k.imported != nil && !k.imported.isLost && (k.readable == nil || k.imported.Time > k.readable.Clock())
}

// isUnreadable reports whether every disk that had the key's newest value has lost it.
func (k *mergedKey) isUnreadable() bool {
	switch {
	case k.imported != nil && (k.version == nil || k.imported.Time > k.version.Clock()):
		return k.imported.isLost
	case k.version == nil || !k.version.IsCold():
		return false
	}
	return !k.isImported() || k.imported.Time < k.version.Clock()
}

// hasValue reports whether the newest readable state of the key is a value.
func (k *mergedKey) hasValue() bool {
	if k.isImported() {
		return !k.imported.Deleted
	}
	return k.readable != nil && !k.readable.Deleted
}

// entry returns the backup entry of a key that has a value.
func (k *mergedKey) entry() (e core.BackupEntry, err error) {
	if k.isImported() {
		return k.imported.read()
	}
	v := k.readable
	e = core.BackupEntry{Key: v.Key, Value: v.Value, Time: v.Clock(), Guarded: v.IsGuarded()}
	if expires := v.Expires(); expires != 0 {
		e.SetExpiry(expires)
	}
	return e, nil
}

// forEachKey calls yield for each key on any disk, in byte order.
func (p *Plan) forEachKey(withSystemKeys bool, yield func(*mergedKey) error) error {
	cursors := make([]cursor, len(p.replicas))
	for i, r := range p.replicas {
		next, stop := iter.Pull2(r.versions())
		defer stop()
		cursors[i] = cursor{path: r.Path, next: next}
		if err := cursors[i].advance(); err != nil {
			return err
		}
	}
	others := slices.AppendSeq(slices.Collect(maps.Keys(p.unapplied)), maps.Keys(p.imports))
	slices.Sort(others)
	copies := make([]*store.Version, len(cursors))
	for {
		key, ok := smallestKey(cursors, others)
		if !ok {
			return nil
		}
		for len(others) > 0 && others[0] == key {
			others = others[1:]
		}
		for i := range cursors {
			copies[i] = nil
			if cursors[i].head != nil && cursors[i].head.Key == key {
				copies[i] = cursors[i].head
				if err := cursors[i].advance(); err != nil {
					return err
				}
			}
		}
		if withSystemKeys || !shard.IsSystemKey(key) {
			if err := yield(p.merge(key, copies)); err != nil {
				return err
			}
		}
	}
}

// cursor is a position in the versions of a replica.
type cursor struct {
	path string
	next func() (*store.Version, error, bool)
	head *store.Version // nil at the end
}

func (c *cursor) advance() (err error) {
	if c.head, err, _ = c.next(); err != nil {
		return fmt.Errorf("%s: %w", c.path, err)
	}
	return nil
}

func smallestKey(cursors []cursor, sorted []string) (key string, ok bool) {
	ok = len(sorted) > 0
	if ok {
		key = sorted[0]
	}
	for i := range cursors {
		if v := cursors[i].head; v != nil && (!ok || v.Key < key) {
			key, ok = v.Key, true
		}
	}
	return key, ok
}

// copiesOf returns the version of key at each replica. It records an error in p.err.
func (p *Plan) copiesOf(key string) []*store.Version {
	copies := make([]*store.Version, len(p.replicas))
	for i, r := range p.replicas {
		var err error
		copies[i], err = r.lookup(key)
		p.fail(r, err)
	}
	return copies
}

// lookup returns the merged version of key, or nil. It records an error in p.err.
func (p *Plan) lookup(key string) *store.Version { return p.merge(key, p.copiesOf(key)).version }

// merge resolves the conflicts between the versions of a key as replicas do. copies has the version of each replica, or
// nil.
func (p *Plan) merge(key string, copies []*store.Version) *mergedKey {
	k := &mergedKey{key: key, readable: p.unapplied[key], imported: p.imports[key]}
	var lost *store.Version
	for i, v := range copies {
		if v == nil {
			continue
		}
		superseded := p.isSuperseded(i, copies)
		k.doubtful = k.doubtful || superseded == possiblySeen
		switch {
		case superseded == seen:
		case v.IsCold():
			lost = mergeOptional(lost, v)
		default:
			k.readable = mergeOptional(k.readable, v)
		}
	}
	k.version = k.readable
	if lost != nil {
		k.version = mergeOptional(k.readable, lost) // of equal versions, the first one wins
		if !k.version.IsCold() {
			k.readable = k.version
		}
	}
	k.isSuspect = p.damage != nil && k.version != nil && p.isOnlyBehindGaps(key, copies)
	return k
}

// isOnlyBehindGaps reports whether key has versions, but is absent from the disks on which it is not hidden.
func (p *Plan) isOnlyBehindGaps(key string, copies []*store.Version) bool {
	isAbsent := false
	for i, r := range p.replicas {
		isAbsent = isAbsent || copies[i] == nil && r.current.Has(shard.SlotOf(key)) && p.stateFor(r, key) == r
	}
	if !isAbsent || p.unapplied[key] != nil {
		return false
	}
	for i, r := range p.replicas {
		if copies[i] != nil && p.stateFor(r, key) == r {
			return false
		}
	}
	return true
}

// isSuperseded reports whether another replica has seen copies[i], and may since have dropped a tombstone that replaced
// it. The version must not be merged then: it would bring the key back, or add old updates to a new counter or set.
//
// Only tombstones up to the watermark are dropped. That test also protects the writes of a node that was rolled back,
// whose sequence numbers other replicas have seen on different writes.
func (p *Plan) isSuperseded(i int, copies []*store.Version) (result certainty) {
	v := copies[i]
	source := p.replicas[i]
	slot := shard.SlotOf(v.Key)
	for j, r := range p.replicas {
		current := copies[j]
		if !r.whole.Has(slot) || current != nil && isSameVersion(current, v) {
			continue
		}
		other := p.stateFor(r, v.Key)
		sourceState := p.stateFor(source, v.Key)
		mayHaveDropped := v.Clock() <= other.Watermark || other.hidesWatermark && sourceState != source
		switch {
		case !mayHaveDropped || !other.whole.Has(slot):
		case current == nil && !v.Deleted:
			result = max(result, other.hasSeen(v, source))
		case current == nil || sourceState.hasSeen(current, r) != unseen:
		case len(r.Gaps)+len(source.Gaps) > 0 && current.Clock() <= v.Clock(): // the source's state may be lost
		case other.hasSeen(v, source) == seen:
			return seen
		case v.IsCounterOrSet():
			result = max(result, other.hasSeen(v, source))
		}
	}
	return result
}

func isSameVersion(a, b *store.Version) bool {
	isSameValue := bytes.Equal(a.Value, b.Value)
	if a.IsCold() || b.IsCold() {
		isSameValue = a.ValueHash() == b.ValueHash()
	}
	return a.Dot == b.Dot && a.Clock() == b.Clock() && isSameValue && string(a.Notes) == string(b.Notes)
}

// mergeOptional merges v into merged, which may be nil. The tombstone of an expired write wins against its value.
func mergeOptional(merged, v *store.Version) *store.Version {
	if merged == nil {
		return v
	}
	arePlain := !v.IsCounterOrSet() && !merged.IsCounterOrSet()
	if arePlain && v.Dot.Replica == merged.Dot.Replica && v.Clock() != merged.Clock() {
		// A node that was rolled back has reused sequence numbers, so only the timestamps order its writes.
		if v.Clock() > merged.Clock() {
			return v
		}
		return merged
	}
	if arePlain && v.Deleted && v.Dot == merged.Dot {
		return v
	}
	return store.MergeVersions(merged, v)
}
