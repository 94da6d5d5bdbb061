package page

import (
	"encoding/binary"
	"testing"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestExpiryWaitsForTheOtherRanges(t *testing.T) {
	const key = "a"
	cursor := string(binary.BigEndian.AppendUint64([]byte("boot id."), 0))
	lower := &slotRange{after: cursor, charge: 1, overlaps: true}
	lower.slots.Add(shard.SlotOf(key))
	last := &slotRange{after: cursor, isLast: true, overlaps: true}
	s := &ShardSource{pollsChanges: true, scan: scan{ranges: []*slotRange{lower, last}}}
	add := func(r *slotRange, deleted bool) {
		t.Helper()
		part := wire.AppendPartEnd(wire.AppendChange(nil, &wire.Entry{Key: []byte(key), Deleted: deleted}), cursor, true)
		if err := s.addPart(r, part, nil, 1); err != nil {
			t.Fatal(err)
		}
	}

	add(last, true)
	if r := s.scan.idleRange(1); len(s.changed) > 0 || r != nil {
		t.Fatalf("got %d changes and the next range %v, want neither before the lower range is finished", len(s.changed), r)
	}
	add(lower, false)
	if len(s.changed) != 1 || s.scan.idleRange(1) != last {
		t.Fatalf("got %d changes and %d ranges, want the write, and the last range again", len(s.changed), len(s.scan.ranges))
	}
	last.overlaps = false
	if add(last, true); len(s.changed) != 2 || s.pollsChanges {
		t.Errorf("got %d changes and %d ranges, want the expiry to end the scan", len(s.changed), len(s.scan.ranges))
	}
}

// The owner may drop a tombstone after it has served the last range, and before it serves the range of its key.
func TestResumedScanEndsAfterTheOtherRanges(t *testing.T) {
	cursor := string(binary.BigEndian.AppendUint64([]byte("boot id."), 0))
	lower := &slotRange{after: cursor, overlaps: true, resumes: true}
	last := &slotRange{after: cursor, isLast: true, overlaps: true, resumes: true}
	s := &ShardSource{pollsChanges: true, scan: scan{ranges: []*slotRange{lower, last}}}
	for _, r := range []*slotRange{last, lower} {
		if err := s.addPart(r, wire.AppendPartEnd(nil, cursor, true), nil, 1); err != nil {
			t.Fatal(err)
		}
	}
	if !s.pollsChanges || s.scan.idleRange(1) != last {
		t.Error("the scan has ended, want another query for the last range")
	}
}
