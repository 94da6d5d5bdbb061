package store

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Installed tells what an installation found.
type Installed struct {
	Skipped bool // versions that are here, or were superseded here
}

// Install takes a whole copy: versions that together hold everything that it covers and that have did not cover
// when the copy was asked for. gone names replicas that neither vector names any more; a full copy
// has their writes, of which nothing may be here yet, otherwise all of them are. What falls into slots
// that are not held any more is left out. It calls stored, if that is not nil, for each version that may have
// changed a key; otherwise slots of which little is here cost next to nothing. The copy must not be used again.
func (s *Store) Install(c *Copy, gone func(causal.ReplicaID) bool, full bool, position uint64, stored func(*Version)) (n Installed) {
	before, held := s.have.Clone(), s.have.Slots()
	var u unpacker
	s.addTraces(c.traces)
	for i := range c.to {
		for _, dot := range c.to[i].Vector {
			if !gone(dot.Replica) {
				s.Cover(&c.to[i].Slots, 0, dot)
			}
		}
	}
	for _, dot := range c.beyond {
		if !gone(dot.Replica) {
			s.markGrowth(dot) // whoever copies from here has to find that, too
		}
	}
	for slot, theirs := range c.tables.all {
		if !held.Has(slot) {
			continue
		}
		switch mine := s.tables.getOrCreate(slot); {
		case full && theirs.entries.count > mine.entries.count:
			n.Skipped = s.replaceTable(slot, theirs, position, stored, &u) || n.Skipped
		default:
			have := before.At(slot)
			lacks := func(dot causal.Dot) bool { return !have.Covers(dot) && (full || !gone(dot.Replica)) }
			for e := range theirs.all {
				v, result := u.version(e), Loser
				if v.HasWrite(lacks) {
					result = s.Offer(v, position)
				}
				switch {
				case result != Stored && result != Joined:
					n.Skipped = true
				case stored == nil:
				case result == Joined:
					stored(u.version(mine.entries.get(v.Key)))
				default:
					stored(v)
				}
			}
		}
	}
	return n
}

// replaceTable puts what a copy brought for a slot in the place of the little that is here, which competes
// there. It tells whether some of that wins.
func (s *Store) replaceTable(slot shard.Slot, theirs *slotTable, position uint64, stored func(*Version), u *unpacker) (skipped bool) {
	mine := s.tables.at(slot)
	for e := range mine.all {
		v := u.version(e)
		both := theirs.entries.get(v.Key) != nil
		result := theirs.offer(v, mine.durableAt(e), 0, s.watermark)
		if result == Joined {
			theirs.entries.get(v.Key).position = 0
		}
		skipped = skipped || both && result != Loser
	}
	for i := range theirs.order { // all of it arrives now
		theirs.order[i].number = s.next
		s.next++
	}
	theirs.floor = position
	s.put(slot, theirs)
	s.Unwatch() // what expired there is among the deleted keys, if anywhere
	if stored != nil {
		for e := range theirs.all {
			if e.position == 0 { // not durable before the floor
				stored(u.version(e))
			}
		}
	}
	return skipped
}
