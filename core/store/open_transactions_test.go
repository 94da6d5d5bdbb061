package store_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

func TestKeysWithIntents(t *testing.T) {
	keys := []string{"a", "a\x00", "aa", "ab", "b", "ba"}
	bound := rapid.SampledFrom(append([]string{""}, keys...))
	rapid.Check(t, func(t *rapid.T) {
		s := store.New()
		inTable := make(map[string]int)
		plain := make(map[string]int)
		for seq := range uint64(20) {
			key := rapid.SampledFrom(keys).Draw(t, "key")
			dot := causal.Dot{Replica: 1, Seq: seq + 1}
			version := func(key string, value []byte) store.Version {
				context := causal.Pack(causal.Context{Clock: 1, Vector: causal.Vector{dot}})
				return store.Version{Key: key, Dot: dot, Context: context, Value: value, Deleted: len(value) == 0}
			}
			switch rapid.IntRange(0, 2).Draw(t, "action") {
			case 0:
				inTable[key] = rapid.IntRange(0, 2).Draw(t, "intents")
				var table store.TransactionTable
				for nonce := range inTable[key] {
					table.Open = append(table.Open, version(hidden.IntentKey(key, uint64(nonce)), []byte{1}))
				}
				s.PutIfNewer(new(version(store.TransactionTableKey(shard.SlotOf(key)), table.Encode())), 0)
			case 1:
				plain[key] = 1 - plain[key]
				s.PutIfNewer(new(version(hidden.IntentKey(key, 9), make([]byte, plain[key]))), 0)
			default:
				var slots shard.Set
				slots.Add(shard.SlotOf(key))
				s.DropSlots(&slots, nil)
				delete(inTable, key)
				delete(plain, key)
			}
			if got, want := len(slices.Collect(s.IntentsOn(key))), inTable[key]+plain[key]; got != want {
				t.Fatalf("%q has %d intents, want %d", key, got, want)
			}
			r := store.Range{Prefix: bound.Draw(t, "prefix"), After: bound.Draw(t, "after"), End: bound.Draw(t, "end")}
			from := bound.Draw(t, "from")
			want := slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
				return inTable[key]+plain[key] == 0 || !r.Contains(key) || key < from
			})
			if got := slices.Collect(s.KeysWithIntents(r, from)); !slices.Equal(got, want) {
				t.Fatalf("KeysWithIntents(%+v, %q) = %q, want %q", r, from, got, want)
			}
			if err := s.Check(nil); err != nil {
				t.Fatal(err)
			}
		}
	})
}
