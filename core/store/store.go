package store

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Store holds the keys of one node in memory. Its applied vector (see Applied) records which writes it has received.
// For every write that this vector includes, the store holds that write or a later one of the same key. Create a Store
// with New.
type Store struct {
	tables  slotTables // whole slots can be added or dropped in constant time
	keys    int        // number of keys in all tables
	live    int        // number of keys that are not deleted
	applied causal.Coverage
	next    uint64              // the next arrival number, starting at 1
	growth  []arrivalCheckpoint // oldest first; bounded by Limits.Growth
	limits  Limits
	ejector ejector

	watermark watermark
	due       hlc.Time // no key expires before this time; zero if none expires

	expected      int // expected keys per slot during a restore; 0 if unknown
	index         keyIndex
	expiryLog     expiryLog
	changed       changedKeys
	traces        VersionKinds
	intentChanges uint64
	intentKeys    []string // the keys of all slotTable.open; sorted
}

// arrivalCheckpoint is an element of the index that lets a state transfer skip the versions that the requester already
// has. It records where in the arrival order a range of one replica's writes begins. The writes of dot.Replica after
// that id's previous checkpoint, up to dot.Seq, have arrival numbers of at least number. Every current version of an
// unretired replica id has such a checkpoint at or before its arrival, whether or not the applied vector includes it.
type arrivalCheckpoint struct {
	dot    causal.Dot
	number uint64
}

// New returns an empty store.
func New() *Store {
	s := &Store{next: 1}
	s.SetLimits(Limits{})
	return s
}

// Limits bounds a store's auxiliary memory and its work per call. A zero field selects the default.
type Limits struct {
	Growth int // advances of the applied vector that are tracked individually; see SetTransferIndexLimit (default 1,024)
	Sorted int // keys sorted, and tombstones summarized, in one call to List (default 2,048)
	Listed int // versions examined in one call to List (default 256)
	// Lapses is the number of expired keys remembered for watchers. If more keys expire between two watch queries, all
	// tombstones are scanned. The default is 4,096.
	Lapses int

	MinColdBytes int // size of the smallest value that is ejected (default DefaultMinColdBytes)
	Ejected      int // values examined in one call to Eject, where large ones count as several (default 2,048)
}

// DefaultMinColdBytes is the size below which ejecting a value saves too little memory to justify a read from disk.
const DefaultMinColdBytes = 64

// WithDefaults returns l with each zero field replaced by its default.
func (l Limits) WithDefaults() Limits {
	return Limits{
		Growth: cmp.Or(l.Growth, 1024), Sorted: cmp.Or(l.Sorted, 2048), Listed: cmp.Or(l.Listed, 256), Lapses: cmp.Or(l.Lapses, 4096),
		MinColdBytes: cmp.Or(l.MinColdBytes, DefaultMinColdBytes), Ejected: cmp.Or(l.Ejected, 2048),
	}
}

// SetLimits replaces all limits. None may be negative.
func (s *Store) SetLimits(l Limits) {
	s.limits = l.WithDefaults()
	s.resetIndex()
	for _, st := range s.tables.all {
		st.setMinColdBytes(s.limits.MinColdBytes)
	}
}

// SetTransferIndexLimit sets Limits.Growth, the approximate size of the index with which state transfers find recent
// writes. The index has one element for each advance of the applied vector. The store merges older elements, so a state
// transfer to a node that is far behind examines more versions than it sends.
func (s *Store) SetTransferIndexLimit(steps int) { s.limits.Growth = steps }

// Applied returns the applied vector of each slot that the store holds. The caller must not modify it.
func (s *Store) Applied() causal.Coverage { return s.applied }

// AddSlots adds slots to the set of slots whose keys the store keeps. A new slot starts with an empty applied vector.
func (s *Store) AddSlots(slots *shard.Set) { s.applied = s.applied.AddSlots(slots) }

// RemoveReplicas removes the replica ids for which gone returns true from the applied vector. They must be retired,
// which means that every replica of a slot already has all their writes to it.
func (s *Store) RemoveReplicas(gone func(causal.ReplicaID) bool) {
	s.applied = s.applied.RemoveReplicas(gone)
	s.growth = slices.DeleteFunc(s.growth, func(c arrivalCheckpoint) bool { return gone(c.dot.Replica) })
}

