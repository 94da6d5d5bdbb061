package store

import "github.com/sequitur-kv/sequitur/core/shard"

// bytesPerScannedKey is the amount of data that takes about as long to hash as one key takes to visit.
const bytesPerScannedKey = 1024

// FirstSlots returns the lowest of the given slots, up to the one in which the cost of scanning them reaches limit.
// The cost is their number of keys, where large values count as several.
func (s *Store) FirstSlots(slots *shard.Set, limit int) (first shard.Set, cost int) {
	for slot, st := range s.tables.all {
		if !slots.Has(slot) {
			continue
		}
		if cost += st.entries.count + int(st.bytes/bytesPerScannedKey); cost >= limit {
			return slots.UpTo(slot), cost
		}
	}
	return *slots, cost
}

// VisitKeys calls visit for each key in a slot, including tombstones and system keys. visit must not modify key or the
// store.
func (s *Store) VisitKeys(slot shard.Slot, visit func(key []byte)) {
	st := s.tables.at(slot)
	if st == nil {
		return
	}
	for e := range st.all {
		visit(e.key())
	}
}

// Scan calls visit for each current version in slots. It does not allocate per key: v is reused, and its Key is empty.
// visit must not modify key or the store.
//
// It skips keys that have an intent. A transaction may have deleted such a key at another replica, with a timestamp so
// early that the tombstone is gone already.
func (s *Store) Scan(slots *shard.Set, visit func(key []byte, v *Version)) {
	var v Version
	for slot, st := range s.tables.all {
		if !slots.Has(slot) {
			continue
		}
		for e := range st.all {
			if st.open != nil && st.open.hasIntentOn(string(e.key())) {
				continue
			}
			e.readVersion(&v)
			visit(e.key(), &v)
		}
	}
}

// Overwrite is like PutIfNewer, but stores v even if the current version would win. The applied vector must cover v.
func (s *Store) Overwrite(v *Version, position uint64) {
	if e, st := s.find(v.Key); e != nil {
		s.live += oneIfLive(v.Deleted) - oneIfLive(e.isDeleted())
		st.replace(e, v, position)
	}
	s.PutIfNewer(v, position) // for an existing key, this only updates the arrival order and the store's summaries
}
