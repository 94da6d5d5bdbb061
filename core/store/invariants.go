package store

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
)

// Check returns an error if the store's derived state is inconsistent with its versions. gone reports whether a
// replica id has retired; if it is nil, the state for transfers is not checked. Check does not modify the store. It
// is slow, and meant for tests.
func (s *Store) Check(gone func(causal.ReplicaID) bool) error {
	keys, live := 0, 0
	for slot, st := range s.tables.all {
		if err := cmp.Or(st.check(), s.checkGrowth(st, gone)); err != nil {
			return fmt.Errorf("slot %d: %w", slot, err)
		}
		keys += st.entries.count
		live += st.live
		if due := st.expiring.due(); due != 0 && (s.due == 0 || s.due > due) {
			return fmt.Errorf("slot %d has a key that expires at %s, but the store's next expiry is %s", slot, due, s.due)
		}
	}
	if i := slices.IndexFunc(s.growth, func(c growthMark) bool { return gone != nil && gone(c.dot.Replica) }); i >= 0 {
		return fmt.Errorf("growth mark %s of a retired replica id was not removed", s.growth[i].dot)
	}
	if s.keys != keys || s.live != live {
		return fmt.Errorf("store counts %d keys and %d live keys, want %d and %d", s.keys, s.live, keys, live)
	}
	return s.checkListing()
}

// checkGrowth returns an error if a transfer for a requester that lacks some version would start after that version.
func (s *Store) checkGrowth(st *slotTable, gone func(causal.ReplicaID) bool) error {
	if gone == nil {
		return nil
	}
	for _, a := range st.order {
		if a.number >= s.next {
			return fmt.Errorf("arrival number %d is not below the next number %d", a.number, s.next)
		}
		if a.entry == nil {
			continue
		}
		dot := a.entry.version().Dot
		if gone(dot.Replica) {
			continue
		}
		behind, _ := slices.BinarySearchFunc(s.growth, a.number+1, func(c growthMark, number uint64) int { return cmp.Compare(c.number, number) })
		if !slices.ContainsFunc(s.growth[:behind], func(c growthMark) bool { return c.dot.Replica == dot.Replica && c.dot.Seq >= dot.Seq }) {
			return fmt.Errorf("write %s has arrival number %d, but no growth mark up to that number covers it", dot, a.number)
		}
	}
	return nil
}
