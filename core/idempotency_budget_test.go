package core_test

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func (c *cluster) setPressure(records core.RecordPressure, memory core.MemoryPressure) {
	for _, n := range c.nodes {
		n.budget, n.memory = records, memory
	}
}

func TestBudgetOfRecords(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		add := func(id string) wire.Write {
			return wire.Write{ID: id, Changes: changeEach(keys, wire.Change{Action: wire.Add, Amount: 1})}
		}
		denied := add(wire.GeneratedIDPrefix + "denied")
		denied.Changes[0].Bounds = &wire.Bounds{}
		c.wantReplayed(add("before"), false)

		c.setPressure(core.RecordsShort, core.MemoryFree)
		for _, w := range []wire.Write{add("chosen"), add(wire.GeneratedIDPrefix + "single"), denied} {
			c.wantWriteStatus("n1", w, wire.StatusFull)
		}
		c.wantReplayed(add("before"), true)
		c.wantReplayed(add(""), false)
		c.wantReplayed(add(streamKey(1)), false)

		c.setPressure(core.RecordsFull, core.MemoryFree)
		c.wantReplayed(add(streamKey(2)), false)
		c.wantWriteStatus("n1", add(wire.StreamIDPrefix+"another789abcdefABCDEF.1"), wire.StatusFull)
		c.wantValues(keys, "4")
		c.wantReplayed(wire.Write{ID: "deletion", Changes: changeEach(keys, wire.Change{Action: wire.Delete})}, false)
		lease := wire.Change{Key: keys[0], Action: wire.Put, Value: []byte("1"), TTL: 60}
		c.write(wire.Write{Changes: []wire.Change{lease}})
		lease.If.Asked = true
		c.wantReplayed(wire.Write{ID: "renewal", Changes: []wire.Change{lease}}, false)

		c.setPressure(core.RecordsFull, core.MemoryShort)
		c.wantWriteStatus("n1", denied, wire.StatusFull)
		c.wantReplayed(wire.Write{ID: wire.StreamIDPrefix + "barrier789abcdefABCDEF.1", Changes: []wire.Change{{Key: "other", Action: wire.Check}}}, false)
		c.wantReplayed(wire.Write{ID: "frees memory", Changes: changeEach(keys, wire.Change{Action: wire.Delete})}, false)
	})
}

func TestStatsCountRecords(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		used := func() (sum store.RecordBytes) {
			for _, n := range c.nodes {
				sum.Single += n.machine.Stats().Records.Single
				sum.Streams += n.machine.Stats().Records.Streams
			}
			return sum
		}
		c.write(addOnStream(1, keys))
		first := used()
		c.write(addOnStream(2, keys))
		c.write(wire.Write{ID: "chosen", Changes: addOnStream(1, keys).Changes})
		if now := used(); first.Single != 0 || first.Streams == 0 || now.Streams > first.Streams*5/4 || now.Single == 0 {
			c.t.Errorf("the records use %+v after one call on a stream, and %+v after another and a single write", first, now)
		}
		for _, n := range c.nodes {
			n.skew += 6 * time.Minute
		}
		if c.advance(3 * time.Second); used().Total() != 0 {
			c.t.Errorf("expired records use %+v", used())
		}
	})
}

func (c *cluster) recordBytesOf(client string) (sum uint64) {
	for _, n := range c.nodes {
		sum += n.machine.RecordBytesOf(store.AccountOf(client)).Total()
	}
	return sum
}

func TestShareOfOneClient(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		add := func(client, id string) wire.Write {
			return wire.Write{ID: id, Client: client, Changes: addOnStream(1, keys).Changes}
		}
		c.wantReplayed(add("shop", "1"), false)
		c.wantReplayed(add("shop", streamKey(1)), false)
		c.wantReplayed(add("shop", ""), false)
		all := c.recordBytes()
		for _, n := range c.nodes {
			n.share = core.AccountPressure{Account: store.AccountOf("shop"), Level: core.RecordsShort}
		}
		c.wantWriteStatus("n3", add("shop", "2"), wire.StatusFull)
		c.wantReplayed(add("shop", "1"), true)
		c.wantReplayed(add("bank", "2"), false)
		c.wantReplayed(add("", "3"), false)
		if own := c.recordBytesOf("shop"); own != all {
			c.t.Errorf("the client is charged %d bytes, want %d", own, all)
		}
	})
}
