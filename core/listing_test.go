package core_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// After the first part of changes, later parts are returned at once, even if they are empty.
func TestLastPartOfChangesIsEmpty(t *testing.T) {
	c := newCluster(t, 2, 1, func(config *core.Config) { config.Volatile = true })
	c.advance(time.Second)
	first := "a" // a key whose slot is among the first to be scanned
	for shard.SlotOf(first) > 8 {
		first += "."
	}
	c.put("n2", first, "1", "")
	c.settle()
	known := causal.Vector{}
	for i := range 3000 {
		c.put("n1", fmt.Sprint(i), "1", "")
		known = causal.Vector{{Replica: 1, Seq: uint64(i + 1)}}
	}
	l := wire.Listing{Epoch: 1, Since: &wire.ChangesSince{Epoch: 1, Vector: known, Wait: true}}
	keys, parts := 0, 0
	for last := false; !last; parts++ {
		r, ok := c.replies[c.do("n1", core.Request{Op: wire.OpList, Shard: 1, Value: wire.AppendListing(nil, &l)})]
		part, err := wire.ReadPart(r.Value)
		if !ok || err != nil {
			t.Fatalf("part %d is not there at once: %v", parts, err)
		}
		if want := known.RaiseAll(causal.Vector{{Replica: 2, Seq: 1}}); !bytes.Equal(r.Have, causal.AppendVector(nil, want)) {
			t.Errorf("part %d is of %x, want %s", parts, r.Have, want)
		}
		for _, ok := part.Next(); ok; _, ok = part.Next() {
			keys++
		}
		l.After, last = part.Up, part.Last
	}
	if keys != 1 || parts < 2 {
		t.Errorf("%d keys in %d parts", keys, parts)
	}
}

// A part of a listing stays within the size of a message, however much data the node holds.
func TestPartsOfAListingAreSmall(t *testing.T) {
	c := newCluster(t, 2, 1, func(config *core.Config) { config.Volatile = true })
	c.advance(time.Second)
	value := `"` + strings.Repeat("v", 1000) + `"`
	for i := range 100 {
		c.put("n1", fmt.Sprintf("key-%02d", i), value, "")
	}
	c.settle()
	l := wire.Listing{Epoch: c.nodes["n2"].machine.Configuration().Epoch, Limit: 1000, Values: true}
	keys, parts := 0, 0
	for last := false; !last; parts++ {
		id := c.do("n2", core.Request{Op: wire.OpList, Shard: 1, Value: wire.AppendListing(nil, &l)})
		r := c.replies[id]
		part, err := wire.ReadPart(r.Value)
		if r.Status != wire.StatusAnswered || err != nil || len(r.Value) > 17<<10 {
			t.Fatalf("%v of %d bytes: %v", r.Status, len(r.Value), err)
		}
		for e, ok := part.Next(); ok; e, ok = part.Next() {
			if want := fmt.Sprintf("key-%02d", keys); string(e.Key) != want || string(e.Value) != value {
				t.Fatalf("got %s with %d bytes, want %s", e.Key, len(e.Value), want)
			}
			keys++
		}
		l.After, last = part.Up, part.Last
	}
	if keys != 100 || parts < 6 {
		t.Errorf("%d keys in %d parts", keys, parts)
	}
}
