package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// readParts sends the query l for shard 1 to a node until the last part has arrived. It returns the number of entries
// in each part, and the last response.
func (c *cluster) readParts(name string, l wire.Listing) (sizes []int, r core.Response) {
	c.t.Helper()
	for last := false; !last; {
		id := c.do(name, core.Request{Op: wire.OpList, Shard: 1, Value: wire.AppendListing(nil, &l)})
		c.settle()
		r = c.replies[id]
		part, err := wire.ReadPart(r.Value)
		if r.Status != wire.StatusAnswered || err != nil {
			c.t.Fatalf("part %d: %v, %v", len(sizes), r.Status, err)
		}
		size := 0
		for _, ok := part.Next(); ok; _, ok = part.Next() {
			size++
		}
		if sizes, last = append(sizes, size), part.Last; l.Reverse {
			l.End = part.Up
		} else {
			l.After = part.Up
		}
	}
	return sizes, r
}

// readNextPart sends the query l for shard 1 to a node, which must respond at once. It adds the keys of the part to keys,
// advances l.After, and reports whether the part is the last.
func (c *cluster) readNextPart(name string, l *wire.Listing, keys map[string]bool) (last bool) {
	c.t.Helper()
	id := c.do(name, core.Request{Op: wire.OpList, Shard: 1, Value: wire.AppendListing(nil, l)})
	part, err := wire.ReadPart(c.replies[id].Value)
	if err != nil {
		c.t.Fatalf("part after %q: %v, %v", l.After, c.replies[id].Status, err)
	}
	for e, ok := part.Next(); ok; e, ok = part.Next() {
		keys[string(e.Key)] = true
	}
	l.After = part.Up
	return part.Last
}

func (c *cluster) putMany(keys int, ttl uint32) {
	for i := range keys {
		c.do("n1", core.Request{Op: wire.OpPut, Key: fmt.Sprint("key", i), Value: []byte("1"), TTL: ttl})
		c.settle()
	}
}

// A watcher gets all expired keys in small parts, whether or not the owner has turned them into tombstones.
func TestExpiriesArriveInParts(t *testing.T) {
	for _, removes := range []bool{true, false} {
		c := newCluster(t, 1, 1, func(c *core.Config) { c.KeepTombstones, c.Limits = true, core.Limits{Changes: 4, Lapses: 10} })
		c.advance(time.Second)
		c.putMany(1000, 1)
		_, r := c.readParts("n1", wire.Listing{Epoch: 1, Since: &wire.ChangesSince{}})
		c.nodes["n1"].full = !removes
		c.advance(2 * time.Second)
		since := wire.ChangesSince{Epoch: 1, Vector: causal.ReadVector(new(codec.NewReader(r.Have)), nil), Expired: r.Clock}
		sizes, _ := c.readParts("n1", wire.Listing{Epoch: 1, Since: &since})
		total, most := 0, 0
		for _, size := range sizes {
			total, most = total+size, max(most, size)
		}
		if total != 1000 || most > 4*16+8 {
			t.Errorf("with tombstones: %t; the parts have %v keys, want 1000 in parts of about 64", removes, sizes)
		}
	}
}

// The watcher's next position is past the expiry, so it must get either the expiry or the write that has replaced it.
func TestExpiredKeyIsWrittenBetweenParts(t *testing.T) {
	const keys = 200
	for _, writeAfter := range []int{1, 10} {
		c := newCluster(t, 1, 1, func(c *core.Config) {
			c.KeepTombstones = true
			c.Limits.Changes = 4
		})
		c.advance(time.Second)
		c.putMany(keys, 1)
		_, r := c.readParts("n1", wire.Listing{Epoch: 1, Since: &wire.ChangesSince{}})
		since := wire.ChangesSince{Epoch: 1, Vector: causal.ReadVector(new(codec.NewReader(r.Have)), nil), Expired: r.Clock}
		c.advance(1100 * time.Millisecond)
		for i := range keys {
			c.put("n1", fmt.Sprint("other", i), "1", "")
		}
		l := wire.Listing{Epoch: 1, Since: &since}
		reported := map[string]bool{}
		for parts, last := 0, false; !last; parts++ {
			if parts == writeAfter {
				c.putMany(keys, 0)
			}
			last = c.readNextPart("n1", &l, reported)
		}
		if len(reported) != 2*keys {
			t.Errorf("with writes after part %d, the watcher gets %d keys, want %d", writeAfter, len(reported), 2*keys)
		}
	}
}

// A scan that starts with a few writes must switch to the watched keys when many other writes arrive.
func TestOtherKeysAreWrittenBetweenParts(t *testing.T) {
	const own = 8
	c := newCluster(t, 1, 1, func(c *core.Config) { c.Limits.Changes = 4 })
	c.advance(time.Second)
	l := wire.Listing{Epoch: 1, Prefix: "own/", Since: &wire.ChangesSince{}}
	_, r := c.readParts("n1", l)
	l.Since = &wire.ChangesSince{Epoch: 1, Vector: causal.ReadVector(new(codec.NewReader(r.Have)), nil), Expired: r.Clock}
	for i := range own {
		c.put("n1", fmt.Sprint("own/", i), "1", "")
	}
	reported := map[string]bool{}
	parts := 0
	for last := false; !last; parts++ {
		if parts == 1 {
			c.putMany(1000, 0)
		}
		last = c.readNextPart("n1", &l, reported)
	}
	if len(reported) != own || parts < 2 || parts > 4 {
		t.Errorf("the watcher gets %d keys in %d parts, want %d in 2 to 4", len(reported), parts, own)
	}
}

// Each part costs a round trip.
func TestPartsForAnotherRegionAreLarge(t *testing.T) {
	c := newCluster(t, 2, 1, func(c *core.Config) { c.ChunkBytes, c.Limits = 200, core.Limits{Changes: 8, Listed: 8} })
	c.advance(time.Second)
	c.putMany(1000, 0)
	for i, region := range []string{"", "far"} {
		name := fmt.Sprint("n", 3+i)
		config := c.nodes["n1"].config
		config.Address, config.ShardCount, config.Location.Region = name, 0, region
		c.names, c.nodes[name] = append(c.names, name), &node{name: name, config: config}
		c.boot(name, nil, 0)
	}
	c.advance(5 * time.Second)
	epoch := c.nodes["n1"].machine.Configuration().Epoch
	for _, l := range []wire.Listing{{Limit: 1000}, {Limit: 1000, Reverse: true}, {Since: &wire.ChangesSince{}}} {
		l.Epoch = epoch
		near, _ := c.readParts("n3", l)
		far, _ := c.readParts("n4", l)
		if len(near) < 125 || len(far) > len(near)/12 {
			t.Errorf("%+v takes %d parts within the region and %d from another, want at least 125 and a 16th of that", l, len(near), len(far))
		}
	}
}

// Otherwise the first listing after a full transfer would need a round trip for each batch of Limits.Sorted keys.
func TestKeysAreSortedInBackground(t *testing.T) {
	c := newCluster(t, 3, 1, func(c *core.Config) { c.Limits.Sorted = 10 })
	c.advance(time.Second)
	c.putMany(1000, 0)
	c.wipe("n3")
	c.advance(30 * time.Second)
	l := wire.Listing{Epoch: c.nodes["n3"].machine.Configuration().Epoch, Limit: 1000}
	if sizes, _ := c.readParts("n3", l); sizes[0] == 0 {
		t.Errorf("the parts have %v keys, want no empty one", sizes)
	}
}
