package page

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const longRoundTrip = 80 * time.Millisecond

// respondUpTo adds an empty part of changes, which an owner with the given boot id has ended at slot.
func respondUpTo(t *testing.T, q *PartQuery, boot uint64, slot shard.Slot) {
	t.Helper()
	up := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, boot), store.SlotCursor(slot))
	if err := q.AddResponse(wire.AppendPartEnd(nil, string(up), false), nil, 1, longRoundTrip); err != nil {
		t.Fatal(err)
	}
}

// startTwoRanges returns a page of changes whose first shard has two queries in flight.
func startTwoRanges(t *testing.T) (p *Page, lower, upper PartQuery) {
	t.Helper()
	p = New(twoShards(), Query{Since: new(WatchPosition), Window: 1 << 20}, "")
	s := &p.Sources[0]
	first, _ := p.StartQuery(s)
	if _, ok := p.StartQuery(s); ok {
		t.Fatal("a second part is requested before the first has stated the vector")
	}
	respondUpTo(t, &first, 1, 1)
	lower, _ = p.StartQuery(s)
	upper, ok := p.StartQuery(s)
	if !ok || upper.After <= lower.After {
		t.Fatalf("the queries have the cursors %x and %x, want two ranges", lower.After, upper.After)
	}
	return p, lower, upper
}

func TestScanStartsOverAtAnotherOwner(t *testing.T) {
	p, lower, upper := startTwoRanges(t)
	respondUpTo(t, &upper, 2, 1)
	if ranges := upper.Source.scan.ranges; !lower.IsObsolete() || len(ranges) != 1 || ranges[0].slots.Len() < lower.Source.slots.Len()-1 {
		t.Fatalf("%d ranges remain, want one that the new owner's part has begun", len(ranges))
	}
	if next, ok := p.StartQuery(upper.Source); !ok || next.After[bootLength-1] != 2 {
		t.Errorf("the next query has the cursor %x, want one of the new owner", next.After)
	}
}

func TestSkippedShardFreesItsWindow(t *testing.T) {
	p, lower, upper := startTwoRanges(t)
	p.SkipShard(lower.Source)
	if left := lower.Source.flow.window.InFlight(); !lower.IsObsolete() || !upper.IsObsolete() || left != 0 {
		t.Errorf("the queries are obsolete: %t and %t; %d bytes are in flight", lower.IsObsolete(), upper.IsObsolete(), left)
	}
}
