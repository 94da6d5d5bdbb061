package core_test

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The vector of a listing covers only its shard. Slots gained through a reshard do not lower it.
func TestVectorDuringAReshard(t *testing.T) {
	c := newCluster(t, 4, 2, nil)
	c.advance(time.Second)
	n1, key := c.nodes["n1"].machine, "k"
	for n1.Configuration().Layout.Owner(shard.SlotOf(key)) != 1 {
		key += "k"
	}
	c.put("n1", key, "1", "")
	c.held["n3->n1 state"], c.held["n4->n1 state"] = true, true
	c.do("n1", core.Request{Op: wire.OpReshard, Count: 1})
	c.advance(time.Second)
	if n1.Configuration().Target == nil {
		t.Fatal("no reshard copies")
	}
	question := wire.AppendListing(nil, &wire.Listing{Epoch: n1.Configuration().Epoch, Limit: 9})
	r := codec.NewReader(c.replies[c.do("n1", core.Request{Op: wire.OpList, Shard: 1, Value: question})].Have)
	if have := causal.ReadVector(&r, nil); have.Get(1) != 1 {
		t.Errorf("the listing says that n1 has %s", have)
	}
}
