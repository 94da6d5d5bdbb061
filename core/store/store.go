package store

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Store is what one node holds. Have never runs ahead of the versions: for every write that Have
// covers at its key's slot, the store holds that write or a later one of the same key. Make one with
// New.
type Store struct {
	tables slotTables // slots come and go whole, whatever is in them
	keys   int        // in all shelves
	live   int        // of them, those that exist
	have   causal.Coverage
	next   uint64       // number of the next arrival; numbers start at 1
	growth []growthMark // what arrives since when, oldest first; bounded by Limits.Growth
	limits Limits

	watermark watermark
	due       hlc.Time // before which no key expires; zero: none ever does

	expected      int // keys in a slot, while the store is restored; 0: unknown
	listing       listing
	expiryLog     expiryLog
	traces        Traces
	intentChanges uint64
}

// growthMark says that the writes of a dot's replica up to its number, beyond the coverage before, are
// found at arrivals from number on. Each current version of a replica that Have may name is named by
// one that is no younger, whether Have covers it or not.
type growthMark struct {
	dot    causal.Dot
	number uint64
}

// New makes an empty store.
func New() *Store { return &Store{next: 1, limits: Limits{}.WithDefaults()} }

// Limits bound what a store remembers beside its versions, and what it does in one call. Zero stands
// for the default.
type Limits struct {
	Growth int // steps of growth that are remembered one by one, see Remember; 1,024
	Sorted int // keys that one part of a listing puts in their places; 2,048
	Listed int // versions that one part of a listing looks at; 256
	// Lapses is how many expired keys are remembered for those who ask for changes. If more expire
	// between two questions, all deleted keys are looked at; 4,096.
	Lapses int
}

// WithDefaults returns the limits that are in force: each zero is replaced by its default.
func (l Limits) WithDefaults() Limits {
	return Limits{
		Growth: cmp.Or(l.Growth, 1024), Sorted: cmp.Or(l.Sorted, 2048), Listed: cmp.Or(l.Listed, 256), Lapses: cmp.Or(l.Lapses, 4096),
	}
}

// SetLimits replaces all limits. None may be negative.
func (s *Store) SetLimits(l Limits) { s.limits = l.WithDefaults() }

// Remember bounds the memory of growth by about as many steps, instead of 1,024. What is long past is remembered less
// exactly, so that a copy for a requester that is far behind looks at more versions than it brings.
func (s *Store) Remember(steps int) { s.limits.Growth = steps }

// Have is what is applied of the slots that are held; not to be modified.
func (s *Store) Have() causal.Coverage { return s.have }

// Hold begins to hold slots; of those that are new here nothing is covered.
func (s *Store) Hold(slots *shard.Set) { s.have = s.have.Hold(slots) }

// Forget stops to name replicas in Have: whoever holds a slot covers all that they ever wrote there.
func (s *Store) Forget(gone func(causal.ReplicaID) bool) {
	s.have = s.have.Forget(gone)
	s.growth = slices.DeleteFunc(s.growth, func(c growthMark) bool { return gone(c.dot.Replica) })
}

// Drop gives slots up. It calls dropped, if that is not nil, for each key that goes with them; otherwise it
// takes no longer for many keys than for none.
func (s *Store) Drop(slots *shard.Set, dropped func(key string)) {
	s.have = s.have.Drop(slots)
	var u unpacker
	for slot, st := range s.tables.all {
		if !slots.Has(slot) {
			continue
		}
		if dropped != nil {
			for e := range st.all {
				dropped(u.key(e))
			}
		}
		s.put(slot, nil)
	}
}

// put replaces a shelf; nil: by none.
func (s *Store) put(slot shard.Slot, with *slotTable) {
	if old := s.tables.at(slot); old != nil {
		s.keys -= old.entries.count
		s.live -= old.live
	}
	if with != nil {
		s.keys += with.entries.count
		s.live += with.live
		s.awaitExpiry(with.expiring.due())
	}
	s.tables.put(slot, with)
}

// Live is the number of keys that exist: tombstones and hidden keys do not count.
func (s *Store) Live() uint64 {
	live := s.live
	if s.traces != 0 {
		for _, st := range s.tables.all {
			live -= st.system.live
		}
	}
	return uint64(live)
}

// LiveIn is the number of keys that exist in some slots.
func (s *Store) LiveIn(slots *shard.Set) (n uint64) {
	for slot, st := range s.tables.all {
		if slots.Has(slot) {
			n += uint64(st.live - st.system.live)
		}
	}
	return n
}

