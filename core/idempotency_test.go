package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	inner "github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// write sends w to n1, and returns the status and the outcome.
func (c *cluster) write(w wire.Write) (wire.Status, wire.Outcome) {
	id := c.do("n1", core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &w)})
	c.advance(time.Second)
	outcome, _ := wire.ReadOutcome(c.replies[id].Value)
	return c.replies[id].Status, outcome
}

func (c *cluster) wantReplayed(w wire.Write, want bool) {
	c.t.Helper()
	if status, outcome := c.write(w); status != wire.StatusAnswered || outcome.Repeated != want {
		c.t.Errorf("the write %q of client %q got %v %+v; want replayed: %t", w.ID, w.Client, status, outcome, want)
	}
}

// forEachShape runs test with the keys of a single write, a transaction within a shard and one across two shards.
func forEachShape(t *testing.T, adapt func(*core.Config), test func(c *cluster, keys []string)) {
	var keys [3][]string // by shard
	for i := 0; len(keys[1]) < 2 || len(keys[2]) < 1; i++ {
		key := fmt.Sprint("k", i)
		owner := shard.InitialLayout(2).Owner(shard.SlotOf(key))
		keys[owner] = append(keys[owner], key)
	}
	for name, keys := range map[string][]string{"one key": keys[2][:1], "one shard": keys[1][:2], "two shards": {keys[1][0], keys[2][0]}} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 4, 2, adapt)
			c.advance(3 * time.Second)
			test(c, keys)
		})
	}
}

func changeEach(keys []string, change wire.Change) (changes []wire.Change) {
	for _, change.Key = range keys {
		changes = append(changes, change)
	}
	return changes
}

func TestIdempotencyKeysBelongToClients(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		for _, replayed := range []bool{false, true} {
			for _, client := range []string{"", "ada", "bo"} {
				c.wantReplayed(wire.Write{ID: "order-7", Client: client, Changes: changeEach(keys, wire.Change{Action: wire.Add, Amount: 1})}, replayed)
			}
		}
	})
}

func TestCollidingChecksumIsRejected(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		seen := make(map[uint32]int64)
		add := func(n int64) []wire.Change { return changeEach(keys, wire.Change{Action: wire.Add, Amount: n}) }
		for n := int64(1); ; n++ {
			changes := add(n)
			slices.SortFunc(changes, func(a, b wire.Change) int { return strings.Compare(a.Key, b.Key) })
			checksum := inner.PrintOf(changes)
			if seen[checksum] == 0 {
				seen[checksum] = n
				continue
			}
			c.wantReplayed(wire.Write{ID: "id", Changes: add(seen[checksum])}, false)
			if status, outcome := c.write(wire.Write{ID: "id", Changes: changes}); status != wire.StatusReused {
				c.t.Errorf("another write with the same checksum got %v %+v", status, outcome)
			}
			return
		}
	})
}

func TestRecordOmitsHolderOfLease(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		holder := `"` + strings.Repeat("h", 10_000) + `"`
		w := wire.Write{ID: "id", Changes: changeEach(keys, wire.Change{Action: wire.Acquire, Value: []byte(holder), TTL: 60})}
		_, first := c.write(w)
		_, again := c.write(w)
		if len(first.Effects) != len(keys) || !again.Repeated {
			c.t.Fatalf("%d results, and the retry is replayed: %t", len(first.Effects), again.Repeated)
		}
		for i, key := range keys {
			read := c.get("n1", key, "")
			c.settle()
			if lease := string(c.replies[read].Value); !strings.Contains(lease, holder) || string(first.Effects[i].Value) != lease || string(again.Effects[i].Value) != lease {
				c.t.Errorf("the lease is %.50s, but the responses have %.50s and %.50s", lease, first.Effects[i].Value, again.Effects[i].Value)
			}
		}
		home, records := slices.Min(keys), 0
		receipt := inner.ReceiptKey(shard.SlotOf(home), inner.IDOf(home, w.ID))
		for _, n := range c.nodes {
			for _, key := range []string{receipt, inner.KeyOfKind(store.KindOutcome, receipt)} {
				if v := n.machine.Lookup(key); v != nil {
					if records++; len(v.Value) > 300 {
						c.t.Errorf("the record at %s has %d bytes", n.name, len(v.Value))
					}
				}
			}
		}
		if records == 0 {
			c.t.Error("no node has a record")
		}
	})
}