// tableOf returns the table of a slot, and creates it if necessary.
func (s *Store) tableOf(slot shard.Slot) *slotTable {
	st := s.tables.at(slot)
	if st == nil {
		st = s.tables.getOrCreate(slot)
		s.index.attach(slot, st)
		s.attachToEjector(st)
	}
	return st
}

// setTable replaces the table of a slot, or removes it if with is nil. The caller must update the key index.
func (s *Store) setTable(slot shard.Slot, with *slotTable) {
	if old := s.tables.at(slot); old != nil {
		s.keys -= old.entries.count
		s.live -= old.live
		s.ejector.usage.add(old.usage, -1)
		s.setOpenTransactions(old, nil)
	}
	if with != nil {
		s.keys += with.entries.count
		s.live += with.live
		s.attachToEjector(with)
		s.setOpenTransactions(with, with.system.decodeOpen())
		s.lowerNextExpiry(with.expiring.earliestExpiry())
	}
	s.tables.put(slot, with)
}

// LiveKeyCount returns the number of keys, excluding tombstones and system keys.
func (s *Store) LiveKeyCount() uint64 {
	live := s.live
	if s.traces != 0 {
		for _, st := range s.tables.all {
			live -= st.system.live
		}
	}
	return uint64(live)
}

// LiveKeyCountIn is like LiveKeyCount for a set of slots.
func (s *Store) LiveKeyCountIn(slots *shard.Set) (n uint64) {
	for slot, st := range s.tables.all {
		if slots.Has(slot) {
			n += uint64(st.live - st.system.live)
		}
	}
	return n
}

// SlotBytes returns the approximate memory of the keys and tombstones in each slot, without system keys. It counts
// cold values as if they were resident; see also SlotUsage.
func (s *Store) SlotBytes() (bytes [shard.Slots]uint64) {
	for slot, st := range s.tables.all {
		bytes[slot] = st.bytes + uint64(st.usage.ColdBytes)
	}
	return bytes
}

// Len returns the number of keys, including tombstones and system keys.
func (s *Store) Len() uint64 { return uint64(s.keys) }

// ReserveKeysPerSlot tells the store roughly how many keys per slot are about to be restored from disk, so that it can
// allocate their space at once.
func (s *Store) ReserveKeysPerSlot(keys int) { s.expected = keys }

// Restore decodes a version that was read from disk, as encoded by AppendVersion, and stores it. It is equivalent to
// ReadVersion followed by PutIfNewer, but saves a copy.
func (s *Store) Restore(r *codec.Reader, position uint64) {
	if v := BorrowVersion(r); r.Err() == nil {
		s.PutIfNewer(&v, position)
	}
}

// FinishRestore finishes loading the store from disk: call it after the last Restore, with the persisted applied
// vector. It rebuilds the index for state transfers from the versions too, because disk records are not in order
// of arrival, and the vector need not name every replica id.
func (s *Store) FinishRestore(have causal.Coverage) {
	s.applied, s.expected = have, 0
	s.RebuildTransferIndex()
}

// RebuildTransferIndex makes state transfers find every version, also of the replica ids that RemoveReplicas has
// removed. It scans the whole store.
func (s *Store) RebuildTransferIndex() {
	var newest causal.Vector
	for i := range s.applied { // a full transfer can bring back a tombstone that was dropped here, without raising the vector
		newest = newest.RaiseAll(s.applied[i].Vector)
	}
	for _, st := range s.tables.all {
		for e := range st.all {
			if v := e.version(); e.hasMetadata() {
				newest = newest.RaiseAll(v.Writes(nil))
			} else {
				newest = newest.Raise(v.Dot)
			}
		}
	}
	s.growth = s.growth[:0]
	for _, dot := range newest {
		s.growth = append(s.growth, arrivalCheckpoint{dot: dot, number: 1})
	}
}

// Lookup returns the current version or tombstone of a key, and the log position at which it is durable. It returns
// nil if there is none. It is inlined, so it allocates only if the caller retains the pointer.
func (s *Store) Lookup(key string) (*Version, uint64) { return s.LookupInto(key, new(Version)) }

