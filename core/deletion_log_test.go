package core

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestDeletionLogSeeksSelectedKeys(t *testing.T) {
	key := rapid.StringMatching(`[a-c]{1,3}`)
	keys := rapid.SliceOfNDistinct(key, 0, 12, rapid.ID)
	rapid.Check(t, func(t *rapid.T) {
		filter := wire.NewFilter(key.Draw(t, "prefix"), nil)
		if rapid.Bool().Draw(t, "named") {
			filter = wire.NewFilter("", slices.Sorted(slices.Values(keys.Draw(t, "watched"))))
		}
		var log deletionLog
		var got, want []string
		for batch := range time.Duration(4) {
			for _, key := range keys.Draw(t, "deleted") {
				log.add(&store.Version{Key: key, Context: causal.Pack(causal.Context{})})
				if batch > 0 && filter.Selects(key) {
					want = append(want, key)
				}
			}
			log.endBatch(deletionBound{}, batch)
			log.trim(1, 1<<20) // forgets batch 0
		}
		for number := log.seek(log.first, filter); number < log.end(); number = log.seek(number+1, filter) {
			got = append(got, log.at(number).key)
		}
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Fatalf("got the deletions %q, want %q", got, want)
		}
	})
}
