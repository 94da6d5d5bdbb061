package store

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
)

// Check returns an error if the store's indexes and counters are inconsistent with its versions. isRetired reports
// whether a replica id has retired; if it is nil, the index for state transfers is not checked. Check does not modify
// the store. It is slow, and meant for tests.
func (s *Store) Check(isRetired func(causal.ReplicaID) bool) error {
	keys, live := 0, 0
	for slot, st := range s.tables.all {
		if err := cmp.Or(st.checkInvariants(), s.checkArrivalCheckpoints(st, isRetired)); err != nil {
			return fmt.Errorf("slot %d: %w", slot, err)
		}
		keys += st.entries.count
		live += st.live
		if due := st.expiring.earliestExpiry(); due != 0 && (s.due == 0 || s.due > due) {
			return fmt.Errorf("slot %d has a key that expires at %s, but the store's cached earliest expiry time is %s", slot, due, s.due)
		}
	}
	if i := slices.IndexFunc(s.growth, func(c arrivalCheckpoint) bool { return isRetired != nil && isRetired(c.dot.Replica) }); i >= 0 {
		return fmt.Errorf("the state transfer index still has a checkpoint for write %s, although its replica id has retired", s.growth[i].dot)
	}
	if s.keys != keys || s.live != live {
		return fmt.Errorf("store counts %d keys and %d live keys, want %d and %d", s.keys, s.live, keys, live)
	}
	return cmp.Or(s.checkIndex(), s.checkOpenTransactions())
}

// checkArrivalCheckpoints returns an error if the index for state transfers (Store.growth) has no checkpoint for some
// version in st at or before its place in the arrival order. A state transfer starts at such a checkpoint, and would
// skip that version.
func (s *Store) checkArrivalCheckpoints(st *slotTable, isRetired func(causal.ReplicaID) bool) error {
	if isRetired == nil {
		return nil
	}
	for _, a := range st.order {
		if a.number >= s.next {
			return fmt.Errorf("the store numbers versions as it receives them, but one has number %d although the next unused number is %d", a.number, s.next)
		}
		if a.entry == nil {
			continue
		}
		dot := a.entry.version().Dot
		if isRetired(dot.Replica) {
			continue
		}
		behind, _ := slices.BinarySearchFunc(s.growth, a.number+1, func(c arrivalCheckpoint, number uint64) int { return cmp.Compare(c.number, number) })
		if !slices.ContainsFunc(s.growth[:behind], func(c arrivalCheckpoint) bool { return c.dot.Replica == dot.Replica && c.dot.Seq >= dot.Seq }) {
			return fmt.Errorf("a state transfer would skip write %s: the index of recent writes does not point at or before its position %d in the order of arrival", dot, a.number)
		}
	}
	return nil
}