// LookupInto is like Lookup, but stores the version in v. It returns v or nil.
func (s *Store) LookupInto(key string, v *Version) (*Version, uint64) {
	e, st := s.find(key)
	if e == nil {
		return nil, 0
	}
	v.Key = key
	e.readVersion(v)
	return v, st.durableAt(e)
}

// find returns the entry of a key, or nil, and its table.
func (s *Store) find(key string) (*entry, *slotTable) {
	st := s.tables.at(shard.SlotOf(key))
	if st == nil {
		return nil, nil
	}
	return st.entries.get(key), st
}

// PutResult says what Store.PutIfNewer did with a version.
type PutResult uint8

// The possible results of Store.PutIfNewer.
const (
	Stored  PutResult = iota // it is now the current version
	Present                  // it was already the current version
	Loser                    // the key keeps a later write
	Joined                   // it was merged with the current version into a new one
)

// MarkReceived records that the writes of dot.Replica after sequence number from, up to dot.Seq, have been received. It
// advances the applied vector to dot in each of the given slots where that leaves no gap, and reports whether the
// vector changed. The caller must then immediately pass those writes to PutIfNewer, unless the store already has them.
func (s *Store) MarkReceived(slots *shard.Set, from uint64, dot causal.Dot) (changed bool) {
	if s.applied, changed = s.applied.Raise(slots, from, dot); changed {
		s.addArrivalCheckpoint(dot)
	}
	return changed
}

// addArrivalCheckpoint records that the writes of dot.Replica up to dot.Seq get arrival numbers from the next one on,
// so that state transfers can find them.
func (s *Store) addArrivalCheckpoint(dot causal.Dot) {
	if len(s.growth) >= s.limits.Growth {
		s.mergeOldArrivalCheckpoints()
	}
	s.growth = append(s.growth, arrivalCheckpoint{dot: dot, number: s.next})
}

// mergeOldArrivalCheckpoints shrinks the index with which state transfers find recent writes. In the older half of the
// index, it merges each pair of checkpoints of the same replica id into one.
func (s *Store) mergeOldArrivalCheckpoints() {
	old := s.growth[:len(s.growth)/2]
	kept := old[:0]
	single := make(map[causal.ReplicaID]int) // indexes into kept
	for _, c := range old {
		if i, ok := single[c.dot.Replica]; ok {
			kept[i].dot.Seq = max(kept[i].dot.Seq, c.dot.Seq)
			delete(single, c.dot.Replica)
			continue
		}
		single[c.dot.Replica] = len(kept)
		kept = append(kept, c)
	}
	s.growth = slices.Delete(s.growth, len(kept), len(old))
}

// PutIfNewer stores a copy of v, unless the key has a version that wins against it. position is the log position at
// which v becomes durable.
//
// The winning version moves to the end of the store's arrival order even if it was already present. The applied vector
// may only now have advanced to that write, or to one that it supersedes, and a state transfer to a node that lacks the
// write starts at this point in the arrival order.
func (s *Store) PutIfNewer(v *Version, position uint64) PutResult {
	st := s.tableOf(shard.SlotOf(v.Key))
	if st.order == nil && s.expected > 0 {
		st.reserve(s.expected)
	}
	keys, live := st.entries.count, st.live
	result := st.storeIfNewer(v, position, s.next, s.watermark)
	s.next++
	s.changed.add(v.Key, s.limits.Lapses)
	s.keys += st.entries.count - keys
	s.live += st.live - live
	if v.HasMetadataOrSystemKey() {
		s.recordVersionKinds(versionKindsOf(v))
		if mayBeOpen(SystemKeyKind(v.Key)) {
			s.setOpenTransactions(st, st.system.decodeOpen())
		}
	}
	if v.TTL != 0 {
		s.lowerNextExpiry(v.Expires())
		if v.Deleted && (result == Stored || result == Joined) { // it expired at another replica
			s.noteExpiry(v)
		}
	}
	return result
}

// Versions calls yield for every current version until yield returns false. It goes slot by slot, and within a slot
// in order of arrival.
func (s *Store) Versions(yield func(*Version) bool) {
	var u slabAllocator
	for _, st := range s.tables.all {
		for e := range st.all {
			if !yield(u.copyVersion(e)) {
				return
			}
		}
	}
}
