package store

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// InstallResult is the result of merging a state transfer into the store with Store.Install.
type InstallResult struct {
	Skipped bool // some versions were already present or superseded
}

// Install merges the completed state transfer c into the store. For every write in the vector c.TargetCoverage, c must
// contain that write or a later one of the same key, unless the store already had the write when it requested the
// transfer.
//
// gone reports whether a replica id has retired; neither c.TargetCoverage nor the store's applied vector names such
// ids. If full is true, the transfer includes their writes, which the store may lack; otherwise the store must have all
// of them. Versions in slots that the store no longer holds are ignored.
//
// If stored is not nil, Install calls it for each version that may have changed a key. If it is nil, a slot that is
// nearly empty here costs almost nothing. c must not be used afterwards.
func (s *Store) Install(
	c *StagedTransfer, gone func(causal.ReplicaID) bool, full bool, position uint64, stored func(*Version),
) (n InstallResult) {
	before := s.applied.Clone()
	held := s.applied.Slots()
	var u slabAllocator
	s.recordVersionKinds(c.traces)
	for i := range c.to {
		for _, dot := range c.to[i].Vector {
			if !gone(dot.Replica) {
				s.MarkReceived(&c.to[i].Slots, 0, dot)
			}
		}
	}
	for _, dot := range c.beyond {
		if !gone(dot.Replica) {
			s.addArrivalCheckpoint(dot) // transfers from this store must find these too
		}
	}
	for slot, theirs := range c.tables.all {
		if !held.Has(slot) {
			continue
		}
		switch mine := s.tableOf(slot); {
		case full && theirs.entries.count > mine.entries.count:
			n.Skipped = s.replaceTable(slot, theirs, position, stored, &u) || n.Skipped
		default:
			have := before.At(slot)
			lacks := func(dot causal.Dot) bool { return !have.Covers(dot) && (full || !gone(dot.Replica)) }
			for e := range theirs.all {
				v := u.copyVersion(e)
				result := Loser
				if v.HasWrite(lacks) {
					result = s.PutIfNewer(v, position)
				}
				switch {
				case result != Stored && result != Joined:
					n.Skipped = true
				case stored == nil:
				case result == Joined:
					stored(u.copyVersion(mine.entries.get(v.Key)))
				default:
					stored(v)
				}
			}
		}
	}
	s.SortKeys(&held)
	return n
}

// replaceTable replaces a nearly empty local table with theirs, the table received in a state transfer, after merging
// the local versions into it. It reports whether a local version won against or equaled a transferred one.
func (s *Store) replaceTable(slot shard.Slot, theirs *slotTable, position uint64, stored func(*Version), u *slabAllocator) (skipped bool) {
	mine := s.tables.at(slot)
	for e := range mine.all {
		v := u.copyVersion(e)
		both := theirs.entries.get(v.Key) != nil
		result := theirs.storeIfNewer(v, mine.durableAt(e), 0, s.watermark)
		if result == Joined {
			joined := theirs.entries.get(v.Key)
			theirs.replace(joined, u.copyVersion(joined), 0)
		}
		skipped = skipped || both && result != Loser
	}
	for i := range theirs.order { // every key gets a new arrival number
		theirs.order[i].number = s.next
		s.next++
	}
	theirs.floor = position
	s.index.unload(slot, mine)
	s.setTable(slot, theirs)
	for _, e := range theirs.deleted { // the expiry log lacks the keys that expired at the source
		s.expiryLog.omit(new(e.version()).Expires())
	}
	if stored != nil {
		for e := range theirs.all {
			if e.position() == 0 && !e.has(entryCold) { // the version came with the transfer, and has yet to be persisted
				stored(u.copyVersion(e))
			}
		}
	}
	return skipped
}
