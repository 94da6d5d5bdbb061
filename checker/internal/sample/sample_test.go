package sample

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/internal/oracle"
)

// small returns options for a history that the oracle can decide.
func small(rng *rand.Rand) Options {
	maybe := func(share Probability) Probability { return share * Probability(rng.IntN(2)) }
	o := Options{
		Seed: rng.Uint64(), Operations: 40, Sessions: 2 + rng.IntN(4), Keys: 1 + rng.IntN(4),
		Replicas: rng.IntN(5), Lag: 1 + rng.IntN(12), Partition: rng.IntN(8) - 1,
		Swaps: maybe(40 * Percent), Timeouts: maybe(15 * Percent), Tokens: maybe(40 * Percent),
		Transaction: rng.IntN(4), Lists: rng.IntN(4) == 0, ListLength: 1 + rng.IntN(6),
	}
	if rng.IntN(3) == 0 { // each choice multiplies the work of the oracle
		o.Operations, o.Deletions, o.Values = 13, maybe(30*Percent), rng.IntN(4)
	}
	return o
}

func TestSmallHistoriesAreConvergent(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 49))
	seen := make(map[oracle.Feature]bool)
	for range 3000 {
		o := small(rng)
		h := History(o)
		if len(h.Operations) != o.Operations || !oracle.Decide(h, checker.CausalConvergence) {
			t.Fatalf("%+v\n%s", o, oracle.Format(h))
		}
		for _, feature := range oracle.Features(h) {
			seen[feature] = true
		}
	}
	for _, feature := range []oracle.Feature{
		oracle.Plain, oracle.NamelessDeletions, oracle.RepeatedVersions, oracle.Swaps, oracle.UnknownSwaps,
		oracle.UnmetSwaps, oracle.UnknownButRead, oracle.Failures, oracle.OwnReads, oracle.Tokens, oracle.Lists,
	} {
		if !seen[feature] {
			t.Errorf("no history has %s", feature)
		}
	}
}

func TestLargeHistoryIsConvergent(t *testing.T) {
	h := History(Options{Operations: 100_000, Keys: 50, Timeouts: Percent / 20, Partition: 1000})
	v, err := checker.CheckCausal(h)
	if err != nil || !v.OK() {
		t.Errorf("%v, %v, %v", v.Status, v.Rule, err)
	}
}

// staleness returns the most operations that lie between a write and a read that misses it.
func staleness(o Options) int {
	o.Operations, o.Keys = 100_000, 10
	written := map[string]int{"": -1} // by version
	writes := make(map[string][]int)  // by key
	most := 0
	for i, op := range History(o).Operations {
		if op.Kind == checker.Write {
			written[op.Version], writes[op.Key] = i, append(writes[op.Key], i)
		} else if next, _ := slices.BinarySearch(writes[op.Key], written[op.Version]+1); next < len(writes[op.Key]) {
			most = max(most, i-writes[op.Key][next])
		}
	}
	return most
}

func TestReplicasLagAndPart(t *testing.T) {
	one, lagging := staleness(Options{Replicas: 1}), staleness(Options{Lag: 10, Partition: -1})
	parted := staleness(Options{Lag: 10, Partition: 5000, Writes: Percent})
	if one != 0 || lagging < 10 || lagging > 500 || parted < 4000 {
		t.Errorf("reads are stale by %d with one replica, %d with lag, %d with partitions", one, lagging, parted)
	}
}

func TestTimeoutsEndSessions(t *testing.T) {
	returned := make(map[int]int64)
	ended := make(map[int]bool)
	for op := range Operations(Options{Operations: 50_000, Sessions: 20, Timeouts: Percent}) {
		if ended[op.Session] || op.Invoked <= returned[op.Session] || op.Returned <= op.Invoked {
			t.Fatalf("%+v follows a time-out, or an answer at %d", op, returned[op.Session])
		}
		returned[op.Session], ended[op.Session] = op.Returned, op.Outcome == checker.Indeterminate
	}
	if len(returned) < 420 || len(returned) > 620 {
		t.Errorf("%d sessions, want about 520", len(returned))
	}
}

func TestSeedDecides(t *testing.T) {
	o := Options{Seed: 1, Operations: 1000, Transaction: 3, Tokens: 10 * Percent, Timeouts: 10 * Percent}
	first, again := History(o), History(o)
	o.Seed++
	if !slices.Equal(first.Operations, again.Operations) || slices.Equal(first.Operations, History(o).Operations) {
		t.Error("the seed does not decide the history")
	}
	for range Operations(o) {
		break // a panic would follow if the iterator went on
	}
}

func TestStoreForgetsWhatHasArrived(t *testing.T) {
	c := newWorkloadGenerator(Options{Partition: 1000, Lists: true, Timeouts: Percent}.withDefaults())
	for range 200_000 {
		c.runTransaction(1)
		for _, r := range c.store.replicas {
			if len(r.outbox) > 1000 {
				t.Fatalf("%d updates wait after %d operations", len(r.outbox), c.store.now)
			}
		}
	}
}

func BenchmarkOperations(b *testing.B) {
	n := 0
	for range Operations(Options{Operations: b.N}) {
		n++
	}
	if n != b.N {
		b.Fatal(n)
	}
}