// With a window of a day, only the keys that an application has chosen are kept that long.
func TestGeneratedKeysExpireEarly(t *testing.T) {
	forEachShape(t, func(config *core.Config) { config.RepeatWindow = 24 * time.Hour }, func(c *cluster, keys []string) {
		chosen := wire.Write{ID: "order-7", Changes: changeEach(keys, wire.Change{Action: wire.Add, Amount: 1})}
		generated := wire.Write{ID: wire.GeneratedIDPrefix + "7", Changes: chosen.Changes}
		for _, step := range []struct {
			after             time.Duration
			chosen, generated bool
		}{{0, false, false}, {4 * time.Minute, true, true}, {2 * time.Minute, true, false}, {23 * time.Hour, true, false}, {time.Hour, false, false}} {
			for _, n := range c.nodes {
				n.skew += step.after
			}
			c.advance(10 * time.Second)
			c.wantReplayed(chosen, step.chosen)
			c.wantReplayed(generated, step.generated)
		}
	})
}

// The records from before the upgrade name no client and have no digest, but still stop the retry of a named client.
func TestRetrySpansUpgrade(t *testing.T) {
	put := func(key string) wire.Write {
		return wire.Write{ID: "id", Client: "ada", Changes: []wire.Change{{Key: key, Action: wire.Put, Value: []byte("1")}}}
	}
	receipt := func(key string) []byte {
		return inner.AppendReceipt(nil, &inner.Receipt{
			ID: inner.IDOf(key, "id"), Print: inner.PrintOf(put(key).Changes), Clock: hlc.At(epochMillis), Effect: wire.Effect{Status: wire.StatusCreated},
		})
	}
	transaction := wire.Write{ID: "id", Client: "ada", Changes: changeEach([]string{"t2", "t1"}, wire.Change{Action: wire.Delete})}
	decision := inner.Decision{
		Final: true, Verdict: inner.Committed, Attempt: inner.Attempt{Decision: inner.DecisionKey("t2", inner.IDOf("t2", "id")), Time: 1, Nonce: 7},
		Print: inner.PrintOf(transaction.Changes), Outcome: wire.AppendOutcome(nil, &wire.Outcome{Effects: []wire.Effect{{Status: wire.StatusDeleted}, {Status: wire.StatusDeleted}}}),
	}
	c := newOldCluster(t)
	c.inherit(
		store.Version{Key: inner.ReceiptKey(shard.SlotOf("own"), inner.IDOf("own", "id")), Value: receipt("own"), TTL: 300},
		store.Version{Key: "inline", Value: []byte("1"), Notes: store.Metadata{Receipts: receipt("inline")}.Encode()},
		store.Version{Key: decision.Attempt.Decision, Value: inner.AppendDecision(nil, &decision), TTL: 300},
	)
	c.advance(3 * time.Second)
	c.wantWriteStatus("n1", transaction, wire.StatusNoMajority)
	clear(c.cut)
	c.advance(10 * time.Second)
	c.wantUpgraded(true)
	for _, w := range []wire.Write{put("own"), put("inline"), transaction} {
		c.wantReplayed(w, true)
	}
}

// Release 0.4.0 sends if-value as the tag of its text, and a retry after the upgrade must have the same checksum.
func TestChecksumOfValueCondition(t *testing.T) {
	text := []byte("2.0")
	old := wire.Change{Key: "k", Action: wire.Delete, If: wire.Condition{Asked: true, Tags: []wire.Tag{wire.TagOf(text)}}}
	retry := wire.Change{Key: "k", Action: wire.Delete, If: wire.ValueCondition(text)}
	if inner.PrintOf([]wire.Change{old}) != inner.PrintOf([]wire.Change{retry}) {
		t.Error("the checksums differ")
	}
}
