package page

import (
	"fmt"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// keyIn returns a key with the given prefix in the shard with the given index of twoShards.
func keyIn(source int, prefix string) string {
	for i, slots := 0, twoShards().Shards[source].Slots; ; i++ {
		if key := fmt.Sprint(prefix, i); slots.Has(shard.SlotOf(key)) {
			return key
		}
	}
}

// fetchChanges runs a page of changes in which the shard with the index down does not respond. A cluster with
// transactions is assumed. It has one undecided intent on key, whose decision belongs to home, unless key is empty.
func fetchChanges(t *testing.T, q Query, down int, key, home string) (p *Page, done bool) {
	p = New(twoShards(), q, "")
	for range 4 {
		for i := range p.Sources {
			s, dot := &p.Sources[i], causal.Dot{Replica: causal.ReplicaID(i + 1), Seq: 1}
			var part []byte
			if key != "" && s.slots.Has(shard.SlotOf(key)) && !p.NextQuery(s).Decisions {
				intent := hidden.Intent{Attempt: hidden.Attempt{Decision: hidden.DecisionKey(home, hidden.ID{1}), Nonce: 1}, Writes: true}
				pending := hidden.Pending{Intent: store.Version{
					Key: hidden.IntentKey(key, 1), Dot: dot, Value: intent.Encode(), Context: causal.Pack(causal.Context{Epoch: 1, Clock: 5, Vector: causal.Vector{dot}}),
				}}
				part = wire.AppendIntent(part, pending.Encode())
			}
			part = wire.AppendPartEnd(wire.AppendVersionKinds(part, byte(store.TraceIntents)), "", true)
			if !s.NeedsQuery() {
				continue
			}
			if i == down {
				p.SkipShard(s)
			} else if err := s.AddResponse(part, of(dot), 1); err != nil {
				t.Fatal(err)
			}
		}
		if !p.MergeResponses(false) {
			return p, true
		}
	}
	return p, false
}

func TestSkippedShardBlocksOnlyItsTransactions(t *testing.T) {
	for _, test := range []struct {
		name      string
		key, home string
		blocks    bool
	}{
		{"no open transaction", "", "", false},
		{"intent in the skipped shard", keyIn(1, "a/"), keyIn(0, "a/"), true},
		{"decision in the skipped shard", keyIn(0, "a/"), keyIn(1, "a/"), true},
		{"transaction in the other shard", keyIn(0, "a/"), keyIn(0, "a/"), false},
	} {
		t.Run(test.name, func(t *testing.T) {
			p, _ := fetchChanges(t, Query{Since: &WatchPosition{}}, -1, test.key, test.home)
			position := p.WatchPosition()
			if _, done := fetchChanges(t, Query{Since: &position, Prefix: "a/"}, 1, test.key, test.home); done == test.blocks {
				t.Errorf("a watcher of the key continues: %t", done)
			}
			for range 2 { // the position must keep what it knows about the skipped shard
				p, done := fetchChanges(t, Query{Since: &position, Prefix: "b/"}, 1, "", "")
				if !done {
					t.Error("a watcher of other keys waits")
				}
				position = p.WatchPosition()
			}
		})
	}
}

// Only the id of an event without open transactions lets a watcher resume while a shard is down.
func TestResumeWithSkippedShard(t *testing.T) {
	key := keyIn(1, "a/")
	p, _ := fetchChanges(t, Query{Since: &WatchPosition{}}, -1, key, key)
	p.seen.Epoch = 1
	position := p.WatchPosition()
	_, _, token := p.RangeEndAndToken()
	for _, test := range []struct {
		prefix, id string
		want       bool
	}{
		{"a/", position.EventID(string(token), "a/"), false},
		{"b/", position.EventID(string(token), "b/"), true},
		{"b/", string(token), false},
	} {
		since, err := ParseWatchPosition(twoShards(), test.id)
		if err != nil {
			t.Fatal(err)
		}
		if _, done := fetchChanges(t, Query{Since: since, Prefix: test.prefix}, 1, "", ""); done != test.want {
			t.Errorf("a watcher of %s continues from %q: %t, want %t", test.prefix, test.id, done, test.want)
		}
	}
}
