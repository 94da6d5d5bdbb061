package core

import (
	"fmt"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A watcher that lacks few writes does not wait until the key index is rebuilt.
func TestPlanScanWhileKeysAreUnsorted(t *testing.T) {
	const keys = 1000
	all := shard.All()
	env := &nodeEnv{config: Config{Limits: Limits{Listed: 4, Changes: 8, Sorted: 16}}}
	role := &placement{nodeEnv: env, configuration: &view.Configuration{Epoch: 1}, servedShard: &view.Shard{Slots: all}}
	l := keyLister{replicaState: &replicaState{nodeEnv: env, placement: role, store: store.New()}}
	l.store.AddSlots(&all)
	for i := range uint64(keys) {
		dot := causal.Dot{Replica: 1, Seq: i + 1}
		context := causal.Pack(causal.Context{Clock: 1, Vector: causal.Vector{dot}})
		l.store.MarkReceived(&all, i, dot)
		l.store.PutIfNewer(&store.Version{Key: fmt.Sprint("other", i), Dot: dot, Context: context}, i)
	}
	check := func(unseen uint64, want scanPhase) {
		t.Helper()
		since := &wire.ChangesSince{Epoch: 1, Vector: causal.Vector{{Replica: 1, Seq: keys - unseen}}}
		if got := l.planScan(&wire.Listing{Prefix: "own/", Since: since}, arrivalsPreference); got != want {
			t.Errorf("with %d unseen writes, the scan begins with phase %d, want %d", unseen, got, want)
		}
	}
	check(20, scanKeys)
	l.store.SetLimits(store.Limits{Sorted: 16}) // discards the index
	check(20, scanExpiries)
	check(900, scanKeys)
}
