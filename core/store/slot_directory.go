package store

import "github.com/sequitur-kv/sequitur/core/shard"

// slotTables maps each slot to its table, or nil. It is a two-level array whose inner arrays are allocated on demand,
// so that a store with few keys is small and quick to iterate. The zero value is empty.
type slotTables [shard.Slots / rowLength]*slotTableRow

const rowLength = 32

// slotTableRow holds the tables of rowLength consecutive slots.
type slotTableRow [rowLength]*slotTable

// at returns the table of a slot, or nil.
func (s *slotTables) at(slot shard.Slot) *slotTable {
	if row := s[slot/rowLength]; row != nil {
		return row[slot%rowLength]
	}
	return nil
}

// getOrCreate is like at, but creates a missing table.
func (s *slotTables) getOrCreate(slot shard.Slot) *slotTable {
	found := s.at(slot)
	if found == nil {
		found = &slotTable{minColdBytes: DefaultMinColdBytes}
		s.put(slot, found)
	}
	return found
}

// put replaces the table of a slot.
func (s *slotTables) put(slot shard.Slot, with *slotTable) {
	at := &s[slot/rowLength]
	if *at == nil {
		*at = new(slotTableRow)
	}
	(*at)[slot%rowLength] = with
}

// all yields every table, in slot order.
func (s *slotTables) all(yield func(shard.Slot, *slotTable) bool) {
	for i, row := range s {
		if row == nil {
			continue
		}
		for j, st := range row {
			if st != nil && !yield(shard.Slot(i*rowLength+j), st) {
				return
			}
		}
	}
}
