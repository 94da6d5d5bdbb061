package store

import "github.com/sequitur-kv/sequitur/core/shard"

// slotTables has the shelf of each slot, nil where there is none. They are kept by the row, so that few keys take little
// memory, and little time to go through. The zero value is empty.
type slotTables [shard.Slots / rowLength]*row

const rowLength = 32

type row [rowLength]*slotTable

// at is the shelf of a slot, nil if there is none.
func (s *slotTables) at(slot shard.Slot) *slotTable {
	if row := s[slot/rowLength]; row != nil {
		return row[slot%rowLength]
	}
	return nil
}

// getOrCreate is at, but that there is one from now on.
func (s *slotTables) getOrCreate(slot shard.Slot) *slotTable {
	found := s.at(slot)
	if found == nil {
		found = new(slotTable)
		s.put(slot, found)
	}
	return found
}

// put replaces the shelf of a slot.
func (s *slotTables) put(slot shard.Slot, with *slotTable) {
	at := &s[slot/rowLength]
	if *at == nil {
		*at = new(row)
	}
	(*at)[slot%rowLength] = with
}

// all yields every shelf there is, by slot.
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