// Len is the number of keys held, tombstones included.
func (s *Store) Len() uint64 { return uint64(s.keys) }

// Expect says how many keys are about to be restored in each slot, about: room is made for them at once.
func (s *Store) Expect(keys int) { s.expected = keys }

// Restore offers the version that AppendVersion wrote, as read from a log. It is ReadVersion and Offer with one copy less.
func (s *Store) Restore(r *codec.Reader, position uint64) {
	if v := borrowVersion(r); r.Err() == nil {
		s.Offer(&v, position)
	}
}

// Restored makes have what a log says it is, once every version on record has been offered. The order on
// record is not the one of growth, and have does not name everybody.
func (s *Store) Restored(have causal.Coverage) {
	s.have, s.expected = have, 0
	var newest causal.Vector
	for _, st := range s.tables.all {
		for e := range st.all {
			if v := e.version(); e.hasMetadata {
				newest = newest.RaiseAll(v.Writes(nil))
			} else {
				newest = newest.Raise(v.Dot)
			}
		}
	}
	for _, dot := range newest {
		s.growth = append(s.growth, growthMark{dot: dot, number: 1})
	}
}

// Lookup returns the current version of a key, perhaps a tombstone, and the log position that made
// it durable; nil if there is none. It is inlined, so it allocates only if the caller keeps the pointer.
func (s *Store) Lookup(key string) (*Version, uint64) { return s.LookupInto(key, new(Version)) }

// LookupInto is Lookup with memory of the caller: the version that it returns is v, or nil.
func (s *Store) LookupInto(key string, v *Version) (*Version, uint64) {
	e, st := s.find(key)
	if e == nil {
		return nil, 0
	}
	v.Key = key
	e.read(v)
	return v, st.durableAt(e)
}

// find returns the entry of a key and its shelf; no entry if there is none.
func (s *Store) find(key string) (*entry, *slotTable) {
	st := s.tables.at(shard.SlotOf(key))
	if st == nil {
		return nil, nil
	}
	return st.entries.get(key), st
}

// Result says what became of an offered version.
type Result uint8

// The results of offering a version.
const (
	Stored  Result = iota // it is the current one now
	Present               // it was the current one already
	Loser                 // a later write of the key is kept
	Joined                // it has merged with the current one: the key has a version that is neither
)

// Cover raises have to cover dot at those of the slots where it covers the writes up to from. The
// caller must offer, without anything in between, every version that the store has not got and that
// have covers now. It tells whether have changed.
func (s *Store) Cover(slots *shard.Set, from uint64, dot causal.Dot) (changed bool) {
	if s.have, changed = s.have.Raise(slots, from, dot); changed {
		s.markGrowth(dot)
	}
	return changed
}

// markGrowth remembers that versions up to dot, of its replica, arrive from now on.
func (s *Store) markGrowth(dot causal.Dot) {
	if len(s.growth) >= s.limits.Growth {
		s.thin()
	}
	s.growth = append(s.growth, growthMark{dot: dot, number: s.next})
}

// thin joins what the older half remembers, two of a replica to one.
func (s *Store) thin() {
	old := s.growth[:len(s.growth)/2]
	kept := old[:0]
	single := make(map[causal.ReplicaID]int) // places in kept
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

// Offer lets a version compete for its key. Whoever wins arrives anew, even a version that was
// there before: have may have come to cover it, or one that it beats, just now, and a copy for
// somebody who lacks that begins no earlier. The store keeps a copy of the version.
func (s *Store) Offer(v *Version, position uint64) Result {
	st := s.tables.getOrCreate(shard.SlotOf(v.Key))
	if st.order == nil && s.expected > 0 {
		st.reserve(s.expected)
	}
	keys, live := st.entries.count, st.live
	result := st.offer(v, position, s.next, s.watermark)
	s.next++
	s.keys += st.entries.count - keys
	s.live += st.live - live
	if v.IsNoted() {
		s.addTraces(tracesOf(v))
	}
	if v.TTL != 0 {
		s.awaitExpiry(v.Expires())
		if v.Deleted && result == Stored { // it has expired elsewhere
			s.expiryLog.add(v, s.limits.Lapses)
		}
	}
	return result
}

// Versions calls yield for every current version until it returns false: by slot, in each in the order of
// arrival.
func (s *Store) Versions(yield func(*Version) bool) {
	var u unpacker
	for _, st := range s.tables.all {
		for e := range st.all {
			if !yield(u.version(e)) {
				return
			}
		}
	}
}
