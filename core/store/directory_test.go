package store_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// Each call examines at most Limits.Listed keys, so the number of calls measures the work.
func TestDirectoryListingSeeks(t *testing.T) {
	const children, keysPerChild, listed = 40, 500, 8
	all := shard.All()
	w := &writer{Store: store.New()}
	w.SetLimits(store.Limits{Listed: listed})
	w.AddSlots(&all)
	var want []string
	for child := range children {
		want = append(want, fmt.Sprintf("dir/%02d/", child))
		for key := range keysPerChild {
			w.write(fmt.Sprint(want[child], key), false)
		}
	}
	for _, reverse := range []bool{false, true} {
		r := store.Range{Prefix: "dir/", Delimiter: "/", Reverse: reverse}
		calls := 0
		got := w.list(&all, r, children, func() { calls++ })
		for i := range got {
			got[i] = r.ChildOf(got[i])
		}
		if !slices.Equal(got, want) || calls != children/listed {
			t.Errorf("reverse %t: %d calls listed %d keys, want %d and one per child", reverse, calls, len(got), children/listed)
		}
		slices.Reverse(want)
	}
}
