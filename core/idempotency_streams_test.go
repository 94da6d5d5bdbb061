package core_test

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	inner "github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func streamKey(n int) string {
	return fmt.Sprintf("%s0123456789abcdefABCDEF.%d", wire.StreamIDPrefix, n)
}

// addOnStream returns call n of a stream, which adds 1 to each of keys.
func addOnStream(n int, keys []string) wire.Write {
	return wire.Write{ID: streamKey(n), Changes: changeEach(keys, wire.Change{Action: wire.Add, Amount: 1})}
}

// putOnStream returns call n of a stream, which sets the key k to n.
func putOnStream(n int) wire.Write {
	return wire.Write{ID: streamKey(n), Changes: []wire.Change{{Key: "k", Action: wire.Put, Value: []byte(strconv.Itoa(n))}}}
}

func (c *cluster) wantWriteStatus(node string, w wire.Write, want wire.Status) {
	c.t.Helper()
	id := c.do(node, core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &w)})
	if c.advance(time.Second); c.replies[id].Status != want {
		c.t.Errorf("the write %q at %s got %v %q, want %v", w.ID, node, c.replies[id].Status, c.replies[id].Reason, want)
	}
}

func (c *cluster) wantValues(keys []string, want string) {
	c.t.Helper()
	for _, key := range keys {
		read := c.get("n1", key, "")
		if c.settle(); string(c.replies[read].Value) != want {
			c.t.Errorf("%s is %q, want %s", key, c.replies[read].Value, want)
		}
	}
}

// storedKeys returns the number of keys on the disks of all nodes, including system keys.
func (c *cluster) storedKeys() (n int) {
	for _, name := range c.names {
		for _, r := range compacted(c.records(name)) {
			if r.Key[0] == 'v' && len(r.Value) > 0 {
				n++
			}
		}
	}
	return n
}

func TestStreamKeepsOnlyItsLatestRecord(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		c.wantReplayed(addOnStream(1, keys), false)
		before := c.storedKeys()
		for n := 2; n <= 5; n++ {
			c.wantReplayed(addOnStream(n, keys), false)
			c.wantReplayed(addOnStream(n, keys), true)
			c.wantWriteStatus("n3", addOnStream(n-1, keys), wire.StatusReused)
		}
		c.wantValues(keys, "5")
		if after := c.storedKeys(); after != before {
			c.t.Errorf("the nodes stored %d keys after one call, and %d after five", before, after)
		}
		for _, n := range c.nodes {
			n.skew += 6 * time.Minute
		}
		if c.advance(3 * time.Second); c.storedKeys() != before-2 {
			c.t.Errorf("%d of %d keys remain after the window, want all but the two copies of the record", c.storedKeys(), before)
		}
	})
}

func TestStreamCallIsUsedOnce(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		w := addOnStream(1, keys)
		w.Client, w.Credential = "ada", 7
		c.wantReplayed(w, false)
		w.Client = "" // a node without authentication
		c.wantReplayed(w, true)
		w.Changes[0].Amount++
		c.wantWriteStatus("n1", w, wire.StatusReused)
		c.wantValues(keys, "1")
	})
}

func TestStreamReplaysFailure(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		w := addOnStream(1, keys)
		w.Changes[0].Bounds = &wire.Bounds{Min: 2, Max: 9}
		c.wantWriteStatus("n1", w, wire.StatusUnmet)
		c.wantReplayed(wire.Write{ID: "other", Changes: addOnStream(1, keys).Changes}, false)
		c.wantWriteStatus("n3", w, wire.StatusUnmet)
		c.wantValues(keys, "1")
	})
}

func TestStreamSpansReshard(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		c.wantReplayed(addOnStream(1, keys), false)
		c.wantReplayed(addOnStream(2, keys), false)
		id := c.do("n1", core.Request{Op: wire.OpReshard, Count: 1})
		if c.advance(10 * time.Second); c.replies[id].Status != wire.StatusAnswered {
			c.t.Fatalf("the reshard got %v", c.replies[id].Status)
		}
		c.wantReplayed(addOnStream(2, keys), true)
		c.wantWriteStatus("n3", addOnStream(1, keys), wire.StatusReused)
		c.wantValues(keys, "2")
	})
}

// Release 0.7.0 records plain writes on streams too. Their calls may belong to different sessions, so a later call can
// have the earlier timestamp.
func TestLaterCallWinsAgainstLaterTimestamp(t *testing.T) {
	record := func(n int, at hlc.Time) *store.Version {
		call := inner.StreamCallOf(streamKey(n))
		content := inner.NewStreamReceipt(call.Number, inner.Receipt{Clock: at, Effect: wire.Effect{Status: wire.StatusCreated}})
		return &store.Version{Key: call.RecordKey(7), Value: content.Encode(), TTL: 300, Context: causal.Pack(causal.Context{Clock: at})}
	}
	first := record(1, hlc.At(epochMillis+200))
	second := record(2, hlc.At(epochMillis))
	if store.MergeVersions(first, second) != second || store.MergeVersions(second, first) != second {
		t.Error("the record of the first call wins")
	}
}

// Release 0.5.0 recorded a call on a stream like any other write, and a retry must still find that record.
func TestStreamRetryFindsEarlierRecord(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	w := addOnStream(1, []string{"a"})
	receipt := inner.Receipt{
		ID: inner.ClientIDOf(w.Client, "a", w.ID), Print: inner.PrintOf(w.Changes), Clock: hlc.At(epochMillis),
		Effect: wire.Effect{Status: wire.StatusCreated, Value: []byte("1")},
	}
	c.inherit(store.Version{Key: inner.ReceiptKey(shard.SlotOf("a"), receipt.ID), Value: inner.AppendReceipt(nil, &receipt), TTL: 300})
	c.advance(3 * time.Second)
	c.wantReplayed(w, true)
	c.wantValues([]string{"a"}, "")
}
