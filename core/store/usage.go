package store

import "github.com/sequitur-kv/sequitur/core/shard"

// Usage is the size of the entries of a store or a slot, including system keys. It is computed from lengths, so it does
// not depend on the allocator.
type Usage struct {
	FixedBytes    int64 // memory that Eject cannot free: keys, metadata, and the values that must stay resident
	ResidentBytes int64 // size of the resident values that may be ejected
	ColdBytes     int64 // size of the cold values
	ColdValues    int64 // their number

	scannedBytes int64 // the part of ResidentBytes that only scans have read
}

// add adds other to u if sign is 1, and subtracts it if sign is -1.
func (u *Usage) add(other Usage, sign int64) {
	u.FixedBytes += sign * other.FixedBytes
	u.ResidentBytes += sign * other.ResidentBytes
	u.ColdBytes += sign * other.ColdBytes
	u.ColdValues += sign * other.ColdValues
	u.scannedBytes += sign * other.scannedBytes
}

// Usage returns the size of all entries, in constant time.
func (s *Store) Usage() Usage { return s.ejector.usage }

// SlotUsage returns the size of the entries of a slot.
func (s *Store) SlotUsage(slot shard.Slot) Usage {
	st := s.tables.at(slot)
	if st == nil {
		return Usage{}
	}
	return st.usage
}

func (e *entry) usage() (u Usage) {
	switch {
	case e.has(entryCold):
		u.ColdBytes = int64(e.version().Cold.Size)
		u.ColdValues = 1
	case e.has(entryEjectable):
		u.ResidentBytes = int64(len(e.version().Value))
	}
	if e.has(entryScanned) {
		u.scannedBytes = u.ResidentBytes
	}
	u.FixedBytes = int64(entryOverhead+len(e.data)) - u.ResidentBytes
	return u
}

// count adds e to the sizes of the table and its store if sign is 1, and subtracts it if sign is -1.
func (s *slotTable) count(e *entry, sign int64) {
	u := e.usage()
	s.usage.add(u, sign)
	if s.ejector != nil {
		s.ejector.usage.add(u, sign)
	}
	if !shard.IsSystemKey(e.key()) {
		s.bytes += uint64(sign) * e.memory()
		s.tombstoneBytes += uint64(sign) * e.tombstoneMemory()
	}
}

// write stores v in e, which must not be counted, and counts it.
func (s *slotTable) write(e *entry, v *Version, position uint64) {
	e.setVersion(v, position)
	e.setFlag(entryEjectable, v.CanEject(s.minColdBytes))
	s.count(e, 1)
	s.addToClock(e)
}

// rewrite is like write for an entry that is counted.
func (s *slotTable) rewrite(e *entry, v *Version, position uint64) {
	s.count(e, -1)
	s.write(e, v, position)
}

func (s *slotTable) setScanned(e *entry, on bool) {
	s.count(e, -1)
	e.setFlag(entryScanned, on)
	s.count(e, 1)
}

// setMinColdBytes sets the table's copy of Limits.MinColdBytes. If that changes, it classifies all values again.
func (s *slotTable) setMinColdBytes(minBytes int) {
	if minBytes == s.minColdBytes {
		return
	}
	s.minColdBytes = minBytes
	var u slabAllocator
	for e := range s.all {
		s.rewrite(e, u.copyVersion(e), e.position())
	}
}
