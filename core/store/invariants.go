package store

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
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
		return fmt.Errorf("the state transfer index still has a checkpoint for write %s, although its replica id has retired",
			s.growth[i].dot)
	}
	if s.keys != keys || s.live != live {
		return fmt.Errorf("store counts %d keys and %d live keys, want %d and %d", s.keys, s.live, keys, live)
	}
	return cmp.Or(s.checkIndex(), s.checkOpenTransactions(), s.checkEjector())
}

// checkEjector returns an error if the sizes of the entries are miscounted, or if Eject could miss a value.
func (s *Store) checkEjector() error {
	var total Usage
	for slot, st := range s.tables.all {
		var usage Usage
		inClock := 0
		for e := range st.all {
			if err := s.checkEjectionFlags(st, e); err != nil {
				return err
			}
			usage.add(e.usage(), 1)
			if e.has(entryInClock) {
				inClock++
			}
		}
		for _, e := range st.clock {
			if e.index < 0 { // it stays until the table shrinks
				inClock++
			}
		}
		switch {
		case st.ejector != &s.ejector || st.minColdBytes != s.limits.MinColdBytes:
			return fmt.Errorf("slot %d is not attached to the ejector", slot)
		case st.usage != usage:
			return fmt.Errorf("the usage of slot %d is counted as %+v, want %+v", slot, st.usage, usage)
		case len(st.clock) != inClock:
			return fmt.Errorf("the clock of slot %d has %d entries, want %d", slot, len(st.clock), inClock)
		}
		total.add(usage, 1)
	}
	if s.ejector.usage != total {
		return fmt.Errorf("the usage of the store is counted as %+v, want %+v", s.ejector.usage, total)
	}
	return nil
}

func (s *Store) checkEjectionFlags(st *slotTable, e *entry) error {
	v := e.version()
	canEject := v.CanEject(s.limits.MinColdBytes) && !shard.IsSystemKey(e.key())
	switch {
	case e.has(entryEjectable) != canEject:
		return fmt.Errorf("key %q has the flag entryEjectable set to %t, want %t", e.key(), !canEject, canEject)
	case canEject && st.hasClock && !e.has(entryInClock):
		return fmt.Errorf("key %q is missing from the clock", e.key())
	case canEject && st.durableAt(e) < s.ejector.blockedUntil:
		return fmt.Errorf("key %q is durable at position %d, but ejection waits for %d", e.key(), st.durableAt(e), s.ejector.blockedUntil)
	case e.has(entryScanned) && !slices.Contains(s.ejector.scanned, string(e.key())):
		return fmt.Errorf("key %q is missing from the list of values that were loaded for scans", e.key())
	}
	return nil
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
